// Package salvage reads the state from the data folder of a stopped node, so that a new cluster can continue
// with it. It applies the whole log, including the newest entries, which may not have been committed.
//
// A node without a quorum cannot determine which of the last entries in its log were committed, and after a
// restart it applies none of the entries after its snapshot. A backup from such a node would lack
// acknowledged changes. The state of the folder is restored like a backup that was taken at the time of the
// last entry.
//
// An entry is certainly committed if a later checkpoint names it. It is also certainly committed if the same
// leader proposed the next entry within a second, because a leader waits up to 3 s for each commit. In both
// cases, all earlier entries are committed, too.
//
// A later leader may have replaced the remaining entries, and assigned their addresses to other clients. So a
// client with an earlier booking that still runs keeps only that booking. All other leases of these entries
// are uncertain: each address goes to the client that renews it first, and ending the recovery does not free
// the address.
//
// An operator's change in the remaining entries takes effect, even if its outcome was reported to the
// operator as unknown. The old cluster may have continued without the change. So the recovery also covers the
// earlier configuration, and a reservation from these entries counts as made during the recovery.
//
// A wall time in the remaining entries never makes the data look younger, because it may come from a leader
// whose machine was suspended.
//
// If the log and the snapshot have different terms at the snapshot's index, the snapshot has replaced the log
// (G5), so the log is not applied.
//
// This package is a shell.
package salvage

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"github.com/hashicorp/raft"

	"port67/cluster/logcodec"
	"port67/storage"
	"port67/storage/disk"
	"port67/storage/lease"
)

// Result is the content of a data folder.
type Result struct {
	// State is only for storage.State.Prepare.
	State *storage.State
	// Damage names the log entries that cannot be read. State ends before the first of them. Damage is nil if
	// the log is complete.
	Damage *disk.Damage
}

// Read returns the contents of the data folder dir, which must not be in use. commitTimeout is the time after
// which a leader stops waiting for the commit of an entry.
func Read(dir string, commitTimeout time.Duration) (r Result, err error) {
	f, err := disk.Open(dir, storage.Level)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	r.State, err = stateOf(f, commitTimeout)
	if err == nil {
		r.Damage, err = f.Damage()
	}
	if err != nil {
		return Result{}, fmt.Errorf("data folder %s: %w", dir, err)
	}
	return r, nil
}

// stateOf restores the newest snapshot of f, and applies the log after it.
func stateOf(f *disk.Folder, commitTimeout time.Duration) (*storage.State, error) {
	snapshot, log, err := f.Remains()
	if err != nil {
		return nil, err
	}
	if snapshot != nil {
		defer snapshot.Close()
	}
	return Replay(snapshot, log, commitTimeout)
}

// Replay returns the state that results from a snapshot, which may be nil, and the log after it. The state is
// only for a restore.
func Replay(snapshot io.Reader, log []*raft.Log, commitTimeout time.Duration) (s *storage.State, err error) {
	s = storage.New()
	if snapshot != nil {
		if s, err = storage.Restore(bufio.NewReader(snapshot)); err != nil {
			return nil, err
		}
	}
	var entries []entry
	for _, l := range log {
		if l.Type != raft.LogCommand {
			continue // The library's own entries do not change the state.
		}
		e, err := logcodec.Decode(l.Data)
		if err != nil {
			return nil, fmt.Errorf("log entry %d: %w", l.Index, err)
		}
		entries = append(entries, entry{e, l.Index, l.Term})
	}
	replay(s, entries, lastCommitted(entries, commitTimeout))
	if storage.ViewOf(s).ClusterID() == "" {
		return nil, errors.New("the beginning of the log is missing: use another node's data folder, or a backup")
	}
	return s, nil
}

// entry is a log entry with its position.
type entry struct {
	storage.Entry
	index, term uint64
}

// lastCommitted returns the index of the newest entry that the log proves to be committed, or 0.
//
// A checkpoint proves it for the entry that it names. Also, a leader proposes an entry only when its previous
// entry is committed, or when commitTimeout has passed. So an entry was committed if the same leader proposed
// the next one sooner.
func lastCommitted(entries []entry, commitTimeout time.Duration) (index uint64) {
	// Entries have their time in whole seconds, and cluster time may run a little slow.
	soon := lease.Instant(commitTimeout/time.Second) - 2
	for i, e := range entries {
		if i > 0 && e.term == entries[i-1].term && e.At-entries[i-1].At <= soon {
			index = max(index, entries[i-1].index)
		}
		for _, c := range e.Commands {
			if c, ok := c.(storage.Checkpoint); ok {
				index = max(index, c.Index)
			}
		}
	}
	return index
}

// replay applies all entries to s. Then it stops trusting the bookings of the entries after committed,
// because a later leader may have replaced these entries and given the addresses to other clients.
func replay(s *storage.State, entries []entry, committed uint64) {
	earlier := map[netip.Addr]lease.Lease{} // as of the entry committed
	var booked []netip.Addr
	for _, e := range entries {
		if e.index <= committed {
			s.Apply(e.index, e.Entry)
			continue
		}
		s.NoteUncommitted()
		noteLeases(earlier, storage.ViewOf(s), e.Commands)
		flat, results := storage.Flat(e.Entry, s.Apply(e.index, e.Entry))
		for i, c := range flat.Commands {
			if _, books := bookedAddr(c); books && results[i].Refusal == storage.Granted {
				a := results[i].Lease.Addr
				if _, noted := earlier[a]; !noted { // A later entry must not find this lease, and trust it.
					earlier[a] = lease.Lease{}
				}
				booked = append(booked, a)
			}
		}
	}
	for _, a := range booked {
		s.RevertBooking(a, earlier[a])
	}
}

// noteLeases adds the leases of the addresses that commands may book, unless leases has the address already.
func noteLeases(leases map[netip.Addr]lease.Lease, v storage.View, commands []storage.Command) {
	for _, c := range commands {
		if batch, ok := storage.Bare(c).(storage.Batch); ok {
			noteLeases(leases, v, batch.Commands)
		}
		named, books := bookedAddr(c)
		if !books {
			continue
		}
		// A client can get another address than the one that the command names.
		for _, a := range []netip.Addr{named, v.Outlook(storage.Bare(c)).Lease.Addr} {
			if _, noted := leases[a]; !noted {
				leases[a], _ = v.Lease(a)
			}
		}
	}
}

// bookedAddr returns the address that c asks to book, and false if c books nothing.
func bookedAddr(c storage.Command) (netip.Addr, bool) {
	switch c := storage.Bare(c).(type) {
	case storage.Bind:
		return c.Addr, true
	case storage.Extend:
		return c.Addr, true
	case storage.TakeLease:
		return c.Addr, true
	}
	return netip.Addr{}, false
}
