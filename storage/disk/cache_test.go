package disk

import (
	"bytes"
	"path/filepath"
	"runtime"
	"testing"
	"weak"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// TestCache_G13_BoundedByNumberAndOctets: evicted entries are still read from the store.
func TestCache_G13_BoundedByNumberAndOctets(t *testing.T) {
	store := raft.NewInmemStore()
	c := newCache(store)
	big := bytes.Repeat([]byte{'x'}, cacheBytesMax/8)
	index := uint64(0)
	add := func(data []byte) {
		index++
		if err := c.StoreLog(&raft.Log{Index: index, Data: data}); err != nil {
			t.Fatal(err)
		}
		if c.bytes > cacheBytesMax {
			t.Fatalf("after entry %d: %d octets kept, at most %d", index, c.bytes, cacheBytesMax)
		}
	}
	for range 2 * cacheLen {
		add([]byte("small"))
	}
	if c.bytes != cacheLen*len("small") {
		t.Errorf("%d octets kept of small entries, want %d", c.bytes, cacheLen*len("small"))
	}
	for range 20 {
		add(big)
	}
	add([]byte("last"))
	for i := uint64(1); i <= index; i++ {
		var got raft.Log
		if err := c.GetLog(i, &got); err != nil || got.Index != i {
			t.Fatalf("entry %d: got %d, %v", i, got.Index, err)
		}
	}
}

// TestCache_G20_ReadingOnLeavesWhatItHas: a caller that reuses one variable first gets entries from the
// cache, and then older entries from the store. The database decodes the older entries into the buffer that
// the variable still refers to.
func TestCache_G20_ReadingOnLeavesWhatItHas(t *testing.T) {
	store, err := raftboltdb.NewBoltStore(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if err := store.StoreLog(&raft.Log{Index: 1, Data: []byte("older")}); err != nil {
		t.Fatal(err)
	}
	c := newCache(store)
	if err := c.StoreLog(&raft.Log{Index: 2, Data: []byte("newer")}); err != nil {
		t.Fatal(err)
	}
	var entry raft.Log
	for _, want := range []raft.Log{
		{Index: 2, Data: []byte("newer")}, {Index: 1, Data: []byte("older")}, {Index: 2, Data: []byte("newer")},
	} {
		if err := c.GetLog(want.Index, &entry); err != nil || !bytes.Equal(entry.Data, want.Data) {
			t.Errorf("entry %d: %q, %v, want %q", want.Index, entry.Data, err, want.Data)
		}
	}
}

// TestCache_DeletedEntriesAreGone: a suffix that another leader overwrites must not be read from memory.
func TestCache_DeletedEntriesAreGone(t *testing.T) {
	c := newCache(raft.NewInmemStore())
	for i := uint64(1); i <= 10; i++ {
		if err := c.StoreLog(&raft.Log{Index: i, Term: 1, Data: []byte("old")}); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.DeleteRange(6, 10); err != nil {
		t.Fatal(err)
	}
	var got raft.Log
	if err := c.GetLog(7, &got); err == nil {
		t.Errorf("entry 7 is still there: %v", got)
	}
	if err := c.StoreLog(&raft.Log{Index: 6, Term: 2, Data: []byte("new")}); err != nil {
		t.Fatal(err)
	}
	if err := c.GetLog(6, &got); err != nil || got.Term != 2 {
		t.Errorf("entry 6: term %d, %v", got.Term, err)
	}
	if c.bytes != 5*3+3 {
		t.Errorf("%d octets counted, want 18", c.bytes)
	}
}

// forgetful is a store that keeps nothing.
type forgetful struct{ raft.LogStore }

func (forgetful) StoreLogs([]*raft.Log) error { return nil }

// TestCache_KeepsEntriesAlone: the library's entries are parts of futures, which hold the results of all their
// commands.
func TestCache_KeepsEntriesAlone(t *testing.T) {
	c := newCache(forgetful{})
	future := &struct {
		entry   raft.Log
		results [1 << 10]byte
	}{entry: raft.Log{Index: 1}}
	if err := c.StoreLog(&future.entry); err != nil {
		t.Fatal(err)
	}
	seen := weak.Make(future)
	runtime.GC()
	if seen.Value() != nil {
		t.Error("the future of a stored entry is still in memory")
	}
	var got raft.Log
	if err := c.GetLog(1, &got); err != nil || got.Index != 1 {
		t.Errorf("GetLog(1) = %v, %v", got, err)
	}
}
