package node

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/outputhealth"
)

const (
	// logQueueMax is the maximum number of bytes that wait for the reader of the log, in addition to the lines
	// that are being written.
	logQueueMax = 1 << 20
	// LogWait is the maximum time for which a process that exits waits for the reader of its log.
	LogWait = 2 * time.Second
)

// LogQueue passes lines to out in their order, and never waits for out. A full queue drops its oldest lines,
// so that it keeps the error with which the process exits (design/overload.md#optional-outputs).
type LogQueue struct {
	out     io.Writer
	direct  slog.Handler  // writes to out, for the line that reports dropped lines
	dropped atomic.Uint64 // lines that were dropped, or that out has refused
	told    uint64        // the part of dropped that was reported; only drain uses it
	health  outputhealth.Health

	mu      sync.Mutex
	lines   [][]byte
	size    int           // of lines, in bytes
	drained chan struct{} // closed when drain returns; nil while drain does not run
}

// NewLogQueue returns a queue in front of out. direct must write to out.
func NewLogQueue(out io.Writer, direct slog.Handler) *LogQueue {
	return &LogQueue{out: out, direct: direct}
}

// Write queues a copy of line. It never fails.
func (q *LogQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lines = append(q.lines, bytes.Clone(line))
	for q.size += len(line); q.size > logQueueMax && len(q.lines) > 1; {
		q.size -= len(q.lines[0])
		q.lines[0], q.lines = nil, q.lines[1:]
		q.dropped.Add(1)
	}
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return len(line), nil
}

// drain writes lines until the queue is empty. It reports dropped lines at the place where they are missing.
func (q *LogQueue) drain() {
	for {
		lines, dropped := q.take()
		if len(lines) == 0 {
			return
		}
		if dropped > q.told {
			r := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped, because the reader of the "+
				"log did not accept them; clients are not affected", 0)
			r.Add("lines", dropped-q.told, "remedy", "check journald, or the log driver of the container")
			q.health.Begin()
			if q.direct.Handle(context.Background(), r) == nil {
				q.told = dropped
			}
		}
		for _, line := range lines {
			q.health.Begin()
			_, err := q.out.Write(line)
			q.health.End(err)
			if err != nil {
				q.dropped.Add(1)
			}
		}
	}
}

// take empties the queue, and returns its lines and the number of all lines that were dropped before them.
// If the queue was empty, take marks drain as finished, so drain must return.
func (q *LogQueue) take() (lines [][]byte, dropped uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines, q.lines, q.size = q.lines, nil, 0
	if len(lines) == 0 {
		close(q.drained)
		q.drained = nil
	}
	return lines, q.dropped.Load()
}

// Flush waits until the queue is empty, but no longer than LogWait.
func (q *LogQueue) Flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained != nil {
		select {
		case <-drained:
		case <-time.After(LogWait):
		}
	}
}
