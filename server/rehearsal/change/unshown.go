package change

import (
	"hash/crc64"
	"reflect"
	"slices"
	"strings"

	"port67/server/rehearsal"
	"port67/storage/config"
	"port67/storage/config/blocklist"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// Value is a configured value that the change replaces or removes.
type Value struct {
	// Class is the class that gets the value, or empty. What and Before are as in rehearsal.Difference. Before
	// is empty for an address.
	Class, What, Before string
	// retested is set if the value stays, but its class is renamed or gets another test.
	retested bool
}

// String describes the value, as in "boot-file-name snp.efi for class pxe".
func (v Value) String() string {
	text := strings.TrimSpace(v.What + " " + v.Before)
	if v.Class != "" {
		text += " for class " + v.Class
	}
	return text
}

// boots reports whether a setting says what to boot. Only firmware requests it, which is rarely heard.
func boots(what string) bool {
	return slices.Contains([]string{
		rehearsal.WhatBootFile, rehearsal.WhatNextServer, rehearsal.WhatServerName, "bootfile-url",
		"bootfile-param",
	}, what)
}

// spot has the levels from which a client gets its settings. Each may be nil.
type spot struct {
	sub  *config.CompiledSubnet
	pool *config.CompiledPool
	res  *config.CompiledReservation
}

// configured returns what a configuration has for a client of some classes at the spot.
func (s spot) configured(on *rehearsal.Stage, classes []string) rehearsal.Answer {
	conf, ipv6 := on.View().Config(), s.sub != nil && s.sub.Prefix.Addr().Is6()
	switch {
	case s.res != nil:
		classes = append(slices.Clip(classes), config.Known)
	case !slices.Contains(classes, config.Known):
		classes = append(slices.Clip(classes), config.Unknown)
	}
	if conf.Denies(classes) || s.sub != nil && s.res == nil &&
		!s.sub.Link.HasPoolFor(classes, false) && !s.sub.Link.HasPoolFor(classes, true) {
		return rehearsal.Answer{IPv6: ipv6}
	}
	return rehearsal.Configured(conf, s.sub, s.pool, s.res, classes)
}

// differences returns the configured values that a client of some classes loses on its way from one spot to
// the other.
func (r *run) differences(from, to spot, classes []string) []Value {
	return r.lost(from.configured(r.old, classes), to.configured(r.next, classes))
}

// lost returns the values of before that after replaces or lacks.
func (r *run) lost(before, after rehearsal.Answer) (lost []Value) {
	switch {
	case !before.HasAddress():
		return nil
	case !after.HasAddress():
		return []Value{{What: rehearsal.WhatAddress}}
	}
	for _, d := range r.comparer.Compare(&before, &after) {
		if d.Before != "" {
			lost = append(lost, Value{What: d.What, Before: d.Before})
		}
	}
	return lost
}

// classChanges describes how the classes differ between the configurations.
type classChanges struct {
	edited          []string // the classes whose definition differs, and newly denied classes
	added, retested map[string]bool
}

func (r *run) classChanges() *classChanges {
	c := &classChanges{added: map[string]bool{}, retested: map[string]bool{}}
	old, next := r.old.View().Config().Config, map[string]*config.Class{}
	for i := range r.Config.Classes {
		next[r.Config.Classes[i].Name], c.added[r.Config.Classes[i].Name] = &r.Config.Classes[i], true
	}
	for i := range old.Classes {
		was := &old.Classes[i]
		is := next[was.Name]
		delete(c.added, was.Name)
		template, value := config.TemplateOf(was.Name)
		if value && c.retested[template] || !value && (is == nil || is.Test != was.Test ||
			is.Template != was.Template || c.refersToRetested(was.Test)) {
			c.retested[was.Name] = true
		}
		onlyBlocks := blocklist.Is(was) && (is == nil || blocklist.Is(is)) // It concerns no other client.
		if !onlyBlocks && (c.retested[was.Name] || !reflect.DeepEqual(was, is)) {
			c.edited = append(c.edited, was.Name)
		}
	}
	for i := range r.Config.Classes {
		if c.added[r.Config.Classes[i].Name] && !blocklist.Is(&r.Config.Classes[i]) {
			c.edited = append(c.edited, r.Config.Classes[i].Name)
		}
	}
	if !slices.Equal(old.Deny, r.Config.Deny) {
		c.edited = append(c.edited, r.Config.Deny...)
	}
	return c
}

func (c *classChanges) refersToRetested(test string) bool {
	return strings.Contains(test, "member") && slices.ContainsFunc(
		strings.FieldsFunc(test, func(r rune) bool { return r == '"' || r == '\'' }),
		func(name string) bool { return c.retested[name] })
}

// rules holds everything at a spot that decides about its settings and its admission.
type rules struct {
	settings []*config.Settings
	guards   [][]string
}

func (s spot) rules(conf *config.Compiled) (out rules) {
	if s.res != nil {
		out.settings = append(out.settings, &s.res.Settings)
	}
	if s.res != nil || s.sub == nil {
		return out
	}
	for _, level := range conf.Levels(s.sub, s.pool, nil, nil) {
		out.settings = append(out.settings, level.Settings)
	}
	for _, n := range conf.Config.SharedNetworks {
		if slices.Contains(n.Subnets, s.sub.Prefix) {
			out.guards = append(out.guards, n.Classes)
		}
	}
	out.guards = append(out.guards, s.sub.Classes)
	for _, p := range s.sub.Pools {
		out.guards = append(out.guards, p.Classes)
	}
	return out
}

// classes returns the classes that the rules name.
func (u rules) classes() []string {
	names := slices.Concat(u.guards...)
	for _, s := range u.settings {
		for i := range s.Guarded {
			names = append(names, s.Guarded[i].Classes...)
		}
		for i := range s.Guarded6 {
			names = append(names, s.Guarded6[i].Classes...)
		}
		for i := range s.ByClass {
			names = append(names, s.ByClass[i].Classes...)
			names = append(names, rules{settings: []*config.Settings{&s.ByClass[i].Settings}}.classes()...)
		}
	}
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], "not-")
	}
	return names
}

