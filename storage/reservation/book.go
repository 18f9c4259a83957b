package reservation

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash/maphash"
	"iter"
	"net/netip"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"port67/storage/internal/tree"
	"port67/storage/lease"
)

// Book holds all records. Changing or freezing it requires exclusive access. Only Has, At, Having, Spots and
// NamesPlaces may run concurrently with changes, because a configuration also looks up reservations while a
// reply is built and the log advances.
type Book struct {
	mu      sync.RWMutex
	size    atomic.Int64     // number of records; readers of an empty book skip the lock
	records tree.Tree[entry] // by number; copied on write
	found   tree.Tree[indexEntry]
	placed  tree.Tree[Cursor]
	taken   lease.Ledger // the reserved addresses
	kinds   [256]int32   // number of identities by their first character, which names their kind
	places  [8]int       // number of records by RelayIdentity.Kinds
	sum     [4]uint64    // sum of the digests of all records, in four lanes
	recent  [32]uint64   // the numbers of the last records that were put or deleted, newest first
	Counters
}

// Counters holds the counters from which records get their numbers and revisions.
type Counters struct {
	Last     uint64 // the highest number assigned
	Revision uint64 // the number of changes to the records, and to the holders of pinned addresses
}

// entry is a record in the encoding of Append, which takes less memory than a Record. It is parsed on each
// access.
type entry struct {
	number uint64
	octets string
}

// indexEntry maps the hash of an identity to a record with that identity.
type indexEntry struct{ hash, number uint64 }

// Cursor is the position of a record in address order. A record without an address sorts at the first address
// of its subnet.
type Cursor struct {
	Addr   netip.Addr
	Number uint64
}

func (s Cursor) before(o Cursor) bool {
	if c := s.Addr.Compare(o.Addr); c != 0 {
		return c < 0
	}
	return s.Number < o.Number
}

// Spot returns the position of r in address order.
func (r *Record) Spot() Cursor {
	if r.Address.IsValid() {
		return Cursor{r.Address, r.Number}
	}
	return Cursor{r.Subnet.Addr(), r.Number}
}

// seed differs in each process, so that nobody can construct many identities with the same hash. No result
// depends on it, because every match is verified.
var seed = maphash.MakeSeed()

func hashOf(text string) uint64 { return maphash.String(seed, text) }

// NewBook returns an empty book.
func NewBook() *Book {
	return &Book{
		records: tree.New(func(a, b entry) bool { return a.number < b.number }),
		found: tree.New(func(a, b indexEntry) bool {
			return a.hash < b.hash || a.hash == b.hash && a.number < b.number
		}),
		placed: tree.New(Cursor.before),
	}
}

// Len returns the number of records.
func (b *Book) Len() int { return tree.Of(b.records).Len() }

// Any reports whether there are records.
func (b *Book) Any() bool { return b.size.Load() > 0 }

// Empty reports whether the book has never counted a change. Such a book is omitted from digests and
// snapshots.
func (b *Book) Empty() bool { return b.Last == 0 && b.Revision == 0 }

// SetCounters sets the counters to those of the book that is being restored.
func (b *Book) SetCounters(last, revision uint64) { b.Counters = Counters{last, revision} }

// AppendGiven appends the arguments for SetCounters, as uvarints.
func (g Counters) AppendGiven(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, g.Last), g.Revision)
}

// Put adds r, and replaces the record with the same number if there is one.
func (b *Book) Put(r Record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.remove(r.Number)
	octets := string(r.Append(nil))
	tree.Of(b.records).Set(entry{r.Number, octets})
	b.Last, b.Revision = max(b.Last, r.Number), max(b.Revision, r.Revision)
	b.count(octets, 1)
	for _, id := range append(r.Identities(), nameIdentity(r.Hostname)) {
		tree.Of(b.found).Set(indexEntry{hashOf(id), r.Number})
		b.kinds[id[0]]++
	}
	tree.Of(b.placed).Set(r.Spot())
	if r.Address.IsValid() {
		b.taken.Set(r.Address, true)
	}
	b.places[r.Place.Kinds()]++
	b.size.Add(1)
}

// Delete removes the record with the given number.
func (b *Book) Delete(number uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.remove(number)
}

