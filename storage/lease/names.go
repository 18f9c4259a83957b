package lease

import (
	"iter"
	"net/netip"
	"slices"
)

// clientIndex is an unordered index from the hash of a client to the addresses of its leases. It uses maps,
// because with millions of leases a map needs one memory access where a tree needs twenty scattered ones.
type clientIndex struct {
	one  map[uint64]uint32   // one IPv4 address for each hash that has any
	six  map[uint64][16]byte // likewise for IPv6
	more *index              // all further addresses: few clients have several, and hashes seldom collide

	// In a fork, base has the entries of the frozen table, and gone has those that the fork has removed.
	base *fixedIndex
	gone map[clientEntry]bool
}

type clientEntry struct {
	hash uint64
	addr netip.Addr
}

// inherited returns the addresses with that hash that a fork still has from its frozen table.
func (x *clientIndex) inherited(hash uint64) []netip.Addr {
	if x.base == nil {
		return nil
	}
	return slices.DeleteFunc(x.base.of(hash), func(a netip.Addr) bool { return x.gone[clientEntry{hash, a}] })
}

func newNames() clientIndex {
	return clientIndex{one: map[uint64]uint32{}, six: map[uint64][16]byte{}, more: newIndex()}
}

func (x *clientIndex) len() int {
	return len(x.one) + len(x.six) + x.more.len() + x.base.len() - len(x.gone)
}

func (x *clientIndex) add(hash uint64, a netip.Addr) {
	if !x.put(hash, a) {
		x.more.add(hash, a)
	}
}

// put stores a as the first address of its family for hash. It returns false if there already is one.
func (x *clientIndex) put(hash uint64, a netip.Addr) bool {
	if n, ok := number(a); ok {
		if _, taken := x.one[hash]; taken {
			return false
		}
		x.one[hash] = n
		return true
	}
	if _, taken := x.six[hash]; taken {
		return false
	}
	x.six[hash] = a.As16()
	return true
}

func (x *clientIndex) remove(hash uint64, a netip.Addr) {
	if slices.Contains(x.inherited(hash), a) {
		x.gone[clientEntry{hash, a}] = true
		return
	}
	if n, ok := number(a); ok {
		if one, there := x.one[hash]; !there || one != n {
			x.more.remove(hash, a)
			return
		}
		delete(x.one, hash)
	} else {
		if one, there := x.six[hash]; !there || one != a.As16() {
			x.more.remove(hash, a)
			return
		}
		delete(x.six, hash)
	}
	if x.more.len() == 0 {
		return
	}
	var next netip.Addr // moves from more into the map
	for b := range x.more.of(hash, netip.Addr{}) {
		if b.Is6() == a.Is6() {
			next = b
			break
		}
	}
	if next.IsValid() {
		x.more.remove(hash, next)
		x.put(hash, next)
	}
}

// of returns the addresses with that hash, in no particular order.
func (x *clientIndex) of(hash uint64) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for _, a := range x.inherited(hash) {
			if !yield(a) {
				return
			}
		}
		n, four := x.one[hash]
		octets, six := x.six[hash]
		if !four && !six || four && !yield(address(n)) || six && !yield(netip.AddrFrom16(octets)) ||
			x.more.len() == 0 {
			return
		}
		for a := range x.more.of(hash, netip.Addr{}) {
			if !yield(a) {
				return
			}
		}
	}
}

func (x *clientIndex) has(hash uint64, a netip.Addr) bool {
	for b := range x.of(hash) {
		if a == b {
			return true
		}
	}
	return false
}
