package listen

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const (
	// lentFor is how many seconds the kernel keeps a service address that is not renewed: whoever hangs or
	// dies has it no longer than that.
	lentFor = 3
	// renewEvery is when Hold renews what it holds.
	renewEvery = time.Second
	// announcements is how often the neighbours are told who has a new address, a second apart: some miss
	// one.
	announcements = 3
)

// holding is a service address that this machine has.
type holding struct {
	on        *link
	renewed   time.Time
	announced int
}

// Hold has this machine have these service addresses and no others. The kernel takes them away again if Hold
// is not called for lentFor seconds. It must not be called by two goroutines at a time.
func (l *Listener) Hold(wanted []netip.Addr) error {
	var errs []error
	for _, a := range slices.SortedFunc(maps.Keys(l.holdings), netip.Addr.Compare) {
		if !slices.Contains(wanted, a) {
			errs = append(errs, l.drop(a))
		}
	}
	for _, a := range wanted {
		errs = append(errs, l.keep(a))
	}
	return errors.Join(errs...)
}

// keep takes or renews a service address. One that the machine has anyway, as with anycast, is left alone.
func (l *Listener) keep(a netip.Addr) error {
	t := l.links.now()
	if t.own(a) {
		return nil
	}
	on := t.linkOf(a)
	if on == nil {
		return fmt.Errorf("service address %v: no served interface has an address in its subnet", a)
	}
	h := l.holdings[a]
	if h != nil && h.on.index == on.index && time.Since(h.renewed) < renewEvery {
		return nil
	}
	if err := l.links.handle.AddrReplace(on.device(), lent(a)); err != nil {
		return trouble(fmt.Sprintf("service address %v on %s", a, on.name), err)
	}
	if h == nil || h.on.index != on.index {
		l.opt.Log.Info("service address taken", "address", a, "interface", on.name)
		h = &holding{}
		l.holdings[a] = h
	}
	h.on, h.renewed = on, time.Now()
	if h.announced == announcements {
		return nil
	}
	h.announced++
	return announce(on, a)
}

// drop gives a service address up.
func (l *Listener) drop(a netip.Addr) error {
	on := l.holdings[a].on
	delete(l.holdings, a)
	l.opt.Log.Info("service address given up", "address", a, "interface", on.name)
	err := l.links.handle.AddrDel(on.device(), lent(a))
	if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) { // The kernel may have been faster.
		return trouble(fmt.Sprintf("service address %v on %s", a, on.name), err)
	}
	return nil
}

func (l *link) device() netlink.Link {
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: l.index}}
}

// lent is a as the kernel gets it.
func lent(a netip.Addr) *netlink.Addr {
	return &netlink.Addr{
		IPNet:    &net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(a.BitLen(), a.BitLen())},
		ValidLft: lentFor, PreferedLft: lentFor,
	}
}

// own says whether a is one of this machine's own addresses, on any interface.
func (t *table) own(a netip.Addr) bool {
	return t.local[a] && !slices.ContainsFunc(t.sorted, func(l *link) bool { return slices.Contains(l.lent, a) })
}

// isLent says whether an address is a service address, and none of this machine's own: nothing else is given
// for so short a time.
func isLent(a *netlink.Addr, bits int) bool {
	return bits == 32 && a.ValidLft > 0 && a.ValidLft <= lentFor
}

// announce tells all neighbours that a is here now (RFC 5227 §3).
func announce(on *link, a netip.Addr) error {
	if !on.ethernet {
		return nil
	}
	fd, err := openPacket(etherTypeARP)
	if err != nil {
		return trouble("socket for ARP announcements", err)
	}
	defer unix.Close(fd)
	return sendARP(fd, on, a, a)
}
