package lease

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"
)

// block is a node of a tree that records which IPv4 addresses are in which sets. A leaf (no children)
// covers 256 addresses, and each level above covers 16 times as many. Every block records which last octets
// are missing from a set somewhere below it, so one descent along each end of a range finds the first
// address of given buckets that is not in the set. An address without a block is in no set, so the tree
// grows with the address space in use and does not depend on the configuration.
//
// An address that is in any set is also in the first set. IPv6 uses regions instead of blocks.
type block[T tallies] struct {
	sets     T
	owner    *owner // nil: no owner
	children *[fanout]*block[T]
	// records holds, in a leaf, the encoded leases of the addresses in the first set, in ascending order. See
	// the type records.
	records []stored
}

// tallies are the sets of a Space or of a Table.
type tallies interface{ [1]tally | [sets]tally }

// tally is a block's summary of one set.
type tally struct {
	free  BucketSet // last octets that are missing from the set somewhere below
	taken uint32    // number of addresses in the set
}

// membership is a bit mask of the sets that an address is in.
type membership uint8

func (m membership) in(set int) bool { return m>>set&1 != 0 }

// owner identifies who may change a block in place. Anyone else copies the block first, and owns the copy.
// Owners are compared by pointer.
type owner struct {
	keeps bool // empty blocks are kept
}

const (
	fanout      = 16
	fanoutBits  = 4
	leafBits    = 8
	addressBits = 32
)

// number returns an IPv4 address as a number.
func number(a netip.Addr) (uint32, bool) {
	if !a.Is4() {
		return 0, false
	}
	b := a.As4()
	return binary.BigEndian.Uint32(b[:]), true
}

// address returns the IPv4 address of a number.
func address(n uint32) netip.Addr {
	var b [4]byte
	binary.BigEndian.PutUint32(b[:], n)
	return netip.AddrFrom4(b)
}

// set puts address n of b, a block of 2^width addresses, into exactly the sets in is. It returns the updated
// block, in which who owns every changed block, and the sets that changed. An empty block becomes nil unless
// who keeps empty blocks.
func (b *block[T]) set(width uint, n uint32, is membership, who *owner) (_ *block[T], changed membership) {
	switch {
	case b == nil && is == 0:
		return nil, 0
	case b == nil:
		b = newBlock[T](width, who)
	case who == nil || b.owner != who:
		b = b.copy(who)
	}
	octet := uint8(n)
	if b.children == nil {
		changed = b.membership(octet) ^ is
	} else {
		width -= fanoutBits
		i := n >> width & (fanout - 1)
		b.children[i], changed = b.children[i].set(width, n, is, who)
	}
	for i := range len(b.sets) {
		if !changed.in(i) {
			continue
		}
		t := &b.sets[i]
		if is.in(i) {
			t.taken++
			if b.children == nil || !b.leaves(i, octet) {
				t.free.remove(octet)
			}
		} else {
			t.taken--
			t.free.Add(octet)
		}
	}
	if b.sets[0].taken == 0 && (who == nil || !who.keeps) {
		return nil, changed
	}
	return b, changed
}

func newBlock[T tallies](width uint, who *owner) *block[T] {
	var b *block[T]
	if width > leafBits {
		p := new(parent[T])
		b, p.children = &p.block, &p.room
	} else {
		b = new(block[T])
	}
	b.owner = who
	for i := range len(b.sets) {
		b.sets[i].free = AllBuckets()
	}
	return b
}

// parent is a block and the array of its children in one allocation.
type parent[T tallies] struct {
	block[T]
	room [fanout]*block[T]
}

// copy returns a shallow copy of b that who owns. It has its own array of children, but shares the children.
func (b *block[T]) copy(who *owner) *block[T] {
	if b.children != nil {
		c := &parent[T]{*b, *b.children}
		c.owner, c.children = who, &c.room
		return &c.block
	}
	c := *b
	c.owner, c.records = who, slices.Clone(b.records)
	return &c
}

// membership returns the sets that an address of the leaf b is in.
func (b *block[T]) membership(octet uint8) (m membership) {
	for i := range len(b.sets) {
		if !b.sets[i].free.Has(octet) {
			m |= 1 << i
		}
	}
	return m
}

// count returns how many addresses of b are in a set.
func (b *block[T]) count(set int) uint32 {
	if b == nil {
		return 0
	}
	return b.sets[set].taken
}

// leaves reports whether octet is missing from a set somewhere below b, which has children.
func (b *block[T]) leaves(set int, octet uint8) bool {
	for i := fanout - 1; i >= 0; i-- { // Networks usually fill from their low addresses.
		if k := b.children[i]; k == nil || k.sets[set].free.Has(octet) {
			return true
		}
	}
	return false
}

// leaf returns the block of 256 addresses that contains n, or nil if there is none. b is the root.
func (b *block[T]) leaf(n uint32) *block[T] {
	for width := uint(addressBits); b != nil && b.children != nil; {
		width -= fanoutBits
		b = b.children[n>>width&(fanout-1)]
	}
	return b
}

// has reports whether n is in a set. b is the root.
func (b *block[T]) has(set int, n uint32) bool {
	leaf := b.leaf(n)
	return leaf != nil && !leaf.sets[set].free.Has(uint8(n))
}

