package api

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/reservation/blocked"
)

// The causes of a Block, and of its message in the API.
const (
	NotBlocked = blocked.No
	Booked     = blocked.Booked
	Declined   = blocked.Declined
	Waiting    = blocked.Waiting
	BeingFreed = blocked.BeingFreed
)

type (
	// Block says what keeps a reserved device from its address.
	Block = blocked.Block
	// Blocks finds blocked addresses for the duration of one call.
	Blocks = blocked.Finder
)

// BlocksAt returns the blocks of those addresses that are known to be blocked. It reads a few at a time, so
// that the log does not wait.
func (b Backend) BlocksAt(addresses []netip.Addr) (found []Block) {
	var f Blocks
	for some := range slices.Chunk(addresses, CountedAtOnce) {
		b.Cluster.Read(func(v storage.View) {
			for _, a := range some {
				if k := f.At(v, a); k.Cause != NotBlocked && !k.Unproven {
					found = append(found, k)
				}
			}
		})
	}
	return found
}
