package names

import (
	"net/netip"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// A renewal within the booking needs no log entry, and the entry that extends a booking carries no name. So a
// renewal that changes the first label of the name, or the wish to have no name, goes through the log
// (RFC 4702 §4). A node without contact with the leader answers within the booking and reports the old name,
// because an address matters more than a name.
//
// Such an entry needs a pause of five seconds after the client's last entry, so a client that alternates its
// name cannot flood the log. No pause applies while the last entry is from the second in which the client got
// the address. Both times are in the lease, so all nodes enforce one limit without any further state.
//
// If a client changes its name within about a second of its last REQUEST, the old name can return until the
// next renewal. The cause is a node that has not learned of the answer to that REQUEST, and handles it again
// in its turn.

// renamePause is the minimum time between a client's last log entry and an entry that only changes its name.
const renamePause lease.Seconds = 5

// Renamed reports whether a renewal of address a by c changes the name of the lease, and whether the change
// may go through the log at now. The first change after the client got the address may do so at once, because
// many machines set their name just after they have started.
func Renamed(v storage.View, c *storage.Client, a netip.Addr, now lease.Instant) (changes, due bool) {
	if c.Hostname == "" && !c.Unnamed {
		return false, false
	}
	l, ok := v.Lease(a)
	changes = ok && (c.Unnamed != l.Unnamed ||
		c.Hostname != "" && config.FirstLabel(c.Hostname) != config.FirstLabel(l.Hostname))
	return changes, changes && (l.Last == l.Start || l.Last.Add(renamePause) <= now)
}
