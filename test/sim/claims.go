package sim

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/cluster/clustertime"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/noquorum"
)

// exchange is the judge's record of an exchange between a node and a client.
type exchange struct {
	heard time.Duration   // when the node's kernel received the message, in true time
	said  *storage.Result // the result from the log; nil if nothing was proposed, or there is no result
	// entries is the number of log entries that have decided on the message.
	entries  int
	noQuorum *noquorum.Copy // what the node served without a quorum when it decided; may be nil
}

// claim is an address that a client believes it may use, until a moment of true time.
type claim struct {
	d     *device
	until time.Duration
}

// offer is an address that a node has offered to a client that has not answered yet.
type offer struct {
	d    *device
	turn int
	at   time.Duration
}

// pastOffer is an OFFER or ADVERTISE, whatever became of it.
type pastOffer struct {
	to *actor
	by *node
	at time.Duration
}

type offerKey struct {
	node *node
	life int
	addr netip.Addr
}

// rapidBinding is the address that a client got by rapid commit.
type rapidBinding struct {
	addr     netip.Addr
	revision uint64
}

type exchangeKey struct {
	d   *device
	xid dhcpv4.TransactionID
}

// tolerance is the maximum time between a node's clock reading and the judge's.
const tolerance = 50 * time.Millisecond

// told checks a reply when it is sent, whether or not the client receives it.
func (j *judge) told(n *node, d *device, m *dhcpv4.DHCPv4) {
	x := j.c.w.running.exchange
	j.timely(n)
	j.bounded(n)
	switch m.MessageType() {
	case dhcpv4.MessageTypeOffer:
		j.offered(n, d, m, x)
	case dhcpv4.MessageTypeAck:
		j.granted(n, d, m, x)
	case dhcpv4.MessageTypeNak:
		if x.said == nil || x.said.Refusal == storage.Granted {
			j.broken("P13: %s denies d%d its address, and the log has not", n.id, d.id)
			return
		}
		j.snubbed(n, d, m, x.said)
	}
}

// snubbed checks a NAK: no client is denied an address that it was just offered (O). The log does not know
// the nodes' offers, so there are exceptions:
//   - the configuration has changed since the offer;
//   - other clients have the same identifier or circuit;
//   - an address that is reserved for the client has become free;
//   - a probe was answered;
//   - the offering node had not applied all committed entries;
//   - the address is in another node's bucket, now or because the client requested it;
//   - another client got the address without an offer, for example because it had it before;
//   - the client has two identifiers, and omitted one;
//   - no node that could remember the offer is still running;
//   - a node has offered the address to another client that matches its reservation, or after a clock jump;
//   - the pool is closed by the wall clock of the node that answers the REQUEST.
func (j *judge) snubbed(n *node, d *device, m *dhcpv4.DHCPv4, said *storage.Result) {
	const hold = time.Duration(storage.OfferHold-1) * time.Second
	now := j.c.w.now
	if d.phase != requesting || m.TransactionID != d.xid || d.offered == 0 || now-d.offered > hold {
		return
	}
	j.snubs++
	at, lent := j.lent[d.addr]
	if moved, ever := j.lent[netip.Addr{}]; lent && now-at < 2*hold || ever && now-moved < 2*hold {
		return
	}
	if !slices.ContainsFunc(j.c.nodes, func(n *node) bool { return n.up && n.born <= d.offered }) ||
		slices.ContainsFunc(j.made[d.addr], func(o pastOffer) bool {
			_, promised := reservationAt(n, d.addr)
			return o.to != &d.actor && o.at >= d.offered && (promised || o.by.clocks.odd >= d.offered)
		}) ||
		said.Refusal == storage.NotInPool && closedAt(n, d.addr) {
		return
	}
	switch said.Refusal {
	case storage.OverLimit, storage.Moved, storage.OutOfService:
		return
	}
	if d.terms != terms(said.Revision, storage.ViewOf(j.truth)) || d.mocked || d.cloned || j.c.smallTables {
		return
	}
	if d.flickers && storage.ViewOf(j.truth).Level() < 3 {
		return // Below level 3, the device is two clients.
	}
	l, _ := storage.ViewOf(j.truth).Lease(d.addr)
	if d.flickers && l.Has(1, string(d.hw)) {
		return // Without an identifier, its firmware was offered its system's address, or vice versa.
	}
	if d.flickers && said.Refusal == storage.Reserved && reservedTwice(j.view(), d) {
		return // With and without its identifier, the device has different reservations.
	}
	if holder, ok := j.c.byHW[l.CHAddr]; ok && holder != d && slices.Contains(holder.invented, d.addr) {
		return
	}
	j.broken("O: %s denies d%d %v, which it was offered %v ago: %v %s", n.id, d.id, d.addr, now-d.offered,
		said.Refusal, said.Detail)
}

