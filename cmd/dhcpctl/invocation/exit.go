package invocation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
)

// The exit codes.
const (
	ExitDone        = 0
	ExitRefused     = 1
	ExitUsage       = 2
	ExitUnreachable = 3
	ExitDifferences = 4
	ExitStillBooked = 5
)

// exitError ends a command that has already printed its result. code is the exit code.
type exitError struct{ code int }

// Error returns an empty string, because the command has already printed its result.
func (e *exitError) Error() string { return "" }

// Exit returns the error with which a command ends after it has printed its own result.
func Exit(code int) error { return &exitError{code} }

// Explain prints an error in readable form, and returns the exit code.
func (inv *Invocation) Explain(err error) int {
	var usage *cli.UsageError
	var done *exitError
	switch {
	case err == nil:
		return ExitDone
	case errors.As(err, &done):
		return done.code
	case errors.As(err, &usage):
		text := strings.TrimPrefix(strings.TrimPrefix(usage.Text, "dhcpctl "), "dhcpctl: ")
		fmt.Fprintf(inv.Err, "dhcpctl: %s\nSee %s --help.\n", text, usage.Command)
		return ExitUsage
	}
	if s, ok := status.FromError(err); ok {
		var lost *lostAnswerError
		return inv.explainStatus(withoutPrefix(s, err), errors.As(err, &lost))
	}
	fmt.Fprintf(inv.Err, "dhcpctl: %v\n", err)
	return ExitRefused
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
func (inv *Invocation) explainStatus(s *status.Status, answerLost bool) int {
	reason := ""
	for _, d := range s.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok {
			reason = info.GetReason()
		}
	}
	switch {
	case reason == "NO_QUORUM":
		fmt.Fprintf(inv.Err, "dhcpctl: %s\n", s.Message())
		copied := ", and list commands with --stale show this node's copy of the data"
		if inv.Stale {
			copied = ""
		}
		fmt.Fprintf(inv.Err, "dhcpctl cluster status still works%s. If only this node has lost contact, use "+
			"another node.\n", copied)
		inv.showWayBack()
		return ExitUnreachable
	case answerLost && s.Code() != codes.Canceled:
		fmt.Fprintf(inv.Err, "dhcpctl: %s\n", s.Message())
		return ExitUnreachable
	case s.Code() == codes.Unavailable && reason == "" && inv.Link.Untrusted():
		fmt.Fprintf(inv.Err, "dhcpctl: no trusted connection to %s: %v\n%s\n", output.Join(inv.Link.Servers),
			*inv.Link.trustErr.Load(), inv.Link.trustRemedy(time.Now()))
		return ExitRefused
	case s.Code() == codes.Unavailable && reason == "", s.Code() == codes.DeadlineExceeded && reason == "":
		fmt.Fprintf(inv.Err, "dhcpctl: %s\n", inv.Link.unreachable(s))
		return ExitUnreachable
	}
	violations := Violations(s)
	for i, v := range violations {
		if !strings.HasSuffix(s.Message(), v.GetDescription()) {
			fmt.Fprintln(inv.Err, withFlags(v.GetDescription(), violations[i:i+1], inv.command))
		}
	}
	fmt.Fprintf(inv.Err, "dhcpctl: %s\n", withFlags(s.Message(), violations, inv.command))
	if s.Code() == codes.Unimplemented {
		fmt.Fprintln(inv.Err, "The node runs an older release than this dhcpctl: ask an upgraded node, or use "+
			"the dhcpctl of that release.")
	}
	return ExitRefused
}

// Violations returns the fields of a request that a node has refused, each with the reason.
func Violations(s *status.Status) (violations []*errdetails.BadRequest_FieldViolation) {
	for _, d := range s.Details() {
		if bad, ok := d.(*errdetails.BadRequest); ok {
			violations = append(violations, bad.GetFieldViolations()...)
		}
	}
	return violations
}

// showWayBack explains how to recover from a lost quorum. It prints nothing during a mere leader election.
func (inv *Invocation) showWayBack() {
	if inv.conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), wayBackWait)
	defer cancel()
	st, err := adminv1.NewClusterServiceClient(inv.conn).GetStatus(ctx, &adminv1.GetStatusRequest{})
	if text := checks.WayBack(st); err == nil && text != "" {
		fmt.Fprintln(inv.Err, "The quorum is lost: "+text)
	}
}

// wayBackWait is the timeout for the status request of showWayBack.
const wayBackWait = 5 * time.Second
