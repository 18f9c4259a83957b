package lease

// A /64 has more addresses than a table can store. So an address pool has at most 262,144 leases by default
// ("limit"). The table also remembers at most 262,144 expired IPv6 leases in total, and forgets the oldest
// first. Released leases count towards the limit even with early-reuse, because they stay in the table until
// their bookings end.
//
// The search for an address starts at a position that is derived from the client's key and a secret of the
// cluster. A restore from a backup changes this secret, so a forgotten client then gets another address.
//
// Used addresses are in a radix tree that omits levels with a single branch. It counts exactly, and readers
// can share it like the tree for IPv4. With fixed regions in a B-tree, counting a /64 would visit one region
// per lease, or need totals that are wrong for partial ranges.

// region records which of 2^width consecutive IPv6 units are in which sets. It is the IPv6 counterpart of
// block, and finds a free unit in the same way. Because the space is huge and sparsely used, a region can
// begin anywhere, and levels with only one region are omitted.
//
// Addresses are chosen to be unguessable, so most are alone in their group of 256. Such a unit is a region of
// width 0 with no room for others. A thousand scattered addresses in a /64 therefore take little more than a
// thousand small allocations, and consecutive prefixes take as little memory as IPv4 addresses.
type region[T tallies] struct {
	first          unit
	width          uint8
	is             membership // of a single unit
	owner          *owner     // nil: no owner
	*regionNode[T]            // nil: a single unit
}

// regionNode holds the sets and children of a region that is larger than a single unit.
type regionNode[T tallies] struct {
	sets     T
	children *[fanout]*region[T] // nil: a leaf of 256 units. A child covers at most a sixteenth of the region.
}

// regionRoots holds the root region for each length of units. Lengths are as in Lease.Bits.
type regionRoots[T tallies] map[uint8]*region[T]

// set puts a unit into exactly the sets in is, on behalf of who. See block.set.
func (g regionRoots[T]) set(u unit, bits uint8, is membership, who *owner) {
	if r, _ := g[bits].set(u, is, who); r != nil {
		g[bits] = r
	} else {
		delete(g, bits)
	}
}

// last returns the last unit of r.
func (r *region[T]) last() unit { return r.first.or(ones(uint(r.width))) }

// has reports whether u lies in r.
func (r *region[T]) has(u unit) bool {
	high, low := u.high^r.first.high, u.low^r.first.low
	if r.width < 64 {
		return high == 0 && low>>r.width == 0
	}
	return high>>(r.width-64) == 0
}

// taken returns how many units of r are in a set.
func (r *region[T]) taken(set int) uint32 {
	switch {
	case r == nil:
		return 0
	case r.regionNode == nil:
		return uint32(r.is >> set & 1)
	}
	return r.sets[set].taken
}

// set is block.set for a region. It returns the region that covers r and u, or nil if that region is empty.
func (r *region[T]) set(u unit, is membership, who *owner) (_ *region[T], changed membership) {
	switch {
	case is == 0 && (r == nil || !r.has(u)):
		return r, 0
	case r == nil:
		return &region[T]{first: u, is: is, owner: who}, is
	case !r.has(u):
		r = r.above(u, who)
	case who == nil || r.owner != who:
		r = r.copy(who)
	}
	if r.regionNode == nil {
		if changed = r.is ^ is; is == 0 {
			return nil, changed
		}
		r.is = is
		return r, changed
	}
	octet := uint8(u.low)
	if r.children == nil {
		changed = r.membership(octet) ^ is
	} else {
		i := u.child(uint(r.width) - fanoutBits)
		r.children[i], changed = r.children[i].set(u, is, who)
	}
	for i := range len(r.sets) {
		if !changed.in(i) {
			continue
		}
		t := &r.sets[i]
		if is.in(i) {
			t.taken++
			if r.children == nil || !r.leaves(i, octet) {
				t.free.remove(octet)
			}
		} else {
			t.taken--
			t.free.Add(octet)
		}
	}
	if is == 0 {
		return r.folded(), changed
	}
	return r, changed
}

