// Package waiting holds the devices that ask for an address and get no further. The status, the list of
// devices, the graph and the alarms all read this table. No decision about an address does.
//
//	record.go    what an exchange says about its client
//	cause.go     the outcomes that are intended
//	entry.go     the attempts of one device, and whether it has an address
//	table.go     the bounded table
//	device.go    the devices of several nodes, and the severity of their cause
//	unserved.go  the causes, each with an example
//	paths.go     what the devices show about the replies of this node
//
// The table does not read secs, which some clients leave at 0 and check_dhcp sets to 65,280. A served client
// does not excuse the others, because replies can be lost in a part of a VLAN.
//
// A device has its address if the state has a later lease for it, or if it is silent for 10 s after an ACK.
// After a repeated REQUEST, that time is 30 to 70 s, because clients pause before they begin anew. A message
// with another request list, vendor class or user class also ends the entry after an ACK, because it comes
// from the next stage of a boot.
//
// Refused renewals alone are never critical, because a planned renumbering causes them too. Devices renew at
// different times, and may pause for hours before they try again. So one renewal is enough if the state shows
// that the subnet of its lease is gone.
//
// A missing prefix has an entry of its own, for which renewals count too: a router that has an address sends
// no SOLICIT, and asks for its prefix only in each RENEW. Phones and hubs ask for a prefix in the same way on
// links that delegate none. The state tells them from routers that have lost a prefix, because it keeps the
// former lease.
//
// A node keeps 16,384 entries. A new device replaces a random entry with few tries, so a flood of forged
// clients hides no device that already keeps asking. The table is not replicated, because forged messages
// must not write to the log.
//
// Limits: hosts that get a new lease every few seconds look like lost ACKs. Devices that always miss their
// first offer look like lost replies of the leader, until the leader serves another client on their link.
// Messages that a node drops before it parses them never reach the table. DHCPv6 clients pause for up to an
// hour between their attempts, so the alarm about an outage can end during such a pause. That can happen once
// the outage has lasted for half an hour, or for three minutes if the clients use rapid commit.
//
// This package is a spine.
package waiting

import (
	"cmp"
	"hash/maphash"
	"log/slog"
	"slices"
	"sync"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/delivery"
	"port67/storage"
	"port67/storage/lease"
)

const (
	// entriesMax bounds the table. A new device replaces one that has tried least among candidatesMax.
	entriesMax, candidatesMax = 16 << 10, 8
	// atOnce is the number of devices that are looked up per lock of the state.
	atOnce = 256
	// The survey of a table with more than reuseFrom entries is reused for reuseFor.
	reuseFrom, reuseFor = 1024, 2 * time.Second
)

// Node is the node whose exchanges a Table reads. The ports of package server document the first methods.
type Node interface {
	Now() time.Time
	Read(func(storage.View))
	Upper() (lease.Instant, bool)
	InTouch() bool
	// Elsewhere reports whether another node has answered a message too, or a later message of its client.
	Elsewhere(dhcp.Exchange) bool
	// LastElsewhere returns the time of the last answer of another node to that client and kind of message.
	LastElsewhere(dhcp.Exchange) time.Time
}

// Table holds the devices that have recently asked this node for an address. Its fields are set before the
// first use. It is safe for concurrent use.
type Table struct {
	Node Node
	Log  *slog.Logger
	// Shown receives the evidence of each survey. It may be nil.
	Shown func(map[delivery.Origin]*delivery.Evidence)

	mu        sync.Mutex
	seed      maphash.Seed
	entries   map[uint64]slot // by the hash of the key, which keeps the map small
	routers   bool            // an entry for a missing prefix has existed, which most sites never have
	latest    *survey
	confirmed map[Cause]confirmation // replaced, never modified
}

// key identifies a device, its path and its wish.
type key struct {
	delivery.Origin
	device            string    // as in the list of devices
	client            lease.Key // several clients may share a hardware address
	prefixes, foreign bool
}

