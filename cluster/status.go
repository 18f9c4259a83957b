package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cluster/clustertime"
	"port67/cluster/journal"
	"port67/internal/feature"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/membership"
	"port67/storage/membership/condition"
	"port67/storage/membership/redundancy"
)

// Status returns this node's view of the cluster and its members. It needs no quorum.
func (n *Node) Status() membership.Status {
	leader, commits := n.leader.current(), n.gauge.Progress(time.Now())
	s := membership.Status{
		ClusterID: n.cluster, Self: n.id, Leader: leader.id,
		Term: n.raft.CurrentTerm(), CommitIndex: n.raft.CommitIndex(), SnapshotAt: n.data.snapshots.Newest(),
		Disk: n.data.space.seen(), CommitWait: commits.Waiting, CommitTime: commits.Usual,
		Causes: n.mesh.Causes(), LeaderOfOthers: n.mesh.LeaderOfOthers(),
		DisksFull: leader.id == n.id && n.data.space.refusesBindings(),
	}
	if n.data.lost.Load() {
		s.LostFolder = n.data.folder.Dir()
	}
	s.Predecessor, s.Successor = n.former.Found()
	s.Successor = cmp.Or(s.Successor, n.taker.Rival())
	s.SetAside = n.setAside.describe(n.data.folder)
	s.LeadsBecause, s.ServedWithoutQuorum = n.mesh.Because(s.Term), n.NoQuorumCopy().Len()
	count := map[storage.NodeID]int{}
	var nodes []storage.Node
	n.Read(func(v storage.View) {
		s.AppliedIndex, s.Digest, s.Clock = v.Index(), v.Digest(), v.Clock()
		s.Level, s.Revision = v.Level(), v.Revision()
		owners, epoch := v.Buckets()
		s.BucketEpoch = epoch
		for _, o := range owners {
			count[o]++
		}
		nodes = v.Nodes()
	})
	stored := min(n.data.lastAtStart, n.raft.LastIndex())
	s.Unapplied = stored - min(stored, n.raft.AppliedIndex())
	if s.AppliedIndex < stored || s.AppliedIndex == 0 { // Unapplied omits entries that Raft has only queued.
		nodes = n.withUnapplied(nodes)
	}
	voters := n.fence.voters()
	top := max(s.AppliedIndex, n.health.Peer(leader.id).Applied)
	s.Unplaced = s.Level > 0 && s.Level < feature.Rooms && (n.info.Room != "" || n.info.Witness)
	s.Yields = len(voters) == 2
	alive, apart := 0, n.mesh.Apart()
	for _, node := range nodes {
		m := n.memberStatus(node, leader, top)
		m.Voter, m.Buckets = voters[node.ID], count[node.ID]
		m.Apart, m.Halted = apart[node.ID], n.isHalted(node.ID)
		n.addCondition(&m)
		takeOver, _ := n.mesh.TakeOverStatus(node.ID)
		neverHeard := takeOver == nil
		if node.ID != n.id && (m.Voter && neverHeard || !m.Voter && !m.Alive && !node.Removed) {
			s.Yields = false
		}
		// A node that has halted may vote, so only the missing leader shows that it does not.
		if m.Voter && m.Alive && !(m.Halted && leader.id == "") {
			alive++
		}
		s.Members = append(s.Members, m)
	}
	s.Arbiter = n.tickets.outlook(&s)
	s.FailureTolerance = -1
	if alive > len(voters)/2 { // Nothing is lost while a majority can be reached.
		s.FailureTolerance = redundancy.SiteOf(s.Members).Tolerance()
	} else {
		s.Members = n.withOwnRole(s.Members)
		s.Doubt, s.Obstacle = n.taker.Forecast(redundancy.SiteOf(s.Members))
	}
	return s
}

// withUnapplied corrects the members of a state whose node has not applied its log.
func (n *Node) withUnapplied(nodes []storage.Node) []storage.Node {
	nodes = slices.Clone(nodes)
	for i := range nodes {
		nodes[i].Removed = nodes[i].Removed || n.members.ToldRemoved(nodes[i].ID)
	}
	for _, m := range append([]storage.Node{n.describe()}, n.members.Others()...) {
		if !slices.ContainsFunc(nodes, func(known storage.Node) bool { return known.ID == m.ID }) {
			m.Name = cmp.Or(m.Name, string(m.ID))
			nodes = append(nodes, m)
		}
	}
	return nodes
}

