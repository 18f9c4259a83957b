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
	"port67/storage/membership"
	"port67/storage/noquorum"
)

// This file has the leader's periodic tasks, and the operations that operators request. As in the product,
// cluster/policy makes all decisions, and each step is evaluated again in every round. So a new leader
// continues where the previous leader stopped.

const (
	leaderEvery    = time.Second
	checkEvery     = 30 * time.Second
	contactTimeout = 3 * time.Second
	stableAfter    = time.Second
	promoteAfter   = 2 * time.Second
)

// leaderState is the state that a leader keeps between its rounds. A new leader starts with an empty state.
type leaderState struct {
	// listening is the time from which the silence of other nodes is measured: the start of the leadership,
	// or the end of the last pause of the process.
	listening  time.Duration
	lastRound  time.Duration
	checked    time.Duration // when it committed its last checkpoint
	checkpoint uint64        // the index of that checkpoint
	proven     uint64        // noquorum.Changes at that checkpoint
	promotions policy.Promotions
	// disksLow means that most disks have no room for new bindings.
	disksLow bool
}

// describe returns the node's report about itself.
func (n *node) describe() storage.Node {
	return storage.Node{
		ID: n.id, Name: n.name, PeerAddr: string(n.id) + ":1", Addresses: []netip.Addr{n.addr},
		Level: n.level,
	}
}

// healthReport returns the node's report about its health.
func (n *node) healthReport() health.Report {
	return health.Report{
		ID: n.id, Process: strconv.Itoa(n.life), Applied: uint64(n.applied), DiskLow: n.space != roomy,
	}
}

// healthOfOthers returns the leader's view of the other nodes' health.
func (n *node) healthOfOthers() (out []health.MemberHealth) {
	for _, other := range n.c.nodes {
		if p := n.health.Peer(other.id); other != n && !p.LastContact.IsZero() {
			out = append(out, health.MemberHealth{
				ID: other.id, Ago: n.c.w.moment().Sub(p.LastContact), Applied: p.Applied,
			})
		}
	}
	return out
}

// clusterView returns the node's current view of all members.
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
			m.Deaf = n.match[i] == 0 || n.c.w.now-n.acked[i] > contactTimeout ||
				n.match[i]+policy.CaughtUp < len(n.log)
		}
		c.Members = append(c.Members, m)
	}
	return c
}

// open starts a leadership as package cluster does. The clock continues from the state's clock, and nothing
// is committed before a tick that binds this clock to the term.
func (n *node) open() {
	clear(n.reports)
	n.clusterClock.StartLeading(n.term, storage.ViewOf(n.state).Clock(), n.lastTerm)
	p := &proposal{command: storage.ViewOf(n.state).FirstCommand(n.c.started.now(n.c.w))}
	term := n.term
	still := func() bool { return n.leading && n.term == term }
	p.then = func() {
		n.ready = p.err == nil && still()
		switch {
		case n.ready:
			n.leads = leaderState{listening: n.c.w.now, lastRound: n.c.w.now, checked: n.c.w.now}
		case still():
			n.later(100*time.Millisecond, func() {
				if still() { // Its machine may have slept while another node took over.
					n.open()
				}
			})
		}
	}
	n.propose([]*proposal{p})
}

// leaderRound runs one round of the leader's tasks.
func (n *node) leaderRound() {
	n.later(leaderEvery, n.leaderRound)
	now := n.c.w.now
	if now-n.leads.lastRound > contactTimeout/2 { // Its process was paused, or it was not the leader.
		n.leads.listening = now
	}
	if !n.ready {
		return
	}
	n.leads.lastRound = now
	c := n.clusterView()
	if now/leaderEvery%n.c.leisure() == 0 {
		n.shareBuckets(c)
	}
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
	if n.space != roomy && !n.c.judgesLeaders() {
		n.verdict()
	}
	if v := storage.ViewOf(n.state); len(n.c.operations) > 0 && n.c.operations[0](n, v) {
		n.c.operations = n.c.operations[1:]
	}
}

// latestTerm returns the highest term of all nodes.
func (c *cluster) latestTerm() (term uint64) {
	for _, n := range c.nodes {
		term = max(term, n.term)
	}
	return term
}

// indexOf returns the index of the node with an ID.
func (c *cluster) indexOf(id storage.NodeID) int {
	return slices.IndexFunc(c.nodes, func(n *node) bool { return n.id == id })
}

