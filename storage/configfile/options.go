package configfile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/storage/config"
	"port67/storage/option"
)

// options reads options by name or code. Their order in the file is irrelevant.
func (d *decoder) options(path string, n ast.Node, s *config.Settings) {
	pairs, ok := d.pairs(path, n)
	if !ok {
		return
	}
	first := make(map[uint8]int)
	for _, p := range pairs {
		at := positionOf(p.Key.GetToken())
		def, err := d.definitions.Find(keyText(p))
		if err != nil {
			d.report(at, path, "%v", err)
			continue
		}
		here := path + "." + d.definitions.Name(def.Code)
		if line, taken := first[def.Code]; taken {
			d.report(at, here, "option %d is listed twice: first in line %d", def.Code, line)
			continue
		}
		first[def.Code] = at.line
		if why := config.RefusedOption(def.Code); why != "" {
			d.report(at, here, "option %d %s", def.Code, why)
			continue
		}
		d.at[here] = startOf(p.Value)
		if alternatives, ok := byClass(p.Value); ok {
			d.optionByClass(here, def, alternatives, s)
			continue
		}
		if o, ok := d.option(here, def, p.Value); ok {
			s.Options = append(s.Options, o)
		}
	}
	config.SortOptions(s.Options)
	slices.SortStableFunc(s.Guarded, func(a, b config.GuardedOption) int { return cmp.Compare(a.Code, b.Code) })
}

// guardedForm is the form of an option value with its classes. The option's code must be set before reading.
var guardedForm = formOf(keysOf(tables.Guarded, map[string]key[config.GuardedOption]{
	"value": {take: func(d *decoder, path string, n ast.Node, o *config.GuardedOption) {
		read, ok := d.option(path, d.definitions.ByCode(o.Code), n)
		if o.Option = read; !ok {
			o.Code = 0
		}
	}},
}, nil)...)

// option reads the value of an option.
func (d *decoder) option(path string, def option.Def, n ast.Node) (config.Option, bool) {
	v, ok := d.optionValue(path, n)
	if !ok {
		return config.Option{}, false
	}
	data, space, err := d.definitions.Encode(def, v)
	if err != nil {
		d.report(startOf(n), path, "%v", err)
	}
	return config.Option{Code: def.Code, Data: data, Space: space}, err == nil
}

// byClass returns the values of an option that depend on the client's classes: one {value: …, classes: …}, or
// a list of them. It is false for a value that all clients get.
func byClass(n ast.Node) ([]ast.Node, bool) {
	nodes := []ast.Node{n}
	if list, ok := n.(*ast.SequenceNode); ok {
		nodes = list.Values
	}
	for _, n := range nodes {
		var pairs []*ast.MappingValueNode
		switch n := n.(type) {
		case *ast.MappingNode:
			pairs = n.Values
		case *ast.MappingValueNode:
			pairs = append(pairs, n)
		}
		if !slices.ContainsFunc(pairs, func(p *ast.MappingValueNode) bool { return keyText(p) == "value" }) {
			return nil, false
		}
	}
	return nodes, len(nodes) > 0
}

// optionByClass reads the values of one option for several classes. The first value whose classes match
// applies. The last value may omit classes, and then applies to all other clients.
func (d *decoder) optionByClass(path string, def option.Def, alternatives []ast.Node,
	s *config.Settings,
) {
	for i, n := range alternatives {
		here := path + "[" + strconv.Itoa(i) + "]"
		d.at[here] = startOf(n)
		o := config.GuardedOption{Option: config.Option{Code: def.Code}}
		mapping(d, here, n, &o, guardedForm)
		_, guarded := d.at[here+".classes"]
		switch {
		case o.Code == 0: // Its value could not be read.
		case guarded:
			s.Guarded = append(s.Guarded, o)
		case i == len(alternatives)-1:
			s.Options = append(s.Options, o.Option)
		default:
			d.report(startOf(n), here, "no classes: this value matches all clients and hides the values after it; "+
				"put it last")
		}
	}
}

// optionValue returns a value in the form that Encode accepts: text, a list, or a mapping of these.
func (d *decoder) optionValue(path string, n ast.Node) (any, bool) {
	switch n := n.(type) {
	case *ast.SequenceNode:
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

// codes reads a list of options by name or code. Their order is irrelevant.
func (d *decoder) codes(path string, n ast.Node, to *[]uint8, never bool) {
	d.values(path, n, func(s string) error {
		def, err := d.definitions.Find(strings.TrimSpace(s))
		if err != nil {
			return err
		}
		if why := config.Unsendable(def.Code, never); why != "" {
			return fmt.Errorf("option %d %s", def.Code, why)
		}
		*to = append(*to, def.Code)
		return nil
	}, func() {})
	slices.Sort(*to)
}

func (w *writer) options(name string, s *config.Settings) {
	if len(s.Options) == 0 && len(s.Guarded) == 0 {
		return
	}
	w.block(name, func() { w.optionsByCode(s.Options, s.Guarded) })
}

// optionsByCode writes the unguarded and guarded options, with one key per option.
func (w *writer) optionsByCode(plain []config.Option, guarded []config.GuardedOption) {
	for len(plain) > 0 || len(guarded) > 0 {
		if len(guarded) == 0 || len(plain) > 0 && plain[0].Code < guarded[0].Code {
			w.pair(w.optionName(plain[0].Code), w.optionValue(plain[0]))
			plain = plain[1:]
			continue
		}
		code := guarded[0].Code
		var list []string
		for len(guarded) > 0 && guarded[0].Code == code {
			list = append(list, "{value: "+w.optionValue(guarded[0].Option)+", classes: "+
				flow(guarded[0].Classes, quote)+"}")
			guarded = guarded[1:]
		}
		if len(plain) > 0 && plain[0].Code == code {
			list = append(list, "{value: "+w.optionValue(plain[0])+"}")
			plain = plain[1:]
		}
		w.pair(w.optionName(code), "["+strings.Join(list, ", ")+"]")
	}
}

// optionValue returns the value of an option as YAML.
func (w *writer) optionValue(o config.Option) string {
	return valueText(w.definitions.Value(w.definitions.ByCode(o.Code), o.Data, o.Space))
}

// valueText returns the value of an option in flow style.
func valueText(v any) string {
	switch v := v.(type) {
	case []any:
		return flow(v, valueText)
	case option.Mapping:
		pairs := make([]string, 0, len(v))
		for _, p := range v {
			pairs = append(pairs, quote(p.Name)+": "+valueText(p.Value))
		}
		return "{" + strings.Join(pairs, ", ") + "}"
	}
	return quote(fmt.Sprint(v))
}
