package listen

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/internal/wallclock"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/listen/routes"
)

// answering opens a Listener that answers each datagram at the destination that to returns. The channel
// receives the result of each send. change may alter the Listener before it runs.
func (w *world) answering(names []string, change func(*Listener), to func(server.Datagram) dhcp.Dest,
) (*Listener, <-chan error) {
	var l *Listener
	sent := make(chan error, 1024)
	serve := func(ctx context.Context, d server.Datagram) (outcome.Outcome, server.Pending) {
		dest, send := d.Ingress.Back(to(d)), l.Send4
		if dest.Addr.Is6() {
			send = l.Send6
		}
		w.enter()
		sent <- send(ctx, reply(300), dest)
		return 0, nil
	}
	l, err := Open(Options{Interfaces: names, Serve: serve, Serve6: serve})
	w.must(err)
	if change != nil {
		change(l)
	}
	w.run(l)
	return l, sent
}

// toSender returns the routed destination for the sender of d.
func toSender(d server.Datagram) dhcp.Dest {
	to := dhcp.Dest{Kind: dhcp.DestRouted, Addr: d.Ingress.Src.Addr(), Port: d.Ingress.Src.Port()}
	if to.Source = d.Ingress.Dst; to.Addr.IsLinkLocalUnicast() {
		to.IfIndex = d.Ingress.IfIndex
	}
	return to
}

// renewal returns the frame of a REQUEST with ciaddr and chaddr, from the client's hardware address.
func (w *world) renewal(ciaddr netip.Addr, chaddr [6]byte) []byte {
	b := w.discover(1)[headersLen:]
	b[242] = 3
	copy(b[12:], ciaddr.AsSlice())
	copy(b[28:], chaddr[:])
	f := frame{
		srcMAC: w.cliMAC, dstMAC: w.srvMAC, payload: b,
		src: netip.AddrPortFrom(ciaddr, 68), dst: netip.MustParseAddrPort("10.67.0.2:67"),
	}
	return f.appendTo(nil)
}

// isNeighbour reports whether the server's neighbour table has an entry for a.
func (w *world) isNeighbour(a string) (found bool) {
	all, err := netlink.NeighList(w.srv0, netlink.FAMILY_ALL)
	w.must(err)
	for i := range all {
		found = found || all[i].IP.String() == a
	}
	return found
}

// route adds a route through a gateway to a routing table; 0 is the main table.
func (w *world) route(prefix, gateway string, table int) {
	w.t.Helper()
	_, dst, err := net.ParseCIDR(prefix)
	w.must(err)
	w.must(netlink.RouteAdd(&netlink.Route{Dst: dst, Gw: net.ParseIP(gateway), Table: table}))
}

// The neighbour table holds only 1,024 entries by default, and some clients do not answer ARP.
func TestSend_V4_022_ClientsOnTheLinkNeedNoNeighbourEntry(t *testing.T) {
	both(t, func(t *testing.T, interfaces []string) {
		w := newWorld(t)
		w.six()
		_, sent := w.answering(interfaces, nil, toSender)
		w.send(w.raw, w.renewal(netip.MustParseAddr("10.67.0.77"), w.cliMAC))
		w.must(next(t, sent, "the ACK"))
		checkFrame(t, w.nextFrame(), w.srvMAC, w.cliMAC, "10.67.0.2", "10.67.0.77")

		client, zone := w.socket6("cli0", "fe80::c1", 546)
		_, err := client.WriteToUDP(solicit6(7), &net.UDPAddr{IP: net.ParseIP("ff02::1:2"), Port: 547, Zone: zone})
		w.must(err)
		w.must(next(t, sent, "the ADVERTISE"))
		if got, from := w.answer6(client); len(got) != 300 || from.Port() != 547 {
			t.Errorf("%d octets from %v, want 300 from port 547", len(got), from)
		}
		for _, a := range []string{"10.67.0.77", "fe80::c1"} {
			if w.isNeighbour(a) {
				t.Errorf("%s is in the neighbour table, want no entry", a)
			}
		}

		// A VPN gateway renews for its users with made-up hardware addresses.
		w.send(w.raw, w.renewal(netip.MustParseAddr("10.67.0.100"), [6]byte{2, 0, 0, 0, 0, 9}))
		w.must(next(t, sent, "the ACK to the gateway"))
		checkFrame(t, w.nextFrame(), w.srvMAC, w.cliMAC, "10.67.0.2", "10.67.0.100")
	})
}

// withoutRaw makes l send as if it lacked CAP_NET_RAW.
func withoutRaw(l *Listener) {
	l.raw.Close()
	l.rawIP.Close()
	l.raw, l.rawIP = nil, nil
}

