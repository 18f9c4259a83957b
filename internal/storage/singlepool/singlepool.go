// Package singlepool recognizes a pool that is made for one device, as on a point-to-point link. Such a
// pool is full whenever its device works, so only a waiting device shows a shortage.
//
// This package is pure.
package singlepool

import (
	"port67/storage/config"
	"port67/storage/lease"
)

// rangeMax is the size of a /30, which is the largest link for one device.
const rangeMax = 4

// Is reports whether a pool is made for one device. length is the length of its delegated prefixes, or 0.
// available is the number of its addresses or prefixes that are neither reserved nor excluded.
func Is(r config.AddrRange, length uint8, available uint64) bool {
	return available <= 1 && lease.Range(r).Size(length) <= rangeMax
}