// command proposes a command without waiting for the result.
func (n *node) command(c storage.Command) { n.enqueue(&proposal{command: c}) }

// shareBuckets commits a new bucket table if the current table is out of date.
func (n *node) shareBuckets(c *policy.Cluster) {
	owners, epoch := storage.ViewOf(n.state).Buckets()
	if next := c.ShareBuckets(owners); next != owners {
		n.command(storage.SetBuckets{Epoch: epoch + 1, Owners: next})
	}
}

// tick advances the clock of an idle cluster.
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
	if noquorum.Changes(v) != l.proven ||
		policy.CheckpointDue(entries, since.Milliseconds(), checkEvery.Milliseconds()) {
		l.checked, l.checkpoint, l.proven = n.c.w.now, v.Index()+1, noquorum.Changes(v)
		n.command(v.Checkpoint(n.clocks.wallTime().Unix()))
	}
}

// updateRecords commits the reports of members, including the leader, that differ from their records.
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

// transfer makes the first of some voters that is fit to lead stand for election.
func (n *node) transfer(to []storage.NodeID) {
	for _, id := range to {
		i := n.c.indexOf(id)
		s := membership.Successor{
			Answers: n.c.w.now-n.acked[i] <= leaderLease*n.c.pace,
			Behind:  uint64(len(n.log) - min(len(n.log), n.match[i])),
		}
		if next, term := n.c.nodes[i], n.term; s.Unfit() == "" {
			n.note("has %s take over", id)
			n.send(next, func() {
				if next.term == term && !next.fence.shut {
					next.campaign(true)
				}
			})
			return
		}
	}
}

// operation is an operator's request that takes several steps. Each call makes the leader take the next step,
// and reports whether the operation is complete.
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

// join adds a new node with a token. The node has no vote until it has caught up.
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

// joins starts a new member, which knows the other members from its invitation.
func (n *node) joins(leader *node) {
	others := leader.conf().without(n.index)
	n.known = conf{voters: others.voters | others.others} // It does not know the voters yet.
	n.start()
}

// remove removes a member if the other members are a majority without it. The node learns of this only later.
func (c *cluster) remove(n *node) {
	c.operations = append(c.operations, func(leader *node, v storage.View) bool {
		m, known := v.Node(n.id)
		switch {
		case !known || m.Removed:
			in := c.restores
			c.w.after(c.w.between(0, 30*time.Second), func() {
				if c.restores == in && !c.allLost { // Otherwise the host belongs to another cluster.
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

// reachable reports whether a running member receives the messages of the clients at s. A node whose removal
// is incomplete may still run, but it gets no more entries, so it can serve no new client.
func (c *cluster) reachable(s *site) bool {
	members := c.judge.log[len(c.judge.log)-1].conf
	serves := func(i int) bool { return c.nodes[i].up && members.has(i) }
	return !s.giaddr.IsValid() || slices.ContainsFunc(s.helpers, serves)
}

// replace adds the host of a node that has lost its state as a new member.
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
				return tries > 20 // It retries a limited number of times.
			}
			leader.changeMembers(leader.conf().without(old.index))
		case !known && tries > 30: // This host was replaced too often.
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

// retire stops a node permanently.
func (n *node) retire() {
	if n.up {
		n.crash()
	}
	n.retired = true
}

// upgrade restarts a node with the next release, or with the previous release if the feature level still
// allows it.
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

// finalize raises the feature level as soon as all members support the newest level.
func (c *cluster) finalize() {
	if c.w.oneIn(2) {
		c.rollOut()
		return
	}
	c.operate(func(v storage.View) storage.Command { return storage.SetLevel{Level: v.Level() + 1} })
}

// isActiveLeader reports whether the node is the leader and its process is running.
func (n *node) isActiveLeader() bool { return n.up && n.ready && n.stopped <= n.c.w.now }

// operate makes the leader, if there is one, commit an operator's command.
func (c *cluster) operate(what func(v storage.View) storage.Command) {
	for _, n := range c.nodes {
		if n.isActiveLeader() {
			if command := what(storage.ViewOf(n.state)); command != nil {
				n.command(command)
			}
		}
	}
}

// someLease returns any lease of the state, or the zero value if there is none.
func (c *cluster) someLease(v storage.View) (out lease.Lease) {
	if all := slices.Collect(v.Leases(netip.Addr{})); len(all) > 0 {
		out = all[c.w.chance.IntN(len(all))]
	}
	return out
}
