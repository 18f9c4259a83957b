package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cluster/logcodec"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

const (
	// forwardMax is the timeout for one attempt to commit a batch through the leader.
	forwardMax = 2 * time.Second
	// forwardsMax is the maximum number of batches in flight to the leader.
	forwardsMax = 8
	// claimAgain is the pause before a claim to a name is proposed again.
	claimAgain = time.Second
	// extensionsMax is the maximum number of queued booking extensions.
	extensionsMax = 65_536
	// A configuration of announceFrom bytes or more is announced. Nodes keep it compiled for announcedFor.
	announceFrom, announcedFor = 64 << 10, time.Minute
)

// leaderInfo identifies the current leader, to which proposals are sent.
type leaderInfo struct {
	id      storage.NodeID // empty: unknown
	ready   bool           // id is this node, which leads and has applied all earlier commits
	since   time.Time      // when this leaderInfo replaced the previous one
	changed chan struct{}  // closed when another leaderInfo replaces this one
}

// waitChange waits until a retry can succeed: the leader has changed, or 20 ms have passed.
func (l leaderInfo) waitChange(ctx context.Context) {
	timer := time.NewTimer(20 * time.Millisecond)
	defer timer.Stop()
	select {
	case <-l.changed:
	case <-timer.C:
	case <-ctx.Done():
	}
}

// leaderTracker holds the current leaderInfo.
type leaderTracker struct {
	mu   sync.Mutex
	info leaderInfo
}

func newLeaderTracker() *leaderTracker {
	return &leaderTracker{info: leaderInfo{changed: make(chan struct{})}}
}

func (r *leaderTracker) current() leaderInfo {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.info
}

// setLeader sets the leader. If the leader is not self, it also clears ready.
func (r *leaderTracker) setLeader(leader, self storage.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.change(leader, r.info.ready && leader == self)
}

// setReady sets whether self leads and has caught up.
func (r *leaderTracker) setReady(self storage.NodeID, ready bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ready {
		r.change(self, true)
		return
	}
	r.change(r.info.id, false)
}

func (r *leaderTracker) change(leader storage.NodeID, ready bool) {
	if r.info.id == leader && r.info.ready == ready {
		return
	}
	close(r.info.changed)
	r.info = leaderInfo{id: leader, ready: ready, since: time.Now(), changed: make(chan struct{})}
}

// callLeader calls local if this node leads, and otherwise calls remote with a client for the leader. It
// retries while leadership changes.
func (p *peers) callLeader(ctx context.Context, local func() error, remote func(peerv1.PeerClient) error,
) error {
	for {
		leader := p.leader.current()
		err := errNotLeader
		if leader.ready {
			err = local()
		} else if leader.id != "" && leader.id != p.self {
			client, unreachable := p.ready(ctx, leader.id)
			if unreachable == nil {
				err = fromStatus(remote(client))
			}
		}
		if !errors.Is(err, errNotLeader) {
			return err
		}
		leader.waitChange(ctx)
		if ctx.Err() != nil {
			return storage.ErrNoLeader
		}
	}
}

// toStatus and fromStatus convert the errors of callLeader to and from gRPC status errors.
func toStatus(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errNotLeader), errors.Is(err, storage.ErrNoLeader):
		return status.Error(codes.FailedPrecondition, err.Error())
	case errors.Is(err, storage.ErrRefused):
		return status.Error(codes.Aborted, err.Error())
	}
	return status.Error(codes.Unknown, err.Error())
}

func fromStatus(err error) error {
	switch status.Code(err) {
	case codes.OK:
		return nil
	case codes.FailedPrecondition, codes.Unavailable:
		return errNotLeader
	case codes.Aborted:
		return &remoteError{storage.ErrRefused, status.Convert(err).Message()}
	case codes.DeadlineExceeded, codes.Canceled:
		return storage.ErrUnknown
	}
	return errors.New(status.Convert(err).Message())
}

// beginForward forwards batch in the background. It blocks while forwardsMax batches are in flight.
func (pr *proposer) beginForward(ctx context.Context, batch []*proposal, leader leaderInfo) {
	select {
	case pr.forwards <- struct{}{}:
	case <-ctx.Done():
		return // The callers that wait for the batch notice that this node is stopping.
	}
	go func() {
		again := pr.forward(ctx, batch, leader)
		<-pr.forwards
		if len(again) == 0 {
			return
		}
		leader.waitChange(ctx)
		select {
		case pr.returned <- again:
		case <-ctx.Done():
		}
	}()
}

