package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/internal/humanize"
	"port67/storage/option/opt4"
)

// Warnings returns the settings of c that are valid but probably unintended, each with its path and
// consequence. Warnings do not prevent a configuration from being applied. Code that checks a file calls it.
func (c *Config) Warnings() []Problem {
	return c.WarningsExcept(func(netip.Addr) bool { return false })
}

// WarningsExcept is Warnings for a caller that knows the cluster. withheld reports whether pools skip an
// address, because it belongs to a node or to a reservation outside the configuration.
func (c *Config) WarningsExcept(withheld func(netip.Addr) bool) []Problem {
	v := c.linkValidator()
	v.sortSubnets()
	v.ignoredIdentities()
	v.links()
	v.agents()
	v.coveredSubnets()
	v.minimumsAboveMaximums()
	v.uselessZones(c)
	v.unusedPrefixes()
	v.exposedReceivers(c)
	v.exposedSources(c)
	v.sameKeaNumbers()
	v.prefixes = nil // everywhere sorts them again.
	v.problems = v.everywhere(func(p netip.Prefix, levels []pathSettings) {
		v.routes(p, levels)
		v.routers(p, levels)
	})
	other := c.linkValidator() // everywhere keeps one problem per option, which may be its default route.
	v.problems = append(v.problems, other.everywhere(other.gateways)...)
	v.problems = append(v.problems, c.oversized()...)
	v.suspectValues(withheld) // A list of servers can have several mistakes, but everywhere keeps only one.
	return v.problems
}

// routes checks the classless routes that clients of a subnet get from levels, which are ordered innermost
// first. Clients that use option 121 ignore option 3 (RFC 3442), so without a default route they reach only
// the listed networks.
func (v *validator) routes(_ netip.Prefix, levels []pathSettings) {
	_, routers := v.effectiveOption(levels, opt4.Routers)
	if len(routers.Data) < 4 {
		return
	}
	adds := defaultSettings().Layout.AddDefaultTo121
	for _, l := range slices.Backward(levels) {
		override(&adds, l.AddDefaultTo121)
	}
	first := netip.AddrFrom4([4]byte(routers.Data))
	for _, code := range []uint8{opt4.Routes, opt4.MSRoutes} {
		at, o := v.effectiveOption(levels, code)
		switch {
		case at == "" || HasDefaultRoute(o.Data):
		case adds:
			v.problem(at, "no default route: 0.0.0.0/0 via %s, the first of routers, is added, because clients "+
				"that use this option ignore routers; to prevent this, set add-default-to-121: off", first)
		default:
			v.problem(at, "no default route: clients that use this option ignore routers, so they reach only the "+
				"networks listed here; add 0.0.0.0/0 via %s, or set add-default-to-121: on", first)
		}
	}
}

// HasDefaultRoute reports whether classless routes include a default route (RFC 3442). It also returns true
// for malformed routes, so that they are left unchanged.
func HasDefaultRoute(routes []byte) bool {
	for len(routes) > 0 {
		n := 1 + (int(routes[0])+7)/8 + 4
		if routes[0] == 0 || n > len(routes) {
			return true
		}
		routes = routes[n:]
	}
	return false
}

// links warns of subnets that never get new clients, because an earlier subnet admits all clients of the same
// interface, or of the same relay agent whose address lies in no subnet. Outside a shared network, only the
// first subnet that admits a client is used.
func (v *validator) links() {
	type claimed struct {
		by   int    // the subnet that is open to all
		link string // the link of that subnet
	}
	c, first := v.config, make(map[[2]string]claimed) // by interface or relay agent, and IP version
	linkOf := func(i int) string {
		if n, ok := v.networkOf[c.Subnets[i].Prefix]; ok {
			return "shared-networks[" + strconv.Itoa(n) + "]"
		}
		return c.Subnets[i].Prefix.String()
	}
	told := make(map[string]bool)
	look := func(i int, path, kind, name string) {
		s, place := &c.Subnets[i], kind+" "+name
		here := [2]string{place, familyOf(s.Prefix).String()}
		before, taken := first[here]
		if !taken {
			if len(s.Classes) == 0 && s.Period == (Period{}) {
				first[here] = claimed{i, linkOf(i)}
			}
			return
		}
		if before.link == linkOf(i) || len(s.Pools) == 0 || told[place] {
			return
		}
		told[place] = true // Warn once, because an agent may select hundreds of links (RFC 3527).
		p := c.Subnets[before.by].Prefix
		v.problem(path, "new clients of %s are all served from %s, unless a relay agent selects the link; to "+
			"use both subnets, add shared-networks: [{name: %s, subnets: [%s, %s]}], or restrict %s with classes",
			place, p, strings.ReplaceAll(name, ".", "-"), p, s.Prefix, p)
	}
	for i := range c.Subnets {
		for j, name := range c.Subnets[i].Interfaces {
			look(i, fmt.Sprintf("subnets[%d].interfaces[%d]", i, j), "interface", name)
		}
		for j, a := range c.Subnets[i].Relays {
			if v.subnetOf(a) == nil {
				look(i, fmt.Sprintf("subnets[%d].relays[%d]", i, j), "relay agent", a.String())
			}
		}
	}
}

