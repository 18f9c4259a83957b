package subnets

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/protoadapt"

	"port67/internal/humanize"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage/config"
	"port67/storage/configfile"
)

// errByHand returns the error for a configuration text whose layout cannot be edited automatically.
func errByHand(what string) error {
	return api.ErrState("TEXT", "config", what+" cannot be changed here, because of the layout of the "+
		"configuration text: change it in the text")
}

// subnetDraft is the current configuration text, while a subnet or one of its pools is changed in it.
type subnetDraft struct {
	now     configs.State
	source  string // the text with the changes so far
	prefix  netip.Prefix
	subnet  *config.Subnet // nil if the subnet is not configured
	part    configfile.Part
	pools   string            // the name of the request field that contains pools
	options map[string]string // the request field options
	known   configs.Settable
}

// draft begins a draft of the subnet with that prefix. A subnet that is not configured would come last.
func (s *Service) draft(ctx context.Context, text string) (*subnetDraft, error) {
	prefix, err := api.ParsePrefix("prefix", text)
	if err != nil {
		return nil, err
	}
	now, err := configs.Current(ctx, s.Backend, false)
	if err != nil {
		return nil, err
	}
	all := cmp.Or(now.Config, new(config.Config)).Subnets
	d := &subnetDraft{
		now: now, source: now.Source, prefix: prefix, known: configs.SettableIn(now.Config, prefix),
		part: configfile.Part{Subnet: len(all), Pool: configfile.Whole},
	}
	if i := slices.IndexFunc(all, func(s config.Subnet) bool { return s.Prefix == prefix }); i >= 0 {
		d.subnet, d.part.Subnet = &all[i], i
	}
	return d, nil
}

// edit replaces the text with the result of a method of configfile.Part. what names the part in errors.
func (d *subnetDraft) edit(what string, f func(source string) (string, bool)) error {
	source, ok := f(d.source)
	if !ok {
		return errByHand(what)
	}
	d.source = source
	return nil
}

func (d *subnetDraft) set(what, key, value string) error {
	return d.edit(what, func(source string) (string, bool) { return d.part.Set(source, key, value) })
}

func (d *subnetDraft) add(what, yaml string) error {
	return d.edit(what, func(source string) (string, bool) { return d.part.Add(source, yaml) })
}

// DraftSubnet returns the current configuration text with a subnet added, changed or deleted.
func (s *Service) DraftSubnet(ctx context.Context, req *adminv1.DraftSubnetRequest,
) (*adminv1.DraftSubnetResponse, error) {
	d, err := s.draft(ctx, req.GetPrefix())
	if err != nil {
		return nil, err
	}
	d.pools, d.options = "pools", req.GetOptions()
	switch adds := req.GetUpdateMask() == nil && !req.GetDelete(); {
	case d.prefix.Addr().Is6() && len(req.GetRouters()) > 0:
		err = api.ErrField("routers", "IPv6 clients learn their routers from router advertisements: leave it out")
	case len(req.GetRouters()) > 0 && req.GetOptions()["routers"] != "":
		err = api.ErrField("routers", "also given among the options: give the routers once")
	case adds && d.subnet != nil:
		err = api.ErrField("prefix", "%s already exists: change that subnet instead", d.prefix)
	case adds:
		err = d.addSubnet(ctx, req)
	case d.subnet == nil:
		err = api.ErrNotFound("subnet", d.prefix.String(), "not configured")
	case req.GetDelete():
		err = d.deleteSubnet()
	default:
		err = d.changeSubnet(ctx, req, req.GetUpdateMask().GetPaths())
	}
	if err != nil {
		return nil, err
	}
	return d.checked(ctx)
}

// addSubnet appends a subnet, with one line for each pool and option.
func (d *subnetDraft) addSubnet(ctx context.Context, req *adminv1.DraftSubnetRequest) error {
	yaml := "prefix: " + d.prefix.String()
	if len(req.GetPools()) > 0 {
		yaml += "\npools:"
	}
	for _, pool := range req.GetPools() {
		yaml += "\n  - " + cmp.Or(configfile.Quoted(pool), `""`)
	}
	group, servers := optionKeys(d.prefix)
	if len(req.GetRouters())+len(req.GetDnsServers()) > 0 {
		yaml += "\n" + group + ":"
	}
	if len(req.GetRouters()) > 0 {
		yaml += "\n  routers: " + configfile.List(req.GetRouters())
	}
	if len(req.GetDnsServers()) > 0 {
		yaml += "\n  " + servers + ": " + configfile.List(req.GetDnsServers())
	}
	if err := d.add("the list of subnets", yaml); err != nil {
		return err
	}
	return d.changeSubnet(ctx, req, []string{"name", "note", "relays", "lease_time", "exclude"})
}

func (d *subnetDraft) deleteSubnet() error {
	for i := range d.now.Config.SharedNetworks {
		if n := &d.now.Config.SharedNetworks[i]; slices.Contains(n.Subnets, d.prefix) {
			return api.ErrState("STATE", d.prefix.String(), fmt.Sprintf("subnet %s is in the shared network %s: "+
				"first remove it from shared-networks in the configuration text", d.prefix, n.Name))
		}
	}
	return d.edit("the list of subnets", d.part.Remove)
}

