package sim

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/cluster/logcodec"
	"port67/internal/feature"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// judge observes the whole world in true time, and reports violations. Each failure begins with the number of
// the violated guarantee (safety.md §1). This file checks the log, and claims.go checks the replies to
// clients. judge implements server.Observer.
type judge struct {
	stoodBy, duringHandover int // see Verdict
	c                       *cluster
	failures                []string
	breaches
	excuses

	// truth is the state after all committed commands, applied one by one. The slices below have the entry,
	// the digest after it, and the results of its commands, by log index.
	truth   *storage.State
	steps   uint64                     // the number of commands applied to truth, each as its own entry
	book    map[netip.Addr]lease.Lease // the leases as of their last change
	log     []record
	sums    [][32]byte
	results [][]storage.Result
	imports bool          // the command imports a lease, regardless of reservations
	ahead   time.Duration // the smallest lead of cluster time over true time so far
	moved   bool          // an operator has advanced the time
	renews  bool          // the command is a Bind of a client that renews or rebinds

	// declines means that the command is a Decline, which may return a lease to an earlier card.
	declines bool

	firm   map[netip.Addr]firmPromise
	before map[netip.Addr]string // the hardware address that a running lease had before its present one
	claims map[netip.Addr][]claim
	offers map[offerKey]offer         // the open offers
	made   map[netip.Addr][]pastOffer // all offers of an address
	// lent is the time when an address went to a client without a node's offer. The zero address has the time
	// when the buckets last changed.
	lent  map[netip.Addr]time.Duration
	bound map[exchangeKey]rapidBinding
	// claims6 and promises6 are the units that DHCPv6 clients may use, according to the replies and to the
	// log.
	claims6   []claim6
	promises6 []booking6
	offers6   []offer6
	once6     map[lease.Key]binding6
	duid      dhcpv6.DUID   // the DUID under which the nodes answer
	edited    time.Duration // when the configuration last changed
	// had are the addresses of clients that had more than one when they began an exchange.
	had   map[exchangeKey][]netip.Addr
	under map[netip.Addr]uint64 // the terms under which an address was last bound
	acks  int
	// snubs counts the clients that got a NAK for an address that they were just offered or, in DHCPv6, did
	// not get the offered unit. rebuffs counts those that then got no lease at all.
	snubs   int
	rebuffs int
	reuses  int
	checked int
	seen    map[outcome.Outcome]int
	refused map[storage.Refusal]int
}

func newJudge(c *cluster) *judge {
	return &judge{
		c: c, truth: storage.New(), book: map[netip.Addr]lease.Lease{}, ahead: 1 << 62,
		claims: map[netip.Addr][]claim{}, offers: map[offerKey]offer{}, bound: map[exchangeKey]rapidBinding{},
		had: map[exchangeKey][]netip.Addr{}, once6: map[lease.Key]binding6{},
		under: map[netip.Addr]uint64{}, lent: map[netip.Addr]time.Duration{},
		firm: map[netip.Addr]firmPromise{}, before: map[netip.Addr]string{},
		excuses: newExcuses(), made: map[netip.Addr][]pastOffer{},
		seen: map[outcome.Outcome]int{}, refused: map[storage.Refusal]int{},
	}
}

// view returns the committed state.
func (j *judge) view() storage.View { return storage.ViewOf(j.truth) }

func (j *judge) broken(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	j.c.w.note("WRONG %s", text)
	j.failures = append(j.failures, text)
}

// committed records that all of log is committed. Its first known records were already committed before.
func (j *judge) committed(log []record, known int) {
	for i := known; i < len(log); i++ {
		r := log[i]
		switch {
		case i >= len(j.log):
			j.log = append(j.log, r)
			j.happen(i+1, r)
		case r.term != j.log[i].term || !bytes.Equal(r.data, j.log[i].data):
			j.broken("P2: entry %d committed twice and not the same", i+1)
			return
		}
	}
}

// restoreEvery is the number of entries after which the truth is restored from a snapshot of itself.
const restoreEvery = 97

// happen applies one committed entry to the truth. It applies the commands one by one, which must give the
// same result.
func (j *judge) happen(index int, r record) {
	var results []storage.Result
	if r.data != nil {
		e, err := logcodec.Decode(r.data)
		if err != nil {
			j.broken("P16: committed entry %d cannot be read: %v", index, err)
			return
		}
		j.paced(index, e.At, r.stamped)
		for _, c := range e.Commands {
			results = append(results, j.carryOutParts(index, e.At, c))
			if tell := j.c.o.committed; tell != nil {
				tell(c, &results[len(results)-1])
			}
		}
	}
	j.results = append(j.results, results)
	j.sums = append(j.sums, j.truth.Digest())
	if index%restoreEvery == 0 {
		j.compareAll(index)
		j.truth = j.restored("the truth", j.truth)
		for _, err := range storage.Check(j.truth) {
			j.broken("P9: after entry %d: %v", index, err)
		}
	}
}

