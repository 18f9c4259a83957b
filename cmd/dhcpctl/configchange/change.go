// Package configchange replaces the configuration of a cluster for a command of dhcpctl: it shows a preview,
// asks for confirmation if clients or the changes of others would suffer, and reports the new revision.
//
// This package is a shell.
package configchange

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// Revision fetches a revision of the main text. Revision 0 means the active revision.
func Revision(inv *invocation.Invocation, c *cobra.Command, revision uint64) (*adminv1.Revision, error) {
	resp, err := Text(inv, c, "", revision)
	return resp.GetRevision(), err
}

// Text fetches the text that a part had at a revision, with the names of the other parts.
func Text(inv *invocation.Invocation, c *cobra.Command, part string, revision uint64,
) (*adminv1.GetConfigResponse, error) {
	resp, err := inv.API(c).GetConfig(c.Context(),
		&adminv1.GetConfigRequest{Revision: revision, Stale: inv.Stale, Part: part})
	if err != nil {
		return nil, err
	}
	return resp, CheckPart(part, resp.GetRevision())
}

// CheckPart returns an error if a node has answered with a revision of another part than the request named. A
// node that knows no parts ignores that field.
func CheckPart(part string, r *adminv1.Revision) error {
	if r.GetPart() != config.PartNamed(part) {
		return ErrNoParts
	}
	return nil
}

// ErrNoParts is the error for a node of the previous release.
var ErrNoParts = errors.New("the node runs a release without parts and edits: upgrade the nodes first")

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
	resp, err := inv.APIWithin(c, timeoutOf(req)).DiffConfig(c.Context(), req)
	violations := invocation.Violations(status.Convert(err))
	needsNoSource := len(req.GetTexts())+len(req.GetEdits())+len(req.GetDeleteParts()) > 0
	if needsNoSource && len(violations) == 1 && violations[0].GetField() == "source" {
		return nil, ErrNoParts
	}
	return resp, err
}

// editWait is the timeout of a change without a text, whose size only the node knows. It also covers the wait
// behind other changes.
const editWait = 5 * time.Minute

func timeoutOf(req *adminv1.DiffConfigRequest) time.Duration {
	if req.GetSource() == "" {
		return editWait
	}
	return Timeout(req.GetSource())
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
	return Change(inv, c, e, &adminv1.DiffConfigRequest{Source: source, Name: name}, Words(name+" is active"))
}

// Result returns the words for a change that has succeeded, before and after its revision.
type Result func(*adminv1.DiffConfigResponse) (what, more string)

// Words returns a Result that is always the same.
func Words(what string) Result {
	return func(*adminv1.DiffConfigResponse) (string, string) { return what, "" }
}

// Change is Apply for the texts, edits or deletions of a request.
func Change(inv *invocation.Invocation, c *cobra.Command, e *Flags, diff *adminv1.DiffConfigRequest,
	result Result,
) error {
	diff.ExpectedRevision = e.Expected(c)
	d, err := preview(inv, c, diff)
	if err != nil {
		return err
	}
	return finish(inv, c, e, diff, d, result, func(expected *uint64, dry bool) (Response, error) {
		apply := func() (Response, error) {
			return inv.APIWithin(c, timeoutOf(diff)).ApplyConfig(c.Context(), &adminv1.ApplyConfigRequest{
				Source:           diff.GetSource(),
				Name:             diff.GetName(),
				Texts:            diff.GetTexts(),
				Edits:            diff.GetEdits(),
				DeleteParts:      diff.GetDeleteParts(),
				Comment:          e.Comment,
				ExpectedRevision: expected,
				ExpectedDigest:   d.GetDigest(),
				ValidateOnly:     dry,
				Interactive:      inv.Interactive,
				Overwrite:        true, // finish has already asked for confirmation.
			})
		}
		if e.Around != nil {
			return e.Around(apply, dry)
		}
		return apply()
	})
}

// Edit is Change for edits. A node of release 1.2.0 refuses edits, because they have no source. Edit then
// applies the text of draft, which is nil if such a node cannot make the edits.
func Edit(inv *invocation.Invocation, c *cobra.Command, e *Flags, name string, edits []*adminv1.ConfigEdit,
	result Result, draft func() (Draft, error),
) error {
	err := Change(inv, c, e, &adminv1.DiffConfigRequest{Name: name, Edits: edits}, result)
	if !errors.Is(err, ErrNoParts) || draft == nil {
		return err
	}
	text, err := draft()
	if err != nil {
		return err
	}
	return Change(inv, c, e, &adminv1.DiffConfigRequest{Name: name, Source: e.basedOn(c, text)}, result)
}

// Rollback is like Apply, for the text that a part had at an earlier revision. part is empty if the user has
// named none.
func Rollback(inv *invocation.Invocation, c *cobra.Command, e *Flags, part string, revision uint64) error {
	name := fmt.Sprint("revision ", revision)
	diff := &adminv1.DiffConfigRequest{Name: name, RollbackRevision: revision, RollbackPart: part}
	d, err := preview(inv, c, diff)
	if err != nil {
		return err
	}
	if config.PartNamed(part) != "" {
		if !slices.Contains(d.GetParts(), part) {
			return ErrNoParts
		}
		name += " of part " + part
	}
	fmt.Fprintln(inv.Err, "note: a rollback does not change or restore reservations outside the "+
		"configuration file; dhcpctl reservation list shows all reservations")
	return finish(inv, c, e, diff, d, Words(name+" is active again"),
		func(expected *uint64, dry bool) (Response, error) {
			return inv.APIWithin(c, editWait).RollbackConfig(c.Context(), &adminv1.RollbackConfigRequest{
				Revision: revision, Part: part, Comment: e.Comment, ExpectedRevision: expected, ValidateOnly: dry,
				Overwrite: true, // finish has already asked for confirmation.
			})
		})
}

// preview asks a node for the effects of a change on its clients.
func preview(inv *invocation.Invocation, c *cobra.Command, diff *adminv1.DiffConfigRequest,
) (*adminv1.DiffConfigResponse, error) {
	diff.Rehearse = true
	diff.Interactive = inv.Interactive
	return Diff(inv, c, diff)
}

// finish shows the preview d, asks for confirmation if needed, and calls change.
func finish(inv *invocation.Invocation, c *cobra.Command, e *Flags, diff *adminv1.DiffConfigRequest,
	d *adminv1.DiffConfigResponse, result Result, change func(expected *uint64, dry bool) (Response, error),
) error {
	expected := e.Expected(c)
	switch {
	case expected == nil && d.GetDigest() == "": // A digest guards only what edits change.
		expected = &d.Revision
	case expected != nil && *expected != d.GetRevision() && len(d.GetParts()) == 0: // Else the node judges.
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
	what, more := result(d)
	if resp.GetUnchanged() || inv.DryRun || more == "" {
		return Report(inv, resp, what)
	}
	return inv.Report(resp, "%s, revision %d; %s", what, resp.GetRevision(), more)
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
