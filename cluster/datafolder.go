package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"port67/cluster/logcodec"
	"port67/cluster/policy"
	"port67/internal/beat"
	"port67/storage"
	"port67/storage/disk"
)

// The marks of free space (safety.md G4). Percentages alone would leave too little on a small disk and ask
// too much of a big one, so each has a floor, and more than plenty is always enough.
const (
	warnPercent  = 15
	lowPercent   = 10
	lowFloor     = 8 << 20
	plenty       = 16 << 30
	fullFloor    = 3 << 20
	configFloor  = 1 << 20 // what a configuration, or a snapshot, must leave free
	reserveSize  = 4 << 20
	spaceEvery   = 500 * time.Millisecond
	trimEvery    = time.Second
	bindsStopped = "the disk of the leader, or of most nodes, is nearly full (%d MiB free here): no new " +
		"bindings until there is room; renewals go on"
	configStopped = "the configuration takes %d KiB of the log, and the disk of the leader, or of most nodes, " +
		"has room for %d KiB: nothing was changed; free some space and apply it again"
	allStopped = "the disk of the leader is full (%d KiB free): nothing is written until there is room"
)

// ExamineDisk says how much room the file system of the data folder has, and how long it takes to make a
// small write durable now.
func (n *Node) ExamineDisk() (disk.Space, disk.SyncTime, error) {
	room, err := n.data.folder.Space()
	if err != nil {
		return room, disk.SyncTime{}, err
	}
	took, err := n.data.folder.MeasureSync(20, 500*time.Millisecond)
	return room, took, err
}

// dataFolder is the data folder of this node: its small files, the log and the snapshots. All fields are set
// by Open and constant afterwards.
type dataFolder struct {
	*localNode
	folder    *disk.Folder
	store     *disk.Log // without entries if damaged is set
	damaged   error     // why the log cannot be used; the node then only asks to become a new member
	snapshots *disk.Snapshots
	// lastAtStart is the index of the last entry that the log had when this node started.
	lastAtStart uint64
	// snapshotter takes snapshots, and has the log behind them deleted.
	snapshotter *snapshotter
	space       *space // free disk space
}

// measureDisk refuses a disk on which syncing takes so long that elections would be lost over it. One that
// was fast enough before is only busy: when the power comes back everything starts at once, and needs
// addresses.
func (d *dataFolder) measureDisk(allowed bool) error {
	took, err := d.folder.MeasureSync(200, 2*time.Second)
	if err != nil {
		d.logger.Warn("the speed of the disk could not be measured; a slow disk can cause elections",
			"folder", d.folder.Dir(), "error", err, "remedy", "run dhcpctl doctor")
		return nil
	}
	d.logger.Info("disk", "sync_median", took.Median, "sync_p99", took.P99)
	proven := d.folder.Has(fileFastDisk)
	if limit := d.timing.ElectionTimeout / 3; took.P99 > limit {
		if !allowed && !proven {
			return fmt.Errorf("data folder %s: one sync in a hundred takes %v, more than %v: the cluster would lose "+
				"its leader over it; use a faster disk, or allow a slow one", d.folder.Dir(), took.P99, limit)
		}
		d.logger.Warn("disk slow: it can cause elections, and clients wait during these", "folder", d.folder.Dir(),
			"sync_p99", took.P99, "limit", limit,
			"remedy", "stop other programs that write to the disk, or move the folder to a faster one")
	} else if !proven {
		_ = d.folder.WriteFile(fileFastDisk, nil) // On a full disk the next start will do.
	}
	return nil
}

// watch is the goroutine that looks after the disk: free space, writes that hang, writes that failed.
func (d *dataFolder) watch(ctx context.Context) error {
	reading := make(chan struct{}, 1) // has an element during an update, which never ends on a disk that hangs
	running := gapDetector{gap: d.timing.DiskHung / 2}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-d.store.Failed(): // G4: after the first error nobody knows what is stored.
			return fmt.Errorf("data folder %s: %w; free some space or replace the disk, then start again",
				d.folder.Dir(), d.store.Err())
		case <-beat.After(min(spaceEvery, d.timing.DiskHung/4)):
		}
		if stuck := min(d.store.Stuck(), running.since(time.Now())); stuck > d.timing.DiskHung { // G3
			return fmt.Errorf("data folder %s: %w: a write has been hanging for %v", d.folder.Dir(), errDiskHung,
				stuck.Round(time.Second))
		} else if stuck > d.timing.DiskSlow {
			d.perMinute.Warn("disk does not answer; this node is silent until it does, so that others can lead",
				"folder", d.folder.Dir(), "for", stuck, "ends_after", d.timing.DiskHung,
				"remedy", "check the disk, for instance with dmesg, and stop other programs that use it")
		}
		select {
		case reading <- struct{}{}:
			go func() {
				d.space.update()
				<-reading
			}()
		default:
		}
	}
}