// slot is a place in the table. In a storm, most entries are young and unsuspicious. A survey skips them by
// calmSince, because fetching an entry from memory costs more than examining it.
type slot struct {
	*keyed
	// calmSince is the time from which a survey has no use for the entry during firstRepeat. It may be zero.
	calmSince time.Time
}

// keyed is an entry with its key.
type keyed struct {
	at key
	entry
}

func (s slot) isCalm(now time.Time) bool {
	return !now.Before(s.calmSince) && now.Sub(s.calmSince) < firstRepeat
}

// hash returns the index of k in t.entries, and creates that map at the first call. t.mu is held.
func (t *Table) hash(k key) uint64 {
	if t.entries == nil {
		t.seed = maphash.MakeSeed()
		t.entries = map[uint64]slot{}
	}
	return maphash.Comparable(t.seed, k)
}

func keyOf(o delivery.Origin, m *message) key {
	if m.step == renews { // A renewal that succeeds on any path ends the wait.
		o = delivery.Origin{IPv6: o.IPv6}
	}
	return key{o, cmp.Or(m.hardware, string(m.key)), m.key, m.Prefixes, m.Outcome == outcome.OtherServer}
}

func (t *Table) enter(o delivery.Origin, m *message) {
	if m.key == "" {
		return
	}
	m.time = t.Node.Now()
	m.upper, _ = t.Node.Upper()
	k := keyOf(o, m)
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.hash(k)
	s := slot{keyed: t.entries[h].keyed}
	if m.step == declines { // Whatever its outcome is here, a DECLINE undoes the answers that the device got.
		m.Cause = Cause{Outcome: outcome.Declined, Link: m.Link}
		if m.Link == "" && s.keyed != nil {
			m.Link = s.cause.Link
		}
		if m.Link == "" {
			return
		}
	}
	if s.keyed == nil {
		s.keyed = t.vacate()
		s.at = k
		t.routers = t.routers || k.prefixes
	}
	s.add(m)
	if !k.foreign && !s.isSuspect(s.last.time.Add(firstRepeat)) {
		s.calmSince = s.last.time
	}
	t.entries[h] = s
}

// vacate returns an unused entry. The choice is random, so a device that keeps asking outlasts a flood of
// forged clients. t.mu is held.
func (t *Table) vacate() (least *keyed) {
	if len(t.entries) < entriesMax {
		return new(keyed)
	}
	var at uint64
	left := candidatesMax
	for h, e := range t.entries {
		if least == nil || e.tries < least.tries {
			at, least = h, e.keyed
		}
		left--
		if left == 0 || least.tries == 1 {
			break
		}
	}
	delete(t.entries, at)
	*least = keyed{}
	return least
}

// remove ends the wait of the client of m.
func (t *Table) remove(o delivery.Origin, m *message) {
	k := keyOf(o, m)
	k.foreign = false
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.hash(k)
	delete(t.entries, h)
}

// removeRouter ends the wait of a router that has asked for an address and a prefix together, and no longer
// asks for the prefix. A separate client for prefixes keeps waiting.
func (t *Table) removeRouter(o delivery.Origin, m *message) {
	k := keyOf(o, m)
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.routers {
		return
	}
	for _, k.Origin = range [...]delivery.Origin{o, {IPv6: true}} { // The second is that of renewals.
		h := t.hash(k)
		if e := t.entries[h].keyed; e != nil && e.last.final() {
			delete(t.entries, h)
		}
	}
}

// row is a copy of an entry.
type row struct {
	keyed
	weight Weight
	// served is the result of isServed, and bound is true if the device has a lease of the kind that it wants.
	waits, served, bound bool
}

// survey is the result of comparing the table with the state. It never changes.
type survey struct {
	time time.Time
	rows []*row // the waiting devices, and the clients of other servers
}

