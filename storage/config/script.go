package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"port67/storage/config/placeholder"
)

// Labels returns the keys of the labels that s reads, with repetitions.
func (s *BootScript) Labels() (keys []string) {
	_ = eachPlaceholder(s.Text, func(name, _, _ string) { // A script with an error is never served.
		if key, isLabel := strings.CutPrefix(name, labelPrefix); isLabel {
			keys = append(keys, key)
		}
	})
	return keys
}

// For returns the script as m gets it, or the reason why m does not get it. A missing value is named
// before a refused value, because it usually means that the script is not meant for m.
func (s *BootScript) For(m *Machine) (string, error) {
	added, unread, script := 0, s.Text, placeholder.NewScript(s.Name, s.Text)
	var refusal error
	text, err := expand(s.Text, func(name, word, rest string) (string, error) {
		if r := m.Reservation; r != nil && r.overruled && strings.HasPrefix(name, labelPrefix) {
			return "", errors.New("its row in the inventory is refused, because the configuration file reserves " +
				"that address")
		}
		v, err := m.value(name, word, rest)
		if added += len(v); added > scriptsMax {
			return "", fmt.Errorf("values of more than %d bytes", scriptsMax)
		}
		script.Write(unread[:strings.LastIndex(unread[:len(unread)-len(rest)], "{{")])
		if own, what := m.reserved(name); own != "" && !slices.Contains(addressPlaceholders, name) {
			if why := script.Check(what, cmp.Or(v, own), rest); why != nil { // v is empty after a control character.
				refusal = cmp.Or(refusal, why)
				err = nil
			}
		}
		script.WriteValue(v)
		unread = rest
		return v, err
	})
	if err := cmp.Or(err, refusal); err != nil {
		return "", err
	}
	return text, nil
}