// paced checks the time of an entry. Measured from any earlier entry, cluster time never runs faster than the
// maximum clock rate, because grace periods would otherwise be too short (P6).
func (j *judge) paced(index int, at lease.Instant, stamped time.Duration) {
	ahead := time.Duration(at-lease.Genesis)*time.Second - scaled(stamped, ppmMax)
	if ahead > j.ahead+time.Second {
		j.broken("P6: entry %d is stamped %d, %v later than true time allows", index, at, ahead-j.ahead)
	}
	j.ahead = min(j.ahead, ahead)
}

// carryOutParts is like carryOut, but also accepts a Batch. It applies the Batch's commands one by one, which
// must give the same result.
func (j *judge) carryOutParts(index int, at lease.Instant, c storage.Command) storage.Result {
	batch, ok := c.(storage.Batch)
	if !ok || storage.ViewOf(j.truth).Level() < ipv6Level {
		return j.carryOut(index, at, c)
	}
	r := storage.Result{Revision: storage.ViewOf(j.truth).Revision()}
	for _, part := range batch.Commands {
		r.Parts = append(r.Parts, j.carryOut(index, at, part))
	}
	return r
}

// carryOut applies one command to the truth, and checks its changes.
func (j *judge) carryOut(index int, at lease.Instant, c storage.Command) storage.Result {
	touched, clock := j.touched(c), max(storage.ViewOf(j.truth).Clock(), at)
	if c, ok := c.(storage.AdvanceTime); ok {
		clock = clock.Add(c.By)
		j.ahead += time.Duration(c.By) * time.Second
		j.moved = true
	}
	j.steps++
	_, judges := j.view().FirstCommand(0).(storage.Checkpoint)
	r := j.truth.Apply(j.steps, storage.Entry{At: at, Commands: []storage.Command{c}})[0]
	if first, _ := c.(storage.Checkpoint); judges {
		j.rebook() // revived has checked all leases.
		j.judgedAt(index, first.Wall)
	}
	j.refused[r.Refusal]++
	j.c.w.note("entry %d at %d: %T %+v: %v", index, at, c, c, r.Refusal)
	v := storage.ViewOf(j.truth)
	switch {
	case r.Refusal == storage.Internal || r.Refusal == storage.InvalidConfig && !takesRecordedAddress(v, c):
		j.broken("P9: entry %d: %T refused as impossible: %s", index, c, r.Detail)
	case v.Clock() != clock:
		j.broken("P9: entry %d: at %d the clock of the state is %d", index, clock, v.Clock())
	}
	if r.Refusal == storage.Granted {
		j.under[r.Lease.Addr] = terms(v.Revision(), v) + periodsOf(c)
		maps.DeleteFunc(j.offers, func(of offerKey, o offer) bool { // The address is now leased.
			return of.addr == r.Lease.Addr && !o.d.has(&r.Lease)
		})
		j.allowed(index, c, &r)
		j.noteBreach(c, &r)
		j.notePinnedClients(c, &r)
		j.noteChanges(index, c, &r)
		switch c.(type) {
		case storage.Bind, storage.Extend, storage.TakeLease, storage.Offer:
			if r.Lease.Addr.Is6() {
				j.bound6(index, &r.Lease)
			}
		}
	} else if c, ok := c.(storage.Bind); ok {
		j.refusal(index, &c, &r)
		j.noteHeldForMove(index, &c)
	}
	_, j.imports = c.(storage.TakeLease)
	_, j.declines = c.(storage.Decline)
	bind, _ := c.(storage.Bind)
	j.renews = bind.Mode == storage.Renewing || bind.Mode == storage.Rebinding
	if j.renews && r.Refusal == storage.Granted {
		j.renewed(&r.Lease)
	}
	for _, l := range r.Cleared { // An operator has ended its quarantine.
		j.book[l.Addr], _ = v.Lease(l.Addr)
	}
	if _, ok := c.(storage.SetConfig); ok {
		j.edited = j.c.w.now
		j.compareAll(index)
	}
	for _, old := range touched {
		l, _ := v.Lease(old.Addr)
		before, _ := v.DigestAt(j.steps - 1)
		if after, _ := v.DigestAt(j.steps); l != old && l.Addr.IsValid() && after == before {
			j.broken("P9: entry %d changes the lease of %v, and the digest does not", index, l.Addr)
		}
		j.compare(index, old.Addr)
	}
	j.compare(index, r.Lease.Addr)
	return r
}

