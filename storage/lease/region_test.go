package lease

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// plot returns a lease's address (/128) or delegated prefix as a netip.Prefix.
func plot(l *Lease) netip.Prefix {
	if l.Bits == 0 {
		return netip.PrefixFrom(l.Addr, 128)
	}
	return netip.PrefixFrom(l.Addr, int(l.Bits))
}

// estate is an unordered list of all IPv6 leases, which is searched linearly.
type estate []Lease

// living returns a lease that overlaps p and is not reusable at now.
func (e estate) living(p netip.Prefix, now Instant) (Lease, bool) {
	for _, l := range e {
		if plot(&l).Overlaps(p) && l.FreeFrom() > now {
			return l, true
		}
	}
	return Lease{}, false
}

// without returns e without the leases that overlap p.
func (e estate) without(p netip.Prefix) estate {
	return slices.DeleteFunc(e, func(l Lease) bool { return plot(&l).Overlaps(p) })
}

func (e estate) sorted() []Lease {
	return slices.SortedFunc(slices.Values(e), func(a, b Lease) int { return a.Addr.Compare(b.Addr) })
}

// lengths are the prefix lengths that a pool may have over time.
var lengths = []uint8{0, 64, 60, 56, 48}

// somewhere returns an address in one of a few /48s, usually at the start of a prefix.
func somewhere(r *rand.Rand, bits uint8) netip.Addr {
	a := [16]byte{0x20, 0x01, 0x0d, 0xb8, 0, byte(r.Intn(3)), byte(r.Intn(2)), byte(r.Intn(40)), 15: byte(r.Intn(3))}
	return unitOf(netip.AddrFrom16(a), bits).addr(bits)
}

// TestTable_P1_P3_PrefixesOfAnyLengthNeverOverlap assigns whatever At reports as free, in pools whose prefix
// length keeps changing, and compares all results with a scan of all leases.
func TestTable_P1_P3_PrefixesOfAnyLengthNeverOverlap(t *testing.T) {
	given, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewSource(0))
		table, model, now := NewTable(), estate{}, Genesis
		for _, seed := range rapid.SliceOfN(rapid.Int64(), 150, 150).Draw(t, "steps") {
			if r.Seed(seed); seed == 0 {
				continue
			}
			bits := lengths[r.Intn(len(lengths))]
			l := randomLease(r, now)
			l.Addr, l.Bits = somewhere(r, bits), bits
			switch known, ok := table.At(l.Addr, bits, now); {
			case r.Intn(10) == 0:
				now += Instant(r.Intn(60))
				table.Advance(now, r.Intn(30))
			case r.Intn(20) == 0:
				table.Delete(l.Addr)
				model = slices.DeleteFunc(model, func(o Lease) bool { return o.Addr == l.Addr })
			default:
				before, held := model.living(plot(&l), now)
				if held != (ok && known.FreeFrom() > now) {
					t.Fatalf("At(%v/%d) = %+v, %t; but there is %+v", l.Addr, bits, known, ok, before)
				}
				if exact := plot(&before) == plot(&l); held && exact != (known.Client == before.Client) {
					t.Fatalf("At(%v/%d) = %+v, which is that of %+v", l.Addr, bits, known, before)
				}
				if refused++; held && known.Client != l.Client {
					continue
				}
				given, refused = given+1, refused-1
				table.Put(l)
				model = append(model.without(plot(&l)), l)
			}
			compareUnits(t, r, table, model, now)
		}
		if diff := diffLeases(model.sorted(), slices.Collect(table.All(netip.Addr{}))); diff != "" {
			t.Fatalf("leases: want (-), got (+):\n%s", diff)
		}
		for _, err := range table.Check() {
			t.Error(err)
		}
	})
	if given < 1000 || refused < 1000 {
		t.Errorf("%d given, %d refused: the test is too tame", given, refused)
	}
}

