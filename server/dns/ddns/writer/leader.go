package writer

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"port67/internal/wallclock"
	"port67/server/dns/ddns/ddnsclient"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/reservation"
)

const (
	roundEvery = 50 * time.Millisecond
	// readMost is the maximum number of changes that are checked in one step.
	readMost = 200
)

// leader holds the state of a Writer for one term. Its fields belong to one goroutine.
type leader struct {
	*Writer
	term    uint64
	queues  map[string]*queue
	busy    map[netip.Addr]bool // addresses in a running batch; they are checked again afterwards
	next    uint64              // the number of the next change
	scan    scan
	book    *reservation.Book // a copy of the reservations outside the configuration, as last checked
	ended   chan *batch
	running sync.WaitGroup
}

// lead writes names until another node leads, or nothing is left to write.
func (w *Writer) lead(ctx context.Context) {
	r, err := w.propose(ctx, storage.LeadZones{Node: w.opt.Node})
	if err != nil || r.Refusal != storage.Granted {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	l := &leader{
		Writer: w, term: r.Revision, queues: make(map[string]*queue), busy: make(map[netip.Addr]bool),
		ended: make(chan *batch),
	}
	l.next = w.opt.Changes.Follow()
	defer w.opt.Changes.Unfollow()
	defer func() {
		cancel()
		go func() { l.running.Wait(); close(l.ended) }()
		for range l.ended { // What was written is in the log; the next leader finds the rest.
		}
		for name := range l.queues {
			l.reportWaiting(name, 0)
		}
	}()
	if !l.awaitFormer(ctx) {
		return
	}
	tick := time.NewTimer(0)
	defer tick.Stop()
	for l.opt.Leads() && l.hasZones() {
		l.start(ctx)
		select {
		case <-ctx.Done():
			return
		case b := <-l.ended:
			if !l.finishBatch(b) {
				return
			}
		case <-l.opt.Changes.Grown(l.next):
			l.follow()
		case <-tick.C:
			tick.Reset(l.search())
		}
	}
}

// search continues the scan if the queues have room, and returns the time until the next call.
func (l *leader) search() time.Duration {
	l.followReservations()
	if l.room() {
		var found []netip.Addr
		l.opt.Reader.Read(func(v storage.View) { found = l.scan.next(v, time.Now()) })
		l.look(found)
	}
	if l.scan.phase == idle {
		return lookEvery
	}
	return roundEvery
}

// awaitFormer waits until the previous leader cannot send any more updates. It does not wait if no record has
// been noted.
func (l *leader) awaitFormer(ctx context.Context) bool {
	noted := false
	l.opt.Reader.Read(func(v storage.View) { noted = len(v.ZoneRecords(netip.Addr{}, 1)) > 0 })
	return !noted || wallclock.Sleep(ctx, ddnsclient.SentMax)
}

// follow checks the addresses whose leases have changed.
func (l *leader) follow() {
	changed, next, ok := l.opt.Changes.After(nil, l.next, readMost)
	l.next = next
	if !ok {
		l.opt.Changes.Unfollow()
		l.next = l.opt.Changes.Follow()
		l.scan.restart()
	}
	l.opt.Reader.Read(func(v storage.View) {
		for _, a := range slices.Clone(changed) {
			changed = append(changed, names.Related(v, a)...)
		}
	})
	l.look(changed)
}

// followReservations checks the addresses that are affected by changed reservations outside the
// configuration. The first call checks none, because a term begins with a full scan.
func (l *leader) followReservations() {
	before := l.book
	l.opt.Reader.Read(func(v storage.View) {
		if now := v.Reservations(); before == nil || before.Revision != now.Revision {
			l.book = now.Copy()
		}
	})
	if before == nil || before == l.book {
		return
	}
	for part := range slices.Chunk(reservation.Differences(before, l.book), readMost) {
		var affected []netip.Addr
		readEach(l.opt.Reader, part, func(v storage.View, r reservation.Record) {
			affected = append(affected, names.AffectedBy(v, &r)...)
		})
		l.look(affected)
	}
}

// look adds each address to the queues of the zones that need an update for it.
func (l *leader) look(addrs []netip.Addr) {
	readEach(l.opt.Reader, addrs, func(v storage.View, a netip.Addr) {
		if l.busy[a] {
			return
		}
		for _, p := range l.pending(v, a) {
			l.queue(p.zone()).add(a)
		}
	})
}

// readEach calls f for each item, and locks the state for one item at a time. Resolving a name takes long if
// many clients share the name, and commits wait for the lock.
func readEach[T any](r Reader, items []T, f func(storage.View, T)) {
	for _, item := range items {
		r.Read(func(v storage.View) { f(v, item) })
	}
}

func (l *leader) queue(zone string) *queue {
	q := l.queues[zone]
	if q == nil {
		q = newQueue()
		l.queues[zone] = q
	}
	return q
}

// room reports whether the queues of all working zones have room.
func (l *leader) room() bool {
	for _, q := range l.queues {
		if q.failures == 0 && len(q.waiting) > queueMost/2 {
			return false
		}
	}
	return true
}

// start starts a batch for each zone that has none running.
func (l *leader) start(ctx context.Context) {
	for name, q := range l.queues {
		l.reportWaiting(name, len(q.waiting)+q.running)
		if !q.due(time.Now()) {
			continue
		}
		addrs := q.take(l.busy)
		if len(addrs) == 0 {
			continue
		}
		for _, a := range addrs {
			l.busy[a] = true
		}
		q.running = len(addrs)
		b := &batch{Writer: l.Writer, term: l.term, zone: name, addrs: addrs, server: q.server}
		l.running.Go(func() {
			b.run(ctx)
			l.ended <- b
		})
	}
}

// reportWaiting reports the number of names that are waiting for a zone.
func (l *leader) reportWaiting(zone string, count int) {
	if zone != "" { // The queue without a zone needs no updates.
		l.opt.Observer.NamesWaiting(zone, count)
	}
}

// finishBatch processes a finished batch. It returns false if another node leads.
func (l *leader) finishBatch(b *batch) bool {
	q := l.queues[b.zone]
	q.running, q.server, q.doubtful = 0, b.server, is(b.err, ddnsclient.ServerFailure)
	for _, a := range b.addrs {
		delete(l.busy, a)
	}
	switch {
	case errors.Is(b.err, errDeposed):
		return false
	case b.err != nil && !errors.Is(b.err, ddnsclient.ErrLate):
		q.failed(time.Now())
	default:
		q.succeeded()
	}
	if q.missed && len(q.waiting) == 0 {
		q.missed = false
		l.scan.restart()
	}
	again := b.addrs
	readEach(l.opt.Reader, b.works, func(v storage.View, w *work) {
		if w.course.Done() && w.forward() {
			again = append(again, related(v, w.change.Name)...)
		}
	})
	arrived := q.arrived
	l.look(again)
	q.arrived = arrived
	return true
}
