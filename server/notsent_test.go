package server

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
)

// failingSender records the last destination, and fails with err.
type failingSender struct {
	to  dhcp.Dest
	err error
}

func (s *failingSender) Send4(_ context.Context, _ []byte, to dhcp.Dest) error {
	s.to = to
	return s.err
}

func TestServe_RepliesGetTheVRFAndTheNeighbour(t *testing.T) {
	hardware := [6]byte{2, 0x67, 0, 0, 0, 1}
	check := func(to dhcp.Dest) {
		t.Helper()
		if to.VRF != 7 || to.HW != hardware || to.IfIndex == 0 {
			t.Errorf("the reply goes to %+v, want VRF 7, the hardware address and the interface", to)
		}
	}
	s, server := newSite(t)
	sender := new(failingSender)
	server.sender = sender
	payload, in := parseScript(t, strings.Fields("INFORM ciaddr=10.67.1.5"))
	in.VRF, in.Neighbour = 7, dhcp.Neighbour{Addr: netip.MustParseAddr("10.67.1.5"), HW: hardware}
	server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
	check(sender.to)

	six := newSite6(t, "subnets: [{prefix: 2001:db8:67::/64, pools: [2001:db8:67::/64]}]")
	six.in.VRF, six.in.Neighbour = 7, dhcp.Neighbour{Addr: six.in.Src.Addr(), HW: hardware}
	six.say(message(dhcpv6.MessageTypeSolicit, 1, &dhcpv6.OptIANA{}))
	check(six.to)
}

// acceptMax is the time that other nodes get to serve a client to which a node cannot reply.
const acceptMax = 5 * time.Second

// The clients have leases, but do not know it.
func TestUnservedClients_LostACKsAreReported(t *testing.T) {
	s := newScene(t, "lost", []byte(foreignConfig))
	failure := &outcome.SendError{Fault: outcome.NoBuffer, Err: errors.New("no buffer space")}
	for range 3 {
		s.hearFromThree("REQUEST sid=10.67.0.2 ip=10.67.0.10#", failure)
		s.pass(acceptMax)
	}
	got := s.server.UnservedClients()
	if len(got) != 1 || got[0].Outcome != outcome.SendFailed || got[0].Confirming.Failure != failure {
		t.Errorf("UnservedClients = %+v, want send_failed with its reason", got)
	}
}

// hearFromThree serves a message from each of three clients, whose number replaces # in words. The replies
// fail with err, unless it is nil.
func (s *scene) hearFromThree(words string, err error) (heard []dhcp.Exchange) {
	s.unexplained, s.server.sender = true, &failingSender{err: err}
	for _, n := range []string{"1", "2", "3"} {
		s.hear(strings.Fields(strings.ReplaceAll(words+" client=# xid=#", "#", n)))
		heard = append(heard, s.served)
	}
	return heard
}

func sendFault(f outcome.SendFault) error {
	return &outcome.SendError{Fault: f, Err: errors.New(f.String())}
}

func TestUnservedClients_ClientsThatAnotherNodeServes(t *testing.T) {
	const request = "REQUEST sid=10.67.0.2 ip=10.67.0.10#"
	lost := sendFault(outcome.NextHopUnresolved)
	s := newScene(t, "lost", []byte(foreignConfig))
	want := func(when string, causes int) {
		t.Helper()
		if got := s.server.UnservedClients(); len(got) != causes {
			t.Errorf("%s: %d causes, want %d", when, len(got), causes)
		}
	}
	s.hearFromThree("DISCOVER", lost)
	want("while another node may still serve the clients", 0)
	s.pass(acceptMax)
	want("after lost offers", 1)
	s.hearFromThree(request, nil)
	want("with leases from the same second", 0)

	s = newScene(t, "lost", []byte(foreignConfig))
	heard := s.hearFromThree(request, lost)
	s.pass(acceptMax)
	want("after one ACK, which may have passed another relay agent", 0)
	for range 3 {
		s.hearFromThree(request, lost)
		s.pass(acceptMax)
	}
	want("after lost ACKs", 1)
	for _, x := range heard {
		s.server.HandledBy("n2", x, netip.Addr{})
	}
	want("after another node has sent the ACKs", 0)
}

func TestUnservedClients_NewFaultReplacesTheOld(t *testing.T) {
	s := newScene(t, "lost", []byte(foreignConfig))
	s.hearFromThree("DISCOVER", sendFault(outcome.NoRoute))
	s.pass(acceptMax)
	s.server.UnservedClients()                                                      // A node looks every second.
	for _, want := range []outcome.SendFault{outcome.NoRoute, outcome.Firewalled} { // Faults may alternate.
		s.hearFromThree("DISCOVER", sendFault(outcome.Firewalled))
		if got := s.server.UnservedClients(); len(got) != 1 || got[0].Confirming.Failure.Fault != want {
			t.Errorf("UnservedClients = %+v, want a cause confirmed by %v", got, want)
		}
		s.pass(10 * time.Second)
	}
}