// compareUnits looks for a free unit of one length in a pool with a hole.
func compareUnits(t rapid.TB, r *rand.Rand, table *Table, model estate, now Instant) {
	t.Helper()
	bits := lengths[1+r.Intn(len(lengths)-1)]
	w := FreeQuery{
		Bits: bits, Buckets: AllBuckets(), Early: r.Intn(3) == 0, Now: now, Start: somewhere(r, bits),
		Ranges: []Range{
			{netip.MustParseAddr("2001:db8::"), netip.MustParseAddr("2001:db8:0:ffff:ffff:ffff:ffff:ffff")},
			{netip.MustParseAddr("2001:db8:2::"), netip.MustParseAddr("2001:db8:2:ffff:ffff:ffff:ffff:ffff")},
		},
	}
	if bits > 48 {
		w.Ranges[0].Last = netip.MustParseAddr("2001:db8:0:2ff:ffff:ffff:ffff:ffff")
		w.Ranges[1].Last = netip.MustParseAddr("2001:db8:2:ff:ffff:ffff:ffff:ffff")
	}
	if r.Intn(2) == 0 {
		w.Buckets = BucketSet{}
		for range 1 + r.Intn(20) {
			w.Buckets.Add(uint8(r.Intn(256)))
		}
	}
	for range r.Intn(3) * 20 {
		w.Beside = w.Beside.WithPrefix(somewhere(r, bits), bits)
	}
	if r.Intn(3) == 0 {
		odd := byte(r.Intn(4))
		w.Taken = func(a netip.Addr) bool { return bucketOf(a, bits)&3 == odd }
	}
	free := map[netip.Addr]bool{} // whether a client had it before
	for _, pool := range w.Ranges {
		for a := pool.First; a.IsValid() && pool.Contains(a); a = LastOf(a, bits).Next() {
			p := netip.PrefixFrom(a, int(bits))
			l, held := model.living(p, now)
			if held && !(w.Early && l.GivenBack() && plot(&l) == p) || !w.Buckets.Has(uint8(unitOf(a, bits).low)) ||
				w.Beside.HasPrefix(a, bits) || w.Taken != nil && w.Taken(a) {
				continue
			}
			free[a] = slices.ContainsFunc(model, func(l Lease) bool { return plot(&l) == p })
		}
	}
	a, ok := table.Free(w)
	had, among := free[a]
	if ok != (len(free) > 0) || ok && !among {
		t.Fatalf("Free = %v/%d, %t; want one of %d", a, bits, ok, len(free))
	}
	if fresh := slices.Contains(slices.Collect(maps.Values(free)), false); had && fresh {
		t.Fatalf("Free = %v/%d, which somebody had, and there are others", a, bits)
	}
}

// TestRegion_AgreesWithNaiveMap puts units into sets and counts them, at the ends of the address space, side by side,
// and far from each other.
func TestRegion_AgreesWithNaiveMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))
		g, model := regionRoots[[sets]tally]{}, map[unit]membership{}
		anyUnit := func() unit {
			u := unit{low: uint64(r.Intn(600))}
			switch r.Intn(5) {
			case 0:
				u = unit{^uint64(0), ^u.low}
			case 1:
				u.low |= 1 << (10 + r.Intn(54))
			case 2:
				u.high = 1 << r.Intn(64)
			}
			return u
		}
		for range 400 {
			u, is := anyUnit(), membership(r.Intn(1<<sets))
			if is != 0 {
				is |= 1 << known
			}
			g.set(u, 0, is, []*owner{nil, new(owner)}[r.Intn(2)])
			if model[u] = is; is == 0 {
				delete(model, u)
			}
			set, lo, hi := r.Intn(sets), anyUnit(), anyUnit()
			want := uint64(0)
			for u, is := range model {
				if is.in(set) && lo.compare(u) <= 0 && u.compare(hi) <= 0 {
					want++
				}
			}
			if got := g[0].within(set, lo, hi); got != want {
				t.Fatalf("set %d from %x to %x: %d, want %d", set, lo, hi, got, want)
			}
			var buckets BucketSet
			for range 1 + r.Intn(5) {
				buckets.Add(uint8(r.Intn(256)))
			}
			next, ok := naiveNext(model, set, lo, hi, &buckets)
			if got, found := nextUnit(g[0], set, nil, lo, hi, &buckets); found != ok || ok && got != next {
				t.Fatalf("free in set %d from %x to %x: %x, %t; want %x, %t", set, lo, hi, got, found, next, ok)
			}
		}
		for u := range maps.Clone(model) {
			g.set(u, 0, 0, nil)
		}
		if len(g) > 0 {
			t.Errorf("of units that are in no set something is left: %+v", g[0])
		}
	})
}

