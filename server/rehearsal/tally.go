package rehearsal

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/internal/humanize"
)

const (
	// explainedMax is the number of variants of one difference that are explained at once. That is slow, so a
	// further variant is explained only when it has explainedFrom clients.
	explainedMax, explainedFrom = 256, 16
	// variantsOfClient is the maximum number of variants of one difference for one client, because a value can
	// change with every message.
	variantsOfClient = 4
	// phrasesMax is the maximum number of settings that the first line names.
	phrasesMax = 3
)

// Group holds the clients that have the same difference for the same cause.
type Group struct {
	// Difference and Cause are those of the client Example.
	Difference
	Cause
	Example string
	Clients []string // in the order in which they were added
}

// variant holds the clients that have the same values or, if their address differs, the same subnet and pool.
type variant struct {
	Group
	// kin is equal for the variants with the same cause. It is empty if the variant is not explained.
	kin string
}

// variantKey is equal for the differences of one variant.
type variantKey struct{ what, before, after, why string }

// Case is a difference that one client notices, with copies of its message and of both answers.
type Case struct {
	Observation
	Difference
}

// Tally counts clients, and groups their differences by cause. Its size depends on the number of clients, not
// on the number of messages. The zero Tally is empty.
type Tally struct {
	// AddressesOnly is set if the earlier settings are unknown, so that the first line promises less.
	AddressesOnly bool
	// Unchecked is the number of further clients, for which there is no forecast. The first line counts them.
	Unchecked int
	// KeepsCases makes Cases return every client. Otherwise Cases returns only examples, which saves memory.
	KeepsCases bool

	clients   map[string][]*variant
	variants  map[variantKey]*variant
	order     []*variant
	explained map[[2]string]int // by the name of the setting and the phrase
	cases     []Case
	groups    []*Group // the result of condense; nil after a change
}

// Add counts the client of o, with differences that Compare has found. A client may be added many times. s is
// the Stage that gave o.After. It must not have played another message since, because it explains the cause.
func (t *Tally) Add(s *Stage, o *Observation, differences []Difference) {
	if t.clients == nil {
		t.clients, t.variants = map[string][]*variant{}, map[variantKey]*variant{}
		t.explained = map[[2]string]int{}
	}
	mine, counted := t.clients[o.Client]
	had := len(mine)
	for i := range differences {
		d := &differences[i]
		if d.isFull(mine) {
			continue
		}
		v, explained := t.variant(s, o, d)
		if slices.Contains(mine, v) {
			continue
		}
		mine, v.Clients, t.groups = append(mine, v), append(v.Clients, o.Client), nil
		if d.Harmless == "" && (t.KeepsCases || explained) {
			t.cases = append(t.cases, Case{o.clone(), *d})
		}
	}
	if !counted || len(mine) > had {
		t.clients[o.Client] = mine
	}
}

// Alike reports whether two clients have the same differences, with the same values.
func (t *Tally) Alike(a, b string) bool { return slices.Equal(t.clients[a], t.clients[b]) }

// AddLike counts a new client with the differences of the client example. It returns false if the client must
// be played instead, because the Tally needs its answers.
func (t *Tally) AddLike(client, example string) bool {
	variants, known := t.clients[example]
	_, counted := t.clients[client]
	if !known || counted || t.KeepsCases || slices.ContainsFunc(variants, func(v *variant) bool {
		return v.kin == "" && v.Harmless == "" && len(v.Clients)+1 >= explainedFrom
	}) {
		return false
	}
	for _, v := range variants {
		v.Clients = append(v.Clients, client)
	}
	t.clients[client], t.groups = slices.Clip(variants), nil
	return true
}

// isFull reports whether the variants of a client have no room for another one like d.
func (d *Difference) isFull(mine []*variant) bool {
	n := 0
	for _, v := range mine {
		if v.What == d.What && (v.Before == "") == (d.Before == "") && (v.After == "") == (d.After == "") {
			n++
		}
	}
	return n >= variantsOfClient
}

// clone returns a copy of o that shares no memory with a Stage.
func (o *Observation) clone() Observation {
	m := *o.Message
	m.Payload = bytes.Clone(m.Payload)
	answer := func(a Answer) *Answer {
		a.Leases, a.Options, a.query, a.reply = slices.Clone(a.Leases), slices.Clone(a.Options), nil, nil
		for i := range a.Options {
			a.Options[i].Data = bytes.Clone(a.Options[i].Data)
		}
		return &a
	}
	return Observation{Client: o.Client, Message: &m, Before: answer(*o.Before), After: answer(*o.After)}
}

// Title returns the difference in words, such as "02:67:00:00:00:01 gets another boot file".
func (c *Case) Title() string { return c.Client + " gets " + c.phrase() }

// Cases returns the differences that clients notice, in the order in which they were added.
func (t *Tally) Cases() []Case { return t.cases }

// variant returns the variant of a difference, and creates it if necessary. explained is true if the call has
// found the cause of the variant.
func (t *Tally) variant(s *Stage, o *Observation, d *Difference) (v *variant, explained bool) {
	key := variantKey{d.What, d.Before, d.After, d.Harmless}
	var cause Cause
	address := d.Harmless == "" && (d.What == WhatAnswer || d.What == WhatAddress)
	if address {
		o = o.only(d.ia)
		cause = s.addressCause(o)
		key = variantKey{what: d.phrase(), before: cause.Subnet.String(), why: cause.Why}
	} else if d.What == WhatTemporary {
		key.before = ""
	}
	if v = t.variants[key]; v == nil {
		v = &variant{Group: Group{Difference: *d, Example: o.Client}}
		t.variants[key], t.order = v, append(t.order, v)
	}
	if v.kin != "" || d.Harmless != "" {
		return v, false
	}
	kind := [2]string{d.What, d.phrase()}
	switch {
	case address:
		v.kin = cause.Keyword + cause.Remedy
		s.detail(&cause, o)
	case t.explained[kind] >= explainedMax && len(v.Clients) < explainedFrom:
		return v, false
	default:
		cause = s.settingCause(o, d)
		if v.kin = cause.Keyword; cause.Remedy != d.keepValue() {
			v.kin += cause.Remedy
		}
		t.explained[kind]++
	}
	v.Cause, v.Example = cause, o.Client
	return v, true
}

