package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/clustertime"
	"port67/cluster/health"
	"port67/cluster/members"
	"port67/cluster/mesh"
	"port67/cluster/policy"
	"port67/cluster/takeover"
	"port67/cluster/transport"
	"port67/cluster/trust"
	"port67/internal/chanlock"
	"port67/internal/feature"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/lease"
)

// errNotLeader means that another node leads now, so the call must be sent to that node.
var errNotLeader = errors.New("another node is the leader")

// CreateToken returns a single-use token with which one new node can join within validFor. The cluster stores
// only the token's hash. makers is as in storage.Token.
func (n *Node) CreateToken(ctx context.Context, validFor time.Duration, makers ...string) (string, error) {
	if validFor <= 0 || validFor > 30*24*time.Hour {
		return "", fmt.Errorf("%w: a join token cannot be valid for %v: use a duration between 1s and 720h",
			storage.ErrRefused, validFor)
	}
	var ca []byte
	var now lease.Instant
	n.Read(func(v storage.View) {
		ca, _ = v.CA()
		now = v.Clock()
	})
	if upper, ok := n.Upper(); ok {
		now = upper
	}
	token, err := trust.NewToken(n.cluster, ca)
	if err != nil {
		return "", err
	}
	r, err := n.Propose(ctx, storage.AddToken{
		Hash:    token.Hash(),
		Expires: now.Add(lease.Seconds(validFor / time.Second)),
		Makers:  makers,
	})
	if err != nil {
		return "", err
	}
	if r.Refusal != storage.Granted {
		return "", fmt.Errorf("%w: token: %s", storage.ErrRefused, r.Detail)
	}
	return token.String(), nil
}

// RemoveNode removes a member. It moves the node's buckets to the other nodes, removes the node from Raft's
// configuration, and then marks its record as removed. It refuses if the live voters would not be a majority
// of the remaining voters. After the first step, the leader completes the removal even if the call fails.
func (n *Node) RemoveNode(ctx context.Context, id storage.NodeID) error {
	return n.peers.callLeader(ctx,
		func() error { return n.memberChanges.removeHere(ctx, id) },
		func(leader peerv1.PeerClient) error {
			_, err := leader.Remove(ctx, &peerv1.RemoveRequest{Id: string(id)})
			return err
		})
}

// Drain moves a node's buckets, and its leadership if it leads, to the other nodes, and waits until the
// bucket table has changed. If drained is false, it lets the node own buckets again, without waiting.
func (n *Node) Drain(ctx context.Context, id storage.NodeID, drained bool) error {
	if node, _ := n.members.Get(id); node.Witness && !drained {
		return fmt.Errorf("%w: node %s is a witness: to let it serve clients, set witness: off in its node file, "+
			"and restart it", storage.ErrRefused, node.Name)
	}
	return n.drainFor(ctx, storage.DrainByOperator, id, drained)
}

// drainFor is Drain for any cause.
func (n *Node) drainFor(ctx context.Context, cause storage.DrainCause, id storage.NodeID, drained bool,
) error {
	r, err := n.Propose(ctx, storage.DrainNode{ID: id, Drained: drained, Cause: cause})
	if err != nil {
		return err
	}
	if r.Refusal != storage.Granted {
		return fmt.Errorf("%w: node %s: %s", storage.ErrRefused, id, r.Detail)
	}
	if !drained {
		return nil
	}
	if len(n.members.Voters()) > 1 {
		if err := n.resigner.stepDown(ctx, id); err != nil {
			return err
		}
	}
	return n.memberChanges.waitDrained(ctx, id)
}

// Leave prepares a planned stop: it proposes the queued booking extensions, and moves this node's buckets and
// leadership to the other nodes. One of two voters also gives up its vote. Call it while Run is running, and
// stop Run afterwards. After its next start, the node gets buckets and its vote again automatically. Leave
// tries until ctx is done. The node may stop even if Leave fails.
func (n *Node) Leave(ctx context.Context) error {
	n.restarts.stopping.Store(true)
	n.returnVote(ctx)
	n.proposer.flush(ctx)
	others := 0
	for id := range n.members.Voters() {
		if id != n.id && time.Since(n.health.Peer(id).LastContact) < aliveMax {
			others++
		}
	}
	if others == 0 {
		return nil
	}
	if err := n.drainForStop(ctx); err != nil {
		return err
	}
	return n.abstain(ctx)
}

