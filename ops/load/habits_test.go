package load

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// habit runs one client with a habit for a while.
func habit(t *testing.T, plan Plan, until time.Duration) *bench {
	b := newBench(t, Options{})
	b.fleet.add(0, Group{Clients: 1, Plan: plan}, 0)
	b.run(until)
	return b
}

// wants fails the test unless the logged messages have these types.
func (b *bench) wants(kinds ...dhcpv4.MessageType) {
	b.t.Helper()
	var got []string
	for _, q := range b.heard {
		got = append(got, q.kind.String())
	}
	var want []string
	for _, k := range kinds {
		want = append(want, k.String())
	}
	if g, w := strings.Join(got, " "), strings.Join(want, " "); g != w {
		b.t.Errorf("messages %s, want %s", g, w)
	}
}

const (
	discover = dhcpv4.MessageTypeDiscover
	ask      = dhcpv4.MessageTypeRequest
	decline  = dhcpv4.MessageTypeDecline
)

func TestHabits_Messages(t *testing.T) {
	b := habit(t, Plan{Habits: Habits{Declines: 2}}, 30*time.Second)
	b.wants(discover, ask, decline, discover, ask, decline, discover, ask)
	if q := b.heard[2]; q.requested != netip.MustParseAddr("10.70.1.0") || q.server != b.server.id || q.ciaddr.IsValid() {
		t.Errorf("DECLINE names the address in option 50 and the server (RFC 2131 §4.4.1): %+v", q)
	}
	b = habit(t, Plan{Habits: Habits{Flickers: true}}, 10*time.Second)
	b.wants(discover, discover, ask)
	if b.heard[0].xid == b.heard[1].xid || b.heard[1].xid != b.heard[2].xid {
		t.Errorf("a client without power for a moment begins another transaction: %+v", b.heard)
	}
	b = habit(t, Plan{Habits: Habits{CutAfter: 5 * time.Second, Remembers: true}}, 10*time.Second)
	b.wants(discover, ask, discover, ask)
	if q := b.heard[2]; q.ciaddr != q.requested || !q.ciaddr.IsValid() {
		t.Errorf("it remembers its address: %+v", q)
	}
	b = habit(t, Plan{RenewAfter: time.Second, Habits: Habits{Renumbers: true, Identity: AtFirst}}, 1500*time.Millisecond)
	b.wants(discover, ask, ask)
	if b.heard[0].identifier == nil || b.heard[1].identifier != nil || b.heard[2].identifier != nil {
		t.Errorf("only the DISCOVER has an identifier: %+v", b.heard)
	}
}

func TestHabits_NobodyAnswers(t *testing.T) {
	for _, c := range []struct {
		name          string
		plan          Plan
		deaf, until   time.Duration
		holding, lost int
	}{
		{"relies on its lease", Plan{RebootAfter: 10 * time.Second, Habits: Habits{Relies: true}}, 5 * time.Second, 60 * time.Second, 1, 0},
		{"does not", Plan{RebootAfter: 10 * time.Second}, 5 * time.Second, 60 * time.Second, 0, 0},
		{"asks on after the end", Plan{Habits: Habits{Insists: true}}, 5 * time.Second, 700 * time.Second, 0, 1},
	} {
		b := newBench(t, Options{})
		b.server.deaf = func(_ dhcpv4.MessageType, now time.Duration) bool { return now > c.deaf }
		b.fleet.add(0, Group{Clients: 1, Plan: c.plan}, 0)
		if r := b.run(c.until); r.Holding != c.holding || r.Expired != c.lost {
			t.Errorf("%s: holding %d, expired %d, want %d and %d", c.name, r.Holding, r.Expired, c.holding, c.lost)
		}
		b.server.deaf = nil
		if r := b.run(c.until + 100*time.Second); r.Holding != 1 {
			t.Errorf("%s: not bound when the server is back:\n%v", c.name, r)
		}
	}
}

func TestHabits_Deaf(t *testing.T) {
	for _, deaf := range []bool{false, true} {
		b := newBench(t, Options{})
		b.fleet.add(0, Group{Clients: 1, Plan: Plan{Habits: Habits{Deaf: deaf}}}, 0)
		b.run(time.Second)
		b.server.nak = func(dhcpv4.MessageType, time.Duration) bool { return true }
		if r := b.run(400 * time.Second); (r.Holding == 1) != deaf || r.NAKs == 0 {
			t.Errorf("deaf %v, after a NAK to its renewal: holding %d", deaf, r.Holding)
		}
	}
}

