package lease

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/fnv"
	"net/netip"
	"sort"
)

// FreeQuery describes a search for a free address.
type FreeQuery struct {
	// Ranges are the ranges to search. They are ascending, disjoint and of one address family.
	Ranges []Range
	// Bits is the length of the wanted prefix, or 0 for an address. For a prefix, Ranges contain whole prefixes,
	// and the search returns the first address of a prefix.
	Bits uint8
	// Start is the address at which the search begins. The search wraps around after the last range. The zero
	// Addr is the beginning of the first range.
	Start netip.Addr
	// Buckets are the buckets to search.
	Buckets BucketSet
	// Early allows a released address before its booking has ended.
	Early bool
	// ByPosition takes the first free IPv4 address from Start on, whether or not it was ever leased.
	ByPosition bool
	// Beside is a set of addresses to skip, of any size. It may be nil.
	Beside *Space
	// Reserved is the set of reserved addresses, which are skipped like those in Beside. It may be nil.
	Reserved *Space
	// Taken reports whether an address must also be skipped. It should reject few addresses, because each costs
	// another search. It may be nil.
	Taken func(netip.Addr) bool
	// Now is the time at which the address must be free.
	Now Instant
}

// sampleSize is the number of reusable addresses that are compared to find the least recently used.
const sampleSize = 8

// Free returns an address that matches w. The search is exact: the result is false only if there is none.
//
// It prefers an address that was never leased, and otherwise takes the least recently used of the next few
// reusable addresses, so that a returning client finds its address free (RFC 2131 §4.3.1). Ties go by
// address, starting at w.Start. Held addresses and those in w.Beside are skipped a block at a time. Each
// address that w.Taken rejects costs O(log n) in the number of leases.
func (t *Table) Free(w FreeQuery) (netip.Addr, bool) {
	if len(w.Ranges) > 0 && w.Ranges[0].First.Is6() {
		return t.freeUnit(&w)
	}
	rest := held
	if w.Early {
		rest = kept
	}
	skipped := known
	if w.ByPosition {
		skipped = rest
	}
	if a, ok := t.first(skipped, &w, nil); ok {
		return a, true
	}
	best := lruSample{table: t}
	t.first(rest, &w, best.full)
	if best.seen > 0 {
		return best.lease.Addr, true
	}
	return t.leftBehind(&w)
}

// lruSample finds the least recently used of a few reusable leases.
type lruSample struct {
	table *Table
	seen  int
	lease Lease // the least recently used so far
}

// full adds the lease of a to the sample, and reports whether the sample is complete.
func (s *lruSample) full(a netip.Addr) bool {
	if l, ok := s.table.Get(a); ok {
		if s.seen == 0 || l.Last < s.lease.Last {
			s.lease = l
		}
		s.seen++
	}
	return s.seen == sampleSize
}

// first returns the first address of w that is not in set and that accept accepts. A nil accept accepts every
// address.
func (t *Table) first(set int, w *FreeQuery, accept func(netip.Addr) bool) (netip.Addr, bool) {
	for lo, hi := range w.segments {
		for ; ; lo++ {
			n, ok := t.next(set, lo, hi, w)
			if !ok {
				break
			}
			a := address(n)
			if (w.Taken == nil || !w.Taken(a)) && (accept == nil || accept(a)) {
				return a, true
			}
			if lo = n; lo == hi {
				break
			}
		}
	}
	return netip.Addr{}, false
}

// next returns the first address from lo to hi, inclusive, that is neither in set nor skipped by w.
func (t *Table) next(set int, lo, hi uint32, w *FreeQuery) (uint32, bool) {
	all := AllBuckets()
	for {
		n, ok := blocksOf(&t.leases).next(set, lo, hi, &w.Buckets, w.Beside)
		if !ok || w.Reserved == nil {
			return n, ok
		}
		if lo, ok = blocksIn(w.Reserved).next(0, n, hi, &all, nil); !ok || lo == n {
			return n, ok
		}
	}
}

// leftBehind is Free for the addresses that Advance has not reached yet. Such addresses exist only after a
// jump of the clock.
func (t *Table) leftBehind(w *FreeQuery) (netip.Addr, bool) {
	for a := range t.due.until(uint64(w.Now), false) {
		if w.has(a) && !w.Beside.Has(a) && !w.Reserved.Has(a) && (w.Taken == nil || !w.Taken(a)) {
			return a, true
		}
	}
	return netip.Addr{}, false
}

func (w *FreeQuery) has(a netip.Addr) bool {
	i := sort.Search(len(w.Ranges), func(i int) bool { return w.Ranges[i].Last.Compare(a) >= 0 })
	return i < len(w.Ranges) && w.Ranges[i].Contains(a) && w.Buckets.Has(AddrBucket(a))
}

// segments calls yield with the first and the last address of each range of w in the order of the search:
// from Start to the end, then from the beginning to Start.
func (w *FreeQuery) segments(yield func(lo, hi uint32) bool) {
	start, _ := number(w.Start)
	for _, r := range w.Ranges {
		lo, ok := number(r.First)
		hi, ok2 := number(r.Last)
		if lo = max(lo, start); ok && ok2 && lo <= hi && !yield(lo, hi) {
			return
		}
	}
	for _, r := range w.Ranges {
		lo, ok := number(r.First)
		hi, ok2 := number(r.Last)
		if start == 0 || ok && lo >= start {
			return
		}
		if hi = min(hi, start-1); ok && ok2 && lo <= hi && !yield(lo, hi) {
			return
		}
	}
}

