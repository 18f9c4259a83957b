package disk

import (
	"errors"
	"io"
	"os"

	"github.com/hashicorp/raft"
)

// Remains returns what the folder of a stopped node contains, even if it is damaged: the newest readable
// snapshot, or nil, and the log entries after that snapshot, up to the first one that cannot be read.
func (f *Folder) Remains() (snapshot io.ReadCloser, entries []*raft.Log, err error) {
	newest, err := f.covered()
	if err != nil {
		return nil, nil, err
	}
	if f.Has(logFile) && !f.Has(segmentsDir) {
		entries, err = f.boltEntries()
	} else {
		entries, err = f.segmentEntries(newest.index)
	}
	if err != nil {
		return nil, nil, err
	}
	entries = continuation(newest, entries)
	if newest.id == "" {
		return nil, entries, nil
	}
	snapshot, err = os.Open(f.Path(snapshotsDir + "/" + newest.id + "/state.bin"))
	return snapshot, entries, err
}

// continuation returns the entries that follow the snapshot without a gap. It returns none if the log is from
// another history than the snapshot, which happens if a node crashes after it has received a snapshot and
// before it has deleted its own log (safety.md G5).
func continuation(snapshot snapshotCoverage, entries []*raft.Log) (out []*raft.Log) {
	for _, e := range entries {
		switch {
		case e.Index == snapshot.index && e.Term != snapshot.term:
			return nil
		case e.Index <= snapshot.index:
		case e.Index != snapshot.index+uint64(len(out))+1 || e.Term < snapshot.term:
			return out
		default:
			out = append(out, e)
		}
	}
	return out
}

// boltEntries returns the log of a folder that has not been converted to segments yet.
func (f *Folder) boltEntries() ([]*raft.Log, error) {
	store, err := f.openBolt()
	if err != nil {
		return nil, err
	}
	entries, err := lastRun(store)
	return entries, errors.Join(err, store.Close())
}

// segmentEntries returns the readable entries from the index of the newest snapshot on.
func (f *Folder) segmentEntries(snapshot uint64) (entries []*raft.Log, err error) {
	found, err := f.surveyRemains(snapshot)
	if err != nil {
		return nil, err
	}
	wanted := found.entries
	for len(wanted) > 0 && wanted[0].index < snapshot {
		wanted = wanted[1:]
	}
	err = found.read(f.Path(segmentsDir), wanted, func(entry *raft.Log) error {
		entries = append(entries, entry)
		return nil
	})
	return entries, err
}

// surveyRemains reads the segments of the log, after it has completed an interrupted repair.
func (f *Folder) surveyRemains(snapshot uint64) (*survey, error) {
	if err := f.finishMend(); err != nil {
		return nil, err
	}
	list, _, _ := readList(f.Path(segmentsDir)) // Without the list, all files are read.
	return surveyLog(f.Path(segmentsDir), list, snapshot)
}

// Damage returns the first stored log entries that Remains cannot read, or nil if there are none.
func (f *Folder) Damage() (*Damage, error) {
	newest, err := f.covered()
	if err != nil {
		return nil, err
	}
	if f.Has(logFile) && !f.Has(segmentsDir) {
		return nil, nil // This format has no checksums.
	}
	found, err := f.surveyRemains(newest.index)
	if err != nil {
		return nil, err
	}
	p, _ := f.loadHardState(nil) // Without this record, only the log itself shows where it ends.
	var damage *Damage
	errors.As(found.judge(newest.index, p.Reached), &damage)
	return damage, nil
}
