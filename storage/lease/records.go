package lease

import (
	"iter"
	"net/netip"
	"slices"

	"port67/storage/internal/tree"
)

// records stores the leases by address, each in its canonical encoding. A lease is encoded once, and the same
// bytes are stored, digested and written to snapshots.
//
// Leased IPv4 addresses lie in ranges, so their leases are stored in blocks, which add 24 bytes per lease and
// record the sets of each address. IPv6 addresses are sparse, so their leases are stored in a B-tree.
type records struct {
	four  any    // see blocksOf
	owner *owner // replaced by each freeze
	six   tree.Tree[record6]
}

// The sets to which an address can belong.
const (
	known      = iota // has a current or past lease
	held              // other clients cannot get it: it becomes reusable after Table.moved
	kept              // held, and not GivenBack
	unreleased        // held, and not released by its client
	bound             // held, and Bound
	madeUp            // bound, to a randomized hardware address
	sets
)

// stored is a record with its signatures, which a search tests without accessing the record.
type stored struct {
	record    string
	signature Signature
}

// record6 is an IPv6 lease, keyed by its first address. The prefix length is stored next to the record, so
// that overlaps can be found without parsing the neighbouring records.
type record6 struct {
	at   unit
	bits uint8
	stored
}

func place6(a netip.Addr) record6 { return record6{at: unitOf(a, 0)} }

// last returns the last address that r covers.
func (r *record6) last() unit {
	if r.bits == 0 {
		return r.at
	}
	return r.at.or(ones(addressLength - length(r.bits)))
}

func newRecords() records {
	before := func(a, b record6) bool {
		return a.at.high < b.at.high || a.at.high == b.at.high && a.at.low < b.at.low
	}
	return records{owner: new(owner), six: tree.New(before)}
}

// freeze returns the current content of r in O(1). Later changes copy the parts that they modify.
func (r *records) freeze() records {
	frozen := records{four: r.four, six: tree.Copy(r.six)}
	r.owner = new(owner)
	return frozen
}

// len is not inlined, because the callers of Table.Len would then name a block (see roots.go).
//
//go:noinline
func (r *records) len() int { return int(blocksOf(r).count(known)) + tree.Of(r.six).Len() }

// get returns the record of a, empty if it has none.
func (r *records) get(a netip.Addr) string {
	n, ok := number(a)
	if !ok {
		if !a.IsValid() {
			return ""
		}
		found, _ := tree.Of(r.six).Get(place6(a))
		return found.record
	}
	leaf := blocksOf(r).leaf(n)
	if leaf == nil || leaf.sets[known].free.Has(uint8(n)) {
		return ""
	}
	return leaf.records[leaf.rank(uint8(n))].record
}

// rank returns the index of an address in the records of b.
func (b *block[T]) rank(octet uint8) int { return b.sets[known].rank(int(octet)) }

// move puts an address that has a lease into exactly the sets in is.
func (r *records) move(a netip.Addr, is membership) {
	if n, ok := number(a); ok {
		r.four, _ = blocksOf(r).set(addressBits, n, is, r.owner)
	}
}

// put stores s as the lease of a, or of the prefix a/bits, and returns the previous record or "". It
// puts an IPv4 address into the sets in is, which must include known.
func (r *records) put(a netip.Addr, bits uint8, s stored, is membership) (old string) {
	n, ok := number(a)
	if !ok {
		was, _ := tree.Of(r.six).Set(record6{unitOf(a, 0), bits, s})
		return was.record
	}
	r.move(a, is)
	leaf := blocksOf(r).leaf(n)
	i := leaf.rank(uint8(n))
	if len(leaf.records) < int(leaf.count(known)) {
		leaf.records = slices.Insert(leaf.records, i, s)
		return ""
	}
	old, leaf.records[i] = leaf.records[i].record, s
	return old
}

// remove deletes the record of a and returns it, or "" if there was none.
func (r *records) remove(a netip.Addr) (old string) {
	n, ok := number(a)
	if !ok {
		was, _ := tree.Of(r.six).Delete(place6(a))
		return was.record
	}
	if !blocksOf(r).has(known, n) {
		return ""
	}
	old = r.put(a, 0, stored{}, 1<<known) // This makes r the owner of the block.
	leaf := blocksOf(r).leaf(n)
	i := leaf.rank(uint8(n))
	leaf.records = slices.Delete(leaf.records, i, i+1)
	r.move(a, 0)
	return old
}

// overlapping returns the IPv6 leases that overlap address a or, if bits is not 0, the prefix a/bits, in
// ascending order. Leases do not overlap each other, so a lease that begins before a is the only result.
func (r *records) overlapping(a netip.Addr, bits uint8) iter.Seq[Lease] {
	return func(yield func(Lease) bool) {
		wanted := record6{at: unitOf(a, 0), bits: bits}
		last, more := wanted.last(), true
		tree.Of(r.six).Descend(wanted, func(x record6) bool {
			if x.last().compare(wanted.at) >= 0 {
				more = yield(read(x.record)) && x.at == wanted.at && x.bits != bits
			}
			return false
		})
		if !more || wanted.at == last {
			return
		}
		next, _ := wanted.at.next()
		tree.Of(r.six).Ascend(record6{at: next}, func(x record6) bool {
			return x.at.compare(last) <= 0 && yield(read(x.record))
		})
	}
}

// all returns the records from address a on, ascending; all of them if a is the zero Addr.
func (r *records) all(a netip.Addr) iter.Seq[string] {
	return func(yield func(string) bool) {
		for run := range r.runs(a) {
			for _, s := range run {
				if !yield(s.record) {
					return
				}
			}
		}
	}
}

// runs is like all, but yields the records of a block together. A slice is valid until the next.
func (r *records) runs(a netip.Addr) iter.Seq[[]stored] {
	return func(yield func([]stored) bool) {
		if n, ok := number(a); ok || !a.IsValid() {
			if !r.eachBlock(n, yield) {
				return
			}
		}
		var one [1]stored
		tree.Of(r.six).Ascend(place6(a), func(x record6) bool {
			one[0] = x.stored
			return yield(one[:])
		})
	}
}

// eachBlock yields the IPv4 records from address n on. Like len, it is not inlined.
//
//go:noinline
func (r *records) eachBlock(n uint32, yield func([]stored) bool) bool {
	return blocksOf(r).each(addressBits, 0, uint64(n), yield)
}

// each yields the records of b, a block of 2^width addresses that begins at base, from lo on. It returns
// false as soon as yield does.
func (b *block[T]) each(width uint, base, lo uint64, yield func([]stored) bool) bool {
	if b == nil || base+1<<width <= lo {
		return true
	}
	if b.children == nil {
		first := 0
		if lo > base {
			first = b.rank(uint8(lo))
		}
		return yield(b.records[first:])
	}
	width -= fanoutBits
	for i, k := range b.children {
		if !k.each(width, base+uint64(i)<<width, lo, yield) {
			return false
		}
	}
	return true
}
