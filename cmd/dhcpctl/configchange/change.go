// Package configchange replaces the configuration of a cluster for a command of dhcpctl: it shows a preview,
// asks for confirmation if clients or the changes of others would suffer, and reports the new revision.
//
// This package is a shell.
package configchange

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
)

// Revision fetches a revision with its text. Revision 0 means the active revision.
func Revision(inv *invocation.Invocation, c *cobra.Command, revision uint64) (*adminv1.Revision, error) {
	resp, err := inv.API(c).GetConfig(c.Context(),
		&adminv1.GetConfigRequest{Revision: revision, Stale: inv.Stale})
	return resp.GetRevision(), err
}

// Timeout returns the timeout for a node to parse and compare a configuration. It grows with the size of the
// text, because a busy machine needs longer for a large configuration.
func Timeout(source string) time.Duration {
	const eachMiB = 10 * time.Second
	return invocation.WaitLong + time.Duration(len(source)>>20)*eachMiB
}

// Diff asks a node for the effects of a configuration change.
func Diff(inv *invocation.Invocation, c *cobra.Command, req *adminv1.DiffConfigRequest,
) (*adminv1.DiffConfigResponse, error) {
	req.Stale = inv.Stale
	return inv.APIWithin(c, Timeout(req.GetSource())).DiffConfig(c.Context(), req)
}

// confirmDiff shows a diff, and asks for confirmation if it may strand leases, or undoes changes by others.
func confirmDiff(inv *invocation.Invocation, c *cobra.Command, asked *adminv1.DiffConfigRequest,
	d *adminv1.DiffConfigResponse,
) error {
	if inv.Format == "table" || inv.Format == "wide" {
		if err := PrintDiff(inv, inv.Err, d); err != nil {
			return err
		}
	}
	why, err := judgeOverwritten(inv, c, asked, d)
	if err != nil {
		return err
	}
	if d.GetStrandedCount() > 0 {
		why = append(why, describeUnentitled(d))
	}
	why = append(why, d.GetConflicts()...)
	if incomplete(d.GetRehearsal()) {
		why = append(why, "clients that could not be checked may lose their addresses")
	}
	if len(why) == 0 {
		return nil
	}
	return inv.Confirm(c, "Apply anyway? %s.", strings.Join(why, ", and "))
}

// Response is the response to a configuration change.
type Response interface {
	proto.Message
	GetRevision() uint64
	GetUnchanged() bool
}

// Apply shows what a configuration text would change, and applies it. It asks for confirmation first
// if the change would strand leases or undo changes by other people.
func Apply(inv *invocation.Invocation, c *cobra.Command, e *Flags, name, source string) error {
	return ApplyAs(inv, c, e, name, source, name+" is active")
}

// ApplyAs is Apply with other words for the result.
func ApplyAs(inv *invocation.Invocation, c *cobra.Command, e *Flags, name, source, result string) error {
	diff := &adminv1.DiffConfigRequest{Source: source, Name: name, ExpectedRevision: e.Expected(c)}
	return Replace(inv, c, e, diff, func(expected *uint64, dry bool) (Response, error) {
		return inv.APIWithin(c, Timeout(source)).ApplyConfig(c.Context(), &adminv1.ApplyConfigRequest{
			Source: source, Name: name, Comment: e.Comment, ExpectedRevision: expected, ValidateOnly: dry,
			Interactive: inv.Interactive,
			Overwrite:   true, // Replace has already asked for confirmation.
		})
	}, result)
}

// Rollback is like Apply, for the text of an earlier revision.
func Rollback(inv *invocation.Invocation, c *cobra.Command, e *Flags, revision uint64, name, source string,
) error {
	diff := &adminv1.DiffConfigRequest{Source: source, Name: name, RollbackRevision: revision}
	return Replace(inv, c, e, diff, func(expected *uint64, dry bool) (Response, error) {
		return inv.APIWithin(c, Timeout(source)).RollbackConfig(c.Context(), &adminv1.RollbackConfigRequest{
			Revision: revision, Comment: e.Comment, ExpectedRevision: expected, ValidateOnly: dry,
			Overwrite: true, // Replace has already asked for confirmation.
		})
	}, name+" is active again")
}

// Replace shows a diff, asks for confirmation if needed, and calls change. what is the text of the
// result.
func Replace(inv *invocation.Invocation, c *cobra.Command, e *Flags, diff *adminv1.DiffConfigRequest,
	change func(expected *uint64, dry bool) (Response, error), what string,
) error {
	diff.Rehearse = true
	diff.Interactive = inv.Interactive
	d, err := Diff(inv, c, diff)
	if err != nil {
		return err
	}
	expected := e.Expected(c)
	switch {
	case expected == nil:
		expected = &d.Revision
	case *expected != d.GetRevision():
		return fmt.Errorf("revision %d expected, but the configuration is at %d: check the changes, and try again",
			*expected, d.GetRevision())
	}
	if d.GetRehearsal().GetFailure() != "" && !inv.Yes && !inv.DryRun { // The cause may be a refusal.
		if _, err := change(expected, true); err != nil {
			return err
		}
	}
	if e.Amend != nil {
		if err := e.Amend(d); err != nil {
			return err
		}
	}
	if err := confirmDiff(inv, c, diff, d); err != nil {
		return err
	}
	if e.Before != nil {
		if _, err := change(expected, true); err != nil {
			return err
		}
		revision, err := e.Before(*expected)
		if err != nil {
			return err
		}
		expected = &revision
	}
	resp, err := change(expected, inv.DryRun)
	if err != nil {
		return err
	}
	return Report(inv, resp, what)
}

// Report prints the result of a configuration change.
func Report(inv *invocation.Invocation, resp Response, what string) error {
	switch {
	case resp.GetUnchanged():
		return inv.Report(resp, "unchanged, revision %d", resp.GetRevision())
	case inv.DryRun:
		return inv.Report(resp, "valid, would replace revision %d", resp.GetRevision())
	}
	return inv.Report(resp, "%s, revision %d", what, resp.GetRevision())
}
