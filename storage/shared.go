package storage

import (
	"maps"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// Sharer is one of the machines that use a SharedAddress.
type Sharer struct {
	lease.Machine
	// LinkLocal distinguishes DHCPv6 clients whose hardware address is unknown. It is otherwise invalid.
	LinkLocal netip.Addr
	// Last is the time at which the machine last got the address. It may be an estimate.
	Last lease.Instant
}

// SharedAddress is the evidence that two machines use one address or delegated prefix at the same time.
type SharedAddress struct {
	Addr netip.Addr
	// Machines has the machine that got the address last in the first place.
	Machines [2]Sharer
	// Until is the time until which the second machine may use the address.
	Until lease.Instant
}

// Clones reports whether both machines send the same identifier. Otherwise one machine has taken over the
// lease of the other.
func (s *SharedAddress) Clones() bool { return s.Machines[0].Client == s.Machines[1].Client }

// SharedAddresses returns the addresses that two machines use at now, in ascending order. seen is evidence
// from outside the log. It counts for an address if the log has none. A pair is omitted if the address was
// released, or if one of two clones has moved to another address.
func (v View) SharedAddresses(now lease.Instant, seen ...SharedAddress) (out []SharedAddress) {
	all := map[netip.Addr]SharedAddress{}
	for i := range seen {
		if s := &seen[i]; s.Until > all[s.Addr].Until {
			all[s.Addr] = *s
		}
	}
	for a := range v.s.leases.SharedFrom(netip.Addr{}) {
		l, _ := v.s.leases.Get(a)
		if s, ok := SharedBy(&l, now); ok {
			all[a] = s
		}
	}
	for _, a := range slices.SortedFunc(maps.Keys(all), netip.Addr.Compare) {
		if s := all[a]; v.StillShared(&s, now) {
			out = append(out, s)
		}
	}
	return out
}

// SharedBy returns the evidence in l that two machines use its address at now, if there is any.
func SharedBy(l *lease.Lease, now lease.Instant) (SharedAddress, bool) {
	rival, ok := l.Rival(now)
	if !ok {
		return SharedAddress{}, false
	}
	// The lease does not store when the rival got the address. The estimate assumes bookings of equal length.
	last := min(l.Last, l.SharedUntil-(l.Booked-l.Last))
	return SharedAddress{
		Addr: l.Addr, Until: l.SharedUntil,
		Machines: [2]Sharer{{Machine: l.Machine(), Last: l.Last}, {Machine: rival, Last: last}},
	}, true
}

// StillShared reports whether both machines of s may use its address at now. A takeover counts although the
// displaced machine has moved, because it moves at the same renewal that proves the takeover wrong.
func (v View) StillShared(s *SharedAddress, now lease.Instant) bool {
	l, ok := v.s.leases.Get(s.Addr)
	if !ok || s.Until <= now || v.s.config == nil || l.Client != s.Machines[0].Client {
		return false
	}
	sub, ok := v.s.config.SubnetOf(s.Addr)
	status, a, b := l.StatusAt(now), &s.Machines[0], &s.Machines[1]
	if !ok || status != lease.Bound && status != lease.Declined {
		return false
	}
	if a.LinkLocal.IsValid() && l.SharedUntil == 0 { // A node's evidence of DHCPv6 clones has no cards.
		return !slices.ContainsFunc(v.Held(l.Client), func(o lease.Lease) bool {
			return o.CHAddr != l.CHAddr && o.StatusAt(now) == lease.Bound && sub.Link.Contains(o.Addr)
		})
	}
	return !(s.Clones() && (v.hasMoved(a, b, &l, sub.Link) || v.hasMoved(b, a, &l, sub.Link)))
}

// hasMoved reports whether clone m has got another address on link since it last got the address of shared.
// The other lease must have an identity that m does not have in common with other.
func (v View) hasMoved(m, other *Sharer, shared *lease.Lease, link *config.Link) bool {
	if m.CHAddr == other.CHAddr || m.CHAddr == "" {
		return false
	}
	hardware := lease.HardwareKey(shared.HType, []byte(m.CHAddr))
	candidates := v.s.leases.ByHardware(hardware, m.Client.Kind())
	byHardware := link.Identity.Match == config.MatchBoth || link.Identity.Match == config.MatchHardware
	clone := linkClient{s: v.s, key: m.Client, hardware: hardware, chaddr: m.CHAddr}
	home, _ := v.s.config.SubnetOf(shared.Addr)
	byHardware = byHardware || clone.isOtherCard(home, shared) || !v.s.before(feature.Cards)
	// The log has left the address to the other card, so it does not matter when m has got its own.
	leftToOther := !v.s.before(feature.Cards) && shared.CHAddr == other.CHAddr && shared.SharedUntil == 0
	for i := range candidates {
		l := &candidates[i]
		sub, ok := v.s.config.SubnetOf(l.Addr)
		// Below feature.Cards, the other clone follows a clone that keeps its identifier to the new address.
		apart := (l.Client != other.Client || byHardware) && l.SharedUntil == 0
		if ok && sub.Link == link && l.Addr != shared.Addr && l.Status == lease.Bound && !l.Firmware && apart &&
			(l.Start >= m.Last || leftToOther) {
			return true
		}
	}
	return false
}
