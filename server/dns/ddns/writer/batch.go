package writer

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"time"

	"port67/server/dns/ddns"
	"port67/server/dns/ddns/ddnsclient"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

// errDeposed means that another node has become the leader, so this node must stop writing.
var errDeposed = errors.New("another node has taken over the DNS updates")

// refusedMost is the number of individually refused names after which the refusal is attributed to the whole
// zone.
const refusedMost = 3

// doubtMost is the number of failing names up to which SERVFAIL may be caused by the names instead of the
// zone.
const doubtMost = 8

// batch is a group of names in one zone that are written together, with the result.
type batch struct {
	*Writer
	term  uint64
	zone  string // empty if the records only have to be noted in the log
	addrs []netip.Addr
	// server is the index of the server to try first. After run, it is the index of the last server tried.
	server int

	config  *config.Zone
	key     *zone.Key
	trouble zone.Trouble // the zone's trouble as noted in the log
	works   []*work
	taken   int   // number of updates that the server has accepted
	denied  int   // number of names that the server has refused individually
	changed bool  // the server has applied an update
	failure error // the server's last SERVFAIL for a single name
	err     error // why the batch ended early; a client.Trouble if the zone is the cause
}

// run executes b: a note in the log, the updates, and another note. Unfinished work is found again when the
// addresses are checked afterwards.
func (b *batch) run(ctx context.Context) {
	b.read()
	switch {
	case len(b.works) == 0:
		return
	case b.config == nil:
		b.err = b.note(ctx, (*work).markUnmanaged, nil)
		return
	case b.config.Key != "" && b.key == nil:
		b.err = ddnsclient.NoKey(b.config)
	}
	if b.err == nil {
		b.err = b.tryServers(ctx)
	}
	b.finish(ctx)
}

// tryServers writes the names to the first server that accepts them. If none does, it returns the trouble of
// the first server, which is usually the primary.
func (b *batch) tryServers(ctx context.Context) error {
	var first error
	for range b.config.Servers {
		err := b.write(ctx)
		var t *ddnsclient.Trouble
		if !errors.As(err, &t) {
			return err
		}
		b.opt.Observer.NamesWritten(b.zone, t.Result, 1)
		b.server++
		first = cmp.Or(first, err)
	}
	return first
}

// read determines the work for the zone. If two clients want the same name, only the first is included in
// this batch.
func (b *batch) read() {
	seen := make(map[string]bool)
	readEach(b.opt.Reader, b.addrs, func(v storage.View, a netip.Addr) {
		for _, n := range b.pending(v, a) {
			w := &work{pendingChange: n, course: ddns.Begin(n.change)}
			if n.zone() != b.zone || w.forward() && seen[n.change.Name] {
				continue
			}
			if w.forward() {
				seen[n.change.Name] = true
			}
			b.config = n.change.Zone
			b.works = append(b.works, w)
		}
	})
	if b.config != nil {
		b.opt.Reader.Read(b.readZone)
	}
}

// readZone reads the key of the zone, and its last trouble.
func (b *batch) readZone(v storage.View) {
	if k, ok := v.ZoneKey(b.config.Key); ok {
		b.key = &k
	}
	for _, t := range v.ZoneTroubles() {
		if t.Zone == b.zone {
			b.trouble = t
		}
	}
}

// write advances all names as far as one server allows.
func (b *batch) write(ctx context.Context) error {
	b.denied, b.changed, b.failure = 0, false, nil
	for _, w := range b.works {
		w.denied = false
	}
	to := ddnsclient.Target{Server: b.config.Servers[b.server%len(b.config.Servers)], Zone: b.zone, Key: b.key}
	// Query whether a name is free before noting it, because the cluster treats noted names as its own.
	if err := b.ask(ctx, to); err != nil {
		return err
	}
	to.Noted = time.Now()
	if err := b.note(ctx, (*work).markStarted, nil); err != nil {
		return err
	}
	for {
		var open []*work
		for _, w := range b.works {
			if !w.course.Done() && !w.denied {
				open = append(open, w)
			}
		}
		if len(open) == 0 && b.changed {
			return nil
		} else if len(open) == 0 {
			return b.failure
		}
		if err := b.advance(ctx, to, open); err != nil {
			return err
		}
		if err := b.ask(ctx, to); err != nil {
			return err
		}
	}
}

