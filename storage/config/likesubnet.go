package config

import (
	"net/netip"
	"slices"
	"strings"

	"port67/storage/option/opt4"
)

// Like returns a subnet with that prefix and the settings of the model s, whose prefix must have the same
// family and length. The pools, exclusions, routers and relay agents inside the model move to the same place
// in the copy. The copy lacks everything that identifies the model or its link, and the pools of prefixes.
func (s *Subnet) Like(prefix netip.Prefix) Subnet {
	m := shift{from: s.Prefix, to: prefix}
	out := Subnet{
		Prefix:           prefix,
		Classes:          s.Classes,
		Period:           s.Period,
		Settings:         m.settings(s.Settings),
		ReservationScope: s.ReservationScope,
		EarlyReuse:       s.EarlyReuse,
		Allocation:       s.Allocation,
		WithoutQuorum:    s.WithoutQuorum,
		Owner:            s.Owner,
	}
	for _, a := range s.Relays {
		if s.Prefix.Contains(a) {
			out.Relays = append(out.Relays, m.address(a))
		}
	}
	for _, p := range s.Pools {
		if p.Length == 0 {
			p.Range = m.addresses(p.Range)
			p.Settings = m.settings(p.Settings)
			out.Pools = append(out.Pools, p)
		}
	}
	for _, r := range s.Exclude {
		if s.Prefix.Contains(r.First) {
			out.Exclude = append(out.Exclude, m.addresses(r))
		}
	}
	return out
}

// shift moves addresses from one prefix to another of the same length.
type shift struct{ from, to netip.Prefix }

// address returns the address at the place of a in the other prefix. An address outside stays.
func (m shift) address(a netip.Addr) netip.Addr {
	if !m.from.Contains(a) {
		return a
	}
	octets := a.AsSlice()
	from := m.from.Addr().AsSlice()
	for i, to := range m.to.Addr().AsSlice() {
		octets[i] ^= from[i] ^ to
	}
	a, _ = netip.AddrFromSlice(octets)
	return a
}

func (m shift) addresses(r AddrRange) AddrRange {
	return AddrRange{m.address(r.First), m.address(r.Last)}
}

// settings returns a copy of s in which the addresses that must be on the client's link are shifted. No other
// value is shifted, because a server can be in the model.
func (m shift) settings(s Settings) Settings {
	s.Options = slices.Clone(s.Options)
	for i := range s.Options {
		m.option(&s.Options[i])
	}
	s.Guarded = slices.Clone(s.Guarded)
	for i := range s.Guarded {
		if !s.Guarded[i].Template {
			m.option(&s.Guarded[i].Option)
		}
	}
	s.ByClass = slices.Clone(s.ByClass)
	for i := range s.ByClass {
		s.ByClass[i].Settings = m.settings(s.ByClass[i].Settings)
	}
	return s
}

// option shifts routers, the broadcast address, and the gateways of classless routes.
func (m shift) option(o *Option) {
	var data []byte
	switch o.Code {
	case opt4.Routers, opt4.Broadcast:
		for _, a := range addressesIn(o.Data, 4) {
			data = append(data, m.address(a).AsSlice()...)
		}
	case opt4.Routes, opt4.MSRoutes:
		for to, gateway := range routesIn(o.Data) {
			data = append(data, byte(to.Bits()))
			data = append(data, to.Addr().AsSlice()[:(to.Bits()+7)/8]...)
			data = append(data, m.address(gateway).AsSlice()...)
		}
	}
	if len(data) > 0 && len(data) == len(o.Data) { // A site may use these codes for other values.
		o.Data = data
	}
}

// ValuesInside returns the settings of s that name an address in a prefix. s has the option definitions of c.
func (c *Config) ValuesInside(s *Subnet, prefix netip.Prefix) (found []Change) {
	f := &flattener{definitions: c.Definitions()}
	keysOf(f, nil, subnetKeys, s)
	isInside := func(word string) bool {
		a, err := netip.ParseAddr(word)
		if err != nil {
			withPort, _ := netip.ParseAddrPort(word)
			a = withPort.Addr()
		}
		return prefix.Contains(a)
	}
	for _, i := range f.items {
		words := strings.FieldsFunc(i.value, func(r rune) bool { return strings.ContainsRune(` ,/[]{}"'=@`, r) })
		if slices.ContainsFunc(words, isInside) {
			found = append(found, Change{Kind: Added, Path: i.path, Text: i.value, At: &i.Step})
		}
	}
	return found
}
