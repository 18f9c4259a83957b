package sim

import (
	"bytes"
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/storage/lease"
)

// This file has the judge's part in take-overs. If the survivors lack committed entries, the history forks.
// The judge then follows the survivors, and the claims of clients remain.

// The kinds of forks, and the exceptions of safety.md that end a world. Verdict.Faults counts them.
const (
	accepted     = "take-over accepted"
	stops        = "absent node stops"
	afterImage   = "fork: old image"
	afterRestart = "fork: second half has restarted"
	afterSign    = "fork: second half has noticed"
	afterDoubt   = "fork: operator closes the pools"
	unaware      = "excused: second half is unaware"
	bothServe    = "excused: both halves keep running"
	tooFew       = "excused: most voters have lost their data"
	bothStop     = "excused: both halves stop"
)

// facts are what the judge knows of a take-over. None comes from a decision of the product.
type facts struct {
	kind   string // the kind of fork that it may cause; empty if the survivors must have every committed entry
	second bool   // the other half had continued without the survivors
	served bool   // the survivors have committed an entry since the command
}

// forks is the judge's record of take-overs.
type forks struct {
	without   uint32          // the nodes that others have continued without, and that have not voted since
	forkedAt  int             // the length of the history when it last forked or began a recovery
	second    bool            // the history last forked by the second of two take-overs
	unchecked bool            // no command has been committed since the history forked
	latest    time.Duration   // when an entry was last committed
	dropped   []time.Duration // the stamps of committed records that a fork has dropped
	void      bool            // an exception applies, so the rest of the world proves nothing
}

// overheard is the last exchange of a new client that a node without a quorum has received.
type overheard struct {
	xid      dhcpv4.TransactionID
	began    time.Duration
	accepted time.Duration // when the client accepted an offer; 0: it has not
	early    time.Duration // when a REQUEST arrived before its DISCOVER; such an exchange is no evidence
}

// abandon ends the world without a verdict.
func (j *judge) abandon(why string) {
	if !j.void {
		j.c.w.note("%s", why)
		j.c.faults.counts[why]++
	}
	j.void = true
}

// overhears records the evidence that a node receives of a take-over on the other side: a new client asks,
// accepts an offer, and does not ask again.
func (j *judge) overhears(n *node, payload []byte) {
	if j.without>>n.index&1 == 0 {
		return
	}
	m, err := dhcpv4.FromBytes(payload)
	if err != nil || j.c.byHW[string(m.ClientHWAddr)] == nil {
		return
	}
	d, now := j.c.byHW[string(m.ClientHWAddr)], j.c.w.now
	known := func(l lease.Lease) bool {
		return d.has(&l) && l.Booked > j.view().Clock() && d.site.prefix.Contains(l.Addr)
	}
	switch o := n.overheard[d]; {
	case o.accepted > 0 && now-o.accepted > 22*time.Second:
	case m.MessageType() == dhcpv4.MessageTypeRequest && m.ServerIdentifier() != nil &&
		o.xid == m.TransactionID && o.began > 0 && o.accepted == 0:
		n.overheard[d] = overheard{xid: o.xid, began: o.began, accepted: now}
	case m.MessageType() == dhcpv4.MessageTypeRequest:
		n.overheard[d] = overheard{xid: m.TransactionID, early: now}
	case o.xid == m.TransactionID && o.early > 0 && now-o.early < time.Second:
	case m.MessageType() == dhcpv4.MessageTypeDiscover && j.outOfTouch(n) && o.accepted == 0 && !d.flickers &&
		!d.cloned && !slices.ContainsFunc(slices.Collect(storage.ViewOf(n.state).Leases(netip.Addr{})), known):
		n.overheard[d] = overheard{xid: m.TransactionID, began: now}
	default:
		delete(n.overheard, d)
	}
}

// tookOver records the facts of a take-over that was accepted.
func (j *judge) tookOver(t *takeOver, survivors []*node, closePools bool) {
	j.c.faults.counts[accepted]++
	some := func(such func(*node) bool) bool { return slices.ContainsFunc(survivors, such) }
	switch t.second = some(func(n *node) bool { return j.without>>n.index&1 == 1 }); {
	case some(func(n *node) bool { return n.setBack }):
		t.kind = afterImage
	case !t.second:
	case some(func(n *node) bool { return n.lastSync < n.born }):
		t.kind = afterRestart
	case closePools:
		t.kind = afterDoubt
	case some(func(n *node) bool {
		noticed := n.claimed()
		for _, o := range n.overheard {
			noticed = noticed || o.began > n.lastSync && o.accepted > 0 && j.c.w.now-o.accepted > 4*time.Second
		}
		return noticed
	}):
		t.kind = afterSign
	default:
		t.kind = unaware
	}
	j.c.w.note("the judge sees: %s", cmp.Or(t.kind, "a current log"))
	j.without |= t.absent
}

// gaveWay checks that one of two nodes stops only if the survivor of t may lack its entries, or if it has
// taken over too. In a larger cluster, a node may also stop because of the claim of an earlier attempt.
func (j *judge) gaveWay(n *node, t *takeOver, both bool) {
	j.c.faults.counts[stops]++
	switch {
	case both && !n.astray && j.second && n.claim.served && n.claim.began > t.began:
		j.abandon(bothServe)
	case !both && t.kind == "" && t.absent == 1<<n.index:
		j.broken("L2: %s stops, although the survivors have every entry", n.id)
	}
}

// bothStop ends a world in which two claims stop both halves. One half must have lacked entries of the other.
func (j *judge) bothStop(a, b *takeOver) {
	if !a.second && !b.second {
		j.broken("L2: both halves stop, although one has followed the other")
	}
	j.abandon(bothStop)
}

