// Package doctor finds problems that keep a cluster from serving clients, and gives a remedy for each. It
// runs the checks of package checks, and adds checks of the local machine.
//
// The facts are collected first: machine.go examines the local machine, and the caller queries the nodes.
// Each check reads only these facts, and has its own file.
//
// This package is a shell.
package doctor

import (
	"slices"

	"port67/server/diag/checks"
)

// Facts is the input of the checks.
type Facts struct {
	checks.Facts
	// Machine describes the local machine. It is nil if no node is expected here.
	Machine *Machine
}

// notOnThisMachine is the finding of a check that is skipped because of servesElsewhere.
const notOnThisMachine = "not checked: the node is a witness, or serves a virtual link or another namespace"

// servesElsewhere reports whether the answering node is a witness, or the nodes serve clients only on
// interfaces that this machine does not have, such as the virtual link of port67d dev. The local ports and
// firewall then do not affect the clients. f.Machine must not be nil.
func (f *Facts) servesElsewhere() bool {
	for _, n := range f.Status.GetNodes() {
		if n.GetSelf() && n.GetWitness() {
			return true
		}
	}
	if len(f.Machine.Interfaces) == 0 || f.Machine.Serves() {
		return false
	}
	serves := false
	for _, n := range f.Nodes {
		for _, i := range n.GetInterfaces() {
			if i.GetTrouble() != "" || slices.Contains(f.Machine.Interfaces, i.GetName()) {
				return false
			}
			serves = true
		}
	}
	return serves
}

// Examine runs all checks. A check that finds no problem reports that it passed or was skipped.
func Examine(f *Facts) (all []checks.Finding) {
	if f.Machine != nil {
		f.Local = &f.Machine.Local
	}
	for _, c := range []struct {
		name string
		look func(*Facts, *checks.Report)
	}{{"port", checkPort}, {"firewall", checkFirewall}, {"relays", checkRelays}} {
		r := checks.Report{Check: c.name}
		c.look(f, &r)
		all = append(all, r.Findings...)
	}
	return append(all, checks.Examine(&f.Facts)...)
}
