package listen

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"port67/internal/wallclock"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/test/testenv"
)

// world is two network namespaces joined by a cable. The test runs in the server's, where srv0 has
// 10.67.0.2/24 and 10.67.0.3/24. In the client's, cli0 has 10.67.0.100/24.
type world struct {
	t              testing.TB
	server, client netns.NsHandle
	srv0, cli0     int // interface indexes, each in its own namespace
	srvMAC, cliMAC [6]byte
	conn           *net.UDPConn // the client's UDP port 68
	raw            *os.File     // frames in and out of cli0
}

// newWorld creates the namespaces. It locks the test's goroutine to its thread, which exits with the test.
func newWorld(t testing.TB) *world {
	t.Helper()
	testenv.NeedRoot(t)
	runtime.LockOSThread()
	w := &world{t: t}
	w.client = w.unshare()
	w.server = w.unshare()
	w.pair("srv0", "cli0")
	w.address("srv0", "10.67.0.2/24", "10.67.0.3/24")
	w.srv0, w.srvMAC = w.linkOf("srv0")
	w.inClient(func() {
		w.address("cli0", "10.67.0.100/24")
		w.cli0, w.cliMAC = w.linkOf("cli0")
		conn, err := net.ListenUDP("udp4", &net.UDPAddr{Port: 68})
		w.must(err)
		w.conn = conn
		w.raw = w.openFrames(w.cli0)
	})
	t.Cleanup(func() {
		w.conn.Close()
		w.raw.Close()
		w.client.Close()
		w.server.Close()
	})
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) unshare() netns.NsHandle {
	w.t.Helper()
	w.must(unix.Unshare(unix.CLONE_NEWNET))
	lo, err := netlink.LinkByName("lo")
	w.must(err)
	w.must(netlink.LinkSetUp(lo))
	h, err := netns.Get()
	w.must(err)
	return h
}

// inClient runs f in the client's namespace.
func (w *world) inClient(f func()) {
	w.t.Helper()
	w.must(netns.Set(w.client))
	f()
	w.must(netns.Set(w.server))
}

// enter moves a goroutine of the listener into the server's namespace, for the sockets that it opens. Its
// thread exits with it.
func (w *world) enter() {
	runtime.LockOSThread()
	if err := netns.Set(w.server); err != nil {
		w.t.Error(err)
	}
}

// pair connects the server's interface ours to the client's interface theirs.
func (w *world) pair(ours, theirs string) {
	w.t.Helper()
	attrs := netlink.NewLinkAttrs()
	attrs.Name = ours
	w.must(netlink.LinkAdd(&netlink.Veth{LinkAttrs: attrs, PeerName: theirs}))
	peer, err := netlink.LinkByName(theirs)
	w.must(err)
	w.must(netlink.LinkSetNsFd(peer, int(w.client)))
	mine, err := netlink.LinkByName(ours)
	w.must(err)
	w.must(netlink.LinkSetUp(mine))
	w.inClient(func() {
		peer, err := netlink.LinkByName(theirs)
		w.must(err)
		w.must(netlink.LinkSetUp(peer))
	})
}

// address adds addresses to an interface, and returns when they are usable.
func (w *world) address(name string, addrs ...string) {
	w.t.Helper()
	l, err := netlink.LinkByName(name)
	w.must(err)
	for _, a := range addrs {
		addr, err := netlink.ParseAddr(a)
		w.must(err)
		addr.Flags |= unix.IFA_F_NODAD
		w.must(netlink.AddrAdd(l, addr))
		if addr.IP.To4() == nil {
			w.untilLocal(l, addr.IP)
		}
	}
}

// untilLocal waits until the kernel accepts packets for an IPv6 address. It adds the local route in the
// background, even without duplicate address detection.
func (w *world) untilLocal(l netlink.Link, addr net.IP) {
	w.t.Helper()
	want := &netlink.Route{LinkIndex: l.Attrs().Index, Dst: netlink.NewIPNet(addr), Type: unix.RTN_LOCAL}
	const fields = netlink.RT_FILTER_OIF | netlink.RT_FILTER_DST | netlink.RT_FILTER_TYPE | netlink.RT_FILTER_TABLE
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
	defer cancel()
	for {
		routes, err := netlink.RouteListFiltered(netlink.FAMILY_V6, want, fields)
		if len(routes) > 0 {
			return
		}
		if !wallclock.Sleep(ctx, time.Millisecond) {
			w.t.Fatalf("%v has no local route after 10 s (last error: %v)", addr, err)
		}
	}
}

func (w *world) linkOf(name string) (index int, mac [6]byte) {
	w.t.Helper()
	l, err := netlink.LinkByName(name)
	w.must(err)
	return l.Attrs().Index, [6]byte(l.Attrs().HardwareAddr)
}