// closedAt reports whether a is outside the opening times of its link or pool, by the wall clock of n.
func closedAt(n *node, a netip.Addr) bool {
	now := config.Moment(n.Now().Unix())
	closed := func(p config.Period) bool { return now < p.From || p.Until != 0 && now >= p.Until }
	conf := storage.ViewOf(n.state).Config()
	sub, ok := conf.SubnetOf(a)
	return ok && (slices.ContainsFunc(conf.Config.SharedNetworks, func(s config.SharedNetwork) bool {
		return s.Name == sub.Link.Name && closed(s.Period)
	}) || slices.ContainsFunc(conf.Config.Subnets, func(s config.Subnet) bool {
		return s.Prefix.Contains(a) &&
			(closed(s.Period) || slices.ContainsFunc(s.Pools, func(p config.Pool) bool { return closed(p.Period) }))
	}))
}

// terms returns a number that increases with every change of the configuration or the reservations.
func terms(revision uint64, v storage.View) uint64 { return revision<<32 + v.Reservations().Revision }

// periodsOf returns a number that differs if the node of a Bind has seen other opening times pass. Nodes can
// disagree about that, because their wall clocks differ.
func periodsOf(c storage.Command) (n uint64) {
	bind, _ := storage.Bare(c).(storage.Bind)
	for _, class := range bind.Client.Classes {
		if strings.HasPrefix(class, "before@") {
			n += 1 << 56
		} else if strings.HasPrefix(class, "after@") {
			n += 1 << 48
		}
	}
	return n
}

// timely checks that a node neither proposes nor answers a message that is older than 10 s.
func (j *judge) timely(n *node) {
	x := j.c.w.running.exchange
	if age := j.c.w.now - x.heard; age > scaled(10*time.Second, ppmMax)+tolerance && n.clocks.odd < x.heard {
		j.broken("P11: %s acts on a message after %v", n.id, age)
	}
}

// bounded checks that a node's upper bound is never below cluster time (P2), unless the machine was paused or
// an operator has advanced time.
func (j *judge) bounded(n *node) {
	at := j.clusterTime()
	exact := n.pausedFor == 0 && !j.c.faults.over && !j.moved
	if bound, ok := n.clusterClock.UpperBound(); ok && bound < at && exact {
		j.broken("P2: %s takes it that it is %d at most, and it is %d", n.id, bound, at)
	}
}

