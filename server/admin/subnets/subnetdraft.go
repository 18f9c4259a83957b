package subnets

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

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

// subnetDraft is the excerpt of a subnet, while the subnet or one of its pools is changed in it.
type subnetDraft struct {
	source string // the excerpt with the changes so far; empty if the subnet is not configured, or is deleted
	prefix netip.Prefix
	subnet *config.Subnet // before the changes; nil if the subnet is neither configured nor a copy
	part   string
	index  int // of the subnet in the text of its part; -1 for a new subnet

	at      configfile.Element
	pools   string            // the name of the request field that contains pools
	options map[string]string // the request field options
	known   configs.Settable
}

// edit replaces the text with the result of a method of configfile.Element. what names the element in errors.
func (d *subnetDraft) edit(what string, f func(source string) (string, bool)) error {
	source, ok := f(d.source)
	if !ok {
		return errByHand(what)
	}
	d.source = source
	return nil
}

func (d *subnetDraft) set(what, key, value string) error {
	return d.edit(what, func(source string) (string, bool) { return d.at.Set(source, key, value) })
}

func (d *subnetDraft) add(what, yaml string) error {
	return d.edit(what, func(source string) (string, bool) { return d.at.Add(source, yaml) })
}

// editSubnet adds, changes or deletes the subnet of d.
func (b *batch) editSubnet(d *subnetDraft, req *adminv1.DraftSubnetRequest) error {
	d.pools, d.options = "pools", req.GetOptions()
	switch adds := req.GetUpdateMask() == nil && !req.GetDelete(); {
	case d.prefix.Addr().Is6() && len(req.GetRouters()) > 0:
		return api.ErrField("routers", "IPv6 clients learn their routers from router advertisements: leave it out")
	case len(req.GetRouters()) > 0 && req.GetOptions()["routers"] != "":
		return api.ErrField("routers", "also given among the options: give the routers once")
	case req.GetUpdateMask() == nil && len(req.GetAddPools())+len(req.GetDeletePools()) > 0:
		return api.ErrField("update_mask", "missing: add_pools and delete_pools change an existing subnet")
	case adds && d.subnet != nil:
		return api.ErrField("prefix", "%s already exists: change that subnet instead", d.prefix)
	case adds:
		return b.addSubnet(d, req)
	case d.subnet == nil:
		return api.ErrNotFound("subnet", d.prefix.String(), "not configured")
	case req.GetLike() != "":
		return api.ErrField("like", "only a new subnet can copy another one")
	case req.GetPart() != "" && config.PartNamed(req.GetPart()) != d.part:
		return api.ErrField("part", "%s belongs to part %s: to move it, apply both texts together", d.prefix,
			config.NameOfPart(d.part))
	case req.GetDelete():
		return d.deleteSubnet(b.next.Config)
	}
	fields := req.GetUpdateMask().GetPaths()
	var ranges []string
	if slices.Contains(fields, "pools") {
		ranges = req.GetPools()
		if len(ranges) == 0 {
			return api.ErrField("pools", "missing: give the new range of a pool")
		}
	}
	if err := d.changePools(ranges, req.GetDeletePools(), req.GetAddPools()); err != nil {
		return err
	}
	return d.changeSubnet(req, fields)
}

