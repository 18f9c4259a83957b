// Package blocked says whether a reserved address is blocked, by whom, and until when. It also finds
// the reserved devices that have other addresses.
//
// This package is pure.
package blocked

import (
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation/olddevice"
	"port67/storage/reservation/pinned"
)

// The causes of a Block. They have the numbers of BlockCause in the API.
const (
	No         = iota
	Booked     // for another client
	Declined   // or found in use
	Waiting    // for the end of a reservation that was served without a quorum
	BeingFreed // by the leader, under identity.old-device-gone
)

// Block says what keeps a reserved device from its address.
type Block struct {
	Addr  netip.Addr
	Cause int32
	Lease lease.Lease   // the lease in the way, if there is one
	Until lease.Instant // the time at which Lease stops blocking
	Wait  pinned.Wait   // the longest wait, which may come on top of a lease
	// Asker is the identity under which the device has asked, if known. Its Addr is the address that it has got.
	Asker lease.Lease
	Bound bool // Lease is running
	Own   bool // the reservation also matches the holder, such as the system before a reinstallation
	// HasIPv6 is true if the holder has an IPv6 lease that the remedy may free too.
	HasIPv6 bool
	// ByHand is true if Of alone may not find the block, so that old_device_gone is no remedy.
	ByHand bool
	// Unproven is true if the holder may be the reserved device, and no other device has asked. An imported
	// lease, for example, often lacks the port or the card. Unproven does not affect what a declaration frees.
	Unproven bool
}

// Deletable reports whether a forced deletion of the lease is the remedy.
func (k *Block) Deletable() bool { return k.Cause == Booked || k.Cause == BeingFreed }

// CoveredBy reports whether a declaration frees the address.
func (k *Block) CoveredBy(v storage.View, s olddevice.Declaration) bool {
	return k.Deletable() && s.Covers(v, &k.Lease)
}

// Finder finds blocked addresses for the duration of one call. The zero Finder is ready.
type Finder struct {
	// strays has the results of straysOn.
	strays map[*config.Link]map[netip.Addr][]lease.Lease
}

// Of says whether the address of r is blocked. r is in force or planned. heard are identities from messages
// of the device, as leases without an address. They matter if the device has got no address at all.
func (f *Finder) Of(v storage.View, r *config.Reservation, heard ...lease.Lease) (k Block) {
	sub, ok := v.Config().SubnetOf(r.Address)
	if !ok {
		return k
	}
	k, l, held := stateOf(v, sub, r, r.Address)
	if !held && k.Cause == No {
		return k
	}
	k.Own = held && matches(v, sub, r, &l)
	for _, p := range append(f.otherLeases(v, sub.Link, r, &l), heard...) {
		if !matches(v, sub, r, &p) || k.Own && !succeeds(v, &p, &l) {
			continue
		}
		k.Asker = p
		break
	}
	if held {
		k.judge(v, sub, r, &l)
	}
	if k.Cause == Booked && k.Asker.Client == "" && mayMatch(v, sub.Link, r, &l) {
		k.Unproven = !slices.ContainsFunc(f.straysOn(v, sub.Link)[r.Address], func(p lease.Lease) bool {
			return p.Bits == 0 && p.StatusAt(v.Clock()) == lease.Bound
		})
	}
	return k
}

// mayMatch reports whether l lacks the place or the card by which r would match its holder, and no other
// reservation, former or present, shows who the holder is.
func mayMatch(v storage.View, link *config.Link, r *config.Reservation, l *lease.Lease) bool {
	lacks := olddevice.IsForPlace(r) && l.RelayInfo == "" || len(r.Hardware) > 0 && l.CHAddr == ""
	if !lacks || l.Reserved {
		return false
	}
	theirs, found := link.ReservationFor(new(v.Config().Holder(l)))
	return !found || !theirs.Address.IsValid()
}

// stateOf returns a Block with the waits for a, which r reserves in sub, and the lease of a. held is true if
// that lease keeps other clients from a.
func stateOf(v storage.View, sub *config.CompiledSubnet, r *config.Reservation, a netip.Addr,
) (k Block, l lease.Lease, held bool) {
	k.Addr = a
	for _, w := range v.WaitsOf(r) {
		if w.Until > k.Wait.Until {
			k.Cause = Waiting
			k.Wait = w
		}
	}
	l, _ = v.Lease(a)
	onlyOffered := l.Status == lease.Offered && l.Reusable <= v.Clock()
	return k, l, l.FreeFrom() > v.Clock() && !onlyOffered && !(sub.EarlyReuse && l.GivenBack())
}

// For is Of for a caller who knows that asker has not got the address. asker may be a stage of a boot, or a
// second device at a reserved place, which Of does not take for a successor of the holder. It is the zero
// Lease if its identity is unknown.
func (f *Finder) For(v storage.View, r *config.Reservation, asker *lease.Lease) Block {
	k := f.Of(v, r)
	k.Unproven = false
	if k.Own && k.Cause == No {
		sub, _ := v.Config().SubnetOf(r.Address)
		l, _ := v.Lease(r.Address)
		k.Asker, k.ByHand = *asker, true
		k.judge(v, sub, r, &l)
	}
	return k
}

