package health

import (
	"port67/internal/condition"
	"port67/storage"
)

// Problem returns a member's problem as a text for operators, or "" if none is known.
func (t *Table) Problem(id storage.NodeID) string { return t.Condition(id).Trouble() }

// Diagnose is Problem, and also reports whether the problem is that the member does not keep up with the log.
func (t *Table) Diagnose(id storage.NodeID) (text string, lagging bool) {
	c := t.Condition(id)
	return c.Trouble(), c.Has(condition.Lagging) && c.Answers()
}