func faultOf(err error) string {
	var failure *outcome.SendError
	if errors.As(err, &failure) {
		return failure.Fault.String()
	}
	return "none"
}

func TestSend_DeadNextHopsAreReportedAndSilenceNobodyElse(t *testing.T) {
	for name, tt := range hopCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const hops, replies = 8, 480 // More than the send buffer holds.
			w := newWorld(t)
			w.six()
			dead := func(i int) netip.Addr { return netip.MustParseAddr(tt.dead + strconv.Itoa(1+i%hops)) }
			for i := range hops {
				w.route(netip.PrefixFrom(dead(i), dead(i).BitLen()).String(), tt.hop+strconv.Itoa(10+i), 0)
			}
			l, sent := w.answering(tt.interfaces, tt.change, func(d server.Datagram) dhcp.Dest {
				return dhcp.Dest{Kind: dhcp.DestRouted, Addr: dead(int(d.Payload[7])), Port: 67}
			})
			for range replies / hops { // A longer queue could be shed on a slow machine.
				for i := range byte(hops) {
					w.send(w.raw, w.discover(i))
				}
				for range hops {
					err := next(t, sent, "a reply")
					if faultOf(err) != "next_hop" || !strings.Contains(err.Error(), "next hop "+tt.hop) {
						t.Fatalf("error = %v, want one that names the next hop", err)
					}
				}
			}
			alive := netip.MustParseAddr(tt.alive)
			receive := w.receiver(alive)
			w.must(w.sendTo(l, alive, 300))
			receive()
		})
	}
}

// hopCases returns the ways in which a routed reply leaves: through a raw socket or a request socket.
func hopCases() map[string]hopCase {
	return map[string]hopCase{
		"IPv4":          {nil, nil, "10.99.0.", "10.67.0.1", "10.67.0.100"},
		"no raw socket": {nil, withoutRaw, "10.99.0.", "10.67.0.1", "10.67.0.100"},
		"IPv6":          {nil, nil, "2001:db8:99::", "2001:db8:67::1", "2001:db8:67::c1"},
		"IPv6, named":   {[]string{"srv0"}, nil, "2001:db8:99::", "2001:db8:67::1", "2001:db8:67::c1"},
	}
}

type hopCase struct {
	interfaces []string
	change     func(*Listener)
	dead, hop  string // the beginnings of addresses behind routers, and on the link
	alive      string
}

// onlyDHCPLeaves makes the server's firewall drop all UDP datagrams except those from DHCP's ports.
func (w *world) onlyDHCPLeaves() {
	w.t.Helper()
	out, err := exec.CommandContext(w.t.Context(), "nft", "table inet host { chain out { "+
		"type filter hook output priority 0; udp sport != { 67, 547 } drop; }; }").CombinedOutput()
	if err != nil {
		w.t.Fatalf("nft: %v: %s", err, out)
	}
}

// withoutNetAdmin runs f without CAP_NET_ADMIN, which each thread has separately.
func (w *world) withoutNetAdmin(f func()) {
	w.t.Helper()
	header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	w.must(unix.Capget(&header, &sets[0]))
	fewer := sets
	fewer[0].Effective &^= 1 << unix.CAP_NET_ADMIN
	w.must(unix.Capset(&header, &fewer[0]))
	f()
	w.must(unix.Capset(&header, &sets[0]))
}

// sendTo sends a routed reply to port 68.
func (w *world) sendTo(l *Listener, a netip.Addr, size int) error {
	send := l.Send4
	if a.Is6() {
		send = l.Send6
	}
	return send(w.t.Context(), reply(size), dhcp.Dest{Kind: dhcp.DestRouted, Addr: a, Port: 68})
}

// receiver returns a function that waits for a reply to an address of the client.
func (w *world) receiver(a netip.Addr) func() {
	if a.Is4() {
		return func() { w.nextDatagram() }
	}
	client, _ := w.socket6("cli0", a.String(), 68)
	return func() { w.answer6(client) }
}

func TestSend_RepliesResumeBehindAnOutgoingFirewall(t *testing.T) {
	for name, tt := range hopCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.six()
			w.onlyDHCPLeaves()
			agent := netip.MustParseAddr(tt.hop + "77")
			l, sent := w.answering(tt.interfaces, tt.change, func(server.Datagram) dhcp.Dest {
				return dhcp.Dest{Kind: dhcp.DestRouted, Addr: agent, Port: 68}
			})
			w.send(w.raw, w.discover(1))
			if err := next(t, sent, "a reply"); faultOf(err) != "next_hop" {
				t.Fatalf("error = %v, want an unresolved next hop", err)
			}
			// The kernel gives up and drops the reply. Then the agent returns.
			w.must(netlink.NeighSet(&netlink.Neigh{LinkIndex: w.srv0, IP: agent.AsSlice(), State: unix.NUD_FAILED}))
			w.inClient(func() { w.address("cli0", netip.PrefixFrom(agent, agent.BitLen()).String()) })
			receive := w.receiver(agent)
			w.withoutNetAdmin(func() { w.must(w.sendTo(l, agent, 300)) })
			receive()
		})
	}
}

