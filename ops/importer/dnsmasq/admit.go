package dnsmasq

import (
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer"
)

// byPrecedence returns the ranges in the order in which dnsmasq takes addresses from them: first those with a
// condition.
func (s *subnet) byPrecedence() []*span {
	return slices.SortedStableFunc(slices.Values(s.ranges), func(a, b *span) int {
		return min(len(b.only), 1) - min(len(a.only), 1)
	})
}

// pick is a range from which a host gets its tag and its lease time, if the host meets the condition.
type pick struct {
	*span
	when condition
}

// admission says how the ranges of a subnet treat the host with one address.
type admission struct {
	picks []pick   // their conditions exclude each other
	tags  []string // the tags of the host, and one for a refusal by all ranges
}

// admit finds the ranges of a host. dnsmasq uses the first range that admits the host, and prefers one that
// contains the address, and then for DHCPv4 a static one. t has the rules of the host's protocol.
func (t *translator) admit(h *host, s *subnet, address netip.Addr) admission {
	holds := func(r *span) bool {
		return !r.static && !address.Less(r.first) && !r.last.Less(address)
	}
	rank := func(r *span) int {
		return slices.Index([]bool{holds(r), r.static && r.first.Is4(), true}, true)
	}
	ranges := slices.SortedStableFunc(slices.Values(s.ranges), func(a, b *span) int { return rank(a) - rank(b) })
	a := admission{tags: h.set}
	picks, none, refusable := t.picks(h, ranges)
	a.picks = picks
	if i := slices.IndexFunc(ranges, t.isUncertain); refusable && i >= 0 {
		a.picks = append(a.picks, pick{ranges[i], none})
	} else if refusable {
		a.tags = append(slices.Clone(h.set), t.refuse(h, none))
	}
	if len(a.picks) == 0 {
		a.picks = []pick{{span: ranges[0]}}
	}
	first := a.picks[0].span
	differs := func(r *span) bool { return r.set != first.set || r.seconds != first.seconds }
	if !slices.ContainsFunc(a.picks, func(p pick) bool { return differs(p.span) }) {
		a.picks = []pick{{span: first}}
	}
	return a
}

// picks returns the ranges that can be the first to admit a host. If refusable is true, no range admits the
// host if it meets the condition none.
func (t *translator) picks(h *host, ranges []*span) (picks []pick, none condition, refusable bool) {
	for _, r := range ranges {
		open, never := t.openFor(h, r.only)
		if never || len(open) > 0 && slices.Contains(none, t.negation(r, open)) {
			continue
		}
		picks = append(picks, pick{r, slices.Concat(none, open)})
		if len(open) == 0 {
			return picks, nil, false
		}
		none = append(none, t.negation(r, open))
	}
	return picks, none, true
}

// openFor returns the part of a condition that depends on the messages of a host. never is true if the host's
// line rules the condition out.
func (t *translator) openFor(h *host, c condition) (open condition, never bool) {
	byMessage := func(r tagRule) bool { return r.Element != "dhcp-host" }
	for _, tag := range c {
		name, not := strings.CutPrefix(tag, "!")
		has := name == "known" || slices.Contains(h.set, name) || t.classes[name] == "ALL"
		switch {
		case !has && (slices.ContainsFunc(t.rules[name], byMessage) || t.isInterface(name) || name == "bootp"):
			open = append(open, tag)
		case has == not:
			return nil, true
		}
	}
	return open, false
}

// isUncertain reports whether a range needs a tag that no imported line sets. The tag may be the name of an
// interface, so the range must not cost a host its reservation.
func (t *translator) isUncertain(r *span) bool {
	return slices.ContainsFunc(r.only, func(tag string) bool {
		return tag != "known" && !strings.HasPrefix(tag, "!") && len(t.rules[tag])+t.hostTags[tag] == 0
	})
}