// allowed checks that a successful command was permitted, given the previous client of the address.
func (j *judge) allowed(index int, c storage.Command, r *storage.Result) {
	switch c := c.(type) {
	case storage.Bind:
		if c.Mode != storage.Selecting || j.forgotten(&r.Lease) {
			j.lent[r.Lease.Addr] = j.c.w.now
		}
		if clock := storage.ViewOf(j.truth).Clock(); r.AckedTime > clock.Until(r.Lease.Booked) {
			j.broken("P2: entry %d tells %d s of %v, which is booked until %d; it is %d", index, r.AckedTime,
				r.Lease.Addr,
				r.Lease.Booked, clock)
		}
	case storage.SetBuckets:
		j.lent[netip.Addr{}] = j.c.w.now
	case storage.Offer:
		j.lent[r.Lease.Addr] = j.c.w.now
	case storage.Extend:
		old := j.book[c.Addr]
		if old.Status != lease.Bound || !j.actsFor(&old, c.Key, c.CHAddr) || old.Bits != c.Bits {
			j.broken("P8: entry %d books %v on for %v, which does not have it any more", index, c.Addr, c.Key)
		}
	case storage.Release:
		if old := j.book[c.Addr]; !j.actsFor(&old, c.Key, c.CHAddr) {
			j.broken("P8: entry %d has %v released by %v, which does not have it", index, c.Addr, c.Key)
		}
	case storage.Decline:
		old := j.book[c.Addr]
		if !c.Held && !j.actsFor(&old, c.Key, c.CHAddr) {
			j.broken("P7: entry %d has %v declined by %v, which does not have it", index, c.Addr, c.Key)
		}
		j.leftToOtherCard(index, &c, &old, r)
	case storage.Conflict:
		j.answeredProbe(index, c.Addr)
	}
}

// touched returns the current leases of the addresses and the client that c names.
func (j *judge) touched(c storage.Command) []lease.Lease {
	v := storage.ViewOf(j.truth)
	at := func(a netip.Addr) lease.Lease {
		l, _ := v.Lease(a)
		l.Addr = a
		return l
	}
	switch c := c.(type) {
	case storage.Bind:
		return append(v.Held(c.Client.Key), at(c.Addr))
	case storage.Offer:
		return append(v.Held(c.Client.Key), at(c.Wish), at(c.Asked))
	case storage.Extend:
		return []lease.Lease{at(c.Addr)}
	case storage.Release:
		return []lease.Lease{at(c.Addr)}
	case storage.Decline:
		return []lease.Lease{at(c.Addr)}
	case storage.Conflict:
		return []lease.Lease{at(c.Addr)}
	case storage.TakeLease:
		return []lease.Lease{at(c.Addr)}
	}
	return nil
}

// compareAll checks every address for changes that no command should have made.
func (j *judge) compareAll(index int) {
	for _, a := range slices.SortedFunc(maps.Keys(j.book), netip.Addr.Compare) {
		j.compare(index, a)
	}
}

