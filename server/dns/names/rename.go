package names

import (
	"net/netip"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// renamePause is the minimum time between a client's last log entry and an entry that only changes its name.
const renamePause lease.Seconds = 5

// Renamed reports whether a renewal of address a by c changes the name of the lease, and whether the change
// may go through the log at now. The first change after the client got the address may do so at once, because
// many machines set their name just after they have started (design/dns.md#renamed-clients).
func Renamed(v storage.View, c *storage.Client, a netip.Addr, now lease.Instant) (changes, due bool) {
	if c.Hostname == "" && !c.Unnamed {
		return false, false
	}
	l, ok := v.Lease(a)
	changes = ok && (c.Unnamed != l.Unnamed ||
		c.Hostname != "" && config.FirstLabel(c.Hostname) != config.FirstLabel(l.Hostname))
	return changes, changes && (l.Last == l.Start || l.Last.Add(renamePause) <= now)
}
