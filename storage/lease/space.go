package lease

import (
	"net/netip"
	"slices"
)

// Space is a set of addresses and delegated prefixes that a search must skip. With and Without return a new
// Space that shares most of its memory with the unchanged original, so concurrent reads are safe. A nil Space
// is empty. A prefix in a Space does not include the addresses or longer prefixes within it.
type Space struct {
	four any // see blocksIn
	six  []layer
}

// layer holds a Space's IPv6 units of one length.
type layer struct {
	bits uint8
	root any // see regionsIn
}

// Ledger is a mutable Space that copies only the parts that a reader may be using. It keeps empty IPv4
// blocks, about 100 bytes per 256 addresses, because they are likely to be used again.
type Ledger struct {
	now     Space
	owner   *owner
	readers int
	lent    bool // at least one reader has the current content
}

// Set adds a to l if in is set, and removes it otherwise.
func (l *Ledger) Set(a netip.Addr, in bool) { l.SetPrefix(a, 0, in) }

// SetPrefix is Set for the prefix of that length that begins at a; for a itself if bits is 0.
func (l *Ledger) SetPrefix(a netip.Addr, bits uint8, in bool) {
	if l.now.HasPrefix(a, bits) == in {
		return
	}
	if l.lent || l.owner == nil {
		l.lent, l.owner = false, &owner{keeps: true}
		l.now.six = slices.Clone(l.now.six)
	}
	l.now.set(a, bits, in, l.owner)
}

// Now returns the content of l, which is valid until l is changed.
func (l *Ledger) Now() *Space { return &l.now }

// Lend returns the current content of l, which is valid until the caller calls GiveBack.
func (l *Ledger) Lend() *Space {
	l.lent = true
	l.readers++
	now := l.now
	return &now
}

// GiveBack ends one reader's use of the result of Lend. A missing call only causes extra copies.
func (l *Ledger) GiveBack() {
	l.readers--
	l.lent = l.lent && l.readers > 0
}

// Copy returns an independent Ledger with the current content of l.
func (l *Ledger) Copy() Ledger {
	l.owner = nil // Neither Ledger owns the shared blocks.
	return Ledger{now: l.now}
}

// With returns s with a added.
func (s *Space) With(a netip.Addr) *Space { return s.put(a, 0, true) }

// Without returns s without a.
func (s *Space) Without(a netip.Addr) *Space { return s.put(a, 0, false) }

// WithPrefix returns s with the prefix a/bits added.
func (s *Space) WithPrefix(a netip.Addr, bits uint8) *Space { return s.put(a, bits, true) }

// WithoutPrefix returns s without the prefix a/bits.
func (s *Space) WithoutPrefix(a netip.Addr, bits uint8) *Space { return s.put(a, bits, false) }

func (s *Space) put(a netip.Addr, bits uint8, in bool) *Space {
	if !a.IsValid() || s.HasPrefix(a, bits) == in {
		return s
	}
	out := Space{}
	if s != nil {
		out = *s
	}
	if a.Is6() {
		out.six = slices.Clone(out.six)
	}
	out.set(a, bits, in, nil)
	return &out
}

// set is put for a Space whose slice of layers is not shared. It changes in place the blocks that who owns.
func (s *Space) set(a netip.Addr, bits uint8, in bool, who *owner) {
	is := membership(0)
	if in {
		is = 1
	}
	if n, ok := number(a); ok {
		s.four, _ = blocksIn(s).set(addressBits, n, is, who)
		return
	}
	i := slices.IndexFunc(s.six, func(l layer) bool { return l.bits == bits })
	if i < 0 {
		i, s.six = len(s.six), append(s.six, layer{bits: bits})
	}
	s.six[i].root, _ = regionsIn(s, bits).set(unitOf(a, bits), is, who)
}

// Has reports whether a is in s.
func (s *Space) Has(a netip.Addr) bool {
	if n, ok := number(a); ok {
		return blocksIn(s).has(0, n)
	}
	return s.HasPrefix(a, 0)
}

// HasPrefix reports whether the prefix of that length that begins at a is in s; a itself if bits is 0.
func (s *Space) HasPrefix(a netip.Addr, bits uint8) bool {
	if n, ok := number(a); ok {
		return blocksIn(s).has(0, n)
	}
	return a.IsValid() && regionsIn(s, bits).in(0, unitOf(a, bits))
}

// Range is all addresses from First to Last, both included and of one family.
type Range struct{ First, Last netip.Addr }

// Size returns the number of addresses in r or, if bits is not 0, of prefixes of that length. It saturates at
// the maximum uint64.
func (r Range) Size(bits uint8) uint64 {
	lo, ok := number(r.First)
	hi, ok2 := number(r.Last)
	if ok && ok2 {
		return uint64(hi-lo) + 1
	}
	return unitOf(r.First, bits).until(unitOf(r.Last, bits))
}

// Within returns how many IPv4 addresses of r are in s.
func (s *Space) Within(r Range) uint64 {
	lo, ok := number(r.First)
	hi, ok2 := number(r.Last)
	if !ok || !ok2 {
		return 0
	}
	return blocksIn(s).within(0, lo, hi)
}

// Cut returns the parts of the IPv6 range r that are outside holes, in ascending order. The parts consist of
// whole prefixes of length bits, or of addresses if bits is 0, so a hole removes every prefix that it
// overlaps. Cut sorts holes in place.
func (r Range) Cut(holes []Range, bits uint8) (out []Range) {
	slices.SortFunc(holes, func(a, b Range) int { return a.First.Compare(b.First) })
	next, last := unitOf(r.First, bits), unitOf(r.Last, bits)
	part := func(from, to unit) {
		out = append(out, Range{from.addr(bits), LastOf(to.addr(bits), bits)})
	}
	for _, h := range holes {
		if !h.First.Is6() || h.Last.Less(r.First) || r.Last.Less(h.First) {
			continue
		}
		first, end := unitOf(h.First, bits), unitOf(h.Last, bits)
		if next.compare(first) < 0 {
			before, _ := first.previous()
			part(next, before)
		}
		if next.compare(end) <= 0 {
			var more bool
			if next, more = end.next(); !more {
				return out
			}
		}
	}
	if next.compare(last) <= 0 {
		part(next, last)
	}
	return out
}

// Contains reports whether a lies in r.
func (r Range) Contains(a netip.Addr) bool {
	return a.BitLen() == r.First.BitLen() && r.First.Compare(a) <= 0 && a.Compare(r.Last) <= 0
}