// changeSubnet writes the given fields and the options of the request into the text of the subnet.
func (d *subnetDraft) changeSubnet(ctx context.Context, req *adminv1.DraftSubnetRequest, fields []string,
) (err error) {
	options := map[string]string{}
	maps.Copy(options, d.options)
	_, servers := optionKeys(d.prefix)
	for _, field := range fields {
		switch field {
		case "name":
			err = d.set("this subnet", field, quoted(req.GetName()))
		case "note":
			err = d.set("this subnet", field, quoted(req.GetNote()))
		case "relays":
			err = d.set("this subnet", field, configfile.List(req.GetRelays()))
		case "exclude":
			err = d.setExclusions(req.GetExclude())
		case "lease_time":
			err = d.setLeaseTime(ctx, quoted(req.GetLeaseTime()), req.GetSingleLeaseTime())
		case "routers":
			options["routers"] = configfile.List(req.GetRouters())
		case "dns_servers":
			options[servers] = configfile.List(req.GetDnsServers())
		case "options":
		default:
			err = api.ErrField("update_mask", "%q cannot be changed here: use one of name, note, relays, "+
				"exclude, lease_time, routers, dns_servers, options", field)
		}
		if err != nil {
			return err
		}
	}
	if d.prefix.Addr().Is6() && options["routers"] == "" {
		delete(options, "routers")
	}
	return d.setOptions(options)
}

// setExclusions replaces the exclusions of the subnet.
func (d *subnetDraft) setExclusions(list []string) error {
	var was, wanted []string
	if d.subnet != nil {
		was = humanize.Each(d.subnet.Exclude, config.AddrRange.String)
	}
	for _, text := range list {
		text = textfile.Trim(text)
		r, err := parseRange(text)
		if err != nil {
			return api.ErrField("exclude", "%v", err)
		}
		if slices.Contains(was, r.String()) {
			text = r.String()
		}
		wanted = append(wanted, text)
	}
	return d.edit("the exclusions", func(source string) (string, bool) {
		return d.part.SetList(source, "exclude", was, wanted)
	})
}

// quoted formats a field of a request as a YAML value.
func quoted(field string) string { return configfile.Quoted(textfile.Trim(field)) }

// DraftPool returns the current configuration text with a pool added, changed or deleted.
func (s *Service) DraftPool(ctx context.Context, req *adminv1.DraftPoolRequest,
) (*adminv1.DraftPoolResponse, error) {
	d, err := s.draft(ctx, req.GetPrefix())
	if err != nil {
		return nil, err
	}
	d.pools, d.options = "range", req.GetOptions()
	values := map[string]string{"name": quoted(req.GetName()), "note": quoted(req.GetNote()), "length": ""}
	if req.GetLength() > 0 {
		values["length"] = fmt.Sprint(req.GetLength())
	}
	fields := req.GetUpdateMask().GetPaths()
	if req.GetUpdateMask() == nil {
		fields = []string{"range"}
	}
	adds := req.GetPool() == "" && !req.GetDelete()
	if adds || !req.GetDelete() && slices.Contains(fields, "range") {
		updated, err := parseRange(textfile.Trim(req.GetRange()))
		if err != nil {
			return nil, api.ErrField("range", "%v", err)
		}
		values["range"] = quoted(updated.String())
	}
	if d.subnet == nil {
		return nil, api.ErrNotFound("subnet", d.prefix.String(), "not configured")
	}
	if adds {
		d.part.Pool, fields = len(d.subnet.Pools), []string{"name", "note", "length"}
		err = d.add("the list of pools", values["range"])
	} else {
		err = d.choosePool(req.GetPool())
	}
	switch {
	case err != nil:
	case req.GetDelete():
		err = d.edit("the list of pools", d.part.Remove)
	case !adds && req.GetUpdateMask() == nil && values["name"]+values["note"]+values["length"] != "":
		err = api.ErrField("update_mask", "missing: it must name the fields to change")
	default:
		err = d.changePool(values, fields)
	}
	if err != nil {
		return nil, err
	}
	draft, err := d.checked(ctx)
	return &adminv1.DraftPoolResponse{Source: draft.GetSource(), Revision: draft.GetRevision()}, err
}

// choosePool narrows the draft to the pool with the given range.
func (d *subnetDraft) choosePool(text string) error {
	if text == "" {
		return api.ErrField("pool", "missing: give the range of a pool")
	}
	wanted, err := parseRange(text)
	d.part.Pool = slices.IndexFunc(d.subnet.Pools, func(p config.Pool) bool { return p.Range == wanted })
	if err != nil || d.part.Pool < 0 {
		return api.ErrNotFound("pool", text, "no longer in "+d.prefix.String()+": reload the page")
	}
	return nil
}

