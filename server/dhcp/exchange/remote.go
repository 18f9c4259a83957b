package exchange

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/lease"
)

// remoteOffers holds the offers that other nodes have reported. Each node is notified of every OFFER in the
// cluster, mostly for clients that it never serves. The tables therefore contain no pointers or strings, and
// a notice costs only a few lookups.
type remoteOffers struct {
	byName map[uint64]remoteOffer // by remoteName; see namesOf
	byAddr map[[16]byte]uint64    // the values are keys of byName
	// offered and answered are in order of expiry. An entry is stale if the offer has a different serial.
	offered  []remoteQueueEntry
	answered []remoteQueueEntry
	serial   uint64
	// unread queues the notices that are not in the tables yet. read is the time when the tables were last
	// used.
	unread []notice
	read   time.Time
}

// notice is another node's report that it has offered an address to a client, or answered its REQUEST.
type notice struct {
	name     uint64
	addr     [16]byte
	at       int64 // in nanoseconds of Unix time
	latest   lease.Instant
	answered bool
}

// A node that serves clients processes notices as soon as noticesSoon have arrived. A node that has served
// none for idleAfter only keeps the last noticesMost. Processing them takes about ten milliseconds at its
// next client, and the discarded notices are offers that stayed unaccepted while many others were made.
const (
	noticesSoon = 64
	noticesMost = 8192
	idleAfter   = 10 * time.Second
)

type remoteOffer struct {
	addr     [16]byte
	until    int64 // in nanoseconds of Unix time
	serial   uint64
	answered bool // the client's REQUEST has been answered
}

func (o *remoteOffer) address() netip.Addr { return netip.AddrFrom16(o.addr).Unmap() }

type remoteQueueEntry struct {
	name, serial uint64
	// latest is a cluster time by which the address was committed, if it was committed at all.
	latest lease.Instant
}

// answeredFor is the time for which an address stays on hold after another node has answered the REQUEST for
// it, unless this node's state shows the lease earlier. A node that lags further behind makes no offers.
const answeredFor = 3 * time.Second

func newRemoteOffers() remoteOffers {
	return remoteOffers{byName: make(map[uint64]remoteOffer), byAddr: make(map[[16]byte]uint64)}
}

// remoteName returns the number by which the nodes identify the client of x.
func remoteName(x dhcp.Exchange) uint64 {
	name := x.Client
	if x.Relay.Is4() {
		g := x.Relay.As4()
		name ^= uint64(binary.BigEndian.Uint32(g[:]))
	}
	return name
}

// namesOf returns the keys of byName for the offers to a client, which can have an offer from each of the
// other four nodes of a large cluster. The first key is name, and holds the latest offer.
func namesOf(name uint64) [4]uint64 {
	const step = 1 << 32 // The lower bits distinguish relay agents.
	return [...]uint64{name, name + step, name + 2*step, name + 3*step}
}

// isNameOf reports whether a key of byName belongs to the client with that name.
func isNameOf(key, name uint64) bool {
	names := namesOf(name)
	return slices.Contains(names[:], key)
}

// OfferedElsewhere records that another node has offered a to the client of x.
func (t *Offers) OfferedElsewhere(x dhcp.Exchange, a netip.Addr, now time.Time) {
	t.hear(notice{name: remoteName(x), addr: a.As16(), at: now.UnixNano()}, now)
}

// AnsweredElsewhere records that another node has answered x, a request for an address. The result was
// committed no later than latest.
func (t *Offers) AnsweredElsewhere(x dhcp.Exchange, latest lease.Instant, now time.Time) {
	t.hear(notice{name: remoteName(x), latest: latest, answered: true, at: now.UnixNano()}, now)
}

func (t *Offers) hear(n notice, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &t.others
	if len(r.unread) >= noticesMost {
		r.unread = slices.Delete(r.unread, 0, noticesMost/2)
	}
	r.unread = append(r.unread, n)
	if len(r.unread) >= noticesSoon && now.Sub(r.read) < idleAfter {
		t.readNotices(now)
	}
}

