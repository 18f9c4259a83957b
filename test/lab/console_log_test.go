//go:build lab

package lab

import (
	"fmt"
	"regexp"
	"slices"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
)

// outageErrors matches the errors of requests to a node that is not responding or has no quorum.
const outageErrors = `net::ERR_|status of 50[234] `

// refusalErrors returns a pattern for the errors of requests that a node refuses with a status. path is a
// pattern for the beginning of their paths.
func refusalErrors(status int, path string) string {
	return fmt.Sprintf(`status of %d .* https?://[^/]+(%s)`, status, path)
}

// errorLog collects the errors in the log of a tab: failed requests, exceptions and calls of console.error.
type errorLog struct {
	t        *testing.T
	mu       sync.Mutex
	provoked []*regexp.Regexp
	errors   []string
}

// newErrorLog returns a log that fails the test at its end if the log has an error. The lab must be closed
// by t.Cleanup, because the log would otherwise see the nodes stop.
func newErrorLog(t *testing.T) *errorLog {
	l := &errorLog{t: t}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, text := range l.errors {
			t.Errorf("the browser's log has an error, want none: %s", text)
		}
	})
	return l
}

// provoke accepts all further errors that match one of the patterns, because the test causes them on purpose.
func (l *errorLog) provoke(patterns ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range patterns {
		l.provoked = append(l.provoked, regexp.MustCompile(p))
	}
}

// record receives all events of a tab.
func (l *errorLog) record(event any) {
	text := describeError(event)
	if text == "" || l.t.Context().Err() != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	matches := func(p *regexp.Regexp) bool { return p.MatchString(text) }
	if !slices.ContainsFunc(l.provoked, matches) && !slices.Contains(l.errors, text) {
		l.errors = append(l.errors, text)
	}
}

// describeError returns the error that an event adds to the browser's log, or "".
func describeError(event any) string {
	switch e := event.(type) {
	case *log.EventEntryAdded:
		if e.Entry.Level == "error" {
			return e.Entry.Text + " " + e.Entry.URL
		}
	case *runtime.EventExceptionThrown:
		return fmt.Sprintf("%s %+v", e.ExceptionDetails.Text, e.ExceptionDetails.Exception)
	case *runtime.EventConsoleAPICalled:
		if e.Type == "error" || e.Type == "assert" {
			text := "console." + string(e.Type)
			for _, arg := range e.Args {
				text += " " + string(arg.Value) + arg.Description
			}
			return text
		}
	}
	return ""
}
