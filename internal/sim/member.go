package sim

import (
	"crypto/sha256"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"port67/cluster/health"
	"port67/cluster/policy"
	"port67/storage"
	"port67/storage/lease"
)

// What follows is what only the leader does, over and over, and what operators ask of it. As in the product,
// all of it is decided by cluster/policy, and each step is looked at anew in every round, so that whoever
// leads next goes on where the last one stopped.

const (
	leaderEvery    = time.Second
	checkEvery     = 30 * time.Second
	contactTimeout = 3 * time.Second
	stableAfter    = time.Second
	promoteAfter   = 2 * time.Second
)

// leadership is what a leader keeps between its rounds. A new one begins with nothing.
type leadership struct {
	// listening is from when on the silence of others counts: since it leads, or since its process stood still.
	listening  time.Duration
	lastRound  time.Duration
	checked    time.Duration // when it committed its last checkpoint
	checkpoint uint64        // index of that
	promotions policy.Promotions
	// disksLow says that most disks have no room for new bindings.
	disksLow bool
}

// describe is what the node reports about itself.
func (n *node) describe() storage.Node {
	return storage.Node{
		ID: n.id, Name: n.name, PeerAddr: string(n.id) + ":1", Addresses: []netip.Addr{n.addr},
		Level: n.level,
	}
}

// healthReport is what the node reports about its health.
func (n *node) healthReport() health.Report {
	return health.Report{
		ID: n.id, Process: strconv.Itoa(n.life), Applied: uint64(n.applied), DiskLow: n.space != roomy,
	}
}

// healthOfOthers is how the node, which leads, sees the others.
func (n *node) healthOfOthers() (out []health.Seen) {
	for _, other := range n.c.nodes {
		if p := n.health.Peer(other.id); other != n && !p.LastContact.IsZero() {
			out = append(out, health.Seen{ID: other.id, Ago: n.c.w.moment().Sub(p.LastContact), Applied: p.Applied})
		}
	}
	return out
}

// clusterView is what the node knows about all members now.
func (n *node) clusterView() *policy.Cluster {
	v, conf := storage.ViewOf(n.state), n.conf()
	now := n.c.w.moment()
	silence := n.c.w.now - n.leads.listening
	c := &policy.Cluster{
		Timing: policy.Timing{
			Contact: contactTimeout.Milliseconds(), Stable: stableAfter.Milliseconds(),
			Promote: promoteAfter.Milliseconds(),
		},
		Listening: silence.Milliseconds(),
	}
	for i, other := range n.c.nodes {
		record, known := v.Node(other.id)
		if !known && !conf.has(i) {
			continue
		}
		record.ID = other.id
		m := policy.Member{Node: record, Self: other == n, HasLog: conf.has(i), Voter: conf.votes(i)}
		if m.Self {
			m.Applied, m.DiskLow = uint64(n.applied), n.space != roomy
		} else {
			n.health.Describe(&m, now.Add(-silence), now)
		}
		c.Members = append(c.Members, m)
	}
	return c
}

// open begins a leadership as cluster does: the clock goes on from the state's, and nothing is committed
// before a tick that binds this clock to the term.
func (n *node) open() {
	clear(n.reports)
	n.clusterClock.StartLeading(n.term, storage.ViewOf(n.state).Clock(), n.lastTerm)
	p := &proposal{command: storage.Tick{}}
	term := n.term
	still := func() bool { return n.leading && n.term == term }
	p.then = func() {
		n.ready = p.err == nil && still()
		switch {
		case n.ready:
			n.leads = leadership{listening: n.c.w.now, lastRound: n.c.w.now, checked: n.c.w.now}
		case still():
			n.later(100*time.Millisecond, func() {
				if still() { // Its machine may have slept, and another node leads.
					n.open()
				}
			})
		}
	}
	n.propose([]*proposal{p})
}

