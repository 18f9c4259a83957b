package subnets

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/option"
)

// overridesOf lists the values that only the clients of a pool or a class get in sub. It omits a value for a
// class if an inner level replaces that value for all clients of the subnet.
func overridesOf(c *config.Compiled, sub *config.CompiledSubnet) (out []*adminv1.SettingValue) {
	r := levelReader{definitions: c.Config.Definitions(), prefix: sub.Prefix}
	for _, l := range c.Levels(sub, nil, nil, nil) {
		for _, common := range r.common(l) {
			out = slices.DeleteFunc(out, func(v *adminv1.SettingValue) bool { return v.GetKey() == common.GetKey() })
		}
		out = append(out, r.byClass(l)...)
	}
	var inner []config.Level
	for i := range sub.Subnet.Pools {
		p := &sub.Subnet.Pools[i]
		inner = append(inner, config.Level{Name: "pool " + p.Range.String(), Settings: &p.Settings})
	}
	for i := range c.Config.Classes {
		if class := &c.Config.Classes[i]; c.IsClassOn(sub.Link, class.Name) {
			inner = append(inner, config.Level{Name: "class " + class.Name, Settings: &class.Settings})
		}
	}
	for _, l := range inner {
		out = append(out, r.common(l)...)
		out = append(out, r.byClass(l)...)
	}
	return out
}

// levelReader reads the values of levels that apply to the IP version of prefix.
type levelReader struct {
	definitions *option.Definitions
	prefix      netip.Prefix
}

// common returns the values that l sets for all its clients.
func (r levelReader) common(l config.Level) (out []*adminv1.SettingValue) {
	for _, s := range config.Inherited(r.prefix) {
		if s.Write != nil && s.Said(l.Settings) {
			out = append(out, &adminv1.SettingValue{Key: s.Name, Value: s.Write(l.Settings), Source: l.Name})
		}
	}
	return append(out, r.options(l, false)...)
}

// byClass returns the values that l sets for some classes, and its templates.
func (r levelReader) byClass(l config.Level) (out []*adminv1.SettingValue) {
	for i := range l.Settings.ByClass {
		b := &l.Settings.ByClass[i]
		inner := config.Level{Name: describeSource(l, b.Classes), Settings: &b.Settings}
		out = append(out, r.common(inner)...)
	}
	return append(out, r.options(l, true)...)
}

// options returns the options of l that depend on the client if varying is set, and otherwise the others.
func (r levelReader) options(l config.Level, varying bool) (out []*adminv1.SettingValue) {
	values := l.Settings.OptionValues(r.definitions)
	if r.prefix.Addr().Is6() {
		values = l.Settings.OptionValues6()
	}
	for _, o := range values {
		if varying != (len(o.Classes) > 0 || o.Template) {
			continue
		}
		out = append(out, &adminv1.SettingValue{
			Key:    cmp.Or(o.Name, fmt.Sprint("option ", o.Code)),
			Value:  option.Format(o.Value()),
			Source: describeSource(l, o.Classes),
		})
	}
	return out
}

// describeSource names the part of l that applies to classes, which may be empty.
func describeSource(l config.Level, classes []string) string {
	if len(classes) == 0 {
		return l.Name
	}
	return l.Name + ", for " + strings.Join(classes, ", ")
}
