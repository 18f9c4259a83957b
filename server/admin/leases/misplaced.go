package leases

import (
	"net/netip"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/reservation/blocked"
)

// markMisplaced sets the field blocked_address. It reads a few leases at a time, so that the log does not
// wait.
func markMisplaced(b api.Backend, leases []*adminv1.Lease) {
	var finder blocked.Finder
	for some := range slices.Chunk(leases, api.CountedAtOnce) {
		b.Cluster.Read(func(v storage.View) {
			for _, l := range some {
				a, err := netip.ParseAddr(l.GetAddress())
				if err == nil && l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND {
					l.BlockedAddress = blockedFor(v, &finder, a)
				}
			}
		})
	}
}

// blockedFor returns the blocked address instead of which a reserved device has got a, or "".
func blockedFor(v storage.View, finder *blocked.Finder, a netip.Addr) string {
	l, known := v.Lease(a)
	if !known || v.Config() == nil {
		return ""
	}
	sub, ok := v.Config().SubnetOf(a)
	if !ok {
		return ""
	}
	r, reserved := sub.Link.ReservationFor(new(v.Config().Holder(&l)))
	if !reserved || !r.Address.IsValid() || r.Address == a {
		return ""
	}
	if k := finder.At(v, r.Address); k.Cause == blocked.No || k.Asker.Addr != a {
		return ""
	}
	return r.Address.String()
}
