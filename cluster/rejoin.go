package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
	"uuid"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"port67/cluster/members"
	"port67/cluster/policy"
	"port67/cluster/takeover"
	"port67/cluster/trust"
	"port67/internal/feature"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/lease"
)

// ErrReplaced means that this node's membership has ended. From the next Open on, the node is a new member
// with the same name and address.
var ErrReplaced = errors.New("this node continues as a new member; its old data is set aside in " +
	"its data folder")

// errWentBack marks an error about a disk that was rolled back to an older state. If the node cannot become a
// new member, it must exit.
var errWentBack = errors.New("the disk was rolled back to an earlier state")

// errCopied means that a clone of a node was refused as a new member, because the original would lose its
// membership.
var errCopied = errors.New("it is a copy of the folder of a node that runs on another machine: empty the " +
	"folder here, and join as a separate node")

const (
	// replaceEvery is the interval at which a node asks for a new membership while there is no leader.
	// replaceAgain is the interval after the leader has refused.
	replaceEvery = 500 * time.Millisecond
	replaceAgain = time.Minute
	replaceMax   = 10 * time.Second // timeout for one attempt
)

// rejoiner makes this node a new member of its cluster when it cannot keep its current membership, for
// example because it has lost data. All fields except underway are constant.
type rejoiner struct {
	*localNode
	data    *dataFolder
	members *members.Directory
	peers   *peers
	taker   *takeover.Taker
	note    func() outdoneNote // Node.noteOfOutdone
	// requested holds the reason why this node must become a new member. Its capacity is 1.
	requested chan error
	// underway is true once this node has asked to become a new member. The end of its old membership is then
	// not a reason to stop.
	underway atomic.Bool
}

// request makes this node stop serving and become a new member, because of a loss that it cannot repair
// (safety.md G5, P15). It does not block.
func (r *rejoiner) request(why error) {
	r.halt(why)
	select {
	case r.requested <- why:
	default:
	}
}

// membershipEnded is called when this node's membership has ended. It stops the node, unless the node itself
// has asked for a new membership.
func (r *rejoiner) membershipEnded() {
	if !r.underway.Load() {
		r.fail(ErrRemoved)
	}
}

// run is the goroutine that makes this node a new member after a call of request, even if that call was
// before the last stop. The new ID is stored before it is sent. So if the answer is lost or this process
// exits, the node asks again with the same ID, and the leader recognises the request.
func (r *rejoiner) run(ctx context.Context) error {
	if r.underway.Load() {
		r.request(errors.New("this node was stopped while it gave up its membership, and is asking for a new " +
			"one. If that fails, replace the node. " + r.replaceRemedy(r.data.folder.Dir())))
	}
	var why error
	select {
	case <-ctx.Done():
		return ctx.Err()
	case why = <-r.requested:
	}
	id, err := r.nextID()
	if err != nil {
		return err
	}
	r.underway.Store(true)
	for {
		err := r.join(ctx, id)
		wait := replaceEvery
		switch {
		case err == nil:
			r.logger.Warn("this node has rejoined as a new member, and gets all data from the cluster", "was", r.id,
				"is", id, "why", why, "remedy", "none needed; without a take-over, check the disk if this repeats")
			return ErrReplaced
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, ErrRemoved):
			return err
		case errors.Is(err, errCopied):
			return fmt.Errorf("data folder %s: %w", r.data.folder.Dir(), err)
		case errors.Is(err, storage.ErrRefused) && (errors.Is(why, errWentBack) || r.data.damaged != nil):
			return fmt.Errorf("%w; the automatic rejoin as a new member failed: %w. %s", why, err,
				r.replaceRemedy(r.data.folder.Dir()))
		case errors.Is(err, storage.ErrRefused):
			r.perMinute.Error("this node serves no clients: the cluster does not accept it as a new member yet",
				"error", err, "why", why, "next_try", replaceAgain,
				"remedy", "follow the error text, or replace the node. "+r.replaceRemedy(r.data.folder.Dir()))
			wait = replaceAgain
		}
		if !wallclock.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
}

// nextID returns this node's next ID. The ID is stored, so it is the same after a restart.
func (r *rejoiner) nextID() (storage.NodeID, error) {
	if r.data.folder.Has(fileSuccessor) {
		id, err := r.data.folder.ReadFile(fileSuccessor)
		return storage.NodeID(id), err
	}
	id := uuid.NewV4().String()
	return storage.NodeID(id), r.data.folder.WriteFile(fileSuccessor, []byte(id))
}

