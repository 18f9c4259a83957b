package server

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp"
	"port67/server/dhcp/exchange"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/diag/explain"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/shortage"
)

// The cards of a server whose address was set by hand, and of a router.
const (
	serverCard = "0267000000aa"
	routerCard = "\x02\x67\x00\x00\x00\xfe"
)

// poolScene returns a scene whose subnet 10.67.0.0/16 has that pool, and allocates the lowest address.
func poolScene(t *testing.T, top, pool string) *scene {
	t.Helper()
	return newScene(t, "pool", fmt.Appendf(nil,
		"%s\nsubnets: [{prefix: 10.67.0.0/16, allocation: lowest, pools: [%s]}]\n", top, pool))
}

// squat lets a card, or "router", answer for n addresses from first.
func (s *scene) squat(first string, n int, card string) {
	a := netip.MustParseAddr(first)
	for range n {
		s.squatters[a] = card
		a = a.Next()
	}
}

// offerTo returns the address that a DISCOVER is offered, or else its outcome.
func (s *scene) offerTo(words string) string {
	s.hear(strings.Fields("DISCOVER " + words))
	if s.ended != outcome.Offered {
		return s.ended.String()
	}
	return netip.AddrFrom4([4]byte(s.sent[16:20])).String()
}

func (s *scene) explainDiscover(words string) *explain.Explanation {
	payload, in := parseScript(s.t, strings.Fields("DISCOVER "+words))
	return s.server.Explain4(s.t.Context(), Datagram{Payload: payload, Ingress: in})
}

func TestInUse_WhoseAnswerItIs(t *testing.T) {
	const (
		asks    = "client=1 ip=10.67.1.5"
		written = "probe: {icmp: on, arp: on}"
	)
	for _, c := range []struct {
		name, top, card, proxy, words, want string
	}{
		{"another card", "", serverCard, "", asks, "10.67.1.1"},
		{"the client's card", "", serverCard, "", "mac=" + serverCard + " ip=10.67.1.5", "10.67.1.5"},
		{"no card, and a claim", "", "router", "", asks, "10.67.1.5"},
		{"a router's card, and a claim", "", "router", routerCard, asks, "10.67.1.5"},
		{"asking is no claim for probes", written, "router", "", asks, "10.67.1.1"},
		{"the client's card in a probe", written, serverCard, "", "mac=" + serverCard + " ip=10.67.1.5", "10.67.1.5"},
		{"no pings", "probe: {icmp: off}", serverCard, "", asks, "10.67.1.5"},
	} {
		s := poolScene(t, c.top, "10.67.1.1-10.67.1.9")
		s.proxy = c.proxy
		s.squat("10.67.1.5", 1, c.card)
		if got := s.offerTo(c.words); got != c.want {
			t.Errorf("%s: got %s, want %s\n%s", c.name, got, c.want, strings.Join(s.trace, "\n"))
		}
	}
}

func TestInUse_ReservedAddressIsNotProbed(t *testing.T) {
	s := poolScene(t, "probe: {icmp: on}\nreservations: [{hardware: '02:67:00:00:00:aa', address: 10.67.2.1}]",
		"10.67.1.1-10.67.1.9")
	s.squat("10.67.2.1", 1, "router")
	if got := s.offerTo("mac=" + serverCard); got != "10.67.2.1" || s.outOfService() > 0 {
		t.Errorf("got %s and %d quarantines, want 10.67.2.1 and none", got, s.outOfService())
	}
}

// No client gets an address from a row, whichever way the pool allocates, and whether or not cards show.
func TestInUse_RowOfDevices(t *testing.T) {
	for _, allocation := range []string{"lowest", "spread"} {
		for _, card := range []string{serverCard, "router"} {
			s := newScene(t, "row", fmt.Appendf(nil,
				"subnets: [{prefix: 10.67.0.0/16, allocation: %s, pools: [10.67.1.0-10.67.10.255]}]\n", allocation))
			s.squat("10.67.1.0", 2000, card)
			for client := 1; client <= 200; client++ {
				words := fmt.Sprintf("mac=0267010%05x", client)
				got := s.offerTo(words)
				if got == "addresses_in_use" { // The search goes on with the retransmission.
					s.pass(4 * time.Second)
					got = s.offerTo(words)
				}
				a, err := netip.ParseAddr(got)
				if err != nil || s.squatters[a] != "" || a.As4()[3] == 0 || a.As4()[3] == 255 {
					t.Fatalf("%s, %s: client %d gets %s, want a silent address:\n%s", allocation, card, client, got,
						strings.Join(s.trace, "\n"))
				}
				s.pass(time.Second)
			}
		}
	}
}

