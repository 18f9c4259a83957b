package config

import (
	"errors"
	"fmt"
	"strings"
)

// For returns the script as m gets it, or the reason why m does not get it.
func (s *BootScript) For(m *Machine) (string, error) {
	added := 0
	return expand(s.Text, func(name, word, rest string) (string, error) {
		if r := m.Reservation; r != nil && r.overruled && strings.HasPrefix(name, labelPrefix) {
			return "", errors.New("its row in the inventory is refused, because the configuration file reserves " +
				"that address")
		}
		v, err := m.value(name, word, rest)
		if added += len(v); added > scriptsMax {
			return "", fmt.Errorf("values of more than %d bytes", scriptsMax)
		}
		return v, err
	})
}
