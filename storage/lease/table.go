package lease

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"net/netip"
	"slices"

	"port67/storage/internal/tree"
)

// Table indexes leases by address, by client and by the time at which they become reusable, and tracks the
// free addresses between them. Concurrent reads are safe, but changing or freezing needs exclusive access.
//
// The leases by address are the source of truth. They are copied on write, so that Freeze costs nothing.
// Everything else is derived from them and from moved. A lease is stored as Append encodes it and is parsed
// on every read, which is faster than accessing more memory.
type Table struct {
	leases   records
	clients  clientIndex // by the Keys of clients
	hardware clientIndex // see client.go
	due      *index      // the held leases, by the time at which they become free
	declined tree.Tree[netip.Addr]
	shared   tree.Tree[netip.Addr] // the leases that have a SharedUntil

	// The IPv6 indexes: the units in each set, and the past leases by the time at which they became free.
	// Apart can share them, because only changes to the Table modify them.
	units    any // see regionsOf
	owner    *owner
	past     *index
	pastMost int

	facets *facets // nil: no facet is indexed
	counts counts
	bootp  int // number of leases granted by BOOTP
	varies int // number of leases whose clients sometimes omit their identifier

	moved expiryCursor
	sum   [4]uint64

	apart bool // Put and Delete have no effect
}

// sets returns the sets that the address of l is in.
func (t *Table) sets(l *Lease) membership {
	m := membership(1 << known)
	if !t.moved.before(l.FreeFrom(), l.Addr) {
		return m
	}
	m |= 1 << held
	if !l.GivenBack() {
		m |= 1 << kept
	}
	if l.Status != Released || l.Withheld != 0 {
		m |= 1 << unreleased
	}
	if l.Status == Bound {
		m |= 1 << bound
		if l.MadeUp() {
			m |= 1 << madeUp
		}
	}
	return m
}

// expiryCursor is the progress of Advance: exactly the leases that become reusable up to the cursor have left
// the set held. Without an address, the cursor includes the whole second at. It is part of the replicated
// state.
type expiryCursor struct {
	at   Instant
	addr netip.Addr
}

func (m expiryCursor) before(at Instant, a netip.Addr) bool {
	if at != m.at || !m.addr.IsValid() {
		return at > m.at
	}
	return a.Compare(m.addr) > 0
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{
		leases: newRecords(), clients: newNames(), hardware: newNames(), due: newIndex(),
		declined: tree.New(netip.Addr.Less),
		shared:   tree.New(netip.Addr.Less),
		units:    make(regionRoots[[sets]tally]), owner: new(owner), past: newIndex(), pastMost: pastMost,
	}
}

// Len returns the number of leases.
func (t *Table) Len() int { return t.leases.len() }

// BOOTP returns the number of leases that were granted by BOOTP.
func (t *Table) BOOTP() int { return t.bootp }

// Varying returns the number of leases whose clients sometimes omit their identifier.
func (t *Table) Varying() int { return t.varies }

// Declined returns the number of leases whose address was found in use.
func (t *Table) Declined() int { return tree.Of(t.declined).Len() }

// Get returns the current or past lease of address a.
func (t *Table) Get(a netip.Addr) (Lease, bool) {
	record := t.leases.get(a)
	return read(record), record != ""
}

// read parses a record of a Table. It returns the zero Lease for an empty record.
func read(record string) Lease {
	if record == "" {
		return Lease{}
	}
	p := parser{rest: record}
	return p.lease()
}

// ascending sorts leases by ascending address and returns them.
func ascending(leases []Lease) []Lease {
	slices.SortFunc(leases, func(a, b Lease) int { return a.Addr.Compare(b.Addr) })
	return leases
}

// All returns the leases in ascending order, starting at address from. The zero Addr gives all leases.
func (t *Table) All(from netip.Addr) iter.Seq[Lease] {
	return func(yield func(Lease) bool) {
		for record := range t.leases.all(from) {
			if !yield(read(record)) {
				return
			}
		}
	}
}

// DeclinedFrom returns the addresses of declined leases from a on, ascending.
func (t *Table) DeclinedFrom(a netip.Addr) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) { tree.Of(t.declined).Ascend(a, yield) }
}

// Apart returns a table that has the content of t while t is unchanged, and that ignores Put and Delete. It
// shares everything with t and costs nothing. Unlike Freeze, it is safe during concurrent reads, because a
// copy-on-write clone of a tree modifies the original.
func (t *Table) Apart() *Table {
	out := *t
	out.apart = true
	return &out
}

// Put stores l in place of the lease of its address. An IPv6 lease replaces all leases that it overlaps, so
// the caller must have checked with At that they have ended.
func (t *Table) Put(l Lease) {
	var scratch [recordSize]byte
	t.put(&l, string(l.Append(scratch[:0])))
}

// PutRecord stores the lease that Append encoded as record. It does not retain record.
func (t *Table) PutRecord(record []byte) error {
	own := string(record)
	l, err := ParseLease(own)
	if err == nil {
		t.put(&l, own)
	}
	return err
}

func (t *Table) put(l *Lease, record string) {
	if t.apart {
		return
	}
	if l.Addr.Is6() {
		t.makeRoom(l)
		regionsOf(t).set(unitOf(l.Addr, l.Bits), l.Bits, t.sets(l), t.owner)
	}
	before := t.leases.put(l.Addr, l.Bits, stored{record, l.signature()}, t.sets(l))
	if before == record {
		return
	}
	old, had := read(before), before != ""
	t.digest(before, record)
	t.move(&old, l)
	if had && !sameNames(&old, l) {
		t.unname(&old)
	}
	if !had || !sameNames(&old, l) {
		t.name(l)
	}
	t.putHardware(&old, had, l)
	if t.facets != nil {
		t.facets.put(&old, l, t.sets(&old), t.sets(l))
	}
	t.noteName(&old, l)
	if t.counts.of != nil {
		was, is := old, *l // Copy here, so that the leases escape to the heap only if counting is enabled.
		t.counts.put(&was, had, &is)
	}
	if l.Addr.Is6() {
		if had && !t.sets(&old).in(held) {
			t.past.remove(uint64(old.FreeFrom()), old.Addr)
		}
		if !t.sets(l).in(held) {
			t.remember(l.FreeFrom(), l.Addr)
		}
	}
}