func TestHabits_Picky(t *testing.T) {
	other := fakeServer{id: netip.MustParseAddr("10.67.0.3"), lease: 600}
	for _, picky := range []bool{false, true} {
		b := newBench(t, Options{})
		b.server.deaf = func(kind dhcpv4.MessageType, _ time.Duration) bool { return kind == ask }
		b.fleet.add(0, Group{Clients: 1, Plan: Plan{Habits: Habits{Picky: picky}}}, 0)
		b.run(time.Second)
		q := b.heard[len(b.heard)-1]
		b.fleet.heard(b.now, other.id, other.encode(q, dhcpv4.MessageTypeAck, q.requested))
		if r := b.run(2 * time.Second); (r.Holding == 0) != picky {
			t.Errorf("picky %v, an ACK of another server: holding %d", picky, r.Holding)
		}
	}
}

func TestHabits_Stubborn(t *testing.T) {
	b := newBench(t, Options{})
	b.server.deaf = func(kind dhcpv4.MessageType, now time.Duration) bool { return kind == ask && now < 5*time.Minute }
	b.fleet.add(0, Group{Clients: 1, Plan: Plan{Habits: Habits{Stubborn: true}}}, 0)
	if r := b.run(10 * time.Minute); r.Holding != 1 || r.Discovers != 1 || r.Requests < 6 {
		t.Errorf("one DISCOVER, and REQUESTs until one is answered:\n%v", r)
	}
}

// Clones with the same identifier are one client for a server and for the Checker. Clones with the same
// hardware address are separate clients.
func TestHabits_Clones(t *testing.T) {
	for identity, want := range map[Identity]int{Cloned: 0, ClonedHardware: 1} {
		b := newBench(t, Options{})
		b.server.careless = true
		b.fleet.add(0, Group{Clients: 2, Rate: 1, Plan: Plan{Habits: Habits{Identity: identity}}}, 7)
		if r := b.run(10 * time.Second); len(r.Violations) != want || r.Holding != 2 {
			t.Errorf("identity %d: %d violations, %d holding, want %d and 2", identity, len(r.Violations), r.Holding, want)
		}
	}
}

func TestChecker_Complaints(t *testing.T) {
	b := newBench(t, Options{})
	b.server.careless = true // The server offers the declined address again.
	b.fleet.add(0, Group{Clients: 1, Plan: Plan{Habits: Habits{Declines: 1}}}, 0)
	b.run(20 * time.Second)
	if c := b.fleet.checker.Complaints(); len(c) != 1 || !strings.Contains(c[0].String(), "had declined at") {
		t.Errorf("offered what it had declined: %v, want one complaint", c)
	}

	a, one, two := netip.MustParseAddr("10.70.1.1"), netip.MustParseAddr("10.67.0.1"), netip.MustParseAddr("10.67.0.2")
	for _, c := range []struct {
		name        string
		offers      []offer
		at          time.Duration
		want, raced int
	}{
		{"offered to it alone", []offer{{"x", one, 0}}, time.Second, 1, 0},
		{"one server, to another client before", []offer{{"y", one, 0}, {"x", one, 1}}, time.Second, 1, 0},
		{"one server, by the log, to another client since", []offer{{"x", one, 0}, {"y", one, 1}}, time.Second, 0, 1},
		{"two servers, two clients", []offer{{"x", one, 0}, {"y", two, 1}}, time.Second, 0, 1},
		{"another server long ago", []offer{{"y", two, 0}, {"x", one, 3 * time.Minute}}, 3 * time.Minute, 1, 0},
		{"too late", []offer{{"x", one, 0}}, 5 * time.Second, 0, 0},
		{"never offered", nil, time.Second, 0, 0},
	} {
		k := NewChecker(time.Time{})
		for _, o := range c.offers {
			k.offered(a, o)
		}
		k.refused(a, "x", one, c.at, "why")
		if got := k.Complaints(); len(got) != c.want || k.Raced() != c.raced {
			t.Errorf("%s: %v, raced %d, want %d and %d", c.name, got, k.Raced(), c.want, c.raced)
		}
	}
	// The server has restarted since it offered the address to the other client.
	k := NewChecker(time.Time{})
	k.Started = func(netip.Addr) time.Time { return k.Start.Add(time.Second) }
	k.offered(a, offer{"y", one, 0})
	k.offered(a, offer{"x", one, 2 * time.Second})
	k.refused(a, "x", one, 3*time.Second, "why")
	if got := k.Complaints(); len(got) != 0 || k.Raced() != 1 {
		t.Errorf("one server, started again: %v, raced %d, want none and 1", got, k.Raced())
	}
	// The other server's offer to the other client arrives just after the NAK.
	k = NewChecker(time.Time{})
	k.offered(a, offer{"x", one, 0})
	k.refused(a, "x", two, time.Second, "why")
	k.offered(a, offer{"y", two, time.Second + time.Millisecond})
	if got := k.Complaints(); len(got) != 0 || k.Raced() != 1 {
		t.Errorf("two servers, the second heard late: %v, raced %d, want none and 1", got, k.Raced())
	}
}
