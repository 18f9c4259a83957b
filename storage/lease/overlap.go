package lease

import (
	"iter"
	"net/netip"
)

// IPv6 leases never overlap. The prefixes of one pool are disjoint, but its prefix length may change while
// clients hold prefixes of the old length. Code that assigns an address or a prefix therefore calls At, which
// considers all overlapping leases, and a new lease replaces all past leases that it overlaps.
//
// A search for a free prefix skips at most 256 leases of another length, because it runs in Apply. It can
// therefore fail although a prefix is free. The usage of a pool omits prefixes of a former length, so the
// pool looks emptier until their bookings end.

// At returns the lease at now of address a or, if bits is not 0, of the prefix a/bits. If other leases
// overlap it, the result is a lease without a client. That lease ends when one of the overlapping leases that
// are still active ends, and has ended if all of them have. It is Uncertain only if all active ones are.
func (t *Table) At(a netip.Addr, bits uint8, now Instant) (Lease, bool) {
	if a.Is6() {
		return t.over(a, bits, now)
	}
	record := t.leases.get(a)
	return read(record), record != ""
}

// Overlapping returns the leases that overlap address a or, if bits is not 0, the prefix a/bits.
func (t *Table) Overlapping(a netip.Addr, bits uint8) iter.Seq[Lease] {
	if a.Is6() {
		return t.leases.overlapping(a, bits)
	}
	return func(yield func(Lease) bool) {
		if l, ok := t.Get(a); ok {
			yield(l)
		}
	}
}

// over is At for IPv6.
func (t *Table) over(a netip.Addr, bits uint8, now Instant) (out Lease, known bool) {
	for l := range t.leases.overlapping(a, bits) {
		if l.Addr == a && l.Bits == bits {
			return l, true
		}
		known = true
		out = Lease{
			Addr: a, Bits: bits, Status: Bound, Booked: max(out.Booked, l.Booked),
			Reusable: max(out.Reusable, l.Reusable), Withheld: max(out.Withheld, l.Withheld), Restored: out.Restored,
		}
		if l.FreeFrom() <= now {
			continue
		}
		if out.Restored = l.Restored; l.Restored != Uncertain {
			break
		}
	}
	return out, known
}

// blocked returns the last address of a lease that overlaps a unit and is still held at now. It returns false
// if there is no such lease, or if the lease is the unit's own, which the sets of the table already cover.
func (t *Table) blocked(a netip.Addr, bits uint8, now Instant) (last netip.Addr, yes bool) {
	for l := range t.leases.overlapping(a, bits) {
		if l.FreeFrom() > now && (l.Addr != a || l.Bits != bits) {
			return LastOf(l.Addr, l.Bits), true
		}
	}
	return netip.Addr{}, false
}

// makeRoom deletes the leases that l overlaps, except the one that l replaces exactly.
func (t *Table) makeRoom(l *Lease) {
	var gone []netip.Addr
	for other := range t.leases.overlapping(l.Addr, l.Bits) {
		if other.Addr != l.Addr || other.Bits != l.Bits {
			gone = append(gone, other.Addr)
		}
	}
	for _, a := range gone {
		t.Delete(a)
	}
}

// pastMost is the maximum number of IPv6 leases that are kept after they have become reusable. Without a
// limit, a stream of new clients would fill the table, because there are more addresses than it can hold.
const pastMost = 262_144

// remember records that the IPv6 lease at a has been reusable since free. Beyond pastMost, the lease that
// ended first is deleted. That choice depends only on the leases, so all replicas delete the same lease.
func (t *Table) remember(free Instant, a netip.Addr) {
	t.past.add(uint64(free), a)
	for t.past.len() > t.pastMost {
		_, first, _ := t.past.first()
		t.Delete(first)
	}
}