func (n *Node) memberStatus(node storage.Node, leader leaderInfo, top uint64) membership.Member {
	m := membership.Member{Node: node, Leader: node.ID == leader.id}
	if node.ID == n.id {
		m.Alive, m.Split, m.Answered = true, n.isSplit(), n.reporter.answered()
		m.Lag, m.DiskLow = top-min(top, n.replica.position().index), n.data.space.low()
		return m
	}
	p := n.health.Peer(node.ID)
	if !p.LastContact.IsZero() {
		m.LastSeen = time.Since(p.LastContact)
		m.Alive = m.LastSeen < aliveMax
		m.Lag = top - min(top, p.Applied)
	}
	if m.Alive {
		m.Answered = p.Answered
	}
	m.Split, m.DiskLow = p.Split, p.DiskLow
	return m
}

// addCondition completes the status of a member. A member whose reports do not arrive is still alive if this
// node has other contact with it.
func (n *Node) addCondition(m *membership.Member) {
	id := m.Node.ID
	mute := id == n.id && n.Leader() != "" && n.gauge.Fails()
	if heard := time.Since(n.mesh.Heard(id)); !m.Alive && heard < aliveMax {
		m.Alive, m.LastSeen, mute = true, heard, n.InTouch()
	}
	c := n.shownCondition(m, mute)
	m.Findings, m.Trouble = c.Findings(), c.Trouble()
	m.Deaf = c.Has(condition.Absent | condition.Deaf | condition.Joining)
	m.Lagging = c.Has(condition.Lagging) && !c.Has(condition.Halted|condition.Stranded)
}

// Leads reports whether this node is the leader and has applied all earlier commits.
func (n *Node) Leads() bool { return n.leader.current().ready }

// Shares reports whether this node owns buckets, and so a part of the clients and addresses.
func (n *Node) Shares() (yes bool) {
	n.Read(func(v storage.View) {
		owners, _ := v.Buckets()
		yes = slices.Contains(owners[:], n.id)
	})
	return yes
}

// Drained reports whether this node is drained.
func (n *Node) Drained() bool {
	node, ok := n.members.Get(n.id)
	return ok && node.Drained
}

// Wall converts an instant of cluster time to wall time, for display. It uses the instant's distance from
// now, so the result is too late for an instant before an outage. storage.View.Calendar has those dates.
func (n *Node) Wall(i lease.Instant) time.Time {
	if i == lease.Never || i == 0 {
		return time.Time{}
	}
	now := clustertime.Of(n.replica.position().clock)
	if upper, ok := n.clusterClock.UpperBound(); ok {
		now = max(now, upper)
	}
	return time.Now().Add(time.Duration(clustertime.Of(i)-now) * time.Millisecond).Round(time.Second)
}

// openJournal opens the lease journal. If that fails, the node serves clients without a journal.
func (n *Node) openJournal(most int64) {
	if most == 0 {
		return
	}
	var err error
	n.journal, err = journal.Open(journal.Options{
		Folder: n.data.folder, Max: most, Old: n.data.lastAtStart, WriteLimit: n.data.space.room,
		Logger: n.perMinute.With("folder", n.data.folder.Dir()),
		Present: func() (lease.Instant, bool) {
			upper, ok := n.clusterClock.UpperBound()
			return upper.Floor(), ok
		},
	})
	if err != nil {
		n.journalErr = fmt.Errorf("%w; the node tries again at its next start", err)
		n.logger.Warn("this node cannot keep a lease history, so dhcpctl history shows nothing",
			"folder", n.data.folder.Dir(), "error", err,
			"remedy", "check the free space and the owner of the folder, then restart port67d")
	}
	n.replica.journal = n.journal
}

// Changes returns the feed of the lease changes that this node applies.
func (n *Node) Changes() *journal.Feed { return n.replica.feed }

// History returns lease events from this node's journal. It needs no quorum.
func (n *Node) History(ctx context.Context, q history.Query) (history.Page, error) {
	return n.journal.Find(ctx, q)
}

