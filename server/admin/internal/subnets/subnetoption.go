package subnets

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/internal/api"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/option"
	"port67/storage/option6"
	"port67/storage/text"
)

// settableOptions holds the option definitions of one IP version.
type settableOptions struct {
	four *option.Definitions // nil for IPv6
}

// settableIn returns the definitions for a subnet. c may be nil.
func settableIn(c *config.Config, prefix netip.Prefix) settableOptions {
	if prefix.Addr().Is6() {
		return settableOptions{}
	}
	return settableOptions{cmp.Or(c, new(config.Config)).Definitions()}
}

// find returns the option with the given name, alias or code, and whether its value is a plain list.
func (s settableOptions) find(name string) (o *adminv1.SettableOption, list bool, err error) {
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

// names returns the names of the options that can be configured.
func (s settableOptions) names() (names []string) {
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

// ListOptions returns the options that a subnet or a pool can set.
func (s *Service) ListOptions(ctx context.Context, req *adminv1.ListOptionsRequest,
) (*adminv1.ListOptionsResponse, error) {
	d, err := s.draft(ctx, req.GetPrefix())
	if err == nil && d.subnet != nil && req.GetPool() != "" {
		err = d.choosePool(req.GetPool())
	}
	if err != nil {
		return nil, err
	}
	group, _ := optionKeys(d.prefix)
	values, byCode := d.part.Values(d.source, group), map[uint32]*adminv1.SettableOption{}
	for _, name := range append(d.known.names(), slices.Sorted(maps.Keys(values))...) {
		if o, _, err := d.known.find(name); err == nil {
			o.Value, byCode[o.GetCode()] = values[name], o
		}
	}
	conf := cmp.Or(d.now.Config, new(config.Config))
	above, levels := conf.Above(d.prefix)
	resp := &adminv1.ListOptionsResponse{Inherited: settingsWithSources(conf, d.prefix, above, levels)}
	for _, code := range slices.Sorted(maps.Keys(byCode)) {
		resp.Options = append(resp.Options, byCode[code])
	}
	return resp, nil
}

// setOptions changes options of the subnet or pool. An option that the text lists under an alias or its code
// keeps that key.
func (d *subnetDraft) setOptions(options map[string]string) error {
	group, _ := optionKeys(d.prefix)
	keys := map[uint32]string{}
	for key := range d.part.Values(d.source, group) {
		if o, _, err := d.known.find(key); err == nil {
			keys[o.GetCode()] = key
		}
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		field := "options." + name
		o, list, err := d.known.find(name)
		if err != nil {
			return api.ErrField(field, "%v", err)
		}
		value, ok := optionValue(options[name], list)
		if !ok {
			return api.ErrField(field, "%q has unbalanced brackets or quotes: close them, or enclose the whole "+
				"text in quotes", options[name])
		}
		if err := d.set("option "+name, group+"."+cmp.Or(keys[o.GetCode()], o.GetName()), value); err != nil {
			return err
		}
	}
	return nil
}

// optionValue converts an option's value from a request to YAML. It returns false if the value begins like
// YAML but is not one complete value.
func optionValue(words string, list bool) (string, bool) {
	words = text.Trim(words)
	if strings.IndexAny(words, `[{"'`) == 0 {
		return words, configfile.IsValue(words)
	}
	if !list || !strings.Contains(words, ",") {
		return configfile.Quoted(words), true
	}
	var elements []string
	for e := range strings.SplitSeq(words, ",") {
		if e = text.Trim(e); e != "" {
			elements = append(elements, e)
		}
	}
	return configfile.List(elements), true
}

// optionPath matches the name of the option in the path of a problem.
var optionPath = regexp.MustCompile(`\.options6?\.([^.\[]+)`)

// optionAt returns the key of the requested option that a problem's path refers to, or "" if there is none.
func (d *subnetDraft) optionAt(path string) string {
	match := optionPath.FindStringSubmatch(path)
	for _, name := range slices.Sorted(maps.Keys(d.options)) {
		if o, _, err := d.known.find(name); err == nil && match != nil && o.GetName() == match[1] {
			return name
		}
	}
	return ""
}
