package journal

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"port67/storage/disk"
	"port67/storage/history"
	"port67/storage/lease"
)

// Follow returns a function that returns the next events after a position, oldest first, and none at the end
// of the journal. It waits for the disk, but writers do not wait for it. The error of either wraps
// history.ErrMissed if the journal has a gap there or has deleted that part, and ErrOff if there is no
// journal.
func (j *Journal) Follow(after history.Position) (next func() ([]history.Entry, error), err error) {
	if j == nil {
		return nil, ErrOff
	}
	if err := j.catchUp(); err != nil {
		return nil, err
	}
	index := after.Index
	if after.Ordinal == math.MaxUint32 { // The caller has all events of that entry.
		index++
	}
	at, whole := j.store.Seek(index)
	if !whole {
		return nil, j.missedAfter(index, "its history begins later")
	}
	return j.reader(at, after), nil
}

// FollowOldest is Follow from the oldest event in the journal. Older events may be missing because they were
// deleted, or because the node began with a snapshot, as every node of a restored cluster does.
func (j *Journal) FollowOldest() (next func() ([]history.Entry, error), err error) {
	if j == nil {
		return nil, ErrOff
	}
	if err := j.catchUp(); err != nil {
		return nil, err
	}
	var after history.Position
	if segments := j.store.Segments(); len(segments) > 0 && segments[len(segments)-1].Gap {
		after.Index = segments[len(segments)-1].First.Index
	}
	at, _ := j.store.Seek(0)
	return j.reader(at, after), nil
}

// missedAfter returns the error for a reader that can continue only with the next segment after an index.
func (j *Journal) missedAfter(index uint64, cause string) error {
	for _, s := range slices.Backward(j.store.Segments()) {
		switch {
		case s.First.Index <= index:
		case s.Gap:
			return &history.MissedError{Cause: cause, Last: s.First.Index}
		default:
			return &history.MissedError{Cause: cause, Last: s.First.Index - 1}
		}
	}
	return fmt.Errorf("%w: %s", history.ErrMissed, cause)
}

// reader returns the function of Follow. at is a place before the first event that comes after the position.
// The function returns the events before a gap, and then the error.
func (j *Journal) reader(at disk.Place, after history.Position) func() ([]history.Entry, error) {
	var gap error
	passed := after.Index
	if after.Ordinal == math.MaxUint32 {
		passed++
	}
	return func() ([]history.Entry, error) {
		if err := j.catchUp(); err != nil {
			return nil, err
		}
		for gap == nil {
			var found []history.Entry
			reached, err := j.store.Read(at, func(f disk.Frame) {
				if gap == nil && f.Gap != nil && f.Index > after.Index {
					gap = &history.MissedError{Cause: "its history has a gap", Last: f.Index}
				}
				if gap == nil {
					found = appendAfter(found, f, after, j.calendar.Load())
					passed = max(passed, f.Index)
				}
			})
			switch {
			case errors.Is(err, disk.ErrGone), errors.Is(err, disk.ErrDamaged):
				return nil, j.missedAfter(passed, err.Error())
			case err != nil:
				return nil, err
			case len(found) > 0 || reached == at:
				at = reached
				return found, nil
			}
			at = reached
		}
		return nil, gap
	}
}

// appendAfter appends the events of a frame that come after a position.
func appendAfter(list []history.Entry, f disk.Frame, after history.Position, c *lease.Calendar,
) []history.Entry {
	at := history.Position{Index: f.Index}
	for body := f.Body; f.Index >= after.Index; at.Ordinal++ {
		raw, rest, ok := history.Next(body)
		if !ok {
			break
		}
		body = rest
		if after.Before(at) {
			list = append(list, entryOf(&raw, at, f.Stamp, c))
		}
	}
	return list
}

// entryOf returns an event with its position and times.
func entryOf(raw *history.Raw, at history.Position, s disk.Stamp, c *lease.Calendar) history.Entry {
	e := history.Entry{
		Position: at, Event: raw.Event(), Clock: lease.Instant(s.Clock), Wall: s.Wall, Reckoned: s.Reckoned,
	}
	e.Start = c.SeenFrom(e.Start, e.Clock, e.Wall)
	return e
}
