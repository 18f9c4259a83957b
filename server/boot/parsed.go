package boot

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"port67/storage/config"
	"port67/storage/config/placeholder"
	"port67/storage/configfile/scriptsyntax"
	"port67/storage/reservation"
)

// Parsing YAML costs several times as much as filling in a script. So a node checks only values with a sign
// of YAML, and remembers each result until the values or the script change.

// standIn is a value that is valid in every format, with and without quotes.
const standIn = "true"

var namePlaceholder = regexp.MustCompile(`\{\{[^{}\w]*name[^{}\w]*\}\}`)

// checkedScript returns a script for m, unless a name or a label breaks the format of the script
// (design/boot.md#templates). verdicts may be nil.
func checkedScript(s *config.BootScript, m *config.Machine, verdicts Verdicts) (string, error) {
	text, err := s.For(m)
	if err != nil || m.Reservation == nil {
		return text, err
	}
	t := trial{format: scriptsyntax.Of(s.Name, text), script: s, machine: *m, own: m.Reservation}
	switch {
	case t.isHarmless(text):
	case verdicts == nil:
		err = t.run()
	default:
		err = verdicts.Of(t.key(text), t.run)
	}
	if err != nil {
		return "", err
	}
	return text, nil
}

// trial finds the value of a reservation that breaks a script.
type trial struct {
	format  scriptsyntax.Format
	script  *config.BootScript
	machine config.Machine // with stand-ins, while the trial runs
	own     *config.CompiledReservation
	// outlineOnly means that the parser refuses the script whatever its values are.
	outlineOnly bool
}

// isHarmless reports whether the filled-in script needs no trial. That holds for most machines.
func (t *trial) isHarmless(text string) bool {
	if t.format.IsYAML() {
		return !t.doubtsName() && !slices.ContainsFunc(t.own.Labels, t.doubtsLabel)
	}
	_, err := t.format.Parse(text)
	return err == nil
}

func (t *trial) doubtsName() bool {
	return t.doubts(t.own.Name) && namePlaceholder.MatchString(t.script.Text)
}

func (t *trial) doubtsLabel(l reservation.Label) bool {
	return t.doubts(l.Value) && mentionsLabel(t.script, l.Key)
}

func (t *trial) doubts(value string) bool {
	return value != "" && (!t.format.IsYAML() || !scriptsyntax.IsPlain(value))
}

func mentionsLabel(s *config.BootScript, key string) bool {
	return strings.Contains(s.Text, "label."+key)
}

// key returns everything on which the result of run depends. text is the filled-in script.
func (t *trial) key(text string) string {
	parts := []string{t.script.Name, t.script.Text, text, t.own.Name}
	for _, l := range t.own.Labels {
		if mentionsLabel(t.script, l.Key) {
			parts = append(parts, l.Key, l.Value)
		}
	}
	return strings.Join(parts, "\x00")
}

// run begins with stand-ins for all doubtful values, and puts the values back one by one. Only a label may
// add structure, such as a list.
func (t *trial) run() (refusal error) {
	tried := t.withStandIns()
	t.machine.Reservation = tried
	plain, err := t.parse()
	switch {
	case errors.Is(err, scriptsyntax.ErrLimit):
		return fmt.Errorf("the script %w", err)
	case err != nil && !scriptsyntax.IsSurelyYAML(t.script.Name, t.script.Text):
		return nil // The script has another format.
	}
	t.outlineOnly = err != nil
	if t.doubtsName() {
		tried.Name = t.own.Name
		got, err := t.parse()
		if err != nil || isWorse(got, plain) || !slices.Equal(got.Structure, plain.Structure) {
			return t.refusal("name", err)
		}
	}
	for i, l := range t.own.Labels {
		if !t.doubtsLabel(l) {
			continue
		}
		tried.Labels[i] = l
		got, err := t.parse()
		switch what := fmt.Sprintf("label %q", l.Key); {
		case errors.Is(err, scriptsyntax.ErrLimit):
			return t.refusal(what, err)
		case err == nil && !isWorse(got, plain):
			refusal = nil // This label may complete an earlier label.
		case refusal == nil:
			refusal = t.refusal(what, err)
		}
	}
	return refusal
}

// withStandIns returns a copy of the reservation without its doubtful values.
func (t *trial) withStandIns() *config.CompiledReservation {
	r := *t.own
	if t.doubtsName() {
		r.Name = standIn
	}
	r.Labels = slices.Clone(r.Labels)
	for i, l := range r.Labels {
		if t.doubtsLabel(l) {
			r.Labels[i].Value = standIn
		}
	}
	return &r
}

// parse fills in the script and parses the result.
func (t *trial) parse() (scriptsyntax.Outline, error) {
	text, err := t.script.For(&t.machine)
	if err != nil {
		return scriptsyntax.Outline{}, err
	}
	outline, err := t.format.Parse(text)
	if t.outlineOnly && errors.Is(err, scriptsyntax.ErrInvalid) {
		return outline, nil
	}
	return outline, err
}

// refusal returns the error for a value. cause is the error of parse, and may be nil.
func (t *trial) refusal(what string, cause error) error {
	if errors.Is(cause, scriptsyntax.ErrLimit) {
		return fmt.Errorf("the %s %w, because the file then %w", what, placeholder.ErrNoText, cause)
	}
	remedy := "put double quotes around the whole text with the placeholder"
	switch t.format {
	case scriptsyntax.XML:
		remedy = "remove characters such as `&` and `<` from the value"
	case scriptsyntax.JSON:
		remedy = "correct the value, or put double quotes around the placeholder"
	}
	return fmt.Errorf("the %s %w, because %v reads a part of it as syntax: %s", what, placeholder.ErrNoText,
		t.format, remedy)
}

// isWorse reports whether a value has no known form, or begins a hidden part of o. plain is the outline with
// stand-ins.
func isWorse(o, plain scriptsyntax.Outline) bool {
	return o.Unknown > plain.Unknown || !slices.EqualFunc(o.Hidden, plain.Hidden, func(got, want string) bool {
		beginning, _, _ := strings.Cut(want, standIn)
		return strings.HasPrefix(got, beginning)
	})
}
