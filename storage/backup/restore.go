package backup

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"port67/storage"
)

// RestoreOptions holds the options of Restore.
type RestoreOptions struct {
	Keys
	// Until is the time up to which changes are applied. If it is zero, all changes are applied.
	Until time.Time
	// Decode decodes a log entry.
	Decode func([]byte) (storage.Entry, error)
	Watch  Watch
}

// reached reports whether a state as of the time at has reached Until.
func (w *RestoreOptions) reached(at time.Time) bool { return !w.Until.IsZero() && !at.Before(w.Until) }

// Restored is a restored state and its source.
type Restored struct {
	*Archive // the full backup
	State    *storage.State
	Reaches  time.Time // the state contains everything up to this time
}

// Restore verifies a full backup, restores its state, and applies the changes in the same folder as the
// cluster's nodes applied them. The result has the digest that the cluster had at that time.
//
// If a file is missing, damaged or from another history, the error names it, unless the requested time is
// before that file. Every file is read twice.
func Restore(path string, w RestoreOptions) (*Restored, error) {
	m := &meter{watch: w.Watch, all: 2 * sizeOf(path)}
	a, f, err := open(path, m)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if !w.Until.IsZero() && w.Until.Before(a.Created) {
		return nil, fmt.Errorf("%s: made at %s, which is later than %s: use an older backup", path,
			a.Created.Format(time.RFC3339), w.Until.Format(time.RFC3339))
	}
	identities, err := a.unlock(w.Keys)
	if err != nil {
		return nil, err
	}
	s, err := a.State(identities)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	_, changes, err := a.changes(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	m.all += 2 * sizeOf(changes...)
	r := &Restored{a, s, a.Created}
	return r, (&reader{r, a.Index}).applyFiles(changes, &w)
}

// reader reads the changes for a restore.
type reader struct {
	*Restored
	last uint64 // the index of the last entry that was applied or inspected
}

// applyFiles applies the changes in files, which are in log order.
func (r *reader) applyFiles(files []string, w *RestoreOptions) error {
	for _, name := range files {
		reached := w.reached(r.Reaches)
		if err := r.take(name, w); err != nil && !reached {
			return fmt.Errorf("%w; to restore everything before this file, use --until %s", err,
				r.Reaches.Format(time.RFC3339))
		}
	}
	if !w.Until.IsZero() && !w.reached(r.Reaches) {
		return fmt.Errorf("no changes are known after %s: omit --until to restore up to that time",
			r.Reaches.Format(time.RFC3339))
	}
	return nil
}

// take applies the changes in one file, up to the requested time.
func (r *reader) take(name string, w *RestoreOptions) error {
	a, f, err := open(name, r.meter)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := r.join(a, w); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// join checks that the changes in a follow the state, and then decrypts and applies them.
func (r *reader) join(a *Archive, w *RestoreOptions) error {
	index := storage.ViewOf(r.State).Index()
	switch {
	case !bytes.Equal(a.Authority, r.Authority):
		return errors.New("signed by a different authority than the backup (after a replacement of the " +
			"authority, use a later full backup)")
	case a.After > index && !w.reached(r.Reaches):
		return fmt.Errorf("begins after log entry %d, but the preceding file ends with entry %d: a file is missing",
			a.After, index)
	case a.After > r.last:
		r.State.ForeseeGap()
	}
	identities, err := a.unlock(w.Keys)
	if err != nil {
		return err
	}
	content, err := a.open(identities)
	if err != nil {
		return err
	}
	return a.explain(r.replay(a, content, w))
}

// replay applies log entries. Entries after the requested time are only inspected, because clients hold the
// leases that these entries granted.
func (r *reader) replay(a *Archive, content *bufio.Reader, w *RestoreOptions) error {
	over, cut := w.reached(r.Reaches), !w.Until.IsZero() && a.Created.After(w.Until)
	for {
		index, b, err := nextEntry(content)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		e, err := w.Decode(b)
		if err != nil {
			return fmt.Errorf("log entry %d: %w", index, err)
		}
		if index <= r.last { // Files may overlap.
			continue
		}
		r.last = index
		over = over || cut && r.dateOf(a, e).After(w.Until)
		if over {
			r.State.Foresee(e)
			continue
		}
		r.State.Apply(index, e)
	}
	if over {
		r.Reaches = w.Until
		return nil
	}
	if err := a.checkDigest(r.State); err != nil {
		return err
	}
	r.Reaches = a.Created
	return nil
}

// nextEntry reads one entry that Changes has written. It returns io.EOF at the end.
func nextEntry(from *bufio.Reader) (index uint64, entry []byte, err error) {
	if index, err = binary.ReadUvarint(from); err != nil {
		return 0, nil, err
	}
	size, err := binary.ReadUvarint(from)
	if err != nil {
		return 0, nil, errCutOff
	}
	entry, err = io.ReadAll(io.LimitReader(from, int64(min(size, 1<<40))))
	if err == nil && uint64(len(entry)) < size {
		err = errCutOff
	}
	return index, entry, err
}

// dateOf returns the wall time of e, the next entry. a.Zero is right only after the last outage in a.
func (r *reader) dateOf(a *Archive, e storage.Entry) time.Time {
	dates := storage.ViewOf(r.State).Calendar()
	if dates == nil {
		return time.Unix(a.Zero+int64(e.At), 0)
	}
	for _, c := range e.Commands {
		if p, ok := c.(storage.Checkpoint); ok {
			dates = dates.Note(e.At, p.Wall)
		}
	}
	if dates.Behind(e.At, a.Zero+int64(e.At)) == 0 { // Zero is more precise.
		return time.Unix(a.Zero+int64(e.At), 0)
	}
	return time.Unix(dates.Wall(e.At), 0)
}
