package findings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
)

// checkBoot checks that every node has the boot files that the configuration names, and that the nodes have
// the same files. It reports nothing if no node serves or needs boot files.
func checkBoot(f *Facts, r *Report) {
	var serving []Node
	for _, n := range slices.Concat(f.Nodes, f.BootOnly) {
		b := n.GetBoot()
		if b.GetTrouble() != "" {
			const text = "machines may not boot from node %s: %s"
			r.Add(Problem, b.GetRemedy(), text, n.GetNodeName(), b.GetTrouble())
			// A node looks at its folder only now and then, so the examination can be the first to know.
			if r.listed && !slices.ContainsFunc(f.Status.GetProblems().GetAlarms(), func(a *adminv1.Alarm) bool {
				return a.GetArea() == r.Check && a.GetNode() == n.GetNodeName()
			}) {
				r.examined(Warning, b.GetRemedy(), text, n.GetNodeName(), b.GetTrouble())
			}
		}
		if b.GetTruncated() {
			r.examined(Warning, "keep only boot programs in boot.folder",
				"%s of node %s has too many files to compare them", b.GetPath(), n.GetNodeName())
		} else if b.GetPath() != "" {
			serving = append(serving, n)
		}
	}
	if len(serving) == 0 {
		return
	}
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
			r.examined(Warning, "install the same boot files on all nodes",
				"the boot files in %s of node %s differ from those of node %s: %s", n.GetBoot().GetPath(),
				n.GetNodeName(), usual.GetNodeName(), strings.Join(names, ", "))
		}
	}
	r.Fine("%d checked, with the same files", len(serving))
}

// differing returns the names of the files that differ between two nodes, or that only one node has.
func differing(a, b Node) []string {
	x, y := a.GetBoot().GetDigests(), b.GetBoot().GetDigests()
	names := slices.AppendSeq(slices.Collect(maps.Keys(x)), maps.Keys(y))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return x[name] == y[name] })
}
