package rehearsal

import (
	"cmp"
	"slices"
	"strings"

	"port67/internal/humanize"
)

// apartMax is the maximum number of variants with the same cause that are shown as separate groups, each with
// its own values and remedy. It is also the number of subnets or classes that a joined group names.
const apartMax = 3

// condense returns the groups of all variants, the largest first.
func condense(all []*variant) []*Group {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *variant) int { return len(b.Clients) - len(a.Clients) })
	var families [][]*variant
	index, largest := make(map[[3]string]int), make(map[[2]string]int)
	for _, v := range all {
		if v.kin == "" && v.Harmless == "" {
			continue
		}
		key := [3]string{v.What, v.phrase(), v.kin + v.Harmless}
		i, known := index[key]
		if !known {
			i, families = len(families), append(families, nil)
			index[key] = i
		}
		families[i] = append(families[i], v)
		kind := [2]string(key[:2])
		if j, ok := largest[kind]; v.Harmless == "" && (!ok || len(families[i]) > len(families[j])) {
			largest[kind] = i
		}
	}
	for _, v := range all { // A variant without an explanation most likely has the cause with the most variants.
		if v.kin == "" && v.Harmless == "" {
			i := largest[[2]string{v.What, v.phrase()}]
			families[i] = append(families[i], v)
		}
	}
	var groups []*Group
	for _, family := range families {
		if len(family) > apartMax {
			groups = append(groups, joined(family))
			continue
		}
		for _, v := range family {
			groups = append(groups, &v.Group)
		}
	}
	slices.SortStableFunc(groups, func(a, b *Group) int {
		return cmp.Or(len(b.Clients)-len(a.Clients), a.rank()-b.rank(), strings.Compare(a.What, b.What))
	})
	return groups
}

// joined returns one group for variants with the same cause. Its example is from the first variant.
func joined(family []*variant) *Group {
	g := family[0].Group
	var clients, subnets, classes, values distinct
	for _, v := range family {
		for _, c := range v.Clients {
			clients.add(c)
		}
		if v.Subnet.IsValid() {
			subnets.add(v.Subnet.String())
		}
		classes.add(v.Class)
		values.add(cmp.Or(v.Before, v.After))
	}
	g.Clients = clients.list
	if g.What == WhatAddress || g.What == WhatAnswer {
		g.Why += subnets.sentence("subnets")
	} else if n := len(values.list); n > 1 {
		g.Why += " The group has " + humanize.Count(n) + " different values."
		if g.Remedy == g.keepValue() {
			g.Remedy = "To keep the values, set " + g.What + " for each subnet, class or reservation. The example " +
				"needs " + g.Before + "."
		}
	}
	g.Why += classes.sentence("classes")
	return &g
}

// distinct is a list of texts without repetitions and without the empty text.
type distinct struct {
	list []string
	seen map[string]bool
}

func (d *distinct) add(s string) {
	if d.seen == nil {
		d.seen = map[string]bool{"": true}
	}
	if !d.seen[s] {
		d.seen[s], d.list = true, append(d.list, s)
	}
}

// sentence counts the texts and names the first of them. It is empty unless there are several.
func (d *distinct) sentence(plural string) string {
	n := len(d.list)
	if n < 2 {
		return ""
	}
	shown := slices.Clone(d.list[:min(n, apartMax)])
	if n > apartMax {
		shown = append(shown, humanize.Count(n-apartMax)+" more")
	}
	return " The group has " + humanize.Count(n) + " " + plural + ": " + humanize.List(shown, "and") + "."
}
