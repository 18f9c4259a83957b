package zone

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/storage/internal/tree"
)

const (
	keysMax     = 256
	troublesMax = 4096
	whyLenMax   = 1024
	nameLenMax  = 253 // RFC 1035 §2.3.4, as text

	secretLenMax = 65536 // a keytab has a few hundred bytes per key
)

// Table holds the records, indexed by address and by name, the keys, and the problems of zones. Concurrent
// reads are safe. Changing or freezing a Table requires exclusive access.
type Table struct {
	records tree.Tree[Record] // by address, then by name; copied on write
	named   tree.Tree[nameKey]
	sum     [4]uint64 // sum of the digests of all records, in four lanes

	// The slices of ZoneStates are never changed in place.
	ZoneStates
}

// ZoneStates holds the data that concerns whole zones.
type ZoneStates struct {
	// Term counts how often a leader has started to write names. Updates from an earlier term are refused.
	Term     uint64
	Keys     []Key     // sorted by name
	Troubles []Trouble // sorted by zone
}

// nameKey indexes a record by its name.
type nameKey struct {
	name string
	addr netip.Addr
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{
		records: tree.New(func(a, b Record) bool {
			return cmp.Or(a.Addr.Compare(b.Addr), strings.Compare(a.Name, b.Name)) < 0
		}),
		named: tree.New(func(a, b nameKey) bool {
			return cmp.Or(strings.Compare(a.name, b.name), a.addr.Compare(b.addr)) < 0
		}),
	}
}

// Empty reports whether no names were ever written to a zone, and there are no keys.
func (t *Table) Empty() bool { return tree.Of(t.records).Len() == 0 && t.ZoneStates.empty() }

func (m *ZoneStates) empty() bool { return m.Term == 0 && len(m.Keys) == 0 && len(m.Troubles) == 0 }

// Len returns the number of records.
func (t *Table) Len() int { return tree.Of(t.records).Len() }

// Put stores r. A record that is absent from the zones and was not refused is removed instead.
func (t *Table) Put(r Record) {
	var old Record
	var there bool
	if r.Forward == Absent && r.Reverse == Absent && r.Refused == 0 {
		old, there = tree.Of(t.records).Delete(r)
		tree.Of(t.named).Delete(nameKey{r.Name, r.Addr})
	} else {
		old, there = tree.Of(t.records).Set(r)
		tree.Of(t.named).Set(nameKey{r.Name, r.Addr})
		t.count(&r, false)
	}
	if there {
		t.count(&old, true)
	}
}

// count adds the digest of r to the sum, or subtracts it if gone is true.
func (t *Table) count(r *Record, gone bool) {
	sum := r.digest()
	for i := range t.sum {
		lane := binary.LittleEndian.Uint64(sum[8*i:])
		if gone {
			lane = -lane
		}
		t.sum[i] += lane
	}
}

// digest returns a digest of all fields of r.
func (r *Record) digest() [32]byte {
	var scratch [256]byte
	b := scratch[:0]
	for _, text := range [...]string{string(r.Addr.AsSlice()), r.Name, string(r.Client)} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	b = append(b, byte(r.Forward), byte(r.Reverse), byte(r.Refused))
	return sha256.Sum256(binary.AppendVarint(b, int64(r.Written)))
}

// Sum returns a digest of all records, in constant time.
func (t *Table) Sum() []byte {
	var out []byte
	for _, lane := range t.sum {
		out = binary.LittleEndian.AppendUint64(out, lane)
	}
	return out
}

// From returns the records in order of address and name, starting at address a. With the zero Addr it returns
// all records.
func (t *Table) From(a netip.Addr) iter.Seq[Record] {
	return func(yield func(Record) bool) { tree.Of(t.records).Ascend(Record{Addr: a}, yield) }
}