// leaderRound is one round of a leader.
func (n *node) leaderRound() {
	n.later(leaderEvery, n.leaderRound)
	now := n.c.w.now
	if now-n.leads.lastRound > contactTimeout/2 { // Its process stood still, or it did not lead.
		n.leads.listening = now
	}
	if !n.ready {
		return
	}
	n.leads.lastRound = now
	c := n.clusterView()
	n.shareBuckets(c)
	n.tick()
	n.commitCheckpoint()
	n.updateRecords()
	for _, id := range c.LeavingRaft() {
		n.changeMembers(n.conf().without(n.c.indexOf(id)))
	}
	for _, id := range n.leads.promotions.Observe(c, uint64(n.applied), now.Milliseconds()) {
		n.changeMembers(n.conf().with(n.c.indexOf(id), true))
	}
	n.leads.disksLow = c.MostDisksLow()
	if next := c.LeaderWithRoom(); next != "" {
		n.transfer(next)
	}
	if v := storage.ViewOf(n.state); len(n.c.operations) > 0 && n.c.operations[0](n, v) {
		n.c.operations = n.c.operations[1:]
	}
}

// indexOf returns the index of the node with an ID.
func (c *cluster) indexOf(id storage.NodeID) int {
	return slices.IndexFunc(c.nodes, func(n *node) bool { return n.id == id })
}

// command proposes what nobody waits for.
func (n *node) command(c storage.Command) { n.enqueue(&proposal{command: c}) }

// shareBuckets commits another table of buckets when the present one is out of date.
func (n *node) shareBuckets(c *policy.Cluster) {
	owners, epoch := storage.ViewOf(n.state).Buckets()
	if next := c.ShareBuckets(owners); next != owners {
		n.command(storage.SetBuckets{Epoch: epoch + 1, Owners: next})
	}
}

// tick moves the clock of an idle cluster.
func (n *node) tick() {
	v := storage.ViewOf(n.state)
	at, _, leading := n.clusterClock.LeaderTime(v.Clock())
	next, some := v.NextDue()
	idle := n.c.w.now - n.committed
	if leading && policy.TickDue(v.Clock(), at.Floor(), next, some, idle.Milliseconds()) {
		n.command(storage.Tick{})
	}
}

// commitCheckpoint commits the digest of the leader's state when one is due.
func (n *node) commitCheckpoint() {
	v, l := storage.ViewOf(n.state), &n.leads
	since := n.c.w.now - l.checked
	entries := v.Index() - min(v.Index(), l.checkpoint)
	if policy.CheckpointDue(entries, since.Milliseconds(), checkEvery.Milliseconds()) {
		l.checked, l.checkpoint = n.c.w.now, v.Index()+1
		n.command(v.Checkpoint(n.clocks.wallTime().Unix()))
	}
}

// updateRecords commits what members, the leader included, report about themselves, if their records differ.
func (n *node) updateRecords() {
	n.reports[n.id] = n.describe()
	for _, other := range n.c.nodes {
		old, known := storage.ViewOf(n.state).Node(other.id)
		if reported, ok := n.reports[other.id]; ok && known {
			if next, changed := policy.UpdatedRecord(old, reported); changed {
				n.command(storage.PutNode{Node: next})
			}
		}
	}
}

// transfer has another node stand for election, the best one if to is empty, unless it is unfit to lead.
func (n *node) transfer(to storage.NodeID) {
	var all []policy.Successor
	for i, other := range n.c.nodes {
		if other == n || !n.conf().votes(i) {
			continue
		}
		p := n.health.Peer(other.id)
		record, _ := storage.ViewOf(n.state).Node(other.id)
		all = append(all, policy.Successor{
			ID: other.id, Answers: n.c.w.now-n.acked[i] <= leaderLease*n.c.pace,
			Behind: uint64(len(n.log) - min(len(n.log), n.match[i])), Applied: p.Applied, DiskLow: p.DiskLow,
			Drained: record.Drained,
		})
	}
	if to == "" {
		to = policy.NextLeader(all)
	}
	for _, s := range all {
		if s.ID == to && s.Unfit() == "" {
			next, term := n.c.nodes[n.c.indexOf(to)], n.term
			n.note("has %s take over", to)
			n.send(next, func() {
				if next.term == term && !next.fence.shut {
					next.campaign(true)
				}
			})
		}
	}
}

// operation is something that an operator wants and that takes several steps. The leader takes the next one,
// and says whether nothing is left to do.
type operation func(leader *node, v storage.View) bool

// spareHost returns a host that was never a member, nil if there is none left.
func (c *cluster) spareHost() *node {
	for _, n := range c.nodes {
		if !n.member {
			n.member = true
			return n
		}
	}
	return nil
}

