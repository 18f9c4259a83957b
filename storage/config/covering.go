package config

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"sort"
)

// coveringPrefix is a reserved prefix that contains a subnet outside the router's uplink.
type coveringPrefix struct {
	reservedPrefix
	covered netip.Prefix
}

// coveringPrefixes returns the reserved prefixes of a valid configuration that cover a subnet. v must have
// sorted its subnets.
func (v *validator) coveringPrefixes() (out []coveringPrefix) {
	pools := v.config.poolsWithUplink()
	look := func(path string, list []Reservation) {
		for i := range list {
			p := list[i].Prefix
			if !p.IsValid() {
				continue
			}
			for _, subnet := range v.overlapping(p) {
				if !uplinkOf(pools, p).contains(p, subnet) {
					at := fmt.Sprintf("%s[%d].prefix", path, i)
					out = append(out, coveringPrefix{reservedPrefix{prefix: p, path: at}, subnet})
					break
				}
			}
		}
	}
	look("reservations", v.config.Reservations)
	for i := range v.config.Subnets {
		if s := &v.config.Subnets[i]; s.Prefix.Addr().Is6() {
			look(fmt.Sprintf("subnets[%d].reservations", i), s.Reservations)
		}
	}
	return out
}

// poolsWithUplink returns the prefix pools that have an uplink, ascending.
func (c *Config) poolsWithUplink() (out []*Pool) {
	for i := range c.Subnets {
		for j := range c.Subnets[i].Pools {
			if p := &c.Subnets[i].Pools[j]; p.Uplink != (Uplink{}) {
				out = append(out, p)
			}
		}
	}
	slices.SortFunc(out, func(a, b *Pool) int { return a.Range.First.Compare(b.Range.First) })
	return out
}

// uplinkOf returns the uplink of the pool in which prefix p lies, or the zero Uplink. pools are ascending.
func uplinkOf(pools []*Pool, p netip.Prefix) Uplink {
	i := sort.Search(len(pools), func(i int) bool { return !pools[i].Range.Last.Less(p.Addr()) })
	if i == len(pools) || !pools[i].Range.Contains(p.Addr()) {
		return Uplink{}
	}
	return pools[i].Uplink
}

// contains reports whether subnet lies in the part u of the delegated prefix p.
func (u Uplink) contains(p, subnet netip.Prefix) bool {
	if int(u.Length) <= p.Bits() || subnet.Bits() < int(u.Length) {
		return false
	}
	octets := subnet.Addr().As16()
	var number uint64 // of the part in which subnet lies
	for bit := p.Bits(); bit < int(u.Length) && number <= math.MaxUint32; bit++ {
		number = number<<1 | uint64(octets[bit/8]>>(7-bit%8)&1)
	}
	return number == uint64(u.Number)
}

// CoveringPrefixes returns the reserved prefixes that contain a subnet, other than the uplink of their
// router. Only the lease table keeps such a prefix and the addresses of that subnet apart.
func (c *Compiled) CoveringPrefixes() (out []netip.Prefix) {
	if len(c.withPrefix) == 0 {
		return nil
	}
	v := validator{config: c.Config}
	v.sortSubnets()
	for _, one := range v.coveringPrefixes() {
		out = append(out, one.prefix)
	}
	return out
}

// coveredSubnets warns of reserved prefixes that cover a subnet.
func (v *validator) coveredSubnets() {
	for _, one := range v.coveringPrefixes() {
		v.problem(one.path, "%s contains the subnet %s, so the router gets no prefix while a host has an address "+
			"there, and the hosts get none while the router has its prefix: reserve another prefix or, if the "+
			"subnet is the router's own link, set uplink in the pool", one.prefix, one.covered)
	}
}
