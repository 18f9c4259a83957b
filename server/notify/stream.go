package notify

import (
	"context"
	"errors"
	"sync"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/receiver"
)

const (
	// roundEvery is how often a receiver that knows everything is told what is new.
	roundEvery = 100 * time.Millisecond
	// stoppedEvery is how often it is told for how long the events of a receiver wait that wants none.
	stoppedEvery = time.Minute
	// batchMost is how many events are sent together at most.
	batchMost = 100
	// refusedMost is how many single events in a row a receiver may refuse before that is taken for a trouble of
	// the receiver, and nothing is left out.
	refusedMost = 3
	// pauseMin and pauseMax are between two attempts: the pause doubles with each that fails.
	pauseMin = time.Second
	pauseMax = 5 * time.Minute
	// quick is within which time a receiver that may get more events together takes those that it gets.
	quick = sendMax / 4
)

// stream tells one receiver what happens, in a goroutine of its own.
type stream struct {
	opt    *Options
	wish   wish
	cancel context.CancelFunc
	ended  chan struct{}

	mu      sync.Mutex
	at      receiver.Receiver // what it was told
	changed bool              // since the last note
	hurry   bool              // a trouble has begun or ended: that is noted at once

	// What follows is of the goroutine alone.
	queue  *queue
	client Client
	size   int // how many events are sent together
}

// begin starts to tell a receiver what happened after a place.
func (n *Notifier) begin(ctx context.Context, w wish, at receiver.Receiver) *stream {
	ctx, cancel := context.WithCancel(ctx)
	s := &stream{opt: &n.opt, wish: w, cancel: cancel, ended: make(chan struct{}), at: at, size: batchMost}
	s.queue = newQueue(s.opt, &s.wish.config, &at)
	go func() {
		defer close(s.ended)
		s.run(ctx)
	}()
	return s
}

// end ends the stream, and returns when nothing is sent any more.
func (s *stream) end() {
	s.cancel()
	<-s.ended
	s.opt.Observer.EventsBehind(s.wish.config.Name, 0, true)
}

// standing returns what the receiver was told, and whether that is to be noted.
func (s *stream) standing() (receiver.Receiver, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.at, s.changed
}

func (s *stream) urgent() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hurry
}

// noted says that at stands in the log.
func (s *stream) noted(at receiver.Receiver) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at.Why == s.at.Why && at.Stopped == s.at.Stopped {
		s.hurry = false
		s.changed = at.Place != s.at.Place || at.Dropped != s.at.Dropped
	}
}

// run tells the receiver what happens until ctx ends.
func (s *stream) run(ctx context.Context) {
	defer func() {
		if s.client != nil {
			s.client.Close()
		}
	}()
	for failures := 0; ; {
		pause := roundEvery
		err := s.queue.fill(ctx)
		at, _ := s.standing()
		if err == nil && !at.Stopped {
			err = s.deliver(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return
		case at.Stopped: // It wants no more. Only how long its events wait is still told.
			pause = stoppedEvery
		case err != nil:
			pause = max(min(pauseMin<<min(failures, 10), pauseMax), s.failed(err))
			failures++
		default:
			failures = 0
			s.recovered()
		}
		s.opt.Observer.EventsBehind(s.wish.config.Name, s.queue.waiting(time.Now()), false)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// deliver sends what is in the queue. A receiver may refuse a message because of one event in it. Then the
// others go without, and that one is left out as soon as the receiver has taken a later one. If it takes
// none, the reason is not the event. One that is too slow for a message, or behind a proxy that does not
// wait, gets fewer events together: it would be sent the same ones for ever.
func (s *stream) deliver(ctx context.Context) error {
	if s.client == nil {
		client, err := s.opt.Connect(&s.wish.config, s.wish.key)
		if err != nil {
			return err
		}
		s.client = client
	}
	refused, bad := 0, 0 // how many items at the head were refused, and how many events are in them
	var last error
	for refused < len(s.queue.items) {
		events, n := s.batch(s.queue.items[refused:])
		if len(events) == 0 && refused > 0 { // Nothing was taken that says who is to blame.
			break
		}
		var err error
		began := time.Now()
		if len(events) > 0 {
			err = s.client.Send(ctx, events)
		}
		var t *Trouble
		switch {
		case err == nil:
			s.told(refused, n, bad, len(events))
			refused, bad = 0, 0
			if time.Since(began) < quick {
				s.size = min(2*s.size, batchMost)
			}
		case !errors.As(err, &t) || !t.Refused:
			s.size = max(1, len(events)/2)
			return err
		case len(events) > 1:
			s.size = len(events) / 2
		default:
			refused, bad, last = refused+n, bad+1, err
			if bad == refusedMost {
				return err
			}
		}
	}
	return last
}

// batch returns the events that are sent next, and how many items that is.
func (s *stream) batch(items []item) (events []*adminv1.Event, n int) {
	for n < len(items) && (items[n].event == nil || len(events) < s.size) {
		if items[n].event != nil {
			events = append(events, items[n].event)
		}
		n++
	}
	return events, n
}

// told notes that the receiver has the events in n items, and that it does not get the bad ones in those that
// it has refused before them.
func (s *stream) told(refused, n, bad, events int) {
	name := s.wish.config.Name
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

// recovered notes that the receiver has taken everything.
func (s *stream) recovered() {
	s.mu.Lock()
	over := s.at.Why != ""
	if over {
		s.at.Why, s.at.Since, s.changed, s.hurry = "", 0, true, true
	}
	s.mu.Unlock()
	if over {
		s.opt.Log.Info("a receiver accepts events again", "receiver", s.wish.config.Name)
	}
}

// failed notes why the receiver does not take events, and returns how long it wants to be left alone.
func (s *stream) failed(err error) time.Duration {
	var t *Trouble
	if !errors.As(err, &t) {
		t = &Trouble{Text: err.Error()}
	}
	s.opt.Observer.EventsTold(s.wish.config.Name, Failed, 1)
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
	if begins || t.Gone {
		s.opt.Log.Warn("cannot deliver events to a receiver", "receiver", s.wish.config.Name, "error", t.Text,
			"remedy", "dhcpctl receiver test "+s.wish.config.Name)
	}
	return t.After
}

// waiting returns for how long the oldest event has been waiting.
func (q *queue) waiting(now time.Time) time.Duration {
	for i := range q.items {
		if e := q.items[i].event; e != nil {
			return max(0, now.Sub(e.GetTime().AsTime()))
		}
	}
	return 0
}
