// Package olddevice decides which leases the declaration "the old device is gone" covers, whether a command,
// a table, the console or identity.old-device-gone makes it. A true declaration must never free the lease of
// a running device, so a declaration covers no lease if it may be about another device
// (design/cluster.md#declarations).
//
// This package is pure.
package olddevice

import (
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/lease"
)

// State is the part of storage.View that a decision needs.
type State interface {
	Config() *config.Compiled
	Level() uint32
	Clock() lease.Instant
	LeasesOfDevice(lease.Key) []lease.Lease
	Held(lease.Key) []lease.Lease
}

// Form is the way in which a declaration is made.
type Form uint8

// The forms of a declaration.
const (
	// ByAddress is a request that names an address or a prefix, and changes nothing.
	ByAddress Form = iota + 1
	// ByReservation is a request about a reservation that writes none of its identifiers.
	ByReservation
	// ByIdentifier is a request that writes an identifier of a reservation, even an unchanged one.
	ByIdentifier
	// ByRow is a row of a table.
	ByRow
	// ByOtherVersion continues a declaration in the device's other IP version.
	ByOtherVersion
	// BySetting is identity.old-device-gone.
	BySetting
)

// Declaration says that the old device of a reservation is gone.
type Declaration struct {
	Form Form
	// Was and Now are the reservation before and after the request. Was is empty for a new reservation, and
	// BySetting needs only Now.
	Was, Now *config.Reservation
	// Named is the address, or the start of the prefix, that a request of the form ByAddress names.
	Named netip.Addr
	// AmongReplacements is set for ByRow if some row of the table replaces a device.
	AmongReplacements bool
	// First is the declaration that ByOtherVersion continues. Blocker is the lease that blocks the address of
	// First, or nil.
	First   *Declaration
	Blocker *lease.Lease
}

// IsAbout reports whether the declaration may be meant for a, which is the address of Now or the start of its
// prefix. A request that names or changes only one of the two is meant for that one.
func (s Declaration) IsAbout(a netip.Addr) bool {
	if s.Form == ByAddress {
		return a == s.Named
	}
	if a == s.Now.Address {
		return s.Was.Address != a || s.movesNothing() || !s.Now.Prefix.IsValid()
	}
	return s.Was.Prefix != s.Now.Prefix || s.movesNothing() || !s.Now.Address.IsValid()
}

// movesNothing reports whether the request changes neither the address nor the prefix.
func (s Declaration) movesNothing() bool {
	return s.Was.Address == s.Now.Address && s.Was.Prefix == s.Now.Prefix
}

// Covers reports whether the declaration is about the holder of l, the lease that blocks the address or the
// prefix of Now.
func (s Declaration) Covers(v State, l *lease.Lease) bool {
	switch s.Form {
	case ByAddress:
		return true
	case BySetting:
		passedOn := l.Reserved && (l.Bits == 0 || l.Addr == s.Now.Prefix.Addr())
		return passedOn && !Lists(v.Config(), s.Now, l) && !MayHaveLeft(v.Level(), s.Now, l)
	case ByOtherVersion:
		return s.continuesTo(v, l)
	case ByRow:
		return s.rowApplies(v, l) && s.meansHolder(v, l)
	}
	return s.meansHolder(v, l)
}

// meansHolder is Covers for a request that does not name the lease. The first matching case decides.
func (s Declaration) meansHolder(v State, l *lease.Lease) bool {
	moved := hasMoved(v, l)
	switch {
	case s.Replaces():
		return s.takesOut(v, l)
	case Lists(v.Config(), s.Was, l):
		return true
	case moved && l.Addr.Is6(): // A DHCPv6 client keeps its old address next to the new one.
		return false
	case !reserves(s.Was, l): // The request asks for this address.
		return !mayRunOnIPv4(v, l) || !hasOwnReservation(v, l)
	case s.Form == ByIdentifier: // The request may repeat one that took another device out.
		return false
	case !isRunning(v, l):
		return true
	case mayRunOnIPv4(v, l):
		return false
	}
	return cameByReservation(v, l) && (moved || !hasOwnReservation(v, l))
}

// Replaces reports whether the request takes an identifier out of the reservation.
func (s Declaration) Replaces() bool { return hasMore(s.Was, s.Now) }

// takesOut reports whether the request takes the holder of l out of the reservation.
func (s Declaration) takesOut(v State, l *lease.Lease) bool {
	return Lists(v.Config(), s.Was, l) && !Lists(v.Config(), s.Now, l)
}

// rowApplies reports whether a row says anything about the holder of l. A holder that the row matches may be
// a running host with a guest on its card. If the address is reserved before the import, its old device is
// the device of that reservation.
func (s Declaration) rowApplies(v State, l *lease.Lease) bool {
	if !reassigns(s.Was, s.Now) || Lists(v.Config(), s.Now, l) {
		return false
	}
	if r := ReservationAt(v, l); r != nil {
		return Lists(v.Config(), r, l)
	}
	return !s.AmongReplacements || !isRunning(v, l) // The one flag may be meant for the other rows.
}

// continuesTo is Covers for ByOtherVersion. The first matching case decides.
func (s Declaration) continuesTo(v State, l *lease.Lease) bool {
	first := s.First
	aboutDevice := first.Form == ByReservation && first.movesNothing()
	switch {
	case first.Replaces():
		return first.takesOut(v, l)
	case s.Blocker == nil: // A request about the device can mean no other holder.
		return aboutDevice && s.meansHolder(v, l)
	case !first.Covers(v, s.Blocker) || !shareACard(v.Config(), s.Blocker, l):
		return false
	case Lists(v.Config(), s.Was, l):
		return aboutDevice
	}
	return !mayRunOnIPv4(v, l) && (!isRunning(v, l) || cameByReservation(v, l))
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

// In the rare cases, the rules of this file have these effects:
//
//   - A request that names only the reservation spares a client that is waiting to move to its own reserved
//     address, and the IPv6 address of a client that has another address. If only one of a device's two
//     addresses is blocked, the request is about that address.
//   - A row never frees the lease of a client that the row matches. A row that takes its address from another
//     reservation frees only the device of that reservation. If some row of the table replaces a card, the
//     rows for unreserved addresses spare running clients.
//   - A declaration continues in the other IP version if the same old card holds the address there. Unless
//     the request replaces that card, it spares the IPv6 address while the card has another IPv4 address. A
//     request that names an address also spares a client that the other reservation still matches.
//   - If a reservation has an address and a prefix, the declaration is about the one that the request names
//     or changes, and otherwise about the first that is blocked. It frees the other too if the same system
//     holds it, or if the change takes its holder out of the reservation.
//   - If several shorter prefixes are booked inside a reserved prefix, the declaration frees none of them,
//     and the command names the deletion of the first.