// openFrames opens a socket for all frames of an interface of the client.
func (w *world) openFrames(index int) *os.File {
	w.t.Helper()
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	w.must(err)
	w.must(unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: networkOrder(unix.ETH_P_IP), Ifindex: index}))
	return os.NewFile(uintptr(fd), "frames")
}

// send sends a frame from the client's end of the cable.
func (w *world) send(raw *os.File, frame []byte) {
	w.t.Helper()
	if _, err := raw.Write(frame); err != nil {
		w.t.Fatal(err)
	}
}

// discover returns the frame with a DHCPDISCOVER from a client that has no address.
func (w *world) discover(xid byte) []byte {
	b := make([]byte, 300)
	b[0], b[1], b[2], b[7] = 1, 1, 6, xid
	copy(b[28:], w.cliMAC[:])
	copy(b[236:], []byte{0x63, 0x82, 0x53, 0x63, 53, 1, 1, 255})
	f := frame{
		srcMAC: w.cliMAC, dstMAC: [6]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff},
		src:     netip.MustParseAddrPort("0.0.0.0:68"),
		dst:     netip.MustParseAddrPort("255.255.255.255:67"),
		payload: b,
	}
	return f.appendTo(nil)
}

// nextFrame returns the next frame that arrives for the client's UDP port 68.
func (w *world) nextFrame() []byte {
	w.t.Helper()
	b := make([]byte, 4096)
	w.must(w.raw.SetReadDeadline(time.Now().Add(10 * time.Second)))
	for {
		n, err := w.raw.Read(b)
		if err != nil {
			w.t.Fatalf("no frame came: %v", err)
		}
		if n > headersLen && b[23] == protocolUDP && binary.BigEndian.Uint16(b[36:]) == 68 {
			return bytes.Clone(b[:n])
		}
	}
}

// nextDatagram returns the next datagram that the client's kernel has accepted, which implies correct
// checksums.
func (w *world) nextDatagram() (payload []byte, from netip.AddrPort) {
	w.t.Helper()
	b := make([]byte, 4096)
	w.must(w.conn.SetReadDeadline(time.Now().Add(10 * time.Second)))
	n, from, err := w.conn.ReadFromUDPAddrPort(b)
	if err != nil {
		w.t.Fatalf("no datagram came: %v", err)
	}
	return b[:n], netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
}

// heard is the input of one call of a test's Serve.
type heard struct {
	payload []byte
	in      server.Datagram
}

// tally is an Observer that counts calls and reports them on channels.
type tally struct {
	mu         sync.Mutex
	dropped    map[string]int
	overflowed uint32
	lost       chan uint32 // if not nil, receives each Overflowed count
	told       chan string
}

func newTally() *tally { return &tally{dropped: map[string]int{}, told: make(chan string, 4096)} }

func (c *tally) Ended(kind dhcp.Kind, o outcome.Outcome, _ time.Duration) {
	if kind.Family == dhcp.RARP {
		c.told <- "rarp " + o.String()
		return
	}
	c.told <- o.String()
}

func (c *tally) Ignored(int) {}

func (c *tally) ClassErrors(int) {}

// Limited implements Observer.
func (c *tally) Limited(outcome.Limit) {}

func (c *tally) Omitted(int) {}

func (c *tally) Irregular(outcome.Irregularity) {}

func (c *tally) NotSent(outcome.SendFault) {}

func (c *tally) Dropped(reason string) {
	c.mu.Lock()
	c.dropped[reason]++
	c.mu.Unlock()
	c.told <- reason
}

func (c *tally) Overflowed(n uint32) {
	c.overflowed += n
	if c.lost != nil {
		c.lost <- n
	}
}

// listener opens a Listener that sends each datagram to the returned channel, and runs it until the test
// ends.
func (w *world) listener(opt Options) (*Listener, <-chan heard) {
	w.t.Helper()
	calls := make(chan heard, 16)
	if opt.Serve == nil {
		opt.Serve = func(_ context.Context, d server.Datagram) (outcome.Outcome, server.Pending) {
			calls <- heard{bytes.Clone(d.Payload), d}
			return 0, nil
		}
	}
	l, err := Open(opt)
	w.must(err)
	w.run(l)
	return l, calls
}

// run runs l until the test ends. It does so in the server's namespace, because l opens sockets for
// interfaces that appear later.
func (w *world) run(l *Listener) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // The thread exits with this goroutine.
		if err := netns.Set(w.server); err != nil {
			ended <- err
			return
		}
		ended <- l.Run(ctx)
	}()
	w.t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			w.t.Errorf("Run: %v", err)
		}
	})
}

// next returns the next value of c, and fails the test after a timeout.
func next[T any](t testing.TB, c <-chan T, what string) T {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), 10*time.Second, errors.New("nothing came"))
	defer cancel()
	select {
	case v := <-c:
		return v
	case <-ctx.Done():
		t.Fatalf("%s: %v", what, context.Cause(ctx))
		panic("unreachable")
	}
}