// reportStatic reports the static ranges that admit no client, because their hosts are served here. c has the
// rules of the subnet's protocol.
func (t *translator) reportStatic(s *subnet, c *translator) {
	for _, r := range s.ranges {
		if !r.static || !c.isUncertain(r) || len(s.hosts)+len(s.hosts6) == 0 {
			continue
		}
		if _, never := c.guard(r.Place, r.only, nil); never {
			t.Say(r.Place, importer.Omitted, "no imported line sets the tag of the range, so its hosts are served "+
				"without that tag",
				"if a tag is the name of an interface, run the import on the dnsmasq host with --local")
		}
	}
}

// negation returns a tag for the clients that do not meet a part of a range's condition.
func (t *translator) negation(r *span, c condition) string {
	tag := strings.Join(c, "-and-")
	if len(c) > 1 {
		tag = "with-" + tag
		t.rules[tag] = []tagRule{{Place: r.Place, tag: tag, when: c}}
	}
	if name, not := strings.CutPrefix(tag, "!"); not {
		return name
	}
	return "!" + tag
}

// informs returns the tag of the clients that ask for no address.
func (t *translator) informs(at importer.Place) string {
	const tag = "asks-for-information"
	if len(t.rules[tag]) == 0 {
		t.rules[tag] = []tagRule{{Place: at, tag: tag, test: t.protocol.informs}}
	}
	return tag
}

// refuse returns a tag for hosts that get no address if they meet a condition.
func (t *translator) refuse(h *host, when condition) string {
	tag := strings.Join(append([]string{"hosts-without-range"}, when...), "-")
	if t.hostTags[tag] == 0 {
		t.denied = append(t.denied, ignoreRule{h.Place, append(condition{tag, "!" + t.informs(h.Place)}, when...)})
	}
	t.hostTags[tag]++
	t.local[tag] = true
	return tag
}

// setLifetimes gives a reservation the lease time of its host, or else those of its ranges.
func (t *translator) setLifetimes(v *importer.Value, h *host, s *subnet, a admission) {
	if h.seconds != 0 {
		t.protocol.lifetime(v, h.Place, h.seconds)
		return
	}
	for _, p := range a.picks {
		if s == nil || p.seconds == s.ranges[0].seconds {
			continue
		}
		if guard, never := t.guard(p.Place, p.when, nil); !never {
			t.protocol.lifetime(within(v, h.Place, guard, ""), h.Place, p.seconds)
		}
	}
}

// anywhere returns the admission of a host without an address.
func anywhere(h *host) admission { return admission{picks: []pick{{span: &span{}}}, tags: h.set} }

// reportOrder reports the ranges with a condition that come too late, because the subnets of a shared network
// are used one after the other.
func (t *translator) reportOrder(subnets []*subnet) {
	general := make(map[string]bool) // the links on which an earlier subnet has a range for all clients
	for _, s := range subnets {
		for _, r := range s.ranges {
			if !r.static && len(r.only) > 0 && general[s.link] {
				t.Say(r.Place, importer.Omitted, "dnsmasq prefers this range, but here its clients get addresses of "+
					"an earlier subnet of the shared network", "exclude their class from the other pools")
			}
		}
		general[s.link] = general[s.link] || s.link != "" && s.hasGeneralRange()
	}
}

// hasGeneralRange reports whether the subnet has addresses for all clients.
func (s *subnet) hasGeneralRange() bool {
	return slices.ContainsFunc(s.ranges, func(r *span) bool { return !r.static && len(r.only) == 0 })
}

// inOrder returns the subnets, with those of a shared network in the order of byPrecedence as far as
// possible.
func inOrder(subnets []*subnet) []*subnet {
	rank := func(s *subnet) int {
		tagged := slices.ContainsFunc(s.ranges, func(r *span) bool { return !r.static && len(r.only) > 0 })
		return slices.Index([]bool{s.link == "" || tagged && !s.hasGeneralRange(), tagged, true}, true)
	}
	return slices.SortedStableFunc(slices.Values(subnets), func(a, b *subnet) int { return rank(a) - rank(b) })
}