func naiveNext(model map[unit]membership, set int, lo, hi unit, buckets *BucketSet) (unit, bool) {
	for u, more := lo, true; more && u.compare(hi) <= 0; u, more = u.next() {
		if buckets.Has(uint8(u.low)) && !model[u].in(set) {
			return u, true
		}
	}
	return unit{}, false
}

// Nodes of all releases must start at the same address.
func TestHiddenStart_ByTheHMACOfTheLibrary(t *testing.T) {
	secret := [32]byte{6, 7}
	for _, n := range []int{0, 1, 130, 1000} {
		message := bytes.Repeat([]byte{'x'}, n)
		h := hmac.New(sha256.New, secret[:])
		h.Write(message)
		if got, want := hmac256(&secret, message), h.Sum(nil); !bytes.Equal(got[:], want) {
			t.Errorf("%d octets: %x, want %x", n, got, want)
		}
	}
}

// TestFree_V6_AnywhereInA64 finds an address from any starting point, and wraps around at the end.
func TestFree_V6_AnywhereInA64(t *testing.T) {
	table := NewTable()
	pool := Range{netip.MustParseAddr("2001:db8::"), netip.MustParseAddr("2001:db8::ffff:ffff:ffff:ffff")}
	secret, other, seen := &[32]byte{1}, &[32]byte{2}, map[netip.Addr]bool{}
	for i := range 3000 {
		k := AddressesKey(1, fmt.Appendf(nil, "machine %d", i))
		w := FreeQuery{Ranges: []Range{pool}, Start: HiddenStart(secret, k, pool, 0), Buckets: AllBuckets(), Now: Genesis}
		a, ok := table.Free(w)
		if !ok || !pool.Contains(a) || seen[a] || a != w.Start {
			t.Fatalf("Free = %v, %t from %v", a, ok, w.Start)
		}
		if a == HiddenStart(other, k, pool, 0) || a == HiddenStart(secret, AddressesKey(2, []byte(k.DUID())), pool, 0) {
			t.Fatalf("%v follows from the DUID alone", a)
		}
		seen[a] = true
		table.Put(Lease{Addr: a, Client: k, Status: Bound, Booked: Never, Reusable: Never})
	}
	if n := table.Held(pool, 0, nil); n != 3000 {
		t.Errorf("Held = %d", n)
	}
	if u := table.Usage(pool, 0, nil); u.Size != 1<<64-1 || u.Bound != 3000 {
		t.Errorf("Usage = %+v", u)
	}
	table.Put(Lease{Addr: pool.Last, Client: "c", Status: Bound, Booked: Never, Reusable: Never})
	w := FreeQuery{Ranges: []Range{pool}, Start: pool.Last, Buckets: AllBuckets(), Now: Genesis}
	if a, _ := table.Free(w); a != pool.First {
		t.Errorf("Free = %v behind the last address, want the first", a)
	}
}

// TestFree_V6_AfterAChangeOfLength: old leases overlap a pool of another length. The search skips them, but
// only a limited number.
func TestFree_V6_AfterAChangeOfLength(t *testing.T) {
	table := NewTable()
	pool := Range{netip.MustParseAddr("2001:db8::"), netip.MustParseAddr("2001:db8:0:ffff:ffff:ffff:ffff:ffff")}
	put := func(n int) {
		for i := range n {
			table.Put(Lease{Addr: unitOf(pool.First, 56).plus(uint64(i)).addr(56), Bits: 56, Client: "c", Status: Bound,
				Booked: Never, Reusable: Never})
		}
	}
	w := FreeQuery{Bits: 64, Ranges: []Range{pool}, Buckets: AllBuckets(), Now: Genesis}
	put(200)
	if a, ok := table.Free(w); !ok || a != netip.MustParseAddr("2001:db8:0:c800::") {
		t.Errorf("Free = %v, %t, want the first behind the old prefixes", a, ok)
	}
	w.Bits = 48
	if a, ok := table.Free(w); ok {
		t.Errorf("Free = %v/48, of which others have parts", a)
	}
	w.Bits, w.Ranges[0].Last = 64, netip.MustParseAddr("2001:db8:ff:ffff:ffff:ffff:ffff:ffff")
	put(1000)
	if a, ok := table.Free(w); ok {
		t.Errorf("Free = %v after a look at 1000 leases of another length, in Apply", a)
	}
}

