package leaselog

import (
	"fmt"
	"sync"
	"time"

	"port67/storage/config"
	"port67/storage/lease"
)

// boundWithoutQuorum is the kind of a lease that a node has granted without a quorum. No log entry has it, so
// its line has the position of the event before it, from which a restart continues.
const boundWithoutQuorum = "bound_alone"

// noQuorumLinesMax is the number of such lines that wait for the disk. A gap replaces the older half of more.
const noQuorumLinesMax = 1 << 16

// noQuorumLines holds the lines that are not written yet.
type noQuorumLines struct {
	mu    sync.Mutex
	lines []line
}

// NoteWithoutQuorum adds a lease that this node has just granted without a quorum. It does not block.
func (l *Log) NoteWithoutQuorum(granted lease.Lease) {
	next := line{
		Time: l.opt.Now().UTC().Truncate(time.Second), Kind: boundWithoutQuorum, Address: granted.Addr.String(),
		Hardware: config.FormatHardware([]byte(granted.CHAddr)), Client: granted.Client.String(),
		Hostname: granted.Hostname, LeaseTime: fmt.Sprintf("%ds", granted.AckedTime),
		RelayInfo: fmt.Sprintf("%x", granted.RelayInfo),
	}
	next.CircuitID, next.RemoteID = lease.RelayIDs(granted.RelayInfo)
	next.StartTime, next.BookedTime = new(next.Time), new(utc(next.Time.Unix()+int64(granted.AckedTime)))
	l.noQuorum.keep(nil, next)
}

// keep puts older lines before the waiting ones, and newer lines after them.
func (a *noQuorumLines) keep(older []line, newer ...line) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if older != nil {
		a.lines = append(older, a.lines...)
	}
	a.lines = append(a.lines, newer...)
	if len(a.lines) > noQuorumLinesMax {
		first, last := a.lines[0], len(a.lines)-noQuorumLinesMax/2
		if first.BeginTime == nil {
			first.BeginTime = &first.Time
		}
		a.lines[last] = line{Time: a.lines[last].Time, Kind: "gap", Reason: "disk", BeginTime: first.BeginTime}
		a.lines = a.lines[last:]
	}
}

// writeNoQuorumLines writes the waiting lines. After an error it keeps all of them, so some may be written
// twice.
func (l *Log) writeNoQuorumLines() error {
	l.noQuorum.mu.Lock()
	lines := l.noQuorum.lines
	l.noQuorum.lines = nil
	l.noQuorum.mu.Unlock()
	if len(lines) == 0 {
		return nil
	}
	for i := range lines {
		lines[i].LogIndex, lines[i].Ordinal = l.place.Last.Index, l.place.Last.Ordinal
	}
	err := l.append(lines)
	if err != nil {
		l.noQuorum.keep(lines)
	}
	return err
}
