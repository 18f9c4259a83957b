package configchange

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	adminv1 "port67/proto/admin/v1"
	"port67/server/rehearsal"
)

// LinesShown is the maximum number of stranded leases, and of overwritten changes, in human-readable
// output.
const LinesShown = 10

// PrintDiff prints a diff in human-readable form.
func PrintDiff(inv *invocation.Invocation, w io.Writer, d *adminv1.DiffConfigResponse) error {
	if len(d.GetChanges()) == 0 {
		fmt.Fprintf(w, "no changes compared with revision %d\n", d.GetRevision())
	}
	for _, ch := range d.GetChanges() {
		fmt.Fprintf(w, "%s: %s\n", ch.GetPath(), ch.GetText())
	}
	for _, warning := range d.GetWarnings() {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
	overwrittenForPeople(w, d)
	strandedForPeople(w, d)
	affectedForPeople(w, d.GetRehearsal())
	return nil
}

// groupsShown is the maximum number of groups of clients in human-readable output.
const groupsShown = 20

// Unnoticed reports whether every client on the changed links was checked, and no client would notice.
func Unnoticed(d *adminv1.DiffConfigResponse) bool {
	r := d.GetRehearsal()
	return len(d.GetChanges()) == 0 || r != nil && r.GetFailure() == "" &&
		d.GetStrandedCount()+r.GetAffectedCount() == 0 && len(r.GetNotPlayed())+len(r.GetMissingNodes()) == 0
}

// incomplete reports whether a change may strand leases that its diff does not list. Clients without a
// remembered message matter only if the node says that the change can take their addresses.
func incomplete(r *adminv1.Rehearsal) bool {
	return r.GetFailure() != "" || slices.ContainsFunc(r.GetNotPlayed(), func(n *adminv1.UnplayedClients) bool {
		return n.GetReason() == "time_limit" || n.GetReason() == "address_at_risk"
	})
}

// describeUnentitled counts the addresses that their clients cannot keep. One client can have several.
func describeUnentitled(d *adminv1.DiffConfigResponse) string {
	return rehearsal.Counted(int(d.GetStrandedCount()), "client would lose its address",
		"addresses would be taken from their clients")
}

// strandedForPeople prints the leases whose clients cannot keep their addresses.
func strandedForPeople(w io.Writer, d *adminv1.DiffConfigResponse) {
	if d.GetStrandedCount() == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s:\n", describeUnentitled(d))
	for i, s := range d.GetStranded() {
		if i == LinesShown {
			fmt.Fprintf(w, "  and %d more; -o json lists all\n", d.GetStrandedCount()-LinesShown)
			break
		}
		fmt.Fprintf(w, "  %s of %s, booked until %s: %s\n", s.GetLease().GetAddress(),
			output.LeaseOwner(s.GetLease()), output.LeaseUntil(s.GetLease()), s.GetReason())
	}
}

// affectedForPeople prints which clients would notice a change. It prints nothing if no client is known.
func affectedForPeople(w io.Writer, r *adminv1.Rehearsal) {
	if r.GetFailure() != "" {
		fmt.Fprintf(w, "\nno client was checked: %s\n", r.GetFailure())
	}
	if r.GetSummary() == "" && r.GetUnservedCount() == 0 && len(r.GetNotPlayed())+len(r.GetMissingNodes()) == 0 {
		return
	}
	fmt.Fprintln(w)
	if r.GetSummary() != "" {
		fmt.Fprintln(w, r.GetSummary())
	}
	if n := int(r.GetUnservedCount()); n > 0 {
		fmt.Fprintf(w, "%s no address under either configuration.\n",
			rehearsal.Counted(n, "client gets", "clients get"))
	}
	for _, n := range r.GetNotPlayed() {
		fmt.Fprintln(w, n.GetText())
	}
	for _, node := range r.GetMissingNodes() {
		fmt.Fprintf(w, "Node %s, so its messages are missing.\n", node)
	}
	for i, g := range r.GetGroups() {
		if i == groupsShown {
			fmt.Fprintf(w, "\nand %s; -o json lists up to 100\n",
				output.Count(r.GetGroupCount()-groupsShown, "more group"))
			break
		}
		title, example := g.GetTitle(), g.GetExample()
		if class := g.GetClientClass(); class != "" {
			title += " (class " + class + ")"
		}
		if name := g.GetExampleHostname(); name != "" {
			example += " (" + name + ")"
		}
		fmt.Fprintf(w, "\n%s\n  example: %s gets %s instead of %s\n  cause:   %s\n", title, example,
			cmp.Or(g.GetAfter(), "none"), cmp.Or(g.GetBefore(), "none"), g.GetWhy())
		if g.GetRemedy() != "" {
			fmt.Fprintf(w, "  remedy:  %s\n", g.GetRemedy())
		}
	}
}
