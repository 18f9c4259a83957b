package configs

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/option"
	"port67/storage/option6"
)

// Settable holds the option definitions of one IP version.
type Settable struct {
	four *option.Definitions // nil for IPv6
}

// SettableIn returns the definitions for a subnet. c may be nil.
func SettableIn(c *config.Config, prefix netip.Prefix) Settable {
	if prefix.Addr().Is6() {
		return Settable{}
	}
	return Settable{cmp.Or(c, new(config.Config)).Definitions()}
}

// Find returns the option with the given name, alias or code, and whether its value is a plain list.
func (s Settable) Find(name string) (o *adminv1.SettableOption, list bool, err error) {
	var t option.Type
	if s.four == nil {
		def, err := option6.Find(name)
		if err != nil {
			return nil, false, err
		}
		o = &adminv1.SettableOption{Code: uint32(def.Code), Name: option6.Name(def.Code), Example: def.Example}
		t = def.Type
	} else {
		def, err := s.four.Find(name)
		if err != nil {
			return nil, false, err
		}
		o = &adminv1.SettableOption{
			Code: uint32(def.Code), Name: s.four.Name(def.Code), Title: def.Title, Example: def.Example,
		}
		t = def.Type
	}
	if o.Type = "sub-options"; len(t.Fields) > 0 {
		o.Type = t.String()
	}
	return o, len(t.Fields) == 1 && (t.List || t.Repeat || strings.HasPrefix(o.GetExample(), "[")), nil
}

// Names returns the names of the options that can be configured.
func (s Settable) Names() (names []string) {
	if s.four == nil {
		for _, def := range option6.Standard() {
			if option6.Refused(def.Code) == "" {
				names = append(names, def.Name)
			}
		}
		return names
	}
	for code := range uint8(255) {
		if def := s.four.ByCode(code); def.Name != "" && config.RefusedOption(code) == "" {
			names = append(names, def.Name)
		}
	}
	return names
}

// OptionValue converts an option's value from a request to YAML. It returns false if the value begins like
// YAML but is not one complete value.
func OptionValue(text string, list bool) (string, bool) {
	text = textfile.Trim(text)
	if strings.IndexAny(text, `[{"'`) == 0 {
		return text, configfile.IsValue(text)
	}
	if !list || !strings.Contains(text, ",") {
		return configfile.Quoted(text), true
	}
	var elements []string
	for e := range strings.SplitSeq(text, ",") {
		e = textfile.Trim(e)
		if e != "" {
			elements = append(elements, e)
		}
	}
	return configfile.List(elements), true
}

// ParseOptions parses the options in a request field, for a client in a subnet. It reads them as the
// configuration file would, with the definitions of c.
func ParseOptions(field string, c *config.Config, subnet netip.Prefix, options []*adminv1.Option,
) (*config.Settings, error) {
	if len(options) == 0 {
		return new(config.Settings), nil
	}
	source, err := configfile.Encode(&config.Config{
		OptionDefinitions: c.OptionDefinitions, OptionSpaces: c.OptionSpaces,
	})
	if err != nil {
		return nil, err
	}
	if string(source) == "{}\n" {
		source = nil
	}
	if source = append(source, "options"...); subnet.Addr().Is6() {
		source = append(source, '6')
	}
	source = append(source, ":\n"...)
	for _, given := range options {
		name := cmp.Or(given.GetName(), strconv.Itoa(int(given.GetCode())))
		o, list, err := SettableIn(c, subnet).Find(name)
		if err != nil {
			return nil, api.ErrField(field+"."+name, "%v", err)
		}
		value, ok := OptionValue(given.GetValue(), list)
		if !ok || value == "" {
			return nil, api.ErrField(field+"."+name, "%q is empty, or has unbalanced brackets or quotes: give a "+
				"value such as %s", given.GetValue(), o.GetExample())
		}
		source = fmt.Appendf(source, "  %s: %s\n", o.GetName(), value)
	}
	parsed, problems := configfile.Decode("", source, func(given *config.Config) []config.Problem {
		return given.JoinedNames(nil)
	})
	switch {
	case len(problems) > 0:
		_, name, _ := strings.Cut(problems[0].Path, ".")
		name, _, _ = strings.Cut(name, "[")
		return nil, api.ErrField(strings.TrimSuffix(field+"."+name, "."), "%s", problems[0].Text)
	case len(parsed.Guarded)+len(parsed.Guarded6) > 0:
		return nil, api.ErrField(field, "a value has classes or placeholders: set it in the configuration file")
	}
	return &parsed.Settings, nil
}
