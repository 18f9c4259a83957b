// Package statement decides which leases the statement "the old device is gone" covers, whether a command, a
// table, the console or identity.old-device-gone makes it. A true statement must never free the lease of a
// running device, so a statement covers no lease if it may be about another device
// (design/cluster.md#statements).
//
// This package is pure.
package statement

import (
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// State is the part of storage.View that a decision needs.
type State interface {
	Config() *config.Compiled
	Level() uint32
	Clock() lease.Instant
	Held(lease.Key) []lease.Lease
}

// Form is the way in which a statement is made.
type Form uint8

// The forms of a statement.
const (
	// ByAddress is a request that names an address, and changes nothing.
	ByAddress Form = iota + 1
	// ByReservation is a request about a reservation that names no card or client identifier for it.
	ByReservation
	// ByIdentifier is a request that writes the cards or client identifiers of a reservation, even unchanged.
	ByIdentifier
	// ByRow is a row of a table.
	ByRow
	// ByOtherVersion continues a statement in the device's other IP version.
	ByOtherVersion
	// BySetting is identity.old-device-gone.
	BySetting
)

// Statement says that the old device of a reservation is gone.
type Statement struct {
	Form Form
	// Was and Now are the reservation before and after the request. Was is empty for a new reservation, and
	// BySetting needs only Now.
	Was, Now *config.Reservation
	// Gone is the lease that the statement covers in the first IP version. Only ByOtherVersion needs it.
	Gone *lease.Lease
}

// Covers reports whether the statement is about the holder of l, the lease that blocks the address of Now.
func (s Statement) Covers(v State, l *lease.Lease) bool {
	conf := v.Config()
	switch s.Form {
	case ByAddress:
		return true
	case BySetting:
		return l.Reserved && !Lists(conf, s.Now, l) && !MayHaveLeft(v.Level(), s.Now, l)
	case ByOtherVersion:
		// An IPv4 address is also free if its device runs with another address.
		mayRun := s.Gone.Addr.Is4() && hasMoved(v, s.Gone)
		known := Lists(conf, s.Was, l) || !isRunning(v, l) || cameByReservation(v, l)
		return shareACard(conf, s.Gone, l) && !mayRun && known
	case ByRow:
		// A holder that the row matches may be a running host with a guest on its card.
		if !reassigns(s.Was, s.Now) || Lists(conf, s.Now, l) {
			return false
		}
	}
	return s.meansHolder(v, l)
}

// meansHolder is Covers for a request that does not name the lease. The first matching case decides.
func (s Statement) meansHolder(v State, l *lease.Lease) bool {
	moved := hasMoved(v, l)
	switch {
	case Lists(v.Config(), s.Was, l):
		return true
	case hasMore(s.Was, s.Now): // The old device is the one that the request takes out of the reservation.
		return false
	case moved && l.Addr.Is6(): // A DHCPv6 client keeps its old address next to the new one.
		return false
	case s.Was.Address != l.Addr: // The request asks for this address.
		return true
	case !isRunning(v, l):
		return true
	case s.Form != ByReservation: // The request may repeat one that took another device out.
		return false
	}
	return cameByReservation(v, l) && (moved || !hasOwnReservation(v, l))
}

// MayHaveLeft reports whether the holder of l may have left the place or class of r, although r has not
// changed. From feature.LeftPlaces on, such a lease loses the mark Reserved instead.
func MayHaveLeft(level uint32, r *config.Reservation, l *lease.Lease) bool {
	if level >= feature.LeftPlaces {
		return false
	}
	// A DHCPv4 client that shows another place gets a NAK, and its lease keeps the former place.
	return len(r.Class) > 0 || IsForPlace(r) && (l.Addr.Is6() || l.RelayInfo == "")
}

// reassigns reports whether a change adds a reservation, or gives it another address or device. A change that
// only adds or only removes identifiers keeps the device.
func reassigns(was, now *config.Reservation) bool {
	return was.Address != now.Address || hasMore(was, now) && hasMore(now, was)
}

// hasMore reports whether a has an identifier that b lacks.
func hasMore(a, b *config.Reservation) bool {
	names := b.Names()
	return slices.ContainsFunc(a.Names(), func(name string) bool { return !slices.Contains(names, name) })
}