// drainForStop drains this node until its next start. Below feature.DrainCauses, fileDrained holds the cause.
func (n *Node) drainForStop(ctx context.Context) error {
	for n.restarts.undraining.Load() {
		if !wallclock.Sleep(ctx, 10*time.Millisecond) {
			return ctx.Err()
		}
	}
	if n.knownLevel() >= feature.DrainCauses {
		return n.drainFor(ctx, storage.DrainForStop, n.id, true)
	}
	limited, cancel := context.WithTimeout(ctx, commitMax)
	defer cancel()
	_ = n.Barrier(limited) // A node that cannot catch up must use the record that it has.
	if node, ok := n.members.Get(n.id); ok && !node.Drained {
		if err := n.data.folder.WriteFile(fileDrained, nil); err != nil {
			return err
		}
	}
	return n.Drain(ctx, n.id, true)
}

// endDrain is the goroutine that ends the drain of an earlier stop. It keeps watching, because that drain may
// be committed after the start. A witness drains itself instead, for levels that cannot store what it is.
func (n *Node) endDrain(ctx context.Context) error {
	for due := n.data.folder.Has(fileDrained) || n.info.Witness; due; {
		if n.changeOwnDrain(ctx, storage.DrainByOperator, n.info.Witness) {
			break
		}
		due = wallclock.Sleep(ctx, time.Second)
	}
	for wallclock.Wait(ctx, n.timing.ReportInterval) {
		if n.drainCause(n.id) == storage.DrainForStop && n.InTouch() {
			n.changeOwnDrain(ctx, storage.DrainForStop, false)
		}
	}
	return nil
}

// changeOwnDrain makes one attempt for endDrain, unless this node is stopping, and reports its success.
func (n *Node) changeOwnDrain(ctx context.Context, cause storage.DrainCause, drained bool) bool {
	n.restarts.undraining.Store(true)
	defer n.restarts.undraining.Store(false)
	if n.restarts.stopping.Load() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, commitMax)
	defer cancel()
	r, err := n.Propose(ctx, storage.DrainNode{ID: n.id, Drained: drained, Cause: cause})
	if err != nil || r.Refusal != storage.Granted || n.Barrier(ctx) != nil {
		return false
	}
	return n.data.folder.Remove(fileDrained) == nil
}

func (n *Node) drainCause(id storage.NodeID) (cause storage.DrainCause) {
	n.Read(func(v storage.View) { cause = v.DrainCause(id) })
	return cause
}

// completeRemovals is the goroutine in which the leader continues the removals that were interrupted.
func (n *Node) completeRemovals(ctx context.Context) error {
	for wallclock.Wait(ctx, time.Second) {
		if !n.Leads() || !n.Serving() || n.memberChanges.removing.Load() > 0 {
			continue
		}
		for _, m := range n.members.All() {
			if n.drainCause(m.ID) != storage.DrainForRemoval {
				continue
			}
			limited, cancel := context.WithTimeout(ctx, 2*n.timing.ContactTimeout+2*commitMax)
			err := n.memberChanges.removeHere(limited, m.ID)
			cancel()
			if errors.Is(err, storage.ErrRefused) {
				n.perMinute.Warn("the removal of a node has begun, but cannot continue yet", "peer", m.Name,
					"error", err, "remedy", "follow the error text")
			}
		}
	}
	return ctx.Err()
}

// memberChanges adds, replaces and removes members while this node leads. cluster/policy decides whether a
// change is allowed. All fields except the last four are constant.
type memberChanges struct {
	*localNode
	raft         *raftNode
	replica      *replica
	clusterClock *clustertime.ClusterClock
	members      *members.Directory
	health       *health.Table
	space        *spaceMonitor
	peers        *peers
	proposer     *proposer
	certificates *certificates
	resigner     *resigner
	taker        *takeover.Taker
	tickets      *tickets
	// replacing is held while this node, as leader, replaces a member, so that replacements do not overlap.
	replacing chanlock.Mutex
	// abstained maps the ID of a node that has given up its vote to its process that last did.
	abstained sync.Map
	// hurried is true when a member gets its vote as soon as it has caught up.
	hurried atomic.Bool
	// removing counts the running calls of removeHere.
	removing atomic.Int32
}

// waitDrained waits until id owns no buckets, or no other node may own any.
func (c *memberChanges) waitDrained(ctx context.Context, id storage.NodeID) error {
	for {
		owns, alone := false, true
		c.replica.read(func(v storage.View) {
			owners, _ := v.Buckets()
			for _, o := range owners {
				owns = owns || o == id
			}
			for _, m := range v.Nodes() {
				if m.ID != id && !m.Removed && !m.Drained {
					alone = false
				}
			}
		})
		if !owns || alone {
			return nil
		}
		if !wallclock.Sleep(ctx, 20*time.Millisecond) {
			return fmt.Errorf("node %s: drained, but it still has clients: no other node was ready to take them", id)
		}
	}
}

// Remove is part of peerv1.PeerServer.
func (s *service) Remove(ctx context.Context, in *peerv1.RemoveRequest) (*peerv1.RemoveReply, error) {
	if !s.n.leader.current().ready {
		return nil, toStatus(errNotLeader)
	}
	return &peerv1.RemoveReply{}, toStatus(s.n.memberChanges.removeHere(ctx, storage.NodeID(in.GetId())))
}

