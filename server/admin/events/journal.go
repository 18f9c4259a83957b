package events

import (
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/server/admin/leases"
	"port67/server/diag/lastseen"
	"port67/storage/history"
)

// pastMax is the maximum of max_past_events. A stream keeps that many events in memory.
const pastMax = 10_000

// readJournal passes the unread events to take, in parts, until it has read all events up to end. It does not
// wait for the end of the journal, because a busy cluster can add an event during every read.
func (f *subscriber) readJournal(end history.Position, take func([]history.Entry) error) error {
	for {
		list, err := f.next()
		if err != nil || len(list) == 0 {
			return err
		}
		if err := take(list); err != nil {
			return err
		}
		if err := f.keepAlive(); err != nil {
			return err
		}
		if end.Before(list[len(list)-1].Position) {
			return nil
		}
	}
}

// sendJournal sends the new events from the journal.
func (f *subscriber) sendJournal() error {
	end := f.now().Position
	err := f.readJournal(end, func(list []history.Entry) error {
		if err := f.sendEntries(f.appendWanted(nil, list)); err != nil {
			return err
		}
		f.at.Position = list[len(list)-1].Position
		return nil
	})
	if err == nil && f.at.Before(end) {
		f.at.Position = end
	}
	return err
}

// sendBeginning sends the first position and, if the caller has set a limit, the newest of the past events.
// It searches first, so that the caller does not see an empty stream during a long search.
func (f *subscriber) sendBeginning() error {
	newest, readErr := f.newestPast()
	if err := f.sendPosition(); err != nil {
		return err
	}
	if err := f.sendEntries(newest); err != nil {
		return err
	}
	return readErr
}

// newestPast returns the newest f.past of the wanted events, up to the first error.
func (f *subscriber) newestPast() (newest []history.Entry, err error) {
	if f.past == 0 {
		return nil, nil
	}
	err = f.readJournal(f.now().Position, func(list []history.Entry) error {
		newest = f.appendWanted(newest, list)
		newest = newest[max(0, len(newest)-f.past):]
		return f.stream.Context().Err()
	})
	return newest, err
}

// sendEntries sends events of the journal, and moves the caller's position to each.
func (f *subscriber) sendEntries(list []history.Entry) error {
	for i := range list {
		f.at.Position = list[i].Position
		if err := f.sendEntry(list[i]); err != nil {
			return err
		}
	}
	return nil
}

// sendEntry sends an event as the caller may read it.
func (f *subscriber) sendEntry(e history.Entry) error {
	e.Comment = configs.CommentFor(f.stream.Context(), e.Comment)
	return f.send(f.describe(&e))
}

// appendWanted appends the events of list that the caller's filters select.
func (f *subscriber) appendWanted(wanted, list []history.Entry) []history.Entry {
	f.addSenders(list)
	for i := range list {
		if f.selects(&list[i]) {
			wanted = append(wanted, list[i])
		}
	}
	return wanted
}

// selects reports whether the caller wants an event.
func (f *subscriber) selects(entry *history.Entry) bool {
	if entry.What.OfLease() {
		return f.wants(adminv1.EventKind_EVENT_KIND_LEASE) && f.fits(entry)
	}
	return f.wants(f.describe(entry).GetKind())
}

// addSenders lets the caller's search find the clients of events by the names that they have sent.
func (f *subscriber) addSenders(list []history.Entry) {
	if f.filter.Search.IsEmpty() {
		return
	}
	var holders []lastseen.Holder
	for i := range list {
		if e := &list[i]; e.Client != "" && f.filter.Has(e.Addr) {
			holders = append(holders, lastseen.Holder{Client: e.Client, Hardware: e.CHAddr})
		}
	}
	if len(holders) > 0 {
		api.AddSenders(f.stream.Context(), f.Backend, &f.filter.Search, holders...)
	}
}

// fits reports whether a lease event matches the caller's filter.
func (f *subscriber) fits(entry *history.Entry) bool {
	if !f.filter.Has(entry.Addr) {
		return false
	}
	if f.filter.Search.IsEmpty() {
		return true
	}
	e := leases.EventOf(entry)
	return f.filter.Search.In(e.GetAddress(), e.GetClient(), e.GetHardwareAddress(), e.GetHostname(),
		e.GetCircuitId(), e.GetRemoteId(), e.GetVendorClass())
}