// Follow returns a function that reads this node's journal after a position; see journal.Journal. With index
// 0 it starts at the oldest event that this node knows.
func (n *Node) Follow(after history.Position) (next func() ([]history.Entry, error), err error) {
	if after.Index == 0 {
		return n.journal.FollowOldest()
	}
	return n.journal.Follow(after)
}

// HistoryFrom returns a function that reads this node's journal after a position. Each call returns some
// records, and none at the end of the journal. Events that this node lacks are requested from the other
// nodes. A gap is returned only for events that no reachable node has.
func (n *Node) HistoryFrom(after history.Position) (next func() ([]history.Record, error)) {
	place := journal.PlaceAfter(after, 0)
	var read []history.Record // not returned yet
	return func() (out []history.Record, err error) {
		for len(read) == 0 {
			before := place
			if read, place, err = n.journal.After(before); err != nil || len(read) == 0 && place == before {
				return nil, err
			}
		}
		if gap := read[0].Gap; gap != nil {
			events, complete := n.recall(after, read[0].Index)
			gap.From = max(gap.From, after.Index)
			if complete {
				read = read[1:]
			}
			if len(events) > 0 {
				after = events[len(events)-1].Position
				return events, nil
			}
			if complete {
				return next()
			}
		}
		last := 1 + slices.IndexFunc(read[1:], func(r history.Record) bool { return r.Gap != nil })
		if last == 0 {
			last = len(read)
		}
		out, read = read[:last], read[last:]
		after = out[last-1].Position
		return out, nil
	}
}

// recall asks the other nodes for the events after a position, up to the entry until. It returns the first
// part of these events, and whether that part is complete. It returns no events if no node has them.
func (n *Node) recall(after history.Position, until uint64) (events []history.Record, complete bool) {
	for _, m := range n.members.Others() {
		client, err := n.peers.client(m.ID)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), leaderCallMax)
		reply, err := client.History(ctx, &peerv1.HistoryRequest{
			Index: after.Index, Ordinal: after.Ordinal, Until: until,
		})
		cancel()
		if err != nil { // The node has the same gap, or is unreachable.
			continue
		}
		for _, e := range reply.GetEvents() {
			if raw, _, ok := history.Next(e.GetEvent()); ok {
				events = append(events, history.Record{Entry: history.Entry{
					Position: history.Position{Index: e.GetIndex(), Ordinal: e.GetOrdinal()}, Event: raw.Event(),
					Clock: lease.Instant(e.GetClockSeconds()), Wall: e.GetWallSeconds(), Reckoned: e.GetReckoned(),
				}})
			}
		}
		return events, reply.GetComplete()
	}
	return nil, false
}

// History is part of peerv1.PeerServer.
func (s *service) History(_ context.Context, in *peerv1.HistoryRequest) (*peerv1.HistoryReply, error) {
	var applied uint64
	s.n.replica.read(func(v storage.View) { applied = v.Index() })
	if applied < in.GetUntil() {
		return nil, status.Errorf(codes.OutOfRange, "this node has applied the log only up to entry %d", applied)
	}
	var list []history.Entry
	next, err := s.n.journal.Follow(history.Position{Index: in.GetIndex(), Ordinal: in.GetOrdinal()})
	if err == nil {
		list, err = next()
	}
	if err != nil {
		return nil, status.Error(codes.OutOfRange, err.Error())
	}
	reply := &peerv1.HistoryReply{Complete: len(list) == 0}
	for i := range list {
		e := &list[i]
		if e.Index > in.GetUntil() {
			reply.Complete = true
			break
		}
		reply.Events = append(reply.Events, &peerv1.HistoryEvent{
			Index: e.Index, Ordinal: e.Ordinal, ClockSeconds: int64(e.Clock), WallSeconds: e.Wall,
			Reckoned: e.Reckoned, Event: e.Encode(),
		})
	}
	return reply, nil
}

// HistoryAfter reads this node's journal as it grows, for the lease log. It returns an error while the disk
// is nearly full, because its caller writes what it reads.
func (n *Node) HistoryAfter(p journal.Place) ([]history.Record, journal.Place, error) {
	if n.data.space.room() == disk.WriteNothing {
		return nil, p, errors.New("the disk of the data folder is nearly full")
	}
	return n.journal.After(p)
}

