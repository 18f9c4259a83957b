package leases

import (
	"context"
	"hash/maphash"
	"net/netip"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// WatchesMax is the maximum number of concurrent WatchLeases calls. Each call stores a fingerprint of every
	// lease that it watches.
	WatchesMax = 8
	// watchPause is the polling interval for the log. watchTime is the maximum delay in detecting changes that
	// are caused only by the passage of time.
	watchPause = 200 * time.Millisecond
	watchTime  = 5 * time.Second
	// watchShare limits the cost of a watch: after each scan it pauses this many times as long as the scan
	// took.
	watchShare = 20
)

// watch is the state of one WatchLeases call, with the last known fingerprint of each matching lease.
type watch struct {
	*Service
	filter api.LeaseFilter
	seed   maphash.Seed
	seen   map[netip.Addr]leaseFingerprint
	round  uint64
	// current is the last time at which this node was known to have all committed entries. asked is when the
	// watch has last tried to confirm that.
	current lease.Instant
	asked   time.Time
}

// leaseFingerprint is a digest of a lease, and the round in which the lease was last seen.
type leaseFingerprint struct {
	digest uint64
	round  uint64
	bits   uint8 // prefix length of the lease
}

// WatchLeases streams changes to leases until the caller disconnects. It uses only the entries that this node
// applies, so it needs no quorum.
func (s *Service) WatchLeases(req *adminv1.WatchLeasesRequest,
	stream grpc.ServerStreamingServer[adminv1.WatchLeasesResponse],
) error {
	w := &watch{Service: s, seed: maphash.MakeSeed(), seen: make(map[netip.Addr]leaseFingerprint)}
	var err error
	if w.filter, err = s.FilterFor(req, req.GetFamily(), req.GetClient()); err != nil {
		return api.StatusOf(err)
	}
	select {
	case s.Watches <- struct{}{}:
		defer func() { <-s.Watches }()
	default:
		return api.StatusOf(api.ErrReason(codes.ResourceExhausted, api.ReasonOverloaded,
			"this node has reached its limit of lease streams: end one, or use another node"))
	}
	return api.StatusOfStream(stream.Context(), w.run(stream))
}

// run scans all leases, rescans whenever something may have changed, and sends the changes.
func (w *watch) run(stream grpc.ServerStreamingServer[adminv1.WatchLeasesResponse]) error {
	ctx := stream.Context()
	w.confirm(ctx)
	index, looked := w.index(), time.Now()
	if err := w.look(ctx, func(*adminv1.WatchLeasesResponse) error { return nil }); err != nil {
		return err
	}
	if err := stream.SendHeader(metadata.MD{}); err != nil {
		return err
	}
	pause := max(watchPause, watchShare*time.Since(looked))
	for {
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return ctx.Err()
		case <-w.Stopping:
			timer.Stop()
			return api.ErrReason(codes.Unavailable, api.ReasonStopping,
				"the node is stopping: continue on another node")
		}
		if w.index() == index && time.Since(looked) < watchTime {
			continue
		}
		w.confirm(ctx)
		index, looked = w.index(), time.Now()
		if err := w.look(ctx, stream.Send); err != nil {
			return err
		}
		pause = max(watchPause, watchShare*time.Since(looked))
	}
}

// confirm advances the time by which leases expire, if this node is current. Otherwise other nodes may have
// extended the bookings. Time passes in whole seconds, so one attempt per second is enough.
func (w *watch) confirm(ctx context.Context) {
	if time.Since(w.asked) < time.Second {
		return
	}
	var now lease.Instant
	w.Cluster.Read(func(v storage.View) { now = v.Clock() })
	now = w.EstimateClock(now)
	if w.Barrier(ctx) == nil {
		w.current = now
	}
	w.asked = time.Now()
}

// index returns the index of the last entry applied here.
func (w *watch) index() (index uint64) {
	w.Cluster.Read(func(v storage.View) { index = v.Index() })
	return index
}

// look scans all leases and calls send for each change since the last scan.
func (w *watch) look(ctx context.Context, send func(*adminv1.WatchLeasesResponse) error) error {
	var conf *config.Compiled
	var now lease.Instant
	w.Cluster.Read(func(v storage.View) { conf, now = v.Config(), v.Clock() })
	now = max(now, w.current)
	w.round++
	api.AddSenders(ctx, w.Backend, &w.filter.Search)
	var octets []byte
	for l := range w.Seek(ctx, &w.filter, netip.Addr{}) {
		octets = append(l.Append(octets[:0]), byte(l.StatusAt(now)))
		was, known := w.seen[l.Addr]
		is := leaseFingerprint{maphash.Bytes(w.seed, octets), w.round, l.Bits}
		if known && was.digest == is.digest {
			w.seen[l.Addr] = is
			continue
		}
		out := w.LeaseOf(&l, conf, now)
		if !w.filter.Match(&l, out) {
			continue
		}
		w.seen[l.Addr] = is
		change := adminv1.LeaseChange_LEASE_CHANGE_ADDED
		if known {
			change = adminv1.LeaseChange_LEASE_CHANGE_CHANGED
		}
		if err := send(&adminv1.WatchLeasesResponse{Change: change, Lease: out}); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	for a, was := range w.seen {
		if was.round == w.round {
			continue
		}
		delete(w.seen, a)
		gone := &adminv1.WatchLeasesResponse{
			Change: adminv1.LeaseChange_LEASE_CHANGE_REMOVED,
			Lease:  &adminv1.Lease{Address: lease.FormatUnit(a, was.bits)},
		}
		if err := send(gone); err != nil {
			return err
		}
	}
	return nil
}
