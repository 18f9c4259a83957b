package events

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/leases"
	"port67/server/admin/reservations"
	"port67/server/notify"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/receiver"
)

const (
	// SubscribersMax is the maximum number of concurrent WatchEvents calls.
	SubscribersMax = 32
	// eventPause is the polling interval for the journal.
	eventPause = 100 * time.Millisecond
	// quietMax is the time without an event after which a subscriber is sent its current position.
	quietMax = 10 * time.Second
	// lapseRest is the minimum pause between two scans for expired leases. The pause is also at least
	// lapseShare times as long as the last scan took.
	lapseRest  = time.Second
	lapseShare = 100

	reasonMissed = "MISSED"
)

// Service implements EventService. It reads events from this node's journal, so a slow caller only occupies a
// stream and delays nobody else.
type Service struct {
	adminv1.UnimplementedEventServiceServer
	api.Backend
	Stopping  <-chan struct{}
	Followers chan struct{}
	Evaluator *alarms.Evaluator
	Journal   api.Journal
	Missed    func()
	Test      func(ctx context.Context, r *config.Receiver, key *receiver.Key, e *adminv1.Event) error
}

// streamPosition is a caller's position in the event stream: a log position, and the instant up to which
// expiries were sent. Its text form is INDEX.ORDINAL@MOMENT, or INDEX@MOMENT after all events of an entry.
type streamPosition struct {
	history.Position
	expired lease.Instant
}

// wholeEntry is the ordinal of the position after all events of an entry.
const wholeEntry = math.MaxUint32

func (m streamPosition) String() string {
	if m.Ordinal == wholeEntry {
		return fmt.Sprintf("%d@%d", m.Index, m.expired)
	}
	return fmt.Sprintf("%d.%d@%d", m.Index, m.Ordinal, m.expired)
}

// parseStreamPosition parses a stream position. Omitted parts are taken from now.
func parseStreamPosition(text string, now streamPosition) (streamPosition, error) {
	if text == "" {
		return now, nil
	}
	at, moment, hasMoment := strings.Cut(text, "@")
	index, ordinal, hasOrdinal := strings.Cut(at, ".")
	m := streamPosition{history.Position{Ordinal: wholeEntry}, now.expired}
	var errs [3]error
	m.Index, errs[0] = strconv.ParseUint(index, 10, 64)
	if hasOrdinal {
		var n uint64
		n, errs[1] = strconv.ParseUint(ordinal, 10, 32)
		m.Ordinal = uint32(n)
	}
	if hasMoment {
		var n int64
		n, errs[2] = strconv.ParseInt(moment, 10, 64)
		m.expired = lease.Instant(n)
	}
	if errors.Join(errs[:]...) != nil {
		return m, api.ErrField("after",
			"%q is not an event position: use the form 4711.0@86400, or leave it out to start now", text)
	}
	return m, nil
}

// subscriber is one caller of WatchEvents.
type subscriber struct {
	*Service
	stream grpc.ServerStreamingServer[adminv1.WatchEventsResponse]
	kinds  []adminv1.EventKind
	filter api.LeaseFilter
	past   int // the maximum number of past events to send, or 0 for all
	next   func() ([]history.Entry, error)
	at     streamPosition
	sent   time.Time
	known  map[string]*adminv1.Alarm // alarms that were sent to the caller, by subject

	lapsesAt, alarmsAt time.Time // times of the next checks
}

// WatchEvents streams events until the caller disconnects.
func (s *Service) WatchEvents(req *adminv1.WatchEventsRequest,
	stream grpc.ServerStreamingServer[adminv1.WatchEventsResponse],
) error {
	select {
	case s.Followers <- struct{}{}:
		defer func() { <-s.Followers }()
	default:
		return api.StatusOf(api.ErrReason(codes.ResourceExhausted, api.ReasonOverloaded,
			"this node has reached its limit of event streams: end one, or use another node"))
	}
	f := &subscriber{
		Service: s, stream: stream, kinds: req.GetKinds(), sent: time.Now(), known: map[string]*adminv1.Alarm{},
	}
	err := f.begin(req)
	if err == nil {
		err = f.run()
	}
	if errors.Is(err, history.ErrMissed) {
		s.Missed()
		err = errMissed(err, f.resumption(err))
	}
	return api.StatusOfStream(stream.Context(), err)
}