// compare checks how an entry has changed the lease of an address.
func (j *judge) compare(index int, a netip.Addr) {
	v := storage.ViewOf(j.truth)
	j.checked++
	old, had := j.book[a]
	l, ok := v.Lease(a)
	if !ok {
		delete(j.book, a)
		if old.FreeFrom() > v.Clock() && old.Status != lease.Offered && !(a.Is6() && outdated(v, &old)) {
			j.broken("P3: entry %d forgets %v, which rests until %d; it is %d", index, a, old.FreeFrom(),
				v.Clock())
		}
		return
	}
	j.book[a] = l
	if l != old {
		j.keptFirm(index, &old, &l)
		j.keptForCard(index, &old, &l)
		j.noticed(index, &old, &l)
		j.noteVersion(index, &old, &l)
	}
	same := !had || j.sameClient(&old, &l)
	adopted := j.renews && outdated(v, &old)
	forgotten := a.Is6() && (old.FreeFrom() <= v.Clock() || outdated(v, &old)) // P3 allows this in IPv6.
	switch {
	case (l.Booked < old.Booked || l.Reusable < old.Reusable) && !forgotten:
		j.broken("P3: entry %d lowers %v from %d, %d to %d, %d", index, a, old.Booked, old.Reusable, l.Booked,
			l.Reusable)
	case !same && old.Reusable > v.Clock() && !(reusesEarly(v, a) && old.GivenBack()) && !adopted &&
		!j.replaced(&old, &l):
		j.broken("P6: entry %d gives %v of %v to %v at %d, before %d", index, a, old.Client, l.Client, v.Clock(),
			old.Reusable)
	case old.Status == lease.Declined && old.FreeFrom() > v.Clock() && !outdated(v, &old) &&
		(l.Status != old.Status || l.Withheld < old.Withheld) &&
		!((same || j.replaced(&old, &l)) && v.Level() >= 3 && old.Withheld <= v.Clock()): // Its client may return.
		j.broken("P7: entry %d has %v in service again at %d, before %d", index, a, v.Clock(), old.FreeFrom())
	case l.Status == lease.Declined && old.Status != lease.Declined &&
		l.Withheld < v.Clock().Add(quarantine(v)):
		j.broken("P7: entry %d has %v declined until %d only", index, a, l.Withheld)
	case l.Booked > max(old.Booked, v.Clock()) && !rested(&l, v.Clock(), &v.Config().Config.Booking):
		j.broken("P6: entry %d books %v from %d to %d, and lets it rest until %d only", index, a, v.Clock(),
			l.Booked, l.Reusable)
	case (l.Booked > old.Booked || !same) && !j.imports && l.Status != lease.Declined &&
		reserved(v, atLastPlace(l, &old)) && !j.ofClone(&l):
		j.broken("P5: entry %d gives %v to %v, although it is reserved to another", index, a, l.Client)
	}
	if !same {
		j.reuses++
	}
}

// quarantine returns the minimum time for which a declined address is out of service.
func quarantine(v storage.View) lease.Seconds {
	full := v.Config().Config.Decline.Quarantine
	if v.Level() >= 3 {
		return min(full, 600)
	}
	return full
}

// outdated reports whether l is an uncertain lease from a backup, so another client may have the address.
func outdated(v storage.View, l *lease.Lease) bool {
	recovers := v.Recovery() != 0 || len(v.SlowPools()) > 0
	return l.Restored == lease.Uncertain || recovers && l.Reusable <= v.Clock()
}

// has reports whether l belongs to a client, by its Key or its hardware address.
func has(l *lease.Lease, k lease.Key, chaddr string) bool {
	return l.Client == k || chaddr != "" && l.CHAddr == chaddr
}

// rested reports whether a booking that starts now has a long enough grace period. The client stops after
// L(1+e/2) at the latest, and another client gets the address after (L+G)(1−e/2) at the earliest
// (safety.md §2). The fixed part of the grace period is not included.
func rested(l *lease.Lease, now lease.Instant, b *config.Booking) bool {
	if l.Reusable == lease.Never {
		return true
	}
	span, share := int64(l.Booked-now), int64(l.Reusable-l.Booked)-int64(b.Grace)-int64(b.Pause)
	e := int64(b.GracePermille)
	return (span+share)*(2000-e) >= span*(2000+e)
}

// reserved reports whether the address of l is reserved for another client.
func reserved(v storage.View, l *lease.Lease) bool {
	c := v.Config()
	if l.Addr.Is6() {
		return reserved6(c.Config, l, v.Level())
	}
	sub, ok := c.SubnetOf(l.Addr)
	if !ok {
		return false
	}
	r, ok := sub.ReservationAt(l.Addr)
	circuit, _ := lease.RelayOption(l.RelayInfo, lease.SubOptionCircuitID)
	is := func(s string) func([]byte) bool { return func(b []byte) bool { return string(b) == s } }
	return ok && !slices.ContainsFunc(r.Hardware, is(l.CHAddr)) &&
		!slices.ContainsFunc(r.ClientID, is(string(l.Client.Identifier()))) &&
		!slices.Contains(r.Class, classOfCard([]byte(l.CHAddr)).Name) &&
		!slices.ContainsFunc(r.DUID, is(l.Client.DUID())) && !slices.ContainsFunc(r.CircuitID, is(circuit))
}