// Each dead hop keeps one reply, and together they would keep more than the send buffer holds.
func TestSend_ProbesLeaveRoomForOtherReplies(t *testing.T) {
	for name, tt := range hopCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.six()
			w.onlyDHCPLeaves()
			l, _ := w.answering(tt.interfaces, tt.change, toSender)
			alive := netip.MustParseAddr(tt.alive)
			receive := w.receiver(alive)
			for _, family := range []string{"ipv4", "ipv6"} { // The kernel keeps the probes until the test ends.
				w.must(os.WriteFile("/proc/sys/net/"+family+"/neigh/srv0/mcast_solicit", []byte("600"), 0))
			}
			// The replies are large, so that the hops need few entries of the host's neighbour table.
			dead := func(i int) netip.Addr { return netip.MustParseAddr(tt.hop + strconv.Itoa(10+i)) }
			const hops = 80
			var last error
			w.withoutNetAdmin(func() {
				for i := range hops {
					_ = l.hops.note(dead(i), errUnresolved)
					if last = w.sendTo(l, dead(i), 1400); last == nil {
						t.Fatalf("the reply to %v counts as sent", dead(i))
					}
				}
				w.must(w.sendTo(l, alive, 300))
			})
			receive()
			if !errors.Is(last, errNoProbe) || faultOf(last) != "send_buffer" {
				t.Errorf("last error = %v, want %v", last, errNoProbe)
			}

			// With the capability, a hop that has failed is resolved although its reply cannot be the probe.
			w.must(netlink.NeighSet(&netlink.Neigh{LinkIndex: w.srv0, IP: alive.AsSlice(), State: unix.NUD_FAILED}))
			_ = l.hops.note(alive, errUnresolved)
			w.must(w.sendTo(l, alive, 300))
			receive()
		})
	}
}

// A node that only stands by sends no reply that would show the return of its gateway.
func TestObstacles_EndWhenTheGatewayReturns(t *testing.T) {
	for prefix, gateway := range map[string]string{
		"10.70.0.1/32": "10.67.0.100", "2001:db8:70::1/128": "2001:db8:67::c1",
	} {
		w := newWorld(t)
		w.six()
		w.onlyDHCPLeaves()
		w.route(prefix, gateway, 0)
		w.must(netlink.NeighSet(&netlink.Neigh{LinkIndex: w.srv0, IP: net.ParseIP(gateway), State: unix.NUD_FAILED}))
		obstacle := func() string {
			why, _ := routes.Obstacles()(netip.Addr{}, netip.MustParsePrefix(prefix).Addr(), 0)
			return why
		}
		if got := obstacle(); !strings.Contains(got, gateway+", does not answer") {
			t.Errorf("obstacle %q, want the gateway %s", got, gateway)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		for obstacle() != "" {
			if !wallclock.Sleep(ctx, time.Millisecond) {
				t.Fatalf("%s answers, but is still an obstacle after 10 s", gateway)
			}
		}
		cancel()
		hop := routes.Hop{Link: w.srv0, Addr: netip.MustParseAddr(gateway)}
		if count, most := hop.Entries(); count == 0 || count >= most {
			t.Errorf("the table of %s has %d of %d entries, want some, and room for more", gateway, count, most)
		}
	}
}

// The main table leads to a dead gateway, so only the rule gets a reply to its relay agent.
func TestSend_PolicyRulesForProtocolAndPortsApply(t *testing.T) {
	for name, tt := range map[string]struct {
		interfaces []string
		six        bool
		rule       netlink.Rule
	}{
		"protocol":         {nil, false, netlink.Rule{IPProto: unix.IPPROTO_UDP}},
		"source port":      {nil, false, netlink.Rule{Sport: netlink.NewRulePortRange(67, 67)}},
		"named":            {[]string{"srv0"}, false, netlink.Rule{Dport: netlink.NewRulePortRange(68, 68)}},
		"way out unlisted": {[]string{"srv1"}, false, netlink.Rule{Sport: netlink.NewRulePortRange(67, 67)}},
		"IPv6, named":      {[]string{"srv0"}, true, netlink.Rule{Sport: netlink.NewRulePortRange(547, 547)}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.six()
			w.pair("srv1", "cli1")
			agent, dead, alive, rule := "10.70.0.1/32", "10.67.0.9", "10.67.0.100", netlink.NewRule()
			if tt.six {
				agent, dead, alive, rule.Family = "2001:db8:70::1/128", "2001:db8:67::9", "2001:db8:67::c1", unix.AF_INET6
			}
			w.inClient(func() { w.address("lo", agent) })
			w.route(agent, dead, 0)
			w.route(agent, alive, 7)
			rule.Table, rule.IPProto, rule.Sport, rule.Dport = 7, tt.rule.IPProto, tt.rule.Sport, tt.rule.Dport
			w.must(netlink.RuleAdd(rule))
			l, _ := w.answering(tt.interfaces, nil, toSender)
			to := dhcp.Dest{Kind: dhcp.DestRouted, Addr: netip.MustParsePrefix(agent).Addr(), Port: 68}
			if tt.six {
				client, _ := w.socket6("cli0", to.Addr.String(), 68)
				w.must(l.Send6(t.Context(), reply(300), to))
				w.answer6(client)
				return
			}
			w.must(l.Send4(t.Context(), reply(300), to))
			if _, from := w.nextDatagram(); from.Port() != 67 {
				t.Errorf("reply from %v, want port 67", from)
			}
		})
	}
}

