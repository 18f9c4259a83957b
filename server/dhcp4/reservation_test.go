package dhcp4

import (
	"encoding/hex"
	"testing"

	"port67/internal/feature"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// portClasses puts every relayed client into the class of its circuit, as a template does.
type portClasses struct{}

func (portClasses) Of(q *Query, _ *dhcp.Ingress, relayInfo []byte, _ bool) ([]string, []error) {
	if circuit, ok := lease.RelayOption(relayInfo, 1); ok && q.Relayed() {
		return []string{"port:" + hex.EncodeToString(circuit)}, nil
	}
	return nil, nil
}

// placesWorld reserves an address behind the relay agent for a circuit, and another for a class that only
// relayed messages are in.
func placesWorld(t *testing.T, level uint32) *world {
	t.Helper()
	c := testConfig()
	c.Classes = []config.Class{{Name: "port", Template: "x"}}
	c.Subnets[1].Reservations = []config.Reservation{
		{CircuitID: [][]byte{[]byte("a")}, Address: ip("10.68.0.50"), Hostname: "rack-a"},
		{Class: []string{"port:62"}, Address: ip("10.68.0.51"), Hostname: "rack-b"},
	}
	w := newWorldAt(t, level, c)
	w.self.Classes = portClasses{}
	return w
}

// atCircuit is a message that came through the relay from a circuit.
func atCircuit(kind MessageType, i byte, circuit string, options ...Option) *Query {
	q := query(kind, i, options...).from(relayG.String(), "")
	q.Options.Append(opt4.RelayInfo, append([]byte{1, byte(len(circuit))}, circuit...))
	return q
}

// A reservation for a circuit or a class applies during the whole life of a lease: offer, binding, and
// renewal by unicast, which bypasses the relay agent (V4-087, V4-155).
func TestReservation_V4_087_V4_155_AtACircuit(t *testing.T) {
	for circuit, want := range map[string]struct{ addr, name string }{
		"a": {"10.68.0.50", "rack-a"}, "b": {"10.68.0.51", "rack-b"},
	} {
		w := placesWorld(t, storage.Level)
		names := with(opt4.ParameterList, []byte{opt4.Hostname})
		if a := w.exchange(atCircuit(Discover, 7, circuit, names), relayed(relayG.String())); a.msg.YIAddr != ip(want.addr) {
			t.Fatalf("circuit %s: %v, want an OFFER of %s", circuit, a, want.addr)
		}
		q := atCircuit(Request, 7, circuit, names, with(opt4.RequestedAddress, want.addr), with(opt4.ServerID, addrN1))
		a := w.exchange(q, relayed(relayG.String()))
		if a.verdict() != "ACK" || a.msg.YIAddr != ip(want.addr) {
			t.Fatalf("circuit %s: %v, want an ACK", circuit, a)
		}
		wantOption(t, &a.msg, opt4.Hostname, []byte(want.name))
		w.advance(1800)
		q = query(Request, 7, names).from("", want.addr)
		a = w.exchange(q, heard(want.addr, addrN1.String()))
		if a.verdict() != "ACK" || a.d.Proposal.Command != nil || a.d.Classes[0] != config.Known {
			t.Errorf("circuit %s, renewal: %v, classes %v, want an ACK inside the booking", circuit, a, a.d.Classes)
		}
		wantOption(t, &a.msg, opt4.Hostname, []byte(want.name))
		if a.d.Answer.Extend == nil {
			w.advance(1800)
			a = w.exchange(q, heard(want.addr, addrN1.String()))
		}
		if a.d.Answer.Extend == nil {
			t.Fatalf("circuit %s: %v, want the booking raised later", circuit, a)
		}
		before := w.lease(want.addr).Booked
		if r := w.apply(*a.d.Answer.Extend); r.Refusal != storage.Granted || w.lease(want.addr).Booked <= before {
			t.Errorf("circuit %s: the booking was not raised: %+v", circuit, r)
		}
	}
}

// On another circuit, the holder gets a NAK (P13), or below feature.Clients no more than its booking
// (V4-079). The booking stays, so another device on the first circuit gets a different address.
func TestReservation_V4_079_MovedToAnotherCircuit(t *testing.T) {
	for level, want := range map[uint32]verdict{feature.Clients - 1: "ACK", storage.Level: "NAK"} {
		w := placesWorld(t, level)
		q := atCircuit(Request, 7, "a", with(opt4.RequestedAddress, "10.68.0.50"), with(opt4.ServerID, addrN1))
		if a := w.exchange(q, relayed(relayG.String())); a.verdict() != "ACK" {
			t.Fatal(a)
		}
		before := w.lease("10.68.0.50").Booked
		q = atCircuit(Request, 7, "c").from("", "10.68.0.50")
		if a := w.exchange(q, relayed(relayG.String())); a.verdict() != want || a.d.Proposal.Command == nil {
			t.Errorf("level %d: at another circuit: %v, want %s, by the log", level, a, want)
		}
		if got := w.lease("10.68.0.50").Booked; got != before {
			t.Errorf("level %d: at another circuit the booking went from %d to %d", level, before, got)
		}
		a := w.exchange(atCircuit(Discover, 8, "a"), relayed(relayG.String()))
		if a.verdict() != "OFFER" || a.msg.YIAddr == ip("10.68.0.50") {
			t.Errorf("level %d: P1: another device: %v, want an OFFER of another address", level, a)
		}
	}
}

// Clients are classified even if only reservations use the classes.
func TestReservation_ClassMakesKnown(t *testing.T) {
	w := placesWorld(t, storage.Level)
	w.reconfigure(func(c *config.Config) {
		c.Classes = []config.Class{{Name: "port", Template: "x"}}
		c.Reservations = []config.Reservation{{Class: []string{"port:62"}}}
		c.Subnets[1].Pools[0].Classes = []string{config.Known}
	})
	for circuit, want := range map[string]outcome.Outcome{"a": outcome.NoOpenPool, "b": 0} {
		if a := w.exchange(atCircuit(Discover, 9, circuit), relayed(relayG.String())); a.why != want {
			t.Errorf("circuit %s: %v, want %v", circuit, a, want)
		}
	}
}

// The port's reservation has precedence over the card's, but one of two relay agents does not name the port.
func TestRequest_ACopyWithoutThePortDoesNotMoveTheDevice(t *testing.T) {
	const agent, ofPort, ofCard = "10.68.0.1", "10.68.0.50", "10.68.0.51"
	w := newWorld(t, testConfig())
	w.reconfigure(func(c *config.Config) {
		c.Subnets[1].Reservations = []config.Reservation{
			{CircuitID: [][]byte{[]byte("a")}, Address: ip(ofPort)},
			{Hardware: [][]byte{mac(1)}, Address: ip(ofCard)},
		}
	})
	address := with(opt4.RequestedAddress, ofPort)
	server := with(opt4.ServerID, addrN1)
	if got := w.exchange(atCircuit(Request, 1, "a", address, server), relayed(agent)); got.msg.Type != ACK {
		t.Fatalf("with the port: got %v, want an ACK", got)
	}
	for i := range 2 { // The first copy removes the port from the lease.
		w.advance(4)
		got := w.exchange(query(Request, 1, address, server).from(agent, ""), relayed(agent))
		if got.msg.Type != ACK {
			t.Errorf("copy %d without the port: got %v, want an ACK", i+1, got)
		}
	}
}
