package listen

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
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
	w.must(l.Hold(nil))
	hold("a stranger has it", false)
	w.must(l.Hold(nil))
	hold("keepalived on a member has it", false, []netip.Addr{other, a})
	w.must(l.Hold(nil))
	hold("the previous holder still has it", true, []netip.Addr{other})
	age(askEvery)
	hold("another host takes it later", false)
	w.inClient(func() { w.must(netlink.AddrDel((&link{index: w.cli0}).device(), lent(a))) })
	age(renewEvery)
	hold("the other host may be in a failover", false)
	age(yieldTime)
	hold("the other host has given it up", true)
}
