package olddevice

import (
	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

// This file holds the rules for clusters at a lower feature level.

// MayHaveLeft reports whether the holder of l may have left the place or class of r, although r has not
// changed. From feature.LeftPlaces on, such a lease loses the mark Reserved instead.
func MayHaveLeft(level uint32, r *config.Reservation, l *lease.Lease) bool {
	if level < feature.LeftPlaces {
		// A DHCPv4 client that shows another place gets a NAK, and its lease keeps the former place.
		return len(r.Class) > 0 || IsForPlace(r) && (l.Addr.Is6() || l.RelayInfo == "")
	}
	return false
}

// isOutsidePools is cameByReservation below feature.OldDevices, where no lease has the mark Reserved.
func isOutsidePools(v State, l *lease.Lease) bool {
	sub, ok := v.Config().SubnetOf(l.Addr)
	if !ok {
		return false
	}
	_, inPool := sub.PoolOf(l.Addr)
	return !inPool
}
