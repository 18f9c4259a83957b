package admin

import (
	"net/netip"
	"strings"

	"port67/storage"
	"port67/storage/lease"
	"port67/storage/text"
)

// unit is the object of a lease: an address or a delegated prefix.
type unit struct {
	addr netip.Addr
	bits uint8 // as in lease.Lease
}

func unitOf(l *lease.Lease) unit { return unit{l.Addr, l.Bits} }

// String returns u in its usual notation.
func (u unit) String() string { return lease.UnitWords(u.addr, u.bits) }

// prefix returns the prefix that contains exactly u.
func (u unit) prefix() netip.Prefix {
	if u.bits > 0 {
		return netip.PrefixFrom(u.addr, int(u.bits))
	}
	return host(u.addr)
}

// parseUnit parses the address or delegated prefix in a request field.
func parseUnit(field, words string) (unit, error) {
	if !strings.Contains(words, "/") {
		a, err := parseAddr(field, words)
		return unit{addr: a}, err
	}
	p, err := netip.ParsePrefix(text.Trim(words))
	switch {
	case err != nil:
		return unit{}, errField(field, "%q is neither an address such as 10.67.0.100 nor a delegated prefix such "+
			"as 2001:db8:1000:ab00::/56", words)
	case p.IsSingleIP():
		return unit{addr: p.Addr().Unmap()}, nil
	case p.Addr().Is4():
		return unit{}, errField(field, "%s is a prefix, and only IPv6 prefixes are delegated: give one address", p)
	case p != p.Masked():
		return unit{}, errField(field, "%s has host bits set: did you mean %s", p, p.Masked())
	case p.Bits() == 0:
		return unit{}, errField(field, "%s covers all addresses: give one address or delegated prefix", p)
	}
	return unit{p.Addr(), uint8(p.Bits())}, nil
}

// leaseAround returns the lease of u, or else the lease of the delegated prefix that contains u.
func leaseAround(v storage.View, u unit) (lease.Lease, bool) {
	if l, ok := v.Lease(u.addr); ok && l.Bits == u.bits {
		return l, true
	}
	if u.addr.Is4() {
		return lease.Lease{}, false
	}
	for bits := u.prefix().Bits(); bits > 0; bits-- {
		first := netip.PrefixFrom(u.addr, bits).Masked().Addr()
		if l, ok := v.Lease(first); ok && l.Bits > 0 && int(l.Bits) <= bits {
			return l, true
		}
	}
	return lease.Lease{}, false
}

// placeOf returns the prefix for which an account needs permission to change the lease of u. For a delegated
// prefix, this is the subnet that has the pool.
func (b backend) placeOf(u unit) netip.Prefix {
	place := u.prefix()
	b.cluster.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		if s, ok := v.Config().SubnetOf(u.addr); ok && s.Delegates {
			place = s.Home().Prefix
		}
	})
	return place
}