// HistoryLost returns the number of entries that this node's journal has dropped since the start.
func (n *Node) HistoryLost() uint64 { return n.journal.Lost() }

// HistoryErr returns the reason why this node cannot write its lease history, or nil. It does not block.
func (n *Node) HistoryErr() error { return cmp.Or(n.journalErr, n.journal.Err()) }

// AskLastMessages asks another node for the last messages of clients.
func (n *Node) AskLastMessages(ctx context.Context, id storage.NodeID, in *peerv1.LastMessagesRequest,
) (*peerv1.LastMessagesReply, error) {
	client, err := n.peers.client(id)
	if err != nil {
		return nil, err
	}
	return client.LastMessages(ctx, in)
}

// LastMessages is part of peerv1.PeerServer.
func (s *service) LastMessages(_ context.Context, in *peerv1.LastMessagesRequest,
) (*peerv1.LastMessagesReply, error) {
	if s.n.peers.lastSeen == nil {
		return nil, status.Error(codes.Unimplemented, "this node remembers no messages")
	}
	return s.n.peers.lastSeen(in), nil
}

// AskAlarms asks another node for the problems that only that node can see.
func (n *Node) AskAlarms(ctx context.Context, id storage.NodeID) (*peerv1.AlarmsReply, error) {
	client, err := n.peers.client(id)
	if err != nil {
		return nil, err
	}
	return client.Alarms(ctx, &peerv1.AlarmsRequest{})
}

// Alarms is part of peerv1.PeerServer.
func (s *service) Alarms(context.Context, *peerv1.AlarmsRequest) (*peerv1.AlarmsReply, error) {
	if s.n.peers.alarms == nil {
		return &peerv1.AlarmsReply{}, nil
	}
	return s.n.peers.alarms(), nil
}

// AskReport returns the result of Options.Report on another node.
func (n *Node) AskReport(ctx context.Context, id storage.NodeID, in *peerv1.ReportRequest,
) (*peerv1.ReportReply, error) {
	client, err := n.peers.client(id)
	if err != nil {
		return nil, err
	}
	return client.Report(ctx, in)
}

// Report is part of peerv1.PeerServer.
func (s *service) Report(ctx context.Context, in *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
	if s.n.peers.report == nil {
		return nil, status.Error(codes.Unimplemented, "this node has no reports")
	}
	return s.n.peers.report(ctx, in)
}

// AskSources returns the result of Options.Sources on another node. If this node cannot reach that node, it
// asks through the leader.
func (n *Node) AskSources(ctx context.Context, id storage.NodeID, forget netip.Addr) ([]byte, error) {
	to, request := id, &peerv1.SourcesRequest{Forget: forget.AsSlice()}
	if leader := n.Leader(); !n.mesh.Calls(id) && leader != "" && leader != n.id && leader != id {
		to, request.Node = leader, string(id)
	}
	return n.askSources(ctx, to, request)
}

func (n *Node) askSources(ctx context.Context, id storage.NodeID, in *peerv1.SourcesRequest) ([]byte, error) {
	client, err := n.peers.client(id)
	if err != nil {
		return nil, err
	}
	reply, err := client.Sources(ctx, in, grpc.MaxCallRecvMsgSize(messageMax))
	return reply.GetReport(), err
}

// Sources is part of peerv1.PeerServer.
func (s *service) Sources(ctx context.Context, in *peerv1.SourcesRequest) (*peerv1.SourcesReply, error) {
	id := storage.NodeID(in.GetNode())
	if _, member := s.n.members.Get(id); member && id != s.n.id {
		report, err := s.n.askSources(ctx, id, &peerv1.SourcesRequest{Forget: in.GetForget()})
		return &peerv1.SourcesReply{Report: report}, err
	}
	if s.n.peers.sources == nil || id != "" && id != s.n.id {
		return nil, status.Error(codes.NotFound, "the sources of that node are not known here")
	}
	forget, _ := netip.AddrFromSlice(in.GetForget())
	return &peerv1.SourcesReply{Report: s.n.peers.sources(forget)}, nil
}
