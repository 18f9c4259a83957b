package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
)

// The exit codes.
const (
	exitDone        = 0
	exitRefused     = 1
	exitUsage       = 2
	exitUnreachable = 3
	exitDifferences = 4
)

// usageError is an error in the command line.
type usageError struct {
	text    string
	command string
}

// Error returns the message for the user.
func (e *usageError) Error() string { return e.text }

// usagef returns a usageError about c.
func usagef(c *cobra.Command, format string, args ...any) error {
	return &usageError{text: fmt.Sprintf(format, args...), command: c.CommandPath()}
}

// doneError ends a command that has already printed its result. code is the exit code.
type doneError struct{ code int }

// Error returns an empty string, because the command has already printed its result.
func (e *doneError) Error() string { return "" }

// explain prints an error in readable form, and returns the exit code.
func (t *tool) explain(err error) int {
	var usage *usageError
	var done *doneError
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &done):
		return done.code
	case errors.As(err, &usage):
		text := strings.TrimPrefix(strings.TrimPrefix(usage.text, "dhcpctl "), "dhcpctl: ")
		fmt.Fprintf(t.err, "dhcpctl: %s\nSee %s --help.\n", text, usage.command)
		return exitUsage
	}
	if s, ok := status.FromError(err); ok {
		var lost *lostAnswerError
		return t.explainStatus(withoutPrefix(s, err), errors.As(err, &lost))
	}
	fmt.Fprintf(t.err, "dhcpctl: %v\n", err)
	return exitRefused
}

// withoutPrefix returns s, the status of err, without the prefix "rpc error: code = …" that its message
// contains if err is wrapped.
func withoutPrefix(s *status.Status, err error) *status.Status {
	var inner interface{ GRPCStatus() *status.Status }
	if !errors.As(err, &inner) {
		return s
	}
	p := s.Proto()
	own := inner.GRPCStatus()
	p.Message = strings.ReplaceAll(p.GetMessage(), own.Err().Error(), own.Message())
	return status.FromProto(p)
}

// explainStatus prints the error status of a call, and returns the exit code. answerLost is true if
// the status is that of a lostAnswerError.
func (t *tool) explainStatus(s *status.Status, answerLost bool) int {
	reason, lines := "", []string{}
	for _, d := range s.Details() {
		switch d := d.(type) {
		case *errdetails.ErrorInfo:
			reason = d.GetReason()
		case *errdetails.BadRequest:
			for _, v := range d.GetFieldViolations() {
				if !strings.HasSuffix(s.Message(), v.GetDescription()) {
					lines = append(lines, v.GetDescription())
				}
			}
		}
	}
	switch {
	case reason == "NO_QUORUM":
		fmt.Fprintf(t.err, "dhcpctl: %s\n", s.Message())
		copied := ", and list commands with --stale show this node's copy of the data"
		if t.stale {
			copied = ""
		}
		fmt.Fprintf(t.err, "dhcpctl cluster status still works%s. If only this node has lost contact, use "+
			"another node.\n", copied)
		t.showWayBack()
		return exitUnreachable
	case answerLost && s.Code() != codes.Canceled:
		fmt.Fprintf(t.err, "dhcpctl: %s\n", s.Message())
		return exitUnreachable
	case s.Code() == codes.Unavailable && reason == "" && t.link.trustErr.Load() != nil:
		fmt.Fprintf(t.err, "dhcpctl: no trusted connection to %s: %v\n%s\n", joinList(t.link.servers),
			*t.link.trustErr.Load(), t.link.trustRemedy(time.Now()))
		return exitRefused
	case s.Code() == codes.Unavailable && reason == "", s.Code() == codes.DeadlineExceeded && reason == "":
		fmt.Fprintf(t.err, "dhcpctl: %s\n", t.link.unreachable(s))
		return exitUnreachable
	}
	for _, l := range lines {
		fmt.Fprintln(t.err, l)
	}
	fmt.Fprintf(t.err, "dhcpctl: %s\n", s.Message())
	if s.Code() == codes.Unimplemented {
		fmt.Fprintln(t.err, "The node runs an older release than this dhcpctl: ask an upgraded node, or use "+
			"the dhcpctl of that release.")
	}
	return exitRefused
}

// showWayBack explains how to recover from a lost quorum. It prints nothing during a mere leader election.
func (t *tool) showWayBack() {
	if t.conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), wayBackWait)
	defer cancel()
	st, err := adminv1.NewClusterServiceClient(t.conn).GetStatus(ctx, &adminv1.GetStatusRequest{})
	if words := checks.WayBack(st); err == nil && words != "" {
		fmt.Fprintln(t.err, "The quorum is lost: "+words)
	}
}

// wayBackWait is the timeout for the status request of showWayBack.
const wayBackWait = 5 * time.Second

// joinList joins words for a sentence.
func joinList(words []string) string { return strings.Join(words, ", ") }

// exactly requires one argument for each name, and reports the first missing argument.
func exactly(names ...string) cobra.PositionalArgs { return between(len(names), names...) }

// between requires a minimum number of arguments, and allows at most one for each name.
func between(least int, names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return usagef(c, "%s: %s is missing", c.CommandPath(), names[len(args)])
		case len(args) > len(names):
			return usagef(c, "%s: unexpected argument %q", c.CommandPath(), args[len(names)])
		}
		return nil
	}
}
