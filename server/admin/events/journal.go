package events

import (
	"cmp"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/leases"
	"port67/server/diag/lastseen"
	"port67/storage/history"
)

// pastMax is the maximum of max_past_events. A stream keeps that many events in memory.
const pastMax = 10_000

// sendJournal sends all new events from the journal.
func (f *subscriber) sendJournal() error {
	for {
		reached := f.now().Position
		list, err := f.next()
		if err != nil {
			return err
		}
		if len(list) == 0 {
			if f.at.Before(reached) {
				f.at.Position = reached
			}
			return nil
		}
		if err := f.sendEntries(f.appendWanted(nil, list)); err != nil {
			return err
		}
		f.at.Position = list[len(list)-1].Position
	}
}

// sendNewest reads the journal to its end or to an error, and sends only the newest of the wanted events.
func (f *subscriber) sendNewest() error {
	var newest []history.Entry
	for {
		list, err := f.next()
		err = cmp.Or(err, f.stream.Context().Err())
		if err != nil || len(list) == 0 {
			return cmp.Or(f.sendEntries(newest), err)
		}
		newest = f.appendWanted(newest, list)
		newest = newest[max(0, len(newest)-f.past):]
	}
}

// sendEntries sends events of the journal, and moves the caller's position to each.
func (f *subscriber) sendEntries(list []history.Entry) error {
	for i := range list {
		f.at.Position = list[i].Position
		if err := f.send(f.describe(&list[i])); err != nil {
			return err
		}
	}
	return nil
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
