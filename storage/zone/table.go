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

	"github.com/tidwall/btree"
)

const (
	keysMax     = 256
	troublesMax = 4096
	whyLenMax   = 1024
	nameLenMax  = 253 // RFC 1035 §2.3.4, as text

	secretLenMax = 65536 // a keytab has a few hundred octets for each key in it
)

// Table is the records by address and by name; the keys, and what is wrong with zones. Reading is safe beside
// reading; whoever changes or freezes a Table has it alone.
type Table struct {
	records *btree.BTreeG[Record] // by address, then by name; copied on write
	named   *btree.BTreeG[place]
	sum     [4]uint64 // of the digests of all records, lane by lane

	// Matters are everything else. Its slices are never changed in place.
	Matters
}

// Matters are what concerns zones as a whole.
type Matters struct {
	// Term is how often a leader has begun to write names: whoever was it before notes nothing any more.
	Term     uint64
	Keys     []Key     // by name
	Troubles []Trouble // by zone
}

// place finds a record by its name.
type place struct {
	name string
	addr netip.Addr
}

// NewTable returns an empty table.
func NewTable() *Table {
	alone := btree.Options{NoLocks: true}
	return &Table{
		records: btree.NewBTreeGOptions(func(a, b Record) bool {
			return cmp.Or(a.Addr.Compare(b.Addr), strings.Compare(a.Name, b.Name)) < 0
		}, alone),
		named: btree.NewBTreeGOptions(func(a, b place) bool {
			return cmp.Or(strings.Compare(a.name, b.name), a.addr.Compare(b.addr)) < 0
		}, alone),
	}
}

// Empty says whether nobody has ever written names into a zone, or has keys for it.
func (t *Table) Empty() bool { return t.records.Len() == 0 && t.Matters.empty() }

func (m *Matters) empty() bool { return m.Term == 0 && len(m.Keys) == 0 && len(m.Troubles) == 0 }

// Len returns the number of records.
func (t *Table) Len() int { return t.records.Len() }

// Put sets r. One that says nothing is forgotten: it does not stand, and nothing keeps it from being tried.
func (t *Table) Put(r Record) {
	var old Record
	var there bool
	if r.Forward == Absent && r.Reverse == Absent && r.Refused == 0 {
		old, there = t.records.Delete(r)
		t.named.Delete(place{r.Name, r.Addr})
	} else {
		old, there = t.records.Set(r)
		t.named.Set(place{r.Name, r.Addr})
		t.count(&r, false)
	}
	if there {
		t.count(&old, true)
	}
}

// count notes in the sum that r is there, or that it is gone.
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

// digest returns a digest that no other Record has.
func (r *Record) digest() [32]byte {
	var scratch [256]byte
	b := scratch[:0]
	for _, text := range [...]string{string(r.Addr.AsSlice()), r.Name, string(r.Client)} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	b = append(b, byte(r.Forward), byte(r.Reverse), byte(r.Refused))
	return sha256.Sum256(binary.AppendVarint(b, int64(r.Written)))
}

// Sum returns a digest of all records. It costs the same however many there are.
func (t *Table) Sum() []byte {
	var out []byte
	for _, lane := range t.sum {
		out = binary.LittleEndian.AppendUint64(out, lane)
	}
	return out
}

// From returns the records of address a and those behind it, by address and name; all if a is the zero Addr.
func (t *Table) From(a netip.Addr) iter.Seq[Record] {
	return func(yield func(Record) bool) { t.records.Ascend(Record{Addr: a}, yield) }
}

// Named returns the records of a name, by address.
func (t *Table) Named(name string) (out []Record) {
	t.named.Ascend(place{name: name}, func(p place) bool {
		if p.name != name {
			return false
		}
		r, _ := t.records.Get(Record{Addr: p.addr, Name: name})
		out = append(out, r)
		return true
	})
	return out
}

// Retry forgets when the records of a name were refused, or those of all names if it is empty: they are tried
// again.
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

// Wrong says what is wrong with r; empty if nothing is.
func (r *Record) Wrong() string {
	switch {
	case !r.Addr.IsValid() || r.Addr.Zone() != "":
		return "record without an address"
	case r.Name == "" || len(r.Name) > nameLenMax || strings.ToLower(r.Name) != r.Name:
		return "record with an invalid name"
	case r.Forward > Standing || r.Reverse > Standing || r.Refused > Denied:
		return "record with an unknown status"
	}
	return ""
}

// NoteTrouble sets what is wrong with a zone. One without a cause is over.
func (m *Matters) NoteTrouble(t Trouble) {
	i, there := slices.BinarySearchFunc(m.Troubles, t.Zone, func(t Trouble, zone string) int {
		return strings.Compare(t.Zone, zone)
	})
	t.Why = strings.ToValidUTF8(t.Why[:min(len(t.Why), whyLenMax)], "")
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

func (m *Matters) findKey(name string) (int, bool) {
	return slices.BinarySearchFunc(m.Keys, name, func(k Key, name string) int {
		return strings.Compare(k.Name, name)
	})
}

// Key returns the key of a name.
func (m *Matters) Key(name string) (Key, bool) {
	i, there := m.findKey(name)
	if !there {
		return Key{}, false
	}
	k := m.Keys[i]
	k.Secret = bytes.Clone(k.Secret)
	return k, true
}

// PutKey adds k or sets it in the place of the one of its name. It returns why not, or nothing.
func (m *Matters) PutKey(k Key) string {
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

// DeleteKey forgets a key. To delete it twice is to delete it once.
func (m *Matters) DeleteKey(name string) {
	if i, there := m.findKey(name); there {
		m.Keys = slices.Delete(slices.Clone(m.Keys), i, i+1)
	}
}

// Frozen is a Table as it was at one moment.
type Frozen struct {
	Matters
	records *btree.BTreeG[Record]
}

// Freeze returns t as it is now, in O(1).
func (t *Table) Freeze() Frozen { return Frozen{t.Matters, t.records.IsoCopy()} }

// Empty says whether the Table was empty.
func (f *Frozen) Empty() bool { return f.records.Len() == 0 && f.Matters.empty() }

// Records returns the records by address and name.
func (f *Frozen) Records() iter.Seq[Record] { return f.records.Scan }