// Delete removes the lease of address a, including its booking. The caller must know that no client relies on
// the booking.
func (t *Table) Delete(a netip.Addr) {
	if t.apart {
		return
	}
	record := t.leases.remove(a)
	if record == "" {
		return
	}
	old := read(record)
	if a.Is6() {
		regionsOf(t).set(unitOf(a, old.Bits), old.Bits, 0, t.owner)
		t.past.remove(uint64(old.FreeFrom()), a)
	}
	t.digest(record, "")
	t.move(&old, &Lease{Addr: a})
	t.unname(&old)
	t.removeHardware(&old)
	if t.facets != nil {
		t.facets.each(&old, t.sets(&old), t.facets.remove)
	}
	t.noteName(&old, &Lease{Addr: a})
	t.counts.remove(&old)
}

// move updates the indexes of due, declined and shared leases, and the count varies, for l, which replaces
// old. A lease without a status stands for none. Unchanged values cost nothing.
func (t *Table) move(old, l *Lease) {
	was, is := t.sets(old).in(held), t.sets(l).in(held)
	if was != is || old.FreeFrom() != l.FreeFrom() {
		if was {
			t.due.remove(uint64(old.FreeFrom()), l.Addr)
		}
		if is {
			t.due.add(uint64(l.FreeFrom()), l.Addr)
		}
	}
	if l.Varies {
		t.varies++
	}
	if old.Varies {
		t.varies--
	}
	follow(t.declined, l.Addr, old.Status == Declined, l.Status == Declined)
	follow(t.shared, l.Addr, old.SharedUntil != 0, l.SharedUntil != 0)
}

// follow adds a to set or removes it, if its membership has changed.
func follow(set tree.Tree[netip.Addr], a netip.Addr, was, is bool) {
	switch {
	case was && !is:
		tree.Of(set).Delete(a)
	case is && !was:
		tree.Of(set).Set(a)
	}
}

// digest updates the sum for record, which replaces old. Either may be empty.
func (t *Table) digest(old, record string) {
	minus, plus := digestOf(old), digestOf(record)
	for i := range t.sum {
		t.sum[i] += plus[i] - minus[i]
	}
}

// recordSize is the size of a buffer that is large enough for most records.
const recordSize = 256

// digestOf returns the SHA-256 of a record as four numbers, zeros if there is none.
func digestOf(record string) (lanes [4]uint64) {
	if record == "" {
		return lanes
	}
	var scratch [recordSize]byte
	sum := sha256.Sum256(append(scratch[:0], record...))
	for i := range lanes {
		lanes[i] = binary.LittleEndian.Uint64(sum[8*i:])
	}
	return lanes
}

// Sum returns a digest of the leases in t that does not depend on their order and is kept up to date by
// every change: the sum, lane by lane, of the SHA-256 of each lease.
func (t *Table) Sum() [32]byte {
	var out [32]byte
	for i, lane := range t.sum {
		binary.LittleEndian.PutUint64(out[8*i:], lane)
	}
	return out
}

// Advance frees up to limit addresses that are reusable at now. The limit keeps a jump of the clock from
// stalling the log. Free also finds the remaining addresses if it needs them.
func (t *Table) Advance(now Instant, limit int) {
	for ; ; limit-- {
		key, a, ok := t.due.first()
		at := Instant(key)
		if !ok || at > now {
			if now > t.moved.at {
				t.moved = expiryCursor{at: now}
			} else if now == t.moved.at {
				t.moved.addr = netip.Addr{}
			}
			return
		}
		if limit <= 0 {
			return
		}
		t.due.remove(key, a)
		if t.facets != nil {
			l, _ := t.Get(a)
			t.facets.put(&l, &l, t.sets(&l), 1<<known)
			t.noteName(&l, &Lease{Addr: a})
		}
		t.leases.move(a, 1<<known)
		t.moved = expiryCursor{at, a}
		if a.Is6() {
			l, _ := t.Get(a)
			regionsOf(t).set(unitOf(a, l.Bits), l.Bits, 1<<known, t.owner)
			t.remember(at, a)
		}
	}
}

// NextDue returns the next time at which Advance can free an address.
func (t *Table) NextDue() (Instant, bool) {
	at, _, ok := t.due.first()
	if !ok || Instant(at) == Never {
		return 0, false
	}
	return Instant(at), true
}

// Moved returns the progress of Advance, for snapshots and digests.
func (t *Table) Moved() (at Instant, addr netip.Addr) { return t.moved.at, t.moved.addr }

// SetMoved restores the progress of Advance from the table of which this one is a copy. It must be called
// before the first Put.
func (t *Table) SetMoved(at Instant, addr netip.Addr) { t.moved = expiryCursor{at, addr} }

// Frozen holds the leases of a Table as they were at one moment.
type Frozen struct{ table *Table }

// Freeze returns the current leases in O(1). Later changes copy the parts that they modify.
func (t *Table) Freeze() Frozen { return Frozen{t.share()} }

// Records returns the leases from address a on by ascending address, each as Append writes it; all of them if
// a is the zero Addr.
func (f Frozen) Records(a netip.Addr) iter.Seq[string] {
	if f.table == nil {
		return slices.Values([]string{})
	}
	return f.table.leases.all(a)
}
