package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/receiver"
)

const (
	// queueMost is the maximum number of events queued in memory. The others remain in the journal.
	queueMost = 1000
	// lapseEvery is the minimum interval between searches for expired leases. The interval is also at least
	// lapseShare times the duration of the last search.
	lapseEvery = time.Second
	lapseShare = 100
	alarmEvery = time.Second
)

// item is an event for a receiver, with a function that advances the receiver's state after delivery.
type item struct {
	event *adminv1.Event
	after func(*receiver.Receiver)
	lost  bool // the event reports a gap
}

func (i *item) isAlarm() bool { return i.event.GetAlarm() != nil }

// queue holds the undelivered events of a receiver: first the alarms, then the other events, each in order.
type queue struct {
	opt    *Options
	spec   *config.Receiver
	items  []item
	at     receiver.Place // log position after the last item
	next   func() ([]history.Record, error)
	known  map[string]*adminv1.Alarm // the alarms that the receiver knows once all items are delivered
	alarms uint64

	lapsesAt, alarmsAt time.Time // times of the next checks
	idle               bool      // the journal has been read to its end
}

func newQueue(opt *Options, spec *config.Receiver, from *receiver.Receiver) *queue {
	q := &queue{opt: opt, spec: spec, at: from.Place, alarms: from.Place.Alarms}
	q.known = map[string]*adminv1.Alarm{}
	for _, a := range from.Alarms {
		q.known[a.Subject] = &adminv1.Alarm{Subject: a.Subject, Text: a.Text} // The log stores only these fields.
	}
	q.next = opt.Follow(history.Position{Index: q.at.Index, Ordinal: q.at.Ordinal})
	return q
}

// fill appends the events since the last call. Expired leases are inserted in chronological order among the
// events of the log.
func (q *queue) fill(ctx context.Context) error {
	ended, until, index := q.ended(ctx)
	for q.idle = false; len(q.items) < queueMost && !q.idle; {
		records, err := q.next()
		if err != nil {
			return err
		}
		q.idle = len(records) == 0
		later := slices.IndexFunc(records, func(r history.Record) bool { return r.Index > index })
		if later < 0 {
			later = len(records)
		}
		q.take(records[:later])
		if until > 0 && (q.idle || later < len(records)) {
			q.lapsed(ended, until)
			until = 0
		}
		q.take(records[later:])
	}
	return nil
}

// take appends events of the log. If the receiver does not want the last record, an empty item still advances
// its position.
func (q *queue) take(records []history.Record) {
	for i := range records {
		r := &records[i]
		q.at.Index, q.at.Ordinal = r.Index, r.Ordinal
		place := q.at
		next := item{after: func(at *receiver.Receiver) { at.Index, at.Ordinal = place.Index, place.Ordinal }}
		switch {
		case r.Gap != nil:
			next.event, next.lost = gapEvent(r), true
		case Wants(q.spec, &r.Entry):
			next.event = q.opt.Events.Describe(&r.Entry)
		case i < len(records)-1:
			continue
		}
		q.items = append(q.items, next)
	}
}

// Wants reports whether a receiver gets an event of the log.
func Wants(r *config.Receiver, e *history.Entry) bool {
	kind := config.EventNode
	switch {
	case e.What == history.Offered:
		return false
	case e.What == history.Renewed:
		kind = config.EventRenewal
	case e.What == history.Imported:
		kind = config.EventImport
	case e.What.OfLease():
		kind = config.EventLease
	case e.What.OfReservation():
		kind = config.EventReservation
	case e.What == history.Configured:
		kind = config.EventConfig
	}
	return r.Wants(kind) && (!e.Addr.IsValid() || r.Covers(e.Addr))
}

// gapEvent returns the event that reports a gap in the history.
func gapEvent(r *history.Record) *adminv1.Event {
	gap := &adminv1.HistoryGap{
		EndTime: moment(r.Gap.End), BeginTime: moment(r.Gap.Begin), LostEntries: r.Gap.LostWritings,
		Reason: adminv1.HistoryGapReason(r.Gap.Reason),
	}
	return &adminv1.Event{
		Kind: adminv1.EventKind_EVENT_KIND_GAP, Time: moment(r.Gap.End), LogIndex: r.Index, Gap: gap,
		Id: fmt.Sprintf("gap-%d-%d", r.Gap.From, r.Gap.To),
		Text: "events are missing, because no reachable node has them in its history: read the lists of " +
			"leases and reservations again",
	}
}

