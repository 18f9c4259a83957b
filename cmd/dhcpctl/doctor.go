package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"port67/ops/doctor"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
)

// doctorCommand returns the command that diagnoses problems.
func (t *tool) doctorCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "doctor",
		Short: "Show all problems with their remedies, and examine the machines",
		Long: `Show all problems of dhcpctl status with their details and remedies, and examine the
machines of the nodes: their clocks, the speed of their disks, and whether they have the same
boot files. Through the local socket, the command examines only the node on this machine,
and the boot files of the others; use --server or --context to examine all nodes.

On a node's machine, the command also checks which program uses port 67, the firewall,
and the routes to relay agents. These checks are complete only if you run the command as
root.

The command also says how long a restore would close the pools to new clients, and why.

The exit code is 1 if there is a problem, which includes every critical alarm that is not
muted. Otherwise it is 0, even if there are warnings.`,
		Example: `  dhcpctl doctor
  dhcpctl --context lab doctor -o json | jq '.findings[] | select(.verdict == "problem")'`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			facts := t.facts(c)
			found := doctor.Examine(facts)
			if err := t.showFindings(found); err != nil {
				return err
			}
			if checks.Worst(found) == checks.Problem {
				return &doneError{exitRefused}
			}
			return nil
		},
	}
}

// facts collects the input for the checks. Failed queries are recorded as facts, too.
func (t *tool) facts(c *cobra.Command) *doctor.Facts {
	ctx, cancel := t.deadline(c, waitDefault)
	defer cancel()
	f := &doctor.Facts{Facts: checks.Facts{Now: time.Now()}}
	conn, err := t.dial(c)
	if err == nil {
		f.Status, err = adminv1.NewClusterServiceClient(conn).GetStatus(ctx,
			&adminv1.GetStatusRequest{AllNodes: true})
	}
	if !t.notLinux {
		if here := doctor.LookAround(ctx); len(t.link.servers) == 0 || here.Serves() {
			f.Machine = here
		}
	}
	if err != nil {
		f.Unreachable = t.link.describeError(err)
		return f
	}
	subnets, err := t.subnetPages(c, &adminv1.ListSubnetsRequest{Stale: true, LeaseAdvice: true})
	if err != nil {
		f.NotAsked = append(f.NotAsked, "subnets: "+t.link.describeError(err))
	}
	f.Subnets = subnets.GetSubnets()
	t.addRestoreWait(c, f)
	if pair, err := keyPair(t.link.cert, t.link.key); err == nil && len(t.link.servers) > 0 {
		f.OwnCertificate = pair.Leaf.NotAfter
	}
	known := t.link
	for _, n := range f.Status.GetNodes() {
		if !n.GetSelf() && (len(known.servers) == 0 || !n.GetAlive()) {
			continue // The socket reaches only the local node, and a dead node is already a finding.
		}
		x, err := t.examine(c, n.GetName())
		if err != nil {
			f.NotAsked = append(f.NotAsked, "node "+n.GetName()+": "+t.link.describeError(err))
		} else {
			f.Nodes = append(f.Nodes, x)
		}
		if t.link != known { // Return to the original link, which lists the members.
			_ = t.conn.Close()
			t.conn, t.link = nil, known
		}
	}
	if len(known.servers) == 0 && len(f.Nodes) > 0 && f.Nodes[0].GetBoot() != nil {
		t.addBootFiles(c, f)
	}
	return f
}

// addRestoreWait asks how long a restore would close the pools. That reads all leases, so it is a call of its
// own, whose failure is not a problem.
func (t *tool) addRestoreWait(c *cobra.Command, f *doctor.Facts) {
	status, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
		adminv1.ClusterServiceClient.GetStatus, &adminv1.GetStatusRequest{RestoreWait: true})
	if err != nil {
		f.NotAsked = append(f.NotAsked, "the wait after a restore: "+t.link.describeError(err))
	}
	f.Status.RestoreWait = status.GetRestoreWait()
}

// addBootFiles lets the local node ask the other nodes for their boot files, which can only be compared.
func (t *tool) addBootFiles(c *cobra.Command, f *doctor.Facts) {
	for _, n := range f.Status.GetNodes() {
		if n.GetSelf() || !n.GetAlive() {
			continue
		}
		x, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
			adminv1.ClusterServiceClient.ExamineNode, &adminv1.ExamineNodeRequest{Node: n.GetName()})
		if err != nil {
			f.NotAsked = append(f.NotAsked, "boot files of node "+n.GetName()+": "+t.link.describeError(err))
		} else {
			f.BootOnly = append(f.BootOnly, checks.Node{ExamineNodeResponse: x})
		}
	}
}

// examine asks a node for the results of its local checks.
func (t *tool) examine(c *cobra.Command, name string) (x checks.Node, err error) {
	if err := t.switchToNode(c, name); err != nil {
		return x, err
	}
	conn, err := t.dial(c)
	if err != nil {
		return x, err
	}
	ctx, cancel := t.deadline(c, waitDefault)
	defer cancel()
	return checks.Ask(ctx, adminv1.NewClusterServiceClient(conn))
}

// showFindings prints the findings. In human-readable output, each remedy follows its finding.
func (t *tool) showFindings(found []checks.Finding) error {
	var list []any
	for _, f := range found {
		severity := ""
		if f.Alarm != nil {
			severity = severityWord(f.Alarm)
		}
		list = append(list, append([]field{
			{"check", scalar(f.Check)}, {"verdict", scalar(f.Verdict.String())}, {"finding", scalar(f.Text)},
			{"remedy", scalar(f.Remedy)}, {"outcome", scalar(f.Outcome)}, {"link_address", scalar(f.LinkAddress)},
			{"suggested_prefix", scalar(f.SuggestedPrefix)}, {"kind", scalar(f.Alarm.GetKind())},
			{"severity", scalar(severity)},
		}, bootFileFields(&f)...))
	}
	return t.showFields([]field{{"findings", list}}, func(bool) error {
		for _, f := range found {
			if _, err := fmt.Fprintf(t.out, "%-8s %-14s %s\n", findingWord(&f), f.Check, f.Text); err != nil {
				return err
			}
			if m := f.Alarm.GetMute(); m != nil {
				fmt.Fprintf(t.out, "%-8s %-14s %s\n", "", "", describeMute(m))
			} else if f.Remedy != "" {
				fmt.Fprintf(t.out, "%-8s %-14s → %s\n", "", "", f.Remedy)
			}
		}
		return nil
	})
}

// bootFileFields returns the field that lists the boot files of a finding, if it has any.
func bootFileFields(f *checks.Finding) []field {
	var files []any
	for _, group := range f.BootFiles {
		for _, name := range group.GetFiles() {
			files = append(files, []field{{"name", scalar(name)}, {"reason", scalar(group.GetReason())}})
		}
	}
	if files == nil {
		return nil
	}
	return []field{{"boot_files", files}}
}

// findingWord returns the verdict of a finding, except for an alarm that is muted or only a notice.
func findingWord(f *checks.Finding) string {
	if f.Alarm != nil && f.Verdict != checks.Problem {
		return severityWord(f.Alarm)
	}
	return f.Verdict.String()
}
