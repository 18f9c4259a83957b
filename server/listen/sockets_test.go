package listen

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
)

// second creates srv1 with 10.68.0.2/24, and returns a frame socket on the client's end of its cable.
func (w *world) second() *os.File {
	w.t.Helper()
	w.pair("srv1", "cli1")
	w.address("srv1", "10.68.0.2/24")
	return w.framesOf("cli1")
}

func (w *world) framesOf(name string) (f *os.File) {
	w.t.Helper()
	w.inClient(func() {
		index, _ := w.linkOf(name)
		f = w.openFrames(index)
	})
	w.t.Cleanup(func() { f.Close() })
	return f
}

// dhcpd is a script that binds port 67 like ISC dhcpd, which serves an interface through a packet socket.
const dhcpd = `import socket, sys
u = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
u.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
u.bind(("0.0.0.0", 67))
f = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
f.bind((sys.argv[1], 0))
print("ready", flush=True)
sys.stdin.read()
`

// A server that is not bound to an interface conflicts only on the interfaces that it serves.
func TestOpen_BesideAServerOfAllInterfaces(t *testing.T) {
	for serves, free := range map[string]bool{"srv1": true, "srv0": false} {
		w := newWorld(t)
		w.second()
		other := exec.Command("python3", "-c", dhcpd, serves)
		in, err := other.StdinPipe()
		w.must(err)
		out, err := other.StdoutPipe()
		w.must(err)
		w.must(other.Start())
		_, err = out.Read(make([]byte, 8))
		w.must(err)
		l, err := Open(Options{Interfaces: []string{"srv0"}})
		if err == nil {
			l.Close()
		}
		if (err == nil) != free || err != nil && !strings.Contains(err.Error(), "for "+serves+": stop it") {
			t.Errorf("beside a server for %s: %v", serves, err)
		}
		w.must(in.Close())
		w.must(other.Wait())
	}
}

// Kea binds the port on the address of its interface, and does not share it.
func TestListener_BesideKea(t *testing.T) {
	w := newWorld(t)
	w.second()
	other := exec.Command("python3", "-c", `import socket, sys
u = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
u.bind(("10.68.0.2", 67))
print("ready", flush=True)
sys.stdin.read()
`)
	in, err := other.StdinPipe()
	w.must(err)
	out, err := other.StdoutPipe()
	w.must(err)
	w.must(other.Start())
	_, err = out.Read(make([]byte, 8))
	w.must(err)
	defer func() { in.Close(); w.must(other.Wait()) }()
	_, calls := w.listener(Options{Interfaces: []string{"srv0"}})
	w.send(w.raw, w.discover(1))
	if got := next(t, calls, "a DISCOVER"); got.payload[7] != 1 {
		t.Errorf("xid = %d, want 1", got.payload[7])
	}
	w.inClient(func() {
		conn, err := net.Dial("udp4", "10.67.0.3:67")
		w.must(err)
		defer conn.Close()
		_, err = conn.Write([]byte{1, 1, 6, 0, 0, 0, 0, 2})
		w.must(err)
	})
	if got := next(t, calls, "a unicast"); got.payload[7] != 2 {
		t.Errorf("xid = %d, want 2", got.payload[7])
	}
}

// likeDnsmasq binds UDP port 67 like dnsmasq: shared, first on all interfaces and then on one.
func (w *world) likeDnsmasq(device string) {
	w.t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	w.must(err)
	w.t.Cleanup(func() { _ = unix.Close(fd) })
	w.must(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1))
	w.must(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1))
	if err := unix.Bind(fd, &unix.SockaddrInet4{Port: 67}); err != nil {
		w.t.Fatalf("a server for %s cannot start: %v", device, err)
	}
	if device != "" {
		w.must(unix.BindToDevice(fd, device))
	}
}

// A node and a DHCP server for this machine's virtual networks can start in either order.
func TestOpen_BesideAnotherServer(t *testing.T) {
	for _, first := range []bool{true, false} {
		w := newWorld(t)
		w.second()
		if first {
			w.likeDnsmasq("srv1")
		}
		_, calls := w.listener(Options{Interfaces: []string{"srv0"}})
		if !first {
			w.likeDnsmasq("srv1")
		}
		w.send(w.raw, w.discover(1))
		if got := next(t, calls, "a DISCOVER").in.Ingress; got.Interface != "srv0" {
			t.Errorf("heard by %s, want srv0", got.Interface)
		}
	}
}

