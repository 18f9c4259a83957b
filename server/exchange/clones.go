package exchange

import (
	"hash/maphash"
	"sync"
	"time"

	"port67/storage/lease"
)

// A client identifier whose hardware address changes clonedChanges times within clonedWithin belongs to
// several running machines. Replacing a network card changes the address only once (V4-085).
const (
	clonedChanges = 3
	clonedWithin  = time.Minute
)

// Clones detects machines that share a client identifier, as copies of one image do (W-040). It is local to
// this node and has a fixed size. When the table is full, the least recently seen client is evicted.
type Clones struct {
	mu   sync.Mutex
	seed maphash.Seed // prevents a search for identifiers that collide
	sets [][4]cloneEntry
}

// cloneEntry is an identifier and the hardware address it was seen with last.
type cloneEntry struct {
	client, hardware uint64
	heard            int64                // Unix time in nanoseconds, as in changes
	changes          [clonedChanges]int64 // the latest changes of the hardware address, oldest first
}

// NewClones returns a Clones that is sized for the given number of clients.
func NewClones(clients int) *Clones {
	return &Clones{seed: maphash.MakeSeed(), sets: make([][4]cloneEntry, setsFor(clients/4))}
}

// Note records a message of client k on link from chaddr, which is a hardware address or another value that
// distinguishes machines on the link. It reports whether chaddr has changed clonedChanges times within
// clonedWithin, and then restarts the count.
func (c *Clones) Note(k lease.Key, link string, htype uint8, chaddr []byte, at time.Time) bool {
	client := c.name(k, link)
	var h maphash.Hash
	h.SetSeed(c.seed)
	_ = h.WriteByte(htype) // never an error
	h.Write(chaddr)
	hardware, now := h.Sum64(), at.UnixNano()
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.place(client)
	if e.client != client || now < e.heard { // A new client, or the clock was set back.
		*e = cloneEntry{client: client, hardware: hardware, heard: now}
		return false
	}
	e.heard = now
	if e.hardware == hardware {
		return false
	}
	e.hardware = hardware
	copy(e.changes[:], e.changes[1:])
	e.changes[clonedChanges-1] = now
	if e.changes[0] == 0 || now-e.changes[0] > int64(clonedWithin) {
		return false
	}
	e.changes = [clonedChanges]int64{}
	return true
}

// Declined records that client k found its address in use. It reports whether the other machine seems to be a
// clone, because k changed its hardware address just before. This detects clones that do not start together.
func (c *Clones) Declined(k lease.Key, link string, at time.Time) bool {
	client, now := c.name(k, link), at.UnixNano()
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.place(client)
	last := e.changes[clonedChanges-1]
	if e.client != client || last == 0 || now-last > int64(clonedWithin) {
		return false
	}
	e.changes = [clonedChanges]int64{}
	return true
}

// name returns the hash that identifies the client in the table.
func (c *Clones) name(k lease.Key, link string) uint64 {
	var h maphash.Hash
	h.SetSeed(c.seed)
	_, _ = h.WriteString(string(k)) // never an error
	_, _ = h.WriteString(link)
	return h.Sum64()
}

// place returns the client's entry, or the entry to evict for it.
func (c *Clones) place(client uint64) *cloneEntry {
	set := &c.sets[client%uint64(len(c.sets))]
	e := &set[0]
	for i := range set {
		if set[i].client == client {
			return &set[i]
		}
		if set[i].heard < e.heard {
			e = &set[i]
		}
	}
	return e
}
