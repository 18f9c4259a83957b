package lease

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"net/netip"
)

// An IPv6 unit is the subject of one lease: an address or a delegated prefix. The prefixes of each length are
// numbered from the start of the address space, and so are addresses. Lengths are as in Lease.Bits, where 0
// means an address.

// unit is the number of a unit.
type unit struct{ high, low uint64 }

// addressLength is the length of an address in bits. Lease.Bits uses 0 instead.
const addressLength = 128

func length(bits uint8) uint {
	if bits == 0 {
		return addressLength
	}
	return uint(bits)
}

// unitOf returns the number of the unit of that length in which a lies.
func unitOf(a netip.Addr, bits uint8) unit {
	b := a.As16()
	u := unit{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:])}
	return u.right(addressLength - length(bits))
}

// addr returns the first address of a unit of that length.
func (u unit) addr(bits uint8) netip.Addr {
	u = u.left(addressLength - length(bits))
	var b [16]byte
	binary.BigEndian.PutUint64(b[:8], u.high)
	binary.BigEndian.PutUint64(b[8:], u.low)
	return netip.AddrFrom16(b)
}

// ValidPrefix reports whether a prefix of that length that begins at a can be delegated.
func ValidPrefix(a netip.Addr, bits uint8) bool {
	return a.Is6() && bits > 0 && bits < addressLength && unitOf(a, bits).addr(bits) == a
}

// FormatUnit returns the usual notation of address a or, if bits is not 0, of the prefix a/bits.
func FormatUnit(a netip.Addr, bits uint8) string {
	if bits == 0 {
		return a.String()
	}
	return netip.PrefixFrom(a, int(bits)).String()
}

// LastOf returns the last address of the prefix a/bits, or a itself if bits is 0.
func LastOf(a netip.Addr, bits uint8) netip.Addr {
	if bits == 0 {
		return a
	}
	return unitOf(a, 0).or(ones(addressLength - length(bits))).addr(0)
}

func (u unit) compare(v unit) int {
	if u.high == v.high {
		return cmp.Compare(u.low, v.low)
	}
	return cmp.Compare(u.high, v.high)
}

func (u unit) or(v unit) unit { return unit{u.high | v.high, u.low | v.low} }

// left and right shift u by n bits. They rely on Go's rule that a shift by 64 bits or more gives 0.
func (u unit) left(n uint) unit {
	return unit{u.high<<n | u.low<<(n-64) | u.low>>(64-n), u.low << n}
}

func (u unit) right(n uint) unit {
	return unit{u.high >> n, u.low>>n | u.high<<(64-n) | u.high>>(n-64)}
}

// ones returns the largest number of n bits.
func ones(n uint) unit {
	if n <= 64 {
		return unit{low: 1<<n - 1}
	}
	return unit{1<<(n-64) - 1, math.MaxUint64}
}

// base returns u with its last n bits cleared.
func (u unit) base(n uint) unit {
	not := ones(n)
	return unit{u.high &^ not.high, u.low &^ not.low}
}

// child returns the index of the child that contains u, in a region whose children have 2^width units.
func (u unit) child(width uint) uint64 { return u.right(width).low & (fanout - 1) }

// next returns the number after u, and whether there is one.
func (u unit) next() (unit, bool) {
	low, carry := bits.Add64(u.low, 1, 0)
	high, over := bits.Add64(u.high, 0, carry)
	return unit{high, low}, over == 0
}

// previous returns the number before u, and whether there is one.
func (u unit) previous() (unit, bool) {
	low, borrow := bits.Sub64(u.low, 1, 0)
	high, under := bits.Sub64(u.high, 0, borrow)
	return unit{high, low}, under == 0
}

// until returns the number of units from u to last, inclusive. It saturates at the maximum uint64.
func (u unit) until(last unit) uint64 {
	low, borrow := bits.Sub64(last.low, u.low, 0)
	high, _ := bits.Sub64(last.high, u.high, borrow)
	if high != 0 || low == math.MaxUint64 {
		return math.MaxUint64
	}
	return low + 1
}

// plus returns u + n.
func (u unit) plus(n uint64) unit {
	low, carry := bits.Add64(u.low, n, 0)
	return unit{u.high + carry, low}
}
