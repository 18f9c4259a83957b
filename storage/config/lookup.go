package config

import (
	"net/netip"
	"slices"
	"sort"
	"strings"

	"port67/storage/lease"
)

// Link returns the link with that name.
func (c *Compiled) Link(name string) (*Link, bool) { l, ok := c.byLink[name]; return l, ok }

// Subnets returns all subnets of the file by ascending prefix. The caller must not change the slice.
func (c *Compiled) Subnets() []*CompiledSubnet {
	if c.listed != nil {
		return c.listed
	}
	return c.bySubnet
}

// Subnet returns the subnet with that prefix.
func (c *Compiled) Subnet(p netip.Prefix) (*CompiledSubnet, bool) {
	s, ok := c.SubnetOf(p.Addr())
	if !ok || s.Prefix != p {
		return nil, false
	}
	return s, true
}

// SubnetOf returns the innermost subnet whose prefix contains a. An invalid address is in no subnet.
// c may be nil.
func (c *Compiled) SubnetOf(a netip.Addr) (*CompiledSubnet, bool) {
	if c == nil {
		return nil, false
	}
	i := sort.Search(len(c.bySubnet), func(i int) bool { return c.bySubnet[i].Prefix.Addr().Compare(a) > 0 })
	if i == 0 {
		return nil, false
	}
	s := c.bySubnet[i-1]
	for !s.Prefix.Contains(a) {
		if s = s.around; s == nil {
			return nil, false
		}
	}
	return s, true
}

// OnInterface returns the subnets that name an interface, in file order. The caller must not change the
// slice.
func (c *Compiled) OnInterface(name string) []*CompiledSubnet { return c.byInterface[name] }

// WithInterfaceID returns the subnets that list the interface ID of a DHCPv6 relay agent, in file order. The
// caller must not change the slice.
func (c *Compiled) WithInterfaceID(id []byte) []*CompiledSubnet { return c.byInterfaceID[string(id)] }

// BehindRelay returns the subnets that name a relay agent, in file order. The caller must not change the
// slice.
func (c *Compiled) BehindRelay(giaddr netip.Addr) []*CompiledSubnet { return c.byRelay[giaddr] }

// HasServiceAddresses reports whether any subnet has a service address.
func (c *Compiled) HasServiceAddresses() bool { return len(c.byServiceAddr) > 0 }

// ServiceAddress returns the subnet that has a as its service address.
func (c *Compiled) ServiceAddress(a netip.Addr) (*CompiledSubnet, bool) {
	s, ok := c.byServiceAddr[a]
	return s, ok
}

// RARP returns the reservations that answer RARP for the hardware address in k, in file order: at most one
// per link, then at most one global reservation. Each has an address. The caller must not change the slice.
func (c *Compiled) RARP(k lease.Key) []*CompiledReservation { return c.byRARP[k] }

// HasRARP reports whether any reservation has RARP enabled.
func (c *Compiled) HasRARP() bool { return len(c.byRARP) > 0 }

// Contains reports whether a lies in the prefix of a subnet of l.
func (l *Link) Contains(a netip.Addr) bool {
	return slices.ContainsFunc(l.Subnets, func(s *CompiledSubnet) bool { return s.Prefix.Contains(a) })
}

// ReservationAt returns the reservation of address a in s.
func (s *CompiledSubnet) ReservationAt(a netip.Addr) (*CompiledReservation, bool) {
	r, ok := s.byAddr[a]
	if !ok {
		r = s.recordAt(a)
	}
	return r, r != nil
}

// Home returns the configured subnet to which s belongs: s itself or, if s delegates prefixes, the subnet
// that owns the pool.
func (s *CompiledSubnet) Home() *CompiledSubnet {
	if s.of != nil {
		return s.of
	}
	return s
}

// Delegating returns the pools of s that delegate prefixes, each as a subnet of its own, in file order.
func (s *CompiledSubnet) Delegating() (out []*CompiledSubnet) {
	if s.Prefix.Addr().Is4() {
		return nil
	}
	for _, d := range s.Link.Subnets {
		if d.of == s {
			out = append(out, d)
		}
	}
	return out
}

// Excludes reports whether a is in a range that s excludes from its pools.
func (s *Subnet) Excludes(a netip.Addr) bool {
	return slices.ContainsFunc(s.Exclude, func(r AddrRange) bool { return r.Contains(a) })
}

