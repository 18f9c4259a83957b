package exchange

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"port67/storage/lease"
)

const (
	// stationsMax is the number of earlier stations that are remembered for a client.
	stationsMax = 3
	// declinedWithin is the maximum time from a change of the station to a DECLINE that indicates a clone.
	declinedWithin = time.Minute
)

// Clones detects machines that share a client identifier, as copies of one image do (W-040). It finds the
// evidence that the log lacks: declines, DHCPv6 clients without a hardware address, more clones than a lease
// lists, and all evidence below feature level 5. It is local to this node and has a fixed size. When the
// table is full, the least recently seen client is evicted.
type Clones struct {
	mu   sync.Mutex
	seed maphash.Seed // prevents a search for identifiers that collide
	sets [][4]cloneEntry
}

// station is a hardware address or a link-local address.
type station struct {
	n      uint8
	octets [16]byte
}

func stationOf(b []byte) (s station) {
	s.n = uint8(copy(s.octets[:], b))
	return s
}

func (s *station) String() string { return string(s.octets[:s.n]) }

// cloneEntry is an identifier and the stations that have sent it. Times are Unix times in seconds.
type cloneEntry struct {
	client            uint64
	heard             int64
	changed           uint32              // when current replaced previous; 0 after a DECLINE was reported
	earlier           [stationsMax]uint32 // hashes of the stations before current, the most recent first
	left              [stationsMax]uint32 // when each of these stations was last heard
	current, previous station
}

// Suspicion is the evidence that two stations send one client identifier. The stations are raw octets.
type Suspicion struct {
	Station, Other string
	// Silent is the time since the last message of Other.
	Silent time.Duration
	// Span is the time that the evidence covers. The stations have run at the same time only if Span is
	// shorter than a lease.
	Span time.Duration
}

// NewClones returns a Clones that is sized for the given number of clients.
func NewClones(clients int) *Clones {
	return &Clones{seed: maphash.MakeSeed(), sets: make([][4]cloneEntry, setsFor(clients/4))}
}

// Observe records a message of client k on link. from is a hardware address, or another value that
// distinguishes machines on the link. Observe returns a Suspicion if from has returned after another station,
// or if from is the fifth station in a row. Replacing a network card does neither (V4-085).
func (c *Clones) Observe(k lease.Key, link string, from []byte, at time.Time) (Suspicion, bool) {
	client, here, now := c.name(k, link), stationOf(from), at.Unix()
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.place(client)
	if e.client != client || now < e.heard { // A new client, or the clock was set back.
		*e = cloneEntry{client: client, heard: now, current: here}
		return Suspicion{}, false
	}
	before := e.heard
	if e.heard = now; e.current == here {
		return Suspicion{}, false
	}
	i := slices.Index(e.earlier[:], c.hash(here))
	if i < 0 {
		i = stationsMax - 1 // The list forgets its oldest station.
	}
	left := e.left[i]
	copy(e.earlier[1:], e.earlier[:i])
	copy(e.left[1:], e.left[:i])
	e.earlier[0], e.left[0] = c.hash(e.current), uint32(before)
	e.current, e.previous, e.changed = here, e.current, uint32(now)
	if left == 0 {
		return Suspicion{}, false
	}
	return e.suspicion(now, left), true
}

// ObserveDecline records that client k found its address in use. It returns a Suspicion if the station of k
// has changed just before, because the other host is then probably the previous station.
func (c *Clones) ObserveDecline(k lease.Key, link string, at time.Time) (Suspicion, bool) {
	client, now := c.name(k, link), at.Unix()
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.place(client)
	changed := e.changed
	if e.client != client || changed == 0 || since(changed, now) > declinedWithin {
		return Suspicion{}, false
	}
	e.changed = 0
	s := e.suspicion(now, changed)
	s.Silent = 0 // The other host has just defended the address.
	return s, true
}

// suspicion returns the evidence against the last two stations, which covers the time from began to now.
func (e *cloneEntry) suspicion(now int64, began uint32) Suspicion {
	return Suspicion{e.current.String(), e.previous.String(), since(e.left[0], now), since(began, now)}
}

// since returns the time from then to now.
func since(then uint32, now int64) time.Duration {
	return time.Duration(uint32(now)-then) * time.Second
}

// hash returns a hash of s that is never 0.
func (c *Clones) hash(s station) uint32 { return uint32(maphash.Comparable(c.seed, s)) | 1 }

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