// resumption returns the position after the events that err reports as missing. That is the present if the
// journal has nothing after them, or if the caller's position is from another cluster.
func (f *subscriber) resumption(err error) streamPosition {
	at := f.now()
	if missed, ok := errors.AsType[*history.MissedError](err); ok {
		at.Index = missed.Last
		at.expired = min(at.expired, f.at.expired) // Leases of the following events may have expired.
	}
	return at
}

// errMissed returns the error that tells a caller to read the lists again, and where to resume.
func errMissed(err error, at streamPosition) error {
	return &api.CallError{
		Code: codes.OutOfRange,
		Text: fmt.Sprintf("%v: list leases, nodes and revisions again, then continue after %s", err, at),
		Details: []protoadapt.MessageV1{&errdetails.ErrorInfo{
			Reason: reasonMissed, Domain: api.ReasonDomain, Metadata: map[string]string{"position": at.String()},
		}},
	}
}

// now returns the position of a caller that has all of this node's events.
func (s *Service) now() (m streamPosition) {
	s.Cluster.Read(func(v storage.View) { m.Index, m.expired = v.Index(), v.Clock() })
	m.Ordinal, m.expired = wholeEntry, s.EstimateClock(m.expired)
	return m
}

// begin parses the request and finds the position at which to resume.
func (f *subscriber) begin(req *adminv1.WatchEventsRequest) (err error) {
	f.filter, err = f.FilterFor(req, adminv1.AddressFamily_ADDRESS_FAMILY_UNSPECIFIED, "")
	if err != nil {
		return err
	}
	if req.GetMaxPastEvents() > pastMax {
		return api.ErrField("max_past_events", "%d is too many: use at most %d, or leave it out to get all",
			req.GetMaxPastEvents(), pastMax)
	}
	f.past = int(req.GetMaxPastEvents())
	now := f.now()
	api.AddSenders(f.stream.Context(), f.Backend, &f.filter.Search)
	if f.at, err = parseStreamPosition(req.GetAfter(), now); err != nil {
		return err
	}
	if f.at.Index > now.Index { // The position is from a node that is ahead of this node.
		if err := f.Barrier(f.stream.Context()); err != nil {
			return err
		}
		if now = f.now(); f.at.Index > now.Index {
			return fmt.Errorf("%w: position %s is not from this cluster", history.ErrMissed, f.at)
		}
	}
	f.next, err = f.Journal.Follow(f.at.Position)
	return err
}

// run sends events until the call ends or the node stops.
func (f *subscriber) run() error {
	if err := f.sendBeginning(); err != nil {
		return err
	}
	again := time.NewTicker(eventPause)
	defer again.Stop()
	for ctx := f.stream.Context(); ; {
		for _, tell := range []func() error{f.sendJournal, f.sendExpired, f.sendAlarms, f.keepAlive} {
			if err := tell(); err != nil {
				return err
			}
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-f.Stopping:
			return api.ErrReason(codes.Unavailable, api.ReasonStopping,
				"the node is stopping: continue on another node after position "+
					f.at.String())
		}
	}
}

// wants reports whether the caller asked for events of a kind.
func (f *subscriber) wants(kind adminv1.EventKind) bool {
	return len(f.kinds) == 0 || slices.Contains(f.kinds, kind)
}

// send sends an event, with the caller's position after it.
func (f *subscriber) send(e *adminv1.Event) error {
	e.Position, f.sent = f.at.String(), time.Now()
	return f.stream.Send(&adminv1.WatchEventsResponse{Event: e})
}

func (f *subscriber) sendPosition() error {
	return f.send(&adminv1.Event{Kind: adminv1.EventKind_EVENT_KIND_POSITION, Time: timestamppb.Now()})
}

// keepAlive sends the position if the caller has received nothing for quietMax.
func (f *subscriber) keepAlive() error {
	if time.Since(f.sent) < quietMax {
		return nil
	}
	return f.sendPosition()
}

