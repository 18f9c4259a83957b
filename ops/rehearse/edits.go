package rehearse

import (
	"bytes"
	"encoding/json"
	"slices"

	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/lease"
)

// Statement is a part of a configuration whose effect no captured answer shows. Its Group has no clients.
type Statement struct {
	rehearsal.Group
	// Places names where the statement occurs. The first place is the Example.
	Places []string
}

// edits compares the rehearsed configuration with the imported one, for clients that are not in the capture.
type edits struct {
	*Move
	next *config.Compiled
	// members has the imported classes of the captured clients, and judged the changes that they show. Both are
	// nil until a change is found.
	members map[string]bool
	judged  map[edit]bool
	found   map[string]*Statement // by the name of the setting
}

// edit is the change of a value. An after of "*" stands for all values.
type edit struct{ what, before, after string }

// level holds the levels that give a client its settings. Each may be nil.
type level struct {
	sub  *config.CompiledSubnet
	pool *config.CompiledPool
	res  *config.CompiledReservation
}

// judgeEdits reports the values and classes of the import that an edit changes or removes. On a running site
// the capture has no firmware and no host that is switched off, so it cannot show these changes. A new value
// where the import has none takes nothing from a client.
func (m *Move) judgeEdits() {
	if !m.edited {
		return
	}
	x := edits{Move: m, next: m.stage.View().Config(), found: make(map[string]*Statement)}
	classes, was, is := x.comparableClasses(), m.Imported, x.next.Config
	outer := same([]any{&was.Settings, was.Classes, was.SharedNetworks, was.Parts},
		[]any{&is.Settings, is.Classes, is.SharedNetworks, is.Parts})
	for _, sub := range m.imported.Subnets() {
		to, _ := x.next.SubnetOf(sub.Prefix.Addr())
		if !outer || to == nil || !same(sub.Subnet, to.Subnet) {
			x.compareSubnet(sub, to, classes)
		}
		for i := range sub.Reservations {
			x.compareReservation(&sub.Reservations[i], []*config.CompiledSubnet{sub}, classes)
		}
	}
	for i := range was.Reservations {
		x.compareReservation(&was.Reservations[i], m.imported.Subnets(), classes)
	}
}

// same reports whether two parts of configurations are stored alike.
func same(a, b any) bool {
	x, _ := json.Marshal(a) // A configuration is stored as JSON.
	y, _ := json.Marshal(b)
	return bytes.Equal(x, y)
}

// comparableClasses returns "" and the imported classes that keep their clients and their order. It reports
// the others, unless the capture has a client of the class.
func (x *edits) comparableClasses() []string {
	index, changed, last := make(map[string]int), make(map[string]bool), 0
	is := x.next.Config
	for i := range is.Classes {
		index[is.Classes[i].Name] = i
	}
	for i := range x.Imported.Classes {
		k := &x.Imported.Classes[i]
		j, kept := index[k.Name]
		if kept && j >= last && k.Test == is.Classes[j].Test && k.Template == is.Classes[j].Template &&
			k.Ignore == is.Classes[j].Ignore &&
			slices.Contains(x.Imported.Deny, k.Name) == slices.Contains(is.Deny, k.Name) {
			last = j
			continue
		}
		if changed[k.Name] = !kept; !x.learn().members[k.Name] {
			x.add("class "+k.Name, rehearsal.Difference{What: "class", Before: "the imported definition",
				After: "another definition or order"}, rehearsal.Cause{Class: k.Name})
		}
	}
	all := append([]string{""}, x.imported.Named...)
	return slices.DeleteFunc(all, func(k string) bool { return changed[k] })
}

// learn fills in members and judged. A change is judged if it is already reported, or if it corrects a value
// that the import got wrong.
func (x *edits) learn() *edits {
	if x.members != nil {
		return x
	}
	x.members, x.judged = make(map[string]bool), make(map[edit]bool)
	for _, c := range x.order {
		for _, t := range c.tenures {
			start := x.startsOf(t)[0]
			trial := x.reference.Try(&start)
			for _, name := range trial.Classes {
				x.members[name] = true
			}
			for _, d := range rehearsal.Compare(&t.before, &trial.Answer, x.definitions) {
				x.judged[edit{d.What, d.After, d.Before}] = true
			}
		}
	}
	groups, _ := x.result.Groups()
	for _, g := range groups {
		x.judged[edit{g.What, g.Before, "*"}] = true
		if sub, ok := x.imported.SubnetOf(g.Subnet.Addr()); ok &&
			(g.What == rehearsal.WhatAddress || g.What == rehearsal.WhatAnswer) {
			x.judged[edit{"pool", sub.Link.Name, "*"}] = true
		}
	}
	return x
}

