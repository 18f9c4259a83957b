// Package notify sends events to the configured receivers, as webhooks and syslog messages. It runs on the
// leader, except for the alarm about a lost quorum.
//
// Each receiver has a goroutine and a queue of undelivered events in log order, which alarms overtake
// (queue.go). It gets the next events after it has confirmed the previous ones (stream.go). Its progress is
// noted in the log every few seconds, so a new leader continues from there and may repeat a few events
// (design/history.md#webhooks-and-syslog).
//
//	notify.go  the set of receivers, and the notes of their progress
//	queue.go   the undelivered events of one receiver
//	alarm.go   the events for alarms
//	deputy.go  the alarm about a lost quorum, which no leader can send
//	stream.go  delivery, retries and refusals
//	client.go  connections; webhook.go, syslog.go: the two protocols
//	chat.go    the bodies of webhooks for chats
//
// Alarms are not in the journal, so they overtake the other events, in their own messages. Otherwise the
// thousands of lease events after an outage would delay the alarm about that outage.
//
// Without a quorum there is no leader, so one node, the deputy, sends the beginning and the end of the alarm
// about the lost quorum. It sends nothing else, because it cannot note its progress.
//
// The response 429 only delays a message. Smaller messages would waste the receiver's quota, and a longer
// pause would leave it unused.
//
// Chats get a format that the operator selects. Falling back to plain text after a refusal could silently
// deprive an IPAM of its data.
//
// This package is a shell.
package notify

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/receiver"
)

const (
	// lookEvery is the interval at which the streams are compared with the configuration.
	lookEvery = 250 * time.Millisecond
	// noteEvery is the interval at which the progress of the receivers is noted in the log.
	noteEvery = 5 * time.Second
	// noteMax is the timeout of a note, and lastMax the timeout of the final note when this node stops
	// leading.
	noteMax = 10 * time.Second
	lastMax = time.Second
)

// Reader gives access to the replicated state for the duration of a call.
type Reader interface{ Read(f func(storage.View)) }

// Proposer commits commands to the log.
type Proposer interface {
	Propose(ctx context.Context, c storage.Command) (storage.Result, error)
}

// EventSource converts events of the log into messages of the admin API.
type EventSource interface {
	// Describe converts one event of the log.
	Describe(e *history.Entry) *adminv1.Event
	// Expired returns events for the leases that expired after the given instant and up to until. All log
	// entries up to index happened before until.
	Expired(ctx context.Context, after lease.Instant) (all []*adminv1.Event, until lease.Instant, index uint64)
	// Alarms returns the texts of the current alarms by subject. The caller must not modify the map.
	Alarms() map[string]string
	// Alarm returns all fields of the active alarm with the subject, or nil. The caller owns the result.
	Alarm(subject string) *adminv1.Alarm
}

// Observer receives the metrics of a Notifier.
type Observer interface {
	// EventsTold counts delivered events (result told), failed attempts (failed), or events that the receiver
	// will never get (refused, lost).
	EventsTold(receiver, result string, count int)
	// EventsBehind reports the age of a receiver's oldest undelivered event. gone is true if the receiver has
	// been removed or another node serves it.
	EventsBehind(receiver string, behind time.Duration, gone bool)
}

// The results that an Observer counts.
const (
	Told    = "told"
	Failed  = "failed"
	Refused = "refused"
	Lost    = "lost"
)

// Options are the dependencies of a Notifier. Log may be nil.
type Options struct {
	Leads    func() bool // whether this node leads the cluster
	Reader   Reader
	Proposer Proposer
	// Follow returns a function that reads the journal after a position. Each call returns some records, or
	// none at the end. A gap stands for records that no node has.
	Follow   func(after history.Position) (next func() ([]history.Record, error))
	Events   EventSource
	Observer Observer
	// Connect returns the Client for a receiver, as NewClient does.
	Connect func(*config.Receiver, *receiver.Key) (Client, error)
	Log     *slog.Logger
}

// Notifier sends events to receivers while its node leads. Run owns its goroutines.
type Notifier struct{ opt Options }

// New returns a Notifier, which does nothing until Run is called.
func New(o Options) *Notifier {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Notifier{o}
}

// Run delivers events until ctx ends. It stays idle while no receiver is configured.
func (n *Notifier) Run(ctx context.Context) error {
	var deliveries sync.WaitGroup
	defer deliveries.Wait()
	for {
		switch {
		case len(n.wanted()) == 0:
		case n.opt.Leads():
			n.lead(ctx)
		default:
			if a := n.lostQuorum(); a != nil {
				n.deputise(ctx, a, &deliveries)
			}
		}
		if !wallclock.Wait(ctx, lookEvery) {
			return nil
		}
	}
}

// receiverSpec is the configuration and key of a receiver. A change in either restarts its stream.
type receiverSpec struct {
	config config.Receiver
	key    *receiver.Key
}

// wanted returns the configured receivers by name.
func (n *Notifier) wanted() map[string]receiverSpec {
	var out map[string]receiverSpec
	n.opt.Reader.Read(func(v storage.View) {
		if v.Config() == nil || len(v.Config().Config.Receivers) == 0 {
			return
		}
		out = make(map[string]receiverSpec)
		for _, r := range v.Config().Config.Receivers {
			w := receiverSpec{config: r}
			if k, ok := v.ReceiverKey(r.Name); ok {
				w.key = &k
			}
			out[r.Name] = w
		}
	})
	return out
}

// noted returns the receivers' state as noted in the log, by name.
func (n *Notifier) noted() map[string]receiver.Receiver {
	out := make(map[string]receiver.Receiver)
	n.opt.Reader.Read(func(v storage.View) {
		for _, r := range v.Receivers() {
			out[r.Name] = r
		}
	})
	return out
}

// lead delivers events until another node leads or no receiver is left.
func (n *Notifier) lead(ctx context.Context) {
	streams := make(map[string]*stream)
	defer func() {
		for _, s := range streams {
			s.end()
		}
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastMax)
		defer cancel()
		n.note(last, streams) // Otherwise the next leader repeats the last few seconds.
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

// follow starts, restarts and stops streams so that each configured receiver has exactly one.
func (n *Notifier) follow(ctx context.Context, streams map[string]*stream, wanted map[string]receiverSpec) {
	noted := n.noted()
	for name, s := range streams {
		w, still := wanted[name]
		switch at, _ := s.progress(); {
		case !still:
			s.end()
			delete(streams, name)
		case !reflect.DeepEqual(w, s.spec), at.Stopped && !noted[name].Stopped && !s.urgent():
			s.end()
			at, _ = s.progress()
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

// note commits the progress of all receivers whose state has changed since the last note.
func (n *Notifier) note(ctx context.Context, streams map[string]*stream) {
	var c storage.NoteReceivers
	for _, s := range streams {
		if at, changed := s.progress(); changed {
			c.Receivers = append(c.Receivers, at)
		}
	}
	if len(c.Receivers) == 0 {
		return
	}
	r, err := n.opt.Proposer.Propose(ctx, c)
	if err != nil || r.Refusal != storage.Granted {
		return // The next round retries.
	}
	for _, at := range c.Receivers {
		streams[at.Name].noted(at)
	}
}
