package configs

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/humanize"
	"port67/storage/config"
	"port67/storage/lease"
)

// generatedNameWarnings counts the running clients whose generated names a change adds, changes or removes.
// A new prefix also affects subnets that generate no names, because sent names of its form count as no name.
func (s *Service) generatedNameWarnings(ctx context.Context, now *State, p *planned) (out []string) {
	if p.old == nil || !p.old.GeneratesNames() && !p.next.GeneratesNames() {
		return nil
	}
	var renamed, updated int
	var example string
	samePrefixes := slices.Equal(p.old.NamePrefixes(), p.next.NamePrefixes())
	for _, sub := range p.next.Subnets() {
		was, known := p.old.SubnetOf(sub.Prefix.Addr())
		if samePrefixes && known && was.Effective.NamePrefix == sub.Effective.NamePrefix &&
			was.Effective.NameDomain == sub.Effective.NameDomain {
			continue
		}
		for l := range s.Walk(ctx, sub.Prefix, netip.Addr{}) {
			before, after := generatedChange(p.old, p.next, &l)
			if before == after || l.StatusAt(now.Now) != lease.Bound {
				continue
			}
			renamed++
			if writesName(p.old, l.Addr, before) || writesName(p.next, l.Addr, after) {
				updated++
			}
			if example == "" {
				example = fmt.Sprintf("%v gets %s instead of %s", l.Addr, cmp.Or(after, "no generated name"),
					cmp.Or(before, "none"))
			}
		}
	}
	if renamed == 0 {
		return nil
	}
	return []string{fmt.Sprintf("ddns.generate: the DNS %s of %s running %s would change, with %s %s to "+
		"your DNS servers; a machine that takes its host name from DHCP is renamed at its next renewal (%s)",
		humanize.Plural(renamed, "name", "names"), humanize.Count(renamed),
		humanize.Plural(renamed, "client", "clients"),
		humanize.Count(updated), humanize.Plural(updated, "update", "updates"), example)}
}

// generatedChange returns the DNS names of l before and after a change. Both are empty unless the change
// affects the generated name of l, or whether its stored host name has the form of a generated name.
func generatedChange(old, next *config.Compiled, l *lease.Lease) (before, after string) {
	before = old.GeneratedName(l)
	after = next.GeneratedName(l)
	if l.Unnamed || l.Bits != 0 || before == after && old.OwnName(l.Hostname) == next.OwnName(l.Hostname) {
		return "", ""
	}
	nameIn := func(c *config.Compiled) string {
		return c.NameOf(l.Addr, cmp.Or(c.DeviceHostname(l), l.Hostname))
	}
	return cmp.Or(before, nameIn(old)), cmp.Or(after, nameIn(next))
}

// writesName reports whether the cluster writes the name of address a, or its PTR record, to a DNS server.
func writesName(c *config.Compiled, a netip.Addr, name string) bool {
	_, forward := c.ZoneOf(name)
	_, _, reverse := c.ReverseZoneOf(a)
	return name != "" && (forward || reverse)
}
