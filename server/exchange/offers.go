package exchange

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/server/answering"
	"port67/storage"
	"port67/storage/lease"
)

// Offers is the addresses that this node has on offer, and those of which other nodes have said that they
// have them on offer: each held for one client for a while, so that it is offered to no other (V4-106,
// design/answering.md#offers). It is memory only. A hold that is lost costs a client another DISCOVER at
// worst, for the log alone gives an address away. The table is bounded; the oldest hold makes room for a new
// one.
type Offers struct {
	mu       sync.Mutex
	byClient map[Client]offer
	byAddr   map[netip.Addr]Client
	held     lease.Ledger // the addresses in byAddr and others.byAddr, none of which is in both
	queue    []place      // in the order of the holds
	serial   uint64
	max      int
	others   remoteOffers
	// granted is what the log has said of holds, and this node's copy of the state does not show yet.
	granted []grant
	applied uint64 // the entry up to which the copy was compared with them
}

// grant is an address of which the log has said whose it is, or that it is out of service.
type grant struct {
	client Client // for whom it is held meanwhile
	serial uint64 // of that hold
	lease  lease.Lease
}

// Client is a client on a link.
type Client struct {
	Key  lease.Key
	Link string
}

type offer struct {
	answering.Offer
	until  time.Time
	serial uint64
}

// place is a place in the queue. It is void if the client's hold has another serial by now.
type place struct {
	client Client
	serial uint64
}

const holdFor = time.Duration(storage.OfferHold) * time.Second

// NewOffers returns an Offers for so many clients.
func NewOffers(limit int) *Offers {
	return &Offers{
		byClient: make(map[Client]offer), byAddr: make(map[netip.Addr]Client), max: limit,
		others: newRemoteOffers(),
	}
}

// Hold keeps h.Addr for the client until holdFor after now. It is false if that is on offer to another
// client, here or by another node, unless firm says that this one counts for more.
func (t *Offers) Hold(c Client, h answering.Offer, firm bool, now time.Time) bool {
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

// put is hold under the lock.
func (t *Offers) put(c Client, h answering.Offer, firm bool, now time.Time) bool {
	a := h.Addr
	other, taken := t.byAddr[a]
	if taken && other != c {
		if !firm && t.byClient[other].until.After(now) {
			return false
		}
		t.forget(other)
	}
	if o, ok := t.byClient[c]; ok && (o.Addr != a || o.Bits != h.Bits) { // Else it repeats its message.
		t.forget(c)
	}
	for len(t.queue) > 0 && (len(t.byClient) >= t.max || len(t.queue) >= 2*t.max || t.idle(t.queue[0], now)) {
		t.shift()
	}
	t.serial++
	t.byClient[c] = offer{Offer: h, until: now.Add(holdFor), serial: t.serial}
	t.byAddr[a] = c
	t.held.SetPrefix(a, h.Bits, true)
	t.queue = append(t.queue, place{c, t.serial})
	return true
}

// idle says whether what the place in the queue stands for is gone or over. A hold that ends later than any
// could that begins now is over, too: the clock was set back.
func (t *Offers) idle(q place, now time.Time) bool {
	o := t.byClient[q.client]
	return o.serial != q.serial || !o.until.After(now) || o.until.After(now.Add(2*holdFor))
}

// shift takes the first place off the queue, with its hold.
func (t *Offers) shift() {
	q := t.queue[0]
	t.queue = t.queue[1:]
	if t.byClient[q.client].serial == q.serial {
		t.forget(q.client)
	}
}

// Drop forgets what is on offer to a client, which sent x.
func (t *Offers) Drop(c Client, x answering.Exchange) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forget(c)
	t.forgetRemote(remoteName(x))
}

// Settle takes it that the log has said r of an address that c was offered, or asked for. The
// address stays on hold until this node's copy of the state shows the same: else it would look free there for
// as long as the copy is behind, and be offered to another client, who would hear a NAK. What was declined is
// on hold for nobody.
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
		t.put(c, answering.Offer{Addr: l.Addr, Bits: l.Bits}, true, now)
	case ok && o.Addr == l.Addr: // As after nearly every OFFER: the hold goes on.
		o.until = now.Add(holdFor)
		t.byClient[c] = o
	default:
		t.put(c, answering.Offer{Addr: l.Addr, Bits: l.Bits}, true, now)
	}
	t.granted = append(t.granted, grant{c, t.byClient[c].serial, *l})
}

// Len returns how many addresses this node holds for clients, and of how many it waits for its copy of the
// state to show what the log has said.
func (t *Offers) Len() (held, granted int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byAddr), len(t.granted)
}

// Own returns what this node itself has on offer.
func (t *Offers) Own(now time.Time) (out []answering.Offer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, q := range t.queue {
		if o := t.byClient[q.client]; o.serial == q.serial && o.Transaction.Key != "" && o.until.After(now) {
			out = append(out, o.Offer)
		}
	}
	return out
}

// Applied ends the holds of what v shows as the log has said.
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

// shown says whether v has applied the entry that g is of, or has lost it by now. Many entries have the same
// stamp: of those the lease itself tells.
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

// At lends the table as it is at now to who decides about x, until done.
func (t *Offers) At(now time.Time, x answering.Exchange) *OffersAt {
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

// OffersAt is the table, of which counts what holds at one moment.
type OffersAt struct {
	t    *Offers
	now  time.Time
	lent int // how often Held was called
	// elsewhere is the name of the client that is served among nodes: by it other nodes tell what they have on
	// offer to it.
	elsewhere uint64
	// Behind says that this node's copy of the state may be behind what the log has said of holds.
	Behind bool
}

// Return gives back what Held has returned.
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

// OfferedByPeer says whether a is on offer to the client that is served, by another node.
func (v *OffersAt) OfferedByPeer(a netip.Addr) bool {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	name, ok := v.t.others.byAddr[a.As16()]
	return ok && name == v.elsewhere
}

// Held implements answering.Offers.
func (v *OffersAt) Held() *lease.Space {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	v.lent++
	return v.t.held.Lend()
}

// Of implements answering.Offers. The client that is served has what another node has offered to it, if this
// one has offered it nothing.
func (v *OffersAt) Of(k lease.Key, link string) (answering.Offer, bool) {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	if o, ok := v.t.byClient[Client{k, link}]; ok && o.until.After(v.now) {
		return o.Offer, true
	}
	if o, ok := v.t.others.byName[v.elsewhere]; ok && o.until > v.now.UnixNano() {
		return answering.Offer{Addr: o.address()}, true
	}
	return answering.Offer{}, false
}

// To implements answering.Offers. It does not know whom other nodes have made offers to.
func (v *OffersAt) To(a netip.Addr) (lease.Key, answering.Offer, bool) {
	v.t.mu.Lock()
	defer v.t.mu.Unlock()
	c, ok := v.t.byAddr[a]
	if !ok {
		return "", answering.Offer{}, false
	}
	o := v.t.byClient[c]
	if !o.until.After(v.now) {
		return "", answering.Offer{}, false
	}
	return c.Key, o.Offer, true
}

// Copy returns what is on offer now, to be changed without effect.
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