// offered checks an OFFER. A node does not offer an address to two clients at once (H). Without contact with
// the leader, it offers only an address that is bound to the client (P10).
func (j *judge) offered(n *node, d *device, m *dhcpv4.DHCPv4, x *exchange) {
	a, _ := netip.AddrFromSlice(m.YourIPAddr.To4())
	j.made[a] = append(j.made[a], pastOffer{&d.actor, n, j.c.w.now})
	if m.TransactionID != d.xid || d.phase != selecting || a.IsUnspecified() {
		return // The client has left this exchange and may have moved, or the OFFER has no address.
	}
	of, now := offerKey{n, n.life, a}, j.c.w.now
	v := storage.ViewOf(n.state)
	d.terms = min(d.terms, terms(v.Revision(), v))
	own := storage.ViewOf(n.state).BucketsOf(n.id)
	if n.applied < len(j.log)-1 || !own.Has(lease.AddrBucket(a)) {
		d.terms = 0
	}
	n.note("offers %v to d%d", a, d.id)
	if j.isPinned(n, a, d) {
		d.terms = 0
		return
	}
	_, promised := reservationAt(n, a)
	l, _ := storage.ViewOf(n.state).Lease(a)
	other, held := j.offers[of]
	held = held && other.at > other.d.sent // Otherwise the client has asked again, and may have another offer.
	held = held && !j.c.smallTables && !other.d.mocked && !other.d.cloned && other.turn == other.d.turn &&
		other.at > n.clocks.odd && other.d.identity() != d.identity() &&
		now-other.at < time.Duration(storage.OfferHold-1)*time.Second
	switch {
	case !d.site.prefix.Contains(a) && !d.site.annex().Contains(a):
		j.broken("H: d%d at %v is offered %v", d.id, d.site.prefix, a)
	case x.said != nil: // The offer is committed in the log.
		return
	case j.outOfTouch(n) && !(wasBound(n, &l) && d.has(&l)):
		j.broken("P10: %s offers %v, and has had no leader for %v", n.id, a, now-n.lastSync)
	case held && !promised && !d.has(&l):
		j.broken("H: %s offers %v to d%d, and has it on offer to d%d", n.id, a, d.id, other.d.id)
	case !promised && l.FreeFrom() <= v.Clock():
		j.passedOver(n, a)
	}
	j.withdrawn(n, d)
	j.offers[of] = offer{d, d.turn, now}
}

// wasBound reports whether l, a lease in the state of n, may have been bound when n decided on the current
// message. A node that speaks last can catch up while it waits.
func wasBound(n *node, l *lease.Lease) bool {
	return l.Status == lease.Bound || n.committed > n.c.w.running.exchange.heard
}

// outOfTouch reports whether a node has had no contact with a leader for so long that it must not offer free
// addresses.
func (j *judge) outOfTouch(n *node) bool {
	return j.c.w.now-n.lastSync > scaled(3*time.Second, ppmMax)+tolerance &&
		max(n.clocks.odd, n.stopped) < n.lastSync
}

// forgotten reports whether the client of l accepted an offer that no node remembers. The offering nodes have
// restarted, and may have offered the address to another client since.
func (j *judge) forgotten(l *lease.Lease) bool {
	offered := false
	for of, o := range j.offers {
		if of.addr != l.Addr || !o.d.has(l) {
			continue
		}
		if of.node.up && of.life == of.node.life {
			return false
		}
		offered = true
	}
	return offered
}

// withdrawn records that a node no longer has an open offer to d.
func (j *judge) withdrawn(n *node, d *device) {
	maps.DeleteFunc(j.offers, func(of offerKey, o offer) bool { return of.node == n && o.d == d })
}

// discovers records a client's addresses at the start of an exchange that may use rapid commit.
func (j *judge) discovers(d *device) {
	var has []netip.Addr
	for a, l := range j.book {
		if l.Status == lease.Bound && d.has(&l) {
			has = append(has, a)
		}
	}
	if len(has) > 1 {
		j.had[exchangeKey{d, d.xid}] = has
	}
}

