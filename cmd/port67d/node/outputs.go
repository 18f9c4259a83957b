package node

import (
	"errors"

	"golang.org/x/sys/unix"

	"port67/cluster/journal"
	"port67/storage/disk/diskspace"
	"port67/storage/history"
)

// outputs returns the result of the last write of each optional output, by its name in alarms.
func (n *Node) outputs() map[string]error {
	all := map[string]error{
		"log":                  n.logQueue.health.Err(),
		"lease history":        n.cluster.HistoryErr(),
		"last messages":        n.seen.health.Err(),
		"list of relay agents": n.sources.Err(),
		"ready file":           n.readiness.health.Err(),
	}
	if n.leaseLog != nil {
		all["lease log"] = n.leaseLog.Err()
	}
	if n.tracer != nil {
		all["traces"] = n.tracer.Err()
	}
	return all
}

var errLeaseLogPaused = errors.New("paused, because it shares the disk of the data folder, which is " +
	"filling up: move old files away, or set lease-log.keep in the node file")

// eventsForLeaseLog returns the next piece of the journal, unless the lease log must not grow.
func (n *Node) eventsForLeaseLog(p journal.Place) ([]history.Record, journal.Place, error) {
	if takesScarceSpace(n.settings.LeaseLog, n.settings.Data, n.cluster.DiskNeeded()) {
		return nil, p, errLeaseLogPaused
	}
	return n.cluster.HistoryAfter(p)
}

// takesScarceSpace reports whether files in folder take space that the data folder may need. It reads
// the space itself, because a lease log that catches up writes too much between the readings of the cluster.
func takesScarceSpace(folder, data string, needed uint64) bool {
	var f, d unix.Statfs_t
	var fileF, fileD unix.Stat_t
	if errors.Join(unix.Statfs(folder, &f), unix.Statfs(data, &d), unix.Stat(folder, &fileF),
		unix.Stat(data, &fileD)) != nil {
		return false // The write reports the error.
	}
	free, freeData := f.Bavail*uint64(f.Bsize), d.Bavail*uint64(d.Bsize)
	// Subvolumes of Btrfs and datasets of ZFS have their own device numbers, but the same free space.
	shared := fileF.Dev == fileD.Dev || free == freeData
	return shared && diskspace.Scarce(freeData, d.Blocks*uint64(d.Bsize), needed)
}