// A stream of new clients does not fill the memory. The leases that ended first are dropped, but never a
// lease that may still be in use. A rebuilt table drops the same leases.
func TestTable_V6_PastLeasesAreForgotten_P3(t *testing.T) {
	r := rand.New(rand.NewSource(3))
	table, now, living := NewTable(), Genesis, map[netip.Addr]Instant{}
	table.pastMost = 50
	for i := range 2000 {
		now += Instant(r.Intn(3))
		table.Advance(now, 1+r.Intn(5))
		a := unitOf(netip.MustParseAddr("2001:db8::"), 0).plus(r.Uint64()).addr(0)
		until := now + Instant(r.Intn(100))
		table.Put(Lease{Addr: a, Client: AddressesKey(1, fmt.Append(nil, i)), Status: Bound, Booked: until, Reusable: until})
		living[a] = until
		for a, until := range living {
			if _, ok := table.Get(a); !ok && until > now {
				t.Fatalf("at %d the lease of %v was forgotten, which ends at %d", now, a, until)
			}
		}
	}
	for _, err := range table.Check() {
		t.Error(err)
	}
	if n := table.past.len(); n != 50 {
		t.Errorf("%d past leases, want 50", n)
	}
	again := NewTable()
	again.pastMost = 50
	again.SetMoved(table.Moved())
	for record := range table.Freeze().Records(netip.Addr{}) {
		if err := again.PutRecord([]byte(record)); err != nil {
			t.Fatal(err)
		}
	}
	if again.Sum() != table.Sum() || again.Len() != table.Len() {
		t.Error("P14: the table that was written has another one made of it")
	}
}

// TestSpace_V6 distinguishes a prefix from longer prefixes that begin at the same address.
func TestSpace_V6(t *testing.T) {
	a := netip.MustParseAddr("2001:db8::")
	var none *Space
	space := none.With(a).WithPrefix(a, 56)
	var ledger Ledger
	ledger.SetPrefix(a, 56, true)
	lent := ledger.Lend()
	ledger.SetPrefix(a, 56, false)
	for _, c := range []struct {
		name  string
		space *Space
		want  []uint8
	}{
		{"nothing", none, nil}, {"an address and a prefix", space, []uint8{0, 56}}, {"the prefix alone", space.Without(a), []uint8{56}},
		{"what was lent", lent, []uint8{56}}, {"what is there now", ledger.Lend(), nil},
	} {
		for _, bits := range lengths {
			if got := c.space.HasPrefix(a, bits); got != slices.Contains(c.want, bits) {
				t.Errorf("%s: has /%d: %t", c.name, bits, got)
			}
		}
	}
}

// TestKey_IA: an IA is a client, and is found by its machine.
func TestKey_IA(t *testing.T) {
	duid := []byte{0, 3, 0, 1, 2, 0x67, 0, 0, 0, 1}
	na, pd := AddressesKey(0xff000001, duid), PrefixesKey(7, duid)
	shown := ClientIDKey(append([]byte{255, 0, 0, 0, 9}, duid...)) // RFC 4361
	for k, want := range map[Key]string{
		na: "duid:00030001026700000001/na:4278190081", pd: "duid:00030001026700000001/pd:7",
		DUIDKey(duid): "duid:00030001026700000001", shown: "id:ff0000000900030001026700000001",
	} {
		if got, err := ParseKey(want); k.String() != want || got != k || err != nil {
			t.Errorf("%q is read as %q, %v, and written as %v", want, got, err, k)
		}
		if k.Device() != DUIDKey(duid) {
			t.Errorf("the machine of %v is %v", k, k.Device())
		}
	}
	if na.Bucket() != pd.Bucket() || na.Bucket() != DUIDKey(duid).Bucket() {
		t.Error("the IAs of one machine are in several buckets")
	}
	if pd.IsForPrefixes() != true || na.IsForPrefixes() || shown.IsIA() || HardwareKey(1, duid).Device() != "" {
		t.Error("the kinds of keys are mixed up")
	}
	table := NewTable()
	for i, k := range []Key{na, pd} {
		table.Put(Lease{Addr: netip.MustParseAddr(fmt.Sprintf("2001:db8::%d", i)), Client: k, Status: Bound, Booked: Never})
	}
	if n := len(table.ByClient(DUIDKey(duid))); n != 2 || len(table.ByClient(pd)) != 1 {
		t.Errorf("%d leases of the machine, want 2", n)
	}
}