// forward sends batch to the leader, which commits it. Like commit, it returns the proposals to retry.
func (pr *proposer) forward(ctx context.Context, batch []*proposal, leader leaderInfo) (again []*proposal) {
	request := &peerv1.ForwardRequest{}
	sent := batch[:0]
	for _, p := range batch {
		if p.forwarded { // The node that forwarded it will find the leader itself.
			err := storage.ErrNoLeader
			if p.doubtful.Load() {
				err = storage.ErrUnknown
			}
			p.end(storage.Result{}, err)
			continue
		}
		b, err := pr.replica.codec.EncodeCommand(p.command)
		if err != nil {
			p.end(storage.Result{}, err)
			continue
		}
		request.Commands = append(request.Commands, b)
		sent = append(sent, p)
	}
	if len(sent) == 0 {
		return nil
	}
	pr.gauge.Sent(time.Now())
	ctx, cancel := context.WithTimeout(ctx, forwardMax)
	defer cancel()
	go func() { // Do not wait for the answer of a node that no longer leads.
		select {
		case <-leader.changed:
			cancel()
		case <-ctx.Done():
		}
	}()
	client, err := pr.peers.ready(ctx, leader.id)
	if err != nil {
		return giveBack(sent)
	}
	reply, err := client.Forward(ctx, request)
	if err != nil || len(reply.GetResults()) != len(sent) {
		return retryUnknown(sent)
	}
	for i, p := range sent {
		switch reply.GetResults()[i].GetStatus() {
		case peerv1.ForwardedStatus_FORWARDED_STATUS_COMMITTED, peerv1.ForwardedStatus_FORWARDED_STATUS_OVERLOADED:
			pr.gauge.Moved(time.Now())
		}
		again = append(again, endForwarded(p, reply.GetResults()[i])...)
	}
	return again
}

// endForwarded completes p with the leader's answer, or returns p for a retry.
func endForwarded(p *proposal, f *peerv1.ForwardedResult) []*proposal {
	switch f.GetStatus() {
	case peerv1.ForwardedStatus_FORWARDED_STATUS_COMMITTED:
		r, err := logcodec.DecodeResult(f.GetResult())
		if err != nil {
			return retryUnknown([]*proposal{p})
		}
		p.end(r, nil)
		return nil
	case peerv1.ForwardedStatus_FORWARDED_STATUS_NO_LEADER:
		return giveBack([]*proposal{p})
	case peerv1.ForwardedStatus_FORWARDED_STATUS_OVERLOADED:
		p.end(storage.Result{}, &remoteError{storage.ErrOverloaded, f.GetDetail()})
		return nil
	}
	return retryUnknown([]*proposal{p})
}

// remoteError wraps an error of package storage with the error text from another node.
type remoteError struct {
	kind error
	text string
}

func (r *remoteError) Error() string { return r.text }
func (r *remoteError) Unwrap() error { return r.kind }

// Forward is part of peerv1.PeerServer: it proposes another node's commands, and waits for all results.
func (s *service) Forward(ctx context.Context, in *peerv1.ForwardRequest) (*peerv1.ForwardReply, error) {
	out := &peerv1.ForwardReply{Results: make([]*peerv1.ForwardedResult, len(in.GetCommands()))}
	proposals := make([]*proposal, len(in.GetCommands()))
	for i, b := range in.GetCommands() {
		c, err := s.n.replica.codec.DecodeCommand(b)
		if err == nil {
			proposals[i], err = s.n.proposer.enqueue(ctx, c, true)
		}
		if err != nil {
			out.Results[i] = forwardedResult(storage.Result{}, err)
		}
	}
	for i, p := range proposals {
		if p != nil {
			out.Results[i] = forwardedResult(s.n.proposer.await(p))
		}
	}
	return out, nil
}

func forwardedResult(r storage.Result, err error) *peerv1.ForwardedResult {
	var encoded []byte
	if err == nil {
		encoded, err = logcodec.EncodeResult(r)
		if err == nil {
			return &peerv1.ForwardedResult{Status: peerv1.ForwardedStatus_FORWARDED_STATUS_COMMITTED, Result: encoded}
		}
		err = fmt.Errorf("%w: %w", storage.ErrUnknown, err)
	}
	status := peerv1.ForwardedStatus_FORWARDED_STATUS_OVERLOADED
	switch {
	case errors.Is(err, storage.ErrNoLeader):
		status = peerv1.ForwardedStatus_FORWARDED_STATUS_NO_LEADER
	case errors.Is(err, storage.ErrUnknown):
		status = peerv1.ForwardedStatus_FORWARDED_STATUS_UNKNOWN
	}
	return &peerv1.ForwardedResult{Status: status, Detail: err.Error()}
}

