package lease

import (
	"iter"
	"net/netip"
	"slices"

	"port67/storage/internal/tree"
)

// Identifies reports whether a hardware address can identify a machine. Devices that have none, or failed to
// read it, send all zeros or all ones.
func Identifies[T ~string | ~[]byte](hardware T) bool {
	for i := range len(hardware) {
		if hardware[i] != hardware[0] || hardware[0] != 0 && hardware[0] != 0xff {
			return true
		}
	}
	return false
}

// Machine is the identity under which a lease was granted.
type Machine struct {
	Client Key
	CHAddr string // raw octets; empty if unknown
}

// Machines is a list of machines, the most recent first. It is encoded as a string, so that a Lease stays
// comparable.
type Machines string

// machinesMax is the maximum length of Machines. It is enough for five clones that renew in turn.
const machinesMax = 4

// All returns the machines in order.
func (m Machines) All() iter.Seq[Machine] {
	return func(yield func(Machine) bool) {
		for p := (parser{rest: string(m)}); p.rest != ""; {
			if one := (Machine{Key(p.text()), p.text()}); p.err != nil || !yield(one) {
				return
			}
		}
	}
}

// With returns the list that begins with first, and continues with the other machines of m.
func (m Machines) With(first Machine) Machines {
	b, n := appendText(appendText(nil, first.Client), first.CHAddr), 1
	for one := range m.All() {
		if one != first && n < machinesMax {
			b, n = appendText(appendText(b, one.Client), one.CHAddr), n+1
		}
	}
	return Machines(b)
}

// WithoutCards returns the machines of m that have none of these hardware addresses.
func (m Machines) WithoutCards(cards ...string) Machines {
	var b []byte
	for one := range m.All() {
		if !slices.Contains(cards, one.CHAddr) {
			b = appendText(appendText(b, one.Client), one.CHAddr)
		}
	}
	return Machines(b)
}

// Machine returns the identity under which l was last granted.
func (l *Lease) Machine() Machine { return Machine{l.Client, l.CHAddr} }

// Rival returns the other machine that is known to use the address of l at now, if there is one.
func (l *Lease) Rival(now Instant) (Machine, bool) {
	if l.SharedUntil > now {
		for m := range l.Earlier.All() {
			return m, true
		}
	}
	return Machine{}, false
}

// SharedFrom returns the addresses from a on, ascending, whose leases have a SharedUntil and have not ended.
func (t *Table) SharedFrom(a netip.Addr) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		tree.Of(t.shared).Ascend(a, func(a netip.Addr) bool {
			l, _ := t.Get(a)
			return !t.sets(&l).in(held) || yield(a)
		})
	}
}
