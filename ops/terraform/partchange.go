package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/configfile"
)

const (
	// textName is the file name of a part's text in error messages.
	textName = "text"
	// configTime is the time limit to compare or apply a text. It covers the wait behind other changes.
	configTime = 5 * time.Minute
	// examplesShown is the maximum number of elements of a list in a message.
	examplesShown = 10
)

// partChange is a new text for a part, or its deletion.
type partChange struct {
	name  string
	text  string // empty for a deletion
	force bool
	seen  uint64 // The part must not have changed since this revision.
}

// partResult is the result of a partChange that has succeeded.
type partResult struct {
	revision uint64
	warnings []string
}

// partError is a refusal by the provider. Nothing has changed in the cluster.
type partError struct{ summary, detail string }

func (e *partError) Error() string { return e.summary + ": " + e.detail }

// storedPart returns the current revision of a part, without the revision line in its text. It returns nil if
// the part does not exist.
func (c *cluster) storedPart(ctx context.Context, name string) (*adminv1.Revision, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	resp, err := c.configs.GetConfig(ctx, &adminv1.GetConfigRequest{Part: name})
	if status.Code(err) == codes.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	stored := resp.GetRevision()
	if stored.GetPart() != name { // A node without parts ignores the name, and returns the main text.
		return nil, &partError{"The node runs a release without parts", "Upgrade all nodes first."}
	}
	stored.Source, _, _ = configfile.CutHeading(stored.GetSource())
	return stored, nil
}

// compare returns the changes that a text would make, without their effects on clients.
func (c *cluster) compare(ctx context.Context, text string) (*adminv1.DiffConfigResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, configTime)
	defer cancel()
	return c.configs.DiffConfig(ctx, &adminv1.DiffConfigRequest{Source: text, Name: textName, ChangesOnly: true})
}

// hasDrifted reports whether applying text would change the stored part. Only the node can tell, because it
// inserts kept reservations into a text.
func (c *cluster) hasDrifted(ctx context.Context, text string, stored *adminv1.Revision) (bool, error) {
	if text == stored.GetSource() {
		return false, nil
	}
	d, err := c.compare(ctx, text)
	if len(problemsIn(err)) > 0 { // For example, a subnet has moved to another part.
		return true, nil
	}
	return len(d.GetChanges()) > 0, err
}

// createPart creates a part. If the part exists, it must already mean the same as the text.
func (c *cluster) createPart(ctx context.Context, change partChange) (partResult, error) {
	c.configuring.Lock()
	defer c.configuring.Unlock()
	// The comparison comes first, so that its revision guards against a part that appears after the lookup.
	d, invalid := c.compare(ctx, change.text)
	stored, err := c.storedPart(ctx, change.name)
	switch {
	case err != nil:
		return partResult{}, err
	case invalid != nil:
		return partResult{}, invalid
	case stored == nil:
		change.seen = d.GetRevision()
		return c.previewAndApply(ctx, change)
	case len(d.GetChanges()) > 0:
		return partResult{}, &partError{
			summary: fmt.Sprintf("Part %s already exists with other content", change.name),
			detail: fmt.Sprintf("Its last revision is %d, by %s. Choose another name, or import the part: "+
				"terraform import ADDRESS %s", stored.GetRevision(), stored.GetAuthor(), change.name),
		}
	}
	return partResult{
		revision: d.GetRevision(),
		warnings: []string{"The part already existed with the same content. Destroying this resource deletes it."},
	}, nil
}

// changePart replaces or deletes a part that exists.
func (c *cluster) changePart(ctx context.Context, change partChange) (partResult, error) {
	c.configuring.Lock()
	defer c.configuring.Unlock()
	return c.previewAndApply(ctx, change)
}

