package leaselog

import (
	"fmt"
	"sync"
	"time"

	"port67/storage/config"
	"port67/storage/lease"
)

// boundAlone is the kind of a lease that a node has granted without a quorum. No log entry has it, so its
// line has the position of the event before it, from which a restart continues.
const boundAlone = "bound_alone"

// aloneMax is the number of such lines that wait for the disk. A gap replaces the older half of more.
const aloneMax = 1 << 16

// aloneLines holds the lines that are not written yet.
type aloneLines struct {
	mu    sync.Mutex
	lines []line
}

// NoteAlone adds a lease that this node has just granted without a quorum. It does not block.
func (l *Log) NoteAlone(granted lease.Lease) {
	next := line{
		Time: l.opt.Now().UTC().Truncate(time.Second), Kind: boundAlone, Address: granted.Addr.String(),
		Hardware: config.FormatHardware([]byte(granted.CHAddr)), Client: granted.Client.String(),
		Hostname: granted.Hostname, LeaseTime: fmt.Sprintf("%ds", granted.Told),
		RelayInfo: fmt.Sprintf("%x", granted.RelayInfo),
	}
	next.CircuitID, next.RemoteID = lease.RelayIDs(granted.RelayInfo)
	next.StartTime, next.BookedTime = new(next.Time), new(utc(next.Time.Unix()+int64(granted.Told)))
	l.alone.keep(nil, next)
}

// keep puts older lines before the waiting ones, and newer lines after them.
func (a *aloneLines) keep(older []line, newer ...line) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if older != nil {
		a.lines = append(older, a.lines...)
	}
	if a.lines = append(a.lines, newer...); len(a.lines) > aloneMax {
		first, last := a.lines[0], len(a.lines)-aloneMax/2
		if first.BeginTime == nil {
			first.BeginTime = &first.Time
		}
		a.lines[last] = line{Time: a.lines[last].Time, Kind: "gap", Reason: "disk", BeginTime: first.BeginTime}
		a.lines = a.lines[last:]
	}
}

// writeAlone writes the waiting lines. After an error it keeps all of them, so some may be written twice.
func (l *Log) writeAlone() error {
	l.alone.mu.Lock()
	lines := l.alone.lines
	l.alone.lines = nil
	l.alone.mu.Unlock()
	if len(lines) == 0 {
		return nil
	}
	for i := range lines {
		lines[i].LogIndex, lines[i].Ordinal = l.place.Last.Index, l.place.Last.Ordinal
	}
	err := l.append(lines)
	if err != nil {
		l.alone.keep(lines)
	}
	return err
}
