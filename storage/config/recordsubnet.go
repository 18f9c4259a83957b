package config

import (
	"slices"
	"sort"

	"port67/storage/reservation"
)

// A record stores the prefix that its subnet had when the record was written. Prefixes change, so the present
// subnet is derived (design/configuration.md#the-subnet-of-a-record).

// has reports whether r applies in s. A record without an address applies in every subnet that has taken
// over a part of its prefix. An address may have got another use while its record had no effect.
func (s *CompiledSubnet) has(r *reservation.Record) bool {
	switch {
	case r.Subnet == s.Prefix:
		return true
	case s.Link.of.exactPrefixes || s.Delegates:
		return false
	case r.Address.IsValid():
		return s.Prefix.Contains(r.Address) && s.WhyNotReserved(r.Address) == "" &&
			!slices.Contains(s.Neighbours(), r.Address)
	}
	return s.Prefix.Overlaps(r.Subnet)
}

// SubnetsFor returns the subnets in which r applies. Only a record without an address can have several.
func (c *Compiled) SubnetsFor(r *reservation.Record) (out []*CompiledSubnet) {
	if s, ok := c.Subnet(r.Subnet); ok {
		return append(out, s)
	}
	first := r.Spot().Addr
	if s, ok := c.SubnetOf(first); ok && s.has(r) {
		out = append(out, s)
	}
	if r.Address.IsValid() {
		return out
	}
	later := sort.Search(len(c.bySubnet), func(i int) bool { return first.Less(c.bySubnet[i].Prefix.Addr()) })
	for _, s := range c.bySubnet[later:] {
		if !r.Subnet.Overlaps(s.Prefix) {
			break
		}
		if s.has(r) {
			out = append(out, s)
		}
	}
	return out
}

// Planned returns c as if it had other records, without compiling it again. Only the links that are served
// without a quorum use these records, and only when they are found by an address.
func (c *Compiled) Planned(records *reservation.Book) *Compiled {
	next := new(*c)
	next.records = records
	next.bySubnet = slices.Clone(c.bySubnet)
	for _, l := range c.Links {
		if !l.servesWithoutQuorum() {
			continue
		}
		link := new(*l)
		link.of = next
		link.Subnets = nil
		for _, s := range l.Subnets {
			sub := new(*s)
			sub.Link = link
			link.Subnets = append(link.Subnets, sub)
			next.bySubnet[s.Number] = sub
		}
	}
	return next
}
