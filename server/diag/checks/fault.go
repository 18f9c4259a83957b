package checks

import "fmt"

// Next to the checks of a subject are the rules that a node applies to itself to raise alarms, some of which
// dhcpctl and the doctor also need. Each rule is a function of the facts that it reads.

// Fault is the result of a rule that has found something wrong.
type Fault struct {
	Text, Remedy string
	// Broken means that the interface or the certificate is unusable now. The severity of an alarm depends on
	// its kind instead.
	Broken bool
}

func warning(remedy, format string, args ...any) Fault {
	return Fault{Text: fmt.Sprintf(format, args...), Remedy: remedy}
}

func broken(remedy, format string, args ...any) Fault {
	return Fault{Text: fmt.Sprintf(format, args...), Remedy: remedy, Broken: true}
}
