package olddevice

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/lease"
)

// Lists reports whether r names the holder of l, its place, or the class through which it had its
// reservation.
func Lists(c *config.Compiled, r *config.Reservation, l *lease.Lease) bool {
	shows := func(values [][]byte, code uint8) bool {
		value, _ := lease.RelayOption(l.RelayInfo, code)
		return len(values) == 0 || slices.ContainsFunc(values, func(v []byte) bool { return string(v) == value })
	}
	atPlace := IsForPlace(r) && shows(r.CircuitID, lease.SubOptionCircuitID) &&
		shows(r.RemoteID, lease.SubOptionRemoteID) && shows(r.RelayID, lease.SubOptionRelayID)
	return atPlace || slices.Contains(r.Class, l.Class) || crosscheck.NamesHolder(c, r, l)
}

// IsForPlace reports whether r matches clients by the information that relay agents add.
func IsForPlace(r *config.Reservation) bool {
	return len(r.CircuitID)+len(r.RemoteID)+len(r.RelayID) > 0
}

// reserves reports whether l has the address of r, or a part of its prefix.
func reserves(r *config.Reservation, l *lease.Lease) bool {
	if l.Bits == 0 {
		return r.Address == l.Addr
	}
	return r.Prefix.Overlaps(netip.PrefixFrom(l.Addr, int(l.Bits)))
}

// ReservedFor returns the address of r or, if l is a delegated prefix, the start of its prefix.
func ReservedFor(r *config.Reservation, l *lease.Lease) netip.Addr {
	if l.Bits == 0 {
		return r.Address
	}
	return r.Prefix.Addr()
}

func isRunning(v State, l *lease.Lease) bool { return l.StatusAt(v.Clock()) == lease.Bound }

// cameByReservation reports whether the holder of l got its address by a reservation, and not from a pool.
func cameByReservation(v State, l *lease.Lease) bool {
	if v.Level() < feature.OldDevices {
		return isOutsidePools(v, l)
	}
	return l.Reserved
}

// hasOwnReservation reports whether the holder of l has another reserved address or prefix on the link.
func hasOwnReservation(v State, l *lease.Lease) bool {
	sub, ok := v.Config().SubnetOf(l.Addr)
	if !ok {
		return false
	}
	r, found := sub.Link.ReservationFor(new(v.Config().Holder(l)))
	return found && ReservedFor(r.Reservation, l).IsValid() && !reserves(r.Reservation, l)
}

// hasMoved reports whether the holder of l has taken another address on the same link. A DHCPv6 client renews
// its old and its new address together, so only their starts tell which is the new one. A release by an
// operator also sets Last.
func hasMoved(v State, l *lease.Lease) bool {
	sub, ok := v.Config().SubnetOf(l.Addr)
	return ok && slices.ContainsFunc(v.Held(l.Client), func(other lease.Lease) bool {
		later := (other.Last >= l.Last || l.Status == lease.Released) && (l.Addr.Is4() || other.Start >= l.Start)
		return later && other.Addr != l.Addr && sub.Link.Contains(other.Addr) && isRunning(v, &other)
	})
}

// mayRunOnIPv4 reports whether l is an IPv6 lease whose card has a running IPv4 lease that it need not leave.
// A declaration about such a device may only mean that it has taken its new IPv4 address.
func mayRunOnIPv4(v State, l *lease.Lease) bool {
	const ethernet = 1
	card := cardOf(v.Config(), l)
	if l.Addr.Is4() || card == "" {
		return false
	}
	all := v.LeasesOfDevice(lease.HardwareKey(cmp.Or(l.HType, ethernet), []byte(card)))
	return slices.ContainsFunc(all, func(other lease.Lease) bool {
		r := ReservationAt(v, &other)
		return other.Addr.Is4() && isRunning(v, &other) && (r == nil || Lists(v.Config(), r, &other))
	})
}

// ReservationAt returns the reservation that is in force for the address of l, or nil.
func ReservationAt(v State, l *lease.Lease) *config.Reservation {
	sub, ok := v.Config().SubnetOf(l.Addr)
	if !ok {
		return nil
	}
	r, reserved := sub.ReservationAt(l.Addr)
	if !reserved {
		return nil
	}
	return r.Reservation
}

// shareACard reports whether the holders of two leases have the same network card.
func shareACard(c *config.Compiled, a, b *lease.Lease) bool {
	card := cardOf(c, a)
	return card != "" && card == cardOf(c, b)
}

// cardOf returns the hardware address of the holder of l, which an IPv6 lease may show only in its DUID.
func cardOf(c *config.Compiled, l *lease.Lease) string {
	if l.CHAddr == "" && l.Client.IsIA() {
		return c.HardwareInDUID(l.Client.DUID())
	}
	return l.CHAddr
}
