package lastseen

import (
	"cmp"
	"hash/maphash"
	"iter"
	"math"
	"slices"
	"sync"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/storage/lease"
)

const (
	// ClientsDefault is the default number of clients that a node remembers.
	ClientsDefault = 50_000
	// ClientSize is the memory that a Store needs for each client, in bytes: a slot and a bucket.
	ClientSize = 300
	// slotDataLen is the number of bytes of a compact message in one slot. A longer message continues in
	// further slots, so that the Store remembers fewer clients instead of parts of messages.
	slotDataLen = 250
	// returnAfter is the minimum time between two messages that make a client a regular one. A flood that two
	// relay agents forward contains each message twice, but at the same time.
	returnAfter = time.Second
	// acceptedWithin is the time after an OFFER in which an ACK belongs to it.
	acceptedWithin = 2 * time.Minute
	// staleAfter is the age from which the message of a newcomer is forgotten before all other messages.
	staleAfter = 7 * 24 * time.Hour
)

// The lists of messages, each from the oldest message to the newest. Their numbers are the indexes of the
// slots that anchor them.
const (
	newcomers = 1 // clients that have sent one message and got no lease, like most forged clients
	regulars  = 2
	earlier   = 3 // messages that are not the last of their client (phase.go)
	firstSlot = 4
)

// slot holds a message, or the continuation of a message. It has no pointers, so the garbage collector skips
// it. Slots refer to each other by index, and 0 means none.
type slot struct {
	key          uint64
	millis       int64
	chained      int32 // the next slot in the same bucket
	older, newer int32
	more         int32 // the continuation of the message, or the next free slot
	leaseTime    lease.Seconds
	place        uint16
	size         uint16 // of the whole compact message
	kind         uint16
	outcome      outcome.Outcome
	turn         turn.Reason
	list         uint8 // 0 in a free slot, and in a continuation
	phase        Phase
	data         [slotDataLen]byte
}

// place holds the names that many messages share.
type place struct{ iface, link string }

// Store holds the last message of a bounded number of clients. It is safe for concurrent use. A nil Store
// remembers nothing.
type Store struct {
	seed maphash.Seed // random, so that a sender cannot aim at one bucket

	mu      sync.Mutex
	slots   []slot
	buckets []int32
	fresh   int32          // the first slot that was never used
	free    int32          // the first slot that was used and is free again
	used    [firstSlot]int // the number of slots in each list
	places  []place        // the first is the zero place
	placeAt map[place]uint16
	compact []byte // working memory
	changes uint64
}

// New returns a Store for a number of clients, or nil if that number is 0.
func New(clients int) *Store {
	if clients <= 0 {
		return nil
	}
	s := &Store{
		seed: maphash.MakeSeed(), slots: make([]slot, firstSlot+clients), buckets: make([]int32, clients),
		fresh: firstSlot, places: []place{{}}, placeAt: map[place]uint16{{}: 0},
	}
	for _, list := range []int32{newcomers, regulars, earlier} {
		s.slots[list].older, s.slots[list].newer = list, list
	}
	return s
}

// Record makes m the last message of client c. It allocates nothing, and keeps no reference to the payload.
// A request for options does not replace the message that gave the client its current lease.
func (s *Store) Record(c Client, m *Message) { s.record(c, m, m.Leases[0].Time != 0) }

func (s *Store) record(c Client, m *Message, regular bool) {
	if s == nil || len(m.Payload) > PayloadMax || len(c.hardware)+len(c.id) == 0 {
		return
	}
	key, millis := s.keyOf(c), m.Time.UnixMilli()
	s.mu.Lock()
	defer s.mu.Unlock()
	why := m.Turn
	if i := s.find(key); i != 0 {
		last := &s.slots[i]
		since := millis - last.millis
		if m.Outcome == outcome.Informed && since/1000 < int64(last.leaseTime) && last.leaseTime != 0 {
			return
		}
		accepts := last.outcome == outcome.Offered && m.Outcome == outcome.Acknowledged
		if accepts && last.turn.Unusual() && since < acceptedWithin.Milliseconds() {
			why = last.turn // The client has chosen this node because of that offer.
		}
		regular = regular || last.list == regulars || since >= returnAfter.Milliseconds()
		s.supersede(i, c, m)
	}
	s.compact = m.appendCompact(s.compact[:0])
	i := s.fill(s.compact, millis)
	if i == 0 {
		return
	}
	e := &s.slots[i]
	e.key, e.millis, e.leaseTime, e.outcome, e.phase = key, millis, m.Leases[0].Time, m.Outcome, c.phase
	e.place, e.size, e.list = s.placeOf(place{m.Interface, m.Link}), uint16(len(s.compact)), newcomers
	if e.kind, e.turn = c.kind, why; regular {
		e.list = regulars
	}
	s.link(i)
	s.changes++
}

// link puts slot i into the bucket of its key, and into its list.
func (s *Store) link(i int32) {
	bucket := s.bucketOf(s.slots[i].key)
	s.slots[i].chained, *bucket = *bucket, i
	s.enlist(i)
}

// unlink reverses link.
func (s *Store) unlink(i int32) {
	at := s.bucketOf(s.slots[i].key)
	for *at != i {
		at = &s.slots[*at].chained
	}
	*at = s.slots[i].chained
	s.delist(i)
}

// keyOf returns the hash that identifies c. With 64 bits, two clients practically never share it.
func (s *Store) keyOf(c Client) uint64 {
	key := maphash.Bytes(s.seed, c.hardware)*3 + maphash.Bytes(s.seed, c.id)
	if c.ipv6 {
		return ^key
	}
	return key
}

func (s *Store) bucketOf(key uint64) *int32 { return &s.buckets[key%uint64(len(s.buckets))] }