// join asks for a membership with a new ID, and prepares the data folder for it.
func (r *rejoiner) join(ctx context.Context, id storage.NodeID) error {
	csr, key, err := trust.NewRequest()
	if err != nil {
		return err
	}
	next := r.describe()
	next.ID = id
	request := &peerv1.ReplaceRequest{Csr: csr, Node: members.ToProto(next)}
	if r.taker.IsOutdone() {
		request.Standing = r.taker.TakeOverStatus()
	}
	reply, err := r.askMembers(ctx, request)
	if err != nil {
		return err
	}
	files := map[string][]byte{
		fileNodeID: []byte(id),
		filePair:   append(trust.CertPEM(reply.GetCertificate()), trust.KeyPEM(key)...),
	}
	if files[fileMembers], err = protojson.Marshal(&peerv1.JoinReply{Members: reply.GetMembers()}); err != nil {
		return err
	}
	aside := []string{fileDrained, fileSuccessor, fileTakeOver}
	if request.GetStanding() != nil {
		note := r.note()
		aside = append(aside, fileMarks) // They are positions in another log.
		// The lease history can stay only if the new log begins above all its positions.
		if reply.GetFirstIndex() <= note.lastIndex+1 {
			aside = append(aside, disk.JournalDir)
			note.HistoryBegins = time.Now()
		}
		if files[fileOutdone], err = json.Marshal(note); err != nil {
			return err
		}
	}
	return r.data.folder.Replace(string(r.id), files, aside...)
}

// askMembers asks all other members in turn, because this node may not know the leader. Only the leader
// decides.
func (r *rejoiner) askMembers(ctx context.Context, in *peerv1.ReplaceRequest) (*peerv1.ReplaceReply, error) {
	for _, m := range r.members.Others() {
		ctx, cancel := context.WithTimeout(ctx, replaceMax)
		client, err := r.peers.client(m.ID)
		var reply *peerv1.ReplaceReply
		if err == nil {
			reply, err = client.Replace(ctx, in)
			switch status.Code(err) {
			case codes.PermissionDenied:
				err = ErrRemoved
			case codes.AlreadyExists:
				err = errCopied
			default:
				err = fromStatus(err)
			}
		}
		cancel()
		if err == nil && len(reply.GetCertificate()) == 0 { // The leader may have joined after the take-over.
			if r.members.Learn(reply.GetMembers()) {
				r.members.NoteChange()
			}
			continue
		}
		if err == nil || errors.Is(err, storage.ErrRefused) || errors.Is(err, ErrRemoved) ||
			errors.Is(err, errCopied) {
			return reply, err
		}
	}
	return nil, errNotLeader
}

// Replace is part of peerv1.PeerServer. Only the leader grants it.
func (s *service) Replace(ctx context.Context, in *peerv1.ReplaceRequest) (*peerv1.ReplaceReply, error) {
	n, caller := s.n, callerOf(ctx)
	record, known := n.members.Get(caller)
	outdone := in.GetStanding() != nil
	switch leads := n.leader.current().ready; {
	case !n.Serving():
		return nil, toStatus(errNotLeader)
	case !leads && outdone && n.InTouch():
		return &peerv1.ReplaceReply{Members: members.ListToProto(n.members.All())}, nil
	case !leads:
		return nil, toStatus(errNotLeader)
	case !outdone:
	case !known || record.Removed: // It gets no membership, but its leases count.
		apart := !known || in.GetStanding().GetClaim() != nil || n.isSought(record)
		if apart && !n.cover(ctx, n.members.Name(caller), takeover.ServedApart(in.GetStanding())) {
			return nil, toStatus(errNotLeader)
		}
	case !n.taker.MayReplace(ctx, caller):
		return nil, toStatus(errNotLeader)
	}
	reply, err := n.memberChanges.replaceHere(ctx, caller, in)
	switch {
	case errors.Is(err, ErrRemoved):
		return nil, status.Error(codes.PermissionDenied, err.Error())
	case errors.Is(err, errCopied):
		return nil, status.Error(codes.AlreadyExists, err.Error())
	case err != nil:
		return nil, toStatus(err)
	}
	reply.FirstIndex, _ = n.data.store.FirstIndex() // It is 0 after an error.
	return reply, nil
}

