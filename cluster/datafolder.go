package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"port67/cluster/policy"
	"port67/internal/wallclock"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/disk/diskspace"
)

// Further thresholds of free space, besides those of package diskspace (safety.md G4).
const (
	fullFloor    = 3 << 20
	configFloor  = 1 << 20 // the space that a configuration or a snapshot must leave free
	reserveSize  = 4 << 20
	spaceEvery   = 500 * time.Millisecond
	trimEvery    = time.Second
	bindsStopped = "the disk of the leader, or of most nodes, is nearly full (%d MiB free here): new leases " +
		"are refused until there is space; renewals continue"
	configStopped = "the configuration needs %d KiB in the log, but the disk of the leader, or of most nodes, " +
		"has space for only %d KiB: nothing was changed; free some space and apply it again"
	allStopped = "the disk of the leader is full (%d KiB free): nothing is written until there is space"
)

// ExamineDisk returns the free space on the file system of the data folder, and the time that a small write
// currently takes to sync.
func (n *Node) ExamineDisk() (disk.Space, disk.SyncTime, error) {
	room, err := n.data.folder.Space()
	if err != nil {
		return room, disk.SyncTime{}, err
	}
	took, err := n.data.folder.MeasureSync(20, 500*time.Millisecond)
	return room, took, err
}

// DiskNeeded returns the free space that the log and the snapshots of this node need, in bytes.
func (n *Node) DiskNeeded() uint64 { return n.data.space.needed() }

// DiskTight reports whether the disk has so little free space that optional files must not grow.
func (n *Node) DiskTight() bool {
	space := n.data.space.seen()
	return diskspace.Scarce(space.Free, space.Total, n.DiskNeeded())
}

// dataFolder is the data folder of this node: its small files, the log and the snapshots. All fields but lost
// and slowAt are set by Open and constant afterwards.
type dataFolder struct {
	*localNode
	folder    *disk.Folder
	store     *disk.Log // empty if damaged is set
	damaged   error     // why the log cannot be used; the node then only asks to become a new member
	snapshots *disk.Snapshots
	// lastAtStart is the index of the last entry that the log had when this node started.
	lastAtStart uint64
	// snapshotter takes snapshots, and triggers the compaction of the log.
	snapshotter *snapshotter
	space       *spaceMonitor // free disk space
	lost        atomic.Bool   // the last result of folder.Lost

	slowAt atomic.Pointer[time.Time] // the end of the last slow sync; nil: there was none
}

// measureDisk returns an error if the disk syncs so slowly that the cluster would lose its leader, unless
// allowed is set. A disk that was fast enough at an earlier start is accepted, because it is only busy: after
// a power failure, everything starts at once and needs addresses.
func (d *dataFolder) measureDisk(allowed bool) error {
	took, err := d.folder.MeasureSync(200, d.timing.DiskTest)
	if err != nil {
		d.logger.Warn("the speed of the disk could not be measured; a slow disk can cause elections",
			"folder", d.folder.Dir(), "error", err, "remedy", "run dhcpctl doctor")
		return nil
	}
	d.logger.Info("disk", "sync_median", took.Median, "sync_p99", took.P99)
	proven := d.folder.Has(fileFastDisk)
	if limit := d.timing.ElectionTimeout / 3; took.P99 > limit {
		if !allowed && !proven {
			return fmt.Errorf("data folder %s: the 99th percentile of the sync time is %v, above the limit of %v, "+
				"so the cluster would lose its leader; use a faster disk, or set allow-slow-disk in the node file",
				d.folder.Dir(), took.P99, limit)
		}
		d.logger.Warn("disk slow: it can cause elections, during which clients wait", "folder", d.folder.Dir(),
			"sync_p99", took.P99, "limit", limit,
			"remedy", "stop other programs that write to the disk, or move the folder to a faster one")
	} else if !proven {
		_ = d.folder.WriteFile(fileFastDisk, nil) // If the disk is full, the next start tries again.
	}
	return nil
}