// findValues finds the boot settings and the values of classes that the change replaces or removes. It
// compares the configurations, because the clients that get these values may never have been heard.
func (r *run) findValues() {
	if r.old == nil || r.Devices != nil { // A block has no values.
		return
	}
	old, next, changes := r.old.View().Config(), r.next.View().Config(), r.classChanges()
	r.byClass, r.listed, r.shown = map[*config.Link]bool{}, map[Value]bool{}, map[answerKey]bool{}
	for _, sub := range old.Subnets() {
		to, stays := next.SubnetOf(sub.Prefix.Addr())
		if !stays || r.untouched[sub.Link] {
			continue
		}
		r.findAt(spot{sub: sub}, spot{sub: to}, changes)
		for _, pool := range sub.Pools {
			var is *config.CompiledPool // the first pool that overlaps
			for _, p := range to.Pools {
				if is == nil && (p.Range.Contains(pool.Range.First) || pool.Range.Contains(p.Range.First)) {
					is = p
				}
			}
			if pool.Effective != sub.Effective || is != nil && is.Effective != to.Effective {
				r.findAt(spot{sub, pool, nil}, spot{to, is, nil}, changes)
			}
		}
	}
	for h := range r.hosts {
		d := &h.senders()[0]
		sub, was := h.in(old, d)
		// The loss of a reserved address shows in every message.
		if to, is := h.in(next, d); was != nil && (is != nil || !h.Address.IsValid()) {
			r.findAt(spot{sub, nil, was}, spot{to, nil, is}, changes)
		}
	}
}

