package listen

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/tap"
)

// six adds IPv6 addresses to both ends of the first cable. The client's link-local address is not derived
// from its hardware address.
func (w *world) six() {
	w.t.Helper()
	w.address("srv0", "fe80::2/64", "2001:db8:67::2/64")
	w.inClient(func() { w.address("cli0", "fe80::c1/64", "2001:db8:67::c1/64") })
}

// socket6 opens a UDP socket of the client on one of its interfaces.
func (w *world) socket6(name, addr string, port int) (conn *net.UDPConn, zone string) {
	w.t.Helper()
	w.inClient(func() {
		index, _ := w.linkOf(name)
		zone = strconv.Itoa(index)
		at := &net.UDPAddr{IP: net.ParseIP(addr), Port: port}
		if at.IP.IsLinkLocalUnicast() {
			at.Zone = zone
		}
		var err error
		conn, err = net.ListenUDP("udp", at)
		w.must(err)
	})
	w.t.Cleanup(func() { conn.Close() })
	return conn, zone
}

// solicit6 returns a SOLICIT with the given transaction ID.
func solicit6(xid byte) []byte { return []byte{1, 0, 0, xid, 0, 1, 0, 4, 0, 3, 0, 1} }

// heard6 returns a function for Serve6, and a channel that receives its input.
func heard6() (func(context.Context, server.Datagram) (outcome.Outcome, server.Pending), <-chan heard) {
	calls := make(chan heard, 64)
	return func(_ context.Context, d server.Datagram) (outcome.Outcome, server.Pending) {
		calls <- heard{bytes.Clone(d.Payload), d}
		return outcome.Offered, nil
	}, calls
}

// both runs a test with named interfaces (one socket each) and without (one socket for all).
func both(t *testing.T, test func(t *testing.T, interfaces []string)) {
	t.Run("all interfaces", func(t *testing.T) { test(t, nil) })
	t.Run("named interfaces", func(t *testing.T) { test(t, []string{"srv0"}) })
}

func TestListener_V6_001_MulticastAndReply(t *testing.T) {
	both(t, func(t *testing.T, interfaces []string) {
		w := newWorld(t)
		w.six()
		serve, calls := heard6()
		l, _ := w.listener(Options{Interfaces: interfaces, Serve6: serve})
		client, zone := w.socket6("cli0", "fe80::c1", 546)
		_, err := client.WriteToUDP(solicit6(7), &net.UDPAddr{IP: net.ParseIP("ff02::1:2"), Port: 547, Zone: zone})
		w.must(err)
		got := next(t, calls, "a SOLICIT")
		if !bytes.Equal(got.payload, solicit6(7)) || got.in.Heard.IsZero() {
			t.Errorf("payload % x, heard at %v", got.payload, got.in.Heard)
		}
		want := dhcp.Ingress{
			IfIndex: w.srv0, Interface: "srv0", MTU: 1500, Local: netip.MustParseAddr("10.67.0.2"),
			Src: netip.MustParseAddrPort("[fe80::c1]:546"), Dst: netip.MustParseAddr("ff02::1:2"),
			Prefixes:  []netip.Prefix{netip.MustParsePrefix("10.67.0.2/24"), netip.MustParsePrefix("10.67.0.3/24")},
			Prefixes6: []netip.Prefix{netip.MustParsePrefix("2001:db8:67::2/64")},
			Hardware:  string(w.cliMAC[:]),
			Neighbour: dhcp.Neighbour{Addr: netip.MustParseAddr("fe80::c1"), HW: w.cliMAC},
		}
		byValue := cmpopts.EquateComparable(netip.Addr{}, netip.AddrPort{}, netip.Prefix{})
		if diff := cmp.Diff(want, got.in.Ingress, byValue); diff != "" {
			t.Errorf("ingress (-want +got):\n%s", diff)
		}

		w.must(l.Send6(t.Context(), reply(1800), dhcp.Dest{ // Exceeds the MTU.
			Kind: dhcp.DestRouted, Addr: got.in.Ingress.Src.Addr(), Port: 546, IfIndex: got.in.Ingress.IfIndex,
		}))
		payload, from := w.answer6(client)
		if !bytes.Equal(payload, reply(1800)) || !from.Addr().IsLinkLocalUnicast() || from.Port() != 547 {
			t.Errorf("reply of %d octets from %v, want 1800 from a link-local address, port 547", len(payload), from)
		}
		if len(calls) > 0 {
			t.Errorf("%d datagrams heard twice", len(calls))
		}
	})
}

