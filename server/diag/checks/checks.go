// Package checks detects problems that keep a cluster from serving clients, and gives a remedy for each. It
// works on Facts that the nodes report about themselves. The caller collects these facts first, partly with
// Ask. The checks are in one file per subject.
//
// The nodes judge themselves, and send their alarms with the status. Examine shows these alarms, and the
// checks add only what the examination of the machines has found.
//
// This package is a shell.
package checks

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
)

// Verdict is the severity of a Finding.
type Verdict uint8

// The verdicts, in order of increasing severity.
const (
	OK Verdict = iota
	Warning
	Problem
)

// String returns the keyword of v, as used in text and JSON output.
func (v Verdict) String() string { return [...]string{"ok", "warning", "problem"}[v] }

// Finding is one result of a check.
type Finding struct {
	Check   string // name of the check
	Verdict Verdict
	Text    string // the situation, its location, and its effect if that is not obvious
	Remedy  string // empty if nothing needs to be done
	// Subnets lists the subnets whose clients are affected. It is empty if the finding is not specific to any
	// subnet.
	Subnets []string
	// Outcome is the outcome of the clients' messages, if the finding is about clients that asked in vain.
	Outcome string
	// LinkAddress is the address by which a relay agent names a link that is not served. SuggestedPrefix is a
	// guess at the prefix of that link, if it has no subnet.
	LinkAddress, SuggestedPrefix string
	// Alarm is the alarm that the finding shows, or nil if a check has made the finding.
	Alarm *adminv1.Alarm
	// BootFiles lists all boot files that the finding is about. Text names only the first.
	BootFiles []*adminv1.BootRefusal
}

// Facts is the input of the checks.
type Facts struct {
	Now time.Time
	// Here is the name of the machine on which the facts were collected. If it is empty, findings say "this
	// machine".
	Here string
	// Local describes that machine. It is nil if the machine was not examined, or if no node is expected there.
	Local *Local
	// Unreachable is the reason why no node answered. If it is set, Status is nil.
	Unreachable string
	Status      *adminv1.GetStatusResponse
	Subnets     []*adminv1.Subnet
	Nodes       []Node // the nodes that could be queried
	// BootOnly lists further nodes, of which only the boot files are checked.
	BootOnly []Node
	// OwnCertificate is the expiry time of the administrator's certificate, or zero if no certificate is used.
	OwnCertificate time.Time
	// NotAsked lists the other queries that failed, each with its reason.
	NotAsked []string
}

// Local holds the facts that are read from the local machine instead of from its node.
type Local struct {
	Down              []string // interfaces that are down or have no carrier
	ClockSynchronised bool
}

// Node holds the facts that one node reports about itself.
type Node struct {
	*adminv1.ExamineNodeResponse
	Foreign []*adminv1.ForeignServer
	// Ahead is the offset of the node's system clock from the clock of the collecting machine. Vague is the
	// uncertainty of that offset.
	Ahead, Vague time.Duration
}

// Check is a named function that examines the facts.
type Check struct {
	Name string
	Look func(*Facts, *Report)
}

// Checks returns all checks.
func Checks() []Check {
	return []Check{
		{"cluster", checkCluster},
		{"take-over", checkTakeOver},
		{"versions", checkVersions},
		{"interfaces", checkInterfaces},
		{"other servers", checkForeign},
		{"clocks", checkClocks},
		{"disk", checkDisk},
		{"certificates", checkCertificates},
		{"pools", checkPools},
		{"lease times", checkLeaseTimes},
		{"clients", checkClients},
		{"addresses", checkAddresses},
		{"boot files", checkBoot},
		{"reservations", checkScripts},
		{"power cut", checkPowerCut},
		{"restore", checkRestore},
		{"access", checkAccess},
	}
}

// Examine runs all checks. A check that finds no problem reports that it passed or was skipped. The
// checks of access, scripts, lease times, power cuts and restores stay silent, and so do the checks of boot
// files and take-overs if there are none.
func Examine(f *Facts) (all []Finding) {
	alarmed := map[string]bool{}
	for _, a := range f.Status.GetProblems().GetAlarms() {
		all, alarmed[a.GetArea()] = append(all, f.findingOf(a)), true
	}
	for _, c := range Checks() {
		r := Report{Check: c.Name}
		c.Look(f, &r)
		for _, x := range r.Findings {
			if x.Verdict != OK || !alarmed[c.Name] {
				all = append(all, x)
			}
		}
	}
	return all
}

// findingOf returns the finding that shows an alarm.
func (f *Facts) findingOf(a *adminv1.Alarm) Finding {
	x := Finding{
		Check: a.GetArea(), Verdict: Warning, Text: a.GetDetails(), Remedy: a.GetRemedy(), Outcome: a.GetOutcome(),
		LinkAddress: a.GetLinkAddress(), SuggestedPrefix: a.GetSuggestedPrefix(), Alarm: a,
		Subnets: strings.Fields(a.GetSubnet()),
	}
	if a.GetMute() != nil {
		x.Verdict = OK
	} else if a.GetSeverity() >= adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL {
		x.Verdict = Problem
	}
	if a.GetKind() == alarmid.QuorumLost {
		x.Remedy = cmp.Or(WayBack(f.Status), x.Remedy)
	}
	return x
}

// checkAccess reports the queries that failed.
func checkAccess(f *Facts, r *Report) {
	for _, why := range f.NotAsked {
		r.Add(Warning, "run dhcpctl doctor on the machine of that node, or with the operator role on a host "+
			"that can reach the node", "not examined: %s", why)
	}
}

// Worst returns the most severe verdict among findings.
func Worst(findings []Finding) Verdict {
	worst := OK
	for _, f := range findings {
		worst = max(worst, f.Verdict)
	}
	return worst
}

// Report collects the findings of one check.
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

// Fine adds a finding with the verdict OK, unless the report already has a finding.
func (r *Report) Fine(format string, args ...any) {
	if len(r.Findings) == 0 {
		r.Add(OK, "", format, args...)
	}
}
