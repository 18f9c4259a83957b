package config

import (
	"net/netip"
	"slices"
	"strings"
)

// This file turns the configuration of a whole site into the text of a part, for dhcpctl sync.

// AsPart returns the content of a part that serves its links like c, which must be valid and have a single
// text. rest has the keys of c that no part can have.
//
//   - Classes get the name of the part as a prefix, because their names are unique in the cluster.
//   - Denied classes ignore their clients instead.
//   - Global reservations move into each link on which they apply.
//   - Kea's subnet IDs are dropped, because the files of two servers often use the same IDs.
func (c *Config) AsPart(name string) (part, rest *Config) {
	c, _ = Unmarshal([]byte(storedForm(c))) // In this copy, no two elements share a list.
	c.ignoreDenied()
	c.prefixClasses(name + "-")
	unplaced := c.spreadReservations()
	part = &Config{
		Part:              name,
		Settings:          c.Settings,
		OptionDefinitions: c.OptionDefinitions,
		OptionSpaces:      c.OptionSpaces,
		Classes:           c.Classes,
		SharedNetworks:    c.SharedNetworks,
		Subnets:           c.Subnets,
	}
	part.DDNS.Transfer = nil
	for i := range part.Subnets {
		part.Subnets[i].KeaID = 0
	}
	rest = c.OutsideParts()
	rest.ReservationScope = ReservationScope{}
	rest.Reservations = unplaced
	return part, rest
}

// OutsideParts returns the main text of c without the keys that a part can have.
func (c *Config) OutsideParts() *Config {
	rest := *c.TextOf("")
	rest.Settings = Settings{DDNS: DDNS{Transfer: c.DDNS.Transfer}}
	rest.OptionDefinitions = nil
	rest.OptionSpaces = nil
	rest.Classes = nil
	rest.SharedNetworks = nil
	rest.Subnets = nil
	return &rest
}

// ignoreDenied replaces the key deny with classes that ignore their clients.
func (c *Config) ignoreDenied() {
	for _, name := range c.Deny {
		i := slices.IndexFunc(c.Classes, func(k Class) bool { return k.Name == name })
		if i < 0 {
			i = len(c.Classes)
			class := Class{Name: name}
			if _, isValue := TemplateOf(name); !isValue {
				class = Class{Name: "deny-" + name, Test: `member("` + name + `")`}
			}
			c.Classes = append(c.Classes, class)
		}
		c.Classes[i].Ignore = true
	}
	c.Deny = nil
}

// renameMembers renames the class in each call of member in an expression.
func renameMembers(expression string, renamed func(string) string) string {
	const call, quotes = "member(", `"'`
	pieces := strings.Split(expression, call)
	for i, piece := range pieces[1:] {
		before, name, _ := cutAny(piece, quotes)
		name, after, closed := cutAny(name, quotes)
		if closed && strings.TrimSpace(before) == "" {
			pieces[i+1] = piece[:len(before)+1] + renamed(name) + piece[len(piece)-len(after)-1:]
		}
	}
	return strings.Join(pieces, call)
}

// cutAny is strings.Cut for the first of some ASCII characters.
func cutAny(s, characters string) (before, after string, found bool) {
	if i := strings.IndexAny(s, characters); i >= 0 {
		return s[:i], s[i+1:], true
	}
	return s, "", false
}

// prefixClasses renames the classes that c defines, and all references to them.
func (c *Config) prefixClasses(prefix string) {
	defined := map[string]bool{}
	for i := range c.Classes {
		defined[c.Classes[i].Name] = true
	}
	renamed := func(name string) string {
		bare := strings.TrimPrefix(name, notPrefix)
		if template, _ := TemplateOf(bare); defined[template] {
			return name[:len(name)-len(bare)] + prefix + bare
		}
		return name
	}
	for i := range c.Classes {
		k := &c.Classes[i]
		k.Name = renamed(k.Name)
		k.Test = renameMembers(k.Test, renamed)
		k.Template = renameMembers(k.Template, renamed)
	}
	for _, names := range c.classLists() {
		for i, name := range names {
			names[i] = renamed(name)
		}
	}
}

// spreadReservations copies the global reservations into the links that have none for their clients, and the
// scope at the top into the subnets. It returns those that some link cannot take, because its reservations do
// not apply, or because the copy would take precedence over one of them.
func (c *Config) spreadReservations() (unplaced []Reservation) {
	compiled := compile(c)
	added := map[netip.Prefix][]Reservation{}
	fails := map[int]bool{}
	for _, link := range compiled.Links {
		if !link.countsGlobal || len(c.Reservations) == 0 {
			continue
		}
		own := link.reservedNames()
		steps := link.reservedSteps()
		for i := range c.Reservations {
			r, home := link.formOf(c.Reservations[i])
			switch names := r.Names(); {
			case len(names) == 0, slices.ContainsFunc(names, func(name string) bool { return own[name] }):
			case home.counts && !compiled.precedes(r.steps(), steps):
				added[home.Prefix] = append(added[home.Prefix], r)
			case !fails[i]:
				fails[i] = true
				unplaced = append(unplaced, c.Reservations[i])
			}
		}
	}
	for i := range c.Subnets {
		s := &c.Subnets[i]
		sub, _ := compiled.Subnet(s.Prefix)
		if !sub.counts {
			s.ReservationsInSubnet = new(false)
		}
		s.Reservations = append(slices.Clip(s.Reservations), added[s.Prefix]...)
	}
	c.Reservations = nil
	return unplaced
}