// answer6 returns the next datagram for the client, whose kernel has verified the checksum.
func (w *world) answer6(client *net.UDPConn) ([]byte, netip.AddrPort) {
	w.t.Helper()
	b := make([]byte, 4096)
	w.must(client.SetReadDeadline(time.Now().Add(10 * time.Second)))
	n, from, err := client.ReadFromUDPAddrPort(b)
	w.must(err)
	return b[:n], from
}

// A relay agent can send to one of our addresses, even if another unbound server is running, or to the group
// of all servers of the site.
func TestListener_V6_001_V6_003_RelayAgent(t *testing.T) {
	both(t, func(t *testing.T, interfaces []string) {
		w := newWorld(t)
		w.six()
		serve, calls := heard6()
		l, _ := w.listener(Options{Interfaces: interfaces, Serve6: serve})
		if interfaces != nil {
			w.likeDnsmasq6()
		}
		relay, zone := w.socket6("cli0", "2001:db8:67::c1", 547)
		for i, to := range []string{"2001:db8:67::2", "ff05::1:3"} {
			at := &net.UDPAddr{IP: net.ParseIP(to), Port: 547}
			if at.IP.IsMulticast() {
				at.Zone = zone
			}
			_, err := relay.WriteToUDP(solicit6(byte(i)), at)
			w.must(err)
			in := next(t, calls, "what was sent to "+to).in.Ingress
			if in.Dst.String() != to || in.Src.String() != "[2001:db8:67::c1]:547" || in.Hardware != "" {
				t.Errorf("heard from %v to %v, hardware %x; want from the relay agent to %s", in.Src, in.Dst, in.Hardware, to)
			}
			w.must(l.Send6(t.Context(), reply(300), dhcp.Dest{
				Kind: dhcp.DestRouted, Addr: in.Src.Addr(), Port: 547, Source: in.Dst,
			}))
			if payload, from := w.answer6(relay); len(payload) != 300 || from.String() != "[2001:db8:67::2]:547" {
				t.Errorf("reply of %d octets from %v, want 300 from the address that was asked", len(payload), from)
			}
		}
	})
}

// likeDnsmasq6 binds UDP port 547 like dnsmasq: shared, on all interfaces.
func (w *world) likeDnsmasq6() {
	w.t.Helper()
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	w.must(err)
	w.t.Cleanup(func() { _ = unix.Close(fd) })
	w.must(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1))
	w.must(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1))
	w.must(unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 1))
	w.must(unix.Bind(fd, &unix.SockaddrInet6{Port: 547}))
}

// Routed replies can leave on an interface that has no request socket.
func TestSend6_RoutedByAnotherInterface(t *testing.T) {
	w := newWorld(t)
	w.second()
	w.six()
	w.address("srv1", "2001:db8:68::2/64")
	w.inClient(func() { w.address("cli1", "2001:db8:68::c1/64") })
	serve, _ := heard6()
	l, _ := w.listener(Options{Interfaces: []string{"srv0"}, Serve6: serve})
	relay, _ := w.socket6("cli1", "2001:db8:68::c1", 547)
	w.must(l.Send6(t.Context(), reply(300), dhcp.Dest{
		Kind: dhcp.DestRouted, Addr: netip.MustParseAddr("2001:db8:68::c1"), Port: 547,
	}))
	if _, from := w.answer6(relay); from.String() != "[2001:db8:68::2]:547" {
		t.Errorf("reply from %v, want from srv1's address", from)
	}
}

