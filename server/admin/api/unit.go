package api

import (
	"net/netip"
	"strings"

	"port67/internal/textfile"
	"port67/storage"
	"port67/storage/lease"
)

// Unit is the object of a lease: an address or a delegated prefix.
type Unit struct {
	Addr netip.Addr
	Bits uint8 // as in lease.Lease
}

// UnitOf returns the address or prefix that l covers.
func UnitOf(l *lease.Lease) Unit { return Unit{l.Addr, l.Bits} }

// String returns u in its usual notation.
func (u Unit) String() string { return lease.FormatUnit(u.Addr, u.Bits) }

// Prefix returns the prefix that contains exactly u.
func (u Unit) Prefix() netip.Prefix {
	if u.Bits > 0 {
		return netip.PrefixFrom(u.Addr, int(u.Bits))
	}
	return Host(u.Addr)
}

// ParseUnit parses the address or delegated prefix in a request field.
func ParseUnit(field, text string) (Unit, error) {
	if !strings.Contains(text, "/") {
		a, err := ParseAddr(field, text)
		return Unit{Addr: a}, err
	}
	p, err := netip.ParsePrefix(textfile.Trim(text))
	switch {
	case err != nil:
		return Unit{}, ErrField(field, "%q is neither an address such as 10.67.0.100 nor a delegated prefix such "+
			"as 2001:db8:1000:ab00::/56", text)
	case p.IsSingleIP():
		return Unit{Addr: p.Addr().Unmap()}, nil
	case p.Addr().Is4():
		return Unit{}, ErrField(field, "%s is a prefix, and only IPv6 prefixes are delegated: give one address", p)
	case p != p.Masked():
		return Unit{}, ErrField(field, "%s has host bits set: did you mean %s", p, p.Masked())
	case p.Bits() == 0:
		return Unit{}, ErrField(field, "%s covers all addresses: give one address or delegated prefix", p)
	}
	return Unit{p.Addr(), uint8(p.Bits())}, nil
}

// LeaseAround returns the lease of u, or else the lease of the delegated prefix that contains u.
func LeaseAround(v storage.View, u Unit) (lease.Lease, bool) {
	if l, ok := v.Lease(u.Addr); ok && l.Bits == u.Bits {
		return l, true
	}
	if u.Addr.Is4() {
		return lease.Lease{}, false
	}
	for bits := u.Prefix().Bits(); bits > 0; bits-- {
		first := netip.PrefixFrom(u.Addr, bits).Masked().Addr()
		if l, ok := v.Lease(first); ok && l.Bits > 0 && int(l.Bits) <= bits {
			return l, true
		}
	}
	return lease.Lease{}, false
}

// PlaceOf returns the prefix for which an account needs permission to change the lease of u. For a delegated
// prefix, this is the subnet that has the pool.
func (b Backend) PlaceOf(u Unit) netip.Prefix {
	place := u.Prefix()
	b.Cluster.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		if s, ok := v.Config().SubnetOf(u.Addr); ok && s.Delegates {
			place = s.Home().Prefix
		}
	})
	return place
}