// Withdraw removes a client and returns true, unless the client notices a difference.
func (t *Tally) Withdraw(client string) bool {
	if gravest(t.clients[client]) != nil {
		return false
	}
	delete(t.clients, client)
	return true
}

// Clients returns the number of clients, and how many of them notice no difference.
func (t *Tally) Clients() (all, unchanged int) {
	for _, variants := range t.clients {
		if gravest(variants) == nil {
			unchanged++
		}
	}
	return len(t.clients), unchanged
}

// Groups returns the differences that clients notice, and the harmless differences, the largest group first.
func (t *Tally) Groups() (noticed, harmless []*Group) {
	if t.groups == nil {
		t.groups = condense(t.order)
	}
	for _, g := range t.groups {
		if g.Harmless == "" {
			noticed = append(noticed, g)
		} else {
			harmless = append(harmless, g)
		}
	}
	return noticed, harmless
}

// gravest returns the variant that matters most to a client, or nil if all variants are harmless. An
// additional setting matters least.
func gravest(variants []*variant) (worst *variant) {
	for _, v := range variants {
		if v.Harmless == "" && (worst == nil || v.rank() < worst.rank() ||
			v.rank() == rankSetting && worst.rank() == rankSetting && worst.Before == "" && v.Before != "") {
			worst = v
		}
	}
	return worst
}

// rankSetting is the rank of all settings that are not about booting.
const rankSetting = 5

// rank orders differences by their effect on the client, the gravest first.
func (d *Difference) rank() int {
	switch {
	case d.What == WhatAnswer && d.After == "":
		return 0
	case d.What == WhatAddress && d.After == "":
		return 1
	case d.What == WhatAddress || d.What == WhatAnswer:
		return 2
	case d.What == WhatBootFile:
		return 3
	case d.What == WhatNextServer:
		return 4
	}
	return rankSetting
}

// phrase returns what a client with the difference gets, such as "another boot file".
func (d *Difference) phrase() string {
	noun := ""
	switch d.What {
	case WhatAnswer, WhatAddress:
		noun = d.What
		article := "an "
		if d.ia.prefix {
			noun = d.unit()
			article = "a "
		}
		if d.Before == "" {
			return article + noun + " for the first time"
		}
	case WhatOmitted:
		return "less, because the import omits something"
	case WhatStart:
		return "an unknown answer at the next start"
	case WhatRenewal:
		noun = "answer to a renewal"
	case WhatLeaseTime:
		noun = "lease time"
	case WhatBootFile:
		noun = "boot file"
	case WhatNextServer:
		noun = "next server"
	case WhatServerName:
		noun = "boot server name"
	case WhatTemporary:
		noun = "temporary address"
	case "routers":
		noun = "router"
	case "domain-name-servers", "dns-servers":
		noun = "DNS server"
	}
	switch {
	case d.After == "":
		return "no " + cmp.Or(noun, "option "+d.What)
	case d.Before == "":
		return "an additional " + cmp.Or(noun, "option "+d.What)
	}
	return "another " + cmp.Or(noun, "value of option "+d.What)
}

// Title returns the group in words, such as "2 clients get another boot file".
func (g *Group) Title() string {
	n := len(g.Clients)
	return Counted(n, "client", "clients") + humanize.Plural(n, " gets ", " get ") + g.phrase()
}

// Headline returns the result in one sentence. Each client is counted once, under its gravest difference.
func (t *Tally) Headline() string {
	under := make(map[*variant]int) // nil stands for the clients that notice nothing
	for _, variants := range t.clients {
		under[gravest(variants)]++
	}
	type part struct {
		phrase  string
		rank, n int
	}
	var parts []part
	for _, v := range t.order {
		phrase := v.phrase()
		i := slices.IndexFunc(parts, func(p part) bool { return p.phrase == phrase })
		if i < 0 {
			i, parts = len(parts), append(parts, part{phrase: phrase, rank: v.rank()})
		}
		parts[i].n += under[v]
	}
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Or(b.n-a.n, a.rank-b.rank) })
	kept := Counted(under[nil], "keeps its address", "keep their address")
	if !t.AddressesOnly {
		kept += " and settings"
	}
	words, settings, others := []string{kept}, 0, 0
	add := func(n int, one, many string) {
		if n > 0 {
			words = append(words, Counted(n, one, many))
		}
	}
	for _, p := range parts {
		if p.rank == rankSetting {
			if settings++; settings > phrasesMax {
				others += p.n
				continue
			}
		}
		add(p.n, "gets "+p.phrase, "get "+p.phrase)
	}
	add(others, "gets other settings", "get other settings")
	add(t.Unchecked, "could not be checked", "could not be checked")
	if len(t.clients) == 0 && t.Unchecked > 0 {
		words = words[1:]
	}
	all := Counted(len(t.clients)+t.Unchecked, "client", "clients")
	return fmt.Sprintf("%s: %s.", all, strings.Join(words, ", "))
}

// Counted returns a number with thousands separators, followed by the words that fit it: 4,812 clients.
func Counted(n int, one, many string) string {
	return humanize.Count(n) + " " + humanize.Plural(n, one, many)
}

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