func (b *Book) remove(number uint64) {
	copy(b.recent[1:], b.recent[:])
	b.recent[0] = number
	old, ok := tree.Of(b.records).Delete(entry{number: number})
	if !ok {
		return
	}
	r, _ := Parse(old.octets)
	b.count(old.octets, -1)
	for _, id := range append(r.Identities(), nameIdentity(r.Hostname)) {
		tree.Of(b.found).Delete(indexEntry{hashOf(id), number})
		b.kinds[id[0]]--
	}
	tree.Of(b.placed).Delete(r.Spot())
	if r.Address.IsValid() {
		b.taken.Set(r.Address, false)
	}
	b.places[r.Place.Kinds()]--
	b.size.Add(-1)
}

// count adds the digest of a record to the sum, or subtracts it.
func (b *Book) count(octets string, times int64) {
	sum := sha256.Sum256([]byte(octets))
	for i := range b.sum {
		b.sum[i] += uint64(times) * binary.LittleEndian.Uint64(sum[8*i:])
	}
}

// Sum returns a digest of all records and of the counters, in constant time.
func (b *Book) Sum() []byte {
	out := b.AppendGiven(nil)
	for _, lane := range b.sum {
		out = binary.LittleEndian.AppendUint64(out, lane)
	}
	return out
}

// Get returns the record with that number.
func (b *Book) Get(number uint64) (Record, bool) {
	e, ok := tree.Of(b.records).Get(entry{number: number})
	if !ok {
		return Record{}, false
	}
	r, err := Parse(e.octets)
	return r, err == nil
}

// Having returns the records with the given identity, sorted by number. Each link has at most one.
func (b *Book) Having(identity string) []Record {
	return b.having(identity, func(r *Record) bool { return slices.Contains(r.Identities(), identity) })
}

// Wanted lists values, of which a record must have one. Identifiers are raw octets.
type Wanted struct {
	Hardware, ClientIDs, DUIDs []string
	Addresses                  []netip.Addr
}

// Find returns the wanted records, sorted by number. It returns false for a GUID, which the index cannot find
// because client identifiers contain it in several forms. The caller must then read all records.
func (b *Book) Find(w Wanted) (found []Record, indexed bool) {
	for _, card := range w.Hardware {
		if IsGUID([]byte(card)) {
			return nil, false
		}
		found = append(found, b.Having(HardwareIdentity(card))...)
	}
	for _, id := range w.ClientIDs {
		found = append(found, b.Having(ClientIDIdentity(id))...)
	}
	for _, duid := range w.DUIDs {
		found = append(found, b.Having(DUIDIdentity(duid))...)
	}
	for _, a := range w.Addresses {
		if r, ok := b.At(a); ok {
			found = append(found, r)
		}
	}
	slices.SortFunc(found, func(x, y Record) int { return cmp.Compare(x.Number, y.Number) })
	return slices.CompactFunc(found, func(x, y Record) bool { return x.Number == y.Number }), true
}

// NameOfCard returns the name that a record on any link gives to a network card, or "".
func (b *Book) NameOfCard(card string) (name string) {
	if card == "" || !b.Any() {
		return ""
	}
	for _, r := range b.Having(HardwareIdentity(card)) {
		name = cmp.Or(name, r.Name, r.Hostname)
	}
	return name
}

// Called returns the records whose host name matches up to the first dot, sorted by number.
func (b *Book) Called(hostname string) []Record {
	id := nameIdentity(hostname)
	return b.having(id, func(r *Record) bool { return nameIdentity(r.Hostname) == id })
}

// nameIdentity returns the lookup key for a host name.
func nameIdentity(hostname string) string {
	label, _, _ := strings.Cut(hostname, ".")
	return "n" + strings.ToLower(label)
}