func moment(seconds int64) *timestamppb.Timestamp {
	if seconds == 0 {
		return nil
	}
	return timestamppb.New(time.Unix(seconds, 0))
}

// ended searches for expired leases when a search is due. It waits until the queue has caught up with the
// log, because the events would otherwise come too early.
func (q *queue) ended(ctx context.Context) (events []*adminv1.Event, until lease.Instant, index uint64) {
	began := time.Now()
	if !q.idle || began.Before(q.lapsesAt) || !q.spec.Wants(config.EventLease) {
		return nil, 0, 0
	}
	events, until, index = q.opt.Events.Expired(ctx, q.at.Lapsed)
	q.lapsesAt = time.Now().Add(max(lapseEvery, lapseShare*time.Since(began)))
	return events, until, index
}

// lapsed appends the events of expired leases.
func (q *queue) lapsed(events []*adminv1.Event, until lease.Instant) {
	told := false
	for _, e := range events {
		if q.spec.Covers(addressOf(e.GetLease())) {
			told = true
			q.items = append(q.items, item{event: e, after: func(*receiver.Receiver) {}})
		}
	}
	if told {
		q.items = append(q.items, item{after: func(at *receiver.Receiver) { at.Lapsed = until }})
	}
	q.at.Lapsed = until
}

// addressOf returns the address of a lease, or the first one of its prefix.
func addressOf(l *adminv1.LeaseEvent) netip.Addr {
	text, _, _ := strings.Cut(l.GetAddress(), "/")
	a, _ := netip.ParseAddr(text) // The API returns only valid addresses.
	return a
}

// alarm inserts the alarms that have begun or ended since the last check, and reports whether there are any.
// They follow the earlier alarms and the first skip items. A changed text does not count as a new alarm,
// but a changed severity does. For a receiver, an alarm is over while it is muted.
func (q *queue) alarm(skip int) bool {
	if time.Now().Before(q.alarmsAt) || !q.spec.Wants(config.EventAlarm) {
		return false
	}
	at := skip
	for i := range q.items {
		if q.items[i].isAlarm() {
			at = max(at, i+1)
		}
	}
	if at >= queueMost {
		return false
	}
	var news []item
	q.alarmsAt = time.Now().Add(alarmEvery)
	active := q.opt.Events.Alarms()
	own := alarmid.ReceiverSubject(q.spec.Name) // A receiver does not get the alarm about its own failure.
	for _, subject := range slices.Sorted(maps.Keys(q.known)) {
		if _, stands := active[subject]; !stands {
			a := q.known[subject]
			delete(q.known, subject)
			news = append(news, q.alarmItem(Cleared(a)))
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(active)) {
		switch a, told := q.describeAlarm(subject, active[subject]), q.known[subject]; {
		case subject == own, a.GetMute() != nil && told == nil:
		case a.GetMute() != nil:
			delete(q.known, subject)
			news = append(news, q.alarmItem(Cleared(a)))
		case told == nil, told.GetKind() != "" && a.GetKind() != "" && told.GetSeverity() != a.GetSeverity():
			q.known[subject] = a
			news = append(news, q.alarmItem(a))
		case told.GetKind() == "" && a.GetDeviceCount() > 0 &&
			a.GetSeverity() == adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL:
			// An earlier leader may have sent the alarm only as a warning, and the log stores no severity.
			q.known[subject] = a
			news = append(news, q.alarmItem(a))
		case told.GetKind() == "": // An earlier leader has sent the alarm.
			a.Text = told.GetText()
			q.known[subject] = a
		}
	}
	q.items = slices.Insert(q.items, at, news...)
	return len(news) > 0
}

func (q *queue) alarmItem(a *adminv1.Alarm) item {
	q.alarms++
	told, event := q.alarms, AlarmEvent(a)
	known := make([]receiver.Alarm, 0, len(q.known))
	for subject, k := range q.known {
		known = append(known, receiver.Alarm{Subject: subject, Text: k.GetText()})
	}
	slices.SortFunc(known, func(a, b receiver.Alarm) int { return cmp.Compare(a.Subject, b.Subject) })
	sum := sha256.Sum256([]byte(event.GetText()))
	event.Id = fmt.Sprintf("alarm-%d-%s", told, hex.EncodeToString(sum[:4]))
	return item{event: event, after: func(at *receiver.Receiver) { at.Place.Alarms, at.Alarms = told, known }}
}
