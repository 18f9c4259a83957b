package option

import (
	"fmt"
	"slices"
	"strconv"

	"port67/internal/humanize"
)

// Def describes an option: its name, the type of its value, and where it is defined.
type Def struct {
	Code uint8
	Name string
	// Title is the name in IANA's registry, or the vendor's name for the option.
	Title string
	Type  Type
	RFC   string // such as RFC 2132 §3.5; empty for a user-defined option
	// Example is a value in the syntax of the configuration file.
	Example string
}

// Definitions is the registry together with user-defined options.
type Definitions struct {
	byCode [256]Def // Code 0 where unknown
	byName map[string]uint8
	names  []string // of the registry and the definitions, for suggestions
	spaces []Space  // user-defined spaces first
}

// NewDefinitions returns the registry extended by user-defined options and spaces. A user-defined option may
// replace an option that is not reserved (see Reserved), and a user-defined space may replace a standard
// space. If two have the same name or code, the first is kept. The caller must not change the result.
func NewDefinitions(own []Def, spaces []Space) *Definitions {
	if len(own) == 0 && len(spaces) == 0 {
		return registryAlone
	}
	return extendRegistry(own, spaces)
}

// registryAlone holds the definitions that all configurations without user-defined options share. Each
// step from a file to an answer asks for the definitions, and building them costs more than a small file.
var registryAlone = extendRegistry(nil, nil)

// extendRegistry builds the result of NewDefinitions.
func extendRegistry(own []Def, spaces []Space) *Definitions {
	d := &Definitions{byName: make(map[string]uint8)}
	for _, def := range own {
		if d.byCode[def.Code].Code == 0 && !Reserved(def.Code) {
			d.byCode[def.Code] = def
		}
	}
	for _, def := range standardOptions {
		if d.byCode[def.Code].Code == 0 {
			d.byCode[def.Code] = def
			d.addName(def)
		}
	}
	for _, def := range own {
		if d.byCode[def.Code].Name == def.Name {
			d.addName(def)
		}
	}
	for _, a := range aliases {
		if _, taken := d.byName[a.name]; !taken {
			d.byName[a.name] = a.code
		}
	}
	for _, s := range slices.Concat(spaces, standardSpaces[:]) {
		taken := slices.ContainsFunc(d.spaces, func(o Space) bool {
			return o.Name == s.Name
		})
		if !taken {
			d.spaces = append(d.spaces, s)
		}
	}
	return d
}

func (d *Definitions) addName(def Def) {
	if _, taken := d.byName[def.Name]; !taken {
		d.byName[def.Name] = def.Code
		d.names = append(d.names, def.Name)
	}
}

// Reserved reports whether a code cannot be redefined, because the server sets the option in ordinary replies
// or interprets its value (design/configuration.md#options-of-a-site).
func Reserved(code uint8) bool {
	switch code {
	case 1, 3, 6, 12, 15, 28, 43, 66, 67, 80, 81, 82, 90, 97, 108, 116, 118, 121, 145:
		return true
	}
	return code >= 50 && code <= 61
}

// Assigned reports whether a standard gives a code its meaning. The other codes are for private use
// (RFC 3942 §4), or vendors of phones and boot ROMs use them without an assignment, each in its own way.
func Assigned(code uint8) bool {
	switch {
	case code >= 224, code >= 128 && code <= 135, code == 150, code == 160, code >= 175 && code <= 177:
		return false
	}
	return slices.ContainsFunc(standardOptions[:], func(o Def) bool { return o.Code == code })
}

// Standard returns the registry sorted by code. The caller must not change it.
func Standard() []Def { return standardOptions[:] }

// StandardSpaces returns the spaces of sub-options that the registry knows. The caller must not change them.
func StandardSpaces() []Space { return standardSpaces[:] }

// Known returns the code of the standard option with that name or alias.
func Known(name string) (code uint8, ok bool) {
	for _, o := range standardOptions {
		if o.Name == name {
			return o.Code, true
		}
	}
	for _, a := range aliases {
		if a.name == name {
			return a.code, true
		}
	}
	return 0, false
}

// ByCode returns the definition of an option. An undefined option has no name and holds raw octets.
func (d *Definitions) ByCode(code uint8) Def {
	if def := d.byCode[code]; def.Code != 0 {
		return def
	}
	return Def{Code: code, Type: one(Hex)}
}

// Name returns the name of an option, or its code in digits if it has none.
func (d *Definitions) Name(code uint8) string {
	if def := d.byCode[code]; def.Name != "" {
		return def.Name
	}
	return strconv.Itoa(int(code))
}

// Find returns the definition for s, which is an option's name, alias or code.
func (d *Definitions) Find(s string) (Def, error) {
	if n, err := strconv.ParseUint(s, 10, 64); err == nil {
		if n == 0 || n > 254 {
			return Def{}, fmt.Errorf("option %s: the code must be from 1 to 254", s)
		}
		return d.ByCode(uint8(n)), nil
	}
	if code, ok := d.byName[s]; ok {
		return d.ByCode(code), nil
	}
	for _, r := range returned {
		if r.name == s {
			return Def{}, fmt.Errorf("option %s was never used and its code was returned to IANA (RFC 3679 §2): to "+
				"send it anyway, use the code %d and a value as hex:…", s, r.code)
		}
	}
	return Def{}, fmt.Errorf("unknown option %s%s: use its IANA name or its code", s,
		Suggest(s, d.names))
}

// Format formats a result of Value on one line, with commas between list elements.
func Format(v any) string {
	switch v := v.(type) {
	case Mapping:
		return humanize.Commas(v, func(p Pair) string { return p.Name + ": " + formatInner(p.Value) })
	case []any:
		return humanize.Commas(v, formatInner)
	}
	return fmt.Sprint(v)
}

// formatInner is like Words, but puts brackets around lists and mappings.
func formatInner(v any) string {
	switch v := v.(type) {
	case Mapping:
		return "{" + Format(v) + "}"
	case []any:
		return "[" + Format(v) + "]"
	}
	return Format(v)
}
