// Package condition says what a member of the cluster can do, given what is known about it
// (design/results.md#the-condition-of-a-node). The leader's rules, the status, the alarms, the readiness and
// the upgrades all ask this package.
//
//	member.go  the findings, and one method for each question
//	ready.go   the readiness of the local node
//
// This package is pure.
package condition

// CannotHold begins the text of Blocked.
const CannotHold = "it cannot hold the service address "

// Findings is a set of facts and guesses about a member. Nodes send the values, so they never change.
type Findings uint32

// Facts about the log. The text of a member is that of its first finding.
const (
	Halted   Findings = 1 << iota // it serves no clients until it is repaired
	Stranded                      // it cannot install the leader's snapshot
	Lagging                       // it does not keep up with the log
	Deaf                          // it does not acknowledge the leader's entries
	Mute                          // its own calls to the leader get no answer
	Joining                       // like Deaf, but normal, because it has just started or has no vote
	Absent                        // it is not responding
)

// Facts about the way to the clients.
const (
	// Blocked means that its own interface, routes or firewall keep it from serving a service address.
	Blocked Findings = 1 << (iota + 16)
	// Unreached is like Blocked for the clients that a router or a load balancer sends to it.
	Unreached
)

// Guesses from the behaviour of clients, which ask it in vain.
const (
	Doubted   Findings = 1 << (iota + 24) // its service addresses should be tried on another node
	Withdrawn                             // routers should try another node for a short time
)

const (
	outOfService = Halted | Stranded | Deaf | Mute | Absent
	troubles     = Halted | Stranded | Lagging | Deaf | Mute | Blocked
)

// Member is the condition of a member. The zero value is a healthy member.
type Member struct {
	findings Findings
	text     string
	textOf   Findings // the finding that text describes
}

// Of returns the Member with these results of Findings and Trouble. A trouble without a known finding counts
// as Halted, because a later release may have further findings.
func Of(f Findings, trouble string) Member {
	m := Member{findings: f}
	if trouble != "" && !m.Troubled() {
		return m.With(Halted, trouble)
	}
	return m.With(f&troubles, trouble)
}

// With returns m with further findings. text describes the first of them for people, and may be empty.
func (m Member) With(f Findings, text string) Member {
	m.findings |= f
	if first := f & -f; first != 0 && text != "" && (m.textOf == 0 || first < m.textOf) {
		m.text = text
		m.textOf = first
	}
	return m
}

// Findings returns all findings.
func (m Member) Findings() Findings { return m.findings }

// Has reports whether m has any of some findings.
func (m Member) Has(f Findings) bool { return m.findings&f != 0 }

// Stores reports whether the member is known to store the leader's entries.
func (m Member) Stores() bool { return !m.Has(outOfService | Joining) }

// Answers reports whether the member answers the clients that reach it.
func (m Member) Answers() bool { return !m.Has(outOfService) }

// MayVote reports whether the member may get a vote once it has caught up.
func (m Member) MayVote() bool { return !m.Has(Halted | Deaf | Absent) }

// MayLead reports whether the member may be the leader.
func (m Member) MayLead() bool { return !m.Has(outOfService | Lagging) }

// MayOwn reports whether the member may own buckets.
func (m Member) MayOwn() bool { return !m.Has(outOfService | Blocked) }

// MayHold reports whether the member should have service addresses, if there is a choice.
func (m Member) MayHold() bool { return m.MayOwn() && !m.Has(Doubted) }

// Ready reports whether routers and load balancers should send clients to the member.
func (m Member) Ready() bool { return m.Sound() && !m.Has(Unreached|Withdrawn) }

// Sound reports whether the member needs no repair. Otherwise it has an alarm, and no other member may
// restart.
func (m Member) Sound() bool { return !m.Has(troubles | Absent) }

// Troubled reports whether the member has a fault other than its absence.
func (m Member) Troubled() bool { return m.Has(troubles) }

// Text describes the most important finding for people.
func (m Member) Text() string { return m.text }

// Trouble is Text for a troubled member, and otherwise empty. Other nodes take a member out of service for
// a text without a fault.
func (m Member) Trouble() string {
	if !m.Troubled() {
		return ""
	}
	return m.text
}
