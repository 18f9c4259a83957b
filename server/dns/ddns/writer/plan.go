package writer

import (
	"hash/fnv"
	"net/netip"
	"slices"
	"strings"

	"port67/server/dns/ddns"
	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/zone"
)

const (
	// A record is refreshed once a day. A denied record is retried every hour, because the server's rules may
	// have changed.
	day, hour lease.Instant = 86_400, 3600
	// ttlLeast is the minimum TTL in a zone without a configured ttl (RFC 4702 §5). ttlReserved is the TTL of
	// a name without a lease.
	ttlLeast    = 600
	ttlReserved = 3600
)

// pendingChange is the next action for a record in one zone.
type pendingChange struct {
	record zone.Record
	change ddns.Change // Zone is nil if the zone is not configured any more: only a note is needed
}

// zone returns the name of the zone to update, or "" if only a note is needed.
func (n *pendingChange) zone() string {
	if n.change.Zone == nil {
		return ""
	}
	return n.change.Zone.Name
}

// pending returns the pendingChanges of an address, except a PTR record that was just refused.
func (w *Writer) pending(v storage.View, a netip.Addr) []pendingChange {
	return slices.DeleteFunc(pendingChanges(v, a), func(n pendingChange) bool {
		at, _ := w.deniedPTR.Load(a)
		return n.change.Zone != nil && n.record.Refused == zone.Denied && at == n.record.Written
	})
}

// pendingChanges compares the records that an address should have in the DNS with those that have been
// written.
func pendingChanges(v storage.View, a netip.Addr) (out []pendingChange) {
	if v.Config() == nil {
		return nil
	}
	records := v.ZoneRecordsOf(a)
	name, client, forward := names.Wanted(v, a)
	l, _ := v.Lease(a)
	if _, node := v.OwnerOfAddress(a); node || l.Bits != 0 {
		name = "" // Administrators name the nodes themselves, and a prefix is not a host.
	}
	if name != "" && !slices.ContainsFunc(records, func(r zone.Record) bool { return r.Name == name }) {
		records = append(slices.Clone(records), zone.Record{Addr: a, Name: name, Client: client})
	}
	for _, r := range records {
		if n, some := nextChange(v, r, r.Name == name, r.Name == name && forward); some {
			out = append(out, n)
		}
	}
	return out
}

// nextChange returns the next action for r. wanted is true if the address should have the name, and forward
// if the name should also resolve to the address.
func nextChange(v storage.View, r zone.Record, wanted, forward bool) (pendingChange, bool) {
	to, hasForward := v.Config().ZoneOf(r.Name)
	from, pointer, hasReverse := v.Config().ReverseZoneOf(r.Addr)
	l, _ := v.Lease(r.Addr)
	forward = forward && hasForward
	due, news := refreshDue(&r, v.Clock()), r.Written == 0 || l.NamedSince() > r.Written
	// A refused record waits until something has changed. If the forward zone has refused it, the PTR record
	// does not wait (RFC 4702 §4). Only a refusal by the forward zone leaves Forward uncertain.
	waits := r.Refused != 0 && !due && !news
	denied := waits && r.Refused == zone.Denied
	if denied && r.Forward != zone.Uncertain {
		return pendingChange{}, false
	}
	waits = waits && forward || denied
	n := pendingChange{record: r, change: ddns.Change{
		Config: v.Config(), Name: r.Name, Addr: r.Addr, Pointer: pointer, Refresh: !news,
	}}
	if !waits {
		n.record.Refused = 0
	}
	in := func(z *config.Zone, action ddns.Action) (pendingChange, bool) {
		n.change.Zone, n.change.Action, n.change.TTL = z, action, ttl(z, &l)
		if action == ddns.AddForward {
			n.claim(v)
		}
		n.change.Owner = n.record.Client
		return n, true
	}
	switch {
	case forward && !waits && (r.Forward != zone.Present || due):
		return in(to, ddns.AddForward)
	case !forward && !waits && hasForward && r.Forward != zone.Absent:
		return in(to, ddns.RemoveForward)
	case wanted && hasReverse && (r.Reverse != zone.Present || due && !forward):
		return in(from, ddns.AddReverse)
	case !wanted && hasReverse && r.Reverse != zone.Absent:
		return in(from, ddns.RemoveReverse)
	}
	if !hasForward {
		n.record.Forward = zone.Absent
	}
	if !hasReverse {
		n.record.Reverse = zone.Absent
	}
	return n, n.record != r // The zone was removed, or the refused client is gone.
}

// claim collects the records that the cluster has already written for the name. They share one DHCID. After a
// restore from a backup that knowledge is incomplete, so a record with the client's address counts as the
// cluster's own.
func (n *pendingChange) claim(v storage.View) {
	if v.Recovery() != 0 {
		n.change.Ours = append(n.change.Ours, n.change.Addr)
	}
	label, domain, _ := strings.Cut(n.change.Name, ".")
	wanted := names.Addresses(v, label, domain)
	for _, r := range v.ZoneRecordsNamed(n.change.Name) {
		if r.Forward == zone.Absent {
			continue
		}
		n.record.Client = r.Client
		n.change.Ours = append(n.change.Ours, r.Addr)
		if r.Addr != n.change.Addr && r.Addr.Is4() == n.change.Addr.Is4() && slices.Contains(wanted, r.Addr) {
			n.change.Beside = append(n.change.Beside, r.Addr)
		}
	}
}

// ttl returns the TTL of a client's name in seconds.
func ttl(z *config.Zone, l *lease.Lease) uint32 {
	switch {
	case z.TTL != 0:
		return uint32(z.TTL)
	case l.Status != lease.Bound || l.AckedTime == lease.Infinite:
		return ttlReserved
	}
	return uint32(max(ttlLeast, l.AckedTime/3))
}

// refreshDue reports whether a record has to be written again. Each address has its own time of day, which
// spreads the load.
func refreshDue(r *zone.Record, now lease.Instant) bool {
	every := day
	if r.Refused == zone.Denied {
		every = hour
	}
	h := fnv.New32a()
	_, _ = h.Write(r.Addr.AsSlice()) // It never fails.
	at := lease.Instant(h.Sum32()) % every
	return r.Written != 0 && (now+every-at)/every > (r.Written+every-at)/every
}

// settled reports whether a record needs no action until its lease changes: it is written and fresh, and its
// lease is bound.
func settled(v storage.View, r *zone.Record) bool {
	l, ok := v.Lease(r.Addr)
	return ok && l.StatusAt(v.Clock()) == lease.Bound && r.Written != 0 && r.Forward != zone.Uncertain &&
		r.Reverse != zone.Uncertain && !refreshDue(r, v.Clock())
}

// related returns the addresses that had the name, have it, or may get it.
func related(v storage.View, name string) (out []netip.Addr) {
	if v.Config() == nil {
		return nil
	}
	for _, r := range v.ZoneRecordsNamed(name) {
		if r.Forward != zone.Absent {
			out = append(out, r.Addr)
		}
	}
	label, domain, _ := strings.Cut(name, ".")
	return append(out, names.Addresses(v, label, domain)...)
}
