package replies

import (
	"fmt"
	"slices"
)

// Stage is the progress of the upgrade in a copy that the new release serves.
type Stage string

// An Unfinalized copy has the feature level of the old release, and a Finalized copy has the new level.
const (
	Unfinalized Stage = "unfinalized"
	Finalized   Stage = "finalized"
)

// UnmarshalText refuses an unknown stage, because its rule would never be checked.
func (s *Stage) UnmarshalText(text []byte) error {
	*s = Stage(text)
	if *s != Unfinalized && *s != Finalized {
		return fmt.Errorf("%q is not a stage: use %s or %s", text, Unfinalized, Finalized)
	}
	return nil
}

// LimitTo removes the rules that apply only to another stage.
func (r *Rules) LimitTo(stage Stage) {
	other := func(only Stage) bool { return only != "" && only != stage }
	r.Masks = slices.DeleteFunc(r.Masks, func(m *Mask) bool { return other(m.Only) })
	r.Corrections = slices.DeleteFunc(r.Corrections, func(c *Correction) bool { return other(c.Only) })
}
