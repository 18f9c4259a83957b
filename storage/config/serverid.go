package config

import (
	"net/netip"
)

// SharedIdentifier returns the server identifier that all nodes use for s. It is invalid if each node uses
// its own address.
func (s *Subnet) SharedIdentifier() netip.Addr {
	if s.ServerID.IsValid() {
		return s.ServerID
	}
	return s.ServiceAddress
}

// IsSharedIdentifier reports whether a is the SharedIdentifier of any subnet.
func (c *Compiled) IsSharedIdentifier(a netip.Addr) bool {
	return c.byServiceAddr[a] != nil || c.serverIDs[a]
}

func (v *validator) serviceAddress(path string, s *Subnet) {
	switch a := s.ServiceAddress; {
	case !a.IsValid():
	case !s.Prefix.Contains(a):
		v.problem(path, "%s lies outside %s", a, s.Prefix)
	default:
		v.notForClients(path, a, s, "")
	}
}

func (v *validator) serverID(path string, s *Subnet) {
	switch a := s.ServerID; {
	case !a.IsValid():
	case s.ServiceAddress.IsValid():
		v.problem(path, "service-address also sets the server identifier: remove one of the keys")
	case !a.IsGlobalUnicast():
		v.problem(path, "clients cannot send renewals to %s: use the address that forwards to the nodes", a)
	case v.subnetOf(a) != nil:
		v.notForClients(path, a, v.subnetOf(a), " of "+v.subnetOf(a).Prefix.String())
	}
}

// notForClients checks that a is a host address of s that no pool gives out. of follows the name of a pool.
func (v *validator) notForClients(path string, a netip.Addr, s *Subnet, of string) {
	if unusable(s.Prefix, a) {
		v.problem(path, "%s is the network or broadcast address of %s", a, s.Prefix)
	}
	for j := range s.Pools {
		excluded := s.Excludes(a)
		if s.Pools[j].Range.Contains(a) && !excluded {
			v.problem(path, "%s lies in pools[%d]%s: exclude it there", a, j, of)
		}
	}
}
