package exchange

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/lease"
)

// Offers holds the addresses that this node has on offer, and those that other nodes have reported as
// offered. Each address is held for one client for a while, so that it is not offered to another (V4-106,
// design/answering.md#offers). Holds are in memory only. Losing one costs a client at most another DISCOVER,
// because only the Raft log assigns addresses. The table is bounded and evicts the oldest hold.
type Offers struct {
	mu       sync.Mutex
	byClient map[Client]offer
	byAddr   map[netip.Addr]Client
	held     lease.Ledger // the union of byAddr and others.byAddr, which are disjoint
	queue    []queueEntry // in the order of the holds
	serial   uint64
	max      int
	others   remoteOffers
	// granted lists committed results for held addresses that this node's state does not show yet.
	granted []grant
	applied uint64 // the log index at which the state was last compared with granted
}

// grant is an address that the Raft log has assigned to a client or quarantined.
type grant struct {
	client Client // the client for which the address is still held
	serial uint64 // of that hold
	lease  lease.Lease
}

// Client is a client on a link.
type Client struct {
	Key  lease.Key
	Link string
}

type offer struct {
	dhcp.Offer
	until  time.Time
	serial uint64
}

// queueEntry is an entry in the queue. It is stale if the client's hold now has a different serial.
type queueEntry struct {
	client Client
	serial uint64
}

const holdFor = time.Duration(storage.OfferHold) * time.Second

// NewOffers returns an Offers for up to limit clients.
func NewOffers(limit int) *Offers {
	return &Offers{
		byClient: make(map[Client]offer), byAddr: make(map[netip.Addr]Client), max: limit,
		others: newRemoteOffers(),
	}
}

// Hold reserves h.Addr for client c until holdFor after now. It returns false if any node has that address on
// offer to another client. If firm is true, the new hold replaces the other one instead.
func (t *Offers) Hold(c Client, h dhcp.Offer, firm bool, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.readNotices(now)
	if name, ok := t.others.byAddr[h.Addr.As16()]; ok {
		if !firm && t.others.byName[name].until > now.UnixNano() {
			return false
		}
		t.forgetRemote(name)
	}
	return t.put(c, h, firm, now)
}

// put records a hold in this node's own tables. The caller holds t.mu.
func (t *Offers) put(c Client, h dhcp.Offer, firm bool, now time.Time) bool {
	a := h.Addr
	other, taken := t.byAddr[a]
	if taken && other != c {
		if !firm && t.byClient[other].until.After(now) {
			return false
		}
		t.forget(other)
	}
	if o, ok := t.byClient[c]; ok && (o.Addr != a || o.Bits != h.Bits) { // Otherwise a retransmission.
		t.forget(c)
	}
	for len(t.queue) > 0 && (len(t.byClient) >= t.max || len(t.queue) >= 2*t.max || t.idle(t.queue[0], now)) {
		t.shift()
	}
	t.serial++
	t.byClient[c] = offer{Offer: h, until: now.Add(holdFor), serial: t.serial}
	t.byAddr[a] = c
	t.held.SetPrefix(a, h.Bits, true)
	t.queue = append(t.queue, queueEntry{c, t.serial})
	return true
}

// idle reports whether the hold of queue entry q is stale or expired. A hold that ends too far in the future
// also counts as expired, because the clock was set back.
func (t *Offers) idle(q queueEntry, now time.Time) bool {
	o := t.byClient[q.client]
	return o.serial != q.serial || !o.until.After(now) || o.until.After(now.Add(2*holdFor))
}

// shift removes the first entry of the queue and its hold.
func (t *Offers) shift() {
	q := t.queue[0]
	t.queue = t.queue[1:]
	if t.byClient[q.client].serial == q.serial {
		t.forget(q.client)
	}
}

// Drop removes the offer to client c, which sent x.
func (t *Offers) Drop(c Client, x dhcp.Exchange) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forget(c)
	for _, name := range namesOf(remoteName(x)) {
		t.forgetRemote(name)
	}
}

// Withdraw removes this node's offer of address a, if there is one.
func (t *Offers) Withdraw(a netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c, ok := t.byAddr[a]; ok {
		t.forget(c)
	}
}

// WithdrawFrom removes this node's offer of address a, if it is an offer to c.
func (t *Offers) WithdrawFrom(c Client, a netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byClient[c].Addr == a {
		t.forget(c)
	}
}

// IsHeld reports whether this node holds address a for c. The hold may have expired, but no other has
// replaced it.
func (t *Offers) IsHeld(c Client, a netip.Addr) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byClient[c].Addr == a
}

// Settle records the committed result r for an address that c was offered or asked for. The address stays on
// hold until this node's state shows the result. Otherwise it would look free while the state lags, and be
// offered to another client, which would then get a NAK. A declined address is held without a client.
func (t *Offers) Settle(c Client, r *storage.Result, now time.Time) {
	l := &r.Lease
	t.mu.Lock()
	defer t.mu.Unlock()
	t.readNotices(now)
	if name, ok := t.others.byAddr[l.Addr.As16()]; ok {
		t.forgetRemote(name)
	}
	o, ok := t.byClient[c]
	switch {
	case r.Here:
		t.forget(c)
		return
	case l.Status == lease.Declined:
		t.forget(c)
		c = Client{Link: l.Addr.String()}
		t.put(c, dhcp.Offer{Addr: l.Addr, Bits: l.Bits}, true, now)
	case ok && o.Addr == l.Addr: // The usual case after an OFFER: extend the hold.
		o.until = now.Add(holdFor)
		t.byClient[c] = o
	default:
		t.put(c, dhcp.Offer{Addr: l.Addr, Bits: l.Bits}, true, now)
	}
	t.granted = append(t.granted, grant{c, t.byClient[c].serial, *l})
}

