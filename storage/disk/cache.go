package disk

import (
	"sync"

	"github.com/hashicorp/raft"
)

const (
	// cacheLen is the maximum number of recent entries in memory. With the cache, catching up a follower that
	// is slightly behind needs no disk reads (safety.md G13).
	cacheLen = 4096
	// cacheBytesMax is the maximum total size of the cached entries. Entries with a configuration are large,
	// and a script can write many of them.
	cacheBytesMax = 32 << 20
)

// cache is a raft.LogStore that keeps the newest entries of another store in memory, limited by number and by
// size. Other entries are read from the store.
type cache struct {
	store raft.LogStore

	mu    sync.Mutex
	bytes int
	first uint64 // lowest index that may be in the ring
	// ring holds copies of the entries, by index modulo cacheLen; index 0 marks an empty slot. The library's
	// own entries are embedded in futures, which would keep the result of every command in memory.
	ring [cacheLen]raft.Log
}

var _ raft.LogStore = (*cache)(nil)

func newCache(store raft.LogStore) *cache { return &cache{store: store} }

// FirstIndex is part of raft.LogStore.
func (c *cache) FirstIndex() (uint64, error) { return c.store.FirstIndex() }

// LastIndex is part of raft.LogStore.
func (c *cache) LastIndex() (uint64, error) { return c.store.LastIndex() }

// GetLog is part of raft.LogStore.
func (c *cache) GetLog(index uint64, into *raft.Log) error {
	c.mu.Lock()
	entry := c.ring[index%cacheLen]
	c.mu.Unlock()
	if entry.Index == index && index > 0 {
		*into = entry
		return nil
	}
	// The database decodes into the existing buffers of into, which may belong to an entry in the ring. That
	// entry would be overwritten, and wrong data would be sent to other nodes and applied here.
	*into = raft.Log{}
	return c.store.GetLog(index, into)
}

// StoreLog is part of raft.LogStore.
func (c *cache) StoreLog(entry *raft.Log) error { return c.StoreLogs([]*raft.Log{entry}) }

// StoreLogs is part of raft.LogStore. Entries are cached only after they are stored.
func (c *cache) StoreLogs(entries []*raft.Log) error {
	if err := c.store.StoreLogs(entries); err != nil {
		return err
	}
	c.keep(entries)
	return nil
}

// keep adds entries to the ring.
func (c *cache) keep(entries []*raft.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range entries {
		c.drop(e.Index)
		c.ring[e.Index%cacheLen] = *e
		c.bytes += len(e.Data)
		if e.Index >= cacheLen {
			c.first = max(c.first, e.Index-cacheLen+1)
		}
		for ; c.bytes > cacheBytesMax && c.first <= e.Index; c.first++ {
			c.drop(c.first)
		}
	}
}

// DeleteRange is part of raft.LogStore.
func (c *cache) DeleteRange(first, last uint64) error {
	c.mu.Lock()
	for i := range c.ring {
		if index := c.ring[i].Index; index > 0 && first <= index && index <= last {
			c.drop(index)
		}
	}
	c.first = min(c.first, first)
	c.mu.Unlock()
	return c.store.DeleteRange(first, last)
}

// drop clears the slot of index in the ring.
func (c *cache) drop(index uint64) {
	c.bytes -= len(c.ring[index%cacheLen].Data)
	c.ring[index%cacheLen] = raft.Log{}
}