// join has a new node become a member: by a token, without a vote until it has caught up.
func (c *cluster) join() {
	n := c.spareHost()
	if n == nil {
		return
	}
	secret := sha256.Sum256([]byte(n.id))
	c.operations = append(c.operations, func(leader *node, v storage.View) bool {
		switch _, known := v.Node(n.id); {
		case !known:
			n.level = max(n.level, v.Level())
			if policy.JoinRefusal(n.describe(), v.Nodes(), nil, v.Level()) != "" {
				return true
			}
			leader.command(storage.AddToken{Hash: secret, Expires: v.Clock() + 600})
			leader.command(storage.UseToken{Hash: secret, Node: n.describe()})
			return false
		case !leader.conf().has(n.index):
			leader.changeMembers(leader.conf().with(n.index, false))
			return false
		}
		n.joins(leader)
		return true
	})
}

// joins starts a new member, who knows the others from its invitation.
func (n *node) joins(leader *node) {
	others := leader.conf().without(n.index)
	n.known = conf{voters: others.voters | others.others} // It does not know yet who votes.
	n.start()
}

// remove has a node's membership end, if the others are a majority without it. It does not know at once.
func (c *cluster) remove(n *node) {
	c.operations = append(c.operations, func(leader *node, v storage.View) bool {
		m, known := v.Node(n.id)
		switch {
		case !known || m.Removed:
			in := c.restores
			c.w.after(c.w.between(0, 30*time.Second), func() {
				if c.restores == in && !c.allLost { // Else it is somebody else's host.
					n.retire()
				}
			})
			return true
		case n == leader || leader.clusterView().RemovalRefusal(n.id) != "":
			return true
		case leader.conf().has(n.index):
			leader.command(storage.DrainNode{ID: n.id, Drained: true})
			leader.changeMembers(leader.conf().without(n.index))
		default:
			leader.command(storage.RemoveNode{ID: n.id})
		}
		return false
	})
}

// replace takes the host of a node that has lost its state back as another member.
func (c *cluster) replace(old *node) {
	next := c.spareHost()
	if next == nil {
		return
	}
	next.addr, next.name = old.addr, old.name
	tries := 0
	c.operations = append(c.operations, func(leader *node, v storage.View) bool {
		_, known := v.Node(next.id)
		switch {
		case !known && leader.conf().has(old.index):
			record, _ := v.Node(old.id)
			why := leader.clusterView().ReplacementRefusal(record, next.describe(), v.Clock(), v.Level())
			if tries++; old == leader || why != "" {
				return tries > 20 // It asks again, and not for ever.
			}
			leader.changeMembers(leader.conf().without(old.index))
		case !known && tries > 30: // It happened too often to this host.
			return true
		case !known:
			tries++
			leader.command(storage.ReplaceNode{Old: old.id, Node: next.describe()})
		case !leader.conf().has(next.index):
			leader.changeMembers(leader.conf().with(next.index, false))
		default:
			next.joins(leader)
			return true
		}
		return false
	})
}

// retire ends a node for good.
func (n *node) retire() {
	if n.up {
		n.crash()
	}
	n.retired = true
}

// upgrade starts a node anew with another release: the next, or the one before if the cluster can still do
// without.
func (c *cluster) upgrade() {
	n := c.anyNode()
	if !n.up {
		return
	}
	next := n.level + 1
	if c.w.oneIn(4) && storage.ViewOf(c.judge.truth).Level() < n.level {
		next = n.level - 1
	}
	n.crashFor(c.w.between(time.Second, 5*time.Second))
	if !n.up {
		n.level = next
	}
}

// finalize has the cluster write what only the newest release can read, as soon as all can.
func (c *cluster) finalize() {
	c.operate(func(v storage.View) storage.Command { return storage.SetLevel{Level: v.Level() + 1} })
}

// isActiveLeader says whether the node leads and its process runs.
func (n *node) isActiveLeader() bool { return n.up && n.ready && n.stopped <= n.c.w.now }

// operate has the leader, if there is one, commit what an operator wants.
func (c *cluster) operate(what func(v storage.View) storage.Command) {
	for _, n := range c.nodes {
		if n.isActiveLeader() {
			if command := what(storage.ViewOf(n.state)); command != nil {
				n.command(command)
			}
		}
	}
}

// someLease returns a lease that the state has, zero if it has none.
func (c *cluster) someLease(v storage.View) (out lease.Lease) {
	skip := c.w.chance.IntN(8)
	for l := range v.Leases(netip.Addr{}) {
		if out = l; skip == 0 {
			break
		}
		skip--
	}
	return out
}
