package writer

import (
	"net/netip"
	"time"

	"port67/storage"
	"port67/storage/lease"
	"port67/storage/reservation"
)

const (
	// scanEvery is the interval between scans of the records, and wholeEvery the interval between full scans.
	scanEvery  = 5 * time.Second
	wholeEvery = 10 * time.Minute
	// partMost is the maximum number of leases or records in one step of a scan.
	partMost = 2000
)

// phase is the part of the state that a scan is reading.
type phase uint8

const (
	idle     phase = iota
	reserved       // addresses reserved in the configuration
	recorded       // addresses reserved outside the configuration
	leases         // all clients
	records        // records that have been written
)

// scan iterates in steps over everything that has or had a name. It finds what the lease changes do not
// report: expired leases, records that need a refresh, and configuration changes. The zero scan starts with a
// full scan.
type scan struct {
	phase    phase
	revision uint64       // of the configuration
	reserved []netip.Addr // reserved addresses that remain to be checked
	spot     reservation.Cursor
	from     netip.Addr // the next lease, or the last record
	again    time.Time  // start of the next scan
	whole    time.Time  // start of the next full scan
}

// restart makes the next scan a full scan.
func (s *scan) restart() { *s = scan{revision: s.revision} }

// next runs one step and returns the addresses that have to be checked.
func (s *scan) next(v storage.View, now time.Time) (out []netip.Addr) {
	if v.Revision() != s.revision {
		s.restart()
		s.revision = v.Revision()
	}
	switch s.phase {
	case idle:
		switch {
		case !now.Before(s.whole):
			s.phase, s.reserved, s.whole = reserved, v.ReservedAddresses(), now.Add(wholeEvery)
		case !now.Before(s.again):
			s.phase, s.from = records, netip.Addr{}
		}
	case reserved:
		n := min(len(s.reserved), partMost)
		out, s.reserved = s.reserved[:n], s.reserved[n:]
		if len(s.reserved) == 0 {
			s.phase, s.spot = recorded, reservation.Cursor{}
		}
	case recorded:
		return s.recorded(v)
	case leases:
		return s.leases(v)
	case records:
		return s.records(v, now)
	}
	return out
}

func (s *scan) recorded(v storage.View) (out []netip.Addr) {
	for r := range v.Reservations().Spots(s.spot) {
		if len(out) == partMost {
			s.spot = r
			return out
		}
		out = append(out, r.Addr) // Reservations without an address are checked with the leases.
	}
	s.phase, s.from = leases, netip.Addr{}
	return out
}

func (s *scan) leases(v storage.View) (out []netip.Addr) {
	seen := 0
	for l := range v.Leases(s.from) {
		if seen++; seen > partMost {
			s.from = l.Addr
			return out
		}
		if l.StatusAt(v.Clock()) == lease.Bound { // A reservation may name a client that sent no name.
			out = append(out, l.Addr)
		}
	}
	s.phase, s.from = records, netip.Addr{}
	return out
}

func (s *scan) records(v storage.View, now time.Time) (out []netip.Addr) {
	all := v.ZoneRecords(s.from, partMost)
	for i, r := range all {
		// The last address may have more records beyond this step, so always check it.
		if s.from = r.Addr; i == partMost-1 || !settled(v, &r) {
			out = append(out, r.Addr)
		}
	}
	if len(all) < partMost {
		s.phase, s.again = idle, now.Add(scanEvery)
	}
	return out
}