// SpreadStart returns the address in ranges at which the search for client k begins. It depends only on the
// client, so that nodes that serve two clients at the same time seldom choose the same address.
func SpreadStart(k Key, ranges []Range) netip.Addr {
	if len(ranges) == 0 {
		return netip.Addr{}
	}
	lo, ok := number(ranges[0].First)
	hi, ok2 := number(ranges[len(ranges)-1].Last)
	if !ok || !ok2 || lo > hi {
		return netip.Addr{}
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(k)) // never fails
	return address(lo + uint32(h.Sum64()%(uint64(hi-lo)+1)))
}

// blockedMost is the maximum number of leases of other lengths that a search skips. If a pool is full of
// prefixes of an old length, the search gives up, because it runs in Apply, for which all nodes wait.
const blockedMost = 256

// unitSearch is a search for a free IPv6 unit.
type unitSearch struct {
	*FreeQuery
	blocked int // number of leases of other lengths skipped so far
}

// freeUnit is Free for IPv6. The order is the same.
func (t *Table) freeUnit(w *FreeQuery) (netip.Addr, bool) {
	s := unitSearch{FreeQuery: w}
	if a, ok := t.firstUnit(known, &s, nil); ok || s.blocked > blockedMost {
		return a, ok
	}
	rest := held
	if w.Early {
		rest = kept
	}
	best := lruSample{table: t}
	t.firstUnit(rest, &s, best.full)
	if best.seen > 0 {
		return best.lease.Addr, true
	}
	for a := range t.due.until(uint64(w.Now), true) {
		taken := w.Beside.HasPrefix(a, w.Bits) || w.Reserved.HasPrefix(a, w.Bits) || w.Taken != nil && w.Taken(a)
		if w.hasUnit(a) && !taken {
			if l, _ := t.Get(a); l.Bits == w.Bits {
				return a, true
			}
		}
	}
	return netip.Addr{}, false
}

// firstUnit is first for IPv6. A unit that is blocked by a lease of another length is in no set, so the
// search checks for such a lease and continues after it.
func (t *Table) firstUnit(set int, s *unitSearch, accept func(netip.Addr) bool) (netip.Addr, bool) {
	for lo, hi := range s.stretches {
		for u, more := lo, true; more && u.compare(hi) <= 0; u, more = u.next() {
			var ok bool
			if u, ok = t.nextUnit(set, u, hi, s); !ok {
				break
			}
			a := u.addr(s.Bits)
			if last, yes := t.blocked(a, s.Bits, s.Now); yes {
				if s.blocked++; s.blocked > blockedMost {
					return netip.Addr{}, false
				}
				u = unitOf(last, s.Bits)
			} else if (s.Taken == nil || !s.Taken(a)) && (accept == nil || accept(a)) {
				return a, true
			}
		}
	}
	return netip.Addr{}, false
}

// nextUnit is next for IPv6.
func (t *Table) nextUnit(set int, lo, hi unit, s *unitSearch) (unit, bool) {
	all, reserved := AllBuckets(), regionsIn(s.Reserved, s.Bits)
	for {
		u, ok := nextUnit(regionsOf(t)[s.Bits], set, regionsIn(s.Beside, s.Bits), lo, hi, &s.Buckets)
		if !ok || reserved == nil {
			return u, ok
		}
		if lo, ok = nextUnit(reserved, 0, nil, u, hi, &all); !ok || lo == u {
			return u, ok
		}
	}
}

func (w *FreeQuery) hasUnit(a netip.Addr) bool {
	for _, r := range w.Ranges {
		if r.Contains(a) {
			return w.Buckets.Has(bucketOf(a, w.Bits))
		}
	}
	return false
}

// stretches is segments for IPv6.
func (w *FreeQuery) stretches(yield func(lo, hi unit) bool) {
	var start unit
	if w.Start.Is6() {
		start = unitOf(w.Start, w.Bits)
	}
	for _, r := range w.Ranges {
		lo, hi := unitOf(r.First, w.Bits), unitOf(r.Last, w.Bits)
		if lo.compare(start) < 0 {
			lo = start
		}
		if lo.compare(hi) <= 0 && !yield(lo, hi) {
			return
		}
	}
	last, more := start.previous()
	for _, r := range w.Ranges {
		lo, hi := unitOf(r.First, w.Bits), unitOf(r.Last, w.Bits)
		if !more || last.compare(lo) < 0 {
			return
		}
		if last.compare(hi) < 0 {
			hi = last
		}
		if !yield(lo, hi) {
			return
		}
	}
}

// HiddenStart is SpreadStart for IPv6, in a pool of addresses or of prefixes of length bits. The start is
// derived from a secret, so that outsiders cannot guess which addresses of a network are in use, or which
// address a client has in another network (RFC 7943). A client whose lease was forgotten gets the same start.
func HiddenStart(secret *[32]byte, k Key, pool Range, bits uint8) netip.Addr {
	var room [256]byte
	first := pool.First.As16()
	sum := hmac256(secret, append(append(append(room[:0], first[:]...), bits), k...))
	lo, hi := unitOf(pool.First, bits), unitOf(pool.Last, bits)
	return lo.plus(binary.BigEndian.Uint64(sum[:]) % lo.until(hi)).addr(bits)
}

// hmac256 returns the HMAC-SHA256 of a message (RFC 2104 §2). It avoids the nine allocations per call of the
// standard library's version.
func hmac256(secret *[32]byte, message []byte) [sha256.Size]byte {
	var room [sha256.BlockSize + 256]byte
	pad := func(with byte) []byte {
		for i := range sha256.BlockSize {
			room[i] = with
		}
		for i, b := range secret {
			room[i] ^= b
		}
		return room[:sha256.BlockSize]
	}
	inner := sha256.Sum256(append(pad(0x36), message...))
	return sha256.Sum256(append(pad(0x5c), inner[:]...))
}
