package configfile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/internal/humanize"
	"port67/storage/config"
	"port67/storage/config/placeholder"
	"port67/storage/option"
	"port67/storage/option6"
)

// A template is a key of its own, so that braces in a value stay text. A sub-option, a field or a space can
// also be named "template", so the option's definition decides: a mapping with that key is a plain value if
// the definition accepts it, unless it is also a valid template. Both readings fit only if the sub-option
// "template" contains sub-options that its option has, too, and a text has a placeholder. The template then
// applies, and "{value: {template: …}}" gives the plain value.

// protocol holds the differences between the options of DHCPv4 and DHCPv6. DHCPv6 ignores the definitions.
type protocol[C uint8 | uint16] struct {
	find    func(d *option.Definitions, name string) (C, error)
	name    func(d *option.Definitions, code C) string
	refused func(code C) string
	node    string // stands for the placeholder node in the place of an address
	// add encodes a value and adds it to s. Only the classes and the kind of g are set.
	add    func(d *option.Definitions, s *config.Settings, code C, v any, g config.GuardedOption) error
	remove func(s *config.Settings, code C) // removes all values of an option
	values func(s *config.Settings, d *option.Definitions) []config.OptionValue
}

var dhcp4 = protocol[uint8]{
	find: func(d *option.Definitions, name string) (uint8, error) {
		def, err := d.Find(name)
		return def.Code, err
	},
	node: placeholder.Node4,
	name: (*option.Definitions).Name, refused: config.RefusedOption, values: (*config.Settings).OptionValues,
	add: func(d *option.Definitions, s *config.Settings, code uint8, v any, g config.GuardedOption) error {
		data, space, err := d.Encode(d.ByCode(code), v)
		if o := (config.Option{Code: code, Data: data, Space: space}); err == nil && forAll(g) {
			s.Options = append(s.Options, o)
		} else if err == nil {
			g.Option = o
			s.Guarded = append(s.Guarded, g)
		}
		return err
	},
	remove: func(s *config.Settings, code uint8) {
		s.Options = slices.DeleteFunc(s.Options, func(o config.Option) bool { return o.Code == code })
		s.Guarded = slices.DeleteFunc(s.Guarded, func(o config.GuardedOption) bool { return o.Code == code })
	},
}

var dhcp6 = protocol[uint16]{
	find: func(_ *option.Definitions, name string) (uint16, error) {
		def, err := option6.Find(name)
		return def.Code, err
	},
	name:    func(_ *option.Definitions, code uint16) string { return option6.Name(code) },
	refused: option6.Refused,
	node:    placeholder.Node6,
	values:  func(s *config.Settings, _ *option.Definitions) []config.OptionValue { return s.OptionValues6() },
	add: func(_ *option.Definitions, s *config.Settings, code uint16, v any, g config.GuardedOption) error {
		def := option6.ByCode(code)
		data, err := def.Encode(v)
		if o := (config.Option6{Code: code, Data: data}); err == nil && forAll(g) {
			s.Options6 = append(s.Options6, o)
		} else if err == nil {
			guarded := config.GuardedOption6{Option6: o, Classes: g.Classes, Template: g.Template}
			s.Guarded6 = append(s.Guarded6, guarded)
		}
		return err
	},
	remove: func(s *config.Settings, code uint16) {
		s.Options6 = slices.DeleteFunc(s.Options6, func(o config.Option6) bool { return o.Code == code })
		s.Guarded6 = slices.DeleteFunc(s.Guarded6, func(o config.GuardedOption6) bool { return o.Code == code })
	},
}

// forAll reports whether every client gets the value g.
func forAll(g config.GuardedOption) bool { return g.Classes == nil && !g.Template }

// read reads options by name or code. Their order in the file is irrelevant.
func (p protocol[C]) read(d *decoder, path string, n ast.Node, s *config.Settings) {
	pairs, _ := d.pairs(path, n)
	first := make(map[C]int)
	for _, pair := range pairs {
		at := positionOf(pair.Key.GetToken())
		code, err := p.find(d.definitions, keyText(pair))
		if err != nil {
			d.report(at, path, "%v", err)
			continue
		}
		here := path + "." + p.name(d.definitions, code)
		if line, taken := first[code]; taken {
			d.report(at, here, "option %d is listed twice: first in line %d", code, line)
			continue
		}
		first[code] = at.line
		if why := p.refused(code); why != "" {
			d.report(at, here, "option %d %s", code, why)
			continue
		}
		d.at[here] = startOf(pair.Value)
		p.remove(s, code) // See DecodeOver.
		if add := p.adder(d, s, code); p.isValue(d, code, pair.Value) {
			add(here, pair.Value, config.GuardedOption{})
		} else {
			d.alternatives(here, pair.Value, add)
		}
	}
	s.SortOptions()
}

