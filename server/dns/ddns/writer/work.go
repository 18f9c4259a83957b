package writer

import (
	"slices"

	"port67/server/dns/ddns"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/zone"
)

// work is one name that is being added to or removed from a zone.
type work struct {
	pendingChange
	course ddns.Course
	denied bool // the server accepts other names, but not this one
	// refused is the reason why the name is not in the zone, or 0 if it is there or the result is unknown.
	refused zone.Reason
}

// forward reports whether the work applies to the forward zone rather than the reverse zone.
func (w *work) forward() bool {
	return w.change.Action == ddns.AddForward || w.change.Action == ddns.RemoveForward
}

// status returns the status field of r that the work affects.
func (w *work) status(r *zone.Record) *zone.Status {
	if w.forward() {
		return &r.Forward
	}
	return &r.Reverse
}

// markUnmanaged updates the note of a record whose zone is not configured any more.
func (w *work) markUnmanaged(r *zone.Record) { *r = w.record }

// markStarted updates the note of a record before the first update is sent. From then on it is uncertain
// whether the record is in the zone.
func (w *work) markStarted(r *zone.Record) {
	if w.course.Done() || w.denied {
		return
	}
	if w.change.Action == ddns.AddForward {
		r.Client = w.record.Client
	}
	r.Refused = w.record.Refused
	removes := w.change.Action == ddns.RemoveForward || w.change.Action == ddns.RemoveReverse
	if s := w.status(r); *s == zone.Absent || removes {
		*s = zone.Uncertain
	}
}

// replaced returns the records that the update removes from the zone. They are marked as uncertain until the
// answer arrives.
func (w *work) replaced(v storage.View) (out []zone.Record) {
	switch w.change.Action {
	case ddns.AddForward:
		for _, r := range v.ZoneRecordsNamed(w.change.Name) {
			if r.Forward == zone.Present && r.Addr != w.change.Addr && r.Addr.Is4() == w.change.Addr.Is4() &&
				!slices.Contains(w.change.Beside, r.Addr) {
				r.Forward = zone.Uncertain
				out = append(out, r)
			}
		}
	case ddns.AddReverse:
		for _, r := range v.ZoneRecordsOf(w.change.Addr) {
			if r.Reverse == zone.Present && r.Name != w.change.Name {
				r.Reverse = zone.Uncertain
				out = append(out, r)
			}
		}
	}
	return out
}

// close sets the result after the last answer. well is true if the zone accepts updates.
func (w *work) close(well bool) {
	w.refused = w.course.Refused()
	if w.denied && well {
		w.refused = zone.Denied
	}
}

// ended updates the note of a record after the last answer, if there was one.
func (w *work) ended(r *zone.Record, now lease.Instant) {
	s := w.status(r)
	if w.refused != 0 {
		r.Written, r.Refused = now, w.refused
	}
	switch {
	case w.refused == zone.Denied: // The effect of an earlier update is unknown.
	case w.refused != 0:
		*s = zone.Absent
	case w.course.Step == ddns.Stands:
		*s, r.Written = zone.Present, now
	case w.course.Step == ddns.Gone:
		*s = zone.Absent
	}
	if w.change.Action == ddns.AddForward && w.course.Done() && r.Reverse == zone.Present {
		r.Reverse = zone.Uncertain // After a refresh, the reverse zone is next.
	}
}
