// Package activity records the work of all nodes in the last day, for the graphs of the console.
//
// Each node measures its own work, and copies the samples that the other nodes have, including their copies.
// So the past of a node survives its failure and its restart, and passes a cut line by way of a third node.
// The samples are not in the log, because they matter most while nothing can be committed. They are
// kept for an hour. The sums of each minute are notes in the memory of the nodes (day.go).
//
// The samples are matched by the wall clock, so a wrong clock shifts the share of its node.
//
// This package is a shell.
package activity

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/localstore"
	"port67/server/fanout"
	"port67/storage"
	"port67/storage/membership"
)

const (
	// period is the length of a sample. It is short enough to show an election.
	period = 2 * time.Second
	// kept is the number of periods that a node remembers.
	kept = int64(time.Hour / period)
	// settle is the time after the end of a period at which all nodes are expected to have its sample.
	settle = 300 * time.Millisecond
	// overlap is the number of periods that are copied again, because a node may have copied them late.
	overlap = 3
)

// Work is the work of a node since it started.
type Work struct {
	Leases, Answers uint64
	AnswerTime      time.Duration // the sum for all answers
	// Longest is the duration of the longest exchange since the previous measurement.
	Longest time.Duration
	// Waiting holds a hash for each client without an address.
	Waiting []uint32
}

// peer holds the last reply of another node.
type peer struct {
	latest  int64 // its newest period, by its clock
	copied  int64 // the period in which it replied, by this node's clock
	waiting []uint32
}

// Recorder holds the samples of all nodes. A period is identified by its number since 1970.
type Recorder struct {
	Cluster interface {
		Self() storage.NodeID
		Status() membership.Status
	}
	Measure func() Work
	Ask     func(context.Context, storage.NodeID, *peerv1.ReportRequest) (*peerv1.ReportReply, error)
	Memory  *localstore.Store

	mu      sync.Mutex
	samples map[int64]map[string]*peerv1.ActivitySample // by period and node; a sample never changes
	peers   map[storage.NodeID]peer
	last    Work
	// latest is the newest period that this node has measured, and complete is the newest period for which it
	// has asked the other nodes.
	latest, complete int64
	noted            int64 // the last period of the newest minute that is in Memory
}

// Run measures and copies samples until ctx ends.
func (r *Recorder) Run(ctx context.Context) error {
	for wallclock.Wait(ctx, period) {
		r.measure(time.Now().Add(settle).UnixNano() / int64(period))
		if wallclock.Sleep(ctx, settle) {
			r.copyFromPeers(ctx)
			r.noteMinutes()
		}
	}
	return nil
}

// measure adds this node's sample for the period that has just ended.
func (r *Recorder) measure(now int64) {
	w := r.Measure()
	r.mu.Lock()
	defer r.mu.Unlock()
	waiting := slices.Clone(w.Waiting)
	for _, p := range r.peers {
		if now-p.copied <= overlap {
			waiting = append(waiting, p.waiting...)
		}
	}
	slices.Sort(waiting)
	r.latest = now
	r.add(&peerv1.ActivitySample{
		Node: string(r.Cluster.Self()), Period: now,
		Leases: w.Leases - r.last.Leases, Answers: w.Answers - r.last.Answers,
		AnswerNanos: int64(w.AnswerTime - r.last.AnswerTime), LongestNanos: int64(w.Longest),
		Waiting: uint32(len(slices.Compact(waiting))),
	})
	r.last = w
	maps.DeleteFunc(r.samples, func(n int64, _ map[string]*peerv1.ActivitySample) bool { return !r.keeps(n) })
}

// keeps reports whether a period is within an hour of this node's clock. The clock of a peer may be ahead.
func (r *Recorder) keeps(n int64) bool { return n > r.latest-kept && n < r.latest+kept }

func (r *Recorder) add(s *peerv1.ActivitySample) {
	if r.samples == nil {
		r.samples, r.peers = map[int64]map[string]*peerv1.ActivitySample{}, map[storage.NodeID]peer{}
	}
	if r.samples[s.GetPeriod()] == nil {
		r.samples[s.GetPeriod()] = map[string]*peerv1.ActivitySample{}
	}
	r.samples[s.GetPeriod()][s.GetNode()] = s
}

// copyFromPeers asks all running nodes at the same time. A node that does not reply is asked again in the
// next period, for all samples since its last reply.
func (r *Recorder) copyFromPeers(ctx context.Context) {
	fanout.Ask(ctx, fanout.Peers(new(r.Cluster.Status())), period-2*settle, r.copyFrom)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.complete = r.latest
}

// copyFrom adds the samples that one node has got since its last reply.
func (r *Recorder) copyFrom(ctx context.Context, id storage.NodeID) error {
	r.mu.Lock()
	since := r.peers[id].latest - overlap
	r.mu.Unlock()
	reply, err := r.Ask(ctx, id, &peerv1.ReportRequest{Kind: peerv1.ReportRequest_ACTIVITY, Since: since})
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range reply.GetSamples() {
		r.add(s)
	}
	r.peers[id] = peer{reply.GetLatest(), r.latest, reply.GetWaiting()}
	return nil
}

// Report returns the samples of all nodes from a period on, for another node.
func (r *Recorder) Report(since int64) *peerv1.ReportReply {
	r.mu.Lock()
	defer r.mu.Unlock()
	reply := &peerv1.ReportReply{Latest: r.latest, Waiting: r.last.Waiting}
	for n := max(since, r.latest-kept); n <= r.latest; n++ {
		reply.Samples = slices.AppendSeq(reply.Samples, maps.Values(r.samples[n]))
	}
	return reply
}

// Activity returns the sums of all nodes for each period that ends at since or later.
func (r *Recorder) Activity(since time.Time) *adminv1.GetActivityResponse {
	r.mu.Lock()
	defer r.mu.Unlock()
	resp := &adminv1.GetActivityResponse{Period: durationpb.New(period)}
	for n := r.complete - kept; n <= r.complete; n++ {
		if len(r.samples[n]) > 0 && !endOf(n).Before(since) {
			resp.Samples = append(resp.Samples, r.sum(n, n))
		}
	}
	return resp
}

func endOf(n int64) time.Time { return time.Unix(0, n*int64(period)) }

// sum combines the samples of the periods from first to last. Each sample already counts the waiting clients
// of all nodes. Nodes is the lowest number in a period for which any node has reported.
func (r *Recorder) sum(first, last int64) *adminv1.ActivitySample {
	out := &adminv1.ActivitySample{EndTime: timestamppb.New(endOf(last))}
	var answers, total, longest int64
	for n := first; n <= last; n++ {
		if nodes := uint32(len(r.samples[n])); nodes > 0 && (nodes < out.GetNodes() || out.GetNodes() == 0) {
			out.Nodes = nodes
		}
		for _, s := range r.samples[n] {
			out.Leases += s.GetLeases()
			out.WaitingDevices = max(out.GetWaitingDevices(), s.GetWaiting())
			answers, total = answers+int64(s.GetAnswers()), total+s.GetAnswerNanos()
			longest = max(longest, s.GetLongestNanos())
		}
	}
	if answers > 0 {
		out.MeanWait = durationpb.New(time.Duration(total / answers))
	}
	if longest > 0 {
		out.LongestWait = durationpb.New(time.Duration(longest))
	}
	return out
}
