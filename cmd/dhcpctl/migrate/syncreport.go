package migrate

import (
	"fmt"
	"slices"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/internal/humanize"
	"port67/ops/importer"
	"port67/ops/importer/syncguard"
	adminv1 "port67/proto/admin/v1"
)

// reportSync prints the result of a run. It returns an error if the run was refused or has left a host out.
func reportSync(inv *invocation.Invocation, j *syncJob, r *syncResult) error {
	refused := j.refuses(r)
	unserved := j.run.Unserved()
	var losses, blocked []any
	for _, host := range r.blocked {
		blocked = append(blocked, host.GetBlocked().ProtoReflect())
	}
	for _, loss := range j.run.Losses {
		losses = append(losses, entryFields(loss.Entry))
	}
	fields := []output.Field{
		{Name: "revision", Value: r.revision},
		{Name: "unchanged", Value: !r.differs},
		{Name: "applied", Value: r.applied},
		{Name: "refused", Value: refused},
		{Name: "refusals", Value: refusalFields(r.refusals)},
		{Name: "left_out", Value: refusalFields(unserved)},
		{Name: "entries", Value: losses},
		{Name: "blocked", Value: blocked},
	}
	if r.preview != nil {
		fields = append(fields, output.Field{Name: "preview", Value: r.preview.ProtoReflect()})
	}
	if err := inv.ShowFields(fields, func(wide bool) error {
		return syncForPeople(inv, j, r,
			wide)
	}); err != nil {
		return err
	}
	printFirst(inv, humanize.Each(r.blocked, func(host *adminv1.Reservation) string {
		return "warning: " + output.DescribeBlock(host.GetBlocked())
	}))
	if len(r.behind) > 0 {
		fmt.Fprintf(inv.Err, "warning: %s has not confirmed the revision within %v: see dhcpctl cluster status\n",
			output.Join(r.behind), syncServedWait)
	}
	if refused {
		return errReported("nothing was changed", r.refusals)
	}
	if len(unserved) > 0 {
		return errReported("the other hosts are served", unserved)
	}
	return nil
}

// errReported returns the error of a run that has printed its reasons. The text, which dhcpctl does not print
// again, is complete in one line: the first reason, its remedy, and the outcome.
func errReported(outcome string, reasons []syncguard.Refusal) error {
	if len(reasons) > 1 {
		outcome += "; --dry-run lists " + output.Count(uint64(len(reasons)), "reason")
	}
	return fmt.Errorf("%v (%s)%w", reasons[0], outcome, invocation.Exit(invocation.ExitRefused))
}

func refusalFields(refusals []syncguard.Refusal) (out []any) {
	for _, refusal := range refusals {
		out = append(out, []output.Field{
			{Name: "guard", Value: string(refusal.Guard)},
			{Name: "file", Value: refusal.File},
			{Name: "line", Value: refusal.Line},
			{Name: "text", Value: refusal.Text},
			{Name: "remedy", Value: refusal.Remedy},
		})
	}
	return out
}

// syncForPeople prints the result on standard output, and the details on standard error. The details of a run
// without a person are short, and it has none without news, so that a timer does not fill the journal.
func syncForPeople(inv *invocation.Invocation, j *syncJob, r *syncResult, wide bool) error {
	if r.attended {
		if err := syncPreview(inv, j, r, wide); err != nil {
			return err
		}
	} else {
		syncNews(inv, j, r)
	}
	printFirst(inv, humanize.Each(r.refusals, func(refusal syncguard.Refusal) string {
		if j.run.Accept {
			return "accepted: " + refusal.Cause()
		}
		return "refused: " + refusal.String()
	}))
	if j.refuses(r) {
		fmt.Fprintf(inv.Err, "dhcpctl: nothing was changed: the cluster stays at revision %d; --dry-run shows the "+
			"whole preview\n", r.revision)
		return nil
	}
	printFirst(inv, humanize.Each(j.run.Unserved(), func(host syncguard.Refusal) string {
		return "not served: " + host.String()
	}))
	result := &adminv1.ApplyConfigResponse{Revision: r.revision, Unchanged: !r.differs}
	if j.part.name != "" {
		return configchange.Report(inv, result, "part "+j.part.name+" is active")
	}
	return configchange.Report(inv, result, j.name()+" is active")
}

// syncNews prints the changes of a run without a person, its warnings, and what it has newly left out.
func syncNews(inv *invocation.Invocation, j *syncJob, r *syncResult) {
	if r.applied {
		printFirst(inv, humanize.Each(r.preview.GetChanges(), func(ch *adminv1.Change) string {
			return ch.GetPath() + ": " + ch.GetText()
		}))
	}
	var warnings []string
	if r.differs {
		warnings = r.preview.GetWarnings()
	}
	if len(r.refusals) == 0 {
		warnings = append(humanize.Each(j.run.Warnings(), syncguard.Refusal.Cause), warnings...)
	}
	printFirst(inv, humanize.Each(warnings, func(w string) string { return "warning: " + w }))
}

// syncPreview prints the report of the importer, and the effects of the change.
func syncPreview(inv *invocation.Invocation, j *syncJob, r *syncResult, wide bool) error {
	table := groupTable(&j.report, "--dry-run")
	if inv.DryRun {
		isImported := func(e importer.Entry) bool { return e.Verdict == importer.Imported }
		others := slices.DeleteFunc(slices.Clone(j.report.Entries), isImported)
		table = reportTable(&importer.Report{Entries: others})
	}
	if len(table.Rows) > 0 {
		if err := table.Print(inv.Err, wide); err != nil {
			return err
		}
	}
	if len(r.preview.GetChanges()) == 0 {
		return nil
	}
	return configchange.PrintDiff(inv, inv.Err, r.preview)
}

// printFirst prints the first lines on standard error, or all lines in a dry run.
func printFirst(inv *invocation.Invocation, lines []string) {
	for i, line := range lines {
		if i == configchange.LinesShown && !inv.DryRun {
			fmt.Fprintf(inv.Err, "and %d more\n", len(lines)-i)
			return
		}
		fmt.Fprintln(inv.Err, line)
	}
}