// countsFaults is an Observer of replies that were not sent.
type countsFaults struct {
	nopObserver
	faults sync.Map
}

func (c *countsFaults) NotSent(f outcome.SendFault) { c.faults.Store(f.String(), true) }

func TestSend4_DropsOfTheKernelAreCounted(t *testing.T) {
	w, count := newWorld(t), new(countsFaults)
	l, _ := w.listener(Options{Observer: count})
	w.must(netlink.NeighAdd(&netlink.Neigh{
		LinkIndex: w.srv0, State: unix.NUD_PERMANENT, IP: net.ParseIP("10.67.0.100"), HardwareAddr: w.cliMAC[:],
	}))
	w.must(netlink.QdiscAdd(&netlink.Tbf{ // It drops packets that exceed its burst.
		QdiscAttrs: netlink.QdiscAttrs{LinkIndex: w.srv0, Parent: netlink.HANDLE_ROOT},
		Rate:       1000, Limit: 100, Buffer: netlink.Xmittime(1000, 100),
	}))
	for addr, want := range map[string]string{"10.67.0.100": "no_buffer", "10.99.0.1": "no_route"} {
		to := dhcp.Dest{Kind: dhcp.DestRouted, Addr: netip.MustParseAddr(addr), Port: 68}
		err := l.Send4(t.Context(), reply(300), to)
		if _, counted := count.faults.Load(want); faultOf(err) != want || !counted {
			t.Errorf("to %s: error %v, counted: %v; want %s", addr, err, counted, want)
		}
	}
}

// BenchmarkReply measures an exchange with a client on the link, and with a relay agent.
func BenchmarkReply(b *testing.B) {
	for name, giaddr := range map[string]byte{"renewal": 0, "relayed": 10} {
		b.Run(name, func(b *testing.B) {
			w := newWorld(b)
			var l *Listener
			payload, done := reply(300), make(chan error, 1)
			serve := func(ctx context.Context, d server.Datagram) (outcome.Outcome, server.Pending) {
				done <- l.Send4(ctx, payload, d.Ingress.Back(toSender(d)))
				return 0, nil
			}
			l, _ = w.listener(Options{Interfaces: []string{"srv0"}, Serve: serve})
			frame := w.renewal(netip.MustParseAddr("10.67.0.100"), w.cliMAC)
			frame[headersLen+24], frame[headersLen-2], frame[headersLen-1] = giaddr, 0, 0 // no checksum
			for b.Loop() {
				w.send(w.raw, frame)
				w.must(<-done)
			}
		})
	}
}

func TestSendGauge_SkipsOnlyAnEmptyBufferOfABusyNode(t *testing.T) {
	var g sendGauge
	measured := func(now time.Time, replies int) (n int) {
		for range replies {
			if g.isDue(now) {
				n++
			}
		}
		return n
	}
	now := time.Unix(1_800_000_000, 0)
	if n := measured(now, measuredPerSecond); n != measuredPerSecond {
		t.Errorf("%d of the first %d replies were measured, want all", n, measuredPerSecond)
	}
	if n := measured(now, 10*measuredEvery); n != 10 {
		t.Errorf("%d further replies were measured, want 10", n)
	}
	g.note(1)
	if n := measured(now, 100); n != 100 {
		t.Errorf("with unsent bytes, %d of 100 replies were measured, want all", n)
	}
	g.note(0)
	if n := measured(now.Add(time.Second), 100); n != 100 {
		t.Errorf("in the next second, %d of 100 replies were measured, want all", n)
	}
}