// Named returns the records of a name, by address.
func (t *Table) Named(name string) (out []Record) {
	tree.Of(t.named).Ascend(nameKey{name: name}, func(p nameKey) bool {
		if p.name != name {
			return false
		}
		r, _ := tree.Of(t.records).Get(Record{Addr: p.addr, Name: name})
		out = append(out, r)
		return true
	})
	return out
}

// Retry clears the time of refusal in the records of a name, so that they are tried again. An empty name
// selects all names.
func (t *Table) Retry(name string) {
	var refused []Record
	if name != "" {
		refused = t.Named(name)
	} else {
		refused = slices.Collect(t.From(netip.Addr{}))
	}
	for _, r := range refused {
		if r.Refused != 0 {
			r.Written = 0
			t.Put(r)
		}
	}
}

// Wrong returns why r is invalid, or "" if it is valid.
func (r *Record) Wrong() string {
	switch {
	case !r.Addr.IsValid() || r.Addr.Zone() != "":
		return "record without an address"
	case r.Name == "" || len(r.Name) > nameLenMax || strings.ToLower(r.Name) != r.Name:
		return "record with an invalid name"
	case r.Forward > Present || r.Reverse > Present || r.Refused > Denied:
		return "record with an unknown status"
	}
	return ""
}

// NoteTrouble records the problem of a zone. An empty Why clears the problem.
func (m *ZoneStates) NoteTrouble(t Trouble) {
	i, there := slices.BinarySearchFunc(m.Troubles, t.Zone, func(t Trouble, zone string) int {
		return strings.Compare(t.Zone, zone)
	})
	t.Why = humanize.Truncate(t.Why, whyLenMax)
	switch {
	case t.Why == "" && there:
		m.Troubles = slices.Delete(slices.Clone(m.Troubles), i, i+1)
	case t.Why == "" || !there && len(m.Troubles) >= troublesMax:
	case there:
		m.Troubles = slices.Clone(m.Troubles)
		m.Troubles[i] = t
	default:
		m.Troubles = slices.Insert(slices.Clone(m.Troubles), i, t)
	}
}

func (m *ZoneStates) findKey(name string) (int, bool) {
	return slices.BinarySearchFunc(m.Keys, name, func(k Key, name string) int {
		return strings.Compare(k.Name, name)
	})
}

// Key returns the key with the given name.
func (m *ZoneStates) Key(name string) (Key, bool) {
	i, there := m.findKey(name)
	if !there {
		return Key{}, false
	}
	k := m.Keys[i]
	k.Secret = bytes.Clone(k.Secret)
	return k, true
}

// PutKey adds k, or replaces the key with the same name. It returns the reason for a refusal, or "".
func (m *ZoneStates) PutKey(k Key) string {
	i, there := m.findKey(k.Name)
	if why := k.Wrong(); why != "" {
		return why
	}
	if !there && len(m.Keys) >= keysMax {
		return "there are too many keys: delete the keys that no zone uses"
	}
	k.Secret = bytes.Clone(k.Secret)
	m.Keys = slices.Clone(m.Keys)
	if there {
		m.Keys[i] = k
	} else {
		m.Keys = slices.Insert(m.Keys, i, k)
	}
	return ""
}

// DeleteKey removes a key. It is idempotent.
func (m *ZoneStates) DeleteKey(name string) {
	if i, there := m.findKey(name); there {
		m.Keys = slices.Delete(slices.Clone(m.Keys), i, i+1)
	}
}

// Frozen is a snapshot of a Table.
type Frozen struct {
	ZoneStates
	records tree.Tree[Record]
}

// Freeze returns a snapshot of t, in O(1).
func (t *Table) Freeze() Frozen { return Frozen{t.ZoneStates, tree.Copy(t.records)} }

// Empty reports whether the Table was empty.
func (f *Frozen) Empty() bool { return tree.Of(f.records).Len() == 0 && f.ZoneStates.empty() }

// Records returns the records by address and name.
func (f *Frozen) Records() iter.Seq[Record] { return tree.Of(f.records).Scan }
