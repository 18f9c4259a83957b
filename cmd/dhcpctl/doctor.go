package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/ops/doctor"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
)

// doctorCommand returns the command that diagnoses problems.
func doctorCommand(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "doctor",
		Short: "Show all problems with their remedies, and examine the machines",
		Long: `Show all problems of dhcpctl status with their details and remedies, and examine the
machines of the nodes: their clocks, the speed of their disks, and whether they have the same
boot files. Through the local socket, the command examines the node on this machine, but
only the boot files of the other nodes; use --server or --context to examine all nodes.

On a node's machine, the command also checks which program uses port 67, the firewall,
and the routes to relay agents. These checks are complete only if you run the command as
root.

The command also says how long a restore would close the pools to new clients, and why.

The exit code is 1 if there is a problem, which includes every critical alarm that is not
muted. Otherwise it is 0, even if there are warnings.`,
		Example: `  dhcpctl doctor
  dhcpctl --context lab doctor -o json | jq '.findings[] | select(.verdict == "problem")'`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			facts := collectFacts(inv, c)
			found := doctor.Examine(facts)
			if err := showFindings(inv, found); err != nil {
				return err
			}
			if checks.Worst(found) == checks.Problem {
				return invocation.Exit(invocation.ExitRefused)
			}
			return nil
		},
	}
}

// collectFacts collects the input for the checks. Failed queries are recorded as facts, too.
func collectFacts(inv *invocation.Invocation, c *cobra.Command) *doctor.Facts {
	ctx, cancel := inv.Deadline(c, invocation.WaitDefault)
	defer cancel()
	f := &doctor.Facts{Facts: checks.Facts{Now: time.Now()}}
	var err error
	f.Status, err = inv.API(c).GetStatus(ctx, &adminv1.GetStatusRequest{AllNodes: true})
	if !inv.NotLinux {
		if here := doctor.LookAround(ctx); len(inv.Link.Servers) == 0 || here.Serves() {
			f.Machine = here
		}
	}
	if err != nil {
		f.Unreachable = inv.Link.DescribeError(err)
		return f
	}
	subnets, err := subnetPages(inv, c, &adminv1.ListSubnetsRequest{Stale: true, LeaseAdvice: true})
	if err != nil {
		f.NotAsked = append(f.NotAsked, "subnets: "+inv.Link.DescribeError(err))
	}
	f.Subnets = subnets.GetSubnets()
	addRestoreWait(inv, c, f)
	if pair, err := inv.Link.Certificate(); err == nil && len(inv.Link.Servers) > 0 {
		f.OwnCertificate = pair.Leaf.NotAfter
	}
	known := inv.Link
	for _, n := range f.Status.GetNodes() {
		if !n.GetSelf() && (len(known.Servers) == 0 || !n.GetAlive()) {
			continue // The socket reaches only the local node, and a dead node is already a finding.
		}
		x, err := examine(inv, c, n.GetName())
		if err != nil {
			f.NotAsked = append(f.NotAsked, "node "+n.GetName()+": "+inv.Link.DescribeError(err))
		} else {
			f.Nodes = append(f.Nodes, x)
		}
		if inv.Link != known { // Return to the original link, which lists the members.
			inv.Disconnect()
			inv.Link = known
		}
	}
	if len(known.Servers) == 0 && len(f.Nodes) > 0 && f.Nodes[0].GetBoot() != nil {
		addBootFiles(inv, c, f)
	}
	return f
}

// addRestoreWait asks how long a restore would close the pools. That reads all leases, so it is a call of its
// own, whose failure is not a problem.
func addRestoreWait(inv *invocation.Invocation, c *cobra.Command, f *doctor.Facts) {
	status, err := inv.API(c).GetStatus(c.Context(), &adminv1.GetStatusRequest{RestoreWait: true})
	if err != nil {
		f.NotAsked = append(f.NotAsked, "the wait after a restore: "+inv.Link.DescribeError(err))
	}
	f.Status.RestoreWait = status.GetRestoreWait()
}

// addBootFiles lets the local node ask the other nodes for their boot files, which can only be compared.
func addBootFiles(inv *invocation.Invocation, c *cobra.Command, f *doctor.Facts) {
	for _, n := range f.Status.GetNodes() {
		if n.GetSelf() || !n.GetAlive() {
			continue
		}
		x, err := inv.API(c).ExamineNode(c.Context(), &adminv1.ExamineNodeRequest{Node: n.GetName()})
		if err != nil {
			f.NotAsked = append(f.NotAsked, "boot files of node "+n.GetName()+": "+inv.Link.DescribeError(err))
		} else {
			f.BootOnly = append(f.BootOnly, checks.Node{ExamineNodeResponse: x})
		}
	}
}

// examine asks a node for the results of its local checks.
func examine(inv *invocation.Invocation, c *cobra.Command, name string) (x checks.Node, err error) {
	if err := switchToNode(inv, c, name); err != nil {
		return x, err
	}
	conn, err := inv.Dial(c)
	if err != nil {
		return x, err
	}
	ctx, cancel := inv.Deadline(c, invocation.WaitDefault)
	defer cancel()
	return checks.Ask(ctx, adminv1.NewClusterServiceClient(conn))
}

// showFindings prints the findings. In human-readable output, each remedy follows its finding.
func showFindings(inv *invocation.Invocation, found []checks.Finding) error {
	var list []any
	for _, f := range found {
		severity := ""
		if f.Alarm != nil {
			severity = severityWord(f.Alarm)
		}
		list = append(list, append([]output.Field{
			{Name: "check", Value: f.Check}, {Name: "verdict", Value: f.Verdict.String()},
			{Name: "finding", Value: f.Text}, {Name: "remedy", Value: f.Remedy}, {Name: "outcome", Value: f.Outcome},
			{Name: "link_address", Value: f.LinkAddress},
			{Name: "suggested_prefix", Value: f.SuggestedPrefix}, {Name: "kind", Value: f.Alarm.GetKind()},
			{Name: "severity", Value: severity},
		}, bootFileFields(&f)...))
	}
	return inv.ShowFields([]output.Field{{Name: "findings", Value: list}}, func(bool) error {
		for _, f := range found {
			if _, err := fmt.Fprintf(inv.Out, "%-8s %-14s %s\n", findingWord(&f), f.Check, f.Text); err != nil {
				return err
			}
			if m := f.Alarm.GetMute(); m != nil {
				fmt.Fprintf(inv.Out, "%-8s %-14s %s\n", "", "", describeMute(m))
			} else if f.Remedy != "" {
				fmt.Fprintf(inv.Out, "%-8s %-14s → %s\n", "", "", f.Remedy)
			}
		}
		return nil
	})
}

// bootFileFields returns the field that lists the boot files of a finding, if it has any.
func bootFileFields(f *checks.Finding) []output.Field {
	var files []any
	for _, group := range f.BootFiles {
		for _, name := range group.GetFiles() {
			files = append(files, []output.Field{{Name: "name", Value: name},
				{Name: "reason", Value: group.GetReason()}})
		}
	}
	if files == nil {
		return nil
	}
	return []output.Field{{Name: "boot_files", Value: files}}
}

// findingWord returns the verdict of a finding, except for an alarm that is muted or only a notice.
func findingWord(f *checks.Finding) string {
	if f.Alarm != nil && f.Verdict != checks.Problem {
		return severityWord(f.Alarm)
	}
	return f.Verdict.String()
}
