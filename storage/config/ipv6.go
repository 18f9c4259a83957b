package config

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/storage/lease"
)

// Uplink is the part of a delegated prefix that the router does not use downstream, because it numbers the
// router's upstream link (RFC 6603). It is sub-prefix Number, counted from 0, of the given Length.
type Uplink struct {
	Number uint32 `json:"number,omitempty"`
	Length uint8  `json:"length"`
}

// String returns u as it is written in the file: 0/64.
func (u Uplink) String() string { return fmt.Sprintf("%d/%d", u.Number, u.Length) }

func parseUplink(s string) (Uplink, error) {
	n, l, _ := strings.Cut(s, "/")
	number, errN := strconv.ParseUint(n, 10, 32)
	length, errL := strconv.ParseUint(l, 10, 8)
	if errN != nil || errL != nil || length == 0 || length > 128 {
		return Uplink{}, fmt.Errorf("%q is not a part of a prefix: use NUMBER/LENGTH, such as 0/64", s)
	}
	return Uplink{uint32(number), uint8(length)}, nil
}

// forHosts reports whether a is a routable IPv6 unicast address.
func forHosts(a netip.Addr) bool {
	return is6(a) && !a.IsMulticast() && !a.IsLoopback() && !a.IsLinkLocalUnicast() && !a.IsUnspecified()
}

// prefix6 is prefix for IPv6.
func (v *validator) prefix6(path string, p netip.Prefix) bool {
	switch {
	case p != p.Masked():
		v.problem(path, "%s has bits set outside its mask: write %s", p, p.Masked())
	case p.Bits() < 3 || !forHosts(p.Addr()):
		v.problem(path, "%s cannot be used for hosts", p)
	default:
		return true
	}
	return false
}

// linkBits is the prefix length of a link on which hosts form their own addresses (RFC 4291 §2.5.1).
const linkBits = 64

// pool6 checks a pool of an IPv6 subnet. Its range is known to be valid.
func (v *validator) pool6(path string, s *Subnet, p *Pool, prefixOK bool) {
	r := p.Range
	if p.Length > 0 {
		v.delegating(path, s, p)
		return
	}
	if p.Uplink != (Uplink{}) {
		v.problem(path+".uplink", "%s requires length: only a delegated prefix has an uplink", p.Uplink)
	}
	switch {
	case prefixOK && (!s.Prefix.Contains(r.First) || !s.Prefix.Contains(r.Last)):
		v.problem(path+".range", "%s lies outside %s; to delegate prefixes from it, set length", r, s.Prefix)
	case !netip.PrefixFrom(r.First, linkBits).Contains(r.Last):
		v.problem(path+".range", "%s is wider than a /64: an address pool must lie within one /64", r)
	}
}

// delegation is a prefix from which a pool delegates longer prefixes.
type delegation struct {
	prefix netip.Prefix
	path   string  // of the range of the pool
	subnet *Subnet // that owns the pool
}

// delegating checks one prefix delegation pool of s, without comparing it with other pools.
func (v *validator) delegating(path string, s *Subnet, p *Pool) {
	whole, ok := p.Range.prefix()
	switch {
	case !ok:
		v.problem(path+".range", "%s is not a prefix: use one pool for each prefix to delegate from",
			p.Range)
		return
	case !forHosts(whole.Addr()):
		v.problem(path+".range", "%s cannot be used for hosts", whole)
		return
	case int(p.Length) < whole.Bits():
		v.problem(path+".length", "%d: no prefix of that length fits into %s", p.Length, whole)
	}
	u := p.Uplink
	if u != (Uplink{}) && (u.Length <= p.Length || u.Length > 128 || uint64(u.Number)>>(u.Length-p.Length) > 0) {
		v.problem(path+".uplink", "%s: no part of a /%d has that length and number", u, p.Length)
	}
	v.delegated = append(v.delegated, delegation{whole, path + ".range", s})
}

// delegates reports whether r lies in a prefix delegation pool of s.
func (s *Subnet) delegates(r AddrRange) bool {
	return slices.ContainsFunc(s.Pools, func(p Pool) bool {
		return p.Length > 0 && p.Range.Contains(r.First) && p.Range.Contains(r.Last)
	})
}

