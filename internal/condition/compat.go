package condition

import "strings"

// Nodes before release 0.7.0 know a finding only by its text, so these texts never change.
const (
	// CannotHold begins the text of Blocked.
	CannotHold = "it cannot hold the service address "
	// BypassedText, StuckText and GatewayText end the texts of guesses.
	BypassedText = "clients ask again after its replies, and then accept those of other nodes"
	StuckText    = "clients keep asking after its replies"
	GatewayText  = ", does not answer"
)

// Of returns the Member with these results of Findings and Trouble. A trouble without a finding comes from
// another release, or from a program that was written for one.
func Of(f Findings, trouble string) Member {
	m := Member{findings: f}
	switch {
	case trouble == "" || m.Troubled():
		return m.With(f&troubles, trouble)
	case !strings.HasPrefix(trouble, CannotHold):
		return m.With(Halted, trouble)
	case strings.HasSuffix(trouble, BypassedText), strings.HasSuffix(trouble, StuckText),
		strings.HasSuffix(trouble, GatewayText):
		return m.With(Doubted, "")
	}
	return m.With(Blocked, trouble)
}
