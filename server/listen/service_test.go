package listen

import (
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"port67/test/testenv"
)

// A node leaves a service address to any host that has the address, except to the previous holder.
func TestHold_AsksFirst(t *testing.T) {
	w := newWorld(t)
	l, _ := w.listener(Options{})
	a, other := netip.MustParseAddr("10.67.0.67"), netip.MustParseAddr("10.67.0.100")
	hold := func(what string, want bool, members ...[]netip.Addr) {
		t.Helper()
		w.must(l.HoldAmong([]netip.Addr{a}, members))
		all, err := netlink.AddrList(nil, netlink.FAMILY_V4)
		w.must(err)
		has := false
		for _, one := range all {
			has = has || one.IP.Equal(a.AsSlice())
		}
		rival := net.HardwareAddr(w.cliMAC[:]).String()
		if has != want || (l.Contested()[a] == rival) == want {
			t.Errorf("%s: has the address: %v, contested: %v; want the address: %v", what, has, l.Contested(), want)
		}
	}
	age := func(by time.Duration) {
		c := l.claims[a]
		c.asked, c.heard = c.asked.Add(-by), c.heard.Add(-by)
		l.claims[a] = c
	}
	hold("nobody has it", true)
	w.inClient(func() { w.address("cli0", "10.67.0.67/32") })
	w.must(l.HoldAmong(nil, nil))
	hold("a stranger has it", false)
	w.must(l.HoldAmong(nil, nil))
	hold("keepalived on a member has it", false, []netip.Addr{other, a})
	w.must(l.HoldAmong(nil, nil))
	hold("the previous holder still has it", true, []netip.Addr{other})
	age(askEvery)
	hold("another host takes it later", false)
	w.inClient(func() { w.must(netlink.AddrDel((&link{index: w.cli0}).device(), lent(a))) })
	age(renewEvery)
	hold("the other host may be in a failover", false)
	age(yieldTime)
	hold("the other host has given it up", true)
}

// The renewal of a service address does not make the node reread all interfaces. Every other change does.
func TestAwaitEvent_SkipsRenewals(t *testing.T) {
	testenv.NeedRoot(t)
	runtime.LockOSThread()
	w := &world{t: t} // It has only a loopback interface, which causes no events of its own.
	w.server = w.unshare()
	defer w.server.Close()
	ls, err := openLinks(nil)
	w.must(err)
	defer ls.close()
	events, err := openEvents()
	w.must(err)
	defer events.Close()
	a := lent(netip.MustParseAddr("10.67.0.53"))
	for _, step := range []struct {
		name   string
		change func(netlink.Link, *netlink.Addr) error
		addr   *netlink.Addr
		want   bool
	}{
		{"taken", netlink.AddrReplace, a, true},
		{"renewed", netlink.AddrReplace, a, false},
		{"removed", netlink.AddrDel, a, true},
		{"taken again", netlink.AddrReplace, a, true},
		{"made permanent", netlink.AddrReplace, &netlink.Addr{IPNet: a.IPNet}, true},
	} {
		w.must(step.change(ls.now().named("lo").device(), step.addr))
		if got, _ := ls.now().awaitEvent(events, make([]byte, 4096), 300*time.Millisecond); got != step.want {
			t.Errorf("%s: reread: %t, want %t", step.name, got, step.want)
		}
		_, err = ls.refresh()
		w.must(err)
	}
}

// held returns the number of service addresses that the kernel has.
func (w *world) held() (count int) {
	w.t.Helper()
	all, err := netlink.AddrList(nil, netlink.FAMILY_V4)
	w.must(err)
	for _, a := range all {
		if bits, _ := a.Mask.Size(); isServiceAddress(&a, bits) {
			count++
		}
	}
	return count
}