// find returns the first slot of a client's message, or 0.
func (s *Store) find(key uint64) int32 {
	i := *s.bucketOf(key)
	for i != 0 && s.slots[i].key != key {
		i = s.slots[i].chained
	}
	return i
}

// placeOf returns the index of p in s.places, or 0 if that table is full.
func (s *Store) placeOf(p place) uint16 {
	i, ok := s.placeAt[p]
	if !ok && len(s.places) <= math.MaxUint16 {
		i = uint16(len(s.places))
		s.places, s.placeAt[p] = append(s.places, p), i
	}
	return i
}

// slotsFor returns the number of slots for a compact message of size bytes.
func slotsFor(size int) int { return (size + slotDataLen - 1) / slotDataLen }

// fill copies a compact message into slots, and returns the first, or 0 if the whole Store is too small.
func (s *Store) fill(compact []byte, now int64) (first int32) {
	need, all := slotsFor(len(compact)), len(s.buckets)
	if need > all {
		return 0
	}
	for all-s.inUse() < need {
		s.makeRoom(now)
	}
	for part := need - 1; part >= 0; part-- {
		i := s.free
		if i != 0 {
			s.free = s.slots[i].more
		} else {
			i = s.fresh
			s.fresh++
		}
		copy(s.slots[i].data[:], compact[part*slotDataLen:])
		s.slots[i].more, first = first, i
	}
	return first
}

// inUse returns the number of slots that are not free.
func (s *Store) inUse() int { return s.used[newcomers] + s.used[regulars] + s.used[earlier] }

// makeRoom forgets the oldest newcomer if it is stale, or if newcomers have a quarter of the slots. Otherwise
// it forgets the oldest regular client or, if that client's lease is still running at now, the oldest earlier
// message.
func (s *Store) makeRoom(now int64) {
	list, oldest := regulars, &s.slots[s.slots[regulars].newer]
	stale := s.used[newcomers] > 0 && now-s.slots[s.slots[newcomers].newer].millis > staleAfter.Milliseconds()
	switch {
	case stale || 4*s.used[newcomers] >= len(s.buckets) || s.used[regulars]+s.used[earlier] == 0:
		list = newcomers
	case s.used[earlier] > 0 && (s.used[regulars] == 0 || (now-oldest.millis)/1000 < int64(oldest.leaseTime)):
		s.remove(s.slots[earlier].newer)
		return
	}
	i := s.slots[list].newer
	s.removeEarlier(s.slots[i].key)
	s.remove(i)
}

// enlist makes slot i the newest of its list.
func (s *Store) enlist(i int32) {
	e := &s.slots[i]
	anchor := &s.slots[e.list]
	e.older, e.newer = anchor.older, int32(e.list)
	s.slots[anchor.older].newer = i
	anchor.older = i
	s.used[e.list] += slotsFor(int(e.size))
}

// delist takes slot i out of its list.
func (s *Store) delist(i int32) {
	e := &s.slots[i]
	s.slots[e.older].newer, s.slots[e.newer].older = e.newer, e.older
	s.used[e.list] -= slotsFor(int(e.size))
}

// remove forgets the message that begins in slot i.
func (s *Store) remove(i int32) {
	s.unlink(i)
	s.slots[i].list = 0
	for i != 0 {
		next := s.slots[i].more
		s.slots[i].more, s.free = s.free, i
		i = next
	}
}

// sortLists sorts the lists by the time of their messages.
func (s *Store) sortLists() {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []int32
	for i := range s.fresh {
		if s.slots[i].list != 0 {
			all = append(all, i)
		}
	}
	slices.SortFunc(all, func(a, b int32) int { return cmp.Compare(s.slots[a].millis, s.slots[b].millis) })
	for _, i := range all {
		s.delist(i)
		s.enlist(i)
	}
}

// read copies the message that begins in slot i to m, and reports whether one begins there. The caller holds
// the lock.
func (s *Store) read(i int32, m *Message) bool {
	e := &s.slots[i]
	if e.list == 0 {
		return false
	}
	p := s.places[e.place]
	m.Time, m.Outcome, m.Interface, m.Link = time.UnixMilli(e.millis), e.outcome, p.iface, p.link
	m.Turn, s.compact = e.turn, s.compact[:0]
	for ; i != 0; i = s.slots[i].more {
		s.compact = append(s.compact, s.slots[i].data[:]...)
	}
	return m.expand(s.compact[:e.size])
}

// get copies the last message of c to m, and reports whether there is one.
func (s *Store) get(c Client, m *Message) bool {
	key := s.keyOf(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.read(s.find(key), m)
}

// All returns the last messages in no particular order. Each Message, with its payload, is valid only until
// the next. The Store is locked for one message at a time, so a client that sends meanwhile may be missed, or
// returned twice.
func (s *Store) All() iter.Seq[*Message] { return s.in(newcomers, regulars) }

// in is All for the messages of some lists.
func (s *Store) in(lists ...uint8) iter.Seq[*Message] {
	return func(yield func(*Message) bool) {
		s.from(firstSlot, lists...)(func(_ int32, m *Message) bool { return yield(m) })
	}
}

// from is like in, but begins at slot first, and also returns the slot of each message.
func (s *Store) from(first int32, lists ...uint8) iter.Seq2[int32, *Message] {
	return func(yield func(int32, *Message) bool) {
		var m Message
		for i, more := first, s != nil; more; i++ {
			s.mu.Lock()
			more = i < s.fresh
			found := more && slices.Contains(lists, s.slots[i].list) && s.read(i, &m)
			s.mu.Unlock()
			if found && !yield(i, &m) {
				return
			}
		}
	}
}

// Changes returns the number of messages that were recorded.
func (s *Store) Changes() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changes
}