// adder returns the function that reads one value of an option into s, and reports whether it is valid.
func (p protocol[C]) adder(d *decoder, s *config.Settings, code C,
) func(string, ast.Node, config.GuardedOption) bool {
	return func(path string, n ast.Node, g config.GuardedOption) bool {
		v, ok := d.optionValue(path, n)
		if !ok {
			return false
		}
		var err error
		if add := func(v any) error { return p.add(d.definitions, s, code, v, g) }; g.Template {
			err = placeholder.StoreNode(v, p.node, add)
		} else if err = add(v); err != nil && strings.Contains(err.Error(), "{{node}}") {
			err = fmt.Errorf("%w; to name the node, write {template: %s}", err, valueText(v))
		}
		if err != nil {
			d.report(startOf(n), path, "%v", err)
		}
		return err == nil
	}
}

// isValue reports whether the key template in n names a sub-option, a field or a space of the option, so that
// n is one value and no entry (design/boot.md#templates). It reports no problems.
func (p protocol[C]) isValue(d *decoder, code C, n ast.Node) bool {
	trial := func() *decoder {
		return &decoder{definitions: d.definitions, config: d.config, cut: d.cut, at: make(map[string]position)}
	}
	v, _ := trial().optionValue("", n)
	if !hasKey(v, func(key string) bool { return key == "template" }) {
		return false
	}
	if p.add(d.definitions, new(config.Settings), code, v, config.GuardedOption{}) != nil {
		// The value has a mistake if it is no entry, so choose the reading with the more helpful problem.
		foreign := func(key string) bool { return !slices.Contains(guardedForm.order(), key) }
		return hasKey(v, foreign) && !strings.Contains(valueText(v), "{{")
	}
	t, c := trial(), config.Config{OptionDefinitions: d.config.OptionDefinitions}
	c.OptionSpaces = d.config.OptionSpaces
	t.alternatives("", n, p.adder(t, &c.Settings, code))
	return len(t.problems) > 0 || slices.ContainsFunc(c.Validate(), func(problem config.Problem) bool {
		return strings.HasSuffix(problem.Path, ".template")
	})
}

// hasKey reports whether a key of the mapping v, or of a mapping in the list v, satisfies is.
func hasKey(v any, is func(key string) bool) bool {
	if list, ok := v.([]any); ok {
		return slices.ContainsFunc(list, func(v any) bool { return hasKey(v, is) })
	}
	m, _ := v.(option.Mapping)
	return slices.ContainsFunc(m, func(p option.Pair) bool { return is(p.Name) })
}

// guardedForm is the form of an option value with its classes. It does not read the value.
var guardedForm = formOf(keysOf(tables.Guarded, map[string]key[config.GuardedOption]{
	"value":    {take: func(*decoder, string, ast.Node, *config.GuardedOption) {}},
	"template": {take: func(_ *decoder, _ string, _ ast.Node, o *config.GuardedOption) { o.Template = true }},
}, nil)...)

// alternatives calls read for each value of one option. n is a value for all clients, one {value: …, classes:
// …}, or a list of such mappings. The first value whose classes match applies. The last value may omit
// classes, and then applies to all other clients.
func (d *decoder) alternatives(path string, n ast.Node,
	read func(string, ast.Node, config.GuardedOption) bool,
) {
	list, ok := n.(*ast.SequenceNode)
	if !ok {
		list = &ast.SequenceNode{Values: []ast.Node{n}}
	}
	unguarded := func(n ast.Node) bool { return guardedValue(n) == nil }
	if d.cutOut(list) == "" && (len(list.Values) == 0 || slices.ContainsFunc(list.Values, unguarded)) {
		read(path, n, config.GuardedOption{})
		return
	}
	i, hiding := -1, ""
	for n := range d.elements(list) {
		i++
		here := path + "[" + strconv.Itoa(i) + "]"
		if unguarded(n) {
			d.report(startOf(n), here, valueTooLong)
			return
		}
		if hiding != "" {
			d.report(d.at[hiding], hiding, "no classes: this value matches all clients and hides the values after "+
				"it; put it last")
		}
		d.at[here], hiding = startOf(n), ""
		var o config.GuardedOption
		mapping(d, here, n, &o, guardedForm)
		if _, guarded := d.at[here+".classes"]; guarded && o.Classes == nil {
			o.Classes = []string{} // Validate reports the empty list.
		}
		if _, both := d.at[here+".value"]; both && o.Template {
			d.report(d.at[here+".template"], here+".template", "cannot be combined with value: write two entries")
		} else if read(here+"."+valueKey(o.Template), guardedValue(n), o) && forAll(o) {
			hiding = here
		}
	}
}

