package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gofrs/flock"
	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/apijson"
	"port67/internal/atomicfile"
	"port67/internal/readtext"
	adminv1 "port67/proto/admin/v1"
)

const (
	eventStateDefault = "/var/lib/port67-events/position"
	// scriptWait is the time for which the script may run if --timeout is not set.
	scriptWait = time.Minute
)

// errEventPending ends the error of a script that has not succeeded.
var errEventPending = errors.New("the next start repeats this event")

// savedPosition matches a state file: a position, and the ID of its cluster. A person may leave out the ID.
var savedPosition = regexp.MustCompile(`^\s*(\d+(?:\.\d+)?(?:@-?\d+)?)(?: +(\S+))?\s*$`)

// eventScript runs a script for each event, and keeps the position in a state file.
type eventScript struct {
	program string // empty without --exec
	state   string // path of the state file
	cluster string // ID of the cluster to which the position belongs; empty if it is unknown
}

// execEvents locks the state file, and passes the events after its position to the script.
func execEvents(inv *invocation.Invocation, c *cobra.Command, a *eventWatch) error {
	if slices.Contains(a.req.GetKinds(), adminv1.EventKind_EVENT_KIND_ALARM) {
		return cli.Usagef(c, "--exec cannot resume alarms after a stop: remove alarm from --kind, and send alarms "+
			"to a webhook, as docs/operations/events.md describes")
	}
	s := &a.exec
	if _, err := exec.LookPath(s.program); err != nil {
		return fmt.Errorf("--exec %s: %w: give the path of an executable file, without arguments", s.program,
			errors.Unwrap(err))
	}
	if target, err := filepath.EvalSymlinks(s.state); err == nil {
		s.state = target // All names of the file share one lock.
	}
	unlock, err := s.lock()
	if err != nil {
		return err
	}
	defer func() { _ = unlock() }() // The end of the process releases the lock too.
	if err := s.resume(c, a.req); err != nil {
		return err
	}
	err = followEvents(inv, c, a)
	if status.Code(err) == codes.OutOfRange {
		return fmt.Errorf("%w: write that position into %s", err, s.state)
	}
	return err
}

// lock keeps other commands from the state file. It locks another file, because each save replaces the state
// file.
func (s *eventScript) lock() (unlock func() error, err error) {
	lock := flock.New(s.state + ".lock")
	locked := false
	err = os.MkdirAll(filepath.Dir(s.state), 0o750)
	if err == nil {
		locked, err = lock.TryLock()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: give --state a file in a folder that this user can write", err)
	}
	if !locked {
		return nil, fmt.Errorf("%s: another command uses this state file: stop that command, or give --state "+
			"another file", s.state)
	}
	return lock.Unlock, nil
}

// resume sets the start of req to the saved position, if there is a state file.
func (s *eventScript) resume(c *cobra.Command, req *adminv1.WatchEventsRequest) error {
	text, err := readtext.File(s.state)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	saved := savedPosition.FindStringSubmatch(text)
	if saved == nil {
		return fmt.Errorf("%s: the file contains no position: give --state another file, or remove this file to "+
			"start now", s.state)
	}
	if req.GetAfter() != "" {
		return cli.Usagef(c, "--after: %s already has a position: leave out --after, or remove the file", s.state)
	}
	req.After = saved[1]
	s.cluster = saved[2]
	return nil
}

// checkCluster refuses a position from another cluster. A node cannot always tell, because the log of a new
// or restored cluster may have the same index.
func (s *eventScript) checkCluster(inv *invocation.Invocation, ctx context.Context, c *cobra.Command) error {
	st, err := inv.API(c).GetStatus(ctx, &adminv1.GetStatusRequest{})
	if err != nil {
		return err
	}
	s.cluster = cmp.Or(s.cluster, st.GetClusterId())
	if s.cluster != st.GetClusterId() {
		return fmt.Errorf("%s: the position is from another cluster, or from before a restore, so events may be "+
			"missing: remove the file to start now, and then list the leases again", s.state)
	}
	return nil
}

// deliver runs the script for an event, and then saves the position. A message without an event is saved
// too, so that the position stays within the node's history while no event passes the filters.
func (s *eventScript) deliver(inv *invocation.Invocation, c *cobra.Command, e *adminv1.Event) error {
	isEvent := e.GetKind() != adminv1.EventKind_EVENT_KIND_POSITION
	if isEvent {
		if err := s.run(inv, c, e); err != nil {
			return fmt.Errorf("%s: %v, at the event %q: %w", s.program, err, e.GetText(), errEventPending)
		}
	}
	return atomicfile.Write(s.state, []byte(e.GetPosition()+" "+s.cluster+"\n"), atomicfile.Options{})
}

// run runs the script once. Only its timeout ends the script, and a signal to dhcpctl does not. The script
// gets no arguments, because Windows passes the arguments of a batch file through a shell.
func (s *eventScript) run(inv *invocation.Invocation, c *cobra.Command, e *adminv1.Event) error {
	ctx, cancel := inv.Deadline(c, scriptWait)
	defer cancel()
	script := exec.CommandContext(ctx, s.program)
	script.Env = slices.Concat(inv.Environ, eventVariables(e))
	script.Stdin = bytes.NewReader(append(apijson.Append(nil, e.ProtoReflect()), '\n'))
	script.Stdout = output.Raw(inv.Out)
	script.Stderr = output.Raw(inv.Err)
	ownGroup(script)
	err := script.Run()
	if err != nil && ctx.Err() != nil {
		return errors.New("killed, because it ran longer than --timeout")
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: check the program after #!, and that the lines do not end in CR LF", err)
	}
	return err
}

// eventVariables returns the variables for an event, as NAME=VALUE.
func eventVariables(e *adminv1.Event) []string {
	l := e.GetLease()
	variables := []string{
		"EVENT_KIND=" + enumWord(e.GetKind(), "EVENT_KIND_"),
		"EVENT_ACTION=" + eventAction(e),
		"EVENT_ID=" + e.GetId(),
		"EVENT_TEXT=" + e.GetText(),
		"EVENT_ADDRESS=" + cmp.Or(l.GetAddress(), e.GetReservation().GetAddress()),
		"EVENT_HOSTNAME=" + cmp.Or(l.GetHostname(), e.GetReservation().GetHostname()),
		"EVENT_HARDWARE=" + l.GetHardwareAddress(),
		"EVENT_CLIENT=" + l.GetClient(),
		"EVENT_CIRCUIT_ID=" + l.GetCircuitId(),
	}
	for i, v := range variables {
		variables[i] = strings.ReplaceAll(v, "\x00", "\uFFFD") // No program starts with a NUL in a variable.
	}
	return variables
}

// eventAction returns the word for what has happened, or "" if the kind of the event says it all.
func eventAction(e *adminv1.Event) string {
	switch {
	case e.GetLease() != nil:
		return enumWord(e.GetLease().GetKind(), "LEASE_EVENT_KIND_")
	case e.GetReservation() != nil:
		return enumWord(e.GetReservation().GetKind(), "RESERVATION_EVENT_KIND_")
	case e.GetNode() != nil:
		return enumWord(e.GetNode().GetKind(), "NODE_EVENT_KIND_")
	}
	return ""
}
