package storage

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// clockAnchor pairs a cluster time with the wall time at which the cluster had reached it at the earliest.
// Apply only stores the pair. A restore uses it to bound how far the old cluster's time has come since.
type clockAnchor struct {
	at   lease.Instant
	wall int64 // seconds since 1970; 0 if no pair is known
}

// noteWall stores the wall time that a command carries, unless it is 0, or the backup's wall time is still
// needed.
func (s *State) noteWall(wall int64) {
	if !s.before(feature.Restore) && wall > 0 && s.recovery.predecessor.unjudged == 0 {
		s.dated = clockAnchor{s.clock, wall}
	}
}

// Wall returns the approximate Unix time of the last entry by the leader's clock, and false if it is unknown.
func (v View) Wall() (int64, bool) {
	return v.s.dated.wall + int64(v.s.clock-v.s.dated.at), v.s.dated.wall != 0
}

// advance records that an operator has advanced cluster time while wall time passed as usual.
func (d *clockAnchor) advance(by lease.Seconds) {
	if d.wall != 0 {
		d.at = min(d.at.Add(by), clockMax)
	}
}

// later returns the anchor that gives the later bound.
func (d *clockAnchor) later(other clockAnchor) clockAnchor {
	age := lease.Instant(d.wall - other.wall)
	if d.wall != 0 && (other.wall == 0 || other.at+age+age/100 > d.at) {
		return other
	}
	return *d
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
// age of the backup is not known exactly (design/backups.md#restored-leases):
//
//   - A lease is Certain if its booking ends after latest, the latest time that the old cluster can have
//     reached. Its client gets the address back without a renewal.
//   - Other clients wait as if the client had renewed at the last moment of the old cluster.
//
// A second call can only make more leases uncertain. Until the backup is judged, B keeps its value for that
// call.
func (s *State) keepBookings(latest lease.Instant) {
	p := &s.recovery.predecessor
	for _, l := range slices.Collect(s.leases.All(netip.Addr{})) {
		switch {
		case l.FreeFrom() <= s.clock:
			l.Restored = lease.NotRestored
		case l.Booked > latest && s.isFirmBooking(&l):
			l.Restored = lease.Certain
		default:
			l.Restored = lease.Uncertain
		}
		if booked := l.Booked; l.Status == lease.Bound && l.Reusable > s.clock && !s.isReservedForOther(&l) {
			if s.raise(&l, l.AckedTime, nil); p.unjudged != 0 {
				l.Booked = booked
			}
		}
		s.leases.Put(l)
	}
	p.bookings = slices.DeleteFunc(slices.Clone(p.bookings), func(l lease.Lease) bool {
		return l.Booked <= latest
	})
}

// isFirmBooking reports whether l proves that no other client got its address before B.
func (s *State) isFirmBooking(l *lease.Lease) bool {
	sub, served := s.config.SubnetOf(l.Addr)
	booked := l.Status == lease.Bound || l.Status == lease.Released
	return served && booked && l.Restored != lease.Uncertain && !s.needsLog(sub, l)
}

// judgeBackup decides which leases are certain, when the restored cluster first serves at wall time wall. The
// configuration that it starts with may have been in force in the old cluster, too.
func (s *State) judgeBackup(wall int64) {
	if s.recovery.predecessor.unjudged < feature.FirmLeases {
		s.distrustRevocable(s.config)
	}
	s.recovery.predecessor.unjudged = 0
	s.keepBookings(s.dated.latest(wall, s.clock))
	s.dated = clockAnchor{}
	s.noteWall(wall)
	if !s.before(feature.TakeOverRecovery) {
		s.recovery.predecessor.began = wall
	}
	s.settled.changed()
}

// distrust keeps l from becoming Certain in the restore that follows.
func (s *State) distrust(l lease.Lease) {
	l.Restored = lease.Uncertain
	s.leases.Put(l)
}

// isKept reports whether l, a lease in sub, is from a backup and proves that no other client got its address.
// Below feature.FirmLeases, a configuration that is applied after the restore can still make l revocable.
func isKept(sub *config.CompiledSubnet, l *lease.Lease) bool {
	return l.Restored == lease.Certain && !revocable(sub, l)
}
