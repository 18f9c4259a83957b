package change

import (
	"maps"
	"slices"
	"time"

	"port67/storage/lease"
)

// goneAfter is the time without a message after which a device without a lease is no longer a client. The
// devices that are off for a long weekend still count.
const goneAfter = 7 * 24 * time.Hour

// withoutGone removes the devices that have left the site from r.devices, and their messages from all. A
// device with a lease or a reservation keeps all its messages, however old they are.
func (r *run) withoutGone(all []*client) []*client {
	unleased := slices.DeleteFunc(slices.Clone(all), func(c *client) bool { return len(c.device.leases) > 0 })
	last := map[*device]*client{}
	for _, c := range unleased {
		r.goesOn()
		if known := last[c.device]; known == nil || c.Supersedes(known.Message.Message) {
			last[c.device] = c
		}
	}
	for _, c := range unleased {
		r.goesOn()
		if newest := last[c.device]; newest != nil && (!r.isOutdated(newest) || r.reservationOf(c) != nil) {
			delete(last, c.device)
			c.device.former = newest.Leases[0].Time != 0
		}
	}
	maps.DeleteFunc(r.devices, func(_ deviceKey, d *device) bool { return last[d] != nil })
	return slices.DeleteFunc(all, func(c *client) bool { return last[c.device] != nil })
}

// isOutdated reports whether the last message of a device without a lease is too old to stand for a client.
// The time of a message does not follow advance-time, so the lease of the granted address is examined too,
// unless a recovery shows that leases may be missing.
func (r *run) isOutdated(c *client) bool {
	if r.Now.Sub(c.Time) > goneAfter {
		return true
	}
	v := r.guide.View()
	l, known := v.Lease(c.Leases[0].Addr)
	if !known || c.Leases[0].Time == 0 || v.Recovery() != 0 {
		return false
	}
	reassignedEarly := r.devices[r.holderOf(&l)] != c.device && !c.expired(r.Now)
	return reassignedEarly || l.FreeFrom() < v.Clock()-lease.Instant(goneAfter/time.Second)
}
