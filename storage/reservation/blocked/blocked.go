// Package blocked says whether a reserved address or prefix is blocked, by whom, and until when. It also
// finds the reserved devices that have other addresses.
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

// Block says what keeps a reserved device from its address or its prefix.
type Block struct {
	Addr   netip.Addr
	Length uint8 // the length of a reserved prefix, or 0
	Cause  int32
	Lease  lease.Lease   // the lease in the way, if there is one
	Until  lease.Instant // the time at which Lease stops blocking
	Wait   pinned.Wait   // the longest wait, which may come on top of a lease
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
	// several is true if Lease is one of several leases in a prefix. No declaration can tell them apart.
	several bool
	// byOperator is true if an operator has quarantined Lease.
	byOperator bool
}

// Deletable reports whether a forced deletion of the lease is the remedy.
func (k *Block) Deletable() bool { return k.Cause == Booked || k.Cause == BeingFreed }

// CoveredBy reports whether a declaration frees the address.
func (k *Block) CoveredBy(v storage.View, s olddevice.Declaration) bool {
	return k.Deletable() && !k.several && s.Covers(v, &k.Lease)
}

// Covered returns those blocks of one reservation that a declaration frees. A declaration is about one
// device, so an address and a prefix are both freed only if one system holds them, or the request takes both
// holders out of the reservation.
func Covered(v storage.View, s olddevice.Declaration, blocks []Block) []Block {
	i := slices.IndexFunc(blocks, func(k Block) bool { return s.IsAbout(k.Addr) })
	return slices.DeleteFunc(slices.Clone(blocks), func(k Block) bool {
		if s.Replaces() {
			return !k.CoveredBy(v, s)
		}
		if i < 0 || !blocks[i].CoveredBy(v, s) {
			return true
		}
		return !k.Deletable() || k.several || !isOneSystem(&blocks[i].Lease, &k.Lease)
	})
}

// isOneSystem reports whether two leases have one DUID and one card.
func isOneSystem(a, b *lease.Lease) bool {
	return a.Client.DUID() == b.Client.DUID() && a.CHAddr == b.CHAddr
}

// Finder finds blocked addresses for the duration of one call. The zero Finder is ready.
type Finder struct {
	strays map[string]*strays // by the name of the link
	// unfinished names the links whose search has stopped, and has to be continued.
	unfinished []string
}

// Of says whether the address of r is blocked. r is in force or planned. heard are identities from messages
// of the device, as leases without an address. They matter if the device has got no address at all.
func (f *Finder) Of(v storage.View, r *config.Reservation, heard ...lease.Lease) Block {
	return f.of(v, r, r.Address, 0, heard)
}

// All returns the blocks of the address and the prefix of r, in this order. It omits what is not blocked.
func (f *Finder) All(v storage.View, r *config.Reservation, heard ...lease.Lease) (all []Block) {
	address := f.Of(v, r, heard...)
	if address.Cause != No {
		all = append(all, address)
	}
	if !r.Prefix.IsValid() {
		return all
	}
	var routers []lease.Lease // A system that has asked for the address stands for its router too.
	for _, p := range append(slices.Clone(heard), address.Asker) {
		if p.Client.IsIA() && !p.Client.IsForPrefixes() {
			p.Client = lease.PrefixesKey(0, []byte(p.Client.DUID()))
			p.Addr = netip.Addr{}
		}
		routers = append(routers, p)
	}
	if k := f.of(v, r, r.Prefix.Addr(), uint8(r.Prefix.Bits()), routers); k.Cause != No {
		all = append(all, k)
	}
	return all
}

// of is Of for a, the address of r, or for its prefix a/bits.
func (f *Finder) of(v storage.View, r *config.Reservation, a netip.Addr, bits uint8, heard []lease.Lease,
) (k Block) {
	sub, ok := v.Config().SubnetOf(a)
	if !ok {
		return k
	}
	k, l, held := stateOf(v, sub, r, a, bits)
	if !held && k.Cause == No {
		return k
	}
	k.Own = held && k.matches(v, sub, r, &l)
	for _, p := range append(f.otherLeases(v, sub.Link, r, &k, &l), heard...) {
		if !k.isOfKind(&p) || !k.matches(v, sub, r, &p) || k.Own && !succeeds(v, &p, &l) {
			continue
		}
		k.Asker = p
		break
	}
	if held {
		k.judge(v, sub, r, &l)
	}
	if k.Cause == Booked && k.Asker.Client == "" && mayMatch(v, sub.Link, r, &l) {
		k.Unproven = len(f.straysOn(v, sub.Link)[a]) == 0
	}
	return k
}

// isOfKind reports whether the client of p asks for what k is about: an address of its IP version, or a
// prefix.
func (k *Block) isOfKind(p *lease.Lease) bool {
	return p.Client.IsIA() == k.Addr.Is6() && p.Client.IsForPrefixes() == (k.Length != 0)
}

// HasOwnHolder reports whether a client that r matches holds the address or the prefix of r, and no successor
// is known. Only the device's messages can then show a successor.
func (f *Finder) HasOwnHolder(v storage.View, r *config.Reservation) bool {
	address := f.Of(v, r)
	prefix := f.of(v, r, r.Prefix.Addr(), uint8(r.Prefix.Bits()), nil)
	return address.Own && address.Cause == No || prefix.Own && prefix.Cause == No
}