// judge enters l, the lease that holds the address of r, unless the device can continue it or take it over.
func (k *Block) judge(v storage.View, sub *config.CompiledSubnet, r *config.Reservation, l *lease.Lease) {
	passes := k.Own && !k.ByHand
	if k.Asker.Client != "" {
		passes = v.Passes(l, &k.Asker)
	}
	until := l.FreeFrom()
	waitsForBooking := !passes || v.Level() < feature.Declines
	if l.Status == lease.Declined && !waitsForBooking {
		until = l.Withheld // The booking only keeps the address from other clients.
	}
	bySetting := olddevice.Declaration{Form: olddevice.BySetting, Now: r}
	switch {
	case until <= v.Clock():
		return
	case l.Status == lease.Declined:
		k.Cause = Declined
	case passes:
		return
	case sub.Link.Identity.OldDeviceGone && bySetting.Covers(v, l):
		k.Cause = BeingFreed
	default:
		k.Cause = Booked
	}
	k.Lease, k.Until, k.Bound = *l, until, l.StatusAt(v.Clock()) == lease.Bound
	k.HasIPv6 = l.Addr.Is6() || hasReservedIPv6(v, l)
}

// hasReservedIPv6 reports whether the card of l has a running IPv6 lease from a reservation.
func hasReservedIPv6(v storage.View, l *lease.Lease) bool {
	return l.CHAddr != "" && slices.ContainsFunc(v.LeasesOfDevice(l.Hardware()), func(other lease.Lease) bool {
		return other.Addr.Is6() && other.Reserved && other.StatusAt(v.Clock()) == lease.Bound
	})
}

// At is Of for the reservation that is in force for a.
func (f *Finder) At(v storage.View, a netip.Addr, heard ...lease.Lease) Block {
	if l, _ := v.Lease(a); v.Config() == nil || l.FreeFrom() <= v.Clock() && len(v.Waits().At(a)) == 0 {
		return Block{} // This saves compiling the record.
	}
	if sub, ok := v.Config().SubnetOf(a); ok {
		if r, reserved := sub.ReservationAt(a); reserved {
			return f.Of(v, r.Reservation, heard...)
		}
	}
	return Block{}
}

// matches reports whether r, a reservation in sub, is or will be the reservation of the holder of l.
func matches(v storage.View, sub *config.CompiledSubnet, r *config.Reservation, l *lease.Lease) bool {
	stored, ok := sub.ReservationAt(r.Address)
	if !ok || stored.Reservation != r && !stored.SameClient(r) {
		return lists(v.Config(), r, l)
	}
	theirs, found := sub.Link.ReservationFor(new(v.Config().Holder(l)))
	return stored.Is(theirs) || !found && lists(v.Config(), r, l)
}

// lists reports whether r names the holder of l, or its place. A lease does not store all classes of its
// holder, so a reservation for a class may name any holder.
func lists(c *config.Compiled, r *config.Reservation, l *lease.Lease) bool {
	return len(r.Class) > 0 || olddevice.Lists(c, r, l)
}

// succeeds reports whether the client of p seems to have replaced the holder of l, given that one reservation
// matches both. The firmware, the further IAs and the further cards of a running machine have not.
func succeeds(v storage.View, p, l *lease.Lease) bool {
	if p.Firmware || p.Last < l.Last || p.Client.IsIA() && p.Client.DUID() == l.Client.DUID() {
		return false
	}
	return p.CHAddr == l.CHAddr || l.StatusAt(v.Clock()) != lease.Bound
}

// otherLeases returns the running leases on link, apart from l, that may belong to the device of r.
func (f *Finder) otherLeases(v storage.View, link *config.Link, r *config.Reservation, l *lease.Lease,
) (out []lease.Lease) {
	for _, key := range r.DeviceKeys() {
		out = append(out, v.LeasesOfDevice(key)...)
	}
	if olddevice.IsForPlace(r) && l.StatusAt(v.Clock()) != lease.Bound || len(r.Hardware) > 0 && l.CHAddr == "" {
		out = append(out, f.straysOn(v, link)[r.Address]...)
	}
	return slices.DeleteFunc(out, func(p lease.Lease) bool {
		return p.Addr == r.Address || p.Bits != 0 || !link.Contains(p.Addr) || p.StatusAt(v.Clock()) != lease.Bound
	})
}

// straysScanned is the maximum number of leases that straysOn reads, because the log waits meanwhile.
const straysScanned = 4096

// straysOn returns the leases on link by the address that is reserved for their holders instead. No index
// finds a lease by its place, or by the card in its DUID.
func (f *Finder) straysOn(v storage.View, link *config.Link) map[netip.Addr][]lease.Lease {
	if found, ok := f.strays[link]; ok {
		return found
	}
	found, read := map[netip.Addr][]lease.Lease{}, 0
	for _, sub := range link.Subnets {
		for l := range v.Leases(sub.Prefix.Addr()) {
			if read == straysScanned || !sub.Prefix.Contains(l.Addr) {
				break
			}
			read++
			if v.Reservations().Has(l.Addr) {
				continue
			}
			if r, ok := link.ReservationFor(new(v.Config().Holder(&l))); ok && r.Address != l.Addr {
				found[r.Address] = append(found[r.Address], l)
			}
		}
	}
	if f.strays == nil {
		f.strays = map[*config.Link]map[netip.Addr][]lease.Lease{}
	}
	f.strays[link] = found
	return found
}
