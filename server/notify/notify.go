// Package notify tells receivers of the configuration what happens, by webhooks and syslog. It runs on the
// node that leads.
//
// Each receiver has a goroutine and a queue: what it was not told yet, in the order of the log (queue.go).
// It gets the next events when it has confirmed those before (stream.go). How far it was told is noted in the
// log every few seconds, so that the next leader goes on from there, and may repeat a little
// (design/history.md#webhooks-and-syslog).
//
//	notify.go   which receivers there are, and the notes
//	queue.go    what comes next for one of them
//	stream.go   sending, and what comes of a refusal
//	client.go   connections; webhook.go, syslog.go: what goes over them
//
// This package is a shell.
package notify

import (
	"context"
	"log/slog"
	"reflect"
	"time"

	"port67/internal/beat"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/receiver"
)

const (
	// lookEvery is how often the receivers are compared with the configuration.
	lookEvery = 250 * time.Millisecond
	// noteEvery is how often it is noted how far they were told.
	noteEvery = 5 * time.Second
	// noteMax is how long a note may take, lastMax the last one when this node stops to lead.
	noteMax = 10 * time.Second
	lastMax = time.Second
)

// Reader lends the replicated state for the duration of a call.
type Reader interface{ Read(f func(storage.View)) }

// Proposer brings commands into the log.
type Proposer interface {
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
}

// Teller has what happens in the words of the admin API.
type Teller interface {
	// Describe translates an event of the log.
	Describe(e *history.Entry) *adminv1.Event
	// Expired returns the leases that ended after a moment, as events; up to which moment that is; and up to
	// which entry of the log everything happened before.
	Expired(ctx context.Context, after lease.Instant) (all []*adminv1.Event, until lease.Instant, index uint64)
	// Alarms returns those of now: their texts by subject. The caller does not change them.
	Alarms() map[string]string
}

// Observer counts.
type Observer interface {
	// EventsTold counts events that a receiver got (result told), or attempts that went wrong (failed), or
	// events that it will not get (refused, lost).
	EventsTold(receiver, result string, count int)
	// EventsBehind says for how long the oldest event has been waiting for a receiver; gone: there is none any
	// more, or another node tells it.
	EventsBehind(receiver string, behind time.Duration, gone bool)
}

// The results that an Observer counts.
const (
	Told    = "told"
	Failed  = "failed"
	Refused = "refused"
	Lost    = "lost"
)

// Options is what a Notifier is made of. Log may be nil.
type Options struct {
	Leads    func() bool // whether this node leads the cluster
	Reader   Reader
	Proposer Proposer
	// Follow returns a function that reads on in the journal after a position: some records at each call, none
	// at the end. Gaps are what no node knows.
	Follow   func(after history.Position) (next func() ([]history.Record, error))
	Teller   Teller
	Observer Observer
	// Connect returns what speaks with a receiver, as NewClient does.
	Connect func(*config.Receiver, *receiver.Key) (Client, error)
	Log     *slog.Logger
}

// Notifier tells receivers what happens while its node leads. Run owns its goroutines.
type Notifier struct{ opt Options }

// New returns a Notifier, which does nothing before Run.
func New(o Options) *Notifier {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Notifier{o}
}

// Run tells receivers until ctx ends. It costs nothing while none is configured.
func (n *Notifier) Run(ctx context.Context) error {
	for {
		if n.opt.Leads() && len(n.wanted()) > 0 {
			n.lead(ctx)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-beat.After(lookEvery):
		}
	}
}

// wish is a receiver as it is to be told: anything else in it needs another stream.
type wish struct {
	config config.Receiver
	key    *receiver.Key
}

// wanted returns the receivers that want events, by name.
func (n *Notifier) wanted() map[string]wish {
	var out map[string]wish
	n.opt.Reader.Read(func(v storage.View) {
		if v.Config() == nil || len(v.Config().Config.Receivers) == 0 {
			return
		}
		out = make(map[string]wish)
		for _, r := range v.Config().Config.Receivers {
			w := wish{config: r}
			if k, ok := v.ReceiverKey(r.Name); ok {
				w.key = &k
			}
			out[r.Name] = w
		}
	})
	return out
}

// noted returns what the log knows of the receivers, by name.
func (n *Notifier) noted() map[string]receiver.Receiver {
	out := make(map[string]receiver.Receiver)
	n.opt.Reader.Read(func(v storage.View) {
		for _, r := range v.Receivers() {
			out[r.Name] = r
		}
	})
	return out
}

// lead tells receivers until another node leads, or none is left.
func (n *Notifier) lead(ctx context.Context) {
	streams := make(map[string]*stream)
	defer func() {
		for _, s := range streams {
			s.end()
		}
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastMax)
		defer cancel()
		n.note(last, streams) // Without it the next leader repeats the last seconds.
	}()
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for again := time.Now().Add(noteEvery); n.opt.Leads(); {
		wanted := n.wanted()
		if len(wanted) == 0 {
			return
		}
		n.follow(ctx, streams, wanted)
		urgent := false
		for _, s := range streams {
			urgent = urgent || s.urgent()
		}
		if urgent || !time.Now().Before(again) {
			within, cancel := context.WithTimeout(ctx, noteMax)
			n.note(within, streams)
			cancel()
			again = time.Now().Add(noteEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// follow has a stream for each receiver that wants events, and none for others.
func (n *Notifier) follow(ctx context.Context, streams map[string]*stream, wanted map[string]wish) {
	noted := n.noted()
	for name, s := range streams {
		w, still := wanted[name]
		switch at, _ := s.standing(); {
		case !still:
			s.end()
			delete(streams, name)
		case !reflect.DeepEqual(w, s.wish), at.Stopped && !noted[name].Stopped && !s.urgent():
			s.end()
			at, _ = s.standing()
			at.Stopped = false
			streams[name] = n.begin(ctx, w, at)
		}
	}
	for name, w := range wanted {
		if at, known := noted[name]; streams[name] == nil && known {
			streams[name] = n.begin(ctx, w, at)
		}
	}
}

// note brings into the log how far the receivers are that were told something since the last note.
func (n *Notifier) note(ctx context.Context, streams map[string]*stream) {
	var c storage.NoteReceivers
	for _, s := range streams {
		if at, changed := s.standing(); changed {
			c.Receivers = append(c.Receivers, at)
		}
	}
	if len(c.Receivers) == 0 {
		return
	}
	r, err := n.opt.Proposer.Propose(ctx, c)
	if err != nil || r.Refusal != storage.Granted {
		return // It is tried again.
	}
	for _, at := range c.Receivers {
		streams[at.Name].noted(at)
	}
}
