package reservation

import (
	"iter"
	"slices"

	"port67/storage/internal/tree"
)

// Differences returns the records of Changes as a list.
func Differences(a, b *Book) []Record { return slices.Collect(Changes(a, b)) }

// Changes returns the records that are in only one of two books, and both versions of the records that
// differ. Neither book may change meanwhile. If b is a with a few later changes, only the changed records are
// read.
func Changes(a, b *Book) iter.Seq[Record] {
	if out, complete := recentDifferences(a, b); complete {
		return slices.Values(out)
	}
	return allDifferences(a, b)
}

// recentDifferences is Changes for the last changes of b. The result is complete if these changes explain
// the difference between the digests of the books.
func recentDifferences(a, b *Book) (out []Record, complete bool) {
	numbers := b.recent
	slices.Sort(numbers[:])
	explained := &Book{sum: a.sum}
	var later []Record
	for _, number := range slices.Compact(numbers[:]) {
		was, _ := tree.Of(a.records).Get(entry{number: number})
		now, _ := tree.Of(b.records).Get(entry{number: number})
		if was == now {
			continue
		}
		if r, ok := a.Get(number); ok {
			explained.count(was.octets, -1)
			out = append(out, r)
		}
		if r, ok := b.Get(number); ok {
			explained.count(now.octets, 1)
			later = append(later, r)
		}
	}
	return append(out, later...), explained.sum == b.sum
}

// allDifferences parses one record at a time, because a parsed record takes several times the memory of a
// stored one.
func allDifferences(a, b *Book) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		if yieldMissing(a, b, yield) {
			yieldMissing(b, a, yield)
		}
	}
}

// yieldMissing yields the records of a that b lacks or has in another version. It reports whether yield wants
// more.
func yieldMissing(a, b *Book, yield func(Record) bool) bool {
	other := tree.Of(b.records).Iter()
	defer other.Release()
	more := other.First()
	wanted := true
	tree.Of(a.records).Scan(func(e entry) bool {
		for more && other.Item().number < e.number {
			more = other.Next()
		}
		if !more || other.Item() != e {
			if r, err := Parse(e.octets); err == nil {
				wanted = yield(r)
			}
		}
		return wanted
	})
	return wanted
}