// announce lets all nodes compile a large configuration before it is proposed, because the log would wait for
// that. It returns the command to propose. A node that misses the announcement compiles the entry instead.
func (n *Node) announce(ctx context.Context, c storage.Command) storage.Command {
	set, _ := storage.Bare(c).(storage.SetConfig)
	if _, hopeless := set.Hopeless(); hopeless || set.Size() < announceFrom {
		return c
	}
	b, err := logcodec.EncodeCommand(c)
	if err != nil {
		return c // The error occurs again when the entry is built.
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var others sync.WaitGroup
	for _, m := range n.members.Others() {
		if client, err := n.peers.client(m.ID); err == nil {
			others.Go(func() { _, _ = client.Prepare(ctx, &peerv1.PrepareRequest{Command: b}) })
		}
	}
	began := time.Now()
	if prepared, err := n.prepare(b); err == nil {
		c = prepared
	}
	patience := time.AfterFunc(time.Since(began), cancel) // The others get twice this node's time.
	defer patience.Stop()
	others.Wait()
	return c
}

func (n *Node) prepare(command []byte) (storage.Command, error) {
	c, forget, err := n.replica.codec.Prepare(command, n.replica.level())
	if err == nil {
		time.AfterFunc(announcedFor, forget)
	}
	return c, err
}

// Prepare is part of peerv1.PeerServer.
func (s *service) Prepare(_ context.Context, in *peerv1.PrepareRequest) (*peerv1.PrepareReply, error) {
	_, err := s.n.prepare(in.GetCommand())
	return &peerv1.PrepareReply{}, toStatus(err)
}

// extensionQueue collects booking extensions until they are proposed together.
type extensionQueue struct {
	mu       sync.Mutex
	waiting  map[extensionKey]storage.Extend // the latest command for each key, at most extensionsMax
	nonEmpty chan struct{}                   // signals that commands may be waiting; capacity 1
}

// extensionKey keeps a claim to a name apart from an extension of the same address.
type extensionKey struct {
	addr  netip.Addr
	claim bool
}

func newExtensionQueue() *extensionQueue {
	return &extensionQueue{waiting: map[extensionKey]storage.Extend{}, nonEmpty: make(chan struct{}, 1)}
}

// Extend queues the extension of a booking and returns at once. If the queue is full, the command is dropped,
// which is harmless because the client renews again.
func (n *Node) Extend(c storage.Extend) { n.proposer.extensions.add(c) }

func (e *extensionQueue) add(c storage.Extend) {
	key := extensionKey{c.Addr, c.Booted != 0}
	e.mu.Lock()
	if old, known := e.waiting[key]; c.Booted >= old.Booted && (known || len(e.waiting) < extensionsMax) {
		e.waiting[key] = c
	}
	e.mu.Unlock()
	select {
	case e.nonEmpty <- struct{}{}:
	default:
	}
}

// take removes and returns up to most of the queued commands.
func (e *extensionQueue) take(most int) []storage.Extend {
	e.mu.Lock()
	defer e.mu.Unlock()
	out := make([]storage.Extend, 0, min(most, len(e.waiting)))
	for key, c := range e.waiting {
		if len(out) == most {
			break
		}
		out = append(out, c)
		delete(e.waiting, key)
	}
	return out
}

// extend is the goroutine that proposes the commands that Extend has queued, one batch at a time.
func (pr *proposer) extend(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-pr.extensions.nonEmpty:
		}
		timer := time.NewTimer(pr.extendAfter)
		select {
		case <-ctx.Done():
			timer.Stop()
			return ctx.Err()
		case <-timer.C:
		}
		if claims := pr.flush(ctx); len(claims) > 0 && wallclock.Sleep(ctx, claimAgain) {
			for _, c := range claims {
				pr.extensions.add(c)
			}
		}
	}
}

// flush proposes all queued extensions. It drops those that cannot be committed, because clients renew again.
// It returns the claims to names among them, because no renewal repeats a claim.
func (pr *proposer) flush(ctx context.Context) (claims []storage.Extend) {
	for ctx.Err() == nil {
		batch := pr.extensions.take(batchMax)
		if len(batch) == 0 {
			break
		}
		ctx, cancel := context.WithTimeout(ctx, forwardMax)
		var proposals []*proposal
		for _, c := range batch {
			if p, err := pr.enqueue(ctx, c, false); err == nil {
				proposals = append(proposals, p)
			} else if c.Booted != 0 {
				claims = append(claims, c)
			}
		}
		for _, p := range proposals {
			_, err := pr.await(p)
			if c, _ := p.command.(storage.Extend); err != nil && c.Booted != 0 {
				claims = append(claims, c)
			}
		}
		cancel()
	}
	return claims
}