// A node hears the holder of each of 1,000 addresses, and takes over the last one before the first expires.
func TestHold_ThousandAddresses(t *testing.T) {
	w := newWorld(t)
	var wanted, member []netip.Addr
	theirs := []string{"172.20.255.2/16"}
	for i := range 1000 {
		a := netip.AddrFrom4([4]byte{172, 20, byte(i / 32), byte(i%32*8 + 1)})
		wanted, member = append(wanted, a), append(member, a.Next())
		theirs = append(theirs, a.String()+"/32", a.Next().String()+"/32")
	}
	w.address("srv0", "172.20.255.1/16")
	w.inClient(func() { w.address("cli0", theirs...) })
	l, _ := w.listener(Options{})
	w.must(l.HoldWithoutQuorum(wanted, 0))
	if got := w.held(); got != 0 {
		t.Errorf("without a leader, the node took %d addresses from their holder", got)
	}
	w.must(l.HoldAmong(wanted, [][]netip.Addr{member}))
	if got := w.held(); got != len(wanted) {
		t.Errorf("the node has %d addresses, want %d", got, len(wanted))
	}
}

// suppressARP plays a switch whose table says that the client has address a. It leaves only unicasts without a
// sender address to the client.
func (w *world) suppressARP(a netip.Addr) {
	var f *os.File
	w.inClient(func() {
		fd, err := openPacket(etherTypeARP)
		w.must(err)
		w.must(unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: networkOrder(etherTypeARP), Ifindex: w.cli0}))
		f = os.NewFile(uintptr(fd), "arp")
	})
	w.t.Cleanup(func() { f.Close() })
	go func() {
		b := make([]byte, 256)
		for {
			if _, err := f.Read(b); err != nil {
				return // The test is over.
			}
			passes := [6]byte(b) == w.cliMAC && [4]byte(b[28:]) == [4]byte{}
			if !passes && [4]byte(b[38:]) == a.As4() && [4]byte(b[28:]) != a.As4() {
				f.Write(slices.Concat(b[6:12], w.cliMAC[:], b[12:21], []byte{2}, w.cliMAC[:], b[38:42], b[22:32]))
			}
		}
	}()
}

// A node leaves an address to a host that has it, but not to a host that only the switch remembers.
func TestHold_ARPSuppression(t *testing.T) {
	a := netip.MustParseAddr("10.67.0.53")
	for name, hold := range map[string]func(*Listener) error{
		"with a leader":    func(l *Listener) error { return l.HoldAmong([]netip.Addr{a}, nil) },
		"without a leader": func(l *Listener) error { return l.HoldWithoutQuorum([]netip.Addr{a}, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			l, _ := w.listener(Options{})
			later := func(what string, want int) {
				t.Helper()
				l.claims[a] = claim{rival: l.claims[a].rival} // All waits are over.
				w.must(hold(l))
				if got := w.held(); got != want {
					t.Errorf("%s: the node has %d addresses, want %d", what, got, want)
				}
			}
			w.inClient(func() { w.address("cli0", "10.67.0.53/32") })
			w.must(hold(l))
			later("the holder runs", 0)
			w.inClient(func() { w.must(netlink.AddrDel((&link{index: w.cli0}).device(), lent(a))) })
			w.suppressARP(a) // Only now, because its late answers to earlier requests would confirm the holder.
			later("the holder has failed", 1)
			later("the switch still remembers the holder", 1)
			w.inClient(func() { w.address("cli0", "10.67.0.53/32") })
			later("the holder is back", 0)
		})
	}
}

// Clients that have waited for a failover ask before the node has read its interfaces again.
func TestHold_TheFirstRequestKeepsItsDestination(t *testing.T) {
	w := newWorld(t)
	l, calls := w.listener(Options{})
	l.links.mu.Lock() // The table of interfaces stays as it is.
	defer l.links.mu.Unlock()
	to := netip.MustParseAddrPort("10.67.0.67:67")
	w.must(l.HoldAmong([]netip.Addr{to.Addr()}, nil))
	_, err := w.conn.WriteToUDPAddrPort(w.discover(1)[headersLen:], to)
	w.must(err)
	if got := next(t, calls, "a unicast").in.Ingress.Dst; got != to.Addr() {
		t.Errorf("got the destination %v, want %v", got, to.Addr())
	}
}