// removeHere implements RemoveNode on the leader. If the leader itself is to be removed, it transfers
// leadership, and the next leader removes it.
func (c *memberChanges) removeHere(ctx context.Context, id storage.NodeID) error {
	c.removing.Add(1)
	defer c.removing.Add(-1)
	node, ok := c.members.Get(id)
	if !ok {
		return fmt.Errorf("%w: node %s: no such member", storage.ErrRefused, id)
	}
	if node.Removed {
		return nil
	}
	if err := c.checkRemoval(id); err != nil {
		return err
	}
	if id == c.id {
		if err := c.resigner.transfer(""); err != nil {
			return fmt.Errorf("%w: node %s is the leader and cannot hand over: %w", storage.ErrRefused, id, err)
		}
		return errNotLeader
	}
	return c.tickets.without(ctx, func() error { return c.removeOther(ctx, id) })
}

// removeOther removes a member other than this node, whose removal is allowed.
func (c *memberChanges) removeOther(ctx context.Context, id storage.NodeID) error {
	silent := time.Since(c.health.Peer(id).LastContact) >= c.timing.ContactTimeout
	sought := silent && c.taker.Without(id) && !c.taker.Claim().GetYielded() &&
		c.replica.level() >= feature.TakeOverRecovery
	begin := storage.DrainNode{ID: id, Drained: true}
	if c.replica.level() >= feature.DrainCauses {
		begin.Cause = storage.DrainForRemoval
	}
	if !silent || begin.Cause == storage.DrainForRemoval {
		if _, err := c.proposer.propose(ctx, begin); err != nil {
			return err
		}
	}
	if !silent {
		limited, cancel := context.WithTimeout(ctx, 2*c.timing.ContactTimeout)
		_ = c.waitDrained(limited, id) // Any buckets that remain are reassigned after the removal.
		cancel()
	}
	if err := waitFuture(ctx, c.raft.RemoveServer(raft.ServerID(id), 0, enqueueMax)); err != nil {
		if leadershipMoved(err) {
			return errNotLeader
		}
		if !errors.Is(err, errTimedOut) && begin.Cause != storage.DrainForRemoval { // The node remains a member.
			_, _ = c.proposer.propose(ctx, storage.DrainNode{ID: id, Drained: false})
		}
		return fmt.Errorf("node %s: %w", id, err)
	}
	r, err := c.proposer.propose(ctx, storage.RemoveNode{ID: id, Sought: sought})
	if err == nil && r.Refusal != storage.Granted {
		err = fmt.Errorf("%w: node %s: %s", storage.ErrRefused, id, r.Detail)
	}
	return err
}

// removeServer removes a member from Raft's configuration.
func (c *memberChanges) removeServer(ctx context.Context, id storage.NodeID) error {
	return c.tickets.without(ctx, func() error {
		return waitFuture(ctx, c.raft.RemoveServer(raft.ServerID(id), 0, enqueueMax))
	})
}

// leadershipMoved reports whether a membership change must be retried on the next leader. It is safe to make
// a membership change twice.
func leadershipMoved(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipLost) ||
		errors.Is(err, raft.ErrLeadershipTransferInProgress) || errors.Is(err, raft.ErrEnqueueTimeout)
}

// clusterView returns this node's current view of all members. Their silence is measured from listening.
func (c *memberChanges) clusterView(listening time.Time) *policy.Cluster {
	now := time.Now()
	view := &policy.Cluster{
		Timing: policy.Timing{
			Contact: c.timing.ContactTimeout.Milliseconds(), Stable: c.timing.StableAfter.Milliseconds(),
			Promote: c.timing.PromoteAfter.Milliseconds(),
		},
		Listening: now.Sub(listening).Milliseconds(),
	}
	if c.hurried.Load() {
		view.Timing.Promote = 0
	}
	var nodes []storage.Node
	c.replica.read(func(v storage.View) { nodes = v.Nodes() })
	servers := c.raft.servers()
	for _, s := range servers {
		id := storage.NodeID(s.ID)
		if !slices.ContainsFunc(nodes, func(m storage.Node) bool { return m.ID == id }) {
			nodes = append(nodes, storage.Node{ID: id})
		}
	}
	for _, node := range nodes {
		m := policy.Member{Node: node, Self: node.ID == c.id}
		for _, s := range servers {
			if storage.NodeID(s.ID) == node.ID {
				m.HasLog, m.Voter = true, s.Suffrage == raft.Voter
			}
		}
		if m.Self {
			m.DiskLow, m.Applied = c.space.low(), c.replica.position().index
		} else {
			c.health.Describe(&m, listening, now)
			m.Deaf = !c.isCaughtUp(m.ID, now) || c.abstains(m.ID)
		}
		found := c.resigner.conditionOf(m.ID)
		m.Findings, m.Trouble = found.Findings(), found.Trouble()
		view.Members = append(view.Members, m)
	}
	return view
}

