package reservation

import (
	"slices"

	"port67/storage/internal/tree"
)

// Differences returns the records that are in only one of two books, and both versions of the records that
// differ. Neither book may change during the call. If b is a with a few later changes, only the changed
// records are read.
func Differences(a, b *Book) []Record {
	if out, complete := recentDifferences(a, b); complete {
		return out
	}
	return allDifferences(a, b)
}

// recentDifferences is Differences for the last changes of b. The result is complete if these changes explain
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

func allDifferences(a, b *Book) (out []Record) {
	for _, pair := range [...][2]*Book{{a, b}, {b, a}} {
		other := tree.Of(pair[1].records).Iter()
		more := other.First()
		tree.Of(pair[0].records).Scan(func(e entry) bool {
			for more && other.Item().number < e.number {
				more = other.Next()
			}
			if !more || other.Item() != e {
				if r, err := Parse(e.octets); err == nil {
					out = append(out, r)
				}
			}
			return true
		})
		other.Release()
	}
	return out
}
