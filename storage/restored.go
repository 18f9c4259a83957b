package storage

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// clockAnchor pairs a cluster time with the wall time at which the cluster had reached it at the earliest.
// Apply only stores the pair. A restore uses it to bound how far the old cluster's time has come since.
type clockAnchor struct {
	at   lease.Instant
	wall int64 // seconds since 1970; 0 if no pair is known
}

// noteWall stores the wall time that a command carries, unless it is 0.
func (s *State) noteWall(wall int64) {
	if s.level >= restoreLevel && wall > 0 {
		s.dated = clockAnchor{s.clock, wall}
	}
}

// advance records that an operator has advanced cluster time while wall time passed as usual.
func (d *clockAnchor) advance(by lease.Seconds) {
	if d.wall != 0 {
		d.at = min(d.at.Add(by), clockMax)
	}
}

// append appends d for snapshots and digests; nothing if no pair is known, as below level 4.
func (d *clockAnchor) append(b []byte) []byte {
	if d.wall == 0 {
		return b
	}
	return binary.AppendVarint(binary.AppendVarint(b, int64(d.at)), d.wall)
}

// datedRounding allows for the rounding of the two cluster times and the two wall times to whole seconds.
const datedRounding = 3

// latest returns a cluster time that the old cluster cannot have passed at wall time wall. clock is the time
// of its last known entry. The bound is clockMax, which only infinite bookings outlast, if no pair is known
// or if wall is evidently wrong because it lies before that entry.
func (d *clockAnchor) latest(wall int64, clock lease.Instant) lease.Instant {
	if d.wall == 0 || wall < d.wall || wall-d.wall > int64(clockMax) {
		return clockMax
	}
	age := lease.Instant(wall - d.wall)
	bound := d.at + age + age/100 + datedRounding // 1 % is twice the rate error of a clock.
	if bound < clock {
		return clockMax
	}
	return bound
}

// keepBookings marks the leases of a backup that have not ended as restored. It uses two bounds, because the
// age of the backup is not known exactly (safety.md §6):
//
//   - A lease is Certain if its booking ends after latest, the latest time that the old cluster can have
//     reached. Its client gets the address back without a renewal.
//   - Other clients wait as if the client had renewed at the last moment of the old cluster.
func (s *State) keepBookings(latest lease.Instant) {
	for _, l := range slices.Collect(s.leases.All(netip.Addr{})) {
		sub, served := s.config.SubnetOf(l.Addr)
		booked := l.Status == lease.Bound || l.Status == lease.Released
		switch {
		case l.FreeFrom() <= s.clock:
			l.Restored = lease.NotRestored
		case booked && l.Booked > latest && l.Restored != lease.Uncertain && served && !revocable(sub, &l):
			l.Restored = lease.Certain
		default:
			l.Restored = lease.Uncertain
		}
		if l.Status == lease.Bound && l.Reusable > s.clock && !s.isPromisedAway(&l) {
			s.raise(&l, l.Told, nil)
		}
		s.leases.Put(l)
	}
}

// distrust keeps l from becoming Certain in the restore that follows.
func (s *State) distrust(l lease.Lease) {
	l.Restored = lease.Uncertain
	s.leases.Put(l)
}

// distrustTransferable distrusts the leases whose addresses other clients could get early under c.
func (s *State) distrustTransferable(c *config.Compiled) {
	for _, l := range slices.Collect(s.leases.All(netip.Addr{})) {
		if sub, ok := c.SubnetOf(l.Addr); ok && revocable(sub, &l) {
			s.distrust(l)
		}
	}
}

// isKept reports whether l, a lease in sub, is from a backup and proves that no other client got its address.
// The configuration is checked again, because one that is applied after the restore may have been in force in
// the old cluster, too.
func isKept(sub *config.CompiledSubnet, l *lease.Lease) bool {
	return l.Restored == lease.Certain && !revocable(sub, l)
}
