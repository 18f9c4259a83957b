package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"port67/ops/importer/syncguard"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/configfile"
)

// syncResult is the outcome of a run.
type syncResult struct {
	revision uint64
	differs  bool // the files differed from the cluster's configuration
	applied  bool
	attended bool                // a person reads the output, so the preview has the forecast
	refusals []syncguard.Refusal // with --accept, the refusals that were overruled
	preview  *adminv1.DiffConfigResponse
	blocked  []*adminv1.Reservation // the new or changed hosts that cannot get their addresses yet
	behind   []string               // the healthy nodes that have not applied the revision in time
}

// name returns the name of the merged text in the messages of a node.
func (j *syncJob) name() string {
	return filepath.Base(j.config) + " with " + filepath.Base(j.run.Site)
}

// revisionComment returns the comment by which later runs recognize the revisions of this command.
func (j *syncJob) revisionComment() string {
	return "sync " + j.command + " " + filepath.Base(j.config)
}

// applySync applies the merged configuration unless a guard refuses it, and saves the state.
func (t *tool) applySync(c *cobra.Command, j *syncJob) (*syncResult, error) {
	history, err := t.revisions(c)
	if err != nil {
		return nil, err
	}
	base := j.run.Before.Base(history, j.revisionComment())
	r := &syncResult{refusals: j.run.OfFiles(), attended: base == 0 || j.accept || t.dryRun}
	if base != 0 && j.run.Before.IsAt(history[0]) && j.run.Before.Digest == j.run.After.Digest {
		r.revision = history[0].GetRevision() // A timer comes here most of the time, so no node parses the text.
	} else if err := t.compareSync(c, j, base, r); err != nil {
		return nil, err
	}
	if len(r.refusals) > 0 && !j.accept {
		return r, nil
	}
	if r.differs {
		resp, err := call(t, c, waitFor(j.source), adminv1.NewConfigServiceClient,
			adminv1.ConfigServiceClient.ApplyConfig, &adminv1.ApplyConfigRequest{
				Source:           j.source,
				Name:             j.name(),
				Comment:          j.revisionComment(),
				ExpectedRevision: &r.preview.Revision,
				ValidateOnly:     t.dryRun,
				Overwrite:        true, // The guards have judged the edits of others.
			})
		if err != nil {
			return nil, err
		}
		r.revision = resp.GetRevision()
		r.applied = !t.dryRun
	}
	if t.dryRun {
		return r, nil
	}
	return r, t.finishSync(c, j, r, history)
}

// revisions returns the stored revisions, newest first.
func (t *tool) revisions(c *cobra.Command) ([]*adminv1.Revision, error) {
	resp, err := call(t, c, waitDefault, adminv1.NewConfigServiceClient,
		adminv1.ConfigServiceClient.ListRevisions, &adminv1.ListRevisionsRequest{})
	return resp.GetRevisions(), err
}

// compareSync adds the differences from the cluster's configuration to r, with the refusals that they cause.
func (t *tool) compareSync(c *cobra.Command, j *syncJob, base uint64, r *syncResult) error {
	d, err := t.diff(c, &adminv1.DiffConfigRequest{
		Source:           j.source,
		Name:             j.name(),
		ExpectedRevision: &base,
		Rehearse:         r.attended,
		ChangesOnly:      !r.attended,
	})
	if err != nil {
		return err
	}
	r.preview = d
	r.revision = d.GetRevision()
	r.differs = len(d.GetChanges()) > 0
	if !r.differs {
		r.differs, err = t.hasOtherOrder(c, j, d.GetRevision())
	}
	if err != nil || !r.differs {
		return err
	}
	var losses []syncguard.Refusal
	takesAway := func(ch *adminv1.Change) bool { return ch.GetKind() != string(config.Added) }
	if slices.ContainsFunc(d.GetChanges(), takesAway) {
		now, err := t.configAt(c, d.GetRevision())
		if err != nil {
			return err
		}
		losses = j.run.OfConfig(now, j.made)
	}
	for _, refusal := range append(j.run.OfDiff(d, base), losses...) {
		if !slices.Contains(r.refusals, refusal) {
			r.refusals = append(r.refusals, refusal)
		}
	}
	return nil
}

// hasOtherOrder reports whether the merged configuration differs from a revision in an order that matters.
func (t *tool) hasOtherOrder(c *cobra.Command, j *syncJob, revision uint64) (bool, error) {
	now, err := t.configAt(c, revision)
	if err != nil {
		return false, err
	}
	// The text is decoded too, because decoding sorts some lists.
	next, problems := configfile.Decode(j.name(), []byte(j.source))
	if len(problems) > 0 {
		return false, errors.New(problems[0].String())
	}
	same, err := syncguard.SameOrder(now, next)
	return !same, err
}

// configAt returns a stored configuration.
func (t *tool) configAt(c *cobra.Command, revision uint64) (*config.Config, error) {
	stored, err := t.getRevision(c, revision)
	if err != nil {
		return nil, err
	}
	now, problems := configfile.Decode(fmt.Sprint("revision ", revision), []byte(stored.GetSource()))
	if len(problems) > 0 {
		return nil, fmt.Errorf("%s: use the dhcpctl of the nodes' release", problems[0])
	}
	return now, nil
}

// finishSync saves the state, and waits for the nodes. history is the one from before the run.
func (t *tool) finishSync(c *cobra.Command, j *syncJob, r *syncResult, history []*adminv1.Revision,
) (err error) {
	if r.applied { // This read also waits until the answering node has applied the revision.
		history, err = t.revisions(c)
	}
	j.run.After.Revision = r.revision
	for _, h := range history {
		if h.GetRevision() == r.revision {
			j.run.After.Written = h.GetCreateTime().GetSeconds()
		}
	}
	if err := j.run.After.Save(j.folder, j.run.Before); err != nil {
		return err
	}
	if err != nil || r.preview == nil {
		return err
	}
	return t.awaitServed(c, j, r)
}
