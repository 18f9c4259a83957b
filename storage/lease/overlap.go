package lease

import "net/netip"

// Leases of IPv6 never overlap: prefixes of one pool lie side by side, but its length may be changed while
// clients have prefixes of the old one. So whoever gives away an address or a prefix asks At, which knows of
// all that overlaps it; and what has a lease then takes the place of all past leases that it overlaps.

// At returns what is known at now of address a or, if bits is not 0, of the prefix of that length that begins
// there. If other leases overlap it, that is a lease of nobody's: it ends when one of them ends that has not
// ended yet, or has ended with all of them. That lease is Uncertain only if all that have not ended are.
func (t *Table) At(a netip.Addr, bits uint8, now Instant) (Lease, bool) {
	if a.Is6() {
		return t.over(a, bits, now)
	}
	record := t.leases.get(a)
	return read(record), record != ""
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

// blocked returns the last address of a lease that overlaps a unit and keeps it from others at now. It is
// false if there is none, or if the unit has a lease itself, of which the sets of the table tell.
func (t *Table) blocked(a netip.Addr, bits uint8, now Instant) (last netip.Addr, yes bool) {
	for l := range t.leases.overlapping(a, bits) {
		if l.FreeFrom() > now && (l.Addr != a || l.Bits != bits) {
			return LastOf(l.Addr, l.Bits), true
		}
	}
	return netip.Addr{}, false
}

// makeRoom forgets the leases that l overlaps, but for the one in whose place it comes.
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

// pastMost is how many leases of IPv6 are remembered after others could have had what they are of. There are
// more addresses than leases that a table can hold: clients that are always new would fill it for ever.
const pastMost = 262_144

// remember notes that the lease of IPv6 at a is past, and others could have had it from then on. Of too many
// that one is forgotten that ended first, which depends on nothing but the leases: so all replicas forget the
// same one.
func (t *Table) remember(free Instant, a netip.Addr) {
	t.past.add(uint64(free), a)
	for t.past.len() > t.pastMost {
		_, first, _ := t.past.first()
		t.Delete(first)
	}
}
