package lease

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"sort"

	"port67/storage/internal/tree"
)

// CountKey is the key under which leases are counted: a hash of the values that they share. It is a truncated
// SHA-256, so that collisions are hard to find.
type CountKey uint64

// NewCountKey returns the CountKey of parts. Each part is hashed together with its length.
func NewCountKey(parts ...string) CountKey {
	var scratch [256]byte
	b := scratch[:0]
	for _, p := range parts {
		b = appendText(b, p)
	}
	sum := sha256.Sum256(b)
	return CountKey(binary.BigEndian.Uint64(sum[:]))
}

// counts is the index for counting leases. It exists only while counting is enabled. It is derived from the
// leases and from the progress of CountMore, so replicas that agree on these have the same index.
//
// The entries of one CountKey are sorted by the end of their bookings. Entries of expired bookings are not
// removed, because counting begins after them.
type counts struct {
	of   func(l *Lease, to []CountKey) []CountKey // nil: counting is disabled
	four tree.Tree[countEntry[uint32]]            // by the number of the address
	six  tree.Tree[countEntry[unit]]
	// from is the progress of CountMore: exactly the leases below it are in the trees. whole is set when
	// CountMore has finished.
	from  netip.Addr
	whole bool
}

// countEntry is an entry for one address family. The families are separate because IPv6 addresses need more
// memory.
type countEntry[A any] struct {
	key    CountKey
	booked Instant
	addr   A
}

func newCountTree[A any](before func(a, b A) bool) tree.Tree[countEntry[A]] {
	less := func(e, o countEntry[A]) bool {
		switch {
		case e.key != o.key:
			return e.key < o.key
		case e.booked != o.booked:
			return e.booked < o.booked
		}
		return before(e.addr, o.addr)
	}
	return tree.New(less)
}

// CountBy sets the function by which leases are counted. of appends the CountKeys of a lease and must depend
// only on the lease; nil disables counting. same means that of gives the same keys as the previous function.
// Otherwise CountMore has to count the existing leases again.
func (t *Table) CountBy(of func(l *Lease, to []CountKey) []CountKey, same bool) {
	if same {
		t.counts.of = of
		return
	}
	t.counts = counts{of: of}
	if of != nil {
		t.counts.four = newCountTree(func(a, b uint32) bool { return a < b })
		t.counts.six = newCountTree(func(a, b unit) bool { return a.compare(b) < 0 })
	}
}

// CountMore counts up to limit more of the leases that existed before CountBy, so that no caller waits for
// all of them. Until it has finished, the result of Count can be too low.
func (t *Table) CountMore(limit int) {
	c := &t.counts
	if c.of == nil || c.whole {
		return
	}
	for l := range t.All(c.from) {
		if limit == 0 {
			c.from = l.Addr
			return
		}
		limit--
		c.add(&l)
	}
	c.from, c.whole = netip.Addr{}, true
}

// Uncounted reports whether CountMore has leases left to count.
func (t *Table) Uncounted() bool { return t.counts.of != nil && !t.counts.whole }

// Counted returns the progress of CountMore, for snapshots and digests.
func (t *Table) Counted() (from netip.Addr, whole bool) { return t.counts.from, t.counts.whole }

// SetCounted restores the progress of CountMore from the table of which this one is a copy.
func (t *Table) SetCounted(from netip.Addr, whole bool) { t.counts.from, t.counts.whole = from, whole }

// RecountBy is CountBy for a restored table. It counts at once all leases that the original had counted.
func (t *Table) RecountBy(of func(l *Lease, to []CountKey) []CountKey) {
	from, whole := t.Counted()
	t.CountBy(of, false)
	t.SetCounted(from, whole)
	if of == nil {
		return
	}
	for l := range t.All(netip.Addr{}) {
		if t.counts.has(l.Addr) {
			t.counts.add(&l)
		}
	}
}

// Count returns how many leases with that CountKey are booked beyond now, in O(log² n).
func (t *Table) Count(k CountKey, now Instant) uint64 {
	c := &t.counts
	if c.of == nil {
		return 0
	}
	return countBooked(c.four, k, now) + countBooked(c.six, k, now)
}

// countBooked returns how many entries with that CountKey are booked beyond now.
func countBooked[A any](t tree.Tree[countEntry[A]], k CountKey, now Instant) uint64 {
	first := rank(t, k, now+1)
	if k == ^CountKey(0) {
		return uint64(tree.Of(t).Len() - first)
	}
	return uint64(rank(t, k+1, 0) - first)
}

// rank returns the number of entries that sort before CountKey k with a booking that ends at booked.
func rank[A any](t tree.Tree[countEntry[A]], k CountKey, booked Instant) int {
	return sort.Search(tree.Of(t).Len(), func(i int) bool {
		at, _ := tree.Of(t).GetAt(i)
		return at.key > k || at.key == k && at.booked >= booked
	})
}

// has reports whether the lease of a, if there is one, is in the index.
func (c *counts) has(a netip.Addr) bool { return c.whole || a.Less(c.from) }