// In a pool that has served for a while, only the addresses that were set by hand have never been leased. In
// any pool, the devices pile up on the path that all searches share.
func TestInUse_ManyDevicesDelayFewClients(t *testing.T) {
	for _, allocation := range []string{"lowest", "spread"} {
		for _, isUsed := range []bool{false, true} {
			s := newScene(t, "many", fmt.Appendf(nil,
				"subnets: [{prefix: 10.67.0.0/16, allocation: %s, pools: [10.67.1.1-10.67.1.240]}]\n", allocation))
			s.unexplained = true
			for host := 1; host <= 240; host++ {
				a := fmt.Sprint("10.67.1.", host)
				if host%3 == 0 {
					s.squat(a, 1, serverCard)
				} else if isUsed {
					s.hear([]string{"REQUEST", fmt.Sprintf("mac=0267020%05x", host), "ip=" + a, "sid=10.67.0.2"})
					s.pass(time.Second)
				}
			}
			s.do([]string{"pass", "24h"})
			delayed := 0
			for client := 1; client <= 100; client++ {
				card := fmt.Sprintf("mac=0267010%05x", client)
				a, err := netip.ParseAddr(s.offerTo(card))
				if err != nil || s.squatters[a] != "" {
					delayed++
					continue
				}
				s.hear([]string{"REQUEST", card, "ip=" + a.String(), "sid=10.67.0.2"})
				s.pass(probeMemory)
			}
			if delayed > 5 {
				t.Errorf("%s, used %t: %d of 100 clients get no offer at once, want at most 5", allocation, isUsed,
					delayed)
			}
		}
	}
}

// Behind a router, devices fill four fifths of the subnet, and the leases fill the rest bit by bit.
func TestInUse_LongRowIsNoRouter(t *testing.T) {
	s := newScene(t, "row", []byte("subnets: [{prefix: 10.67.0.0/24, pools: [10.67.0.11-10.67.0.250]}]\n"))
	s.squat("10.67.0.11", 200, "router")
	for client := 1; client <= 30; client++ {
		card := fmt.Sprintf("mac=0267010%05x", client)
		if a, err := netip.ParseAddr(s.offerTo(card)); err == nil {
			if s.squatters[a] != "" {
				t.Fatalf("client %d gets %v, which answers", client, a)
			}
			s.hear([]string{"REQUEST", card, "ip=" + a.String(), "sid=10.67.0.2"})
		}
		s.pass(time.Second)
	}
}

// The running device of a pool of one would answer a probe in advance.
func TestInUse_PoolOfOneIsNotProbedAhead(t *testing.T) {
	s := poolScene(t, "probe: {icmp: on}", "10.67.1.1")
	s.squat("10.67.1.1", 1, "router")
	s.server.ProbeAhead(t.Context())
	if got := s.offerTo("client=1"); got != "10.67.1.1" {
		t.Errorf("got %s, want 10.67.1.1", got)
	}
}

// A client whose former address is in use gets the address that it asks for, and not one beyond the row.
func TestInUse_StepsKeepTheWish(t *testing.T) {
	s := newScene(t, "wish", []byte("lease: 10m\n"+largePool))
	s.squatters[s.boot(1)] = serverCard
	s.do([]string{"pass", "2h"})
	if got := s.offerTo("mac=026700000001 xid=9 ip=10.67.1.200"); got != "10.67.1.200" {
		t.Errorf("got %s, want 10.67.1.200", got)
	}
}

func TestInUse_FullPoolRefusesAndNamesTheDevice(t *testing.T) {
	const why = "the device 02:67:00:00:00:aa answers for 10.67.1.2"
	s := poolScene(t, "", "10.67.1.1-10.67.1.2")
	s.squat("10.67.1.2", 1, serverCard)
	s.boot(1)
	for xid := range 4 {
		if got := s.offerTo(fmt.Sprint("client=2 xid=", xid)); got != "addresses_in_use" {
			t.Fatalf("got %s, want addresses_in_use", got)
		}
		s.pass(8 * time.Second)
	}
	unserved := s.server.UnservedClients()
	if len(unserved) != 1 || unserved[0].Confirming.InUse == nil || unserved[0].Confirming.InUse.Describe() != why {
		t.Errorf("got the unserved clients %+v, want one cause with %q", unserved, why)
	}
	x := s.explainDiscover("client=2")
	if !slices.Contains(x.Rungs(), explain.RungLine{Rung: "free", Where: "10.67.1.2", Verdict: "passed over", Why: why}) {
		t.Errorf("got the candidates %v, want one with %q", x.Rungs(), why)
	}
	clear(s.squatters)
	s.pass(probeMemory)
	s.boot(2)
	if lines := fmt.Sprint(s.explainDiscover("client=2").Lines()); !strings.Contains(lines, why) {
		t.Errorf("after the client is served: got %s, want %q", lines, why)
	}
}