// PoolOf returns the pool of s that contains a. Excluded and reserved addresses are in no pool.
func (s *CompiledSubnet) PoolOf(a netip.Addr) (*CompiledPool, bool) {
	i := sort.Search(len(s.byRange), func(i int) bool { return s.byRange[i].First.Compare(a) > 0 })
	if i == 0 || !s.byRange[i-1].Contains(a) || s.hasRecord(a) {
		return nil, false
	}
	return s.byRange[i-1].pool, true
}

// Size returns the number of addresses or prefixes in p that can be leased dynamically at the same time.
func (p *CompiledPool) Size() uint64 {
	if p.Limit > 0 {
		return min(p.size, p.Limit)
	}
	return p.size
}

// Level is one level of the configuration that contributes settings for a client.
type Level struct {
	// Name describes the level: "global", "part NAME", "shared network NAME", "subnet PREFIX", "pool RANGE",
	// "class NAME" or "reservation of KEY".
	Name     string
	Settings *Settings
}

// Levels returns the levels that EffectiveFor combines for the same arguments, outermost first, so a setting
// comes from the last level that sets it. Levels serves explanations for people, and reads the configuration
// as it was written.
func (c *Compiled) Levels(sub *CompiledSubnet, pool *CompiledPool, res *CompiledReservation, classes []string,
) []Level {
	var out []Level
	add := func(name string, s *Settings) {
		out = append(out, Level{name, s})
		for _, b := range slices.Backward(s.ByClass) {
			if g := compileGuard(b.Classes); g.open(classes) {
				out = append(out, Level{name + ", for " + strings.Join(b.Classes, ", "), &b.Settings})
			}
		}
	}
	if sub == nil {
		add("global", &c.Config.Settings)
	} else {
		sub = sub.Home()
		for _, level := range c.Config.levelsAbove(sub.Part, sub.Prefix) {
			add(level.Name, level.Settings)
		}
		add("subnet "+sub.Prefix.String(), &sub.Settings)
	}
	if pool != nil {
		add("pool "+pool.Range.String(), &pool.Settings)
	}
	for _, class := range slices.Backward(c.withSettings) {
		if slices.Contains(classes, class.Name) {
			add("class "+class.Name, &class.Settings)
		}
	}
	if res != nil {
		name := "reservation of " + res.Address.String()
		if len(res.Keys) > 0 {
			name = "reservation of " + formatKey(res.Keys[0])
		}
		add(name, &res.Settings)
	}
	return out
}

// Origin returns the name of the innermost level for which set returns true, or "default".
func Origin(levels []Level, set func(*Settings) bool) string {
	for _, l := range slices.Backward(levels) {
		if set(l.Settings) {
			return l.Name
		}
	}
	return "default"
}

// OptionOrigins returns the names of the levels that supply an option's value for a client of these classes,
// innermost first. The result is empty if the option is not set, and has several names only if sub-options
// are merged (see option.go). Without classes, templates are left out.
func OptionOrigins(levels []Level, code uint8, classes []string) []string {
	guarded, unguarded := optionLayers(levels, code, classes)
	var out []string
	space := ""
	for i, l := range append(guarded, unguarded...) {
		if i > 0 && (space == "" || l.space != space) {
			break
		}
		if space = l.space; len(out) == 0 || out[len(out)-1] != l.name {
			out = append(out, l.name)
		}
	}
	return out
}

// optionLayer is one level that sets an option.
type optionLayer struct{ name, space string }

// optionLayers returns the levels that set an option with a guard that admits classes, and the levels that
// set it without a guard, innermost first. An unguarded value overrides guarded values of outer levels.
func optionLayers(levels []Level, code uint8, classes []string) (guarded, unguarded []optionLayer) {
	overruled := false
	for _, l := range slices.Backward(levels) {
		for _, o := range l.Settings.Guarded {
			g := compileGuard(o.Classes)
			if o.Code == code && !overruled && (classes != nil || !o.Template) && g.open(classes) {
				guarded = append(guarded, optionLayer{l.Name, o.Space})
			}
		}
		if i, ok := slices.BinarySearchFunc(l.Settings.Options, code, byCode); ok {
			overruled = true
			unguarded = append(unguarded, optionLayer{l.Name, l.Settings.Options[i].Space})
		}
	}
	return guarded, unguarded
}

// AnswersLeaseQueries reports whether any leasequery requester is configured.
func (c *Compiled) AnswersLeaseQueries() bool { return len(c.Config.LeaseQuery.Requesters) > 0 }

// MayQueryLeases reports whether the agent at a may send leasequeries. Access is restricted because leases
// reveal who is where, and since when.
func (c *Compiled) MayQueryLeases(a netip.Addr) bool {
	list := c.Config.LeaseQuery.Requesters
	return slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Contains(a) })
}