// reservedNames returns the identifiers of the reservations in the subnets of l.
func (l *Link) reservedNames() map[string]bool {
	names := map[string]bool{}
	for _, sub := range l.Subnets {
		for i := range sub.Reservations {
			for _, name := range sub.Reservations[i].Names() {
				names[name] = true
			}
		}
	}
	return names
}

// reservedSteps returns the look-ups that can find a reservation in the subnets of l.
func (l *Link) reservedSteps() (steps []step) {
	for _, sub := range l.Subnets {
		for i := range sub.Reservations {
			for _, s := range sub.Reservations[i].steps() {
				if s.by != byOtherForm && !slices.Contains(steps, s) {
					steps = append(steps, s)
				}
			}
		}
	}
	return steps
}

// precedes reports whether one of the look-ups comes before one of the others.
func (c *Compiled) precedes(steps, others []step) bool {
	order := slices.Compact(c.inOrder(slices.Concat(steps, others)))
	first := slices.IndexFunc(order, func(s step) bool { return slices.Contains(steps, s) })
	return slices.ContainsFunc(order[first+1:], func(s step) bool { return slices.Contains(others, s) })
}

// formOf returns the reservation that gives the clients of l what a global one gives them, and its subnet.
func (l *Link) formOf(r Reservation) (_ Reservation, home *CompiledSubnet) {
	home = l.Subnets[0]
	address, prefix := r.Address, r.Prefix
	r.Address = netip.Addr{}
	r.Prefix = netip.Prefix{}
	for _, sub := range l.Subnets {
		switch {
		case sub.Delegates && sub.Prefix.Contains(prefix.Addr()):
			r.Prefix = prefix
		case !sub.Delegates && sub.Prefix.Contains(address):
			r.Address = address
			home = sub
		}
	}
	r.keepFamily(familyOf(home.Prefix))
	return r, home
}

// keepFamily removes the keys of r that a subnet of that family refuses.
func (r *Reservation) keepFamily(family Family) {
	r.RARP = r.RARP && r.Address.Is4()
	if family == IPv6Only {
		r.ClientID = nil
		r.Hostnames = r.Hostnames[:min(len(r.Hostnames), len(r.Hardware))]
	}
	r.Settings = r.ofFamily(family)
}

// ofFamily returns the settings of s that apply to a family.
func (s *Settings) ofFamily(family Family) Settings {
	out := *s
	if family == IPv6Only {
		out = Settings{
			Lease: s.Lease, T1: s.T1, T2: s.T2, T1After: s.T1After, T2After: s.T2After, TimerSpread: s.TimerSpread,
			RapidCommit: s.RapidCommit, Preference: s.Preference, Unicast: s.Unicast,
			Options6: s.Options6, Guarded6: s.Guarded6, AlwaysSend6: s.AlwaysSend6, NeverSend6: s.NeverSend6,
		}
	} else {
		out.Lease.Preferred = nil
		out.Preference = nil
		out.Unicast = ""
		out.Options6, out.Guarded6, out.AlwaysSend6, out.NeverSend6 = nil, nil, nil, nil
	}
	out.ByClass = nil
	for i := range s.ByClass {
		if own := s.ByClass[i].ofFamily(family); !own.empty() {
			out.ByClass = append(out.ByClass, ClassSettings{Classes: s.ByClass[i].Classes, Settings: own})
		}
	}
	return out
}

// classLists returns each list of class names in c, except deny.
func (c *Config) classLists() (lists [][]string) {
	for s := range c.everySettings {
		for i := range s.Guarded {
			lists = append(lists, s.Guarded[i].Classes)
		}
		for i := range s.Guarded6 {
			lists = append(lists, s.Guarded6[i].Classes)
		}
		for i := range s.ByClass {
			lists = append(lists, s.ByClass[i].Classes)
		}
	}
	for i := range c.SharedNetworks {
		lists = append(lists, c.SharedNetworks[i].Classes)
	}
	for i := range c.Reservations {
		lists = append(lists, c.Reservations[i].Class)
	}
	for i := range c.Subnets {
		s := &c.Subnets[i]
		lists = append(lists, s.Classes)
		for j := range s.Pools {
			lists = append(lists, s.Pools[j].Classes)
		}
		for j := range s.Reservations {
			lists = append(lists, s.Reservations[j].Class)
		}
	}
	return lists
}