// newRegion returns a region of 256 or more units around u, in one allocation.
func newRegion[T tallies](u unit, width uint, who *owner) *region[T] {
	var r *region[T]
	if width > leafBits {
		all := new(struct {
			region[T]
			own regionNode[T]
			at  [fanout]*region[T]
		})
		r, all.regionNode, all.own.children = &all.region, &all.own, &all.at
	} else {
		all := new(struct {
			region[T]
			own regionNode[T]
		})
		r, all.regionNode = &all.region, &all.own
	}
	r.first, r.width, r.owner = u.base(width), uint8(width), who
	for i := range len(r.sets) {
		r.sets[i].free = AllBuckets()
	}
	return r
}

// above returns the smallest region that covers both r and u, which is not in r.
func (r *region[T]) above(u unit, who *owner) *region[T] {
	width := uint(leafBits)
	if r.regionNode != nil {
		width = uint(r.width) + fanoutBits
	}
	for u.base(width) != r.first.base(width) {
		width += fanoutBits
	}
	out := newRegion[T](u, width, who)
	if out.children != nil {
		out.children[r.first.child(width-fanoutBits)] = r
	}
	for i := range len(out.sets) {
		t := &out.sets[i]
		if t.taken = r.taken(i); out.children == nil && r.is.in(i) {
			t.free.remove(uint8(r.first.low))
		}
	}
	return out
}

// folded returns the region that replaces r after a removal: nil, its only child, or r itself.
func (r *region[T]) folded() *region[T] {
	if r.taken(0) == 0 {
		return nil
	}
	if r.children == nil {
		return r
	}
	var only *region[T]
	for _, k := range r.children {
		if k != nil && only != nil {
			return r
		}
		if k != nil {
			only = k
		}
	}
	return only
}

// copy returns a shallow copy of r that who owns.
func (r *region[T]) copy(who *owner) *region[T] {
	if r.regionNode == nil {
		c := *r
		c.owner = who
		return &c
	}
	c := newRegion[T](r.first, uint(r.width), who)
	if c.sets = r.sets; r.children != nil {
		*c.children = *r.children
	}
	return c
}

// membership returns the sets that a unit of r, which has room and no children, is in.
func (r *region[T]) membership(octet uint8) (m membership) {
	for i := range len(r.sets) {
		if !r.sets[i].free.Has(octet) {
			m |= 1 << i
		}
	}
	return m
}

// leaves reports whether octet is missing from a set somewhere below r, which has children.
func (r *region[T]) leaves(set int, octet uint8) bool {
	for _, k := range r.children {
		if k == nil || k.width < r.width-fanoutBits || k.sets[set].free.Has(octet) {
			return true
		}
	}
	return false
}

// in reports whether u is in a set.
func (r *region[T]) in(set int, u unit) bool {
	for r != nil && r.has(u) {
		switch {
		case r.regionNode == nil:
			return r.is.in(set)
		case r.children == nil:
			return !r.sets[set].free.Has(uint8(u.low))
		}
		r = r.children[u.child(uint(r.width)-fanoutBits)]
	}
	return false
}

// within returns how many units from lo to hi, both included, are in a set.
func (r *region[T]) within(set int, lo, hi unit) (n uint64) {
	switch {
	case r == nil || hi.compare(lo) < 0 || r.last().compare(lo) < 0 || hi.compare(r.first) < 0:
		return 0
	case lo.compare(r.first) <= 0 && r.last().compare(hi) <= 0:
		return uint64(r.taken(set))
	case r.children == nil:
		from, to := 0, Buckets
		if r.first.compare(lo) < 0 {
			from = int(uint8(lo.low))
		}
		if hi.compare(r.last()) < 0 {
			to = int(uint8(hi.low)) + 1
		}
		t := &r.sets[set]
		return uint64(t.rank(to) - t.rank(from))
	}
	from, to, width := uint64(0), uint64(fanout-1), uint(r.width)-fanoutBits
	if r.first.compare(lo) < 0 {
		from = lo.child(width)
	}
	if hi.compare(r.last()) < 0 {
		to = hi.child(width)
	}
	for _, k := range r.children[from : to+1] {
		n += k.within(set, lo, hi)
	}
	return n
}

