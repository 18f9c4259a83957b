package main

import (
	"fmt"
	"slices"

	"port67/internal/client/syncguard"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/importer"
)

// reportSync prints the result of a run, and returns an error if the run was refused.
func (t *tool) reportSync(j *syncJob, r *syncResult) error {
	refused := len(r.refusals) > 0 && !j.accept
	var refusals, losses []any
	for _, refusal := range r.refusals {
		refusals = append(refusals, []field{
			{"guard", scalar(string(refusal.Guard))},
			{"file", scalar(refusal.File)},
			{"line", scalar(refusal.Line)},
			{"text", scalar(refusal.Text)},
			{"remedy", scalar(refusal.Remedy)},
		})
	}
	for _, loss := range j.losses {
		losses = append(losses, entryFields(loss.Entry))
	}
	fields := []field{
		{"revision", scalar(r.revision)},
		{"unchanged", scalar(!r.differs)},
		{"applied", scalar(r.applied)},
		{"refused", scalar(refused)},
		{"refusals", refusals},
		{"entries", losses},
	}
	if r.preview != nil {
		fields = append(fields, field{"preview", r.preview.ProtoReflect()})
	}
	if err := t.showFields(fields, func(wide bool) error { return t.syncForPeople(j, r, wide) }); err != nil {
		return err
	}
	if len(r.behind) > 0 {
		fmt.Fprintf(t.err, "warning: %s has not confirmed the revision within %v: see dhcpctl cluster status\n",
			joinWords(r.behind), syncServedWait)
	}
	if refused {
		return &doneError{exitRefused}
	}
	return nil
}

// syncForPeople prints the result on standard output, and the details on standard error. A run without news
// prints no details, so that a timer does not fill the journal.
func (t *tool) syncForPeople(j *syncJob, r *syncResult, wide bool) error {
	table := groupTable(&j.report)
	if t.dryRun {
		table = reportColumns()
		for _, e := range j.report.Entries {
			if e.Verdict != importer.Imported {
				table.add(e.Place(), e.Verdict.String(), e.Element, e.Reason())
			}
		}
	}
	isFirst := slices.ContainsFunc(r.refusals, func(r syncguard.Refusal) bool {
		return r.Guard == syncguard.FirstRun
	})
	if len(table.rows) > 0 && (t.dryRun || isFirst) {
		if err := table.print(t.err, wide); err != nil {
			return err
		}
	}
	if len(r.preview.GetChanges()) > 0 {
		if err := t.diffForPeople(t.err, r.preview); err != nil {
			return err
		}
	}
	for i, refusal := range r.refusals {
		switch {
		case i == strandedShown && !t.dryRun:
			fmt.Fprintf(t.err, "and %d more; --dry-run lists all\n", len(r.refusals)-i)
		case i > strandedShown && !t.dryRun:
		case j.accept:
			fmt.Fprintf(t.err, "accepted: %s\n", refusal.Cause())
		default:
			fmt.Fprintf(t.err, "refused: %v\n", refusal)
		}
	}
	switch {
	case len(r.refusals) > 0 && !j.accept:
		fmt.Fprintf(t.err, "dhcpctl: nothing was changed: the cluster stays at revision %d\n", r.revision)
		return nil
	case !r.differs:
		return t.reportRevision(&adminv1.ApplyConfigResponse{Revision: r.revision, Unchanged: true}, "")
	}
	return t.reportRevision(&adminv1.ApplyConfigResponse{Revision: r.revision}, j.name()+" is active")
}
