package main

import (
	"fmt"
	"slices"

	"port67/internal/humanize"
	"port67/ops/importer"
	"port67/ops/importer/syncguard"
	adminv1 "port67/proto/admin/v1"
)

// reportSync prints the result of a run, and returns an error if the run was refused.
func (t *tool) reportSync(j *syncJob, r *syncResult) error {
	refused := len(r.refusals) > 0 && !j.accept
	var refusals, losses, blocked []any
	for _, host := range r.blocked {
		blocked = append(blocked, host.GetBlocked().ProtoReflect())
	}
	for _, refusal := range r.refusals {
		refusals = append(refusals, []field{
			{"guard", scalar(string(refusal.Guard))},
			{"file", scalar(refusal.File)},
			{"line", scalar(refusal.Line)},
			{"text", scalar(refusal.Text)},
			{"remedy", scalar(refusal.Remedy)},
		})
	}
	for _, loss := range j.run.Losses {
		losses = append(losses, entryFields(loss.Entry))
	}
	fields := []field{
		{"revision", scalar(r.revision)},
		{"unchanged", scalar(!r.differs)},
		{"applied", scalar(r.applied)},
		{"refused", scalar(refused)},
		{"refusals", refusals},
		{"entries", losses},
		{"blocked", blocked},
	}
	if r.preview != nil {
		fields = append(fields, field{"preview", r.preview.ProtoReflect()})
	}
	if err := t.showFields(fields, func(wide bool) error { return t.syncForPeople(j, r, wide) }); err != nil {
		return err
	}
	t.printFirst(humanize.Each(r.blocked, func(host *adminv1.Reservation) string {
		return "warning: " + describeBlock(host)
	}))
	if len(r.behind) > 0 {
		fmt.Fprintf(t.err, "warning: %s has not confirmed the revision within %v: see dhcpctl cluster status\n",
			joinList(r.behind), syncServedWait)
	}
	if refused {
		return &doneError{exitRefused}
	}
	return nil
}

// syncForPeople prints the result on standard output, and the details on standard error. The details of a run
// without a person are short, and it has none without news, so that a timer does not fill the journal.
func (t *tool) syncForPeople(j *syncJob, r *syncResult, wide bool) error {
	if r.attended {
		if err := t.syncPreview(j, r, wide); err != nil {
			return err
		}
	} else {
		t.syncNews(j, r)
	}
	t.printFirst(humanize.Each(r.refusals, func(refusal syncguard.Refusal) string {
		if j.accept {
			return "accepted: " + refusal.Cause()
		}
		return "refused: " + refusal.String()
	}))
	if len(r.refusals) > 0 && !j.accept {
		fmt.Fprintf(t.err, "dhcpctl: nothing was changed: the cluster stays at revision %d; --dry-run shows the "+
			"whole preview\n", r.revision)
		return nil
	}
	result := &adminv1.ApplyConfigResponse{Revision: r.revision, Unchanged: !r.differs}
	return t.reportRevision(result, j.name()+" is active")
}

// syncNews prints the changes of a run without a person, its warnings, and what it has newly left out.
func (t *tool) syncNews(j *syncJob, r *syncResult) {
	if r.applied {
		t.printFirst(humanize.Each(r.preview.GetChanges(), func(ch *adminv1.Change) string {
			return ch.GetPath() + ": " + ch.GetText()
		}))
	}
	var warnings []string
	if r.differs {
		warnings = r.preview.GetWarnings()
	}
	if len(r.refusals) == 0 {
		warnings = append(humanize.Each(j.run.MoreFrequent(), syncguard.Refusal.Cause), warnings...)
	}
	t.printFirst(humanize.Each(warnings, func(w string) string { return "warning: " + w }))
}

// syncPreview prints the report of the importer, and the effects of the change.
func (t *tool) syncPreview(j *syncJob, r *syncResult, wide bool) error {
	table := groupTable(&j.report, "--dry-run")
	if t.dryRun {
		isImported := func(e importer.Entry) bool { return e.Verdict == importer.Imported }
		others := slices.DeleteFunc(slices.Clone(j.report.Entries), isImported)
		table = reportTable(&importer.Report{Entries: others})
	}
	if len(table.rows) > 0 {
		if err := table.print(t.err, wide); err != nil {
			return err
		}
	}
	if len(r.preview.GetChanges()) == 0 {
		return nil
	}
	return t.diffForPeople(t.err, r.preview)
}

// printFirst prints the first lines on standard error, or all lines in a dry run.
func (t *tool) printFirst(lines []string) {
	for i, line := range lines {
		if i == strandedShown && !t.dryRun {
			fmt.Fprintf(t.err, "and %d more\n", len(lines)-i)
			return
		}
		fmt.Fprintln(t.err, line)
	}
}