// granted checks an ACK. Its address is committed to the client for at least the lease time in the ACK (P2).
// Rapid commit does not give a client a second address (P12). A client that already had two addresses may get
// either.
func (j *judge) granted(n *node, d *device, m *dhcpv4.DHCPv4, x *exchange) {
	j.withdrawn(n, d)
	a, _ := netip.AddrFromSlice(m.YourIPAddr.To4())
	v := storage.ViewOf(j.truth)
	l, ok := v.Lease(a)
	switch {
	case j.overtaken(a, d.phase == off || m.TransactionID != d.xid):
		return
	case j.isPinned(n, a, d):
		if server, _ := netip.AddrFromSlice(m.ServerIdentifier().To4()); m.TransactionID == d.xid {
			j.spokeLast(n, d, server, x)
		}
		return
	case !ok:
		j.broken("P2: %s tells d%d that it has %v, of which nothing is committed", n.id, d.id, a)
		return
	case !d.has(&l) && d.declinedIn == m.TransactionID && d.declined == a:
		return // The device has declined another node's ACK, and the address has returned to its former holder.
	case (!d.has(&l) || l.CHAddr != d.shown()) && !j.joined(a, d.shown(), l.CHAddr):
		j.broken("P2: %s tells d%d that it has %v, which is committed to %v", n.id, d.id, a, l.Client)
		return
	}
	if server, _ := netip.AddrFromSlice(m.ServerIdentifier().To4()); m.TransactionID == d.xid {
		j.spokeLast(n, d, server, x)
	}
	told := m.IPAddressLeaseTime(0)
	left := j.left(n, x, &l)
	if l.Booked != lease.Never && told > left+time.Second {
		j.broken("P2: %s promises %v to d%d for %v, and it is booked for %v", n.id, a, d.id, told, left)
	}
	if !m.Options.Has(dhcpv4.GenericOptionCode(80)) {
		return
	}
	of := exchangeKey{d, m.TransactionID}
	before, again := j.bound[of]
	_, promised := reservationAt(n, a)
	again = again && before.addr != a && before.revision == j.under[a] && !promised && !d.mocked && !d.cloned
	// The device may have requested the second address itself, or this ACK is late and it has declined since.
	again = again && !slices.Contains(d.invented, a) && !slices.Contains(d.invented, before.addr) &&
		l.Status == lease.Bound
	again = again && !(slices.Contains(j.had[of], a) && slices.Contains(j.had[of], before.addr))
	// A device that omits its identifier in another transaction is another client there.
	if first, _ := v.Lease(before.addr); again && first.Status == lease.Bound && first.Client == l.Client {
		j.broken("P12: d%d has got %v and %v by one DISCOVER", d.id, before.addr, a)
	}
	j.bound[of] = rapidBinding{a, j.under[a]}
}

// left returns the longest lease time that a node may grant to the client of l.
func (j *judge) left(n *node, x *exchange, l *lease.Lease) time.Duration {
	left := time.Duration(l.Booked-j.clusterTime().Floor())*time.Second + scaled(j.c.w.now-x.heard, ppmMax)
	if n.pausedFor > 0 {
		left += time.Duration(storage.ViewOf(j.truth).Config().Config.Booking.Pause) * time.Second
	}
	return left
}

// clusterTime returns the leader's time or, without a leader, the clock of the committed state.
func (j *judge) clusterTime() clustertime.Millis {
	latest, clock := j.c.latestTerm(), storage.ViewOf(j.truth).Clock()
	for _, n := range j.c.nodes {
		if n.up && n.ready && n.term == latest {
			if at, _, ok := n.clusterClock.LeaderTime(clock); ok {
				return at
			}
		}
	}
	return clustertime.Of(clock)
}

func reservationAt(n *node, a netip.Addr) (*config.CompiledReservation, bool) {
	conf := storage.ViewOf(n.state).Config()
	if conf == nil { // The node has restarted, and serves alone.
		return nil, false
	}
	sub, ok := conf.SubnetOf(a)
	if !ok {
		return nil, false
	}
	return sub.ReservationAt(a)
}

// has reports whether l is the lease of d, by its identifier or its hardware address.
func (d *device) has(l *lease.Lease) bool {
	return has(l, d.key(), d.shown()) || d.blank && d.sends(l.Client)
}

// key returns the identity of d.
func (d *device) key() lease.Key {
	if d.booting {
		return lease.ClientIDKey(d.firmwareID())
	}
	if d.cid != nil && !d.bootp {
		return lease.ClientIDKey(d.cid)
	}
	return lease.HardwareKey(1, d.hw)
}

// seeks returns the identity that d uses in its DISCOVER.
func (d *device) seeks() lease.Key {
	if d.nameless(selecting) {
		return lease.HardwareKey(1, d.hw)
	}
	return d.key()
}

// held checks that no other client uses the address that d has just received (P1).
func (j *judge) held(d *device) {
	j.acks++
	kept := slices.DeleteFunc(j.claims[d.addr], func(c claim) bool { return c.until <= j.c.w.now || c.d == d })
	for _, other := range kept {
		if !j.allows(j.overlapping(d.addr, d, other.d)) {
			j.broken("P1: %v is held by d%d until %v and by d%d until %v", d.addr, other.d.id, other.until, d.id,
				d.until)
		}
	}
	j.claims[d.addr] = append(kept, claim{d, d.until})
}