// follows reports whether the first count records of a log are committed in the judge's history.
func (j *judge) follows(log []record, count int) bool {
	same := func(a, b record) bool {
		return a.term == b.term && a.stamped == b.stamped && bytes.Equal(a.data, b.data)
	}
	return count == 0 || count <= len(j.log) && same(log[count-1], j.log[count-1])
}

// committedBy records that leader n has committed its log up to index.
func (j *judge) committedBy(n *node, index int) {
	t, common := n.claim, min(index, len(j.log))
	for !j.follows(n.log, common) {
		common--
	}
	switch forked := common < min(index, len(j.log)); {
	case !forked:
	case (t == nil || t.served) && n.astray && j.second,
		t != nil && !t.served && j.latest > t.began && j.without>>n.index&1 == 1:
		j.abandon(bothServe)
	case t == nil || t.kind == "":
		j.broken("P2: %s commits another entry %d than was committed before", n.id, common+1)
	case t.kind == unaware:
		j.abandon(unaware)
	default:
		j.c.faults.counts[t.kind]++
		j.rewind(n, n.log[:index], common)
		j.second, j.unchecked = t.second, true
	}
	if j.void || len(j.failures) > 0 {
		return
	}
	for i := len(j.log); i < index; i++ {
		if !n.ready && j.c.faults.counts[accepted] > 0 {
			eachCommand(n.log[i:i+1], func(_ record, c storage.Command) {
				if _, begins := c.(storage.BeginRecovery); begins {
					j.rewind(n, n.log[:i], i)
				}
			})
		}
		if j.committed(n.log[:i+1], i); j.unchecked && i >= j.forkedAt && n.log[i].data != nil {
			j.unchecked = false
			j.poolsClosed(j.view())
			j.othersRefused(j.restored("a survivor", j.truth))
		}
	}
	j.latest = j.c.w.now
	for i, other := range j.c.nodes {
		if n.match[i] >= index && index >= n.conf().since && n.conf().votes(i) && other != n && !t.names(other) {
			j.without &^= 1 << i
		}
	}
	if t != nil && !t.served {
		for _, other := range j.c.among(^t.absent) {
			other.setBack = other.setBack && other.claim != t
		}
		t.served = true
	}
}

// unsettled is the time before the end of a survivor's log whose entries prove nothing (design/rooms.md).
const unsettled = 60

// rewind takes the judge's history back to the first common records of a survivor's log. It checks the state
// that a recovery makes of the whole log like a restored state, against the history so far.
func (j *judge) rewind(n *node, log []record, common int) {
	j.c.w.note("the history continues from entry %d of %d with the log of %s", common, len(j.log), n.id)
	for _, r := range j.log[common:] {
		j.dropped = append(j.dropped, r.stamped)
	}
	s := storage.New()
	apply := func(s *storage.State, i int) []storage.Result {
		if e, err := logcodec.Decode(log[i].data); err == nil {
			return s.Apply(uint64(i+1), e)
		}
		return nil
	}
	for i := range common {
		apply(s, i)
	}
	serving, unproven := j.restored("a survivor", s), []lease.Lease(nil)
	for i := common; i < len(log); i++ {
		for _, r := range apply(serving, i) {
			if old, _ := storage.ViewOf(s).Lease(r.Lease.Addr); r.Refusal == storage.Granted &&
				r.Lease.Booked > old.Booked && !slices.Contains(j.dropped, log[i].stamped) {
				unproven = append(unproven, r.Lease)
			}
		}
	}
	v := storage.ViewOf(serving)
	before := slices.Collect(v.Leases(netip.Addr{}))
	begin, _ := v.AfterTakeOver(n.term, n.Now().Unix())
	if serving.Apply(v.Index()+1, storage.Entry{Commands: []storage.Command{begin}}); v.Config() != nil {
		r := &restore{known: common, prepared: n.Now().Unix(), started: n.Now().Unix(), tookOver: true}
		for r.sure < common && decoded(log[r.sure]).At+unsettled < v.Clock() {
			r.sure++
		}
		r.applied, r.doubted = r.sure, log[r.sure:]
		j.noteRisks(r, v)
		j.bookingsKept(before, v)
	}
	for _, booked := range unproven {
		if l, _ := v.Lease(booked.Addr); l.Restored == lease.Certain && common < len(j.log) {
			j.broken("P1: the lease of %v counts as certain, and its booking was never committed", l.Addr)
		}
	}
	changes, versions := j.changes, maps.Clone(j.versions)
	j.restart(s, uint64(common))
	j.changes = slices.DeleteFunc(changes, func(c unitChange) bool { return c.index > common })
	for a, all := range versions {
		j.versions[a] = slices.DeleteFunc(all, func(v version) bool { return v.index > common })
	}
	j.log, j.sums, j.results, j.forkedAt = j.log[:common], j.sums[:common], j.results[:common], len(log)
	clear(j.firm)
	clear(j.before)
	for _, other := range j.c.nodes {
		other.astray = other.member && other.claim != n.claim
	}
}

// latestTerm returns the highest term of the nodes that follow the judge's history.
func (j *judge) latestTerm() (term uint64) {
	for _, n := range j.c.nodes {
		if !n.astray {
			term = max(term, n.term)
		}
	}
	return term
}

// promoted checks that a node does not get a vote while the leader cannot call it (safety.md G10).
func (j *judge) promoted(n *node) {
	if now := j.c.w.now; now < n.closedUntil && now-n.closedAt > 2*contactTimeout {
		j.broken("L1: %s gets a vote, and has received no entry for %v", n.id, now-n.closedAt)
	}
}