// delegations checks that no prefix is delegated twice or overlaps the subnet of a link. Pools of the same
// subnet have already been compared.
func (v *validator) delegations() {
	for _, d := range v.delegated {
		for _, p := range v.overlapping(d.prefix) {
			covered := slices.ContainsFunc(d.subnet.Exclude, func(r AddrRange) bool {
				return r.Contains(p.Addr()) && r.Contains(LastAddr(p))
			})
			if !covered {
				v.problem(d.path, "%s overlaps the subnet %s, whose addresses are on a link: add the subnet to "+
					"exclude, or delegate from another prefix", d.prefix, p)
				break
			}
		}
	}
	slices.SortStableFunc(v.delegated, func(a, b delegation) int { return comparePrefixes(a.prefix, b.prefix) })
	for i, outer := 1, 0; i < len(v.delegated); i++ {
		a, b := &v.delegated[outer], &v.delegated[i]
		switch {
		case !a.prefix.Overlaps(b.prefix):
			outer = i
		case a.subnet != b.subnet:
			v.problem(b.path, "%s overlaps %s, from which %s delegates: a prefix can be delegated to only one router",
				b.prefix, a.prefix,
				v.config.DescribePath(strings.TrimSuffix(a.path, ".range")))
		}
	}
}

// overlapping returns the prefixes of the subnets that overlap p: the subnet that contains p, or the subnets
// inside p.
func (v *validator) overlapping(p netip.Prefix) (out []netip.Prefix) {
	if s := v.subnetOf(p.Addr()); s != nil && s.Prefix.Bits() <= p.Bits() {
		return []netip.Prefix{s.Prefix}
	}
	from, _ := slices.BinarySearchFunc(v.prefixes, p.Addr(), func(i indexed[netip.Prefix], a netip.Addr) int {
		return i.value.Addr().Compare(a)
	})
	for _, s := range v.prefixes[from:] {
		if !p.Contains(s.value.Addr()) {
			break
		}
		out = append(out, s.value)
	}
	return out
}

// reservedPrefix is a prefix that is reserved for a client.
type reservedPrefix struct {
	prefix netip.Prefix
	path   string
	subnet netip.Prefix // that lists the reservation; zero for a global reservation
}

// reservedPrefix checks p on its own, and records it for reservedPrefixes.
func (v *validator) reservedPrefix(path string, p, subnet netip.Prefix) {
	switch {
	case !p.IsValid() || subnet.IsValid() && subnet.Addr().Is4(): // Unset, or already refused as IPv6-only.
	case !is6(p.Addr()) || p.Bits() == 0 || p.Bits() > 127:
		v.problem(path, "%s is not an IPv6 prefix that can be delegated", p)
	case p != p.Masked():
		v.problem(path, "%s has bits set outside its mask: write %s", p, p.Masked())
	default:
		v.reserved = append(v.reserved, reservedPrefix{p, path, subnet})
	}
}

// reservedPrefixes checks that each reserved prefix lies in a delegation pool on its client's link, and is
// reserved only once.
func (v *validator) reservedPrefixes() {
	for _, r := range v.reserved {
		i, _ := slices.BinarySearchFunc(v.delegated, r.prefix, func(d delegation, p netip.Prefix) int {
			return cmp.Or(comparePrefixes(d.prefix, p), -1) // after an equal prefix
		})
		here := i > 0 && v.delegated[i-1].prefix.Overlaps(r.prefix)
		if !here || r.subnet.IsValid() && !v.onOneLink(r.subnet, v.delegated[i-1].subnet.Prefix) {
			v.problem(r.path, "%s is not in a pool with length on the client's link: add such a pool that contains it",
				r.prefix)
		}
	}
	slices.SortStableFunc(v.reserved, func(a, b reservedPrefix) int {
		return comparePrefixes(a.prefix, b.prefix)
	})
	for i, outer := 1, 0; i < len(v.reserved); i++ {
		a, b := v.reserved[outer], v.reserved[i]
		if !a.prefix.Overlaps(b.prefix) {
			outer = i
			continue
		}
		v.problem(b.path, "%s overlaps %s of %s: a prefix can be reserved only once", b.prefix, a.prefix,
			v.config.DescribePath(strings.TrimSuffix(a.path, ".prefix")))
	}
}

// suffixOfIPv6 is appended to the name of a shared network to name its IPv6 link. Configured names cannot
// contain a slash.
const suffixOfIPv6 = "/6"

