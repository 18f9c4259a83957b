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
)

const (
	// mendedDir is a log that was made anew and is complete, until it has taken the place of the damaged
	// one.
	mendedDir = "log.mended"
	// asideDamaged is for what was damaged and is in use no more. People may look at it, and remove it.
	asideDamaged = asidePrefix + "damaged"
)

// openChecked opens the log in segments if all is there that others may rely on; else the error has a
// Damage. What else is damaged is made anew, or set aside, with a warning.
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
	p, lost := promise{Kept: kept}, error(nil)
	if format >= promisesFormat {
		p, lost = f.loadPromise(kept)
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
		// The others remember a vote, and this node asks them before it takes part (safety.md P15); alone
		// it needs none.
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
	if format >= promisesFormat {
		log.promises, err = f.openPromises(p, log.meta.SetStable)
	}
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

// settle has the library find what was found: it removes what a power cut has torn, or makes the log anew,
// with the votes that go with it.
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

// finishMend has a log that was made anew take the place of the other. It can be done again.
func (f *Folder) finishMend() error {
	if !f.Has(mendedDir) {
		return nil
	}
	if err := f.sync(); err != nil { // Not before the new name is durable may the old log go.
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

// setAside moves what is damaged out of the way. What was set aside under the same name before is removed.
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
	return errors.Join(syncDir(filepath.Dir(to)), f.sync())
}

// copyTo stores the newest entries of the log in dir in another one.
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

// read calls f with entries of the log in dir, in their order. It reads each file once.
func (c *survey) read(dir string, entries []entryAt, f func(*raft.Log) error) error {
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