// previewAndApply makes a change, unless it needs confirmation and lacks force.
func (c *cluster) previewAndApply(ctx context.Context, change partChange) (partResult, error) {
	ctx, cancel := context.WithTimeout(ctx, configTime)
	defer cancel()
	var deleted []string
	if change.text == "" {
		deleted = []string{change.name}
	}
	d, err := c.configs.DiffConfig(ctx, &adminv1.DiffConfigRequest{
		Source:           change.text,
		Name:             textName,
		DeleteParts:      deleted,
		ExpectedRevision: &change.seen,
		Rehearse:         true,
	})
	if err != nil {
		return partResult{}, err
	}
	objections := objectionsTo(d)
	refused := len(objections) > 0 && !change.force
	resp, err := c.configs.ApplyConfig(ctx, &adminv1.ApplyConfigRequest{
		Source:           change.text,
		Name:             textName,
		DeleteParts:      deleted,
		ExpectedRevision: &change.seen,
		Comment:          "Terraform",
		ValidateOnly:     refused, // The node's refusal comes first, because force would not help against it.
		Overwrite:        true,    // The objections include the changes of others.
	})
	c.forgetReservations()
	if err != nil {
		return partResult{}, err
	}
	if refused {
		return partResult{}, errUnconfirmed(change, objections)
	}
	return partResult{revision: resp.GetRevision(), warnings: slices.Concat(objections, d.GetWarnings())}, nil
}

// errUnconfirmed returns the error for a change that needs force.
func errUnconfirmed(change partChange, objections []string) error {
	remedy := "To apply the text anyway, set force = true."
	if change.text == "" {
		remedy = "To delete the part anyway, first apply the resource with its present text and force = true."
	}
	return &partError{
		summary: fmt.Sprintf("The change of part %s needs confirmation", change.name),
		detail:  strings.Join(objections, "\n") + "\n\n" + remedy,
	}
}

// objectionsTo returns the reasons why a change needs confirmation. The conditions must stay the same as in
// confirmDiff of cmd/dhcpctl/configchange.
func objectionsTo(d *adminv1.DiffConfigResponse) (out []string) {
	for _, o := range d.GetOverwritten()[:min(len(d.GetOverwritten()), examplesShown)] {
		effect := "A change by others would be undone"
		if o.GetOutsideFile() {
			effect = "Reservations would lose their effect"
		}
		out = append(out, fmt.Sprintf("%s: %s: %s", effect, o.GetPath(), o.GetText()))
	}
	if more := len(d.GetOverwritten()) - examplesShown; more > 0 {
		out = append(out, fmt.Sprintf("Further changes that would be lost: %d", more))
	}
	if d.GetStrandedCount() > 0 {
		out = append(out, fmt.Sprintf("Addresses that clients would lose: %d", d.GetStrandedCount()))
	}
	for _, s := range d.GetStranded()[:min(len(d.GetStranded()), examplesShown)] {
		out = append(out, fmt.Sprintf("  %s: %s", s.GetLease().GetAddress(), s.GetReason()))
	}
	for _, conflict := range d.GetConflicts() {
		out = append(out, "Conflict: "+conflict)
	}
	const unchecked = "Clients that could not be checked may lose their addresses: "
	if failure := d.GetRehearsal().GetFailure(); failure != "" {
		out = append(out, unchecked+failure)
	}
	for _, n := range d.GetRehearsal().GetNotPlayed() {
		if n.GetReason() == "time_limit" || n.GetReason() == "address_at_risk" {
			out = append(out, unchecked+n.GetText())
		}
	}
	return out
}

// problemsIn returns the problems for which a node has refused a configuration, each with its place.
func problemsIn(err error) (out []string) {
	for _, d := range status.Convert(err).Details() {
		bad, _ := d.(*errdetails.BadRequest)
		for _, v := range bad.GetFieldViolations() {
			if v.GetReason() == "INVALID_CONFIG" {
				out = append(out, v.GetDescription())
			}
		}
	}
	return out
}

// isOutdated reports whether a node has refused a change because of its expected revision.
func isOutdated(err error) bool {
	for _, d := range status.Convert(err).Details() {
		failed, _ := d.(*errdetails.PreconditionFailure)
		for _, v := range failed.GetViolations() {
			if v.GetType() == "REVISION" {
				return true
			}
		}
	}
	return false
}
