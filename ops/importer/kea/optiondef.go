package kea

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/option"
)

// optionDefs translates the definitions of options and of sub-options.
func (t *translator) optionDefs(obj *node) {
	for _, n := range t.objects(obj, "option-def") {
		t.optionDef(n, false)
	}
	t.definitions = t.draft.config().Definitions()
}

// optionDef reads one definition. If own is set, the definition is local to the current class.
func (t *translator) optionDef(n *node, own bool) {
	name, nameAt := t.text(n, "name")
	code, codeAt := t.uint(n, "code")
	kind, kindAt := t.text(n, "type")
	if nameAt == nil || codeAt == nil || kindAt == nil {
		t.omit(n, "the name, code or type is missing", "complete the definition")
		return
	}
	in, _ := t.text(n, "space")
	inner, _ := t.text(n, "encapsulate")
	array, _ := t.bool(n, "array")
	records, _ := t.text(n, "record-types")
	f := optionForm{name: name, fields: []string{kind}, encapsulates: inner, array: array != nil && *array}
	if kind == "record" {
		f.fields = csvFields(records)
	}
	for i := range f.fields {
		if t.ipv6 && f.fields[i] == "tuple" {
			f.fields[i] = "long-tuple"
		}
	}
	if kind == "string" && inner != "" {
		f.encapsulates = ""
		t.remarkOn(n, n.element+".encapsulate", "Kea sends no sub-options after a string")
	}
	in = cmp.Or(in, t.space())
	switch {
	case own:
		t.local = append(t.local, definedOption{optionRef{in, *code}, f})
		t.changed(n, "the definition was used to encode values, but was not kept because a class cannot "+
			"contain definitions", "")
		return
	case t.ipv6:
		t.changed(n,
			"the definition was used to encode values; custom DHCPv6 options are identified by their code here", "")
	case in == agentSpace:
		t.changed(n, "sub-options of option 82 are identified by their code here", "")
	case in != dhcp4Space && (*code == 0 || *code == 255):
		t.changed(n, "the definition was used to encode values, and the sub-option is identified by its code", "")
	case *code == 0 || *code > 254:
		t.omit(n, fmt.Sprintf("code %d is not in the range 1 to 254", *code), "")
	case in == dhcp4Space && !importer.KeepsDefinition(uint8(*code)):
		def := new(config.Config).Definitions().ByCode(uint8(*code))
		t.changed(n,
			fmt.Sprintf("option %d is the standard option %s here; its values were encoded as defined in Kea's file",
				*code, def.Name), "")
	default:
		t.define(n, in, uint8(*code), f)
	}
	t.forms = append(t.forms, definedOption{optionRef{in, *code}, f})
}

// define adds a definition to the draft.
func (t *translator) define(n *node, in string, code uint8, f optionForm) {
	def := &definition{n, config.OptionDefinition{Name: f.name, Code: code}}
	if name := cleanName(f.name); name != f.name {
		def.Name = name
		t.changed(n, "renamed to "+name, "")
	}
	switch {
	case f.encapsulates != "" && len(f.fields) == 1 && f.fields[0] == "empty":
		def.Space = t.spaceOf(n, f.encapsulates).name
	case f.encapsulates != "":
		def.Type = []string{"hex"}
		t.changed(n, "the encapsulated options are included in the value", "")
	default:
		for i, k := range f.fields {
			w := ourTypes[k]
			if w == "" {
				t.omit(n, "type "+k+" cannot be defined here; the option's values were imported as octets", "")
				return
			}
			if f.array && i == len(f.fields)-1 {
				w += " list"
			}
			def.Type = append(def.Type, w)
		}
	}
	if !n.told {
		t.taken(n)
	}
	if in == dhcp4Space {
		t.draft.definitions = append(t.draft.definitions, def)
		return
	}
	s := t.spaceOf(n, in)
	s.options = append(s.options, def)
}