// An unbound server, such as the dnsmasq of a shared connection, does not get datagrams sent to our
// addresses.
func TestListener_UnicastBesideAnUnboundServer(t *testing.T) {
	w := newWorld(t)
	_, calls := w.listener(Options{Interfaces: []string{"srv0"}})
	w.likeDnsmasq("")
	for i, a := range []string{"10.67.0.2", "10.67.0.3"} {
		w.inClient(func() {
			conn, err := net.Dial("udp4", a+":67")
			w.must(err)
			defer conn.Close()
			_, err = conn.Write([]byte{1, 1, 6, 0, 0, 0, 0, byte(i)})
			w.must(err)
		})
		if got := next(t, calls, "what was sent to "+a); got.in.Ingress.Dst.String() != a || got.payload[7] != byte(i) {
			t.Errorf("heard %v at %v, want %d at %s", got.payload, got.in.Ingress.Dst, i, a)
		}
	}
	if len(calls) > 0 {
		t.Errorf("%d datagrams heard twice", len(calls))
	}
}

// Another server on an interface to be served causes an error that names the server.
func TestOpen_PortInUseOnTheInterface(t *testing.T) {
	w := newWorld(t)
	w.second()
	w.listener(Options{Interfaces: []string{"srv0"}})
	if l, err := Open(Options{Interfaces: []string{"srv1"}}); err != nil {
		t.Errorf("on srv1, which nobody serves: %v", err)
	} else {
		l.Close()
	}
	_, err := Open(Options{Interfaces: []string{"srv0"}})
	if err == nil || !strings.Contains(err.Error(), "on srv0: stop it") ||
		!strings.Contains(err.Error(), "UDP port 67 is in use by listen.test (pid ") {
		t.Errorf("error = %v, want one that names who has srv0", err)
	}
	var log lockedBuffer
	l, err := Open(Options{Interfaces: []string{"srv0", "srv1"}, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatalf("srv1 can be served: %v", err)
	}
	defer l.Close()
	if got := l.Unserved(); len(got) != 1 || !strings.Contains(got["srv0"], "in use by") {
		t.Errorf("Unserved = %v, want srv0, which is in use", got)
	}
	if text := log.String(); !strings.Contains(text, "interface=srv0") {
		t.Errorf("the log does not name srv0:\n%s", text)
	}
}

// A missing or renamed interface does not delay the others, and is served when it appears.
func TestListener_NamedInterfaceThatComesLater(t *testing.T) {
	w := newWorld(t)
	l, calls := w.listener(Options{Interfaces: []string{"srv0", "srv1"}})
	if got := l.Unserved(); len(got) != 1 || !strings.Contains(got["srv1"], "does not exist") ||
		l.Unserved4()["srv1"] != got["srv1"] {
		t.Errorf("Unserved = %v, want srv1, which is not there", got)
	}
	w.send(w.raw, w.discover(1))
	next(t, calls, "a DISCOVER on srv0")
	for range 2 { // The second round uses a new interface with the same name.
		other := w.second()
		for len(l.Unserved()) > 0 {
			next(t, l.Changed(), "the news of srv1")
		}
		w.send(other, w.discover(2))
		if got := next(t, calls, "a DISCOVER on srv1").in.Ingress; got.Interface != "srv1" {
			t.Errorf("heard by %s, want srv1", got.Interface)
		}
		srv1, err := netlink.LinkByName("srv1")
		w.must(err)
		w.must(netlink.LinkDel(srv1))
		for len(l.Unserved()) == 0 {
			next(t, l.Changed(), "the news that srv1 is gone")
		}
	}
}

// A node waits for its interfaces if none of them exists yet.
func TestOpen_NoInterfaceYet(t *testing.T) {
	w := newWorld(t)
	l, calls := w.listener(Options{Interfaces: []string{"srv1"}})
	other := w.second()
	for len(l.Unserved()) > 0 {
		next(t, l.Changed(), "the news of srv1")
	}
	w.send(other, w.discover(1))
	next(t, calls, "a DISCOVER on srv1")
}

// Traffic on a bridge port belongs to the bridge.
func TestListener_PortOfABridge(t *testing.T) {
	w := newWorld(t)
	w.second()
	attrs := netlink.NewLinkAttrs()
	attrs.Name = "br7"
	bridge := &netlink.Bridge{LinkAttrs: attrs}
	w.must(netlink.LinkAdd(bridge))
	port, err := netlink.LinkByName("srv1")
	w.must(err)
	w.must(netlink.LinkSetMaster(port, bridge))
	l, _ := w.listener(Options{Interfaces: []string{"srv0", "srv1"}})
	if got := l.Unserved(); len(got) != 1 || !strings.Contains(got["srv1"], "port of the bridge br7") {
		t.Errorf("Unserved = %v, want srv1, a port of the bridge br7", got)
	}
}

// With interface-bound sockets, replies still follow the routing table, even over an interface that is not
// served and with a source that the kernel chooses.
func TestSend4_RoutedByAnotherInterface(t *testing.T) {
	w := newWorld(t)
	other := w.second()
	w.inClient(func() { w.address("cli1", "10.68.0.100/24") })
	l, _ := w.listener(Options{Interfaces: []string{"srv0"}})
	for source, want := range map[string]string{"10.67.0.2": "10.67.0.2", "192.0.2.1": "10.68.0.2"} {
		w.must(l.Send4(t.Context(), reply(300), dhcp.Dest{
			Kind: dhcp.DestRouted, Addr: netip.MustParseAddr("10.68.0.100"), Port: 68,
			Source: netip.MustParseAddr(source),
		}))
		if _, from := w.nextDatagram(); from.Addr().String() != want {
			t.Errorf("source wished %s: datagram from %v, want %s", source, from, want)
		}
	}
	if !slices.Equal([]string{"srv0"}, l.links.now().servedNames()) || other == nil {
		t.Errorf("served %v, want srv0", l.links.now().servedNames())
	}
}

// BenchmarkListener measures receiving requests and sending replies, with one socket for all interfaces and
// with one socket per interface.
func BenchmarkListener(b *testing.B) {
	for name, interfaces := range map[string][]string{"all": nil, "apart": {"srv0"}} {
		b.Run(name, func(b *testing.B) {
			w := newWorld(b)
			var l *Listener
			payload := reply(300)
			done := make(chan error, 1)
			l, _ = w.listener(Options{Interfaces: interfaces, Serve: func(ctx context.Context, d server.Datagram) (outcome.Outcome, server.Pending) {
				done <- l.Send4(ctx, payload, dhcp.Dest{
					Kind: dhcp.DestRaw, Addr: netip.MustParseAddr("10.67.0.100"), Port: 68, HW: w.cliMAC,
					Source: d.Ingress.Local, IfIndex: d.Ingress.IfIndex,
				})
				return 0, nil
			}})
			frame := w.discover(1)
			for b.Loop() {
				w.send(w.raw, frame)
				w.must(<-done)
			}
		})
	}
}

func TestWhyUnserved_NoCarrier(t *testing.T) {
	const want = "the interface has no carrier: check the cable and the switch"
	if got := new(table).whyUnserved(&link{name: "eth0", up: true}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// heldReader returns Options whose reader announces each datagram on entered, and then waits for proceed.
func heldReader(t *testing.T) (o Options, entered, proceed chan struct{}) {
	entered, proceed = make(chan struct{}, 100), make(chan struct{})
	return Options{Admit: func(server.Datagram) bool {
		entered <- struct{}{}
		select {
		case <-proceed:
		case <-t.Context().Done():
		}
		return false
	}}, entered, proceed
}

func awaitStuck(t *testing.T, l *Listener, want bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for (l.Stuck() != nil) != want {
		select {
		case <-ctx.Done():
			t.Fatalf("Stuck() = %v, want an error: %v", l.Stuck(), want)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func TestListener_StuckUntilTheReaderContinues(t *testing.T) {
	w := newWorld(t)
	o, entered, proceed := heldReader(t)
	l, _ := w.listener(o)
	w.send(w.raw, w.discover(1))
	next(t, entered, "the first datagram")
	for range 2 * stuckAfter {
		l.sockets.checkReaders()
	}
	if err := l.Stuck(); err != nil {
		t.Fatalf("without a waiting datagram: %v, want nil", err)
	}
	w.send(w.raw, w.discover(2))
	awaitStuck(t, l, true)
	close(proceed)
	next(t, entered, "the datagram that has waited")
	awaitStuck(t, l, false)
}

// Each check finds a waiting datagram, as on an overloaded node.
func TestListener_SlowReaderIsNotStuck(t *testing.T) {
	w := newWorld(t)
	o, entered, proceed := heldReader(t)
	l, _ := w.listener(o)
	w.send(w.raw, w.discover(1))
	for range 3 * stuckAfter {
		next(t, entered, "a datagram")
		w.send(w.raw, w.discover(2))
		l.sockets.checkReaders()
		l.sockets.checkReaders()
		if err := l.Stuck(); err != nil {
			t.Fatalf("got %v, want nil", err)
		}
		proceed <- struct{}{}
	}
}