// replaceHere replaces the member old with a new member, and runs on the leader. First, old loses its vote.
// Then a single entry marks its record as removed and creates the new record. Finally, the new member is
// added as a learner (G10). Only one member is replaced at a time, and never if that endangers the quorum. If
// an earlier attempt was interrupted, replaceHere completes the missing steps.
func (c *memberChanges) replaceHere(ctx context.Context, old storage.NodeID, in *peerv1.ReplaceRequest,
) (*peerv1.ReplaceReply, error) {
	c.replacing.Lock()
	defer c.replacing.Unlock()
	record, ok := c.members.Get(old)
	if !ok {
		return nil, fmt.Errorf("%w: node %s: not a member", storage.ErrRefused, old)
	}
	next := members.FromProto(in.GetNode()).AsOf(c.replica.level())
	next.Name, next.PeerAddr, next.Drained, next.Removed = record.Name, record.PeerAddr, false, false
	if record.Removed {
		var err error
		if next, err = c.awaitedSuccessor(old, next.ID); err != nil {
			return nil, err
		}
	}
	cert, err := c.certificates.sign(in.GetCsr(), next)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", storage.ErrRefused, err)
	}
	if !record.Removed {
		outdone := in.GetStanding() != nil && c.replica.level() >= feature.Minorities
		if err := c.replaceMember(ctx, record, next, outdone); err != nil {
			return nil, err
		}
	}
	if _, ok := c.members.Server(next.ID); !ok {
		if err := c.addLearner(ctx, next); err != nil {
			return nil, err
		}
	}
	reply := &peerv1.ReplaceReply{Certificate: cert}
	c.replica.read(func(v storage.View) { reply.Members = members.ListToProto(v.Nodes()) })
	return reply, nil
}

// awaitedSuccessor returns the member id that has replaced old, if old may repeat its request because the
// answer was lost. That right ends when the new member votes, and after storage.ReplaceWait at the latest.
// Otherwise the former certificate, for example on a discarded disk, would obtain valid certificates forever.
func (c *memberChanges) awaitedSuccessor(old, id storage.NodeID) (storage.Node, error) {
	var clock lease.Instant
	c.replica.read(func(v storage.View) { clock = v.Clock() })
	now, _, ok := c.clusterClock.LeaderTime(clock)
	if !ok {
		return storage.Node{}, errNotLeader
	}
	next, ok := c.members.Get(id)
	if !ok || next.Was != old || next.Removed || c.members.Voters()[id] ||
		now.Floor() >= next.Replaced.Add(storage.ReplaceWait) {
		return storage.Node{}, ErrRemoved
	}
	return next, nil
}

// isCloned waits for two contact timeouts, and reports whether two processes ran as member id in that time.
// If so, the process that asks for a new membership is a clone, and the original has lost no data.
func (c *memberChanges) isCloned(ctx context.Context, id storage.NodeID) bool {
	began := time.Now()
	wallclock.Sleep(ctx, 2*c.timing.ContactTimeout)
	return c.health.RunsTwice(id, began)
}

// replaceMember ends the membership of old, and makes next a member.
func (c *memberChanges) replaceMember(ctx context.Context, old, next storage.Node, outdone bool) error {
	if err := c.advanceClock(ctx); err != nil {
		return err
	}
	if err := c.mayReplace(old, next, outdone); err != nil {
		return err
	}
	if c.isCloned(ctx, old.ID) {
		return errCopied
	}
	if err := c.checkRemoval(old.ID); err != nil { // Another voter may have failed meanwhile.
		return err
	}
	if err := c.removeServer(ctx, old.ID); err != nil {
		if leadershipMoved(err) {
			return errNotLeader
		}
		return fmt.Errorf("node %s: %w", old.Name, err)
	}
	replace := storage.ReplaceNode{Old: old.ID, Node: next, Outdone: outdone}
	r, err := c.proposer.propose(ctx, auditedJoin("Rejoin", next, replace))
	if err == nil && r.Refusal != storage.Granted {
		err = fmt.Errorf("%w: node %s: %s", storage.ErrRefused, old.Name, r.Detail)
	}
	if err == nil {
		c.logger.Warn("a node with outdated data has rejoined as a new member", "peer", old.Name, "was", old.ID,
			"is", next.ID, "remedy", "none needed; without a take-over, check its disk if this repeats")
	}
	return err
}

// mayReplace returns an error if next must not replace old now. A member that is outdone has no vote to
// lose, and no disk that fails, so it waits neither for other absent members nor for storage.ReplaceWait.
func (c *memberChanges) mayReplace(old, next storage.Node, outdone bool) error {
	if _, err := uuid.Parse(string(next.ID)); err != nil {
		return fmt.Errorf("%w: node ID %q: not a UUID", storage.ErrRefused, next.ID)
	}
	var clock lease.Instant
	var level uint32
	c.replica.read(func(v storage.View) { clock, level = v.Clock(), v.Level() })
	view := c.clusterView(time.Now())
	if outdone {
		waits := func(m policy.Member) bool { return !m.Voter && m.ID != old.ID }
		view.Members = slices.DeleteFunc(view.Members, waits)
		clock = clock.Add(storage.ReplaceWait)
	}
	if why := view.ReplacementRefusal(old, next, clock, level); why != "" {
		return fmt.Errorf("%w: %s", storage.ErrRefused, why)
	}
	return nil
}