// ask sends the queries for all names whose next step is a query.
func (b *batch) ask(ctx context.Context, to ddnsclient.Target) error {
	for _, w := range b.works {
		if types := w.course.Questions(); len(types) > 0 && !w.denied {
			answer, err := b.opt.Updater.Query(ctx, to, w.change.Name, types)
			if err == nil {
				w.course = w.course.After(answer)
			} else if is(err, ddnsclient.ServerFailure) {
				err = b.setAside(w, err)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// advance sends the next updates of all names in one message, which the server applies atomically. If the
// message is too long or fails, advance splits it in halves recursively, which isolates the names that fail.
func (b *batch) advance(ctx context.Context, to ddnsclient.Target, all []*work) error {
	var m ddns.Message
	for _, w := range all {
		m.Join(w.course.Update())
	}
	if len(all) > 1 && !m.Fits() {
		return b.halve(ctx, to, all)
	}
	code, err := b.opt.Updater.Update(ctx, to, m)
	refused, failed := is(err, ddnsclient.Refused), is(err, ddnsclient.ServerFailure)
	switch {
	case err != nil && !refused && !failed:
		return err
	case len(all) > 1 && (err != nil || code != ddns.NoError):
		return b.halve(ctx, to, all)
	case failed:
		return b.setAside(all[0], err)
	case refused:
		if b.denied++; b.denied == 1 && b.taken == 0 {
			b.probe(ctx, to)
		}
		if b.taken == 0 && (b.denied >= refusedMost || b.denied == len(b.works)) {
			return err
		}
		all[0].denied = true
		return nil
	}
	b.taken += len(all)
	b.changed = b.changed || code == ddns.NoError
	for _, w := range all {
		w.course = w.course.After(ddns.Answer{Code: code})
	}
	return nil
}

func (b *batch) halve(ctx context.Context, to ddnsclient.Target, all []*work) error {
	if err := b.advance(ctx, to, all[:len(all)/2]); err != nil {
		return err
	}
	return b.advance(ctx, to, all[len(all)/2:])
}

// is reports whether err is a client.Trouble with the given result.
func is(err error, result string) bool {
	var t *ddnsclient.Trouble
	return errors.As(err, &t) && t.Result == result
}

// setAside continues the batch without w, for which the server has answered SERVFAIL. It returns err if too
// many names have failed. Only an applied update proves that the zone works. A probe does not, because a
// server that cannot write its files still accepts an update that changes nothing.
func (b *batch) setAside(w *work, err error) error {
	w.denied, b.failure = true, err
	if b.denied++; !b.changed && b.denied > doubtMost {
		return err
	}
	return nil
}

// probe tests whether the server accepts any update. If it does, a refusal concerns only the name.
func (b *batch) probe(ctx context.Context, to ddnsclient.Target) {
	if _, err := b.opt.Updater.Update(ctx, to, ddns.Probe(b.config)); err == nil {
		b.taken++
	}
}

// finish notes the result for each name, and the zone's trouble if there is one.
func (b *batch) finish(ctx context.Context) {
	var clock lease.Instant
	b.opt.Reader.Read(func(v storage.View) { clock = v.Clock() })
	ended, denied := 0, ""
	for _, w := range b.works {
		if w.close(b.err == nil); w.course.Done() || w.refused != 0 {
			ended++
		}
		if w.refused == zone.Denied && denied == "" {
			denied = w.change.Name
		}
		if w.refused == zone.Denied && !w.forward() {
			b.deniedPTR.Store(w.change.Addr, clock)
		} else if !w.forward() {
			b.deniedPTR.Delete(w.change.Addr)
		}
	}
	if troubles := b.troubles(clock); ended+len(troubles) > 0 {
		if err := b.note(ctx, func(w *work, r *zone.Record) { w.ended(r, clock) }, troubles); err != nil {
			b.err = err
		}
	}
	if denied != "" {
		b.opt.Log.Warn("a DNS server refuses a name, but accepts other updates", "zone", b.zone, "name", denied,
			"remedy", "dhcpctl name list --troubled shows the refused names and what to do")
	}
	if ended > 0 {
		b.opt.Observer.NamesWritten(b.zone, Written, ended)
	}
}

// troubles returns the zone's new trouble state, or nil if it has not changed.
func (b *batch) troubles(clock lease.Instant) []zone.Trouble {
	now := zone.Trouble{Zone: b.zone}
	if t, ok := errors.AsType[*ddnsclient.Trouble](b.err); ok {
		now.Since, now.Why = cmp.Or(b.trouble.Since, clock), t.Text
	} else if b.taken == 0 {
		return nil
	}
	if now.Why == b.trouble.Why {
		return nil
	}
	if now.Why != "" {
		b.opt.Log.Warn("cannot write names to a zone", "zone", b.zone, "error", now.Why)
	} else {
		b.opt.Log.Info("names can be written to the zone again", "zone", b.zone)
	}
	return []zone.Trouble{now}
}

// formerTroubles returns the notes that clear the troubles of the zones that are no longer configured.
func formerTroubles(v storage.View) (cleared []zone.Trouble) {
	for _, t := range v.ZoneTroubles() {
		if z, ok := v.Config().ZoneOf(t.Zone); !ok || z.Name != t.Zone {
			cleared = append(cleared, zone.Trouble{Zone: t.Zone})
		}
	}
	return cleared
}

// note commits the state of records and zones to the log. change is applied to the current record, because
// another batch may have changed its forward or reverse half in the meantime. note fails if another node
// leads.
func (b *batch) note(ctx context.Context, change func(*work, *zone.Record), troubles []zone.Trouble) error {
	b.noting.Lock()
	defer b.noting.Unlock()
	c := storage.NoteRecords{Term: b.term}
	b.opt.Reader.Read(func(v storage.View) {
		c.Troubles = append(formerTroubles(v), troubles...)
		for _, w := range b.works {
			before := w.record
			for _, r := range v.ZoneRecordsOf(w.record.Addr) {
				if r.Name == w.record.Name {
					before = r
				}
			}
			after := before
			if change(w, &after); after != before {
				c.Records = append(c.Records, after)
			}
			if !w.course.Done() && !w.denied {
				c.Records = append(c.Records, w.replaced(v)...)
			}
		}
	})
	r, err := b.propose(ctx, c)
	if err == nil && r.Refusal != storage.Granted {
		err = errDeposed
	}
	return err
}