// An interface without an IPv4 address is served for DHCPv6 as soon as it has an IPv6 address, and is not
// served for DHCPv4.
func TestListener_V6_001_InterfaceThatComesLater(t *testing.T) {
	w := newWorld(t)
	serve, calls := heard6()
	l, _ := w.listener(Options{Serve6: serve})
	for range 2 { // The second round uses a new interface with the same name.
		w.pair("srv1", "cli1")
		w.address("srv1", "fe80::2/64")
		w.inClient(func() { w.address("cli1", "fe80::c2/64") })
		client, zone := w.socket6("cli1", "fe80::c2", 546)
		in := w.until6(client, zone, calls)
		if in.Interface != "srv1" || in.Src.Addr().String() != "fe80::c2" || in.Local.IsValid() {
			t.Errorf("ingress = %+v, want srv1, which has no IPv4 address", in)
		}
		if got := l.links.now().servedNames(); !slices.Equal(got, []string{"srv0"}) {
			t.Errorf("IPv4 is served on %v, want srv0", got)
		}
		srv1, err := netlink.LinkByName("srv1")
		w.must(err)
		w.must(netlink.LinkDel(srv1))
	}
}

// until6 retransmits like a client until the message is received, and returns its Ingress.
func (w *world) until6(client *net.UDPConn, zone string, calls <-chan heard) dhcp.Ingress {
	w.t.Helper()
	for range 200 {
		_, err := client.WriteToUDP(solicit6(9), &net.UDPAddr{IP: net.ParseIP("ff02::1:2"), Port: 547, Zone: zone})
		w.must(err)
		select {
		case got := <-calls:
			return got.in.Ingress
		case <-time.After(50 * time.Millisecond):
		}
	}
	w.t.Fatal("no SOLICIT was heard")
	panic("unreachable")
}

// The IPv6 socket is open only while a DHCPv6 client could be answered.
func TestListener_Wanted6(t *testing.T) {
	w := newWorld(t)
	w.six()
	serve, calls := heard6()
	var wanted atomic.Bool
	asked := make(chan struct{}, 1)
	w.listener(Options{Serve6: serve, Wanted6: func() bool {
		select {
		case asked <- struct{}{}:
		default:
		}
		return wanted.Load()
	}})
	w.port547Free()
	wanted.Store(true)
	client, zone := w.socket6("cli0", "fe80::c1", 546)
	w.until6(client, zone, calls)
	wanted.Store(false)
	for range 4 { // Two polls may predate the change, one sees it, and one follows its effect.
		next(t, asked, "the question")
	}
	w.port547Free()
}

// port547Free checks that UDP port 547 is free by binding it briefly.
func (w *world) port547Free() {
	w.t.Helper()
	conn, err := net.ListenUDP("udp6", &net.UDPAddr{Port: 547})
	w.must(err)
	conn.Close()
}

// Another DHCPv6 server does not keep a node from serving IPv4, and the node takes over the port when that
// server stops.
func TestListener_Port547InUse(t *testing.T) {
	both(t, func(t *testing.T, interfaces []string) {
		w := newWorld(t)
		w.six()
		other, err := net.ListenUDP("udp6", &net.UDPAddr{Port: 547})
		w.must(err)
		var log lockedBuffer
		serve, calls := heard6()
		l, calls4 := w.listener(Options{
			Interfaces: interfaces, Serve6: serve, Log: slog.New(slog.NewTextHandler(&log, nil)),
		})
		why := l.Unserved()["srv0"]
		for _, part := range []string{"DHCPv6: UDP port 547 is in use by listen.test (pid ", "stop it", "ss -lunp"} {
			if !strings.Contains(why, part) || !strings.Contains(log.String(), part) {
				t.Errorf("srv0 is not served because of %q, want %q, and the log to say so:\n%s", why, part, log.String())
			}
		}
		if unheard := l.Unserved4(); len(unheard) > 0 {
			t.Errorf("Unserved4 = %v, want none, because DHCPv4 works", unheard)
		}
		w.send(w.raw, w.discover(1))
		next(t, calls4, "a DISCOVER")
		other.Close()
		w.address("srv0", "2001:db8:67::3/64") // Triggers an immediate refresh.
		client, zone := w.socket6("cli0", "fe80::c1", 546)
		w.until6(client, zone, calls)
		if left := l.Unserved(); len(left) > 0 {
			t.Errorf("still unserved: %v", left)
		}
	})
}