// survey compares the entries with the state, because another node may have served their devices.
func (t *Table) survey() *survey {
	now := t.Node.Now()
	rows, recent := t.due(now)
	if recent != nil {
		return recent
	}
	for _, r := range rows {
		if r.last.step == seeks && r.keepsAsking() { // Its shared address may have moved to another node.
			if at := t.Node.LastElsewhere(r.last.exchange); now.Sub(at) >= acceptMax {
				r.elsewhere = at
			}
		}
	}
	for chunk := range slices.Chunk(rows, atOnce) {
		t.Node.Read(func(v storage.View) {
			for _, r := range chunk {
				r.examine(v, now)
			}
		})
	}
	s := &survey{time: now}
	for _, r := range rows {
		if r.cause.Outcome == outcome.SendFailed && t.Node.Elsewhere(r.last.exchange) {
			r.waits = false
		}
		if r.last.final() { // Another node's answer may lack the prefix too.
			r.served = !r.waits
		} else if r.last.step == renews && (!r.waits || t.Node.Elsewhere(r.last.exchange)) {
			// The state may not show a renewal that another node has answered.
			r.waits = false
			r.served = true
		}
		if r.waits || r.at.foreign && !r.served {
			s.rows = append(s.rows, r)
		}
	}
	if t.Shown != nil {
		t.Shown(t.evidence(rows, now))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range rows {
		h := t.hash(r.at)
		switch e := t.entries[h].keyed; {
		case e == nil || !e.last.time.Equal(r.last.time):
		case r.hasLeft(now):
			delete(t.entries, h)
		default:
			e.elsewhere = r.elsewhere
		}
	}
	t.latest = s
	return s
}

// due removes the entries that are over, and returns copies of the entries that need a look at the state. It
// returns the latest survey instead if that can be reused.
func (t *Table) due(now time.Time) (rows []*row, _ *survey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.latest != nil && len(t.entries) > reuseFrom && now.Sub(t.latest.time).Abs() < reuseFor {
		return nil, t.latest
	}
	sampled := map[delivery.Origin]int{}
	for h, e := range t.entries {
		if e.isCalm(now) {
			continue
		}
		over := e.isOver(now)
		if over {
			delete(t.entries, h)
		}
		switch {
		case !over && (e.at.foreign || e.isSuspect(now)):
		case e.last.answered() && now.Sub(e.last.time) >= firstRepeat && sampled[e.at.Origin] < sampleMax:
			sampled[e.at.Origin]++
		default:
			continue
		}
		rows = append(rows, &row{keyed: *e.keyed})
	}
	return rows, nil
}

func (r *row) examine(v storage.View, now time.Time) {
	if r.at.foreign {
		listed := v.Config() != nil && slices.Contains(v.Config().Config.KnownServers, r.cause.Addr)
		r.served = listed || r.isServed(r.leases(v), now)
		return
	}
	leases := r.leases(v)
	r.served = r.isServed(leases, now)
	r.bound = slices.ContainsFunc(leases, func(l lease.Lease) bool {
		return r.wants(&l) && l.Status != lease.Expired
	})
	if !r.isOver(now) && r.isSuspect(now) {
		r.weight, r.waits = r.judge(v, leases, now)
	}
	if r.waits && r.cause.Outcome == outcome.Exhausted && v.Config() != nil {
		r.cause.Addr = ownPool(v.Config(), r.cause, r.last.classes)
	}
}

// hasLeft reports whether another node has served the device, and the device has not asked again.
func (r *row) hasLeft(now time.Time) bool {
	unsure := r.reached != 0 || r.cause.Outcome == outcome.SendFailed
	mayRepeat := unsure && now.Sub(r.last.time) < firstRepeat || r.pause > 0
	return r.served && !mayRepeat
}

// Sweep forgets the devices that have been served or have gone, and calls Shown.
func (t *Table) Sweep() { t.survey() }

// Devices returns the waiting devices.
func (t *Table) Devices() []Device { return devicesOf(t.survey().rows) }

func devicesOf(rows []*row) (out []Device) {
	for _, r := range rows {
		if r.waits {
			out = append(out, Device{r.cause, r.last.key, r.last.hardware, r.last.relay, r.weight, r.last.besides})
		}
	}
	return out
}
