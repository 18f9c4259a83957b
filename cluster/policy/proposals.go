package policy

import (
	"slices"

	"port67/storage"
)

// Binds reports whether c may give an address to a client that does not have it. Such commands are refused
// first when disks fill up (safety.md G4). A DHCPv6 renewal does not count, although it also asks for a
// replacement of each lease and for its empty IAs, because a Batch is committed whole or not at all.
func Binds(c storage.Command) bool {
	switch c := storage.Bare(c).(type) {
	case storage.Batch:
		return slices.ContainsFunc(c.Commands, Binds) && !slices.ContainsFunc(c.Commands, renews)
	case storage.Offer:
		return true
	case storage.Bind:
		switch c.Mode {
		case storage.Selecting, storage.InitReboot, storage.BOOTP, storage.Rapid:
			return true
		}
	}
	return false
}

func renews(c storage.Command) bool {
	b, ok := c.(storage.Bind)
	return ok && (b.Mode == storage.Renewing || b.Mode == storage.Rebinding)
}