// gaveUp records that d no longer uses its address.
func (j *judge) gaveUp(d *device) {
	j.claims[d.addr] = slices.DeleteFunc(j.claims[d.addr], func(c claim) bool { return c.d == d })
}

// availableAddr is an address that is available to a device, with the time of its last lease change and the
// time since which the device has been looking for an address.
type availableAddr struct {
	addr  netip.Addr
	last  lease.Instant
	since time.Duration
}

// waiting returns the devices that have no address although one is available to them.
func (j *judge) waiting() map[*device]availableAddr {
	out := map[*device]availableAddr{}
	v := storage.ViewOf(j.truth)
	for _, d := range j.c.devices {
		if d.phase != selecting && d.phase != requesting || !d.c.reachable(d.site) || v.Config() == nil {
			continue
		}
		sub, ok := v.Config().SubnetOf(d.site.prefix.Addr().Next())
		if !ok {
			continue
		}
		c := storage.Client{Key: d.seeks(), HType: 1, CHAddr: d.shown()}
		if d.site.giaddr.IsValid() {
			at := d.port()
			c.RelayInfo = string(append([]byte{1, byte(len(at))}, at...))
		}
		if a, r := v.Suitable(c, sub.Link.Name, netip.Addr{}, nil, nil); r == storage.Granted && !j.c.squatted(a) {
			l, _ := v.Lease(a)
			out[d] = availableAddr{a, l.Last, d.began}
		}
	}
	return out
}

// keepSame removes the clients from waited to which another address is available now, or none.
func keepSame[K comparable](waited, now map[K]availableAddr) {
	maps.DeleteFunc(waited, func(k K, w availableAddr) bool { return now[k] != w })
}

// onOffer reports whether a may have been held for another client when who last asked.
func (j *judge) onOffer(a netip.Addr, who *actor, asked time.Duration) bool {
	hold := scaled(time.Duration(storage.OfferHold)*time.Second, ppmMax) + j.c.net.slowest
	return slices.ContainsFunc(j.made[a], func(o pastOffer) bool { return o.to != who && asked < o.at+hold })
}

// atRest checks the world after a period without faults. All nodes have the same state (L2). No client is
// still without an address if the same address was available to it during the whole period (L1).
func (j *judge) atRest(waited map[*device]availableAddr, waited6 map[*ia]availableAddr) {
	members := j.log[len(j.log)-1].conf
	for i, n := range j.c.nodes {
		if n.up && members.has(i) && n.applied < len(j.log)-64 {
			j.broken("L2: %s has applied %d of %d entries", n.id, n.applied, len(j.log))
		}
	}
	if j.c.strict {
		return
	}
	keepSame(waited, j.waiting())
	for _, d := range j.c.devices {
		if w, ok := waited[d]; ok && !j.onOffer(w.addr, &d.actor, d.sent) {
			j.broken("L1: d%d has looked for an address for %v, and could have %v", d.id, j.c.w.now-w.since, w.addr)
		}
	}
	keepSame(waited6, j.waiting6())
	for _, m := range j.c.machines {
		for _, a := range m.ias {
			if w, ok := waited6[a]; ok && !j.onOffer(w.addr, &m.actor, m.asked) {
				j.broken("L1: m%d has asked for %v, and could have %v", m.id, j.c.w.now-w.since, w.addr)
			}
		}
	}
}

// ended counts the outcome of an exchange.
func (j *judge) ended(n *node, o outcome.Outcome) {
	j.seen[o]++
	j.c.w.note("%-5s ends an exchange: %v", n.id, o)
}

// Ended implements server.Observer.
func (j *judge) Ended(dhcp.Kind, outcome.Outcome, time.Duration) {}

// Ignored implements server.Observer.
func (j *judge) Ignored(int) {}

// Irregular implements server.Observer.
func (j *judge) Irregular(outcome.Irregularity) {}

// ClassErrors implements server.Observer.
func (j *judge) ClassErrors(int) {}

// Limited implements server.Observer.
func (j *judge) Limited(outcome.Limit) {}

// Omitted implements server.Observer.
func (j *judge) Omitted(int) {}