// unitSpan is the 2^width units starting at first, limited to the range from lo to hi, inclusive.
type unitSpan struct {
	width         uint
	first, lo, hi unit
}

// of returns the part of r that is in child, a child of s. r lies within s or has the same size.
func (r *region[T]) of(s, child *unitSpan) *region[T] {
	switch {
	case r == nil:
		return nil
	case uint(r.width) == s.width:
		return r.children[child.first.child(child.width)]
	case r.first.base(child.width) == child.first:
		return r
	}
	return nil
}

// wholeBits is the width of a stretch that covers all units of any length.
const wholeBits = addressLength

// nextUnit returns the first unit from lo to hi, both included, that is neither in a set of r nor in beside,
// and whose bucket is in buckets.
func nextUnit[T tallies](r *region[T], set int, beside *region[[1]tally], lo, hi unit, buckets *BucketSet,
) (unit, bool) {
	if lo.compare(hi) > 0 {
		return unit{}, false
	}
	if r.leavesAlone(lo) && beside.leavesAlone(lo) { // Nearly always true for addresses, which are sparse.
		end := lo.or(ones(leafBits))
		if hi.compare(end) < 0 {
			end = hi
		}
		if u, ok := firstUnit(lo, end, buckets); ok {
			return u, true
		}
	}
	return nextIn(r, set, beside, unitSpan{width: wholeBits, lo: lo, hi: hi}, buckets)
}

// leavesAlone reports whether r contains none of the 256 units around u.
func (r *region[T]) leavesAlone(u unit) bool {
	for r != nil && r.has(u) {
		if r.regionNode == nil || r.children == nil {
			return false
		}
		r = r.children[u.child(uint(r.width)-fanoutBits)]
	}
	return r == nil || r.first.base(leafBits) != u.base(leafBits)
}

// nextIn is nextUnit for the parts of r and c in s. Like block.nextOf, it descends both trees together.
func nextIn[T tallies](r *region[T], set int, c *region[[1]tally], s unitSpan, buckets *BucketSet,
) (unit, bool) {
	if s.lo.compare(s.first) < 0 {
		s.lo = s.first
	}
	if last := s.first.or(ones(s.width)); last.compare(s.hi) < 0 {
		s.hi = last
	}
	if s.hi.compare(s.lo) < 0 {
		return unit{}, false
	}
	if r == nil && c == nil {
		return firstUnit(s.lo, s.hi, buckets)
	}
	free := *buckets
	r.leaveFree(set, &s, &free)
	c.leaveFree(0, &s, &free)
	if free == (BucketSet{}) {
		return unit{}, false
	}
	if s.width == leafBits {
		return firstUnit(s.lo, s.hi, &free)
	}
	child := unitSpan{width: s.width - fanoutBits, lo: s.lo, hi: s.hi}
	for i, last := s.lo.child(child.width), s.hi.child(child.width); i <= last; i++ {
		child.first = s.first.or(unit{low: i}.left(child.width))
		if u, ok := nextIn(r.of(&s, &child), set, c.of(&s, &child), child, buckets); ok {
			return u, true
		}
	}
	return unit{}, false
}

// leaveFree removes from free each bucket whose units in s are all in a set of r.
func (r *region[T]) leaveFree(set int, s *unitSpan, free *BucketSet) {
	switch {
	case r == nil:
	case r.regionNode == nil:
		if s.width == leafBits && r.is.in(set) {
			free.remove(uint8(r.first.low))
		}
	case uint(r.width) == s.width:
		*free = free.and(&r.sets[set].free)
	}
}

// firstUnit returns the first unit from lo to hi whose bucket is in buckets.
func firstUnit(lo, hi unit, buckets *BucketSet) (unit, bool) {
	u := lo.base(leafBits)
	octet, ok := buckets.from(int(lo.low & 0xff))
	if !ok {
		octet, ok = buckets.from(0)
		if !ok || u == hi.base(leafBits) {
			return unit{}, false
		}
		u = u.plus(Buckets)
	}
	u.low |= uint64(octet)
	return u, u.compare(hi) <= 0
}
