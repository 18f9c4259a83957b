package config

import (
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// The limits of a Config below feature level 3. Members at those levels refuse more.
const (
	classesMaxLevel2 = 1024
	namedMaxLevel2   = 4096
)

// Level returns the feature level that a member needs to read c (design/configuration.md#stored-form), and a
// description of the feature that needs it. It returns 1 and "" if every release can read c.
func (c *Config) Level() (level uint32, why string) {
	n := requirement{level: feature.First}
	for _, v := range laterValues {
		if v.level > n.level && v.usedBy(c) {
			n = requirement{v.level, v.why}
		}
	}
	for i := range settings {
		if since := settings[i].Since; since > n.level && c.anywhere(settings[i].Said) {
			n = requirement{since, settings[i].Name}
		}
	}
	raiseFor(&n, topKeys, "the cluster", []Config{*c})
	raiseFor(&n, classKeys, "a class", c.Classes)
	raiseFor(&n, networkKeys, "a shared network", c.SharedNetworks)
	raiseFor(&n, subnetKeys, "a subnet", c.Subnets)
	raiseFor(&n, receiverKeys, "an event receiver", c.Receivers)
	raiseFor(&n, sourceKeys, "a reservation source", c.Sources)
	raiseFor(&n, zoneKeys, "a zone", c.Zones)
	raiseFor(&n, relayKeys, "a relay agent", c.Relays)
	raiseFor(&n, reservationKeys, "a reservation", c.Reservations)
	for i := range c.Subnets {
		raiseFor(&n, poolKeys, "a pool", c.Subnets[i].Pools)
		raiseFor(&n, reservationKeys, "a reservation", c.Subnets[i].Reservations)
	}
	return n.level, n.why
}

// Level returns the feature level that a member needs to read the keys of r. Of its settings, only
// client-fqdn in always-send6 and the options of feature.SiteOptions count, because a member that reads the
// settings of records reads all others.
func (r *Reservation) Level() uint32 {
	level := uint32(feature.First)
	if r.sendsName6() {
		level = feature.SentNames
	}
	if r.HasGUID() {
		level = feature.GUIDs
	}
	for s := range r.Settings.all {
		if s.hasSiteOption() {
			level = feature.SiteOptions
		}
	}
	for _, k := range reservationKeys {
		if k.Since > level && k.Said(r) {
			level = k.Since
		}
	}
	return level
}

// requirement is a required feature level and the feature that requires it.
type requirement struct {
	level uint32
	why   string
}

// raiseFor raises n to the level that the keys set in list require.
func raiseFor[H any](n *requirement, keys []Entry[H], what string, list []H) {
	for i := range keys {
		k := &keys[i]
		for j := range list {
			if k.Since <= n.level || !k.Said(&list[j]) {
				continue
			}
			*n = requirement{k.Since, k.Name + " of " + what}
			if k.names {
				n.why = what + " by " + k.Name
			}
		}
	}
}

// laterValues lists the values that members below a feature level refuse although they know the key.
var laterValues = []struct {
	level  uint32
	why    string
	usedBy func(*Config) bool
}{
	{feature.IPv6, "an IPv6 subnet", (*Config).HasIPv6},
	{feature.Parts, partKeyName, (*Config).namesPart},
	{feature.LargeConfigs, "more than 1024 classes", func(c *Config) bool {
		return len(c.Classes) > classesMaxLevel2 || len(c.guards()) > namedMaxLevel2
	}},
	{feature.OptionValues, "t1 or t2 as a duration", func(c *Config) bool {
		return c.anywhere(func(s *Settings) bool { return s.T1After != nil || s.T2After != nil })
	}},
	{feature.OptionValues, "a sub-option 0", func(c *Config) bool {
		return slices.ContainsFunc(c.OptionSpaces, func(s OptionSpace) bool {
			return slices.ContainsFunc(s.Options, func(o OptionDefinition) bool { return o.Code == 0 })
		})
	}},
	{feature.OptionValues, "mobile-ip-home-agent without an address", func(c *Config) bool {
		return c.anywhere(func(s *Settings) bool {
			return slices.ContainsFunc(s.Options, Option.none) ||
				slices.ContainsFunc(s.Guarded, func(o GuardedOption) bool { return o.none() })
		})
	}},
	{feature.Names, "a reservation with several host names, or with _ in one", func(c *Config) bool {
		later := func(r Reservation) bool { return len(r.Hostnames) > 0 || strings.Contains(r.Hostname, "_") }
		return slices.ContainsFunc(c.Reservations, later) ||
			slices.ContainsFunc(c.Subnets, func(s Subnet) bool { return slices.ContainsFunc(s.Reservations, later) })
	}},
	{feature.SentPreference, "preference in always-send6", func(c *Config) bool {
		return c.anywhere(func(s *Settings) bool { return slices.Contains(s.AlwaysSend6, opt6.Preference) })
	}},
	{feature.Templates, "a template as the value of an option", func(c *Config) bool {
		return c.anywhere((*Settings).hasTemplate)
	}},
	{feature.NodeAsAddress, "{{node}} as an address in an option", (*Config).hasNodeAsAddress},
	{feature.Templates, "a label as a class", (*Config).usesLabels},
	{feature.BootServer, "next-server: node", func(c *Config) bool {
		return c.anywhere(func(s *Settings) bool { return s.NextNode })
	}},
	{feature.BootFiles, "pkt.file or pkt.sname in a class", func(c *Config) bool {
		return slices.ContainsFunc(c.Classes, func(k Class) bool {
			return readsBootField(k.Test) || readsBootField(k.Template)
		})
	}},
	{feature.SingleLease, "lease: TIME in place of lease: {default: TIME, max: TIME}", func(c *Config) bool {
		return c.anywhere(func(s *Settings) bool { return s.Lease.Single })
	}},
	{feature.SentNames, "client-fqdn in always-send6", func(c *Config) bool {
		return c.anywhere((*Settings).sendsName6)
	}},
	{feature.ImportEvents, "import in the events of a receiver", func(c *Config) bool {
		return slices.ContainsFunc(c.Receivers, func(r Receiver) bool { return r.Wants(EventImport) })
	}},
	{feature.GUIDs, "a GUID as the hardware address of a reservation", func(c *Config) bool {
		later := func(r Reservation) bool { return r.HasGUID() }
		return slices.ContainsFunc(c.Reservations, later) ||
			slices.ContainsFunc(c.Subnets, func(s Subnet) bool { return slices.ContainsFunc(s.Reservations, later) })
	}},
	{feature.Parts, "a part", func(c *Config) bool { return len(c.Parts) > 0 }},
	{feature.SiteOptions, "a site's own use of a standard option code", (*Config).usesSiteOptions},
}

// readsBootField reports whether an expression reads the field file or sname.
func readsBootField(expression string) bool {
	tight := strings.Join(strings.Fields(strings.ReplaceAll(expression, ")", "")), "")
	return strings.Contains(tight, "pkt.file") || strings.Contains(tight, "pkt.sname")
}

// HasIPv6 reports whether c has an IPv6 subnet.
func (c *Config) HasIPv6() bool {
	return slices.ContainsFunc(c.Subnets, func(s Subnet) bool { return s.Prefix.Addr().Is6() })
}

// asOf makes c behave like all members of a cluster at that feature level: below level 3, the settings of a
// template take precedence over the settings of its values. Below level 4, no hardware address is read from a
// DUID. Below level 5, a client identifier has no other forms. Below level 10, lease.min prevails over a
// shorter lease.max. c must not be shared yet.
func (c *Compiled) asOf(level uint32) *Compiled {
	c.opaqueDUIDs = level < feature.HardwareInDUID
	c.exactIDs = level < feature.OtherForms
	c.exactPrefixes = level < feature.Together
	c.beforeCeilings = level < feature.Ceilings
	c.beforeSubstitutes = level < feature.Substitutes
	c.beforeGUIDs = level < feature.GUIDs
	if level < feature.ByClass {
		c.orderAsInFile()
	}
	return c
}

// order sets the order of precedence of the classes that have settings.
func (c *Compiled) order(classes []*Class) {
	c.withSettings, c.rank = classes, make(map[string]int, len(classes))
	c.layers = make([]layer, 0, len(classes))
	for i, class := range classes {
		c.layers = append(c.layers, layerOf(&class.Settings))
		c.rank[class.Name] = i
	}
}

// valuesFirst moves the values of each template before the template itself, whose settings apply to all its
// values. All other classes stay in file order.
func valuesFirst(classes []*Class) []*Class {
	values := make(map[string][]*Class) // of the templates that have settings
	for _, c := range classes {
		if c.Template != "" {
			values[c.Name] = []*Class{}
		}
	}
	of := func(c *Class) (template string, has bool) {
		template, value := TemplateOf(c.Name)
		return template, value && values[template] != nil
	}
	for _, c := range classes {
		if template, has := of(c); has {
			values[template] = append(values[template], c)
		}
	}
	out := make([]*Class, 0, len(classes))
	for _, c := range classes {
		if _, has := of(c); !has {
			out = append(append(out, values[c.Name]...), c)
		}
	}
	return out
}

// none reports whether o tells clients that there is no home agent (RFC 2132 §8.13).
func (o Option) none() bool { return o.Code == opt4.HomeAgent && len(o.Data) == 0 }
