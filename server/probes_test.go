package server

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/lease"
)

const largePool = "subnets:\n  - prefix: 10.67.0.0/16\n    pools: [10.67.1.1-10.67.1.200]\n"

// boot lets a card get a lease, and returns its address. words are added to both messages.
func (s *scene) boot(card int, words ...string) netip.Addr {
	s.t.Helper()
	words = append(words, fmt.Sprintf("mac=0267000%05x", card), fmt.Sprintf("xid=%d", card))
	trace := s.hear(append([]string{"DISCOVER"}, words...))
	if s.ended != outcome.Offered {
		s.t.Fatalf("card %d gets no offer:\n%s", card, trace)
	}
	a := netip.AddrFrom4([4]byte(s.sent[16:20]))
	trace = s.hear(append([]string{"REQUEST", "sid=10.67.0.2", "ip=" + a.String()}, words...))
	if s.ended != outcome.Acknowledged {
		s.t.Fatalf("card %d does not get %v:\n%s", card, a, trace)
	}
	return a
}

func (s *scene) outOfService() (n int) {
	s.Read(func(v storage.View) {
		for range v.Declined(netip.Addr{}) {
			n++
		}
	})
	return n
}

// Fifty clones that boot in turn get fifty addresses, and each gets its own again.
func TestPing_ClonesThatBootInTurn(t *testing.T) {
	s := newScene(t, "clones", []byte(largePool))
	cardOf := map[netip.Addr]int{}
	for card := 1; card <= 50; card++ {
		a := s.boot(card, "cid=ff67")
		if other, twice := cardOf[a]; twice {
			t.Fatalf("cards %d and %d both have %v", other, card, a)
		}
		cardOf[a] = card
		s.squatters[a] = "router"
		s.pass(time.Second)
	}
	for a, card := range cardOf {
		if again := s.boot(card, "cid=ff67"); again != a {
			t.Errorf("card %d restarts and gets %v, want %v", card, again, a)
		}
	}
}

// Behind a router that answers every ping, every client gets the first address, and a container with a new
// card keeps its address, also when the node has reached its rate of pings.
func TestPing_RouterAnswersEveryPing(t *testing.T) {
	s := newScene(t, "firewall", []byte(largePool))
	s.squat("10.67.0.0", 1<<16, "router")
	trace := s.hear([]string{"DISCOVER", "client=1", "xid=1"})
	if n := strings.Count(trace, "probe "); n != 9 || s.ended != outcome.Offered {
		t.Errorf("%d pings and the outcome %v, want one with eight controls, and an offer", n, s.ended)
	}
	if first := strings.Fields(trace[strings.Index(trace, "probe "):])[1]; !strings.Contains(trace, "yiaddr="+first+" ") {
		t.Errorf("got\n%swant an offer of the first address, %s", trace, first)
	}
	want := s.boot(1000, "cid=00c0ffee")
	for card := 1; card <= 100; card++ {
		s.boot(card)
		if got := s.boot(1000+card, "cid=00c0ffee"); got != want {
			t.Fatalf("the container restarts and gets %v, want %v", got, want)
		}
	}
	if stats := s.server.ProbeStats(); stats.Skipped == 0 || s.outOfService() > 0 {
		t.Errorf("%d pings were skipped and %d addresses are out of service, want some and none", stats.Skipped,
			s.outOfService())
	}
}

// If all addresses of this node's share answer, a silent address of another share is offered.
func TestPing_LooksInOtherShares(t *testing.T) {
	s := newScene(t, "shares", []byte(strings.Replace(largePool, "1.200", "1.6", 1)))
	s.buckets([]string{"n1", "n2"})
	s.Read(func(v storage.View) {
		own := v.BucketsOf("n1")
		for a := netip.MustParseAddr("10.67.1.1"); a.As4()[3] <= 6; a = a.Next() {
			if own.Has(lease.AddrBucket(a)) {
				s.squatters[a] = "router"
			}
		}
	})
	if n := len(s.squatters); n == 0 || n == 6 {
		t.Fatalf("%d of 6 addresses are in the node's share, want some", n)
	}
	if a := s.boot(1); s.squatters[a] != "" {
		t.Errorf("the client gets %v, which answers", a)
	}
}

// After a recovery, a router with proxy ARP refuses nobody, and a device that answers pings keeps its address.
func TestProbe_ProxyARPAfterARecovery(t *testing.T) {
	s := newScene(t, "proxy", []byte(strings.Replace(largePool, "1.200", "1.12", 1)))
	s.do([]string{"restored"})
	s.buckets([]string{"n1"})
	s.proxy = "\x02\x67\x00\x00\x00\xfe"
	used := netip.MustParseAddr("10.67.1.5")
	s.squatters[used] = "router"
	s.server.ProbeAhead(t.Context())
	for card := 1; card <= 11; card++ {
		if s.boot(card) == used {
			t.Errorf("card %d gets %v, which is in use", card, used)
		}
		s.pass(30 * time.Second)
	}
	if n := s.outOfService(); n != 1 {
		t.Errorf("%d addresses are out of service, want only %v", n, used)
	}
}

