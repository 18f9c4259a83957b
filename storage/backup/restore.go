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

// Wish says what is to be restored, and by what means.
type Wish struct {
	Keys
	// Until is the moment up to which changes count; zero: all that there are.
	Until time.Time
	// Decode reads an entry of the log.
	Decode func([]byte) (storage.Entry, error)
	Watch  Watch
}

// reached says whether a state of that moment is all that was wished for.
func (w *Wish) reached(at time.Time) bool { return !w.Until.IsZero() && !at.Before(w.Until) }

// Restored is the state of a cluster, and where it comes from.
type Restored struct {
	*Archive // the whole backup
	State    *storage.State
	Reaches  time.Time // everything up to then is in the state
}

// Restore checks a whole backup, restores the state in it and applies the changes that lie beside it, as
// every node of the cluster has applied them. What it returns has the digest that the cluster had then.
//
// A file that is missing, damaged or not of this history is an error that names it, unless all that was
// wished for comes before it. It reads everything twice.
func Restore(path string, w Wish) (*Restored, error) {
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
	return r, r.goOn(changes, &w)
}

// goOn applies the changes in files, which are in the order of the log.
func (r *Restored) goOn(files []string, w *Wish) error {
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

// take applies the changes in one file, as far as they are wished for.
func (r *Restored) take(name string, w *Wish) error {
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

// join opens changes that are to follow on the state.
func (r *Restored) join(a *Archive, w *Wish) error {
	index := storage.ViewOf(r.State).Index()
	switch {
	case !bytes.Equal(a.Authority, r.Authority):
		return errors.New("signed by a different authority than the backup")
	case a.After > index && !w.reached(r.Reaches):
		return fmt.Errorf("begins after log entry %d, but the preceding file ends with entry %d: a file is missing",
			a.After, index)
	}
	identities, err := a.unlock(w.Keys)
	if err != nil {
		return err
	}
	content, err := a.open(identities)
	if err != nil {
		return err
	}
	return r.replay(a, content, w)
}

// replay applies entries of the log. Those after the end that is wished for are only looked at: leases that
// the cluster granted then are out, and a recovery has to outlast them.
func (r *Restored) replay(a *Archive, content *bufio.Reader, w *Wish) error {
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
		if over = over || cut && time.Unix(a.Zero+int64(e.At), 0).After(w.Until); over {
			r.State.Foresee(e)
			continue
		}
		r.State.Apply(index, e) // Those that the state has already change nothing.
	}
	if over {
		r.Reaches = w.Until
		return nil
	}
	if err := a.isOf(r.State); err != nil {
		return err
	}
	r.Reaches = a.Created
	return nil
}

// nextEntry reads what Changes has written; io.EOF is the end.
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
