package main

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"go.opentelemetry.io/otel"
	"google.golang.org/grpc/grpclog"

	"port67/internal/output"
)

const (
	// logQueueMax is the maximum number of bytes that wait for the reader of the log, in addition to the lines
	// that are being written.
	logQueueMax = 1 << 20
	// logWait is the maximum time for which a process that exits waits for the reader of its log.
	logWait = 2 * time.Second
)

// startLog puts a queue in front of the command's standard error, and returns a logger that writes to the
// queue. So do the libraries of the process from then on. execute flushes the queue.
func startLog(cmd *cobra.Command, s nodeSettings) (*slog.Logger, *logQueue) {
	out := cmd.ErrOrStderr()
	queue := &logQueue{out: out, direct: newHandler(s, out)}
	cmd.Root().SetErr(queue)
	log := slog.New(newHandler(s, queue))
	// net/http and OpenTelemetry report errors through package log.
	slog.SetLogLoggerLevel(slog.LevelWarn)
	slog.SetDefault(log)
	otel.SetLogger(logr.FromSlogHandler(log.Handler()))
	grpclog.SetLoggerV2(grpcLogger(queue))
	return log, queue
}

func newHandler(s nodeSettings, w io.Writer) slog.Handler {
	options := &slog.HandlerOptions{Level: s.LogLevel}
	if s.LogJSON {
		return slog.NewJSONHandler(w, options)
	}
	return slog.NewTextHandler(w, options)
}

// grpcLogger returns a logger that writes to w the lines that gRPC would write to standard error.
func grpcLogger(w io.Writer) grpclog.LoggerV2 {
	verbosity, _ := strconv.Atoi(os.Getenv("GRPC_GO_LOG_VERBOSITY_LEVEL")) // The default is 0.
	switch strings.ToLower(os.Getenv("GRPC_GO_LOG_SEVERITY_LEVEL")) {
	case "info":
		return grpclog.NewLoggerV2WithVerbosity(w, io.Discard, io.Discard, verbosity)
	case "warning":
		return grpclog.NewLoggerV2WithVerbosity(io.Discard, w, io.Discard, verbosity)
	}
	return grpclog.NewLoggerV2WithVerbosity(io.Discard, io.Discard, w, verbosity)
}

// logQueue passes lines to out in their order, and never waits for out. A full queue drops its oldest lines,
// so that it keeps the error with which the process exits (design/overload.md#optional-outputs).
type logQueue struct {
	out     io.Writer
	direct  slog.Handler  // writes to out, for the line that reports dropped lines
	dropped atomic.Uint64 // lines that were dropped, or that out has refused
	told    uint64        // the part of dropped that was reported; only drain uses it
	health  output.Health

	mu      sync.Mutex
	lines   [][]byte
	size    int           // of lines, in bytes
	drained chan struct{} // closed when drain returns; nil while drain does not run
}

// Write queues a copy of line. It never fails.
func (q *logQueue) Write(line []byte) (int, error) {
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
func (q *logQueue) drain() {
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
func (q *logQueue) take() (lines [][]byte, dropped uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines, q.lines, q.size = q.lines, nil, 0
	if len(lines) == 0 {
		close(q.drained)
		q.drained = nil
	}
	return lines, q.dropped.Load()
}

// flush waits until the queue is empty, but no longer than logWait.
func (q *logQueue) flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained != nil {
		select {
		case <-drained:
		case <-time.After(logWait):
		}
	}
}
