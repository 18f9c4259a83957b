package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"port67/internal/atomicfile"
)

const (
	// mendedDir holds a completely rebuilt log until it replaces the damaged log.
	mendedDir = "log.mended"
	// asideDamaged holds damaged data that is no longer used. Operators may inspect and remove it.
	asideDamaged = asidePrefix + "damaged"
)

// openChecked opens the segmented log if it has all entries that other nodes may rely on. Otherwise the error
// wraps a Damage. Other damaged data is rebuilt or set aside, with a warning.
func (f *Folder) openChecked(format uint32, logger hclog.Logger) (*segments, error) {
	dir := f.Path(segmentsDir)
	snapshot, err := f.covered()
	if err != nil {
		return nil, err
	}
	list, kept, wrong := readList(dir)
	if errors.Is(wrong, fs.ErrNotExist) {
		list, wrong = &types.PersistentState{}, nil
	}
	if wrong != nil && !errors.Is(wrong, ErrDamaged) {
		return nil, wrong
	}
	found, err := surveyLog(dir, list, snapshot.index)
	if err != nil {
		return nil, err
	}
	p, lost := hardState{Kept: kept}, error(nil)
	if format >= stableFormat {
		p, lost = f.loadHardState(kept)
	} else if kept == nil {
		lost = wrong
	}
	if err := found.judge(snapshot.index, p.Reached); err != nil {
		var damage *Damage
		if errors.As(err, &damage) && len(snapshot.damaged) > 0 && damage.From == snapshot.index+1 {
			damage.File, damage.At = snapshotsDir+"/"+snapshot.damaged[0], 0
		}
		return nil, err
	}
	for _, id := range snapshot.damaged {
		f.warn("snapshot %s is damaged and was set aside; an older snapshot and the log contain all data", id)
		if err := f.setAside(snapshotsDir + "/" + id); err != nil {
			return nil, err
		}
	}
	votes := kept
	if lost != nil {
		// The other nodes remember the vote, and this node asks them before it participates (safety.md P15).
		// A single node does not need its vote.
		f.warn("%v: the last vote of this node is lost", lost)
		votes = map[string][]byte{keyTerm: binary.LittleEndian.AppendUint64(nil, max(snapshot.term, found.term()))}
		p.Kept = votes
	}
	if err := f.settle(found, votes, logger); err != nil {
		return nil, err
	}
	log, err := openSegments(dir, logger)
	if err != nil {
		return nil, err
	}
	for _, e := range found.newest() {
		log.sums.put(e.index, e.sum)
	}
	if format >= stableFormat {
		log.stable, err = f.openStableStore(p, log.meta.SetStable)
	}
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

// settle repairs the log so that the library reads the same entries as the survey. It removes a torn write,
// or rebuilds the log with the given votes.
//
// Below feature level 3, a damaged newest write always counts as torn, however long ago it was made.
func (f *Folder) settle(found *survey, votes map[string][]byte, logger hclog.Logger) error {
	if !found.foreign {
		torn, err := found.cutTorn(f.Path(segmentsDir))
		if torn {
			f.warn("the last write to the log was incomplete, as after a power cut, and was removed")
		}
		return err
	}
	f.warn("the log was inconsistent and has been rebuilt; no entry is missing")
	if err := os.RemoveAll(f.Path(segmentsNew)); err != nil {
		return err
	}
	if err := os.Mkdir(f.Path(segmentsNew), 0o700); err != nil {
		return err
	}
	to, err := openSegments(f.Path(segmentsNew), logger)
	if err != nil {
		return err
	}
	for name, value := range votes {
		err = errors.Join(err, to.meta.SetStable([]byte(name), value))
	}
	err = errors.Join(err, found.copyTo(to, f.Path(segmentsDir)))
	if err = errors.Join(err, to.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Path(segmentsNew), f.Path(mendedDir)); err != nil {
		return err
	}
	return f.finishMend()
}

// finishMend replaces the log with the rebuilt log. It is idempotent.
func (f *Folder) finishMend() error {
	if !f.Has(mendedDir) {
		return nil
	}
	if err := f.sync(); err != nil { // The new name must be durable before the old log is moved.
		return err
	}
	if f.Has(segmentsDir) {
		if err := f.setAside(segmentsDir); err != nil {
			return err
		}
	}
	if err := os.Rename(f.Path(mendedDir), f.Path(segmentsDir)); err != nil {
		return err
	}
	return f.sync()
}

// setAside moves a damaged file or folder aside. Anything set aside earlier under the same name is removed.
func (f *Folder) setAside(name string) error {
	to := f.Path(asideDamaged + "/" + filepath.Base(name))
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if err := os.Rename(f.Path(name), to); err != nil {
		return err
	}
	return errors.Join(atomicfile.SyncDir(filepath.Dir(to)), f.sync())
}

// copyTo copies the newest consecutive entries of the log in dir to another log.
func (c *survey) copyTo(to raft.LogStore, dir string) error {
	var batch []*raft.Log
	newest := c.newest()
	left := len(newest)
	return c.read(dir, newest, func(entry *raft.Log) error {
		left--
		if batch = append(batch, entry); len(batch) < convertBatch && left > 0 {
			return nil
		}
		full := batch
		batch = nil
		return to.StoreLogs(full)
	})
}

// read calls f for the given entries of the log in dir, in order. It reads each file once.
func (c *survey) read(dir string, entries []logLocation, f func(*raft.Log) error) error {
	file, content := -1, []byte(nil)
	for _, e := range entries {
		if e.file != file {
			b, err := os.ReadFile(filepath.Join(dir, c.files[e.file].name))
			if err != nil {
				return err
			}
			file, content = e.file, b
		}
		entry, ok := e.read(content)
		if !ok || sumOf(entry) != e.sum {
			return fmt.Errorf("%s: log entry %d: %w while it was copied", c.files[e.file].name, e.index, ErrDamaged)
		}
		if err := f(entry); err != nil {
			return err
		}
	}
	return nil
}
