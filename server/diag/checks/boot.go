package checks

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
)

// filesNamedMax is the maximum number of files in the text of a finding.
const filesNamedMax = 10

// checkBoot checks that every node has the boot files that the configuration names, that it can serve all
// files in its folder, and that the nodes have the same files. It reports nothing if no node serves or needs
// boot files.
func checkBoot(f *Facts, r *Report) {
	var serving []Node
	var oldest time.Duration
	for _, n := range slices.Concat(f.Nodes, f.BootOnly) {
		b, name := n.GetBoot(), n.GetNodeName()
		alarmed := slices.ContainsFunc(f.Status.GetProblems().GetAlarms(), func(a *adminv1.Alarm) bool {
			return a.GetArea() == r.Check && a.GetNode() == name
		})
		// A node looks at its folder only now and then, so the examination can be the first to know.
		if b.GetTrouble() != "" && !alarmed {
			r.Add(Warning, b.GetRemedy(), "machines may not boot from node %s: %s", name, b.GetTrouble())
		}
		age := checkedAgo(b.GetCheckAge().AsDuration())
		r.bootFiles(b.GetLacking(), "node "+name+" cannot serve boot files that the configuration names"+age)
		r.bootFiles(b.GetRefused(), "node "+name+" refuses files in "+b.GetPath()+age)
		if client := b.GetUnservedClient(); client != "" {
			r.Add(Warning, "if that machine is to boot from the nodes, set next-server: node for its subnet, "+
				"or boot-all-subnets: on", "node %s has refused a boot file to %s, because no setting of its subnet "+
				"names a node as the boot server", name, client)
		}
		switch {
		case b.GetUnfinished() != "":
			r.Add(Warning, "run dhcpctl doctor again in a few minutes; if the warning stays, keep only boot "+
				"files in boot.folder", "the files in %s of node %s are not all checked: %s", b.GetPath(), name,
				b.GetUnfinished())
		case b.GetPath() != "":
			serving, oldest = append(serving, n), max(oldest, b.GetCheckAge().AsDuration())
		}
	}
	if len(serving) == 0 {
		return
	}
	compareBoot(serving, r)
	r.Fine("%d checked, with the same files%s", len(serving), checkedAgo(oldest))
}

// checkedAgo returns the words for the age of a node's check, or "" if the node has just made it.
func checkedAgo(age time.Duration) string {
	if age <= 5*time.Second {
		return ""
	}
	return fmt.Sprintf(", as of %v ago", age.Round(time.Second))
}

// bootFiles adds a finding for each remedy in groups.
func (r *Report) bootFiles(groups []*adminv1.BootRefusal, text string) {
	byRemedy := map[string][]*adminv1.BootRefusal{}
	for _, g := range groups {
		byRemedy[g.GetRemedy()] = append(byRemedy[g.GetRemedy()], g)
	}
	for _, remedy := range slices.Sorted(maps.Keys(byRemedy)) {
		var parts []string
		named, more := 0, 0
		for _, g := range byRemedy[remedy] {
			n := min(len(g.GetFiles()), filesNamedMax-named)
			if named, more = named+n, more+len(g.GetFiles())-n+int(g.GetOmitted()); n > 0 {
				parts = append(parts, fileNames(g.GetFiles()[:n])+" ("+g.GetReason()+")")
			}
		}
		if more > 0 {
			parts = append(parts, fmt.Sprintf("and %d more, see dhcpctl doctor -o json", more))
		}
		r.Add(Warning, remedy, "%s: %s", text, strings.Join(parts, "; "))
		r.Findings[len(r.Findings)-1].BootFiles = byRemedy[remedy]
	}
}

// fileNames lists names without their control characters.
func fileNames(names []string) string {
	quoted := strconv.Quote(strings.Join(names, ", "))
	return quoted[1 : len(quoted)-1]
}

// compareBoot adds a finding for each node whose files differ from those of most nodes.
func compareBoot(serving []Node, r *Report) {
	agreeing := func(n Node) (count int) {
		for _, o := range serving {
			if len(differing(n, o)) == 0 {
				count++
			}
		}
		return count
	}
	usual := slices.MaxFunc(serving, func(a, b Node) int { return agreeing(a) - agreeing(b) })
	for _, n := range serving {
		if names := differing(n, usual); len(names) > 0 {
			if len(names) > 3 {
				names = append(names[:3], fmt.Sprintf("and %d more", len(names)-3))
			}
			r.Add(Warning, "install the same boot files on all nodes",
				"the boot files in %s of node %s differ from those of node %s: %s", n.GetBoot().GetPath(),
				n.GetNodeName(), usual.GetNodeName(), fileNames(names))
		}
	}
}

// differing returns the names of the files that differ between two nodes, or that only one node has.
func differing(a, b Node) []string {
	x, y := a.GetBoot().GetContents(), b.GetBoot().GetContents()
	names := slices.AppendSeq(slices.Collect(maps.Keys(x)), maps.Keys(y))
	names = slices.DeleteFunc(names, func(name string) bool { return x[name] == y[name] })
	slices.Sort(names)
	return slices.Compact(names)
}
