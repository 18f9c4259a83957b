package config

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/lease"
)

// A generated name is computed from the address, and never stored. A client may adopt its name, and send it
// from another address. So a sent name of that form counts as no name.

// namePrefixMax leaves room for an IPv6 address in a label of 63 octets.
const namePrefixMax = 23

var namePrefixes = form[string]{
	kind:   "prefix, or off",
	parse:  parseNamePrefix,
	format: func(s string) string { return cmp.Or(s, "off") },
	wrong:  CheckNamePrefix,
}

// CheckNamePrefix returns why generated names cannot begin with s, or "".
func CheckNamePrefix(s string) string {
	if s != "" && (len(s) > namePrefixMax || strings.Contains(s, ".") || CheckHostname(s) != nil) {
		return "use at most 23 letters, digits and inner hyphens, such as ip; the address is appended"
	}
	return ""
}

func parseNamePrefix(s string) (string, error) {
	on, err := ParseBool(s)
	switch {
	case err != nil:
		return strings.ToLower(s), nil
	case on:
		return "", errors.New("write the prefix of the names, such as ip")
	}
	return "", nil
}

// GeneratesNames reports whether any subnet gives names to clients that have none.
func (c *Compiled) GeneratesNames() bool { return len(c.names.prefixes) > 0 }

// NamePrefixes returns the prefixes of the generated names. The caller must not change the slice.
func (c *Compiled) NamePrefixes() []string { return c.names.prefixes }

// GeneratedName returns the name that the client of l gets because it has no other, or "".
func (c *Compiled) GeneratedName(l *lease.Lease) string {
	if !c.GeneratesNames() || l.Unnamed || l.Bits != 0 {
		return ""
	}
	sub, ok := c.SubnetOf(l.Addr)
	if !ok || sub.Effective.NamePrefix == "" || sub.Effective.NameDomain == "" {
		return ""
	}
	if !c.isNoName(FirstLabel(l.Hostname)) || c.NameOf(l.Addr, "") != "" || c.DeviceHostname(l) != "" {
		return ""
	}
	label := sub.Effective.NamePrefix + "-" + strings.NewReplacer(".", "-", ":", "-").Replace(l.Addr.String())
	if strings.HasSuffix(label, "-") { // A label cannot end in a hyphen.
		label += "0"
	}
	name := label + "." + sub.Effective.NameDomain
	if len(c.ReservedName(name)) > 0 {
		return ""
	}
	return name
}

// GeneratedFrom returns the address in a host name that has the form of a generated name.
func (c *Compiled) GeneratedFrom(hostname string) (netip.Addr, bool) {
	for _, prefix := range c.names.prefixes {
		rest, has := strings.CutPrefix(FirstLabel(hostname), prefix+"-")
		if !has {
			continue
		}
		for _, separator := range []string{".", ":"} {
			if a, err := netip.ParseAddr(strings.ReplaceAll(rest, "-", separator)); err == nil {
				return a, true
			}
		}
	}
	return netip.Addr{}, false
}

// OwnName returns the host name that a client sends, or "" if it has the form of a generated name.
func (c *Compiled) OwnName(hostname string) string {
	if _, generated := c.GeneratedFrom(hostname); generated {
		return ""
	}
	return hostname
}

// isNoName reports whether a client cannot claim the first label of its host name.
func (c *Compiled) isNoName(label string) bool {
	return c.OwnName(label) == "" || slices.Contains(barred, label)
}

// unusedPrefixes warns of ddns.generate if no subnet has both that key and a domain.
func (v *validator) unusedPrefixes() {
	c := v.config
	if !c.anywhere(func(s *Settings) bool { return s.DDNS.Generate != nil && *s.DDNS.Generate != "" }) {
		return
	}
	if len(c.Subnets) > 0 && len(c.Validate()) == 0 && !compile(c).GeneratesNames() {
		v.problem("ddns.generate", "has no effect, because no subnet has both this key and a domain: "+
			"set ddns.domain")
	}
}
