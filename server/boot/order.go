package boot

import (
	"fmt"
	"net/netip"

	"port67/storage/config"
)

// Order is a script with the values of one machine. It shares no changing memory with the state.
type Order struct {
	Script  *config.BootScript
	Machine config.Machine

	mustLeave     bool // the machine's address is reserved for another machine
	withoutLabels bool // the node has no quorum
	oldLabels     bool // the labels are from a backup, and are not confirmed
}

// Verdicts remembers the results of checks.
type Verdicts interface {
	// Of returns the result of check, or of an earlier check with the same key.
	Of(key string, check func() error) error
}

// Script returns the filled-in script, or the reason why the machine gets nothing. Both are empty if the
// machine gets a file of the folder. verdicts may be nil.
func (a *Answer) Script(verdicts Verdicts) (string, error) {
	if a.Refusal != nil || a.Order == nil {
		return "", a.Refusal
	}
	text, err := a.Order.fill(verdicts)
	if err != nil && a.Order.withoutLabels {
		return "", fmt.Errorf("the node has no quorum, so it uses no labels: %w", err)
	}
	if err == nil && a.Order.oldLabels && len(a.Order.Script.Labels()) > 0 {
		return "", errOldLabels
	}
	return text, err
}

// fill returns the script. A machine that must give up its address gets no script with that address,
// because an installer would make it permanent.
func (o *Order) fill(verdicts Verdicts) (string, error) {
	text, err := checkedScript(o.Script, &o.Machine, verdicts)
	if err != nil || !o.mustLeave {
		return text, err
	}
	without := o.Machine
	without.Address = netip.Addr{}
	if _, err := o.Script.For(&without); err != nil {
		return "", fmt.Errorf("its address is reserved for another machine: see dhcpctl device %v",
			o.Machine.Address)
	}
	return text, nil
}
