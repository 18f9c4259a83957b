package importer

import (
	"slices"
	"strings"

	"port67/storage/config"
)

// This file holds the defaults of other DHCP servers that differ from ours and that their files do not show.
// An import carries each default over, or names it in the report with our setting (see the package comment).
// defaults.go has the tables.
//
// Defaults that the translation of a file depends on, such as lease times, are in the importers.

// Server is the name of another server in a report.
type Server string

// The servers.
const (
	Kea     Server = "Kea"
	ISC     Server = "dhcpd"
	Dnsmasq Server = "dnsmasq"
	Windows Server = "Windows"
)

// behavior is something that other servers do by default.
type behavior struct {
	subject string
	of      []Server
	// matters reports whether the behavior concerns a subnet. If it concerns no subnet, it is skipped.
	matters func(*config.Config, *config.Subnet) bool
	// why and todo are the texts of the entry. SERVER in why stands for the name of the server.
	why, todo string
	// minor is set if the operator has nothing to decide. Only the complete report lists the entry.
	minor bool
}

// carriedBehavior is a behavior that an import reproduces with a top-level setting.
type carriedBehavior struct {
	behavior
	setting func(*config.Settings) **bool
	value   bool
}

// AddImplicitDefaults writes the defaults of a server into its imported configuration c, unless the server's
// file has set them. It appends the entries to r, with the first line of file as their place. No entry is an
// omission, so a default never fails a strict import.
func AddImplicitDefaults(from Server, file string, c *config.Config, r *Report) {
	for _, b := range carried {
		if setting := b.setting(&c.Settings); *setting == nil && b.applies(from, c) {
			*setting = new(b.value)
			b.report(from, file, r)
		}
	}
	for _, b := range slices.Concat(weakening, inexact) {
		if b.applies(from, c) {
			b.report(from, file, r)
		}
	}
}

func (b behavior) applies(from Server, c *config.Config) bool {
	if !slices.Contains(b.of, from) {
		return false
	}
	for i := range c.Subnets {
		if b.matters(c, &c.Subnets[i]) {
			return true
		}
	}
	return false
}

func (b behavior) report(from Server, file string, r *Report) {
	verdict := Changed
	if b.minor {
		verdict = Imported
	}
	at := Place{File: file, Line: 1, Column: 1, Element: "default for " + b.subject}
	r.Say(at, verdict, strings.ReplaceAll(b.why, "SERVER", string(from)), b.todo)
}

func isIPv4(_ *config.Config, s *config.Subnet) bool { return s.Prefix.Addr().Is4() }

func hasPool(_ *config.Config, s *config.Subnet) bool { return len(s.Pools) > 0 }

func hasIPv4Pool(c *config.Config, s *config.Subnet) bool { return isIPv4(c, s) && hasPool(c, s) }

func hasAuthoritativePool(c *config.Config, s *config.Subnet) bool {
	return hasIPv4Pool(c, s) && c.Authoritative != nil && *c.Authoritative
}

func lacksAllocation(c *config.Config, s *config.Subnet) bool {
	var unset config.Allocation
	return hasPool(c, s) && s.Allocation == unset
}

func usesIdentifiers(c *config.Config, s *config.Subnet) bool {
	return hasIPv4Pool(c, s) && c.Identity.Match != config.MatchHardware &&
		s.Identity.Match != config.MatchHardware
}

func writesNames(c *config.Config, _ *config.Subnet) bool { return len(c.Zones) > 0 }

// hasReservations includes a subnet without pools, whose reservations may come from a database or an API.
func hasReservations(c *config.Config, s *config.Subnet) bool {
	return len(c.Reservations)+len(s.Reservations) > 0 || !hasPool(c, s)
}
