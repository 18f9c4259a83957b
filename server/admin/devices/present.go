package devices

import (
	"slices"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/diag/search"
	"port67/server/diag/waiting"
	"port67/storage/lease"
)

// presentAs reports whether a device has an address, waits for one, or has a reservation under this name.
// Such a device hides the former devices with the name.
func (r *roster) presentAs(d *summary, name string) bool {
	if d.state != adminv1.DeviceState_DEVICE_STATE_INACTIVE {
		wanted := search.For(name)
		for t := range r.chain(d.start) {
			m := r.extras[t.extra].message
			if t.kind != pastLease && wanted.Is(t.name) || m != nil && wanted.Is(m.SentName()) {
				return true
			}
		}
	}
	return r.reservedAs(d, name)
}

// present is like presentAs for a search. It returns the bound leases, the reservations, and the messages of
// the devices that may be running without a lease.
func (m *matches) present(now lease.Instant) matches {
	out := matches{reservations: m.reservations}
	for _, l := range m.leases {
		if l.StatusAt(now) == lease.Bound {
			out.leases = append(out.leases, l)
		}
	}
	of := map[lease.Key][]*api.LastMessage{} // Each node has its own last message of a client.
	for _, heard := range m.messages {
		of[heard.Client] = append(of[heard.Client], heard)
	}
	for _, heard := range m.messages {
		latest := api.LatestMessage(of[heard.Client], heard.IsIPv6())
		if servedWithoutQuorum(heard) || heard == latest && asksInVain(heard) {
			out.messages = append(out.messages, heard)
		}
	}
	return out
}

// asksInVain reports whether m is a recent request for an address that got no lease.
func asksInVain(m *api.LastMessage) bool {
	return time.Since(m.Time) <= waiting.Memory && m.Leases[0].Time == 0 &&
		(m.Begins || m.Outcome.NeedsAttention())
}

// only returns the device in g to which all of m belongs, or nil.
func (g *deviceIndex) only(m matches) *device {
	var own deviceIndex
	own.addMatches(m)
	if len(own.all) != 1 {
		return nil
	}
	return g.find(own.all[0].identifiers)
}

// begunBy reports whether one of the leases has begun by a time.
func (s *Service) begunBy(all []lease.Lease, at time.Time) bool {
	return slices.ContainsFunc(all, func(l lease.Lease) bool { return s.Date(l.Start).Unix() <= at.Unix() })
}
