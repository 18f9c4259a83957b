package dnsmasq

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
)

// isEnterprise matches the word that makes a dhcp-vendorclass apply to DHCPv6 clients, too.
var isEnterprise = regexp.MustCompile(`^enterprise:[0-9]{1,10}$`)

// set6 records that a rule sets its tag for the DHCPv6 clients that match test.
func (t *translator) set6(s tagRule, test string) {
	s.test = test
	t.setters6 = append(t.setters6, s)
}

// macTest6 is macTest for DHCPv6 clients.
func macTest6(pattern string) string {
	test := macTest(pattern)
	if test == "" || test == testOf("") {
		return test
	}
	return "match('" + strings.ReplaceAll(canonical(pattern), "*", "..") + "', pkt6.mac)"
}

// byOption6 reads a dhcp-match for a DHCPv6 option.
func (t *translator) byOption6(l *line) {
	list := strings.SplitN(l.value, ",", 3)
	if len(list) < 2 || !strings.HasPrefix(strings.TrimSpace(list[1]), "option6:") {
		t.Say(l.Place, importer.Omitted, oneOption, "write a class by hand")
		return
	}
	name := strings.TrimPrefix(strings.TrimSpace(list[1]), "option6:")
	code, as := optionNames6[strings.ToLower(name)], optionDef{}
	if number, err := strconv.ParseUint(name, 10, 16); err == nil {
		code = uint16(number)
	} else if name == "client-arch" { // Red Hat's dnsmasq has this name.
		code, as.size = 61, 2
	}
	var o opt
	if code == 0 || o.read(strings.Join(list[2:], ""), as, true) != nil {
		t.Say(l.Place, importer.Omitted, "the option or its value is unknown", "write a class by hand")
		return
	}
	tag := bare(strings.TrimPrefix(strings.TrimSpace(list[0]), "set:"))
	t.set6(tagRule{Place: l.Place, tag: tag}, o.matchTest(code))
	t.Say(l.Place, importer.Imported, "", "")
}

// tags6 converts the tags of DHCPv6 clients to classes.
type tags6 struct {
	classes *translator         // has only the rules for DHCPv6, and adds its classes to that configuration
	index   index               // of the DHCPv6 options
	owners  map[[3]string]*host // the host that applies, by kind of identifier, identifier and link
	ranges  map[string]bool     // the tags that IPv6 ranges set
	lost    map[string]bool     // the tags that dnsmasq sets for DHCPv6 clients by lines that are not converted
}

// Report texts for conditions with lost tags.
const (
	lostTags6 = "for DHCPv6, tags that are set by names are not converted, nor is the absence of a tag that " +
		"only some ranges of a subnet set"
	neverTags6 = "the range requires a tag that no line sets for DHCPv6 clients"
)

// tagsOf6 returns the converter that adds its classes to out.
func (t *translator) tagsOf6(out *importer.Value) *tags6 {
	g := &tags6{lost: make(map[string]bool), ranges: make(map[string]bool), classes: &translator{
		from: t.from, out: out, rules: make(map[string][]tagRule), named: t.named,
		classes: map[string]string{"dhcpv6": "ALL", "bootp": ""}, protocol: protocol6(),
		hostTags: make(map[string]int), local: make(map[string]bool), members: make(map[string]string),
	}}
	for _, s := range t.setters6 {
		g.classes.rule(s)
	}
	for _, h := range t.hosts {
		for _, tag := range h.set {
			switch {
			case t.private[tag] > 0:
				g.classes.classes[tag] = ""
			case h.roams() || len(h.addresses6) > 0:
				g.classes.hostTags[tag]++
			}
		}
	}
	g.classes.findLocalTags(slices.DeleteFunc(slices.Clone(t.hosts), func(h *host) bool {
		return len(h.addresses6) == 0
	}), t.subnets6)
	for _, s := range t.subnets6 {
		for _, r := range s.ranges {
			g.ranges[r.set] = true
		}
	}
	g.index = t.indexOf(t.opts6, g.ranges)
	for _, s := range t.setters {
		if s.Element == "dhcp-name-match" || g.isLost(s.when) {
			g.lost[s.tag] = true
		}
	}
	for _, d := range t.denied6 {
		if !g.isLost(d.when) {
			g.classes.denied = append(g.classes.denied, d)
		} else if len(t.subnets6) > 0 {
			t.Say(d.Place, importer.Omitted, lostTags6, "set ignore: on in a class")
		}
	}
	return g
}

func (g *tags6) isLost(c condition) bool {
	return slices.ContainsFunc(c, func(tag string) bool { return g.lost[strings.TrimPrefix(tag, "!")] })
}

// alike reports whether all ranges of the subnet set the same tag, or none.
func (s *subnet) alike() bool {
	return !slices.ContainsFunc(s.ranges, func(r *span) bool { return r.set != s.ranges[0].set })
}

// lacksAny reports whether the condition needs the absence of a tag that only some ranges of the subnet set.
func (s *subnet) lacksAny(c condition) bool {
	return !s.alike() &&
		slices.ContainsFunc(s.ranges, func(r *span) bool { return slices.Contains(c, "!"+r.set) })
}

// setsAny reports whether a range of the subnet sets a tag of the condition.
func (s *subnet) setsAny(c condition) bool {
	return slices.ContainsFunc(s.ranges, func(r *span) bool {
		return slices.Contains(c, r.set) || slices.Contains(c, "!"+r.set)
	})
}