// Len returns the number of addresses that this node holds, and the number of committed results that its
// state does not show yet.
func (t *Offers) Len() (held, granted int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byAddr), len(t.granted)
}

// Own returns the offers that this node itself has made.
func (t *Offers) Own(now time.Time) (out []dhcp.Offer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, q := range t.queue {
		if o := t.byClient[q.client]; o.serial == q.serial && o.Transaction.Key != "" && o.until.After(now) {
			out = append(out, o.Offer)
		}
	}
	return out
}

// Applied ends the holds whose committed results v shows.
func (t *Offers) Applied(v storage.View) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if v.Index() == t.applied {
		return
	}
	t.applied = v.Index()
	for len(t.granted) > 0 && t.granted[0].shown(v) {
		if g := &t.granted[0]; t.byClient[g.client].serial == g.serial {
			t.forget(g.client)
		}
		t.granted = t.granted[1:]
	}
	for len(t.others.answered) > 0 && t.others.shown(v) {
		t.forgetAnswered()
	}
}

// shown reports whether v has applied the log entry of g, even if the lease has changed again since. Many
// entries have the same timestamp, so for an equal timestamp the lease itself is compared.
func (g *grant) shown(v storage.View) bool {
	if v.Clock() > g.lease.Last {
		return true
	}
	l, ok := v.Lease(g.lease.Addr)
	return ok && l.Client == g.lease.Client && l.Last >= g.lease.Last &&
		(l.Status == lease.Declined || g.lease.Status != lease.Declined)
}

// forget ends the hold of c.
func (t *Offers) forget(c Client) {
	o, ok := t.byClient[c]
	if !ok {
		return
	}
	delete(t.byClient, c)
	delete(t.byAddr, o.Addr)
	t.held.SetPrefix(o.Addr, o.Bits, false)
}

// At returns a view of the table at now, for the decision about x. The caller must call Return on it.
func (t *Offers) At(now time.Time, x dhcp.Exchange) *OffersAt {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.queue) > 0 && t.idle(t.queue[0], now) {
		t.shift()
	}
	t.others.read = now
	t.readNotices(now)
	behind := len(t.granted) > 0 || len(t.others.answered) > 0
	return &OffersAt{t: t, now: now, elsewhere: remoteName(x), Behind: behind}
}

// OffersAt is a view of the holds that are valid at one moment.
type OffersAt struct {
	t    *Offers
	now  time.Time
	lent int // how often Held was called
	// elsewhere is the remoteName of the client being served. Other nodes report their offers to the client
	// under this name.
	elsewhere uint64
	// Behind is true if this node's state may not show all committed results for held addresses yet.
	Behind bool
}

// Return releases the address sets that Held has returned.
func (v *OffersAt) Return() {
	if v.lent == 0 {
		return
	}
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	for ; v.lent > 0; v.lent-- {
		v.t.held.GiveBack()
	}
}

// OfferedByPeer reports whether another node has offered a to the client being served.
func (v *OffersAt) OfferedByPeer(a netip.Addr) bool {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	name, ok := v.t.others.byAddr[a.As16()]
	return ok && isNameOf(name, v.elsewhere)
}

// Held implements dhcp.Offers.
func (v *OffersAt) Held() *lease.Space {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	v.lent++
	return v.t.held.Lend()
}

// Of implements dhcp.Offers. If this node has made no offer to the client being served, Of returns
// another node's offer to it.
func (v *OffersAt) Of(k lease.Key, link string) (dhcp.Offer, bool) {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	if o, ok := v.t.byClient[Client{k, link}]; ok && o.until.After(v.now) {
		return o.Offer, true
	}
	if o, ok := v.t.others.byName[v.elsewhere]; ok && o.until > v.now.UnixNano() {
		return dhcp.Offer{Addr: o.address()}, true
	}
	return dhcp.Offer{}, false
}

// To implements dhcp.Offers. It does not know the clients of other nodes' offers.
func (v *OffersAt) To(a netip.Addr) (lease.Key, dhcp.Offer, bool) {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	c, ok := v.t.byAddr[a]
	if !ok {
		return "", dhcp.Offer{}, false
	}
	o := v.t.byClient[c]
	if !o.until.After(v.now) {
		return "", dhcp.Offer{}, false
	}
	return c.Key, o.Offer, true
}

// Copy returns an independent copy of the table.
func (t *Offers) Copy() *Offers {
	t.mu.Lock()
	defer t.mu.Unlock()
	return &Offers{
		byClient: maps.Clone(t.byClient), byAddr: maps.Clone(t.byAddr), held: t.held.Copy(),
		queue: slices.Clone(t.queue), serial: t.serial, max: t.max, granted: slices.Clone(t.granted),
		others: remoteOffers{
			byName: maps.Clone(t.others.byName), byAddr: maps.Clone(t.others.byAddr), serial: t.others.serial,
			offered: slices.Clone(t.others.offered), answered: slices.Clone(t.others.answered),
			unread: slices.Clone(t.others.unread), read: t.others.read,
		},
	}
}