// add inserts the entries of l, and drop removes them.
func (c *counts) add(l *Lease) {
	var scratch [8]CountKey
	for _, k := range c.of(l, scratch[:0]) {
		if n, ok := number(l.Addr); ok {
			tree.Of(c.four).Set(countEntry[uint32]{k, l.Booked, n})
		} else {
			tree.Of(c.six).Set(countEntry[unit]{k, l.Booked, unitOf(l.Addr, 0)})
		}
	}
}

func (c *counts) drop(l *Lease) {
	var scratch [8]CountKey
	for _, k := range c.of(l, scratch[:0]) {
		if n, ok := number(l.Addr); ok {
			tree.Of(c.four).Delete(countEntry[uint32]{k, l.Booked, n})
		} else {
			tree.Of(c.six).Delete(countEntry[unit]{k, l.Booked, unitOf(l.Addr, 0)})
		}
	}
}

// put updates the index for l, which replaces old if had is set.
func (c *counts) put(old *Lease, had bool, l *Lease) {
	if c.of == nil || !c.has(l.Addr) {
		return // CountMore has not reached the lease yet.
	}
	if had {
		c.drop(old)
	}
	c.add(l)
}

// remove updates the index for the deleted lease l.
func (c *counts) remove(l *Lease) {
	if c.of != nil && c.has(l.Addr) {
		c.drop(l)
	}
}

// Usage counts the addresses of a range by their use.
type Usage struct {
	// Size is the number of addresses.
	Size uint64
	// Known have a current or past lease.
	Known uint64
	// Held cannot be given to another client now: booked, in the grace period, on offer or in quarantine.
	Held uint64
	// Bound are held and bound, including those in the grace period after their booking.
	Bound uint64
	// MadeUp are bound to randomized (locally administered) hardware addresses (W-011).
	MadeUp uint64
	// Released are held but were released. With early-reuse, other clients can get those that are not firm.
	Released uint64
	// Declined are held because they were found in use.
	Declined uint64
}

// Add returns the sum of u and o.
func (u Usage) Add(o Usage) Usage {
	return Usage{
		u.Size + o.Size, u.Known + o.Known, u.Held + o.Held, u.Bound + o.Bound, u.MadeUp + o.MadeUp,
		u.Released + o.Released, u.Declined + o.Declined,
	}
}

// Usage counts the addresses of r or, if bits is not 0, the prefixes of that length. It takes O(log n), plus
// one step per declined address. After a jump of the clock, addresses that Advance has not reached yet count
// as held. Prefixes of other lengths are not counted.
//
// IPv4 addresses in the set but are excluded.
func (t *Table) Usage(r Range, bits uint8, but *Space) Usage {
	if !r.First.IsValid() || r.First.BitLen() != r.Last.BitLen() || r.Last.Less(r.First) {
		return Usage{}
	}
	u := Usage{
		Size: r.Size(bits) - but.Within(r), Known: t.within(known, r, bits, but),
		Held: t.within(held, r, bits, but), Bound: t.within(bound, r, bits, but),
		MadeUp: t.within(madeUp, r, bits, but),
	}
	u.Released = u.Held - t.within(unreleased, r, bits, but)
	tree.Of(t.declined).Ascend(r.First, func(a netip.Addr) bool {
		if !r.Contains(a) {
			return false
		}
		if t.within(held, Range{a, a}, bits, but) > 0 { // Otherwise its quarantine is over.
			u.Declined++
		}
		return true
	})
	return u
}

// GivenBack returns how many held addresses of r other clients can get with early-reuse; see Usage.
func (t *Table) GivenBack(r Range, bits uint8, but *Space) uint64 {
	return t.within(held, r, bits, but) - t.within(kept, r, bits, but)
}

// Held returns how many addresses of r cannot be given to another client now, in O(log n); see Usage.
func (t *Table) Held(r Range, bits uint8, but *Space) uint64 { return t.within(held, r, bits, but) }

// HeldAnywhere returns, in constant time, the number of held addresses of one family or, if bits is not 0, of
// held prefixes of that length. It is an upper bound on Held for any range.
func (t *Table) HeldAnywhere(six bool, bits uint8) uint64 {
	if !six {
		return uint64(blocksOf(&t.leases).count(held))
	}
	return uint64(regionsOf(t)[bits].taken(held))
}

// within returns the number of addresses of r, or prefixes of that length, that are in a set. IPv4 addresses
// in the set but are excluded.
func (t *Table) within(set int, r Range, bits uint8, but *Space) uint64 {
	lo, ok := number(r.First)
	hi, ok2 := number(r.Last)
	if ok && ok2 && lo <= hi {
		return blocksOf(&t.leases).withinBut(set, blocksIn(but), span{addressBits, 0, uint64(lo), uint64(hi)})
	}
	if ok || ok2 || !r.First.IsValid() || !r.Last.IsValid() {
		return 0
	}
	return regionsOf(t)[bits].within(set, unitOf(r.First, bits), unitOf(r.Last, bits))
}