// A verdict without a card may rest on lost pings, so it refuses a client only once.
func TestInUse_RefusalChecksAnswersWithoutACard(t *testing.T) {
	s := poolScene(t, "", "10.67.1.1-10.67.1.2")
	s.squat("10.67.1.1", 2, "router")
	if got := s.offerTo("client=1"); got != "addresses_in_use" {
		t.Fatalf("got %s, want addresses_in_use", got)
	}
	s.pass(2 * time.Second)
	if x := s.explainDiscover("client=1"); x.Outcome != outcome.AddressesInUse {
		t.Errorf("explained as %v, want addresses_in_use", x.Outcome)
	}
	s.arpLeft = new(0)
	if got := s.offerTo("client=2"); got != "addresses_in_use" {
		t.Errorf("above the rate limit: got %s, want addresses_in_use", got)
	}
	s.arpLeft = nil
	s.server.WithdrawOffer(netip.MustParseAddr("10.67.1.1"))
	s.squat("10.67.0.0", 1<<16, "router")
	if got := s.offerTo("client=1 xid=2"); got != "10.67.1.1" {
		t.Errorf("the retransmission gets %s, want 10.67.1.1", got)
	}
}

func TestInUse_LimitOfARP(t *testing.T) {
	for _, c := range []struct {
		name        string
		left        int
		words, want string
	}{
		{"above the limit, an address is offered unasked", 0, "client=1", "10.67.1.1"},
		{"a search that has met a device stops", 1, "client=1", "addresses_in_use"},
		{"a checked card is the router's", 2, "client=1 ip=10.67.1.1", "10.67.1.1"},
		{"an unchecked card is a device", 1, "client=1 ip=10.67.1.1", "addresses_in_use"},
	} {
		s := poolScene(t, "", "10.67.1.1-10.67.1.9")
		s.proxy = routerCard
		s.squat("10.67.1.1", 2, "router")
		s.arpLeft = &c.left
		if got := s.offerTo(c.words); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

const namedHosts = `next-server: 10.67.1.1
options: {domain-name-servers: [10.67.1.2], tftp-server-name: 10.67.1.3,
  classless-static-routes: ["0.0.0.0/0 via 10.67.0.1", "10.9.0.0/16 via 10.67.1.4"]}`

func TestInUse_NamedHosts(t *testing.T) {
	s := poolScene(t, namedHosts, "10.67.1.1-10.67.1.5")
	if rungs := fmt.Sprint(s.explainDiscover("client=1").Rungs()); strings.Count(rungs, "configuration names") != 4 {
		t.Errorf("got the candidates %s, want four named addresses", rungs)
	}
	if got := s.boot(1).String(); got != "10.67.1.5" {
		t.Errorf("a new client gets %s, want 10.67.1.5", got)
	}
	s.Read(func(v storage.View) {
		if got := shortage.Of(v, v.Config().Links[0], shortage.Client{}); got.Free != 0 {
			t.Errorf("%d addresses count as free, want none", got.Free)
		}
	})
	if got := s.offerTo("client=2"); got != "exhausted" {
		t.Errorf("the next client gets %s, want exhausted", got)
	}
	if got := s.offerTo("client=3 ip=10.67.1.2"); got != "10.67.1.2" {
		t.Errorf("the DNS server asks for its address, and gets %s", got)
	}
	if got := poolScene(t, namedHosts, "10.67.1.2").offerTo("client=1"); got != "10.67.1.2" {
		t.Errorf("the client of a pool of one gets %s, want 10.67.1.2", got)
	}
}

func TestInUse_RelayAgent(t *testing.T) {
	for _, c := range [][2]string{
		{"DISCOVER", "10.67.1.2"}, {"DISCOVER ip=10.67.1.1", "10.67.1.1"}, {"BOOTP", "10.67.1.2"},
	} {
		s := poolScene(t, "probe: {icmp: off}\nbootp: {dynamic: on, short-requests: on}", "10.67.1.1-10.67.1.9")
		trace := s.hear(strings.Fields(c[0] + " client=1 giaddr=10.67.1.1"))
		if !strings.Contains(trace, "yiaddr="+c[1]+" ") {
			t.Errorf("%s: got\n%swant %s", c[0], trace, c[1])
		}
	}
}

// A node that replaces another during its ping offers the address that the other holds, so that the client
// uses up only one address. So does a node that has itself met a device meanwhile.
func TestInUse_TwoNodesHoldOneAddress(t *testing.T) {
	x := exchangeOf("test", &dhcp4.Query{Type: dhcp4.Discover, XID: 7}, lease.HardwareKey(1, []byte{2, 0x67, 0, 0, 0, 1}))
	held := netip.MustParseAddr("10.67.1.3")
	for _, duringPing := range []bool{false, true} {
		s := poolScene(t, "", "10.67.1.1-10.67.1.3")
		s.squat("10.67.1.1", 1, serverCard)
		notice := func() { s.server.OfferedElsewhere(x, held) }
		if duringPing {
			s.duringProbe = notice
		} else {
			notice()
		}
		if got := s.offerTo("mac=026700000001 xid=7"); got != held.String() {
			t.Errorf("notice during the ping %t: got %s, want %v", duringPing, got, held)
		}
		if got := s.offerTo("client=2"); got != "10.67.1.2" {
			t.Errorf("notice during the ping %t: the next client gets %s, want 10.67.1.2", duringPing, got)
		}
	}
}

// A node that was paused during its probe quarantines nothing: another node may have leased the address.
func TestInUse_LateAnswerIsIgnored(t *testing.T) {
	s := poolScene(t, "probe: {icmp: on}", "10.67.1.1-10.67.1.9")
	s.squat("10.67.1.1", 1, serverCard)
	s.onProbe = time.Minute
	if got := s.offerTo("client=1"); got != "too_old" || s.outOfService() > 0 {
		t.Errorf("got %s and %d quarantines, want too_old and none", got, s.outOfService())
	}
}

func TestInUse_IPv6RelayAgentAndNamedHosts(t *testing.T) {
	s := newSite6(t, `
options6: {dns-servers: "2001:db8:67::2", ntp-server: {address: "2001:db8:67::3"}}
subnets: [{prefix: "2001:db8:67::/64", allocation: lowest, pools: ["2001:db8:67::1-2001:db8:67::9"]}]`)
	for i, c := range []struct {
		named []string
		want  string
	}{
		{nil, "2001:db8:67::4"}, {[]string{"2001:db8:67::1"}, "2001:db8:67::1"},
		{[]string{"2001:db8:67::2"}, "2001:db8:67::2"},
	} {
		solicit := message(dhcpv6.MessageTypeSolicit, byte(i+1), na(1, c.named...))
		relayed, err := dhcpv6.EncapsulateRelay(solicit, dhcpv6.MessageTypeRelayForward,
			net.ParseIP("2001:db8:67::1"), net.ParseIP("fe80::1"))
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := gets(s.say(relayed)); len(got) != 1 || strings.Fields(got[0])[0] != c.want {
			t.Errorf("a client that names %v gets %v, want %s", c.named, got, c.want)
		}
	}
}

// The log knows no holds, so it may give the address that a node is pinging to another client.
func TestInUse_AddressGoesToAnotherClientDuringThePing(t *testing.T) {
	first := netip.MustParseAddr("10.67.1.1")
	card := []byte{2, 0x67, 0, 0, 0, 2}
	key := lease.HardwareKey(1, card)
	logOffers := func(s *scene) {
		link := storage.ViewOf(s.State).Config().Links[0].Name
		client := storage.Client{Key: key, HType: 1, CHAddr: string(card)}
		if err := s.Must(storage.Offer{Client: client, Link: link, Wish: first}); err != nil {
			t.Fatal(err)
		}
	}
	// The state of a follower may not show the result of its own proposal yet.
	nodeOffers := func(s *scene) {
		link := storage.ViewOf(s.State).Config().Links[0].Name
		s.server.offers.Hold(exchange.Client{Key: key, Link: link}, dhcp.Offer{Addr: first}, true, s.clock.now)
	}
	for _, c := range []struct {
		name      string
		meanwhile func(s *scene)
		squatters int
		wantHolds int
	}{
		{"the log has offered it", logOffers, 0, 1},
		{"this node has offered it", nodeOffers, 0, 2},
		{"this node has offered it, and a device answers", nodeOffers, 1, 2},
	} {
		s := poolScene(t, "", "10.67.1.1-10.67.1.9")
		s.unexplained = true
		s.squat(first.String(), c.squatters, serverCard)
		s.duringProbe = func() { c.meanwhile(s) }
		got := s.offerTo("mac=026700000001")
		if holds, _ := s.server.offers.Len(); got != "10.67.1.2" || holds != c.wantHolds {
			t.Errorf("%s: got %s and %d holds, want 10.67.1.2 and %d", c.name, got, holds, c.wantHolds)
		}
	}
}