// valueKey returns the key of the value in an entry.
func valueKey(template bool) string {
	if template {
		return "template"
	}
	return "value"
}

const valueTooLong = "the list is too long for an option: shorten it"

// isValueKey reports whether key is a result of valueKey.
func isValueKey(key string) bool { return key == valueKey(false) || key == valueKey(true) }

// guardedValue returns the value in {value: …, classes: …} or {template: …}, or nil if n is no such mapping.
func guardedValue(n ast.Node) ast.Node {
	var pairs []*ast.MappingValueNode
	switch n := n.(type) {
	case *ast.MappingNode:
		pairs = n.Values
	case *ast.MappingValueNode:
		pairs = append(pairs, n)
	}
	for _, p := range pairs {
		if isValueKey(keyText(p)) {
			return p.Value
		}
	}
	return nil
}

// optionValue returns a value in the form that Encode accepts: text, a list, or a mapping of these.
func (d *decoder) optionValue(path string, n ast.Node) (any, bool) {
	switch n := n.(type) {
	case *ast.SequenceNode:
		if d.cutOut(n) != "" {
			d.report(startOf(n), path, valueTooLong)
			return nil, false
		}
		items := make([]any, 0, len(n.Values))
		for _, v := range n.Values {
			item, ok := d.optionValue(path, v)
			if !ok {
				return nil, false
			}
			items = append(items, item)
		}
		return items, true
	case *ast.MappingNode, *ast.MappingValueNode:
		pairs, _ := d.pairs(path, n)
		m := make(option.Mapping, 0, len(pairs))
		for _, p := range pairs {
			v, ok := d.optionValue(path, p.Value)
			if !ok {
				return nil, false
			}
			m = append(m, option.Pair{Name: keyText(p), Value: v})
		}
		return m, true
	}
	if _, ok := scalarText(n); !ok {
		d.wrong(path, n, "a value, a list or a mapping")
		return nil, false
	}
	return d.text(path, n)
}

// codes returns the key for a list of options by name or code. Their order is irrelevant. refused may be nil.
func (p protocol[C]) codes(at func(*config.Settings) *[]C, refused func(C) string) key[config.Settings] {
	return key[config.Settings]{
		take: func(d *decoder, path string, n ast.Node, s *config.Settings) {
			*at(s) = nil
			d.values(path, n, func(name string) error {
				code, err := p.find(d.definitions, strings.TrimSpace(name))
				if err != nil {
					return err
				}
				if refused != nil && refused(code) != "" {
					return fmt.Errorf("option %d %s", code, refused(code))
				}
				*at(s) = append(*at(s), code)
				return nil
			}, func() {})
			slices.Sort(*at(s))
		},
		text: func(w *writer, s *config.Settings) string {
			if len(*at(s)) == 0 {
				return ""
			}
			return flow(*at(s), func(code C) string { return quote(p.name(w.definitions, code)) })
		},
	}
}

// write writes one key per option. The value for all clients comes after the values for classes.
func (p protocol[C]) write(w *writer, name string, s *config.Settings) {
	values := p.values(s, w.definitions)
	if len(values) == 0 {
		return
	}
	rank := func(o config.OptionValue) int {
		if len(o.Classes) > 0 || o.Template {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(values, func(a, b config.OptionValue) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), rank(a)-rank(b))
	})
	w.block(name, func() {
		var list []string
		for i, o := range values {
			text, last := valueText(o.Value()), i+1 == len(values) || values[i+1].Code != o.Code
			switch {
			case len(o.Classes) > 0:
				list = append(list, "{"+valueKey(o.Template)+": "+text+", classes: "+flow(o.Classes, quote)+"}")
			case len(list) > 0 || o.Template || hasKey(o.Value(), isValueKey): // The value could pass for an entry.
				list = append(list, "{"+valueKey(o.Template)+": "+text+"}")
			default:
				w.pair(quote(o.Name), text)
			}
			if last && len(list) > 0 {
				w.pair(quote(o.Name), "["+strings.Join(list, ", ")+"]")
				list = nil
			}
		}
	})
}

// valueText returns the value of an option in flow style.
func valueText(v any) string {
	switch v := v.(type) {
	case []any:
		return flow(v, valueText)
	case option.Mapping:
		pair := func(p option.Pair) string { return quote(p.Name) + ": " + valueText(p.Value) }
		return "{" + humanize.Commas(v, pair) + "}"
	}
	return quote(fmt.Sprint(v))
}
