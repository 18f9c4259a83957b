package reservation

import (
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"testing"
)

func TestDifferences_RecentChangesEqualAWholeComparison(t *testing.T) {
	r := rand.New(rand.NewPCG(67, 1))
	book := NewBook()
	for changes := range 80 {
		before := book.Copy()
		for range changes {
			number := 1 + r.Uint64N(200)
			if r.IntN(4) == 0 {
				book.Delete(number)
				continue
			}
			book.Put(Record{Number: number, Subnet: netip.MustParsePrefix("10.0.0.0/8"), Note: strconv.Itoa(r.IntN(3))})
		}
		for _, pair := range [][2]*Book{{before, book}, {book, before}} {
			want := slices.Collect(allDifferences(pair[0], pair[1]))
			if got := Differences(pair[0], pair[1]); !reflect.DeepEqual(got, want) {
				t.Fatalf("after %d changes: got %v, want %v", changes, got, want)
			}
		}
		if _, complete := recentDifferences(before, book); !complete && changes <= len(book.recent) {
			t.Errorf("%d changes need a whole comparison, want only the recent records", changes)
		}
	}
}
