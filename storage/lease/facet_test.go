package lease

import (
	"bytes"
	"fmt"
	"math/rand"
	"net/netip"
	"runtime"
	"slices"
	"testing"
)

// facetValues are the values that randomFacets draws from, by facet.
func facetValues(f Facet) []string {
	if f == ByHardware {
		return []string{"\x01aaaaaa", "\x01bbbbbb", "\x06aaaaaa"}
	}
	return []string{"alpha", "beta", ""}
}

// randomFacets returns a random lease with values for its facets.
func randomFacets(r *rand.Rand, now Instant) Lease {
	l := randomLease(r, now)
	if hw := facetValues(ByHardware)[r.Intn(3)]; r.Intn(8) > 0 {
		l.HType, l.CHAddr = hw[0], hw[1:]
	}
	sub := func(code byte, value string) string { return string([]byte{code, byte(len(value))}) + value }
	if r.Intn(4) > 0 {
		l.RelayInfo += sub(1, "port")
	}
	if r.Intn(4) > 0 {
		l.RelayInfo += sub(2, facetValues(ByRemoteID)[r.Intn(3)])
	}
	if r.Intn(4) > 0 {
		l.RelayInfo += sub(12, facetValues(ByRelayID)[r.Intn(3)])
	}
	if r.Intn(8) == 0 {
		l.RelayInfo += "\x02\xff" // cut off
	}
	l.Hostname = []string{"Alpha.example.org", "beta", ""}[r.Intn(3)]
	return l
}

var allFacets = []Facet{ByHardware, ByRemoteID, ByRelayID, ByName}

// TestHaving_AgreesWithLookingAtAll applies random operations to a Table while its index is built, and
// compares its results with a scan of all leases.
func TestHaving_AgreesWithLookingAtAll(t *testing.T) {
	for seed := range int64(6) {
		r := rand.New(rand.NewSource(seed))
		table, now := NewTable(), Genesis
		for step := range 1500 {
			switch a := randomAddr(r); {
			case step == 400:
				table.IndexFacets(allFacets...)
			case r.Intn(6) == 0:
				table.Delete(a)
			case r.Intn(20) == 0:
				now += Instant(r.Intn(20))
				table.Advance(now, r.Intn(30))
			default:
				table.Put(randomFacets(r, now))
			}
			if step == 1200 && table.Collecting() {
				table.Collect(table.Len())
			} else {
				table.Collect(r.Intn(2))
			}
			_, ok := table.Having(ByHardware, "\x01aaaaaa", netip.Addr{}, 10)
			if want := step >= 400 && !table.Collecting(); ok != want {
				t.Fatalf("seed %d, step %d: Having is sure: %t, want %t", seed, step, ok, want)
			}
		}
		for _, err := range table.Check() {
			t.Errorf("seed %d: %v", seed, err)
		}
		for _, f := range allFacets {
			for _, value := range facetValues(f) {
				compareHaving(t, table, f, value)
			}
		}
		table.IndexFacets()
		if _, ok := table.Having(ByRelayID, "alpha", netip.Addr{}, 1); ok {
			t.Errorf("seed %d: leases are found by an index that is gone", seed)
		}
	}
}

func compareHaving(t *testing.T, table *Table, f Facet, value string) {
	t.Helper()
	var want, got []Lease
	for l := range table.All(netip.Addr{}) {
		if v, ok := l.Facet(f); ok && v == value {
			want = append(want, l)
		}
	}
	for from := (netip.Addr{}); ; {
		page, ok := table.Having(f, value, from, 7)
		if !ok {
			t.Fatal("the index is not whole")
		}
		got = append(got, page...)
		if len(page) < 7 {
			break
		}
		from = page[len(page)-1].Addr.Next()
	}
	if diff := diffLeases(want, got); diff != "" {
		t.Errorf("facet %d, value %q: want (-), got (+):\n%s", f, value, diff)
	}
	want = slices.DeleteFunc(want, func(l Lease) bool { return !table.sets(&l).in(bound) })
	if got, _ = table.BoundHaving(f, value, len(want)); !slices.Equal(got, want) {
		t.Errorf("facet %d, value %q: got the bound leases %v, want %v", f, value, got, want)
	}
}

// big returns a table of n bound leases, with client identifiers and all indexable relay options.
func big(n int, indexed bool) *Table {
	t := NewTable()
	if indexed {
		t.IndexFacets(allFacets...)
	}
	t.Collect(1)
	for i := range n {
		t.Put(bigLease(i, 0))
	}
	return t
}

