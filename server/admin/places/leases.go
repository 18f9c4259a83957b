// Package places finds the devices at a reserved place, and warns of a new place that is not the port of one
// device.
//
// Only the leases show whether a circuit ID names a single port. A port with a hub or with a replaced device
// has several leases, and so looks like a whole VLAN. So a new place causes warnings, and is never refused. A
// reserved device without any lease has no known place, and a lease does not store all classes of its holder.
// The alarm reservation_booked covers both cases as soon as the device asks.
//
// This package is a shell.
package places

import (
	"cmp"
	"context"
	"iter"
	"net/netip"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/reservation/olddevice"
)

// Holder returns the lease of the device that r matches, if r is for a place or a class. That is the running
// lease of the reserved address or prefix, else that of the only device there, else the ended lease of the
// address. subnet is invalid for a global reservation.
func Holder(ctx context.Context, b api.Backend, conf *config.Compiled, r *config.Reservation,
	subnet netip.Prefix,
) (*lease.Lease, bool) {
	if len(r.DeviceKeys()) > 0 {
		return nil, false
	}
	own, now := leaseOf(b, r)
	known := own.Client != "" && olddevice.Lists(conf, r, &own)
	sub, ok := conf.SubnetOf(cmp.Or(reservedBy(r), subnet.Addr()))
	if !ok || known && own.StatusAt(now) == lease.Bound {
		return &own, known
	}
	var signatures lease.Signatures
	addSignatures(&signatures, r)
	var only *lease.Lease
	for l := range leasesOn(ctx, b, sub.Link, &signatures) {
		switch {
		case l.StatusAt(now) != lease.Bound || !olddevice.Lists(conf, r, &l):
		case only == nil:
			only = new(l)
		case deviceOf(only) != deviceOf(&l):
			return &own, known
		}
	}
	return cmp.Or(only, &own), known || only != nil
}

// reservedBy returns the address of r, or else the first address of its prefix. It may be invalid.
func reservedBy(r *config.Reservation) netip.Addr { return cmp.Or(r.Address, r.Prefix.Addr()) }

// leaseOf returns the last grant of the address or the prefix of r, or the zero Lease, and the cluster time.
func leaseOf(b api.Backend, r *config.Reservation) (l lease.Lease, now lease.Instant) {
	b.Cluster.Read(func(v storage.View) {
		l, _ = v.Lease(reservedBy(r))
		now = v.Clock()
	})
	if l.Status != lease.Bound && l.Status != lease.Released {
		return lease.Lease{}, now
	}
	return l, now
}

// addSignatures adds signatures, of which each lease at the place of r has one.
func addSignatures(signatures *lease.Signatures, r *config.Reservation) {
	values := r.CircuitID
	if len(values) == 0 {
		values = r.RemoteID
	}
	if len(values) == 0 {
		signatures.Add(0)
	}
	for _, v := range values {
		signatures.Add(lease.TextSignature(string(v)))
	}
}

// leasesOn returns the leases that fit signatures, on link or, if link is nil, on all links.
func leasesOn(ctx context.Context, b api.Backend, link *config.Link, signatures *lease.Signatures,
) iter.Seq[lease.Lease] {
	if link == nil {
		return b.Sift(ctx, signatures, netip.Prefix{}, netip.Addr{})
	}
	return func(yield func(lease.Lease) bool) {
		for _, sub := range link.Subnets {
			for l := range b.Sift(ctx, signatures, sub.Prefix, netip.Addr{}) {
				if !yield(l) {
					return
				}
			}
		}
	}
}

// deviceOf returns a text that is the same for all leases of one device.
func deviceOf(l *lease.Lease) string { return cmp.Or(l.CHAddr, l.Client.DUID(), string(l.Client)) }

// placeIn returns the place that the option 82 of a lease or a message shows.
func placeIn(relayInfo string) (p reservation.RelayIdentity) {
	p.Circuit, _ = lease.RelayOption(relayInfo, lease.SubOptionCircuitID)
	p.Remote, _ = lease.RelayOption(relayInfo, lease.SubOptionRemoteID)
	p.Relay, _ = lease.RelayOption(relayInfo, lease.SubOptionRelayID)
	return p
}

// identitiesOf returns the identities of all reservations that match place p.
func identitiesOf(p reservation.RelayIdentity) (out []string) {
	orNone := func(value string) []string {
		if value == "" {
			return []string{""}
		}
		return []string{value, ""}
	}
	for _, circuit := range orNone(p.Circuit) {
		for _, remote := range orNone(p.Remote) {
			for _, relay := range orNone(p.Relay) {
				out = append(out, reservation.RelayIdentity{Circuit: circuit, Remote: remote, Relay: relay}.Identity())
			}
		}
	}
	return out[:len(out)-1] // The last one has no value.
}
