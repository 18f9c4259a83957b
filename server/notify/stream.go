package notify

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/receiver"
)

const (
	// roundEvery is the interval at which an up-to-date receiver gets new events.
	roundEvery = 100 * time.Millisecond
	// stoppedEvery is the interval at which the backlog of a stopped receiver is reported.
	stoppedEvery = time.Minute
	// batchMost is the maximum number of events in one message.
	batchMost = 100
	// refusedMost is the number of consecutive individually refused events after which the receiver itself
	// counts as faulty, and no event is skipped.
	refusedMost = 3
	// pauseMin and pauseMax bound the delay between attempts, which doubles with each failure.
	pauseMin = time.Second
	pauseMax = 5 * time.Minute
	// limitedMax is the time after which a rate limit that lets no message through counts as a failure.
	limitedMax = 5 * time.Minute
	// quick is the response time below which the batch size of a receiver grows.
	quick = sendMax / 4
)

// stream delivers events to one receiver, in its own goroutine.
type stream struct {
	opt    *Options
	spec   receiverSpec
	cancel context.CancelFunc
	ended  chan struct{}

	mu      sync.Mutex
	at      receiver.Receiver // the receiver's progress
	changed bool              // at has changed since the last note
	hurry   bool              // a failure has begun or ended, which is noted at once

	// Only the stream's goroutine uses the following fields.
	queue  *queue
	client Client
	size   int // current batch size
	// pauses counts the pauses since the receiver last accepted a message. limited is the time since
	// which it has answered only with its rate limit, or zero.
	pauses  int
	limited time.Time
}

// begin starts a stream that delivers the events after the position in at.
func (n *Notifier) begin(ctx context.Context, w receiverSpec, at receiver.Receiver) *stream {
	ctx, cancel := context.WithCancel(ctx)
	s := &stream{opt: &n.opt, spec: w, cancel: cancel, ended: make(chan struct{}), at: at, size: batchMost}
	s.queue = newQueue(s.opt, &s.spec.config, &at)
	go func() {
		defer close(s.ended)
		s.run(ctx)
	}()
	return s
}

// end stops the stream and waits for its goroutine.
func (s *stream) end() {
	s.cancel()
	<-s.ended
	s.opt.Observer.EventsBehind(s.spec.config.Name, 0, true)
}

// progress returns the receiver's progress, and whether it has to be noted.
func (s *stream) progress() (receiver.Receiver, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.at, s.changed
}

func (s *stream) urgent() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hurry
}

// noted records that at has been committed to the log.
func (s *stream) noted(at receiver.Receiver) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at.Why == s.at.Why && at.Stopped == s.at.Stopped {
		s.hurry = false
		s.changed = at.Place != s.at.Place || at.Dropped != s.at.Dropped
	}
}

// run delivers events until ctx ends.
func (s *stream) run(ctx context.Context) {
	defer func() {
		if s.client != nil {
			s.client.Close()
		}
	}()
	for {
		pause, asked := roundEvery, time.Duration(0)
		err := s.queue.fill(ctx)
		at, _ := s.progress()
		if !at.Stopped {
			err = cmp.Or(s.deliver(ctx), err) // Alarms do not need the journal.
		}
		switch {
		case ctx.Err() != nil:
			return
		case at.Stopped: // The receiver wants no more events, so only report its backlog.
			pause = stoppedEvery
		case err != nil:
			pause, asked = s.backOff(), s.failed(err)
		default:
			s.pauses = 0
			s.recovered()
		}
		if !s.wait(ctx, asked, pause) {
			return
		}
	}
}

func (s *stream) reportBacklog() {
	s.opt.Observer.EventsBehind(s.spec.config.Name, s.queue.waiting(time.Now()), false)
}

// backOff returns the next delay for a receiver that accepts no message.
func (s *stream) backOff() time.Duration {
	s.pauses++
	return min(pauseMin<<min(s.pauses-1, 10), pauseMax)
}

// wait waits for the delay that the receiver has asked for, and then until pause is over or there is a new
// alarm. It returns false if ctx has ended.
func (s *stream) wait(ctx context.Context, asked, pause time.Duration) bool {
	for began, most := time.Now(), max(asked, pause); ; {
		waited := time.Since(began)
		if waited >= most || waited >= asked && s.queue.alarm(0) {
			return ctx.Err() == nil
		}
		s.reportBacklog()
		if !wallclock.Sleep(ctx, min(most-waited, alarmEvery)) {
			return false
		}
	}
}

// awaitLimit waits until the rate limit of a receiver allows the next message. It returns false if the limit
// counts as a failure, or ctx has ended.
func (s *stream) awaitLimit(ctx context.Context, t *Trouble) bool {
	if s.limited.IsZero() {
		s.limited = time.Now()
	}
	if time.Since(s.limited) > limitedMax {
		return false
	}
	pause := max(t.After, roundEvery)
	if t.After == 0 {
		pause = s.backOff()
	}
	return s.wait(ctx, pause, 0)
}