// watch is the goroutine that monitors the disk for low free space, hung writes, failed writes and the loss
// of the folder.
func (d *dataFolder) watch(ctx context.Context) error {
	reading := make(chan struct{}, 1) // full during an update, which never returns if the disk hangs
	running := gapDetector{gap: d.timing.DiskHung / 2}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-d.store.Failed(): // G4: after the first error, the content of the store is unknown.
			return fmt.Errorf("data folder %s: %w; free some space or replace the disk, then start again",
				d.folder.Dir(), d.store.Err())
		case <-wallclock.After(min(spaceEvery, d.timing.DiskHung/4)):
		}
		if stuck := min(d.store.Stuck(), running.since(time.Now())); stuck > d.timing.DiskHung { // G3
			return fmt.Errorf("data folder %s: %w: a write has been hanging for %v", d.folder.Dir(), errDiskHung,
				stuck.Round(time.Second))
		} else if stuck > d.timing.DiskSlow {
			d.perMinute.Warn("disk does not answer; this node stays silent until it does, so that another "+
				"node can lead",
				"folder", d.folder.Dir(), "for", stuck, "ends_after", d.timing.DiskHung,
				"remedy", "check the disk, for instance with dmesg, and stop other programs that use it")
		}
		select {
		case reading <- struct{}{}:
			go func() {
				d.checkLost()
				d.space.update()
				<-reading
			}()
		default:
		}
	}
}

// checkLost records whether the folder was emptied or moved. The node keeps running, because its memory may
// be the last copy of the state. If the disk hangs, checkLost blocks only its caller.
func (d *dataFolder) checkLost() {
	lost := d.folder.Lost()
	was := d.lost.Swap(lost)
	switch {
	case lost && !was:
		d.logger.Error("the data folder was emptied or moved, so this node loses its data when it stops",
			"folder", d.folder.Dir(), "remedy", "do not stop the node; create a backup, and follow dhcpctl doctor")
	case was && !lost:
		d.logger.Info("the data folder is back", "folder", d.folder.Dir())
	}
}

// spaceMonitor monitors the free space of the data folder, and uses cluster/policy to decide which commands
// may still be proposed. A node exits when it cannot write its log, so proposals are refused before the disk
// is full: first commands that assign new addresses to clients, then all commands except those of operators.
type spaceMonitor struct {
	ask       func() (disk.Space, error)
	logger    *slog.Logger
	perMinute *slog.Logger // for warnings that can repeat
	// reserve creates a placeholder file of the given size, or deletes it if the size is 0. Deleting it lets
	// Raft still store its votes when other programs have filled the disk.
	reserve       func(size int64) error
	encode        func(storage.Command) ([]byte, error)
	limits        LogLimits
	snapshotBytes atomic.Uint64 // the size of the newest snapshot

	mu    sync.Mutex
	known bool       // the free space has been read at least once
	last  disk.Space // the last reading, minus configurations written since; valid if known
	said  string     // the last warning about free space; empty if there is enough
	// short is true while this node leads and most voters have too little free space for new bindings.
	short bool
	// lowAt is the last time at which low has returned true, and so at which other nodes may have been told.
	lowAt time.Time
}

// update reads the free space, and warns operators when it crosses a threshold. If the disk hangs, update
// blocks only its caller.
func (s *spaceMonitor) update() {
	got, err := s.ask()
	if err != nil {
		s.perMinute.Warn("the free space of the disk is unknown, and a full disk stops this node", "error", err,
			"remedy", "check whether the folder is mounted")
		return
	}
	if size, due := s.take(got); due && s.reserve != nil {
		// Errors in deleting the reserve are ignored: its space may be in use already, and nothing else
		// helps.
		if err := s.reserve(size); err != nil && size > 0 {
			s.perMinute.Warn("too little free space for a reserve; this node stops when the disk is full",
				"error", err, "mib", size>>20, "remedy", "free some space")
		}
	}
}

// take records a reading of the free space. If the reserve has to change, it returns the new size and true.
func (s *spaceMonitor) take(got disk.Space) (size int64, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if got.NoFiles {
		got.Free = 0 // Free space is useless if no file can be created.
	}
	s.last, s.known = got, true
	s.tell(got)
	switch {
	case s.last.Free < fullFloor:
		return 0, true
	case !s.isLow() && s.last.Free > 4*diskspace.Floor:
		return reserveSize, true
	}
	return 0, false
}

