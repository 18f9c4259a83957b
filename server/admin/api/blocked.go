package api

import (
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/reservation/blocked"
)

// BlocksAt returns the blocks of those addresses that are known to be blocked. It reads a few at a time, so
// that the log does not wait.
func (b Backend) BlocksAt(addresses []netip.Addr) (found []blocked.Block) {
	var f blocked.Finder
	for some := range slices.Chunk(addresses, CountedAtOnce) {
		b.Cluster.Read(func(v storage.View) {
			for _, a := range some {
				if k := f.At(v, a); k.Cause != blocked.No && !k.Unproven {
					found = append(found, k)
				}
			}
		})
	}
	return found
}
