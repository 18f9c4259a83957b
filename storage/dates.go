package storage

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage/lease"
)

// Calendar returns the dates of past instants. It is nil below feature level 7.
func (v View) Calendar() *lease.Calendar { return v.s.calendar }

// noteDate adds the leader's wall time to the calendar. The time that cluster time has missed counts against
// the join tokens, because they do not store when they were made.
func (s *State) noteDate(wall int64) {
	if s.before(feature.Dates) || !s.calendar.Lacks(s.clock, wall) {
		return
	}
	missed := max(0, s.calendar.Behind(s.clock, wall))
	for i := range s.tokens {
		s.tokens[i].Expires -= lease.Instant(missed)
	}
	s.pruneTokens()
	s.calendar = s.calendar.Note(s.clock, wall)
	s.settled.changed()
}

// NeedsEvent reports whether a lease of address a that lasts until end outlasts the date that its last event
// gives for the booking, because cluster time has stood still since that event.
func (v View) NeedsEvent(a netip.Addr, end lease.Instant) bool {
	if v.s.calendar.SteadySince() == 0 {
		return false
	}
	l, _ := v.s.leases.Get(a)
	return v.s.calendar.Paused(l.Last, end) > int64(l.Booked-end)
}

// The limits for serial numbers, in seconds of wall time. A step of 4.25 years is a step backwards for a
// secondary server (RFC 1982 §3.2).
const (
	// serialStep is the largest usual step. A secondary server may miss three of them.
	serialStep = 365 * 86400
	// serialStepRestored is the largest step of a recovery, which has to pass the steps of the old cluster.
	serialStepRestored = 4 * serialStep
	// serialsEvery is the interval at which the numbers follow wall time without any change.
	serialsEvery = serialStep / 2
)

// raiseSerials raises the serial numbers of all zones towards wall, by at most step seconds.
func (s *State) raiseSerials(wall, step int64) {
	if !s.before(feature.Dates) && s.serials.Last() != 0 {
		wall = min(wall, s.serials.Wall()+step)
	}
	s.serials.Begin(wall)
}

// refreshSerials keeps the serial numbers within one step of wall time. Call it before noteWall.
func (s *State) refreshSerials(wall int64) {
	due := s.clock/serialsEvery != s.dated.at/serialsEvery
	if due && wall > 0 && !s.before(feature.Dates) && s.serials.Last() != 0 {
		s.raiseSerials(wall, serialStep)
	}
}