// sendExpired periodically sends events for leases whose booking has ended. A node that is not current
// skips the scan and keeps the caller's position, because other nodes may have extended the bookings.
func (f *subscriber) sendExpired() error {
	now := f.now().expired
	if time.Now().Before(f.lapsesAt) || now <= f.at.expired || !f.wants(adminv1.EventKind_EVENT_KIND_LEASE) {
		return nil
	}
	ctx := f.stream.Context()
	if f.Barrier(ctx) != nil {
		f.lapsesAt = time.Now().Add(lapseRest)
		return ctx.Err()
	}
	if err := f.sendJournal(); err != nil { // The barrier may have applied entries, whose events come first.
		return err
	}
	began := time.Now()
	told, err := f.sendInOrder(f.lapsed(ctx, &f.filter, f.at.expired, now))
	if err != nil {
		return err
	}
	f.at.expired = now
	f.lapsesAt = time.Now().Add(max(lapseRest, lapseShare*time.Since(began)))
	if told {
		return f.sendPosition()
	}
	return nil
}

// sendInOrder sends the expiries of leases by their time, and moves the caller's position with each second.
// It sorts only times and addresses, because a million leases may have expired.
func (f *subscriber) sendInOrder(leases iter.Seq[lease.Lease]) (told bool, err error) {
	type expiry struct {
		at      lease.Instant
		address netip.Addr
	}
	var all []expiry
	for l := range leases {
		if f.fits(new(f.expired(&l))) {
			all = append(all, expiry{l.Booked, l.Addr})
		}
	}
	if err := f.stream.Context().Err(); err != nil { // The scan is incomplete.
		return false, err
	}
	slices.SortFunc(all, func(a, b expiry) int {
		return cmp.Or(cmp.Compare(a.at, b.at), a.address.Compare(b.address))
	})
	for i, e := range all {
		if i+1 == len(all) || all[i+1].at > e.at {
			f.at.expired = e.at
		}
		var l lease.Lease
		f.Cluster.Read(func(v storage.View) { l, _ = v.Lease(e.address) })
		if l.Status != lease.Bound || l.Booked != e.at { // The journal has the event that has changed it since.
			continue
		}
		if err := f.sendEntry(f.expired(&l)); err != nil {
			return told, err
		}
		told = true
	}
	return told, nil
}

// lapsed returns the bound leases whose booking ended in the interval (after, until].
func (s *Service) lapsed(ctx context.Context, f *api.LeaseFilter, after, until lease.Instant,
) iter.Seq[lease.Lease] {
	return func(yield func(lease.Lease) bool) {
		for l := range s.Seek(ctx, f, netip.Addr{}) {
			if l.Status == lease.Bound && l.Booked > after && l.Booked <= until && !yield(l) {
				return
			}
		}
	}
}

// expired returns the end of a booking as an event.
func (s *Service) expired(l *lease.Lease) history.Entry {
	dates, _ := s.Calendar()
	wall := s.Date(l.Booked).Unix()
	start := dates.SeenFrom(l.Start, l.Booked, wall)
	return history.Entry{
		Clock: l.Booked, Wall: wall,
		Event: history.Event{
			What: history.Expired, Addr: l.Addr, Bits: l.Bits, Client: l.Client, HType: l.HType, CHAddr: l.CHAddr,
			Hostname: l.Hostname, RelayInfo: l.RelayInfo, AckedTime: l.AckedTime, Start: start, Booked: l.Booked,
			VendorClass: l.VendorClass,
		},
	}
}