func bigLease(i int, renewed Instant) Lease {
	hw := fmt.Sprintf("\x02\x67%04d", i%10_000)
	return Lease{
		Addr: address(0x0a000000 + uint32(i)), Client: ClientIDKey([]byte(fmt.Sprintf("client %d", i))),
		Status: Bound, Booked: Genesis + 3600 + renewed, Reusable: Genesis + 3800 + renewed, Last: Genesis + renewed,
		HType: 1, CHAddr: hw, RelayInfo: fmt.Sprintf("\x02\x0aremote%04d\x0c\x07relay%02d", i%10_000, i%100),
	}
}

func BenchmarkPut(b *testing.B) {
	const n = 100_000
	for _, indexed := range []bool{false, true} {
		t := big(n, indexed)
		for _, c := range []struct {
			what string
			i    func(i int) int
		}{{"renewal", func(i int) int { return i % n }}, {"new", func(i int) int { return n + i }}} {
			b.Run(fmt.Sprintf("%s/indexed=%t", c.what, indexed), func(b *testing.B) {
				for i := range b.N {
					t.Put(bigLease(c.i(i), Instant(i)))
				}
			})
		}
	}
}

func BenchmarkCollect(b *testing.B) {
	t := big(100_000, false)
	for b.Loop() {
		t.IndexFacets()
		t.IndexFacets(allFacets...)
		t.Collect(4096)
	}
}

// BenchmarkHeap reports the heap bytes per lease, with and without the index.
func BenchmarkHeap(b *testing.B) {
	for _, indexed := range []bool{false, true} {
		b.Run(fmt.Sprintf("indexed=%t", indexed), func(b *testing.B) {
			const n = 200_000
			before := heapOctets()
			t := big(n, indexed)
			b.ReportMetric(float64(heapOctets()-before)/n, "octets/lease")
			b.ReportMetric(float64(t.Len()), "leases")
		})
	}
}

// heapOctets returns how much heap is in use after a collection.
func heapOctets() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // The content of a sync.Pool survives one collection.
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// FuzzNames: every key that ParseKey accepts survives a round trip, and all readers find the same bytes for a
// sub-option of relay agent information, even if the rest is malformed.
func FuzzNames(f *testing.F) {
	f.Add("hw:1:02:67:00:00:00:01", []byte("\x01\x04ge-0\x02\x03abc"), uint8(2))
	f.Add("id:01aabb", []byte("\x01\xffcut off"), uint8(1))
	f.Fuzz(func(t *testing.T, s string, info []byte, code uint8) {
		if k, err := ParseKey(s); err == nil {
			if again, err := ParseKey(k.String()); err != nil || again != k {
				t.Errorf("%q is %x, written as %v, and that is %x, %v", s, k, k, again, err)
			}
		}
		value, ok := RelayOption(info, code)
		if text, also := RelayOption(string(info), code); also != ok || text != string(value) {
			t.Errorf("%x: %x as octets, %x as text", info, value, text)
		}
		whole := append([]byte{code, byte(len(value))}, value...)
		if ok && !bytes.Contains(info, whole) {
			t.Errorf("%x has no %x", info, whole)
		}
	})
}

// BenchmarkAdvance frees leases that are due at the same moment.
func BenchmarkAdvance(b *testing.B) {
	t := NewTable()
	for i := range b.N {
		l := bigLease(i, 0)
		l.Booked, l.Reusable = Genesis, Genesis
		t.Put(l)
	}
	b.ResetTimer()
	t.Advance(Genesis, b.N)
}

// BenchmarkEnded measures the end of 100,000 leases, and a lookup of a value that 1,000 of them have.
func BenchmarkEnded(b *testing.B) {
	const n = 100_000
	t := big(n, true)
	b.Run("Advance", func(b *testing.B) {
		for b.Loop() {
			b.StopTimer()
			fresh := big(n, true)
			b.StartTimer()
			fresh.Advance(Genesis+9999, n)
		}
	})
	t.Advance(Genesis+9999, n)
	b.Run("BoundHaving", func(b *testing.B) {
		for b.Loop() {
			t.BoundHaving(ByRelayID, "relay07", 10)
		}
	})
}

func TestBoundHaving_ReadsNoEndedLease(t *testing.T) {
	table := big(10, true)
	table.Advance(Genesis+9999, 10)
	for a := range table.facets.of(facetKey(ByRemoteID, "remote0007", 1<<bound), netip.Addr{}) {
		t.Errorf("the ended lease of %v is indexed with the bound leases", a)
	}
}
