package admin

import (
	"context"
	"hash/maphash"
	"net/netip"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/tap"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// watchesMax is the maximum number of concurrent WatchLeases calls. Each call stores a fingerprint of every
	// lease that it watches.
	watchesMax = 8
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
	*leases
	filter leaseFilter
	seed   maphash.Seed
	seen   map[netip.Addr]leaseFingerprint
	round  uint64
}

// leaseFingerprint is a digest of a lease, and the round in which the lease was last seen.
type leaseFingerprint struct {
	digest uint64
	round  uint64
	bits   uint8 // prefix length of the lease
}

// WatchLeases streams changes to leases until the caller disconnects. It uses only the entries that this node
// applies, and contacts no other node.
func (s *leases) WatchLeases(req *adminv1.WatchLeasesRequest,
	stream grpc.ServerStreamingServer[adminv1.WatchLeasesResponse],
) error {
	w := &watch{leases: s, seed: maphash.MakeSeed(), seen: make(map[netip.Addr]leaseFingerprint)}
	var err error
	if w.filter, err = s.filterFor(req, req.GetFamily(), req.GetClient()); err != nil {
		return statusOf(err)
	}
	select {
	case s.watches <- struct{}{}:
		defer func() { <-s.watches }()
	default:
		return statusOf(errReason(codes.ResourceExhausted, reasonOverloaded,
			"this node has reached its limit of lease streams: end one, or use another node"))
	}
	return statusOf(w.run(stream))
}

// run scans all leases, rescans whenever something may have changed, and sends the changes.
func (w *watch) run(stream grpc.ServerStreamingServer[adminv1.WatchLeasesResponse]) error {
	ctx := stream.Context()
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
		case <-w.stopping:
			timer.Stop()
			return errReason(codes.Unavailable, reasonStopping, "the node is stopping: continue on another node")
		}
		next := w.index()
		if next == index && time.Since(looked) < watchTime {
			continue
		}
		index, looked = next, time.Now()
		if err := w.look(ctx, stream.Send); err != nil {
			return err
		}
		pause = max(watchPause, watchShare*time.Since(looked))
	}
}

// index returns the index of the last entry applied here.
func (w *watch) index() (index uint64) {
	w.cluster.Read(func(v storage.View) { index = v.Index() })
	return index
}

// look scans all leases and calls send for each change since the last scan.
func (w *watch) look(ctx context.Context, send func(*adminv1.WatchLeasesResponse) error) error {
	var conf *config.Compiled
	var now lease.Instant
	w.cluster.Read(func(v storage.View) { conf, now = v.Config(), v.Clock() })
	now = w.estimateClock(now)
	w.round++
	var octets []byte
	for l := range w.seek(ctx, &w.filter, netip.Addr{}) {
		octets = append(l.Append(octets[:0]), byte(l.StatusAt(now)))
		was, known := w.seen[l.Addr]
		is := leaseFingerprint{maphash.Bytes(w.seed, octets), w.round, l.Bits}
		if known && was.digest == is.digest {
			w.seen[l.Addr] = is
			continue
		}
		out := w.leaseOf(&l, conf, now)
		if !w.filter.match(&l, out) {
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
			Lease:  &adminv1.Lease{Address: lease.UnitWords(a, was.bits)},
		}
		if err := send(gone); err != nil {
			return err
		}
	}
	return nil
}

// endingWait is the maximum time that a captured message waits for the outcome of its exchange.
const endingWait = time.Second

type captures struct {
	adminv1.UnimplementedCaptureServiceServer
	backend

	stopping  <-chan struct{}
	tap       *tap.Tap
	explainer Explainer
}

// CaptureMessages streams the messages that this node receives and sends, until the caller disconnects.
func (s *captures) CaptureMessages(req *adminv1.CaptureMessagesRequest,
	stream grpc.ServerStreamingServer[adminv1.CaptureMessagesResponse],
) error {
	wanted, err := filterOf(req)
	if err != nil {
		return statusOf(err)
	}
	if s.tap == nil {
		return statusOf(errState("NOT_SERVING", "node", "this node does not serve clients"))
	}
	c, err := s.tap.Capture(wanted)
	if err != nil {
		return statusOf(errReason(codes.ResourceExhausted, reasonOverloaded, err.Error()+
			": end one, or ask another node"))
	}
	defer c.Close()
	first := &adminv1.CaptureMessagesResponse{NodeName: s.selfName()}
	if s.explainer != nil {
		for _, in := range s.explainer.Served() {
			first.Interfaces = append(first.Interfaces, in.Interface)
		}
	}
	if err := stream.Send(first); err != nil {
		return err
	}
	return statusOf(s.pass(c, stream))
}

// pass sends the captured messages to the stream.
func (s *captures) pass(c *tap.Capture,
	stream grpc.ServerStreamingServer[adminv1.CaptureMessagesResponse],
) error {
	ctx := stream.Context()
	for {
		select {
		case m := <-c.Messages():
			if !c.Pressed() {
				awaitEnding(ctx.Done(), m)
			}
			if err := stream.Send(&adminv1.CaptureMessagesResponse{Message: messageOf(m, c)}); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-s.stopping:
			return errReason(codes.Unavailable, reasonStopping, "the node is stopping: continue on another node")
		}
	}
}

// awaitEnding waits until the outcome of m's exchange is known, or until m is endingWait old.
func awaitEnding(done <-chan struct{}, m *tap.Message) {
	select {
	case <-m.Ended():
		return
	default:
	}
	timer := time.NewTimer(min(endingWait, endingWait-time.Since(m.At)))
	defer timer.Stop()
	select {
	case <-m.Ended():
	case <-timer.C:
	case <-done:
	}
}

// messageOf converts a message for the API.
func messageOf(m *tap.Message, c *tap.Capture) *adminv1.CapturedMessage {
	word, meaning := m.Ending()
	return &adminv1.CapturedMessage{
		Time: timestamppb.New(m.At), Interface: m.Interface, Sent: m.Sent, Source: m.Src.String(),
		Destination: m.Dst.String(), Type: m.Type(), Hardware: config.FormatHardware(m.ClientHardware()),
		Outcome: word, OutcomeMeaning: meaning, Payload: m.Payload, Dropped: c.Dropped(m.Interface),
	}
}

// filterOf builds the capture filter for a request.
func filterOf(req *adminv1.CaptureMessagesRequest) (f tap.Filter, err error) {
	f.Interface = req.GetInterface()
	if text := req.GetHardware(); text != "" {
		hw, ok := parseHardware(text)
		if !ok {
			return f, errField("hardware", "%q is not an Ethernet address: use the form 02:67:00:00:00:01", text)
		}
		f.Hardware = hw
	}
	if text := req.GetClientId(); text != "" {
		if f.ClientID, err = config.ParseClientID(text); err != nil {
			return f, errField("client_id", "%v", err)
		}
	}
	if text := req.GetAddress(); text != "" {
		f.Address, err = parseAddr("address", text)
	}
	return f, err
}