// sendAlarms sends the alarms that were raised or cleared since the last check. An alarm whose text changes
// is cleared and raised again. An alarm whose severity or mute changes is only raised again.
func (f *subscriber) sendAlarms() error {
	if time.Now().Before(f.alarmsAt) || !f.wants(adminv1.EventKind_EVENT_KIND_ALARM) {
		return nil
	}
	f.alarmsAt = time.Now().Add(alarms.AlarmPause)
	active := f.Evaluator.AlarmsNow()
	tell := func(a *adminv1.Alarm) error { return f.send(notify.AlarmEvent(a)) }
	for _, subject := range slices.Sorted(maps.Keys(f.known)) {
		if a := f.known[subject]; active.Texts[subject] != a.GetText() {
			if err := tell(notify.Cleared(a)); err != nil {
				return err
			}
			delete(f.known, subject)
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(active.Texts)) {
		a, told := active.Alarm(subject), f.known[subject]
		if told == nil || a.GetSeverity() != told.GetSeverity() || (a.GetMute() == nil) != (told.GetMute() == nil) {
			f.known[subject] = a
			if err := tell(a); err != nil {
				return err
			}
		}
	}
	return nil
}

// describe converts a history entry into an API event, including its human-readable text.
func (s *Service) describe(e *history.Entry) *adminv1.Event {
	out := &adminv1.Event{LogIndex: e.Index, Ordinal: e.Ordinal, Time: api.TimeOf(e.Wall), Id: s.eventID(e)}
	by := ""
	if e.Author != "" {
		by = ", by " + e.Author
	}
	switch {
	case e.What.OfLease():
		l := leases.EventOf(e)
		out.Kind, out.Lease = adminv1.EventKind_EVENT_KIND_LEASE, l
		out.Text = l.GetAddress() + " " + wordOf(l.GetKind().String(), "LEASE_EVENT_KIND_")
		if who := cmp.Or(l.GetHardwareAddress(), l.GetClient()); who != "" {
			out.Text += ": " + strings.TrimSpace(l.GetHostname()+" "+who)
		}
		out.Text += by
	case e.What == history.Configured:
		r := &adminv1.Revision{
			Revision: e.Revision, Author: e.Author, Comment: strings.ToValidUTF8(e.Comment, ""),
			CreateTime: out.GetTime(),
		}
		out.Kind, out.Config = adminv1.EventKind_EVENT_KIND_CONFIG, r
		out.Text = fmt.Sprintf("revision %d in force%s", e.Revision, by)
		if r.GetComment() != "" {
			out.Text += ": " + r.GetComment()
		}
	case e.What.OfReservation():
		r := reservations.EventOf(e)
		out.Kind, out.Reservation = adminv1.EventKind_EVENT_KIND_RESERVATION, r
		out.Text = fmt.Sprintf("reservation %d %s", e.Number,
			wordOf(r.GetKind().String(), "RESERVATION_EVENT_KIND_"))
		if what := strings.TrimSpace(r.GetAddress() + " " + r.GetHostname()); what != "" {
			out.Text += ": " + what
		}
		out.Text += by
	default:
		n := &adminv1.NodeEvent{
			Kind: adminv1.NodeEventKind(e.What - history.Joined + 1), Id: string(e.Node), Name: string(e.Node),
		}
		if e.What == history.TookOver {
			n.Kind = adminv1.NodeEventKind_NODE_EVENT_KIND_TOOK_OVER_AUTOMATICALLY
		}
		s.Cluster.Read(func(v storage.View) {
			if known, ok := v.Node(e.Node); ok && known.Name != "" {
				n.Name = known.Name
			}
		})
		out.Kind, out.Node = adminv1.EventKind_EVENT_KIND_NODE, n
		out.Text = "node " + n.GetName() + " " + wordOf(n.GetKind().String(), "NODE_EVENT_KIND_")
	}
	return out
}

// eventID returns the unique ID of an event, which is the same on all nodes. It includes the cluster ID,
// because other clusters use the same indexes.
func (s *Service) eventID(e *history.Entry) string {
	var cluster string
	s.Cluster.Read(func(v storage.View) { cluster = v.ClusterID() })
	cluster, _, _ = strings.Cut(cluster, "-")
	if e.What == history.Expired { // An expiry has no log entry.
		return fmt.Sprintf("%s-%s-%d", cluster, e.Addr, e.Booked)
	}
	return fmt.Sprintf("%s-%d-%d", cluster, e.Index, e.Ordinal)
}

// wordOf returns an enum name as words without its prefix: LEASE_EVENT_KIND_BOUND becomes bound.
func wordOf(constant, prefix string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(constant, prefix)), "_", " ")
}