// space watches the free space of the data folder, and decides with cluster/policy what may still be
// proposed. A node ends when it cannot write its log. So proposals are refused before: first those that give
// new addresses to clients, then all but those of operators.
type space struct {
	ask       func() (disk.Space, error)
	logger    *slog.Logger
	perMinute *slog.Logger // for warnings that can repeat
	// reserve creates a file of a size, or deletes it if the size is 0. So Raft can still store its votes when
	// other programs have filled the disk.
	reserve func(size int64) error

	mu    sync.Mutex
	known bool       // the free space could be read at least once
	last  disk.Space // as last read, less what was written since in configurations; valid if known
	said  string     // the last warning about the free space; empty: there is enough
	// short says, while this node leads, that most voters have too little free space for new bindings.
	short bool
}

// update reads the free space, and warns operators when it crosses a limit. It hangs if the disk does,
// without holding up anything but its caller.
func (s *space) update() {
	got, err := s.ask()
	if err != nil {
		s.perMinute.Warn("the free space of the disk is unknown, and a full disk stops this node", "error", err,
			"remedy", "check whether the folder is mounted")
		return
	}
	if size, due := s.take(got); due && s.reserve != nil {
		// What is given back may be used already, and there is nothing better to do.
		if err := s.reserve(size); err != nil && size > 0 {
			s.perMinute.Warn("too little free space for a reserve; this node stops when the disk is full",
				"error", err, "mib", size>>20, "remedy", "free some space")
		}
	}
}

// take takes the free space as it is now, and returns the size for reserve if that is to change.
func (s *space) take(got disk.Space) (size int64, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if got.NoFiles {
		got.Free = 0 // What is free cannot be used without another file.
	}
	s.last, s.known = got, true
	s.tell(got)
	switch {
	case s.last.Free < fullFloor:
		return 0, true
	case !s.isLow() && s.last.Free > 4*lowFloor:
		return reserveSize, true
	}
	return 0, false
}

// tell warns operators when the free space has crossed a limit.
func (s *space) tell(got disk.Space) {
	say := ""
	remedy := "free some space, enlarge the disk, or set a smaller history.size in the node file"
	switch {
	case got.NoFiles:
		say = "disk has no inodes left: as leader, this node writes nothing but what operators do"
		remedy = "delete files that nobody needs on this file system: df -i shows its inodes"
	case s.isLow():
		say = "disk nearly full: as leader, this node only renews leases"
	case s.below(warnPercent):
		say = "disk filling up"
	}
	if say != s.said && say != "" {
		s.logger.Warn(say, "free_mib", got.Free>>20, "total_mib", got.Total>>20,
			"remedy", remedy)
	}
	if say == "" && s.said != "" {
		s.logger.Info("disk has room again", "free_mib", got.Free>>20)
	}
	s.said = say
}

// seen returns the free space as last read. It does not wait for the disk.
func (s *space) seen() disk.Space {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

func (s *space) below(percent uint64) bool {
	return s.known && s.last.Free < plenty && s.last.Free < s.last.Total/100*percent
}

func (s *space) isLow() bool {
	return s.known && (s.below(lowPercent) || s.last.Free < lowFloor)
}

// low reports whether there is too little free space for new bindings.
func (s *space) low() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isLow()
}

// has reports whether so many octets are free, true if that is not known.
func (s *space) has(octets uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.known || s.last.Free >= octets
}

// room returns how much the journal of leases may write.
func (s *space) room() disk.Room {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.isLow():
		return disk.RoomNone
	case s.below(warnPercent):
		return disk.RoomTight
	}
	return disk.RoomEnough
}

// setShort sets whether most voters have too little free space for new bindings.
func (s *space) setShort(short bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.short = short
}

// admit returns why c must not be proposed now, nil if it may.
func (s *space) admit(c storage.Command) error {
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
	if policy.Routine(c) {
		return fmt.Errorf("%w: "+allStopped, storage.ErrOverloaded, s.last.Free>>10)
	}
	return nil
}

// admitConfig refuses a configuration that does not fit into the free space. It is the only command of an
// operator that can have megabytes, and an entry that does not fit ends every node that has to store it. If
// other nodes are short of space, their disks are assumed to be nearly full.
func (s *space) admitConfig(c storage.SetConfig) error {
	if !s.known {
		return nil
	}
	b, err := logcodec.EncodeCommand(c)
	if err != nil {
		return nil //nolint:nilerr // What cannot be encoded is refused where it is to be written.
	}
	free := s.last.Free
	if s.short {
		free = min(free, fullFloor)
	}
	room := free - min(free, configFloor)
	if size := uint64(len(b)); size > room {
		return fmt.Errorf("%w: "+configStopped, storage.ErrOverloaded, (size+1023)>>10, room>>10)
	}
	// The next one may come before the free space is read again.
	s.last.Free -= min(s.last.Free, uint64(len(b)))
	return nil
}

// gapDetector measures since when this process has been running without a pause. After a pause (a stopped
// process or machine) a write of the log seems to have hung all that time, although the disk is well.
type gapDetector struct {
	gap   time.Duration // the shortest time between two calls that counts as a pause
	begun time.Time     // the first call after the last pause
	last  time.Time     // the last call
}

// since returns how long ago the last pause ended, and must be called regularly.
func (v *gapDetector) since(now time.Time) time.Duration {
	if v.last.IsZero() || now.Sub(v.last) > v.gap {
		v.begun = now
	}
	v.last = now
	return now.Sub(v.begun)
}