// The queues of both protocols take turns, so a flood in one protocol does not affect the other.
func TestGate_W_053_ProtocolsTakeTurns(t *testing.T) {
	g := gate{runningMax: 1, activeMax: 1}
	g.enter(message(1, false, 0))
	six := func(xid byte) *packet {
		p := newPacket()
		p.in.Payload = p.b[:copy(p.b, solicit6(xid))]
		p.in.Ingress.Src = netip.MustParseAddrPort("[fe80::c1]:546")
		p.classify6()
		return p
	}
	for range queueMax {
		g.enter(six(1))
	}
	if _, shed := g.enter(message(1, false, 2)); shed == nil || shed.kind.Family != dhcp.DHCPv6 {
		t.Fatalf("for a DISCOVER in a flood of SOLICITs %+v was shed, want one of these", shed)
	}
	first, second := g.next(), g.next()
	if first.kind.Family != dhcp.DHCPv6 || second.kind.Family != dhcp.DHCPv4 {
		t.Errorf("served %v, then %v; want a SOLICIT, then the DISCOVER", first.kind, second.kind)
	}
}

// A capture shows IPv6 datagrams with their addresses, ports and outcome.
func TestListener_TapOfIPv6(t *testing.T) {
	w := newWorld(t)
	w.six()
	messages := new(tap.Tap)
	c, err := messages.Capture(tap.Filter{})
	w.must(err)
	defer c.Close()
	serve, calls := heard6()
	l, _ := w.listener(Options{Serve6: serve, Tap: messages})
	client, zone := w.socket6("cli0", "fe80::c1", 546)
	w.until6(client, zone, calls)
	in := next(t, c.Messages(), "the SOLICIT")
	if !bytes.Equal(in.Hardware, w.cliMAC[:]) {
		t.Errorf("captured from %x, want %x", in.Hardware, w.cliMAC)
	}
	if in.Src.String() != "[fe80::c1]:546" || in.Dst.String() != "[ff02::1:2]:547" || in.Interface != "srv0" || in.Sent {
		t.Errorf("captured %v > %v on %q", in.Src, in.Dst, in.Interface)
	}
	next(t, in.Ended(), "the end of its exchange")
	if word, _ := in.Ending(); word != outcome.Offered.String() {
		t.Errorf("ended in %q", word)
	}
	w.must(l.Send6(t.Context(), reply(300), dhcp.Dest{
		Kind: dhcp.DestRouted, Addr: netip.MustParseAddr("fe80::c1"), Port: 546, IfIndex: w.srv0,
	}))
	out := next(t, c.Messages(), "the reply")
	if !bytes.Equal(out.Hardware, w.cliMAC[:]) {
		t.Errorf("captured to %x, want %x", out.Hardware, w.cliMAC)
	}
	if out.Src.Port() != 547 || !out.Src.Addr().IsLinkLocalUnicast() || out.Dst.String() != "[fe80::c1]:546" ||
		out.Interface != "srv0" || !out.Sent {
		t.Errorf("captured %v > %v on %q", out.Src, out.Dst, out.Interface)
	}
}

// Without a frame, the hardware address is known only from an EUI-64 address.
func TestSenders_WithoutFrames(t *testing.T) {
	on := &link{index: 1, ethernet: true}
	for addr, want := range map[string]string{
		"fe80::67:ff:fe00:1": "\x02\x67\x00\x00\x00\x01", "fe80::c1": "", "2001:db8::67:ff:fe00:1": "",
	} {
		if got := new(senders).hardware(on, netip.MustParseAddr(addr)); got != want {
			t.Errorf("%s is of %x, want %x", addr, got, want)
		}
	}
}

// If IPv6 is disabled, a warning is logged, because nothing else shows why clients get no answer.
func TestListener_NoIPv6Address(t *testing.T) {
	both(t, func(t *testing.T, interfaces []string) {
		w := newWorld(t)
		l, err := netlink.LinkByName("srv0")
		w.must(err)
		addrs, err := netlink.AddrList(l, netlink.FAMILY_V6)
		w.must(err)
		for _, a := range addrs {
			w.must(netlink.AddrDel(l, &a))
		}
		var log lockedBuffer
		serve, calls := heard6()
		w.listener(Options{
			Interfaces: interfaces, Serve6: serve, Log: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if n := strings.Count(log.String(), "no interface has an IPv6 address"); n != 1 {
			t.Errorf("said %d times, want once:\n%s", n, log.String())
		}
		w.six()
		client, zone := w.socket6("cli0", "fe80::c1", 546)
		w.until6(client, zone, calls)
	})
}
