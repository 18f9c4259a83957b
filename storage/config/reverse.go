package config

import (
	"net/netip"
	"strconv"
	"strings"
)

// The domains for reverse look-ups (RFC 1035 §3.5, RFC 3596 §2.5).
const (
	tree4 = "in-addr.arpa"
	tree6 = "ip6.arpa"
)

// ParseReverseName reads the reverse name of an address or of a prefix. whole is true for an address. ok is
// false if name is neither.
func ParseReverseName(name string) (p netip.Prefix, whole, ok bool) {
	if labels, is4 := strings.CutSuffix(name, "."+tree4); is4 {
		return prefixOf(strings.Split(labels, "."), 10, 8, make([]byte, 4))
	}
	if labels, is6 := strings.CutSuffix(name, "."+tree6); is6 {
		return prefixOf(strings.Split(labels, "."), 16, 4, make([]byte, 16))
	}
	return netip.Prefix{}, false, false
}

// prefixOf reads labels from last to first. Each label holds width bits of the address.
func prefixOf(labels []string, base, width int, addr []byte) (p netip.Prefix, whole, ok bool) {
	n := len(labels)
	if n*width > len(addr)*8 {
		return netip.Prefix{}, false, false
	}
	for i := range n {
		label := labels[n-1-i]
		v, err := strconv.ParseUint(label, base, width)
		if err != nil || strconv.FormatUint(v, base) != label {
			return netip.Prefix{}, false, false
		}
		at := i * width
		addr[at/8] |= byte(v) << (8 - width - at%8)
	}
	a, _ := netip.AddrFromSlice(addr)
	return netip.PrefixFrom(a, n*width), n*width == len(addr)*8, true
}

// ReverseName returns the reverse name of a prefix, whose length must end on a label boundary.
func ReverseName(p netip.Prefix) string {
	base, width, tree := 16, 4, tree6
	if p.Addr().Is4() {
		base, width, tree = 10, 8, tree4
	}
	var labels []string
	octets := p.Addr().AsSlice()
	for at := 0; at < p.Bits(); at += width {
		v := octets[at/8] >> (8 - width - at%8) & byte(1<<width-1)
		labels = append([]string{strconv.FormatUint(uint64(v), base)}, labels...)
	}
	return strings.Join(append(labels, tree), ".")
}