// readNotices applies the unread notices to the tables of other nodes' offers.
func (t *Offers) readNotices(now time.Time) {
	for i := range t.others.unread {
		if n := &t.others.unread[i]; n.answered {
			t.readAnswered(n)
		} else {
			t.readOffered(n, now)
		}
	}
	t.others.unread = t.others.unread[:0]
	t.expireRemote(now)
}

func (t *Offers) readOffered(n *notice, now time.Time) {
	a := netip.AddrFrom16(n.addr).Unmap()
	if c, ok := t.byAddr[a]; ok {
		if t.byClient[c].until.UnixNano() > n.at {
			return // This node was first.
		}
		t.forget(c)
	}
	if other, ok := t.others.byAddr[n.addr]; ok && other != n.name {
		if t.others.byName[other].until > n.at && !isNameOf(other, n.name) {
			return
		}
		t.forgetRemote(other)
	}
	earlier, had := t.others.byName[n.name]
	t.forgetRemote(n.name)
	t.putRemote(n.name, remoteOffer{addr: n.addr, until: n.at + int64(holdFor)}, now)
	if !had || earlier.answered || earlier.addr == n.addr || earlier.until <= n.at {
		return
	}
	for _, name := range namesOf(n.name) { // The client may still accept the earlier offer.
		if _, used := t.others.byName[name]; !used {
			t.putRemote(name, earlier, now)
			return
		}
	}
}

// putRemote holds the address of o under an unused name, unless the table is full.
func (t *Offers) putRemote(name uint64, o remoteOffer, now time.Time) {
	if len(t.others.byName) >= t.max {
		if t.expireRemote(now); len(t.others.byName) >= t.max {
			return
		}
	}
	t.others.serial++
	o.serial = t.others.serial
	t.others.byName[name] = o
	t.others.byAddr[o.addr] = name
	t.held.Set(o.address(), true)
	t.others.offered = append(t.others.offered, remoteQueueEntry{name: name, serial: o.serial})
}

func (t *Offers) readAnswered(n *notice) {
	for _, name := range namesOf(n.name) {
		o, ok := t.others.byName[name]
		if !ok {
			continue
		}
		t.others.serial++
		o.serial, o.until, o.answered = t.others.serial, n.at+int64(answeredFor), true
		t.others.byName[name] = o
		t.others.answered = append(t.others.answered, remoteQueueEntry{name, o.serial, n.latest})
	}
}

// expireRemote removes the expired holds of other nodes' offers. A hold that ends too far in the future also
// counts as expired, because the clock was set back.
func (t *Offers) expireRemote(now time.Time) {
	from, to := now.UnixNano(), now.Add(2*holdFor).UnixNano()
	over := func(q remoteQueueEntry) bool {
		o := t.others.byName[q.name]
		return o.serial != q.serial || o.until <= from || o.until > to
	}
	for len(t.others.answered) > 0 && over(t.others.answered[0]) {
		t.forgetAnswered()
	}
	for len(t.others.offered) > 0 && over(t.others.offered[0]) {
		if q := t.others.offered[0]; t.others.byName[q.name].serial == q.serial {
			t.forgetRemote(q.name)
		}
		t.others.offered = t.others.offered[1:]
	}
}

// shown reports whether v has applied the committed result for the first entry of answered.
func (r *remoteOffers) shown(v storage.View) bool {
	q := r.answered[0]
	o := r.byName[q.name]
	if o.serial != q.serial || v.Clock() > q.latest {
		return true
	}
	l, ok := v.Lease(o.address())
	return ok && l.FreeFrom() > v.Clock()
}

// forgetAnswered removes the first entry of answered and its hold.
func (t *Offers) forgetAnswered() {
	if q := t.others.answered[0]; t.others.byName[q.name].serial == q.serial {
		t.forgetRemote(q.name)
	}
	t.others.answered = t.others.answered[1:]
}

// forgetRemote ends the hold of the client with that name.
func (t *Offers) forgetRemote(name uint64) {
	o, ok := t.others.byName[name]
	if !ok {
		return
	}
	delete(t.others.byName, name)
	delete(t.others.byAddr, o.addr)
	t.held.Set(o.address(), false)
}
