package config

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"port67/storage/option"
)

// options checks the options of one protocol in the mapping at path. Their level inherits from outer.
func (v *validator) options(path string, values []OptionValue, outer *Effective) {
	total := 0
	for i, o := range values {
		at := o.path(path)
		switch {
		case i == 0:
		case o.nth == 0 && values[i-1].Code >= o.Code:
			v.problem(at, "option %d is listed twice or out of order: list each option once, by ascending code",
				o.Code)
		case values[i-1].nth > 0 && values[i-1].Code > o.Code:
			v.problem(at, "option %d is out of order: list options by ascending code", o.Code)
		}
		if o.Template {
			v.template(at, o.Value())
		} else if o.nth > 0 && len(o.Classes) == 0 {
			v.problem(at, "no classes: list the classes that get the value, or write the value without classes")
		}
		v.guard(at+".classes", o.Classes)
		if o.definitions != nil {
			total += v.option(at, o.four, outer)
		} else {
			total += v.option6(at, o.six)
		}
	}
	if total > levelOctetsMax {
		v.problem(path, "%d octets in total: at most %d at one level", total, levelOctetsMax)
	}
}

// option checks one option of a level that inherits from outer, and returns the length of its value in
// octets.
func (v *validator) option(at string, o Option, outer *Effective) int {
	if why := RefusedOption(o.Code); why != "" {
		v.problem(at, "option %d %s", o.Code, why)
	}
	def := v.definitions.ByCode(o.Code)
	if len(o.Data) == 0 && !def.Type.Empty() && !def.Type.None {
		v.problem(at, "empty value: at least one octet is required; omit the option if you do not want to send it")
	}
	if len(o.Data) > optionOctetsMax {
		v.problem(at, "%d octets: at most %d", len(o.Data), optionOctetsMax)
	}
	pxe := o.Code == optionVendorClass && bytes.HasPrefix(o.Data, []byte("PXEClient"))
	if pxe && !v.config.sets(optionVendor) { // W-021
		v.problem(at, "PXEClient is set, but vendor-encapsulated-options is not set anywhere, so firmware would "+
			"look for a boot server on port 4011: set that option, or remove this one")
	}
	if o.Space != "" {
		v.composed(at, o, def, outer)
	}
	return len(o.Data)
}

// composed checks an option that consists of sub-options, on its own and merged with the inherited
// sub-options.
func (v *validator) composed(at string, o Option, def option.Def, outer *Effective) {
	if !v.definitions.Composed(def, o.Data, o.Space) {
		v.problem(at, "the value is not a list of the defined sub-options of %s in ascending order: enter them "+
			"again", o.Space)
		return
	}
	above, _ := outer.composed(o.Code)
	if above.Space != o.Space {
		return
	}
	merged, fits := option.Merge(o.Space, above.Data, o.Data)
	if !fits {
		v.problem(at, "with the sub-options of the level above, one enterprise has more than 255 octets")
	}
	if len(merged) > optionOctetsMax {
		v.problem(at, "%d octets with the sub-options of the level above: at most %d", len(merged),
			optionOctetsMax)
	}
}

// composed returns an option that is made of sub-options.
func (e *Effective) composed(code uint8) (Option, bool) {
	i, ok := slices.BinarySearchFunc(e.Options, code, byCode)
	if !ok || e.Options[i].Space == "" {
		return Option{}, false
	}
	return e.Options[i], true
}

// checkCodes checks a list of options of either protocol, such as always-send. No option may be in always6.
func checkCodes[C comparable](v *validator, path string, codes, always6 []C, name, refused func(C) string) {
	for i, code := range codes {
		at := path + "[" + strconv.Itoa(i) + "]"
		if why := refused(code); why != "" {
			v.problem(at, "option %v %s", code, why)
		}
		if slices.Contains(codes[:i], code) {
			v.problem(at, "option %s is listed twice: remove one", name(code))
		}
		if slices.Contains(always6, code) {
			v.problem(at, "option %s is also in always-send6: remove one", name(code))
		}
	}
}

// definitionSet holds the names and codes that are already in use, each with the path of its first use.
type definitionSet struct {
	names map[string]string
	codes map[uint8]string
}

func newDefinitionSet() *definitionSet {
	return &definitionSet{names: make(map[string]string), codes: make(map[uint8]string)}
}

// optionDefinitions checks the definitions of options that are not in the registry.
func (v *validator) optionDefinitions() {
	seen := newDefinitionSet()
	for i := range v.config.OptionDefinitions {
		o := &v.config.OptionDefinitions[i]
		path := "option-definitions[" + strconv.Itoa(i) + "]"
		if code, ok := option.Known(o.Name); ok && (code != o.Code || option.Reserved(code)) {
			v.problem(path+".name", "%s is a standard option: choose another name", o.Name)
		}
		if option.Reserved(o.Code) {
			v.problem(path+".code", "%d is the standard option %s: codes from 224 to 254 are free for private use "+
				"(RFC 3942 §4)", o.Code, v.definitions.Name(o.Code))
		}
		v.definition(path, o, 1, seen)
		v.encapsulates(path, o.Space, 1)
	}
}