// tell warns operators when the free space has crossed a threshold.
func (s *spaceMonitor) tell(got disk.Space) {
	say := ""
	remedy := "free some space, enlarge the disk, or set a smaller history.size in the node file"
	switch {
	case got.NoFiles:
		say = "disk has no inodes left: as leader, this node writes only changes made by operators"
		remedy = "delete unneeded files on this file system; df -i shows its inodes"
	case s.isLow():
		say = "disk nearly full: as leader, this node only renews leases"
	case diskspace.Low(s.last.Free, s.last.Total):
		say = "disk nearly full, but it still has space for new leases"
	case diskspace.Tight(s.last.Free, s.last.Total):
		say = "disk filling up"
	}
	if say != s.said && say != "" {
		s.logger.Warn(say, "free_mib", got.Free>>20, "total_mib", got.Total>>20,
			"remedy", remedy)
	}
	if say == "" && s.said != "" {
		s.logger.Info("disk has enough space again", "free_mib", got.Free>>20)
	}
	s.said = say
}

// seen returns the free space as last read. It does not wait for the disk.
func (s *spaceMonitor) seen() disk.Space {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// isLow is like low, for a caller that holds mu.
func (s *spaceMonitor) isLow() bool {
	return s.known && diskspace.Exhausted(s.last.Free, s.last.Total, s.needed())
}

// needed returns the free space that the log and the snapshots need, in bytes.
func (s *spaceMonitor) needed() uint64 {
	limits := s.limits.withDefaults()
	return diskspace.Needed(limits.Octets+limits.KeepOctets, s.snapshotBytes.Load())
}

// refusesBindings reports whether admit refuses new bindings. It matters only on the leader.
func (s *spaceMonitor) refusesBindings() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isLow() || s.short
}

// low reports whether there is too little free space for new bindings.
func (s *spaceMonitor) low() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isLow() {
		return false
	}
	s.lowAt = time.Now()
	return true
}

// wasLowAfter reports whether low has returned true after a time.
func (s *spaceMonitor) wasLowAfter(t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.lowAt.IsZero() && s.lowAt.After(t)
}

// has reports whether the given number of bytes is free. It returns true if the free space is unknown.
func (s *spaceMonitor) has(octets uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.known || s.last.Free >= octets
}

// room returns the level of free space, which determines how much the lease journal may write.
func (s *spaceMonitor) room() disk.WriteLimit {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.isLow():
		return disk.WriteNothing
	case diskspace.NearlyExhausted(s.last.Free, s.last.Total, s.needed()):
		return disk.WriteLittle
	}
	return disk.WriteAll
}

// setShort sets whether most voters have too little free space for new bindings.
func (s *spaceMonitor) setShort(short bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.short = short
}

// admit returns an error if there is too little free space to propose c now.
func (s *spaceMonitor) admit(c storage.Command) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c, ok := storage.Bare(c).(storage.SetConfig); ok {
		return s.admitConfig(c)
	}
	if !s.isLow() && !s.short {
		return nil
	}
	if policy.Binds(c) {
		return fmt.Errorf("%w: "+bindsStopped, storage.ErrOverloaded, s.last.Free>>20)
	}
	if !s.known || s.last.Free >= fullFloor {
		return nil
	}
	if storage.Routine(c) {
		return fmt.Errorf("%w: "+allStopped, storage.ErrOverloaded, s.last.Free>>10)
	}
	return nil
}

// admitConfig refuses a configuration that does not fit into the free space. SetConfig is the only operator
// command that can be megabytes long, and an entry that does not fit stops every node that has to store it.
// If most voters are short of space, their disks are assumed to be nearly full.
func (s *spaceMonitor) admitConfig(c storage.SetConfig) error {
	if !s.known {
		return nil
	}
	b, err := s.encode(c)
	if err != nil {
		return nil //nolint:nilerr // A command that cannot be encoded is refused when its entry is built.
	}
	free := s.last.Free
	if s.short {
		free = min(free, fullFloor)
	}
	room := free - min(free, configFloor)
	if size := uint64(len(b)); size > room {
		return fmt.Errorf("%w: "+configStopped, storage.ErrOverloaded, (size+1023)>>10, room>>10)
	}
	// The next configuration may arrive before the free space is read again.
	s.last.Free -= min(s.last.Free, uint64(len(b)))
	return nil
}

// gapDetector measures how long this process has been running without a pause. After a pause (a stopped
// process or machine), a log write seems to have hung for the whole pause, although the disk is healthy.
type gapDetector struct {
	gap   time.Duration // the shortest time between two calls that counts as a pause
	begun time.Time     // the first call after the last pause
	last  time.Time     // the last call
}

// since returns the time since the last pause ended. It must be called regularly.
func (v *gapDetector) since(now time.Time) time.Duration {
	if v.last.IsZero() || now.Sub(v.last) > v.gap {
		v.begun = now
	}
	v.last = now
	return now.Sub(v.begun)
}