// spaceOf returns the option space with a Kea name, and creates it if necessary. The space is renamed if its
// name is already in use here.
func (t *translator) spaceOf(n *node, kea string) *optionSpace {
	for _, s := range t.draft.spaces {
		if s.kea == kea {
			return s
		}
	}
	s := &optionSpace{at: n, kea: kea, name: cleanName(kea)}
	if number, ok := strings.CutPrefix(kea, enterprisePrefix); ok {
		v, _ := parseUint(number, 32)
		s.enterprise = uint32(v)
	}
	taken := func(name string) bool {
		return name == option.Enterprises ||
			slices.ContainsFunc(option.StandardSpaces(), func(o option.Space) bool { return o.Name == name }) ||
			slices.ContainsFunc(t.draft.spaces, func(o *optionSpace) bool { return o.name == name })
	}
	for base, i := s.name[:min(len(s.name), 56)], 2; taken(s.name); i++ {
		s.name = fmt.Sprintf("%s-%d", base, i)
	}
	if s.name != kea {
		t.remarkOn(n, n.element, "the space "+kea+" was renamed to "+s.name)
	}
	t.draft.spaces = append(t.draft.spaces, s)
	return s
}

// ourSpace returns our name for a space, or "" if the file defines nothing in it.
func (t *translator) ourSpace(kea string) string {
	for _, s := range t.draft.spaces {
		if s.kea == kea {
			return s.name
		}
	}
	return ""
}

// flattenSuboptions converts an option to raw octets if its sub-options would be merged with those of other
// levels. Kea merges only the sub-options of enterprises (option 125).
func (t *translator) flattenSuboptions() {
	sets := make(map[string]map[string]bool) // sets of codes, by option and space
	t.eachComposed(func(o *config.Option, _ *node) {
		key := fmt.Sprintf("%d %s", o.Code, o.Space)
		if sets[key] == nil {
			sets[key] = make(map[string]bool)
		}
		sets[key][codesIn(o.Data)] = true
	})
	t.eachComposed(func(o *config.Option, at *node) {
		if len(sets[fmt.Sprintf("%d %s", o.Code, o.Space)]) < 2 {
			return
		}
		o.Space = ""
		t.instead(at, "converted to octets, so that it does not inherit sub-options from other levels")
	})
}

// eachComposed calls f for every option that consists of sub-options, except enterprise options.
func (t *translator) eachComposed(f func(o *config.Option, at *node)) {
	for _, s := range t.draft.levels() {
		for i := range s.Options {
			if o := &s.Options[i]; o.Space != "" && o.Space != option.Enterprises {
				f(o, s.at[optionKey(o.Code)])
			}
		}
		for i := range s.guarded {
			if g := &s.guarded[i]; g.Space != "" && g.Space != option.Enterprises {
				f(&g.Option, g.at)
			}
		}
	}
}

// codesIn returns the codes of the sub-options in data, which Encode produced.
func codesIn(data []byte) string {
	var codes []byte
	for len(data) >= 2 {
		codes = append(codes, data[0])
		data = data[min(len(data), 2+int(data[1])):]
	}
	return string(codes)
}

// namesEnterprise reports whether d is an option 125 whose value is only an enterprise number. Kea sends such
// an option for each enterprise.
func (d *optionEntry) namesEnterprise() bool {
	return d.in == dhcp4Space && d.code == 125 && len(d.octets) == 4
}

// addEnterprise adds the enterprise that d names, with its sub-options, to an option 125.
func (t *translator) addEnterprise(to *config.Option, d *optionEntry, data []optionEntry) {
	o := t.composed(d, data)
	if to.Space != option.Enterprises || o.Space != to.Space {
		t.omit(d.at, "option 125 already has a different value at this level",
			"set the option by hand, using hex:…")
		return
	}
	to.Data, _ = option.Merge(o.Space, to.Data, o.Data)
	t.taken(d.at)
}
