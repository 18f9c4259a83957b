package zone

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"port67/storage/lease"
)

func record(last int, name string) Record {
	return Record{
		Addr: netip.AddrFrom4([4]byte{10, 67, 1, byte(last)}), Name: name, Client: lease.Key("h" + name), Forward: Present, Reverse: Present,
		Written: 67,
	}
}

// After any changes, the remaining records are found by address and by name, and the sum equals that of a
// table built from only these records.
func TestTable_HasWhatWasPutLast(t *testing.T) {
	r := rand.New(rand.NewPCG(67, 1))
	table, model := NewTable(), make(map[nameKey]Record)
	for range 5000 {
		one := record(r.IntN(20), "host-"+strconv.Itoa(r.IntN(10))+".example.org")
		one.Forward, one.Reverse, one.Refused = Status(r.IntN(3)), Status(r.IntN(3)), Reason(r.IntN(3))
		table.Put(one)
		if one.Forward == Absent && one.Reverse == Absent && one.Refused == 0 {
			delete(model, nameKey{one.Name, one.Addr})
		} else {
			model[nameKey{one.Name, one.Addr}] = one
		}
	}
	fresh := NewTable()
	for p, want := range model {
		fresh.Put(want)
		if !slices.Contains(table.Named(p.name), want) {
			t.Errorf("%s at %s is not found by its name", p.name, p.addr)
		}
	}
	got := slices.Collect(table.From(netip.Addr{}))
	if !slices.Equal(got, slices.Collect(fresh.From(netip.Addr{}))) || len(got) != len(model) || table.Len() != len(model) {
		t.Errorf("%d records, want %d", len(got), len(model))
	}
	if !slices.Equal(table.Sum(), fresh.Sum()) {
		t.Error("the sum depends on what was there before")
	}
}

func TestTable_FrozenStaysAsItWas(t *testing.T) {
	table := NewTable()
	table.Put(record(1, "a.example.org"))
	frozen := table.Freeze()
	table.Put(record(2, "b.example.org"))
	gone := record(1, "a.example.org")
	gone.Forward, gone.Reverse = Absent, Absent
	table.Put(gone)
	if got := slices.Collect(frozen.Records()); !slices.Equal(got, []Record{record(1, "a.example.org")}) {
		t.Errorf("frozen: %v", got)
	}
}

// After Retry, a refused record looks as if it was never tried, so the writer finds it. A deleted record
// would not be found.
func TestTable_RetryForgetsWhenANameWasRefused(t *testing.T) {
	taken, static := record(1, "a.example.org"), record(2, "b.example.org")
	taken.Refused, taken.Written = Taken, 5
	static.Refused, static.Written = Static, 7
	for name, want := range map[string][]lease.Instant{"a.example.org": {0, 7}, "": {0, 0}} {
		table := NewTable()
		table.Put(taken)
		table.Put(static)
		table.Retry(name)
		var got []lease.Instant
		for r := range table.From(netip.Addr{}) {
			got = append(got, r.Written)
		}
		if !slices.Equal(got, want) {
			t.Errorf("retry of %q leaves %v, want %v", name, got, want)
		}
	}
}

func TestMatters_TroublesAndKeys(t *testing.T) {
	var m ZoneStates
	for _, zone := range []string{"b", "a", "b"} {
		m.NoteTrouble(Trouble{Zone: zone, Why: "no answer" + strings.Repeat("…", 400)})
	}
	before := m.Troubles
	m.NoteTrouble(Trouble{Zone: "a"})
	if len(before) != 2 || before[0].Zone != "a" || len(m.Troubles) != 1 || m.Troubles[0].Zone != "b" || len(before[0].Why) > whyLenMax {
		t.Errorf("%v, then %v", before, m.Troubles)
	}
	key := Key{Name: "port67", Algorithm: "hmac-sha256", Secret: []byte("secret")}
	for _, change := range []func(*Key){
		func(k *Key) { k.Name = "Port67" }, func(k *Key) { k.Name = "" }, func(k *Key) { k.Algorithm = "hmac-md5" }, func(k *Key) { k.Secret = nil },
		func(k *Key) { k.Algorithm = GSSTSIG }, func(k *Key) { k.Principal = "port67@AD.EXAMPLE.ORG" },
	} {
		bad := key
		change(&bad)
		if m.PutKey(bad) == "" {
			t.Errorf("%+v was taken", bad)
		}
	}
	if why := m.PutKey(key); why != "" {
		t.Error(why)
	}
	if k, ok := m.Key("port67"); !ok || string(k.Secret) != "secret" {
		t.Errorf("%+v, %t", k, ok)
	}
	if m.DeleteKey("port67"); len(m.Keys) != 0 {
		t.Errorf("%v after its deletion", m.Keys)
	}
}
