package force

import (
	"context"
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// replacedAuthor is the author of the deletions of a Sweeper.
const replacedAuthor = "old-device-gone"

// leasesPerRead is the maximum number of leases that a Sweeper reads while it blocks the log.
const leasesPerRead = 512

// Sweeper deletes the leases of the devices that identity.old-device-gone declares gone. The zero Sweeper is
// ready.
type Sweeper struct {
	clean basis // the last one under which no such lease was left
}

// basis is what decides, besides a lease, whether its holder is replaced.
type basis struct {
	changes  uint64 // of the configuration and the reservations
	revision uint64
	level    uint32
	config   *config.Compiled  // nil if no link has the setting
	records  *reservation.Book // a copy
}

// Sweep is Delete for all such leases, with one confirmation of the members. The leader repeats it.
func (s *Sweeper) Sweep(ctx context.Context, c Cluster) error {
	var now basis
	c.Read(func(v storage.View) {
		now = basis{changes: v.Revision() + v.Reservations().Revision, revision: v.Revision(), level: v.Level()}
		if now.changes != s.clean.changes && v.Config() != nil && slices.ContainsFunc(v.Config().Links, sweeps) {
			now.config = v.Config()
			now.records = v.Reservations().Copy()
		}
	})
	if now.changes == s.clean.changes {
		return nil
	}
	if err := CheckAlive(c); err != nil {
		return err
	}
	var found []lease.Lease
	for _, p := range now.changedSince(&s.clean) {
		found = append(found, replacedIn(c, p)...)
	}
	if len(found) == 0 {
		s.clean = now
		return nil
	}
	found, err := ReleaseBound(ctx, c, found, replacedAuthor)
	if err != nil {
		return err
	}
	c.Read(func(v storage.View) { // A reservation or a holder may have changed meanwhile.
		for i := range found {
			found[i], _ = v.Lease(found[i].Addr)
		}
		found = slices.DeleteFunc(found, func(l lease.Lease) bool { return !v.Replaced(&l) })
	})
	_, err = DeleteUnbound(ctx, c, found, replacedAuthor)
	return err
}

func sweeps(l *config.Link) bool { return l.Identity.OldDeviceGone }

// changedSince returns the places where an address may have passed to another device since old: the subnets
// of the links that the configuration has changed, and the addresses of the changed records. It omits the
// links without the setting.
func (b *basis) changedSince(old *basis) (places []netip.Prefix) {
	if b.config == nil {
		return nil
	}
	var links []*config.Link
	records := slices.Values([]reservation.Record{})
	switch {
	case old.config == nil || b.level != old.level || b.revision-old.revision > 1:
		links = b.config.Links // A revision in between may have given any address to another device.
	case b.revision != old.revision:
		links = crosscheck.ChangedLinks(b.config, old.config)
		fallthrough
	default:
		records = reservation.Changes(old.records, b.records)
	}
	covered := map[*config.Link]bool{}
	for _, l := range links {
		covered[l] = true
		for _, sub := range l.Subnets {
			if sweeps(l) {
				places = append(places, sub.Prefix)
			}
		}
	}
	for r := range records {
		a := r.Address
		if sub, ok := b.config.SubnetOf(a); ok && sweeps(sub.Link) && !covered[sub.Link] {
			places = append(places, netip.PrefixFrom(a, a.BitLen()))
		}
	}
	slices.SortFunc(places, netip.Prefix.Compare)
	return slices.Compact(places)
}

func replacedIn(c Cluster, subnet netip.Prefix) (found []lease.Lease) {
	for next := subnet.Addr(); subnet.Contains(next); {
		c.Read(func(v storage.View) {
			read := 0
			for l := range v.Leases(next) {
				if read == leasesPerRead || !subnet.Contains(l.Addr) {
					next = l.Addr
					return
				}
				read++
				if v.Replaced(&l) {
					found = append(found, l)
				}
			}
			next = netip.Addr{}
		})
	}
	return found
}