// findAt is findValues for one spot.
func (r *run) findAt(from, to spot, changes *classChanges) {
	was, is := from.rules(r.old.View().Config()), to.rules(r.next.View().Config())
	names, same := slices.Concat(was.classes(), is.classes()), reflect.DeepEqual(was, is)
	names = slices.DeleteFunc(names, func(name string) bool {
		template, _ := config.TemplateOf(name)
		return same && !changes.retested[template]
	})
	if from.res == nil {
		names = append(names, changes.edited...)
	}
	if same && len(names) == 0 {
		return
	}
	slices.Sort(names)
	general := r.differences(from, to, nil)
	for _, v := range general {
		if boots(v.What) {
			r.list(v)
		}
	}
	for _, name := range slices.Compact(names) {
		template, _ := config.TemplateOf(name)
		if !r.goesOn() {
			return
		}
		if changes.retested[template] && from.res == nil { // The class may also gain clients.
			r.byClass[from.sub.Link] = true
		}
		for _, v := range r.lostBy(name, from, to, changes.retested[template]) {
			if slices.Contains(general, v) {
				continue
			}
			if from.res == nil {
				r.byClass[from.sub.Link] = true
			}
			// A new class is meant to get other values, and the known clients show who is in it.
			if v.Class = name; !changes.added[template] || boots(v.What) || v.What == rehearsal.WhatAddress {
				r.list(v)
			}
		}
	}
}

// lostBy returns the values that the clients of a class lose or, if the class is retested, may lose.
func (r *run) lostBy(class string, from, to spot, retested bool) []Value {
	classes := []string{class}
	if retested {
		lost := r.lost(from.configured(r.old, classes), from.configured(r.old, nil))
		for i := range lost {
			lost[i].retested = true
		}
		return lost
	}
	lost := r.differences(from, to, classes)
	if class == config.IPXE { // iPXE is also in the class of its architecture, so their order matters.
		for _, other := range []string{config.PXE, config.PXEBIOS, config.PXEUEFIX64, config.PXEUEFIARM64} {
			alone := r.differences(from, to, []string{other})
			lost = append(lost, slices.DeleteFunc(r.differences(from, to, []string{class, other}),
				func(v Value) bool { return slices.Contains(alone, v) })...)
		}
	}
	return lost
}

// list adds a value to those that no message has shown yet.
func (r *run) list(v Value) {
	if !r.listed[v] {
		r.listed[v], r.result.Unshown = true, append(r.result.Unshown, v)
	}
}

// show removes the values that the current answers show from Result.Unshown. found are their differences.
func (r *run) show(found []rehearsal.Difference) {
	if len(r.result.Unshown) == 0 {
		return
	}
	k := r.answerKey(found)
	if r.shown[k] { // Determining the classes is slow, and clients with equal answers show the same.
		return
	}
	r.shown[k] = true
	classes := slices.Concat(r.old.Classes(&r.m), r.next.Classes(&r.m))
	settings := r.before.Settings(r.comparer.Definitions)
	r.result.Unshown = slices.DeleteFunc(r.result.Unshown, func(v Value) bool {
		// The server reworks some options, so only boot settings have exactly their configured value.
		is := func(what, value string) bool { return what == v.What && (value == v.Before || !boots(what)) }
		if v.Class != "" && !slices.Contains(classes, v.Class) {
			return false
		}
		return slices.ContainsFunc(found, func(d rehearsal.Difference) bool { return is(d.What, d.Before) }) ||
			v.retested && slices.ContainsFunc(settings, func(s rehearsal.Setting) bool { return is(s.Name, s.Value) })
	})
}

// answerKey is equal for answers that differ only in the address and the name of the client.
type answerKey struct {
	sum  uint64
	pool *config.CompiledPool
}

func (r *run) answerKey(found []rehearsal.Difference) (k answerKey) {
	a, table := &r.before, crc64.MakeTable(crc64.ISO)
	b := append(append(r.scratch[:0], a.BootFile...), a.ServerName...)
	b = append(a.NextServer.AppendTo(b), byte(a.Kind), byte(a.LeaseTime), byte(a.LeaseTime>>8))
	for _, o := range a.Options {
		if a.IPv6 && o.Code != opt6.FQDN || !a.IPv6 && o.Code != opt4.Hostname && o.Code != opt4.FQDN {
			b = append(b, o.Data...)
		}
	}
	for _, d := range found {
		b = append(b, d.What...)
	}
	if r.scratch, k.sum = b, crc64.Checksum(b, table); a.HasAddress() {
		if sub, ok := r.old.View().Config().SubnetOf(a.Leases[0].Addr); ok {
			k.pool, _ = sub.PoolOf(a.Leases[0].Addr)
		}
	}
	return k
}