// mayMatch reports whether l lacks the place or the card by which r would match its holder, and no other
// reservation, former or present, shows who the holder is.
func mayMatch(v storage.View, link *config.Link, r *config.Reservation, l *lease.Lease) bool {
	lacks := olddevice.IsForPlace(r) && l.RelayInfo == "" || r.HasEthernet() && l.CHAddr == ""
	if !lacks || l.Reserved {
		return false
	}
	theirs, found := link.ReservationFor(new(v.Config().Holder(l)))
	return !found || !olddevice.ReservedFor(theirs.Reservation, l).IsValid()
}

// stateOf returns a Block with the waits for a/bits, which r reserves in sub, and the lease there. held is
// true if that lease keeps other clients away.
func stateOf(v storage.View, sub *config.CompiledSubnet, r *config.Reservation, a netip.Addr, bits uint8,
) (k Block, l lease.Lease, held bool) {
	k.Addr = a
	k.Length = bits
	l, _ = v.Lease(a)
	if bits != 0 {
		var first lease.Lease
		first, k.several = inPrefix(v, sub, r.Prefix)
		if first.Addr.IsValid() {
			return k, first, true
		}
		return k, l, false
	}
	for _, w := range v.WaitsOf(r) {
		if w.Until > k.Wait.Until {
			k.Cause = Waiting
			k.Wait = w
		}
	}
	return k, l, isHeld(v, sub, &l)
}

// isHeld reports whether l keeps other clients from its address in sub.
func isHeld(v storage.View, sub *config.CompiledSubnet, l *lease.Lease) bool {
	onlyOffered := l.Status == lease.Offered && l.Reusable <= v.Clock()
	return l.FreeFrom() > v.Clock() && !onlyOffered && !(sub.EarlyReuse && l.GivenBack())
}

// inPrefix returns the first held lease that overlaps prefix p of sub, and whether there are more.
func inPrefix(v storage.View, sub *config.CompiledSubnet, p netip.Prefix) (first lease.Lease, several bool) {
	for l := range v.Overlapping(p.Addr(), uint8(p.Bits())) {
		switch {
		case !isHeld(v, sub, &l):
		case first.Addr.IsValid():
			return first, true
		default:
			first = l
		}
	}
	return first, false
}

// isExact reports whether l is the lease of the address or the prefix of k itself. Even its holder cannot
// continue a lease of another length.
func (k *Block) isExact(l *lease.Lease) bool { return l.Addr == k.Addr && l.Bits == k.Length }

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
		k.byOperator = QuarantinedByOperator(v, l)
	case passes && k.isExact(l):
		return
	case sub.Link.Identity.OldDeviceGone && !k.several && bySetting.Covers(v, l):
		k.Cause = BeingFreed
	default:
		k.Cause = Booked
	}
	k.Lease, k.Until, k.Bound = *l, until, l.StatusAt(v.Clock()) == lease.Bound
	k.ByHand = k.ByHand || k.several
	k.HasIPv6 = l.Addr.Is6() || hasReservedIPv6(v, l)
}

// hasReservedIPv6 reports whether the card of l has a running IPv6 lease from a reservation.
func hasReservedIPv6(v storage.View, l *lease.Lease) bool {
	return l.CHAddr != "" && slices.ContainsFunc(v.LeasesOfDevice(l.Hardware()), func(other lease.Lease) bool {
		return other.Addr.Is6() && other.Reserved && other.StatusAt(v.Clock()) == lease.Bound
	})
}

// AllAt is All for the reservation that is in force for a, an address or the start of a prefix.
func (f *Finder) AllAt(v storage.View, a netip.Addr, heard ...lease.Lease) []Block {
	l, _ := v.Lease(a)
	isFree := l.FreeFrom() <= v.Clock() && len(v.Waits().At(a)) == 0
	if v.Config() == nil || isFree && (a.Is4() || v.Reservations().Has(a)) {
		return nil // This saves compiling the record, which has no prefix.
	}
	if sub, ok := v.Config().SubnetOf(a); ok {
		if r, reserved := sub.ReservationAt(a); reserved {
			return f.All(v, r.Reservation, heard...)
		}
	}
	return nil
}

// At returns the block of a itself among those of AllAt.
func (f *Finder) At(v storage.View, a netip.Addr, heard ...lease.Lease) Block {
	for _, k := range f.AllAt(v, a, heard...) {
		if k.Addr == a {
			return k
		}
	}
	return Block{}
}

// matches reports whether r, a reservation in sub, is or will be the reservation of the holder of l.
func (k *Block) matches(v storage.View, sub *config.CompiledSubnet, r *config.Reservation, l *lease.Lease,
) bool {
	stored, ok := sub.ReservationAt(k.Addr)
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

// otherLeases returns the running leases on link that the device of r may have instead of the address or the
// prefix of k, where l is.
func (f *Finder) otherLeases(v storage.View, link *config.Link, r *config.Reservation, k *Block,
	l *lease.Lease,
) (out []lease.Lease) {
	for _, key := range r.DeviceKeys() {
		out = append(out, v.LeasesOfDevice(key)...)
		if k.Length != 0 {
			out = append(out, v.PrefixesOfCard(key)...)
		}
	}
	if olddevice.IsForPlace(r) && l.StatusAt(v.Clock()) != lease.Bound || r.HasEthernet() && l.CHAddr == "" {
		out = append(out, f.straysOn(v, link)[k.Addr]...)
	}
	return slices.DeleteFunc(out, func(p lease.Lease) bool {
		isOther := p.Addr != k.Addr && p.Addr != l.Addr
		return !isOther || !link.Contains(p.Addr) || p.StatusAt(v.Clock()) != lease.Bound
	})
}
