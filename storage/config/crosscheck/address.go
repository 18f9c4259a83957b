// Package crosscheck validates a configuration together with the records
// (design/configuration.md#configuration-and-records-together).
//
//	address.go  the addresses that no record may have
//	change.go   the links on which a new configuration changes the reservations
//	part.go     the subnets and reserved addresses in a prefix
//	record.go   where a record applies, and why it has no effect
//
// This package is pure.
package crosscheck

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/storage/config"
	"port67/storage/reservation"
)

// Routers caches the routers and relay agents of each link.
type Routers map[*config.Link][]netip.Addr

func (all Routers) of(l *config.Link) []netip.Addr {
	own, known := all[l]
	if !known {
		for _, s := range l.Subnets {
			own = append(own, s.Neighbours()...)
		}
		all[l] = own
	}
	return own
}

// Has reports whether a is a router or relay agent on the link of sub.
func (all Routers) Has(sub *config.CompiledSubnet, a netip.Addr) bool {
	return slices.Contains(all.of(sub.Link), a)
}

// Refusal returns why a command cannot reserve a, if a is a router or relay agent, and otherwise "". A router
// may use DHCP itself, so the text of the configuration can reserve its address.
func (all Routers) Refusal(sub *config.CompiledSubnet, a netip.Addr) string {
	if !all.Has(sub, a) {
		return ""
	}
	return fmt.Sprintf("%v is a router or relay agent of %v: correct the address or, if it is for that "+
		"router, reserve the address in the configuration file", a, sub.Prefix)
}

// Clash is a reserved address that the configuration also uses for another purpose.
type Clash struct {
	Addr   netip.Addr
	Use    string // such as "a router or relay agent"
	InFile bool   // the reservation is in the configuration, which is allowed for a router
}

const asRouter = "a router or relay agent"

// Clashes returns the clashes of c, which may be nil, with its own reservations and with the records.
func Clashes(c *config.Compiled, records *reservation.Book) (out []Clash) {
	if c == nil {
		return nil
	}
	seen := map[netip.Addr]bool{}
	check := func(l *config.Link, a netip.Addr, use string) {
		sub, ok := c.SubnetOf(a)
		if !ok || sub.Link != l || seen[a] {
			return
		}
		r, reserved := sub.ReservationAt(a)
		if reserved || records.Has(a) {
			seen[a] = true
			out = append(out, Clash{a, use, reserved && r.Record == 0})
		}
	}
	for _, s := range c.Subnets() {
		check(s.Link, s.ServiceAddress, "a service address")
		for _, a := range s.Neighbours() {
			check(s.Link, a, asRouter)
		}
		for _, a := range []netip.Addr{s.Prefix.Addr(), config.LastAddr(s.Prefix)} {
			if records.Has(a) && s.WhyNotReserved(a) != "" {
				check(s.Link, a, "a network or broadcast address")
			}
		}
	}
	return out
}

// NewClashes returns the clashes of next that old does not have. Stored clashes must not block other changes.
func NewClashes(old, next *config.Compiled, records *reservation.Book) []Clash {
	found := Clashes(next, records)
	if len(found) == 0 {
		return nil
	}
	known := map[Clash]bool{}
	for _, c := range Clashes(old, records) {
		known[c] = true
	}
	return slices.DeleteFunc(found, func(c Clash) bool { return known[c] })
}

// String describes a new clash with its remedy.
func (c Clash) String() string {
	if c.InFile {
		return fmt.Sprintf("%v is %s, and this file reserves it for a device: correct one of the two addresses, "+
			"unless that device is the router", c.Addr, c.Use)
	}
	text := fmt.Sprintf("%v would be %s, but is reserved for a device: correct the configuration, or first run "+
		"dhcpctl reservation delete %[1]v", c.Addr, c.Use)
	if c.Use == asRouter {
		text += "; a router that uses DHCP needs its reservation in the file"
	}
	return text
}