// refusal checks why a client does not get the address that it requested. The last client of an address is
// not denied it before other clients can get it (P13).
func (j *judge) refusal(index int, c *storage.Bind, r *storage.Result) {
	switch r.Refusal {
	case storage.InUse, storage.Reserved, storage.NotInPool, storage.UnknownClient, storage.Filtered,
		storage.OverLimit:
	default:
		return
	}
	if c.Mode == storage.Rapid && (c.Client.Key.IsIA() || r.Refusal == storage.OverLimit) {
		return // The address is only a hint, and a DISCOVER gets no NAK. In DHCPv6, the reply is checked instead.
	}
	if c.Mode == storage.BOOTP && r.Refusal == storage.OverLimit {
		return // BOOTP has no NAK.
	}
	v := storage.ViewOf(j.truth)
	l, ok := v.Lease(c.Addr)
	if ok && l.Client == c.Client.Key && l.CHAddr == c.Client.CHAddr && l.FreeFrom() > v.Clock() &&
		!carried(v, &l, &c.Client) && !movesAtBoot(v, c) &&
		(l.Bits == c.Bits || c.Bits == 0) &&
		(l.Status == lease.Bound || l.Status == lease.Released) {
		j.broken("P13: entry %d denies %v to %v, which nobody else can have before %d; it is %d", index, c.Addr,
			c.Client.Key, l.FreeFrom(), v.Clock())
	}
}

// noteHeldForMove checks the addresses that the refusal of c has held for its client.
func (j *judge) noteHeldForMove(index int, c *storage.Bind) {
	for _, l := range j.view().Held(c.Client.Key) {
		if l.Withheld > j.book[l.Addr].Withheld {
			j.lent[l.Addr] = j.c.w.now
			j.compare(index, l.Addr)
		}
	}
}

// movesAtBoot reports whether the client of c boots, and would be offered another address, which is held for
// it (P13).
func movesAtBoot(v storage.View, c *storage.Bind) bool {
	if c.Mode != storage.InitReboot || v.Level() < feature.BootMoves {
		return false
	}
	a, refusal := v.Suitable(c.Client, c.Link, c.Addr, nil, nil)
	next, _ := v.Lease(a)
	held := next.FreeFrom() >= v.Clock().Add(storage.OfferHold) || v.Level() < feature.HeldMoves
	return refusal == storage.Granted && a != c.Addr && held
}

// clientLevel is the feature level from which P13 does not protect addresses of removed subnets or of another
// port, and a reservation matches the hardware address in a DUID.
const clientLevel = 4

// carried reports whether the IPv4 address of l is reserved for the port at which it was granted, or for a
// class, which may test the port, and c is at another port (P13).
func carried(v storage.View, l *lease.Lease, c *storage.Client) bool {
	sub, ok := v.Config().SubnetOf(l.Addr)
	if !ok || l.Addr.Is6() || v.Level() < clientLevel {
		return false
	}
	r, ok := sub.ReservationAt(l.Addr)
	was, _ := lease.RelayOption(l.RelayInfo, lease.SubOptionCircuitID)
	is, shown := lease.RelayOption(c.RelayInfo, lease.SubOptionCircuitID)
	return ok && shown && is != was && (len(r.CircuitID) > 0 && string(r.CircuitID[0]) == was || l.Class != "")
}

// appliedBy compares a node that has applied index with the truth (P9).
func (j *judge) appliedBy(n *node, index int, results []storage.Result) {
	if index > len(j.sums) {
		j.broken("model: %s applies entry %d before it is committed", n.id, index)
		return
	}
	if ours, _ := storage.ViewOf(n.state).DigestAt(uint64(index)); ours != j.sums[index-1] {
		j.broken("P9: the state of %s after entry %d is another one", n.id, index)
	}
	if !slices.EqualFunc(results, j.results[index-1], sameResult) {
		j.broken("P9: entry %d has other results at %s: %+v, not %+v", index, n.id, results, j.results[index-1])
	}
}

// restored takes a snapshot of s and returns the restored state, which must equal s (P14).
func (j *judge) restored(who string, s *storage.State) *storage.State {
	var b bytes.Buffer
	_, err := s.Freeze().WriteTo(&b)
	if err != nil {
		j.broken("P14: snapshot of %s: %v", who, err)
		return s
	}
	out, err := storage.Restore(&b)
	if err != nil {
		j.broken("P14: snapshot of %s: %v", who, err)
		return s
	}
	was, is := contents(s), contents(out)
	for i := range was {
		if !reflect.DeepEqual(was[i], is[i]) {
			j.broken("P14: a snapshot of %s restores to another state: %+v, not %+v", who, is[i], was[i])
		}
	}
	return out
}

// contents returns all visible contents of a state, except the digests.
func contents(s *storage.State) []any {
	v := storage.ViewOf(s)
	owners, epoch := v.Buckets()
	return []any{
		v.Index(), v.Clock(), v.Revision(), v.Level(), v.ClusterID(), v.Anomalies(), v.Nodes(),
		append([]storage.Token{}, v.Tokens()...),
		v.History(), owners, epoch, slices.Collect(v.Leases(netip.Addr{})),
	}
}
