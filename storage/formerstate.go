package storage

import (
	"net/netip"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
	"port67/storage/reservation/olddevice"
)

// This file converts the state of a lower feature level when finalize or a restore raises the level.
//
// Raising the feature level to 5 stores the terms of all running bookings in one entry, by the settings of
// that moment. Otherwise a lease without terms would have two meanings for as long as its booking lasts,
// which for BOOTP is infinite.

// reaches reports whether the cluster gains feature f if it rises to level.
func (s *State) reaches(f, level uint32) bool { return s.before(f) && f <= level }

// raiseLevel converts the state, and sets the feature level.
func (s *State) raiseLevel(level uint32) {
	if s.reaches(feature.Together, level) {
		s.dropReplacedRecords()
	}
	if s.reaches(feature.OldDevices, level) {
		s.markStoredLeases()
	}
	if s.reaches(feature.LeftPlaces, level) {
		s.unmarkLeftPlaces()
	}
	if s.reaches(feature.FirmLeases, level) {
		s.storeTerms()
	}
	if s.reaches(feature.DefaultAsMax, level) {
		s.dropFilledMaximums()
	}
	if s.reaches(feature.LastFiles, level) {
		s.noteActiveFile()
	}
	s.level = level
}

// dropFilledMaximums removes each lease.max that the stored configuration has only because members below
// feature.DefaultAsMax need it. The caller compiles the configuration again.
func (s *State) dropFilledMaximums() {
	if len(s.main.history) == 0 {
		return
	}
	c, err := config.Unmarshal(s.text)
	if err != nil || !c.DropFilledMaximums(s.main.Current().Source) {
		return
	}
	if text, err := c.Marshal(); err == nil {
		s.text = text
		s.settled.changed()
	}
}

// storeTerms stores the terms of all running bookings, on the way to feature.FirmLeases. Until then, the
// settings have decided the terms.
func (s *State) storeTerms() {
	if s.config == nil {
		return
	}
	for record := range s.leases.Freeze().Records(netip.Addr{}) {
		l, _ := lease.ParseLease(record)
		if l.Reusable <= s.clock {
			continue
		}
		l.Terms = lease.Firm
		if sub, ok := s.config.SubnetOf(l.Addr); ok {
			l.Terms = termsFor(sub, &l)
		}
		s.leases.Put(l)
	}
}

// dropReplacedRecords leaves one record per address, for feature.Together.
func (s *State) dropReplacedRecords() {
	for dropped, kept := range crosscheck.Replaced(s.config, s.reservations) {
		s.reservations.Revision++
		s.reservations.Delete(dropped.Number)
		s.reservations.Delete(kept.Number)
		s.reservations.Put(kept) // The deletion of dropped has marked their address as free.
	}
}

// markStoredLeases marks the leases of reserved devices, on the way to feature.OldDevices. A delegated
// prefix gets its mark at its next renewal.
func (s *State) markStoredLeases() {
	for _, a := range s.appendRecorded(ViewOf(s).ReservedAddresses()) {
		l, has := s.leases.Get(a)
		if !has || l.Reusable <= s.clock {
			continue
		}
		_, l.Reserved = s.reservedFor(&l)
		if l.Reserved {
			s.leases.Put(l)
		}
	}
}

// unmarkLeftPlaces removes the marks of the leases whose holders may have left their reserved places, on the
// way to feature.LeftPlaces.
func (s *State) unmarkLeftPlaces() {
	if s.config == nil {
		return
	}
	var marked []lease.Lease
	for l := range ViewOf(s).Leases(netip.Addr{}) {
		if l.Reserved && l.Reusable > s.clock && s.mayHaveLeft(&l) {
			marked = append(marked, l)
		}
	}
	for _, l := range marked {
		l.Reserved = false
		s.leases.Put(l)
	}
}

func (s *State) mayHaveLeft(l *lease.Lease) bool {
	r := olddevice.ReservationAt(ViewOf(s), l)
	return r != nil && olddevice.MayHaveLeft(s.level, r, l) && !olddevice.Lists(s.config, r, l)
}
