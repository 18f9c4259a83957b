package node

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"port67/test/testenv"
)

// logReader is the reader of a log. It hangs until back is closed, and refuses lines while err is set.
type logReader struct {
	back chan struct{}
	err  error
	got  bytes.Buffer
}

func (r *logReader) Write(b []byte) (int, error) {
	if <-r.back; r.err != nil {
		return 0, r.err
	}
	return r.got.Write(b)
}

func queueFor(r io.Writer) *LogQueue { return &LogQueue{out: r, direct: slog.NewTextHandler(r, nil)} }

func TestLogQueue_ReaderHangs(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := &logReader{back: make(chan struct{})}
		q := queueFor(r)
		const size, kept, dropped = 1024, logQueueMax / 1024, 500
		line := func(i int) string { return fmt.Sprintf("%*d\n", size-1, i) }
		for i := range 1 + dropped + kept {
			fmt.Fprint(q, line(i))
			synctest.Wait()
		}
		began := time.Now()
		if q.Flush(); time.Since(began) != LogWait || q.dropped.Load() != dropped {
			t.Errorf("flush took %v, and %d lines are dropped; want %v and %d", time.Since(began),
				q.dropped.Load(), LogWait, dropped)
		}
		close(r.back)
		q.Flush()
		fmt.Fprint(q, line(1+dropped+kept))
		q.Flush()
		got := strings.SplitAfter(r.got.String(), "\n")
		if len(got) != kept+4 || got[0] != line(0) || !strings.Contains(got[1], " lines=500 ") {
			t.Fatalf("%d lines, with %q as the second; want %d, and the count there", len(got), got[1], kept+4)
		}
		for i, s := range got[2 : kept+3] {
			if s != line(1+dropped+i) {
				t.Fatalf("got line %s, want %d", strings.TrimSpace(s), 1+dropped+i)
			}
		}
	})
}

func TestLogQueue_RefusedLinesAreCounted(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		r := &logReader{back: make(chan struct{}), err: syscall.ENOSPC}
		close(r.back)
		q := queueFor(r)
		for _, err := range []error{syscall.ENOSPC, syscall.ENOSPC, nil} {
			r.err = err
			fmt.Fprintln(q, "a line")
			q.Flush()
		}
		if got := r.got.String(); !strings.Contains(got, " lines=2 ") || !strings.HasSuffix(got, "\na line\n") {
			t.Errorf("got %q, want the count of 2 lines, and then the third line", got)
		}
	})
}
