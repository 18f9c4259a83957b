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
	// serviceLifetime is the lifetime of a service address in seconds. The kernel removes an address that is
	// not renewed, so a node that hangs or dies loses it after that time.
	serviceLifetime = 3
	// renewEvery is the interval at which Hold renews its addresses.
	renewEvery = time.Second
	// announcements is the number of ARP announcements for a new address. They are sent one second apart,
	// because neighbours can miss one.
	announcements = 3
)

// serviceAddress is a service address that this machine holds.
type serviceAddress struct {
	on        *link
	renewed   time.Time
	announced int
}

// Hold assigns exactly the wanted service addresses to this machine. The kernel removes them if Hold is not
// called for serviceLifetime seconds. Hold must not be called concurrently.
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

// keep adds or renews a service address. An address that the machine has permanently, as with anycast, is
// left alone.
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
		return wrapError(fmt.Sprintf("service address %v on %s", a, on.name), err)
	}
	if h == nil || h.on.index != on.index {
		l.opt.Log.Info("service address taken", "address", a, "interface", on.name)
		h = &serviceAddress{}
		l.holdings[a] = h
	}
	h.on, h.renewed = on, time.Now()
	if h.announced == announcements {
		return nil
	}
	h.announced++
	return announce(on, a)
}

// drop removes a service address.
func (l *Listener) drop(a netip.Addr) error {
	on := l.holdings[a].on
	delete(l.holdings, a)
	l.opt.Log.Info("service address given up", "address", a, "interface", on.name)
	err := l.links.handle.AddrDel(on.device(), lent(a))
	if err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) { // The address may already have expired.
		return wrapError(fmt.Sprintf("service address %v on %s", a, on.name), err)
	}
	return nil
}

func (l *link) device() netlink.Link {
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: l.index}}
}

// lent returns a in netlink form, with the lifetime of a service address.
func lent(a netip.Addr) *netlink.Addr {
	return &netlink.Addr{
		IPNet:    &net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(a.BitLen(), a.BitLen())},
		ValidLft: serviceLifetime, PreferedLft: serviceLifetime,
	}
}

// own reports whether a is one of this machine's own addresses, on any interface.
func (t *table) own(a netip.Addr) bool {
	return t.local[a] && !slices.ContainsFunc(t.sorted, func(l *link) bool { return slices.Contains(l.lent, a) })
}

// isServiceAddress reports whether an address is a service address rather than a permanent one. No other
// address has such a short lifetime.
func isServiceAddress(a *netlink.Addr, bits int) bool {
	return bits == 32 && a.ValidLft > 0 && a.ValidLft <= serviceLifetime
}

// announce sends an ARP announcement for a (RFC 5227 §3).
func announce(on *link, a netip.Addr) error {
	if !on.ethernet {
		return nil
	}
	fd, err := openPacket(etherTypeARP)
	if err != nil {
		return wrapError("socket for ARP announcements", err)
	}
	defer unix.Close(fd)
	return sendARP(fd, on, a, a)
}
