package config

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"port67/storage/config/placeholder"
	"port67/storage/option"
	"port67/storage/option6"
)

// separators holds the characters that other programs put between names. A label of the DNS may contain them,
// so such a text is encoded as one name.
const separators = `;,|:/\+&`

// JoinedNames returns the domain names in options that contain a separator, except those that old has too.
// old may be nil. Like Contradictions, it is only for new user input.
func (c *Config) JoinedNames(old *Config) []Problem {
	v := c.linkValidator()
	v.eachLevel(func(path string, s *Settings, _ []*Settings) {
		for _, o := range s.OptionValues(v.definitions) {
			v.joinedNames(path+".options", &o)
		}
		for _, o := range s.OptionValues6() {
			v.joinedNames(path+".options6", &o)
		}
	})
	if old == nil || len(v.problems) == 0 {
		return v.problems
	}
	known := make(map[string]bool) // by text, because paths change when a list does
	for _, p := range old.JoinedNames(nil) {
		known[p.Text] = true
	}
	return slices.DeleteFunc(v.problems, func(p Problem) bool { return known[p.Text] })
}

// joinedNames checks one value. options is the path of the mapping that contains the option.
func (v *validator) joinedNames(options string, o *OptionValue) {
	suspect := func(data []byte) bool { return bytes.ContainsAny(data, separators) }
	if !suspect(o.four.Data) && !slices.ContainsFunc(o.six.Data, suspect) {
		return
	}
	value := o.Value()
	_, _ = placeholder.MapTexts(value, func(text string) (string, error) { // The function returns no error.
		constant := text
		if o.Template {
			// Validate reports the error.
			constant, _ = expand(text, func(_, _, _ string) (string, error) { return "", nil })
		}
		i := strings.IndexAny(constant, separators)
		if i >= 0 && !strings.HasPrefix(text, "hex:") && o.isName(value, text) {
			v.problem(o.path(options), "%q would be sent as one domain name, because %q does not separate names: %v",
				text, constant[i:i+1], option.ErrSeveralNames)
		}
		return text, nil
	})
}

// isName reports whether text stands in the place of a domain name in value, which is the value of o. Only
// the encoder knows the type of each field and sub-option, so isName offers it two names in that place.
func (o *OptionValue) isName(value any, text string) bool {
	trial, _ := placeholder.MapTexts(value, func(other string) (string, error) { // It returns no error.
		if other == text {
			return "one two", nil
		}
		return other, nil
	})
	var err error
	if d := o.definitions; d != nil {
		_, _, err = d.Encode(d.ByCode(o.four.Code), trial)
	} else {
		def := option6.ByCode(o.Code)
		_, err = def.Encode(trial)
	}
	return errors.Is(err, option.ErrSeveralNames)
}
