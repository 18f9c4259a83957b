package server

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// finalized gives the cluster a second node and the latest feature level.
func finalized(t *testing.T, a *storagetest.NoQuorum) {
	t.Helper()
	one, two := storagetest.Member("n1", "10.67.0.2"), storagetest.Member("n2", "10.67.0.3")
	one.Level, two.Level = storage.Level, storage.Level
	up := []storage.Command{storage.PutNode{Node: one}, storage.PutNode{Node: two}}
	for level := storage.ViewOf(a.State).Level() + 1; level <= storage.Level; level++ {
		up = append(up, storage.SetLevel{Level: level})
	}
	if err := a.Must(up...); err != nil {
		t.Fatal(err)
	}
}

// Twenty devices share twenty addresses and two nodes, and send an identifier in only some of their messages.
// All devices are served, keep their address when they renew, and get it again after a reboot.
func TestServe4_IdentifierInSomeMessagesOnly(t *testing.T) {
	const count = 20
	for name, shows := range map[string]struct{ discover, request, renew bool }{
		"in DISCOVER":             {discover: true},
		"in REQUEST":              {request: true, renew: true},
		"in all but SELECTING":    {discover: true, renew: true},
		"in the first REQUEST":    {request: true},
		"always, to have a model": {discover: true, request: true, renew: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, server := newSiteOf(t, "10.67.0.0/16", "10.67.1.19")
			finalized(t, s.alone)
			if err := s.alone.Own(func(b int) storage.NodeID { return storage.NodeID(fmt.Sprint("n", 1+b%2)) }); err != nil {
				t.Fatal(err)
			}
			xid := 0
			say := func(i int, shown bool, line string, a ...any) (dhcp4.MessageType, netip.Addr) {
				id := ""
				if shown {
					id = fmt.Sprintf(" cid=0066%04x", i)
				}
				line = fmt.Sprintf(line, a...) + fmt.Sprintf(" mac=0267000000%02x secs=9 xid=%d", i, xid) + id
				payload, in := parseScript(t, strings.Fields(line))
				server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
				kind, got := s.reply(uint32(xid))
				delete(s.replies, uint32(xid))
				return kind, got
			}
			has := map[int]netip.Addr{}
			for round := range 3 {
				for i := range count {
					xid++
					kind, a := say(i, shows.discover, "DISCOVER")
					if kind != dhcp4.OfferMsg || round > 0 && a != has[i] {
						t.Fatalf("round %d: device %d is offered %v, and had %v", round, i, a, has[i])
					}
					if kind, _ = say(i, shows.request, "REQUEST sid=10.67.0.2 ip=%v", a); kind != dhcp4.ACK {
						t.Fatalf("round %d: device %d hears %d for %v, which it was just offered", round, i, kind, a)
					}
					has[i] = a
				}
				for _, pause := range []time.Duration{time.Minute, 50 * time.Minute} { // Renewed locally, and through the log.
					s.alone.Pass(pause)
					for i := range count {
						xid++
						if kind, _ := say(i, shows.renew, "REQUEST ciaddr=%v src=%v dst=10.67.0.2", has[i], has[i]); kind != dhcp4.ACK {
							t.Errorf("round %d: device %d renews %v and hears %d", round, i, has[i], kind)
						}
					}
				}
			}
			say(0, shows.renew, "RELEASE ciaddr=%v src=%v dst=10.67.0.2", has[0], has[0])
			if l, _ := storage.ViewOf(s.alone.State).Lease(has[0]); l.Status != lease.Released {
				t.Errorf("after its RELEASE the address of device 0 is %v", l.Status)
			}
		})
	}
}

// A device keeps the address that is reserved for its circuit when a renewal bypasses the relay agent and
// omits the identifier.
func TestServe4_IdentifierLeftOutBehindARelay(t *testing.T) {
	s, server := newSite(t)
	finalized(t, s.alone)
	var c config.Config
	s.Read(func(v storage.View) { c = *v.Config().Config })
	c.Subnets, c.Renewals = slices.Clone(c.Subnets), config.RenewalsCommitted
	a := netip.MustParseAddr("10.67.1.7")
	c.Subnets[0].Reservations = []config.Reservation{{CircuitID: [][]byte{[]byte("p7")}, Address: a}}
	if err := s.alone.Must(storage.SetConfig{Expected: 1, Config: &c}); err != nil {
		t.Fatal(err)
	}
	for i, line := range []string{
		"DISCOVER cid=ff0001 giaddr=10.67.0.1 rai=01027037 xid=1",
		"REQUEST giaddr=10.67.0.1 rai=01027037 sid=10.67.0.2 ip=10.67.1.7 xid=1",
		"REQUEST ciaddr=10.67.1.7 src=10.67.1.7 dst=10.67.0.2 xid=2",
		"REQUEST ciaddr=10.67.1.7 src=10.67.1.7 dst=10.67.0.2 xid=3",
	} {
		payload, in := parseScript(t, strings.Fields(line))
		server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
		l, _ := storage.ViewOf(s.alone.State).Lease(a)
		left := l.Booked - s.alone.At
		if kind, got := s.reply(uint32(max(1, i))); got != a || i > 0 && (left < 7200 || l.RelayInfo != "\x01\x02p7") {
			t.Errorf("%s: %d %v, booked for %d s behind %q", line, kind, got, left, l.RelayInfo)
		}
		s.alone.Pass(50 * time.Minute)
	}
}

// Two containers share the hardware address of their host, and one of them sends no identifier. They are
// still two clients.
func TestServe4_NoIdentifierIsAnotherClient(t *testing.T) {
	s, server := newSite(t)
	finalized(t, s.alone)
	say := func(xid int, line string) (dhcp4.MessageType, netip.Addr) {
		payload, in := parseScript(t, strings.Fields(fmt.Sprint(line, " xid=", xid)))
		server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
		return s.reply(uint32(xid))
	}
	_, child := say(1, "DISCOVER cid=ff0001")
	if _, parent := say(2, "DISCOVER"); parent == child {
		t.Errorf("both are offered %v", child)
	}
	if kind, _ := say(3, "REQUEST sid=10.67.0.2 cid=ff0001 ip="+child.String()); kind != dhcp4.ACK {
		t.Fatalf("scene: %d", kind)
	}
	if _, parent := say(4, "DISCOVER"); parent == child {
		t.Errorf("the host is offered %v, which its container has", child)
	}
	if kind, _ := say(5, "REQUEST sid=10.67.0.2 ip="+child.String()); kind != dhcp4.NAK {
		t.Errorf("the host asks for the address of its container and hears %d, want a NAK", kind)
	}
}

// A node that has run out of its own addresses offers other nodes' addresses through the log. A machine that
// accepts such an offer under a different identifier gets the address, because nothing was booked yet.
func TestBind_OfferToTheSameMachine(t *testing.T) {
	s, server := newSiteOf(t, "10.67.0.0/16", "10.67.1.0")
	finalized(t, s.alone)
	if err := s.alone.Own(func(int) storage.NodeID { return "n2" }); err != nil {
		t.Fatal(err)
	}
	for xid, line := range []string{"DISCOVER cid=ff0001 secs=9", "REQUEST sid=10.67.0.2 cid=ff0002 ip=10.67.1.0 secs=9"} {
		payload, in := parseScript(t, strings.Fields(fmt.Sprint(line, " xid=", xid)))
		server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
		if kind, a := s.reply(uint32(xid)); kind != dhcp4.OfferMsg && kind != dhcp4.ACK {
			t.Errorf("%s: %d %v", line, kind, a)
		}
	}
}