// After a recovery, a host that answers ARP but no ping keeps its lost lease, also while it sleeps.
func TestProbe_FirewallAfterARecovery(t *testing.T) {
	s := newScene(t, "firewall", []byte(strings.Replace(largePool, "1.200", "1.12", 1)))
	s.do([]string{"restored"})
	s.buckets([]string{"n1"})
	s.firewalls = true
	used := netip.MustParseAddr("10.67.1.5")
	s.squatters[used] = "0267000000fe"
	s.server.ProbeAhead(t.Context())
	clear(s.squatters)
	s.pass(2 * probeMemory)
	s.hear(strings.Fields("DISCOVER xid=1 mac=026700000001 ip=10.67.1.5"))
	if s.ended != outcome.Offered || netip.AddrFrom4([4]byte(s.sent[16:20])) == used {
		t.Errorf("a stranger gets %v with the outcome %v, want an offer of another address", s.sent[16:20], s.ended)
	}
	if s.hear(strings.Fields("REQUEST xid=2 mac=0267000000fe ip=10.67.1.5")); s.ended != outcome.Acknowledged {
		t.Errorf("the host boots with the outcome %v, want an ACK", s.ended)
	}
}

// A device that must leave its address is not moved to an address that answers, with or without the key
// probe, and whichever node's share the next address is in.
func TestProbe_AddressThatIsHeldForAMove(t *testing.T) {
	const pool = "subnets: [{prefix: 10.67.0.0/24, allocation: lowest, pools: [10.67.0.120-10.67.0.%d]}]\n"
	for _, probe := range []string{"", "probe: {icmp: on}\n"} {
		for _, owner := range []string{"n1", "n2"} {
			s := newScene(t, "move", fmt.Appendf(nil, probe+pool, 129))
			s.buckets([]string{owner})
			s.hear(strings.Fields("REQUEST xid=1 mac=026700000001 ip=10.67.0.129 sid=10.67.0.2"))
			shrunk, _ := configfile.Decode("move", fmt.Appendf(nil, probe+pool, 125))
			if err := s.Must(storage.SetConfig{Expected: 1, Config: shrunk}); err != nil {
				t.Fatal(err)
			}
			s.squatters[netip.MustParseAddr("10.67.0.120")] = "router"
			s.hear(strings.Fields("REQUEST xid=2 mac=026700000001 ip=10.67.0.129"))
			if s.ended != outcome.Denied {
				t.Fatalf("%q: the boot ends in %v, want a NAK", probe, s.ended)
			}
			if got := s.boot(1).String(); got != "10.67.0.121" {
				t.Errorf("%q, share of %s: the device gets %s, want 10.67.0.121", probe, owner, got)
			}
		}
	}
}

// Brief pings in one pool do not use up the probes of the next pool.
func TestProbe_AfterBriefPings(t *testing.T) {
	s := newScene(t, "mixed", []byte("subnets: [{prefix: 10.67.0.0/24, pools: [10.67.0.120-10.67.0.122, "+
		"{range: 10.67.0.130-10.67.0.130, probe: {icmp: on}}]}]\n"))
	for _, a := range []string{"10.67.0.120", "10.67.0.121", "10.67.0.122"} {
		s.squatters[netip.MustParseAddr(a)] = "router"
	}
	if got := s.boot(1).String(); got != "10.67.0.130" {
		t.Errorf("the client gets %s, want 10.67.0.130", got)
	}
}

// Clones that have an address each are not reported, also if all of them release their leases and boot again.
func TestPing_SeparatedClonesRaiseNoAlarm(t *testing.T) {
	s := newScene(t, "clones", []byte(largePool))
	for round := range 2 {
		for card := 1; card <= 3; card++ {
			s.squatters[s.boot(card, "cid=ff67")] = fmt.Sprintf("0267000%05x", card)
			s.pass(2 * time.Second)
		}
		seen := s.server.SeenShared()
		s.Read(func(v storage.View) { seen = v.SharedAddresses(v.Clock(), seen...) })
		if len(seen) > 0 {
			t.Errorf("round %d: got the shared addresses %v, want none", round, seen)
		}
		for a, card := range s.squatters {
			s.hear([]string{"RELEASE", "xid=9", "cid=ff67", "mac=" + card, "ciaddr=" + a.String()})
			s.pass(2 * time.Second)
		}
		clear(s.squatters)
	}
}

// An address that was silent in an earlier probe does not prove a clone, if its router now answers every ping.
func TestPing_EarlierSilenceProvesNoClone(t *testing.T) {
	s := newScene(t, "earlier", []byte("probe: {icmp: on}\n"+strings.Replace(largePool, "1.200", "1.12", 1)))
	want := s.boot(1, "cid=00c0ffee")
	s.server.ProbeAhead(t.Context())
	s.squat("10.67.0.0", 1<<16, "router")
	if got := s.boot(2, "cid=00c0ffee"); got != want {
		t.Errorf("the container restarts and gets %v, want %v", got, want)
	}
}
