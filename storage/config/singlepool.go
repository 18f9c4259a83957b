package config

import (
	"port67/storage/lease"
)

// This file recognizes a pool that is made for one device, as on a point-to-point link. Such a
// pool is full whenever its device works, so only a waiting device or a quarantine shows a shortage.

// rangeMax is the size of a /30, which is the largest link for one device.
const rangeMax = 4

// SingleDevicePool has the facts about a pool that nodes and dhcpctl both know.
type SingleDevicePool struct {
	Range  AddrRange
	Length uint8  // of its delegated prefixes, or 0
	Size   uint64 // the number of its addresses or prefixes that are neither reserved nor excluded
	// Quarantined is true if an address is out of service.
	Quarantined bool
}

// MayBeFull reports whether p is made for one device, and nothing shows that this device lacks its address.
func (p SingleDevicePool) MayBeFull() bool {
	return p.Size <= 1 && lease.Range(p.Range).Size(p.Length) <= rangeMax && !p.Quarantined
}