// compareSubnet compares the settings and the pools of a subnet. to may be nil.
func (x *edits) compareSubnet(sub, to *config.CompiledSubnet, classes []string) {
	place := "subnet " + sub.Prefix.String()
	for _, class := range classes {
		for _, kind := range []string{config.Unknown, config.Known} {
			in := []string{kind, class}
			if hasPool(sub, in) && !hasPool(to, in) && !x.learn().judged[edit{"pool", sub.Link.Name, "*"}] {
				x.add(within(place, class), rehearsal.Difference{What: "pool", Before: "a pool"},
					rehearsal.Cause{Subnet: sub.Prefix, Class: class})
			}
		}
	}
	if to == nil {
		return
	}
	x.compare(place, level{sub: sub}, level{sub: to}, classes)
	for _, pool := range sub.Pools {
		if len(pool.Ranges) > 0 {
			if other, ok := to.PoolOf(pool.Ranges[0].First); ok {
				x.compare(place, level{sub: sub, pool: pool}, level{sub: to, pool: other}, classes)
			}
		}
	}
}

// hasPool reports whether the link of sub has a pool for a client in some classes. sub may be nil.
func hasPool(sub *config.CompiledSubnet, classes []string) bool {
	return sub != nil && slices.ContainsFunc(sub.Link.Subnets, func(s *config.CompiledSubnet) bool {
		return s.Open(classes) &&
			slices.ContainsFunc(s.Pools, func(p *config.CompiledPool) bool { return p.Open(classes) })
	})
}

// compareReservation compares the settings of an imported reservation that applies in one of some subnets.
func (x *edits) compareReservation(r *config.Reservation, in []*config.CompiledSubnet, classes []string) {
	who, a := clientFor(r, rehearsal.Lease{Addr: r.Address}), r.Address
	if !a.IsValid() && len(in) > 0 {
		a = in[0].Prefix.Addr()
	}
	find := func(c *config.Compiled) (l level) {
		if l.sub, _ = c.SubnetOf(a); l.sub != nil && r.Address.IsValid() {
			l.res, _ = l.sub.ReservationAt(a)
		} else if l.sub != nil {
			shown := c.IdentityOf(who.Key, lease.HardwareKey(1, who.Hardware), "", nil)
			l.res, _ = l.sub.Link.ReservationFor(&shown)
		}
		return l
	}
	was, is := find(x.imported), find(x.next)
	if was.res != nil && is.sub != nil && (is.res == nil || !same(was.res.Reservation, is.res.Reservation)) {
		name := who.Key.String()
		if r.Address.IsValid() {
			name = a.String()
		}
		x.compare("reservation "+name, was, is, classes)
	}
}

// compare reports the values that a client of each class loses.
func (x *edits) compare(place string, was, is level, classes []string) {
	in := []string{config.Unknown, ""}
	if was.res != nil {
		in[0] = config.Known
	}
	answer := func(c *config.Compiled, l level) *rehearsal.Answer {
		a := rehearsal.Configured(c, l.sub, l.pool, l.res, in)
		a.LeaseTime = 0 // Only the capture shows which lease time the old server gives.
		return &a
	}
	here := make(map[edit]bool) // Most classes only inherit a change.
	for _, in[1] = range classes {
		if was.pool != nil && !was.pool.Open(in) {
			continue
		}
		for _, d := range rehearsal.Compare(answer(x.imported, was), answer(x.next, is), x.definitions) {
			e := edit{d.What, d.Before, d.After}
			if d.Before != "" && !here[e] && !x.learn().judged[e] && !x.judged[edit{d.What, d.Before, "*"}] {
				here[e] = true
				x.add(within(place, in[1]), d, rehearsal.Cause{Subnet: was.sub.Prefix, Class: in[1]})
			}
		}
	}
}

func within(place, class string) string {
	if class == "" {
		return place
	}
	return "class " + class + " in " + place
}

// add adds a place to the Statement of a setting.
func (x *edits) add(place string, d rehearsal.Difference, c rehearsal.Cause) {
	s := x.found[d.What]
	if s == nil {
		c.Keyword = rehearsal.CauseEdited
		c.Why = "The edit changes the " + d.What + " of the import, and no captured answer shows the effect."
		c.Remedy = "Undo the change if it is not intended, or add a capture in which such a client starts."
		s = &Statement{Group: rehearsal.Group{Difference: d, Cause: c, Example: place}}
		x.found[d.What], x.result.Statements = s, append(x.result.Statements, s)
	}
	if n := len(s.Places); n == 0 || s.Places[n-1] != place {
		s.Places = append(s.Places, place)
	}
}