// addPools6 compiles the pools of the IPv6 subnet s. holes are addresses that no pool may assign.
func (c *Compiled) addPools6(s *CompiledSubnet, holes []AddrRange) {
	var taken []lease.Range
	for _, r := range holes {
		taken = append(taken, lease.Range(r))
	}
	for _, a := range s.Relays {
		taken = append(taken, lease.Range{First: a, Last: a})
	}
	for i := range s.Subnet.Pools {
		p := &s.Subnet.Pools[i]
		if p.Length == 0 {
			s.addPool6(p).fill(append(noHosts(s.Prefix, p.Range), taken...))
			continue
		}
		whole, _ := p.Range.prefix()
		own := Subnet{
			Prefix: whole, Classes: s.Classes, Period: s.Period, Settings: s.Settings, Exclude: s.Exclude,
			EarlyReuse: s.EarlyReuse, Allocation: s.Subnet.Allocation, Owner: s.Owner,
		}
		d := &CompiledSubnet{
			Subnet: &own, Allocation: s.Allocation, Link: s.Link, Effective: s.Effective, Delegates: true, of: s,
			guard: s.guard, byAddr: make(map[netip.Addr]*CompiledReservation),
		}
		d.addPool6(p)
		s.Link.Subnets = append(s.Link.Subnets, d)
		c.bySubnet = append(c.bySubnet, d)
	}
	slices.SortFunc(s.byRange, func(a, b poolRange) int { return a.First.Compare(b.First) })
}

func (s *CompiledSubnet) addPool6(p *Pool) *CompiledPool {
	out := &CompiledPool{
		Pool: p, Subnet: s, Effective: s.Effective.under(&p.Settings), Limit: uint64(p.Limit),
		guard: guardOf(p.Classes, p.Period),
	}
	s.Pools = append(s.Pools, out)
	return out
}

// fill computes the assignable ranges of the IPv6 pool p: its range without holes.
func (p *CompiledPool) fill(holes []lease.Range) {
	if p.Length == 0 {
		p.Limit = cmp.Or(p.Limit, LimitAddresses6)
	}
	p.Ranges = lease.Range(p.Range).Cut(holes, p.Length)
	for _, r := range p.Ranges {
		n := r.Size(p.Length)
		if p.size += n; p.size < n {
			p.size = math.MaxUint64
		}
		p.Subnet.byRange = append(p.Subnet.byRange, poolRange{r, p})
	}
}

// noHosts returns the addresses in the /64 of r that no host may use: the Subnet-Router anycast address (RFC
// 4291 §2.6.1) and addresses with reserved interface identifiers (RFC 5453).
func noHosts(subnet netip.Prefix, r AddrRange) []lease.Range {
	if subnet.Bits() > linkBits {
		if a := subnet.Addr(); unusable(subnet, a) {
			return []lease.Range{{First: a, Last: a}}
		}
		return nil
	}
	at := func(identifier uint64) netip.Addr {
		b := r.First.As16()
		binary.BigEndian.PutUint64(b[8:], identifier)
		return netip.AddrFrom16(b)
	}
	return []lease.Range{
		{First: at(0), Last: at(0)},
		{First: at(0x0200_5eff_fe00_0000), Last: at(0x0200_5eff_feff_ffff)},
		{First: at(0xfdff_ffff_ffff_ff80), Last: at(0xfdff_ffff_ffff_ffff)},
	}
}

// joinIPv6 connects the IPv4 and IPv6 links of each shared network, and finds the subnets that lie inside a
// delegation pool. All subnets must already be compiled.
func (c *Compiled) joinIPv6() {
	for _, l := range c.Links {
		if name, ok := strings.CutSuffix(l.Name, suffixOfIPv6); ok && c.byLink[name] != nil {
			l.Twin = c.byLink[name]
			l.Twin.Twin = l
		}
	}
	var open []*CompiledSubnet
	for _, s := range c.bySubnet {
		for len(open) > 0 && !open[len(open)-1].Prefix.Contains(s.Prefix.Addr()) {
			open = open[:len(open)-1]
		}
		if len(open) > 0 {
			s.around = open[len(open)-1]
		}
		if s.Delegates {
			open = append(open, s)
			c.listed = []*CompiledSubnet{}
		}
	}
	if c.listed != nil {
		c.listed = slices.DeleteFunc(slices.Clone(c.bySubnet), func(s *CompiledSubnet) bool { return s.Delegates })
	}
}

// delegate compiles the prefix delegation pools. Reservations must already be compiled, because reserved
// prefixes are cut out of the pools.
func (c *Compiled) delegate() {
	holes := make(map[*CompiledSubnet][]lease.Range)
	for _, r := range c.withPrefix {
		first := r.Prefix.Addr()
		if s, ok := c.SubnetOf(first); ok {
			s.byAddr[first] = r
			holes[s] = append(holes[s], lease.Range{First: first, Last: LastAddr(r.Prefix)})
		}
	}
	for _, s := range c.bySubnet {
		if !s.Delegates {
			continue
		}
		for _, r := range s.Exclude {
			holes[s] = append(holes[s], lease.Range(r))
		}
		s.Pools[0].fill(holes[s])
	}
}