// agents warns of subnets that list only relay agents of other links. Clients reach such a subnet only
// through link selection (RFC 3527).
func (v *validator) agents() {
	for i := range v.config.Subnets {
		s := &v.config.Subnets[i]
		if len(s.Relays) == 0 || len(s.Pools) == 0 || len(s.Interfaces) > 0 || s.Prefix.Addr().Is6() {
			continue // In DHCPv6, a relay agent that names no link is matched by relays first.
		}
		var around *Subnet
		elsewhere := !slices.ContainsFunc(s.Relays, func(a netip.Addr) bool {
			around = v.subnetOf(a)
			return around == nil || around == s || len(around.Relays) > 0 && !slices.Contains(around.Relays, a) ||
				v.sameLink(around, s)
		})
		if elsewhere {
			v.problem(fmt.Sprintf("subnets[%d].relays", i), "%s lies in %s, so its clients are served from there "+
				"unless it selects the link (RFC 3527): if it does not, put both subnets into a shared network, or "+
				"set relays in %s without this agent",
				s.Relays[len(s.Relays)-1], around.Prefix, around.Prefix)
			return // Warn once, because an agent may select hundreds of links.
		}
	}
}

// WarningsOn returns warnings for the clients on a node's interface, which has the addresses own.
func (c *Config) WarningsOn(iface string, own []netip.Prefix) []Problem {
	v := c.linkValidator()
	v.sortSubnets()
	var there []*Subnet
	for i := range c.Subnets {
		if slices.Contains(c.Subnets[i].Interfaces, iface) {
			there = append(there, &c.Subnets[i])
		}
	}
	for _, p := range own {
		if s := v.subnetOf(p.Addr()); s != nil && !slices.Contains(there, s) {
			there = append(there, s)
		}
	}
	if len(there) == 0 {
		v.problem("subnets", "no subnet matches interface %s of this host, which has %s, so its clients get no "+
			"answer: add the subnet of that link, or add interfaces: [%s] to a subnet", iface, humanize.Commas(own,
			netip.Prefix.String), iface)
		return v.problems
	}
	i := slices.IndexFunc(there, func(s *Subnet) bool { return len(s.Classes) == 0 && s.Period == (Period{}) })
	if i < 0 {
		return nil
	}
	for _, s := range there[i+1:] {
		other := familyOf(s.Prefix) != familyOf(there[i].Prefix)
		if first := there[i]; s != first && !other && len(s.Pools) > 0 && !v.sameLink(first, s) {
			v.problem(fmt.Sprintf("subnets[%d].prefix", slices.IndexFunc(c.Subnets, func(o Subnet) bool {
				return o.Prefix == s.Prefix
			})), "new clients on %s of this host are all served from %s; to use both subnets, add shared-networks: "+
				"[{name: %s, subnets: [%s, %s]}], or restrict %s with classes", iface,
				first.Prefix, iface, first.Prefix, s.Prefix, first.Prefix)
			break
		}
	}
	return v.problems
}

func (v *validator) sameLink(a, b *Subnet) bool {
	n, shared := v.networkOf[a.Prefix]
	m, too := v.networkOf[b.Prefix]
	return shared && too && n == m
}
