package dnsmasq

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// The ranks of lines that set the same value. A client gets the value of the first rank that has a line whose
// tags match, and within a rank the value of the last line.
const (
	rankTaggedBoot = iota
	rankBoot
	rankClientTags
	rankRangeTags
	rankNoTags
	rankDomainOfSubnet
	rankDefault
)

// index holds the options and boot lines of one protocol, so that a level reads only the lines that can apply
// there. The first key is a tag that the line needs and that only hosts or only ranges set, or "" if the line
// has no such tag. The second key is the line's slot.
type index map[string]map[uint16][]*opt

// indexOf ranks lines and returns their index. ranges holds the tags that the protocol's ranges set.
func (t *translator) indexOf(lines []*opt, ranges map[string]bool) index {
	x := make(index)
	for i, o := range lines {
		o.position, o.rank = i, cmp.Or(o.rank, o.rankOf(ranges))
		key := ""
		for _, tag := range o.when {
			if t.private[tag] > 0 && (t.private[key] == 0 || t.private[tag] < t.private[key]) ||
				key == "" && ranges[tag] && len(t.rules[tag]) == 0 && t.hostTags[tag] == 0 {
				key = tag
			}
		}
		if x[key] == nil {
			x[key] = make(map[uint16][]*opt)
		}
		x[key][o.slot()] = append(x[key][o.slot()], o)
	}
	return x
}

// rankOf returns the rank that the tags of a line give it.
func (o *opt) rankOf(ranges map[string]bool) int {
	switch {
	case o.boot != nil && len(o.when) > 0:
		return rankTaggedBoot
	case o.boot != nil:
		return rankBoot
	case len(o.when) == 0:
		return rankNoTags
	case slices.ContainsFunc(o.when, func(tag string) bool { return ranges[tag] }):
		return rankRangeTags
	}
	return rankClientTags
}

// slots returns the slots that have lines under the given keys, in ascending order.
func (x index) slots(keys ...string) []uint16 {
	var out []uint16
	for _, key := range keys {
		out = slices.AppendSeq(out, maps.Keys(x[key])) //lint:sorted the result is sorted below
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// lines returns the lines of a slot that can apply to clients with the given tags, in order of precedence.
func (x index) lines(slot uint16, tags []string) []*opt {
	out := slices.Clone(x[""][slot])
	for _, tag := range tags {
		out = append(out, x[tag][slot]...)
	}
	slices.SortFunc(out, func(a, b *opt) int { return cmp.Or(a.rank-b.rank, b.position-a.position) })
	return slices.Compact(out)
}

// choice is a line with the class of the clients that it applies to. An empty guard means all clients.
type choice struct {
	*opt
	guard string
}

// choices returns the lines that at least one client of a level gets.
func (t *translator) choices(lines []*opt, l level) []choice {
	var out []choice
	seen := make(map[string]bool)
	for _, o := range lines {
		guard, never := t.guard(o.Place, slices.Concat(l.when, o.when), l.tags)
		if never || seen[guard] {
			continue
		}
		out = append(out, choice{o, guard})
		seen[guard] = true
		if all, _ := t.guard(o.Place, l.when, l.tags); guard == all {
			break
		}
	}
	return out
}

// throughLast returns the choices up to the last line that needs one of the tags. A reservation inherits the
// other choices.
func throughLast(list []choice, tags []string) []choice {
	own := func(tag string) bool { return slices.Contains(tags, tag) }
	for len(list) > 0 && !slices.ContainsFunc(list[len(list)-1].when, own) {
		list = list[:len(list)-1]
	}
	return list
}

// dependsOnSubnet reports whether the effect of a line can differ between subnets or ranges.
func (t *translator) dependsOnSubnet(o *opt) bool {
	if o.code6 == 0 {
		return t.perSubnet[o.slot()]
	}
	return strings.Contains(o.value, "::]") ||
		slices.ContainsFunc(t.subnets6, func(s *subnet) bool { return s.setsAny(o.when) })
}

// privateTags finds the tags whose values go into the reservations of the hosts that set them, and removes
// them from hostTags. The other tags of hosts become classes, because something tests them that is outside a
// reservation.
func (t *translator) privateTags() {
	t.private = maps.Clone(t.hostTags)
	keep := func(c condition) {
		for _, tag := range c {
			delete(t.private, strings.TrimPrefix(tag, "!"))
		}
	}
	keep(condition{"known", "bootp", "dhcpv6"})
	for _, s := range slices.Concat(t.setters, t.setters6) {
		keep(condition{s.tag})
		keep(s.when)
	}
	for _, d := range t.denied {
		keep(d.when)
	}
	for _, s := range slices.Concat(t.subnets, t.subnets6) {
		for _, r := range s.ranges {
			keep(r.only)
			keep(tagsOf(r))
		}
	}
	roaming := make(map[string]bool) // the tags of hosts that apply in every subnet
	for _, h := range t.hosts {
		for _, tag := range h.set {
			roaming[tag] = roaming[tag] || h.roams()
		}
	}
	for _, o := range slices.Concat(t.opts, t.opts6) {
		for _, tag := range o.when {
			// A reservation cannot cancel the file or server name of an outer level.
			inherits := o.boot != nil && t.bootFields&^o.fields() != 0
			if strings.HasPrefix(tag, "!") || inherits || roaming[tag] && t.dependsOnSubnet(o) {
				keep(condition{tag})
			}
		}
	}
	for tag := range t.private { //lint:sorted the iterations are independent
		delete(t.hostTags, tag)
		t.classes[tag] = ""
	}
}
