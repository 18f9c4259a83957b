package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
)

// eventLog prints one line per event, and keeps the lines.
type eventLog struct {
	out   io.Writer
	began time.Time

	mu    sync.Mutex
	lines []string
	wrong []string
}

func newEventLog(out io.Writer) *eventLog { return &eventLog{out: out, began: time.Now()} }

// now returns the timestamp for a line.
func (d *eventLog) now() time.Duration { return time.Since(d.began) }

func (d *eventLog) say(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.write(fmt.Sprintf(format, args...))
}

func (d *eventLog) write(text string) {
	at := time.Since(d.began)
	line := fmt.Sprintf("%3d:%04.1f  %s", int(at.Minutes()), (at % time.Minute).Seconds(), text)
	d.lines = append(d.lines, line)
	fmt.Fprintln(d.out, line)
}

// fail records a violation. Each violation is printed once, and isNew reports whether this call printed it.
func (d *eventLog) fail(format string, args ...any) (isNew bool) {
	text := fmt.Sprintf(format, args...)
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.Contains(d.wrong, text) {
		return false
	}
	d.wrong = append(d.wrong, text)
	d.write("WRONG: " + text)
	return true
}

// failures returns the violations.
func (d *eventLog) failures() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]string(nil), d.wrong...)
}

// last returns the last lines.
func (d *eventLog) last(n int) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Join(d.lines[max(0, len(d.lines)-n):], "\n")
}

// Write implements io.Writer, for the lab's output.
func (d *eventLog) Write(p []byte) (int, error) {
	for line := range strings.Lines(string(p)) {
		d.say("%s", strings.TrimSpace(line))
	}
	return len(p), nil
}