// rank returns the number of taken addresses whose last octet is below octet. 256 counts all of them.
func (t *tally) rank(octet int) int {
	free := 0
	for i := range octet >> 6 {
		free += bits.OnesCount64(t.free[i])
	}
	if octet < Buckets {
		free += bits.OnesCount64(t.free[octet>>6] & (1<<(octet&63) - 1))
	}
	return octet - free
}

// next returns the first address from lo to hi, both included, that is neither in a set of b nor in beside,
// and whose bucket is in buckets. b is the root.
func (b *block[T]) next(set int, lo, hi uint32, buckets *BucketSet, beside *Space) (uint32, bool) {
	if lo > hi {
		return 0, false
	}
	return b.nextOf(set, blocksIn(beside), span{addressBits, 0, uint64(lo), uint64(hi)}, buckets)
}

// span is the 2^width addresses starting at base, limited to the range from lo to hi, inclusive.
type span struct {
	width        uint
	base, lo, hi uint64
}

// cut clamps lo and hi to the block of s, and reports whether any address is left.
func (s span) cut() (span, bool) {
	s.lo, s.hi = max(s.lo, s.base), min(s.hi, s.base+1<<s.width-1)
	return s, s.lo <= s.hi
}

// child returns the part of s that is in child i of its block.
func (s span) child(i uint64) span {
	width := s.width - fanoutBits
	return span{width, s.base + i<<width, s.lo, s.hi}
}

// children returns the first and the last child that s overlaps.
func (s span) children() (first, last uint64) {
	width := s.width - fanoutBits
	return (s.lo - s.base) >> width, (s.hi - s.base) >> width
}

// nextOf is next for the blocks b and c of s. It descends both trees together, so a block that the two fill
// between them costs one step instead of one for each address that b leaves free.
func (b *block[T]) nextOf(set int, c *block[[1]tally], s span, buckets *BucketSet) (uint32, bool) {
	s, ok := s.cut()
	switch {
	case !ok:
		return 0, false
	case b == nil && c == nil:
		return firstOf(s.lo, s.hi, buckets)
	case b == nil:
		return c.nextOf(0, nil, s, buckets)
	}
	free := b.sets[set].free.and(buckets)
	if c != nil {
		free = free.and(&c.sets[0].free)
	}
	if free == (BucketSet{}) {
		return 0, false
	}
	if b.children == nil {
		octet, ok := free.from(int(s.lo & 0xff))
		if !ok || s.base+uint64(octet) > s.hi {
			return 0, false
		}
		return uint32(s.base) + uint32(octet), true
	}
	for i, last := s.children(); i <= last; i++ {
		if n, ok := b.children[i].nextOf(set, c.child(i), s.child(i), buckets); ok {
			return n, true
		}
	}
	return 0, false
}

// child returns child i of b, or nil if b is nil.
func (b *block[T]) child(i uint64) *block[T] {
	if b == nil {
		return nil
	}
	return b.children[i]
}

// firstOf returns the first number from lo to hi whose last octet is in buckets.
func firstOf(lo, hi uint64, buckets *BucketSet) (uint32, bool) {
	octet, ok := buckets.from(int(lo & 0xff))
	base := lo &^ 0xff
	if !ok {
		base += 1 << leafBits
		if octet, ok = buckets.from(0); !ok {
			return 0, false
		}
	}
	n := base + uint64(octet)
	if n > hi {
		return 0, false
	}
	return uint32(n), true
}

// within returns how many addresses from lo to hi, both included, are in a set. b is the root.
func (b *block[T]) within(set int, lo, hi uint32) uint64 {
	return b.withinOf(set, span{addressBits, 0, uint64(lo), uint64(hi)})
}

// withinBut is withinOf for the addresses that are not in c.
func (b *block[T]) withinBut(set int, c *block[[1]tally], s span) uint64 {
	s, ok := s.cut()
	switch {
	case b == nil || !ok:
		return 0
	case c.count(0) == 0:
		return b.withinOf(set, s)
	case b.children == nil:
		var n int
		for octet := s.lo - s.base; octet <= s.hi-s.base; octet = octet&^63 + 64 {
			from, to := octet&63, min(63, s.hi-s.base-octet&^63)
			word := ^b.sets[set].free[octet>>6] & c.sets[0].free[octet>>6]
			n += bits.OnesCount64(word << (63 - to) >> (63 - to) >> from)
		}
		return uint64(n)
	}
	var n uint64
	for i, last := s.children(); i <= last; i++ {
		n += b.children[i].withinBut(set, c.child(i), s.child(i))
	}
	return n
}

func (b *block[T]) withinOf(set int, s span) uint64 {
	s, ok := s.cut()
	switch {
	case b == nil || !ok:
		return 0
	case s.hi-s.lo == 1<<s.width-1:
		return uint64(b.sets[set].taken)
	case b.children == nil:
		t := &b.sets[set]
		return uint64(t.rank(int(s.hi-s.base)+1) - t.rank(int(s.lo-s.base)))
	}
	var n uint64
	for i, last := s.children(); i <= last; i++ {
		n += b.children[i].withinOf(set, s.child(i))
	}
	return n
}
