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
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage/config"
	"port67/storage/configfile"
)

// optionKeys returns the configuration key for a subnet's options, and the name of the DNS server option.
func optionKeys(prefix netip.Prefix) (options, servers string) {
	if prefix.Addr().Is6() {
		return "options6", "dns-servers"
	}
	return "options", "domain-name-servers"
}

// ListOptions returns the options that a subnet or a pool can set.
func (s *Service) ListOptions(ctx context.Context, req *adminv1.ListOptionsRequest,
) (*adminv1.ListOptionsResponse, error) {
	now, err := configs.Current(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	b := newBatch(&now, now.Next())
	d, err := b.open(req.GetPrefix())
	if err == nil && d.subnet == nil {
		d.part, err = now.ParsePart("part", req.GetPart())
	}
	if err == nil && d.subnet != nil && req.GetPool() != "" {
		err = d.choosePool(req.GetPool())
	}
	if err != nil {
		return nil, err
	}
	if req.GetGlobal() {
		d.at = configfile.Element{Subnet: configfile.Whole}
		d.source = now.Source("")
	}
	group, _ := optionKeys(d.prefix)
	values, byCode := d.at.Values(d.source, group), map[uint32]*adminv1.SettableOption{}
	for _, name := range append(d.known.Names(), slices.Sorted(maps.Keys(values))...) {
		if o, _, err := d.known.Find(name); err == nil {
			o.Value, byCode[o.GetCode()] = values[name], o
		}
	}
	conf := cmp.Or(now.Config, new(config.Config))
	above, levels := conf.Above(d.part, d.prefix, now.Level())
	resp := &adminv1.ListOptionsResponse{Inherited: settingsWithSources(conf, d.prefix, above, levels)}
	for _, code := range slices.Sorted(maps.Keys(byCode)) {
		resp.Options = append(resp.Options, byCode[code])
	}
	return resp, nil
}

// DraftOptions returns the current main text with changed global options.
func (s *Service) DraftOptions(ctx context.Context, req *adminv1.DraftOptionsRequest,
) (*adminv1.DraftOptionsResponse, error) {
	now, err := configs.Current(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	prefix := netip.MustParsePrefix(map[bool]string{false: "0.0.0.0/0", true: "::/0"}[req.GetIpv6()])
	d := &subnetDraft{
		source:  now.Source(""),
		prefix:  prefix,
		at:      configfile.Element{Subnet: configfile.Whole},
		options: req.GetOptions(),
		known:   configs.SettableIn(now.Config, prefix),
	}
	if err := d.setOptions(d.options); err != nil {
		return nil, err
	}
	if err := configs.ReserveText(ctx, d.source, 1); err != nil {
		return nil, err
	}
	c, problems := now.Site().Decode([]configfile.File{{Name: "config", Text: d.source}}, nil,
		configs.AcceptAfter(now.Config))
	if len(problems) > 0 {
		return nil, errFields(problems, func(configfile.Problem) (*subnetDraft, string) { return d, "" })
	}
	for _, change := range config.Diff(now.Config, c, nil).Changes {
		if !change.MayBeFilled() && !strings.HasPrefix(change.Path, "option") {
			return nil, errByHand("the global options")
		}
	}
	source, revision, err := configs.DraftFor(ctx, &now, new(now.Next().With(c, "", d.source)))
	return &adminv1.DraftOptionsResponse{Source: source, Revision: revision}, err
}

// setOptions changes the options of the element. An option that the text lists under an alias or its code
// keeps that key.
func (d *subnetDraft) setOptions(options map[string]string) error {
	group, _ := optionKeys(d.prefix)
	keys := map[uint32]string{}
	for key := range d.at.Values(d.source, group) {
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
