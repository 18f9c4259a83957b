// Package findings says what keeps a cluster from serving clients, and what to do about it, by what its nodes
// say of themselves. The facts are collected before, some of them by Ask. Each check has a file of its own.
//
// This package is a shell.
package findings

import (
	"fmt"
	"time"

	adminv1 "port67/proto/admin/v1"
)

// Verdict is how bad a Finding is.
type Verdict uint8

// The verdicts, the worst last.
const (
	OK Verdict = iota
	Warning
	Problem
)

// String returns the verdict as people and programs read it.
func (v Verdict) String() string { return [...]string{"ok", "warning", "problem"}[v] }

// Finding is what a check found at one place.
type Finding struct {
	Check   string // its area
	Verdict Verdict
	Text    string // what is the case, where, and why it matters if that is not plain
	Remedy  string // empty if nothing needs to be done
	// Subnets are those whose clients notice it; none: all clients do, or none.
	Subnets []string
}

// Facts are what the checks look at.
type Facts struct {
	Now time.Time
	// Here is what the machine is called on which the facts were collected; empty: this machine.
	Here string
	// Local is what was seen of it; nil if nobody has looked, or no node is expected there.
	Local *Local
	// Unreachable is why no node answered; then there is no Status.
	Unreachable string
	Status      *adminv1.GetStatusResponse
	Subnets     []*adminv1.Subnet
	Nodes       []Node // those that could be asked
	// OwnCertificate is when that of the administrator ends; zero if none is used.
	OwnCertificate time.Time
	// NotAsked is what else could not be asked, and why.
	NotAsked []string
}

// Local is what a machine shows of itself beside what its node says.
type Local struct {
	Down              []string // interfaces that are down or have no carrier
	ClockSynchronised bool
}

// Node is what one node says of itself.
type Node struct {
	*adminv1.ExamineNodeResponse
	Foreign []*adminv1.ForeignServer
	// Ahead is how far its wall clock is ahead of that of the machine where this is collected, give or take
	// Vague.
	Ahead, Vague time.Duration
}

// Check is one look at the facts.
type Check struct {
	Name string
	Look func(*Facts, *Report)
}

// Checks returns all checks.
func Checks() []Check {
	return []Check{
		{"cluster", checkCluster},
		{"versions", checkVersions},
		{"interfaces", checkInterfaces},
		{"other servers", checkForeign},
		{"clocks", checkClocks},
		{"disk", checkDisk},
		{"certificates", checkCertificates},
		{"pools", checkPools},
		{"access", checkAccess},
	}
}

// Examine runs all checks. Each says at least that all is well, or that it could not look.
func Examine(f *Facts) (all []Finding) {
	for _, c := range Checks() {
		r := Report{Check: c.Name}
		c.Look(f, &r)
		all = append(all, r.Findings...)
	}
	return all
}

// checkAccess names what could not be asked.
func checkAccess(f *Facts, r *Report) {
	for _, why := range f.NotAsked {
		r.Add(Warning, "run dhcpctl doctor on the machine of that node, or with the role operator on a host that "+
			"can reach the node", "not examined: %s", why)
	}
}

// Worst returns the worst verdict of some findings.
func Worst(findings []Finding) Verdict {
	worst := OK
	for _, f := range findings {
		worst = max(worst, f.Verdict)
	}
	return worst
}

// Report is what one check has found so far.
type Report struct {
	Check    string
	Findings []Finding
}

// Add adds a finding.
func (r *Report) Add(v Verdict, remedy, format string, args ...any) {
	r.Findings = append(r.Findings, Finding{
		Check: r.Check, Verdict: v, Text: fmt.Sprintf(format, args...), Remedy: remedy,
	})
}

// about says that the clients of a subnet notice the last finding.
func (r *Report) about(subnet string) {
	last := &r.Findings[len(r.Findings)-1]
	last.Subnets = append(last.Subnets, subnet)
}

// Fine says that all is well, unless something else was found.
func (r *Report) Fine(format string, args ...any) {
	if len(r.Findings) == 0 {
		r.Add(OK, "", format, args...)
	}
}