// isCaughtUp reports whether a member has just acknowledged nearly all of the log. A vote needs this proof,
// because a member that cannot be called counts as deaf only after some seconds.
func (c *memberChanges) isCaughtUp(id storage.NodeID, now time.Time) bool {
	ack := c.raft.transport.LastAck(raft.ServerID(id))
	return now.Sub(ack.Began) <= aliveMax && ack.Index+policy.CaughtUp >= c.raft.LastIndex()
}

// checkRemoval returns an error if a member must not lose its vote now.
func (c *memberChanges) checkRemoval(id storage.NodeID) error {
	if why := c.clusterView(time.Now()).RemovalRefusal(id); why != "" {
		return fmt.Errorf("%w: %s", storage.ErrRefused, why)
	}
	return nil
}

// keepMembers is the goroutine that reacts to changes in the list of members. It updates the connections and
// high-water marks, and checks whether this node is still a member.
func (n *Node) keepMembers(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		ids := map[storage.NodeID]bool{}
		var addrs []string
		n.raiseFormat()
		for _, m := range n.members.Others() {
			ids[m.ID] = true
			addrs = append(addrs, m.PeerAddr)
		}
		n.Read(func(v storage.View) {
			for _, m := range v.Nodes() {
				if m.Removed {
					n.fence.marks.Forget(m.ID)
				}
			}
		})
		n.port.SetMemberAddrs(addrs)
		n.peers.keep(ctx, &wg, ids, n.reporter.boundMillis)
		n.port.Recheck()
		if node, ok := n.members.Get(n.id); ok && node.Removed {
			n.rejoiner.membershipEnded()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-n.members.Changed():
		}
	}
}

// raiseFormat marks this node's data folder with the current feature level, so that releases that cannot read
// the level refuse to start on the folder. Otherwise they would write to the folder before they reach an
// entry that they cannot read.
func (n *Node) raiseFormat() {
	level := n.replica.level()
	if err := n.data.folder.Raise(level); err != nil {
		n.logger.Warn("the feature level could not be stored; do not start an older release on this folder",
			"folder", n.data.folder.Dir(), "feature_level", level, "error", err,
			"remedy", "free some space, then restart port67d")
	}
}

// saveMembers writes the list of members to the data folder if the list has changed. It does nothing until
// this node is in touch with the leader, because until then the node may still be applying its log.
func (n *Node) saveMembers() error {
	if !n.InTouch() {
		return nil
	}
	return n.members.Save(func(b []byte) error { return n.data.folder.WriteFile(fileMembers, b) })
}

// loadMembers reads the list of members that this node received when it joined, or that it saved last. The
// node knows no other members until it has the state.
func (n *Node) loadMembers() error {
	if !n.data.folder.Has(fileMembers) {
		return nil
	}
	b, err := n.data.folder.ReadFile(fileMembers)
	if err != nil {
		return err
	}
	if err := n.members.Load(b); err != nil { // The state and Raft's configuration also list the members.
		n.logger.Warn("file damaged, and restored from the log", "file", n.data.folder.Path(fileMembers),
			"error", err, "remedy", "check the disk")
	}
	return nil
}

// loadAddresses creates the dialer, with the addresses that it has saved.
func (n *Node) loadAddresses(connect transport.Dialer) {
	n.dialer = &mesh.Dialer{Connect: connect, LookUp: net.DefaultResolver.LookupNetIP, Logger: n.perMinute}
	if b, err := n.data.folder.ReadFile(fileAddresses); err == nil {
		_ = n.dialer.Load(b) // The next connection to each member replaces a damaged file.
	}
}

func (n *Node) saveAddresses() error {
	return n.dialer.Save(func(b []byte) error { return n.data.folder.WriteFile(fileAddresses, b) })
}

// saveKnowledge is the goroutine that saves the high-water marks, the list of members and their addresses.
func (n *Node) saveKnowledge(ctx context.Context) error {
	for wallclock.Sleep(ctx, wallclock.Until(saveEvery)) {
		if len(n.members.Others()) > 0 { // After a restart, a take-over trusts the entries up to this mark.
			n.fence.marks.Raise(n.id, policy.LogPosition{Index: n.replica.position().index})
		}
		if err := errors.Join(n.fence.saveMarks(), n.saveMembers(), n.saveAddresses()); err != nil {
			n.perMinute.Warn("the positions of the other nodes in the log could not be stored",
				"folder", n.data.folder.Dir(), "error", err, "remedy", "free some space, and check the disk")
		}
	}
	_ = n.fence.saveMarks() // If it fails, older marks are used after the next start.
	return ctx.Err()
}
