package config

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/lease"
)

// AddrRange is the addresses from First to Last, inclusive.
type AddrRange struct {
	First netip.Addr `json:"first"`
	Last  netip.Addr `json:"last"`
}

// ParseAddrRange reads 10.67.0.10-10.67.0.90, a single address, or a prefix, which means all of its
// addresses.
func ParseAddrRange(s string) (AddrRange, error) { return parseRange(s, "IPv4", netip.Addr.Is4) }

// ParseAddrRange6 is ParseAddrRange for IPv6.
func ParseAddrRange6(s string) (AddrRange, error) { return parseRange(s, "IPv6", is6) }

// parseAnyRange is ParseAddrRange for IPv4 and IPv6.
func parseAnyRange(s string) (AddrRange, error) {
	if strings.Count(s, ":") > 1 {
		return ParseAddrRange6(s)
	}
	return ParseAddrRange(s)
}

func parseRange(s, version string, fits func(netip.Addr) bool) (AddrRange, error) {
	s = strings.TrimSpace(s)
	if p, err := netip.ParsePrefix(s); err == nil && fits(p.Addr()) {
		if p != p.Masked() {
			return AddrRange{}, fmt.Errorf("%s has bits set outside its mask: write %s", s, p.Masked())
		}
		return AddrRange{p.Addr(), LastAddr(p)}, nil
	}
	first, last, found := strings.Cut(strings.Replace(s, "–", "-", 1), "-") // Word processors insert an en dash.
	if !found {
		last = first
	}
	a, errA := netip.ParseAddr(strings.TrimSpace(first))
	b, errB := netip.ParseAddr(strings.TrimSpace(last))
	if errA != nil || errB != nil || !fits(a) || !fits(b) {
		return AddrRange{}, fmt.Errorf("%q is not a range of %s addresses: use FIRST-LAST, an address or a prefix",
			s, version)
	}
	return AddrRange{a, b}, nil
}

// is6 reports whether a is an IPv6 address that is not IPv4-mapped and has no zone.
func is6(a netip.Addr) bool { return a.Is6() && !a.Is4In6() && a.Zone() == "" }

// String returns r in the syntax of the configuration file. An IPv6 range that equals a prefix is written as
// that prefix.
func (r AddrRange) String() string {
	if r.First == r.Last {
		return r.First.String()
	}
	if p, ok := r.prefix(); ok {
		return p.String()
	}
	return r.First.String() + "-" + r.Last.String()
}

// Contains reports whether a lies in r.
func (r AddrRange) Contains(a netip.Addr) bool { return lease.Range(r).Contains(a) }

// prefix returns the IPv6 prefix that covers exactly r, or false if there is no such prefix.
func (r AddrRange) prefix() (netip.Prefix, bool) {
	if !is6(r.First) || !is6(r.Last) {
		return netip.Prefix{}, false
	}
	a, b, same := r.First.As16(), r.Last.As16(), 0
	for same < 128 && (a[same/8]^b[same/8])&(0x80>>(same%8)) == 0 {
		same++
	}
	p := netip.PrefixFrom(r.First, same)
	return p, p == p.Masked() && r.Last == LastAddr(p)
}

// valid reports whether r is an ascending range of IPv4 addresses.
func (r AddrRange) valid() bool {
	return r.First.Is4() && r.Last.Is4() && r.First.Compare(r.Last) <= 0
}

// Overlaps reports whether r and o share an address.
func (r AddrRange) Overlaps(o AddrRange) bool {
	return r.First.Compare(o.Last) <= 0 && o.First.Compare(r.Last) <= 0
}

// size returns the number of addresses in r, which must be a valid IPv4 range.
func (r AddrRange) size() uint64 {
	return uint64(number(r.Last)) - uint64(number(r.First)) + 1
}

// cut returns the parts of r that lie outside all holes, in ascending order. It sorts holes.
func (r AddrRange) cut(holes []AddrRange) []lease.Range {
	slices.SortFunc(holes, func(a, b AddrRange) int { return a.First.Compare(b.First) })
	var out []lease.Range
	next, last := uint64(number(r.First)), uint64(number(r.Last))
	for _, h := range holes {
		if !h.valid() || uint64(number(h.Last)) < next || uint64(number(h.First)) > last {
			continue
		}
		if first := uint64(number(h.First)); first > next {
			out = append(out, lease.Range{First: address(next), Last: address(first - 1)})
		}
		next = uint64(number(h.Last)) + 1
	}
	if next <= last {
		out = append(out, lease.Range{First: address(next), Last: address(last)})
	}
	return out
}

// number converts an IPv4 address to a number; address is the inverse.
func number(a netip.Addr) uint32 {
	b := a.As4()
	return binary.BigEndian.Uint32(b[:])
}

func address(n uint64) netip.Addr {
	var b [4]byte
	binary.BigEndian.PutUint32(b[:], uint32(n))
	return netip.AddrFrom4(b)
}

// LastAddr returns the last address of a prefix. For IPv4 this is the broadcast address, if the prefix has
// one.
func LastAddr(p netip.Prefix) netip.Addr {
	if p.Addr().Is6() {
		return lease.LastOf(p.Masked().Addr(), uint8(p.Bits()))
	}
	return address(uint64(number(p.Masked().Addr())) + 1<<(32-p.Bits()) - 1)
}

// unusable reports whether a is the network or broadcast address of p, which no host may use (RFC 1122
// §3.2.1.3). A /31 or /32 has neither (RFC 3021 §2.1). In IPv6 the first address is the Subnet-Router anycast
// address (RFC 4291 §2.6.1), except on point-to-point links between routers (RFC 6164).
func unusable(p netip.Prefix, a netip.Addr) bool {
	if p.Addr().Is6() {
		return p.Bits() < 127 && a == p.Addr()
	}
	return p.Bits() <= 30 && (a == p.Addr() || a == LastAddr(p))
}

// ParseRequester reads the IPv4 address of an agent, or a prefix that covers several agents.
func ParseRequester(s string) (netip.Prefix, error) {
	s = strings.TrimSpace(s)
	if a, err := netip.ParseAddr(s); err == nil && a.Is4() {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(s)
	if err != nil || !p.Addr().Is4() {
		return netip.Prefix{}, fmt.Errorf("%q is neither an IPv4 address nor a prefix: use a value such as "+
			"10.67.0.1 or "+
			"10.67.0.0/24", s)
	}
	return p, nil
}

// parseNetwork reads an IPv4 or IPv6 address or prefix.
func parseNetwork(s string) (netip.Prefix, error) {
	s = strings.TrimSpace(s)
	if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" {
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(s)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("%q is neither an IP address nor a prefix: use a value such as "+
			"10.67.0.53 or "+
			"2001:db8::/64", s)
	}
	return p, nil
}

// FormatRequester formats p in the syntax of ParseRequester.
func FormatRequester(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}