// definition checks one option or sub-option on its own and against the earlier definitions. Valid codes are
// first to 254.
func (v *validator) definition(path string, o *OptionDefinition, first uint8, seen *definitionSet) {
	if why := checkName(o.Name); why != "" {
		v.problem(path+".name", "%s", why)
	} else if first, taken := seen.names[o.Name]; taken {
		v.problem(path+".name", "%s is already defined by %s: use a unique name", o.Name, first)
	} else {
		seen.names[o.Name] = path
	}
	if o.Code < first || o.Code == 255 {
		v.problem(path+".code", "%d: the code must be from %d to 254", o.Code, first)
	} else if at, taken := seen.codes[o.Code]; taken {
		v.problem(path+".code", "%d is already defined by %s: use a unique code", o.Code, at)
	} else {
		seen.codes[o.Code] = path
	}
	for i, name := range o.Fields {
		at := path + ".fields[" + strconv.Itoa(i) + "]"
		if why := checkName(name); why != "" {
			v.problem(at, "%s", why)
		} else if slices.Contains(o.Fields[:i], name) {
			v.problem(at, "%s is listed twice: use a unique name", name)
		}
	}
	if o.Space != "" {
		if len(o.Type) > 0 || len(o.Fields) > 0 || o.Repeat {
			v.problem(path+".space", "cannot be combined with type, fields or repeat: a value consists of either "+
				"fields or sub-options")
		}
		return
	}
	if _, err := option.ParseType(o.Type, o.Fields, o.Repeat); err != nil {
		v.problem(path+".type", "%v", err)
	}
}

// spaceDepthMax is the maximum nesting depth of sub-options: in an option, and in one of its sub-options.
const spaceDepthMax = 2

// encapsulates checks that space is defined, and that using it at this depth does not nest sub-options too
// deeply. A space that contains itself fails this check.
func (v *validator) encapsulates(path, space string, depth int) {
	if space == "" {
		return
	}
	s, err := v.definitions.Space(space)
	if err != nil {
		v.problem(path+".space", "%v", err)
		return
	}
	for _, o := range s.Options {
		if inner := o.Type.Space; inner != "" && depth == spaceDepthMax {
			v.problem(path+".space", "%s contains sub-options of %s: sub-options can be nested at most %d deep",
				space, inner,
				spaceDepthMax)
			return
		}
	}
}

// optionSpaces checks the configured spaces. Their sub-options are at depth 1 of the option that contains
// them.
func (v *validator) optionSpaces() {
	for i := range v.config.OptionSpaces {
		s := &v.config.OptionSpaces[i]
		path := "option-spaces[" + strconv.Itoa(i) + "]"
		if why := checkName(s.Name); why != "" {
			v.problem(path+".name", "%s", why)
		} else if s.Name == option.Enterprises {
			v.problem(path+".name", "%s is reserved for option 125: give the space another name", s.Name)
		}
		for j, first := range v.config.OptionSpaces[:i] {
			if first.Name == s.Name && s.Name != "" {
				v.problem(path+".name", "%s is already defined by option-spaces[%d]: use a unique name", s.Name, j)
			}
			if first.Enterprise == s.Enterprise && s.Enterprise != 0 {
				v.problem(path+".enterprise", "%d already has its sub-options in option-spaces[%d]: use one space per "+
					"enterprise",
					s.Enterprise, j)
			}
		}
		seen := newDefinitionSet()
		for j := range s.Options {
			o := &s.Options[j]
			at := path + ".options[" + strconv.Itoa(j) + "]"
			v.definition(at, o, 0, seen)
			v.encapsulates(at, o.Space, 2)
		}
	}
}

// words describes the code and type of o.
func (o *OptionDefinition) words() string {
	def, err := o.compiled()
	if err != nil {
		return strconv.Itoa(int(o.Code))
	}
	return fmt.Sprintf("%d, %s", o.Code, def.Type)
}

// FormatValue returns the value of an option on one line, in the syntax of the configuration.
func FormatValue(d *option.Definitions, o Option) string {
	return option.Format(d.Value(d.ByCode(o.Code), o.Data, o.Space))
}

// The options that tell firmware that there is a boot server, and where it is (RFC 2132 §9.13, §8.4).
const (
	optionVendorClass = 60
	optionVendor      = 43
)

// sets reports whether any level of c sets the option code, even if only for certain classes. Global
// reservations are skipped, because release 0.1.0 skips them and Apply must decide as its nodes do: see
// Validate.
func (c *Config) sets(code uint8) bool {
	others := *c
	others.Reservations = nil
	return others.anywhere(func(s *Settings) bool {
		return slices.ContainsFunc(s.Options, func(o Option) bool { return o.Code == code }) ||
			slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return o.Code == code })
	})
}

// anywhere reports whether inOne is true for the settings of any level of c.
func (c *Config) anywhere(inOne func(*Settings) bool) bool {
	for s := range c.everySettings {
		if inOne(s) {
			return true
		}
	}
	return false
}

// CheckHostname checks that s is a host name: labels of letters, digits and hyphens (RFC 1123 §2.1). It also
// accepts underscores, because devices and host lists use them.
func CheckHostname(s string) error {
	if len(s) > 253 {
		return fmt.Errorf("%d octets: at most 253", len(s))
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > 63 || label[0] == '-' || label[len(label)-1] == '-' {
			return fmt.Errorf("%q is not a host name: a label must have 1 to 63 letters, digits or hyphens, and "+
				"must not begin or end with a hyphen", s)
		}
		for _, r := range label {
			if r >= utf8.RuneSelf || !isAlphanumeric(byte(r)) && r != '-' && r != '_' {
				return fmt.Errorf("%q is not a host name: %q is not a letter, digit or hyphen", s, r)
			}
		}
	}
	return nil
}

func isAlphanumeric(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}
