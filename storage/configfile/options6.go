package configfile

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"port67/storage/config"
	"port67/storage/option6"
)

// options6 is options for DHCPv6.
func (d *decoder) options6(path string, n ast.Node, s *config.Settings) {
	pairs, ok := d.pairs(path, n)
	if !ok {
		return
	}
	first := make(map[uint16]int)
	for _, p := range pairs {
		at := positionOf(p.Key.GetToken())
		def, err := option6.Find(keyText(p))
		if err != nil {
			d.report(at, path, "%v", err)
			continue
		}
		here := path + "." + option6.Name(def.Code)
		if line, taken := first[def.Code]; taken {
			d.report(at, here, "option %d is listed twice: first in line %d", def.Code, line)
			continue
		}
		first[def.Code] = at.line
		if why := option6.Refused(def.Code); why != "" {
			d.report(at, here, "option %d %s", def.Code, why)
			continue
		}
		d.at[here] = startOf(p.Value)
		if alternatives, ok := byClass(p.Value); ok {
			d.optionByClass6(here, def, alternatives, s)
		} else if o, ok := d.option6(here, def, p.Value); ok {
			s.Options6 = append(s.Options6, o)
		}
	}
	slices.SortStableFunc(s.Options6, func(a, b config.Option6) int { return cmp.Compare(a.Code, b.Code) })
	slices.SortStableFunc(s.Guarded6, func(a, b config.GuardedOption6) int {
		return cmp.Compare(a.Code, b.Code)
	})
}

// guardedForm6 is guardedForm for DHCPv6.
var guardedForm6 = formOf(keysOf(tables.Guarded6, map[string]key[config.GuardedOption6]{
	"value": {take: func(d *decoder, path string, n ast.Node, o *config.GuardedOption6) {
		read, ok := d.option6(path, option6.ByCode(o.Code), n)
		if o.Option6 = read; !ok {
			o.Code = 0
		}
	}},
}, nil)...)

// option6 reads the value of an option.
func (d *decoder) option6(path string, def option6.Def, n ast.Node) (config.Option6, bool) {
	v, ok := d.optionValue(path, n)
	if !ok {
		return config.Option6{}, false
	}
	data, err := def.Encode(v)
	if err != nil {
		d.report(startOf(n), path, "%v", err)
	}
	return config.Option6{Code: def.Code, Data: data}, err == nil
}

// optionByClass6 is optionByClass for DHCPv6.
func (d *decoder) optionByClass6(path string, def option6.Def, alternatives []ast.Node, s *config.Settings) {
	for i, n := range alternatives {
		here := path + "[" + strconv.Itoa(i) + "]"
		d.at[here] = startOf(n)
		o := config.GuardedOption6{Option6: config.Option6{Code: def.Code}}
		mapping(d, here, n, &o, guardedForm6)
		_, guarded := d.at[here+".classes"]
		switch {
		case o.Code == 0: // Its value could not be read.
		case guarded:
			s.Guarded6 = append(s.Guarded6, o)
		case i == len(alternatives)-1:
			s.Options6 = append(s.Options6, o.Option6)
		default:
			d.report(startOf(n), here, "no classes: this value matches all clients and hides the values after it; "+
				"put it last")
		}
	}
}

// codes6 returns the key for a list of DHCPv6 options by name or code. Their order is irrelevant.
func codes6(at func(*config.Settings) *[]uint16) key[config.Settings] {
	return key[config.Settings]{
		take: func(d *decoder, path string, n ast.Node, s *config.Settings) {
			d.values(path, n, func(text string) error {
				def, err := option6.Find(strings.TrimSpace(text))
				if err == nil {
					*at(s) = append(*at(s), def.Code)
				}
				return err
			}, func() {})
			slices.Sort(*at(s))
		},
		text: func(_ *writer, s *config.Settings) string {
			if len(*at(s)) == 0 {
				return ""
			}
			return flow(*at(s), func(code uint16) string { return quote(option6.Name(code)) })
		},
	}
}

// options6 writes the unguarded and guarded DHCPv6 options, with one key per option.
func (w *writer) options6(name string, s *config.Settings) {
	if len(s.Options6) == 0 && len(s.Guarded6) == 0 {
		return
	}
	value := func(o config.Option6) string {
		def := option6.ByCode(o.Code)
		v, _ := def.Value(o.Data)
		return valueText(v)
	}
	byCode := make(map[uint16][]string) // the values for some classes
	codes := make([]uint16, 0, len(s.Options6)+len(s.Guarded6))
	for _, o := range s.Guarded6 {
		codes = append(codes, o.Code)
		byCode[o.Code] = append(byCode[o.Code],
			"{value: "+value(o.Option6)+", classes: "+flow(o.Classes, quote)+"}")
	}
	plain := make(map[uint16]string)
	for _, o := range s.Options6 {
		codes = append(codes, o.Code)
		plain[o.Code] = value(o)
	}
	slices.Sort(codes)
	w.block(name, func() {
		for _, code := range slices.Compact(codes) {
			list, text := byCode[code], plain[code]
			if len(list) > 0 {
				if text != "" {
					list = append(list, "{value: "+text+"}")
				}
				text = "[" + strings.Join(list, ", ") + "]"
			}
			w.pair(quote(option6.Name(code)), text)
		}
	})
}
