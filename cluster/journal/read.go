package journal

import (
	"errors"

	"port67/storage/disk"
	"port67/storage/history"
	"port67/storage/lease"
)

// Place is the position of a reader that follows a journal, gaps included. The zero Place is the beginning.
type Place struct {
	// Last is the position of the event that was read last, or that PlaceAfter was given.
	Last   history.Position
	wall   int64
	found  bool // place is the location of Last
	place  disk.Place
	missed bool // the next record does not directly follow Last
}

// PlaceAfter returns the place after an event, from its position and its wall time. Another process may have
// read it.
func PlaceAfter(last history.Position, wall int64) Place { return Place{Last: last, wall: wall} }

// After returns some of the records after a place, oldest first, and the place after them. At the end of the
// journal it returns none, and the same place. Deleted or unreadable parts are returned as gaps. It only
// waits for the disk. The error wraps ErrOff if there is no journal.
func (j *Journal) After(p Place) (records []history.Record, next Place, err error) {
	if j == nil {
		return nil, p, ErrOff
	}
	if err := j.catchUp(); err != nil {
		return nil, p, err
	}
	next = p
	if !next.found {
		var whole bool
		next.place, whole = j.store.Seek(p.Last.Index)
		next.found, next.missed = true, !whole && p.Last.Index != 0
	}
	dates := j.calendar.Load()
	at, err := j.store.Read(next.place, func(f disk.Frame) { records = next.take(records, f, dates) })
	switch {
	case errors.Is(err, disk.ErrGone):
		next.found = false
	case errors.Is(err, disk.ErrDamaged):
		next.place, next.missed = next.place.Beyond(), true
	case err != nil:
		return nil, p, err
	default:
		next.place = at
	}
	return records, next, nil
}

// take adds the events of a frame after p, and moves p to its end.
func (p *Place) take(records []history.Record, f disk.Frame, c *lease.Calendar) []history.Record {
	if f.Index < p.Last.Index {
		return records
	}
	if f.Gap != nil || p.missed {
		records = p.gap(records, f)
	}
	for _, e := range appendAfter(nil, f, p.Last, c) {
		records = append(records, history.Record{Entry: e})
		p.Last = e.Position
	}
	p.wall = f.Wall
	return records
}

// gap adds the gap before a frame, or the gap that the frame marks.
func (p *Place) gap(records []history.Record, f disk.Frame) []history.Record {
	gap := history.Gap{Reason: history.Disk}
	end := f.Stamp
	if f.Gap != nil {
		gap = *gapOf(f)
	} else {
		end.Index--
	}
	p.missed = false
	if end.Index <= p.Last.Index {
		return records
	}
	if p.Last.Index != 0 {
		gap.From, gap.Begin = p.Last.Index, p.wall
	}
	gap.To, gap.End = end.Index, end.Wall
	p.Last = history.Position{Index: end.Index}
	return append(records, history.Record{Gap: &gap, Entry: history.Entry{
		Position: p.Last, Clock: lease.Instant(end.Clock), Wall: end.Wall, Reckoned: end.Reckoned,
	}})
}
