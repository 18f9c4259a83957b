package subnets

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage/config"
	"port67/storage/configfile"
)

// editPool adds, changes or deletes a pool.
func (d *subnetDraft) editPool(req *adminv1.DraftPoolRequest) (err error) {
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
			return api.ErrField("range", "%v", err)
		}
		values["range"] = quoted(updated.String())
	}
	if d.subnet == nil {
		return api.ErrNotFound("subnet", d.prefix.String(), "not configured")
	}
	if adds {
		d.at.Pool, fields = len(d.subnet.Pools), []string{"name", "note", "length"}
		err = d.add("the list of pools", values["range"])
	} else {
		err = d.choosePool(req.GetPool())
	}
	switch {
	case err != nil:
	case req.GetDelete():
		err = d.edit("the list of pools", d.at.Remove)
	case !adds && req.GetUpdateMask() == nil && values["name"]+values["note"]+values["length"] != "":
		err = api.ErrField("update_mask", "missing: it must name the fields to change")
	default:
		err = d.changePool(values, fields)
	}
	return err
}

// choosePool narrows the draft to the pool with the given range.
func (d *subnetDraft) choosePool(text string) error {
	if text == "" {
		return api.ErrField("pool", "missing: give the range of a pool")
	}
	wanted, err := parseRange(text)
	d.at.Pool = slices.IndexFunc(d.subnet.Pools, func(p config.Pool) bool { return p.Range == wanted })
	if err != nil || d.at.Pool < 0 {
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

// changePools gives each pool the range of the request that overlaps it, and then deletes and adds pools.
func (d *subnetDraft) changePools(ranges, deleted, added []string) error {
	defer func() { d.at.Pool = configfile.Whole }()
	named := map[int]bool{}
	for _, text := range ranges {
		r, err := d.findPool("pools", text, named, config.AddrRange.Overlaps)
		if err != nil {
			return err
		}
		if err := d.set("this pool", "range", quoted(r.String())); err != nil {
			return err
		}
	}
	var indexes []int
	equal := func(a, b config.AddrRange) bool { return a == b }
	for _, text := range deleted {
		if _, err := d.findPool("delete_pools", text, named, equal); err != nil {
			return err
		}
		indexes = append(indexes, d.at.Pool)
	}
	slices.Sort(indexes)
	for _, d.at.Pool = range slices.Backward(indexes) {
		if err := d.edit("the list of pools", d.at.Remove); err != nil {
			return err
		}
	}
	return d.addPools("add_pools", added)
}

// findPool narrows the draft to the one pool that matches a range in a field of the request. named has the
// pools that the request has named so far.
func (d *subnetDraft) findPool(field, text string, named map[int]bool,
	matches func(a, b config.AddrRange) bool,
) (config.AddrRange, error) {
	r, err := parseRange(textfile.Trim(text))
	if err != nil {
		return r, api.ErrField(field, "%v", err)
	}
	var all, found []string
	for i := range d.subnet.Pools {
		own := d.subnet.Pools[i].Range
		all = append(all, own.String())
		if matches(own, r) {
			found = append(found, own.String())
			d.at.Pool = i
		}
	}
	switch {
	case len(found) == 0:
		return r, api.ErrField(field, "%v matches no pool of %v, which has %s: name one of its pools, or use "+
			"add_pools", r, d.prefix, cmp.Or(strings.Join(all, ", "), "none"))
	case len(found) > 1:
		return r, api.ErrField(field, "%v overlaps the pools %s: remove all but one with delete_pools first", r,
			strings.Join(found, " and "))
	case named[d.at.Pool]:
		return r, api.ErrField(field, "the pool %s is named twice: to split it, use add_pools for the second half",
			found[0])
	}
	named[d.at.Pool] = true
	return r, nil
}

// addPools appends pools that have only a range.
func (d *subnetDraft) addPools(field string, ranges []string) error {
	for _, text := range ranges {
		r, err := parseRange(textfile.Trim(text))
		if err != nil {
			return api.ErrField(field, "%v", err)
		}
		if err := d.edit("the list of pools", func(source string) (string, bool) {
			return configfile.Element{Subnet: d.at.Subnet}.Add(source, quoted(r.String()))
		}); err != nil {
			return err
		}
	}
	return nil
}