// addSubnet writes a new subnet.
func (b *batch) addSubnet(d *subnetDraft, req *adminv1.DraftSubnetRequest) (err error) {
	if d.part, err = b.now.ParsePart("part", req.GetPart()); err != nil {
		return err
	}
	fields := []string{"name", "note"}
	for field, given := range map[string]bool{
		"relays":      len(req.GetRelays()) > 0,
		"lease_time":  req.GetLeaseTime() != "",
		"exclude":     len(req.GetExclude()) > 0,
		"routers":     len(req.GetRouters()) > 0 && req.GetLike() != "",
		"dns_servers": len(req.GetDnsServers()) > 0 && req.GetLike() != "",
	} {
		if given {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	if req.GetLike() == "" {
		d.source = configfile.NewExcerpt(newSubnet(d.prefix, req))
	} else if err := b.copyModel(d, req); err != nil {
		return err
	}
	return d.changeSubnet(req, fields)
}

// newSubnet returns a subnet with one line for each pool and option.
func newSubnet(prefix netip.Prefix, req *adminv1.DraftSubnetRequest) string {
	yaml := "prefix: " + prefix.String()
	if len(req.GetPools()) > 0 {
		yaml += "\npools:"
	}
	for _, pool := range req.GetPools() {
		yaml += "\n  - " + cmp.Or(configfile.Quoted(pool), `""`)
	}
	group, servers := optionKeys(prefix)
	if len(req.GetRouters())+len(req.GetDnsServers()) > 0 {
		yaml += "\n" + group + ":"
	}
	if len(req.GetRouters()) > 0 {
		yaml += "\n  routers: " + configfile.List(req.GetRouters())
	}
	if len(req.GetDnsServers()) > 0 {
		yaml += "\n  " + servers + ": " + configfile.List(req.GetDnsServers())
	}
	return yaml
}

// copyModel writes a new subnet that is like another one.
func (b *batch) copyModel(d *subnetDraft, req *adminv1.DraftSubnetRequest) error {
	like, err := api.ParsePrefix("like", req.GetLike())
	if err != nil {
		return err
	}
	i, found := b.indexes[like]
	if !found {
		return api.ErrNotFound("subnet", like.String(), "not configured")
	}
	if like.Bits() != d.prefix.Bits() || like.Addr().Is6() != d.prefix.Addr().Is6() {
		return api.ErrField("like", "%s has another size than %s: use a model with the same prefix length", like,
			d.prefix)
	}
	d.subnet = new(b.next.Config.Subnets[i].Like(d.prefix))
	if req.GetPart() == "" {
		d.part = d.subnet.Part
	}
	if len(req.GetPools()) > 0 {
		d.subnet.Pools = nil
	}
	b.models[d.prefix] = like
	d.source = configfile.NewExcerpt(configfile.EncodeSubnet(b.next.Config, d.subnet))
	return d.addPools("pools", req.GetPools())
}

func (d *subnetDraft) deleteSubnet(c *config.Config) error {
	for i := range c.SharedNetworks {
		if n := &c.SharedNetworks[i]; slices.Contains(n.Subnets, d.prefix) {
			return api.ErrState("STATE", d.prefix.String(), fmt.Sprintf("subnet %s is in the shared network %s: "+
				"first remove it from shared-networks in the configuration text", d.prefix, n.Name))
		}
	}
	d.source = ""
	return nil
}

// changeSubnet writes the given fields and the options of the request into the text of the subnet.
func (d *subnetDraft) changeSubnet(req *adminv1.DraftSubnetRequest, fields []string) (err error) {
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
			err = d.setLeaseTime(textfile.Trim(req.GetLeaseTime()), req.GetSingleLeaseTime())
		case "routers":
			options["routers"] = configfile.List(req.GetRouters())
		case "dns_servers":
			options[servers] = configfile.List(req.GetDnsServers())
		case "options", "pools":
		default:
			err = api.ErrField("update_mask", "%q cannot be changed here: use one of name, note, relays, "+
				"exclude, lease_time, routers, dns_servers, options, pools", field)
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
		return d.at.SetList(source, "exclude", was, wanted)
	})
}

// quoted formats a field of a request as a YAML value.
func quoted(field string) string { return configfile.Quoted(textfile.Trim(field)) }

// setLeaseTime writes the lease time of the subnet, or removes it if text is empty. With single, the time is
// the maximum too. A subnet that has the form lease: 1h keeps that form.
func (d *subnetDraft) setLeaseTime(text string, single bool) error {
	value := configfile.Quoted(text)
	others := d.at.Values(d.source, "lease")
	delete(others, "default")
	delete(others, "max")
	wasSingle := d.subnet != nil && d.subnet.Lease.Single
	if wasSingle || single && len(others) == 0 {
		return d.set("this subnet", "lease", value)
	}
	if err := d.set("this subnet", "lease.default", value); err != nil || !single {
		return err
	}
	// Unlike a single time, the key max conflicts with the longer default of an inner level.
	if t, err := config.ParseSeconds(text); err == nil && d.subnet.HasLongerDefault(t) {
		return nil
	}
	return d.set("this subnet", "lease.max", value)
}
