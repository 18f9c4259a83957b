package subnets

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage/config"
	"port67/storage/configfile"
)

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
	if req.GetGlobal() {
		d.part = configfile.Part{Subnet: configfile.Whole}
	}
	group, _ := optionKeys(d.prefix)
	values, byCode := d.part.Values(d.source, group), map[uint32]*adminv1.SettableOption{}
	for _, name := range append(d.known.Names(), slices.Sorted(maps.Keys(values))...) {
		if o, _, err := d.known.Find(name); err == nil {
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

// DraftOptions returns the current configuration text with changed global options.
func (s *Service) DraftOptions(ctx context.Context, req *adminv1.DraftOptionsRequest,
) (*adminv1.DraftOptionsResponse, error) {
	d, err := s.draft(ctx, map[bool]string{false: "0.0.0.0/0", true: "::/0"}[req.GetIpv6()])
	if err != nil {
		return nil, err
	}
	d.part, d.options = configfile.Part{Subnet: configfile.Whole}, req.GetOptions()
	if err := d.setOptions(d.options); err != nil {
		return nil, err
	}
	draft, err := d.checked(ctx)
	return &adminv1.DraftOptionsResponse{Source: draft.GetSource(), Revision: draft.GetRevision()}, err
}

// setOptions changes the options of the part. An option that the text lists under an alias or its code
// keeps that key.
func (d *subnetDraft) setOptions(options map[string]string) error {
	group, _ := optionKeys(d.prefix)
	keys := map[uint32]string{}
	for key := range d.part.Values(d.source, group) {
		if o, _, err := d.known.Find(key); err == nil {
			keys[o.GetCode()] = key
		}
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		field := "options." + name
		o, list, err := d.known.Find(name)
		if err != nil {
			return api.ErrField(field, "%v", err)
		}
		value, ok := configs.OptionValue(options[name], list)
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

// optionPath matches the name of the option in the path of a problem.
var optionPath = regexp.MustCompile(`(?:^|\.)options6?\.([^.\[]+)`)

// optionAt returns the key of the requested option that a problem's path refers to, or "" if there is none.
func (d *subnetDraft) optionAt(path string) string {
	match := optionPath.FindStringSubmatch(path)
	for _, name := range slices.Sorted(maps.Keys(d.options)) {
		if o, _, err := d.known.Find(name); err == nil && match != nil && o.GetName() == match[1] {
			return name
		}
	}
	return ""
}