// changePool writes the given fields and the options of the request into the text of the pool.
func (d *subnetDraft) changePool(values map[string]string, fields []string) error {
	for _, field := range fields {
		if value, known := values[field]; known {
			if err := d.set("this pool", field, value); err != nil {
				return err
			}
		} else if field != "options" {
			return api.ErrField("update_mask", "%q cannot be changed here: use one of range, name, note, "+
				"length, options", field)
		}
	}
	return d.setOptions(d.options)
}

// parseRange parses the range of an IPv4 or IPv6 pool.
func parseRange(text string) (config.AddrRange, error) {
	if strings.Contains(text, ":") {
		return config.ParseAddrRange6(text)
	}
	return config.ParseAddrRange(text)
}

// optionKeys returns the configuration key for a subnet's options, and the name of the DNS server option.
func optionKeys(prefix netip.Prefix) (options, servers string) {
	if prefix.Addr().Is6() {
		return "options6", "dns-servers"
	}
	return "options", "domain-name-servers"
}

// checked returns the edited text if it is valid and changes only the subnet.
func (d *subnetDraft) checked(ctx context.Context) (*adminv1.DraftSubnetResponse, error) {
	if err := configs.ReserveText(ctx, d.source, 1); err != nil {
		return nil, err
	}
	subnet := &config.Step{Kind: config.StepSubnet, Name: d.prefix.String()}
	c, problems := configfile.Decode("config", []byte(d.source), configs.AcceptAfter(d.now.Config))
	if len(problems) > 0 {
		return nil, d.errFields(problems)
	}
	for _, change := range config.Diff(d.now.Config, c, nil).Changes {
		if change.MayBeFilled() {
			continue
		}
		if d.part.Subnet == configfile.Whole && !strings.HasPrefix(change.Path, "option") {
			return nil, errByHand("the global options")
		} else if d.part.Subnet != configfile.Whole && !change.At.Within(subnet) {
			return nil, errByHand(subnet.String())
		}
	}
	source, err := configs.DraftFor(ctx, &d.now, d.source)
	return &adminv1.DraftSubnetResponse{Source: source, Revision: d.now.Revision}, err
}

// fieldKeys maps the configuration keys of a subnet to the fields of a request.
var fieldKeys = []struct{ key, field string }{
	{"relays", "relays"}, {"lease", "lease_time"}, {"routers", "routers"},
	{"name-servers", "dns_servers"}, {"dns-servers", "dns_servers"}, {"prefix", "prefix"},
	{"exclude", "exclude"},
}

// errFields returns the error for an invalid subnet, with each problem assigned to its request field.
func (d *subnetDraft) errFields(problems []configfile.Problem) error {
	bad := &errdetails.BadRequest{}
	var texts []string
	for _, p := range problems {
		field := "prefix"
		_, below, _ := strings.Cut(p.Path, "].")
		if name := d.optionAt(p.Path); name != "" {
			field = "options." + name
		} else if last := below[strings.LastIndexByte(below, '.')+1:]; last == "name" || last == "note" {
			field = last
		} else if last == "length" && d.part.Pool != configfile.Whole {
			field = last
		} else if strings.HasPrefix(below, "pools") {
			field = d.pools
		} else if i := slices.IndexFunc(fieldKeys, func(k struct{ key, field string }) bool {
			return strings.Contains(below, k.key)
		}); i >= 0 {
			field = fieldKeys[i].field
		}
		if d.part.Pool != configfile.Whole { // The request for a pool has no field for exclusions.
			p.Text = strings.Replace(p.Text, config.AddToExclude, "leave it out of the pool", 1)
		}
		bad.FieldViolations = append(bad.FieldViolations, &errdetails.BadRequest_FieldViolation{
			Field: field, Description: p.Text,
		})
		texts = append(texts, fmt.Sprintf("%s: %s", cmp.Or(p.Path, field), p.Text))
	}
	return &api.CallError{
		Code: codes.InvalidArgument, Text: strings.Join(texts, "; "), Details: []protoadapt.MessageV1{bad},
	}
}

// setLeaseTime writes the lease time of the subnet, or removes it if value is empty. With single, the time is
// the maximum too. A subnet that has the form lease: 1h keeps that form.
func (d *subnetDraft) setLeaseTime(ctx context.Context, value string, single bool) error {
	others := d.part.Values(d.source, "lease")
	delete(others, "default")
	delete(others, "max")
	wasSingle := d.subnet != nil && d.subnet.Lease.Single
	if wasSingle || single && len(others) == 0 {
		return d.set("this subnet", "lease", value)
	}
	if err := d.set("this subnet", "lease.default", value); err != nil || !single {
		return err
	}
	if err := configs.ReserveText(ctx, d.source, 1); err != nil {
		return err
	}
	withoutMax := d.source
	if err := d.set("this subnet", "lease.max", value); err != nil {
		return err
	}
	// Unlike a single time, the key max conflicts with the longer default of an inner level.
	if c, _ := configfile.Decode("", []byte(d.source)); c == nil {
		d.source = withoutMax
	}
	return nil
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
	above, levels := conf.Above(d.prefix, d.now.Level())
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