func (b *Book) having(identity string, has func(*Record) bool) (out []Record) {
	if !b.Any() {
		return nil
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	// Each client is looked up by several kinds of identity, and most sites use one kind.
	if identity == "" || b.kinds[identity[0]] == 0 {
		return nil
	}
	hash := hashOf(identity)
	tree.Of(b.found).Ascend(indexEntry{hash: hash}, func(f indexEntry) bool {
		if f.hash != hash {
			return false
		}
		if r, ok := b.Get(f.number); ok && has(&r) {
			out = append(out, r)
		}
		return true
	})
	return out
}

// Has reports whether an address has a record.
func (b *Book) Has(a netip.Addr) bool {
	if !b.Any() {
		return false
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.taken.Now().Has(a)
}

// At returns the record of an address.
func (b *Book) At(a netip.Addr) (r Record, ok bool) {
	if !b.Has(a) {
		return Record{}, false
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	tree.Of(b.placed).Ascend(Cursor{Addr: a}, func(s Cursor) bool {
		if s.Addr == a {
			r, ok = b.Get(s.Number)
		}
		return s.Addr == a && r.Address != a
	})
	return r, ok && r.Address == a
}

// NamesPlaces reports whether any record identifies a place by exactly these kinds. With 0, it reports
// whether any record is for a place.
func (b *Book) NamesPlaces(kinds uint8) bool {
	if !b.Any() {
		return false
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	if kinds == 0 {
		return b.size.Load() > int64(b.places[0])
	}
	return b.places[kinds] > 0
}

// Taken returns the addresses that have a record. The result is valid until the book changes.
func (b *Book) Taken() *lease.Space { return b.taken.Now() }

// All returns the records in ascending order of numbers, starting at from.
func (b *Book) All(from uint64) iter.Seq[Record] { return all(b.records, from) }

func all(records tree.Tree[entry], from uint64) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		tree.Of(records).Ascend(entry{number: from}, func(e entry) bool {
			r, err := Parse(e.octets)
			return err == nil && yield(r)
		})
	}
}

// From returns the records in address order, starting at from.
func (b *Book) From(from Cursor) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		tree.Of(b.placed).Ascend(from, func(s Cursor) bool {
			r, ok := b.Get(s.Number)
			return ok && yield(r)
		})
	}
}

// Spots returns the positions of the records, starting at from. It is ten times as fast as From. Like Now, it
// is safe to use while the log advances.
func (b *Book) Spots(from Cursor) iter.Seq[Cursor] {
	b.mu.Lock()
	defer b.mu.Unlock()
	placed := tree.Copy(b.placed)
	return func(yield func(Cursor) bool) { tree.Of(placed).Ascend(from, yield) }
}

// Within returns the number of records whose position is in p, in O(log² n). A record without an address is
// counted at the first address of its subnet.
func (b *Book) Within(p netip.Prefix) int {
	before := func(after func(netip.Addr) bool) int {
		return sort.Search(tree.Of(b.placed).Len(), func(i int) bool {
			s, _ := tree.Of(b.placed).GetAt(i)
			return after(s.Addr)
		})
	}
	first := before(func(a netip.Addr) bool { return a.Compare(p.Addr()) >= 0 })
	return before(func(a netip.Addr) bool { return a.Compare(p.Addr()) >= 0 && !p.Contains(a) }) - first
}

// Now returns a snapshot of all records, sorted by number. Unlike All, it is safe to use while the log
// advances.
func (b *Book) Now() iter.Seq[Record] {
	b.mu.Lock()
	defer b.mu.Unlock()
	return all(tree.Copy(b.records), 0)
}

// Frozen is a snapshot of the records of a Book.
type Frozen struct {
	Counters
	records tree.Tree[entry]
}

// Copy returns a copy of the book in O(1), for long reads. The log can advance in the meantime, because
// changes are copy-on-write.
func (b *Book) Copy() *Book {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := &Book{
		records: tree.Copy(b.records), found: tree.Copy(b.found), placed: tree.Copy(b.placed),
		taken: b.taken.Copy(), kinds: b.kinds, places: b.places, sum: b.sum, recent: b.recent,
		Counters: b.Counters,
	}
	out.size.Store(b.size.Load())
	return out
}

// Freeze returns a snapshot of the records in O(1). Later changes are copy-on-write.
func (b *Book) Freeze() Frozen { return Frozen{b.Counters, tree.Copy(b.records)} }

// Records returns the records by number, each in the encoding of Append.
func (f Frozen) Records() iter.Seq[string] {
	return func(yield func(string) bool) {
		tree.Of(f.records).Scan(func(e entry) bool { return yield(e.octets) })
	}
}