// deliver sends the queued events. If the receiver refuses a message because of one event, the others are
// sent without it, and the refused event is skipped once the receiver has accepted a later one. If it accepts
// none, the event is not the cause. After a timeout, of the receiver or of a proxy, the batch is halved,
// because the same message would otherwise fail forever. A rate limit only delays the message.
func (s *stream) deliver(ctx context.Context) error {
	if s.client == nil {
		client, err := s.opt.Connect(&s.spec.config, s.spec.key)
		if err != nil {
			return err
		}
		s.client = client
	}
	refused, bad := 0, 0 // refused items at the head of the queue, and the events in them
	var last error
	for s.queue.alarm(0); refused < len(s.queue.items); s.queue.alarm(refused) {
		events, n := s.batch(s.queue.items[refused:])
		if len(events) == 0 && refused > 0 { // No later event can show whether the receiver is at fault.
			break
		}
		var err error
		began := time.Now()
		if len(events) > 0 {
			s.reportBacklog()
			err = s.client.Send(ctx, events)
		}
		t, _ := errors.AsType[*Trouble](err)
		if t == nil || !t.Limited {
			s.limited = time.Time{}
		}
		switch {
		case err == nil:
			s.told(refused, n, bad, len(events))
			refused, bad, last = 0, 0, nil
			if len(events) > 0 && events[0].GetAlarm() == nil { // Alarms say nothing about the events behind them.
				s.pauses = 0
				s.recovered()
			}
			if time.Since(began) < quick {
				s.size = min(2*s.size, batchMost)
			}
		case t != nil && t.Limited:
			if !s.awaitLimit(ctx, t) {
				return err
			}
			_ = s.queue.fill(ctx) // The message can take more events now. run reports a lasting error.
		case t == nil || !t.Refused:
			s.size = max(1, len(events)/2)
			return err
		case len(events) > 1:
			s.size = cmp.Or(t.fitting, len(events)/2)
		default:
			refused, bad, last = refused+n, bad+1, err
			if bad == refusedMost {
				return err
			}
		}
	}
	return last
}

// batch returns the events for the next message, and the number of items that they cover. Alarms have their
// own messages, so that no other event makes them slow or refused.
func (s *stream) batch(items []item) (events []*adminv1.Event, n int) {
	for n < len(items) && (items[n].event == nil || len(events) < s.size) {
		if items[n].event != nil && len(events) > 0 && items[n].isAlarm() != (events[0].GetAlarm() != nil) {
			break
		}
		if items[n].event != nil {
			events = append(events, items[n].event)
		}
		n++
	}
	return events, n
}

// told records the delivery of n items, and skips the refused items before them, which contain bad events.
func (s *stream) told(refused, n, bad, events int) {
	name := s.spec.config.Name
	s.mu.Lock()
	lost := 0
	for i := range s.queue.items[:refused+n] {
		one := &s.queue.items[i]
		one.after(&s.at)
		if one.lost {
			lost++
		}
	}
	s.at.Dropped += uint64(bad + lost)
	s.changed = true
	s.mu.Unlock()
	for _, i := range s.queue.items[:refused] {
		if i.event != nil {
			s.opt.Log.Warn("an event was skipped, because its receiver refuses it but accepts other events",
				"receiver", name,
				"event", i.event.GetText(), "id", i.event.GetId(), "remedy", "read the log of the receiver")
		}
	}
	if lost > 0 {
		s.opt.Log.Warn("events for a receiver are missing: no reachable node has them in its history",
			"receiver", name, "remedy", "make the receiver read the lists again, and increase history.size")
	}
	s.queue.items = s.queue.items[refused+n:]
	s.opt.Observer.EventsTold(name, Told, events)
	s.opt.Observer.EventsTold(name, Refused, bad)
	s.opt.Observer.EventsTold(name, Lost, lost)
}

// recovered records that the receiver accepts events.
func (s *stream) recovered() {
	s.mu.Lock()
	over := s.at.Why != ""
	if over {
		s.at.Why, s.at.Since, s.changed, s.hurry = "", 0, true, true
	}
	s.mu.Unlock()
	if over {
		s.opt.Log.Info("a receiver accepts events again", "receiver", s.spec.config.Name)
	}
}

// failed records why the receiver does not accept events, and returns the delay that it requested.
func (s *stream) failed(err error) time.Duration {
	var t *Trouble
	if !errors.As(err, &t) {
		t = &Trouble{Text: err.Error()}
	}
	s.opt.Observer.EventsTold(s.spec.config.Name, Failed, 1)
	var now lease.Instant
	s.opt.Reader.Read(func(v storage.View) { now = v.Clock() })
	s.mu.Lock()
	begins, differs := s.at.Why == "", s.at.Why != t.Text
	if begins {
		s.at.Since = now
	}
	s.at.Why, s.at.Stopped = t.Text, t.Gone
	s.changed, s.hurry = s.changed || differs, s.hurry || begins || t.Gone
	s.mu.Unlock()
	switch name := s.spec.config.Name; {
	case t.Gone:
		s.opt.Log.Warn("a receiver wants no more events, so delivery has stopped", "receiver", name,
			"error", t.Text, "remedy", "when the receiver accepts events again, run dhcpctl receiver resume "+name)
	case begins:
		s.opt.Log.Warn("cannot deliver events to a receiver", "receiver", name, "error", t.Text,
			"remedy", "dhcpctl receiver test "+name)
	}
	return t.After
}

// waiting returns the age of the oldest queued event.
func (q *queue) waiting(now time.Time) (age time.Duration) {
	for i := range q.items {
		if one := &q.items[i]; one.event != nil {
			if age = max(age, now.Sub(one.event.GetTime().AsTime())); !one.isAlarm() {
				break
			}
		}
	}
	return age
}
