package config

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"strconv"
)

// KeaNumber returns the ID by which programs written for Kea know the subnet. IDs are unique within an IP
// version, except that IDs derived from IPv6 prefixes in different /32s can collide.
func (s *Subnet) KeaNumber() uint32 { return cmp.Or(s.KeaID, derivedKeaNumber(s.Prefix)) }

// derivedKeaNumber returns the ID of a subnet without a configured kea-id: the address in the middle of the
// subnet. That address is in no other subnet, so the ID does not depend on the rest of the configuration. The
// four 32-bit words of an IPv6 address are XORed, which gives distinct IDs to all networks in a /32.
func derivedKeaNumber(p netip.Prefix) uint32 {
	a := p.Addr().AsSlice()
	if p.Bits() < len(a)*8 {
		a[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	}
	var id uint32
	for ; len(a) > 0; a = a[4:] {
		id ^= binary.BigEndian.Uint32(a)
	}
	return id
}

// keaIDs checks that each configured ID is unique within its IP version, also against derived IDs. Kea
// numbers IPv4 and IPv6 subnets separately, too.
func (v *validator) keaIDs() {
	type number struct {
		family Family
		id     uint32
	}
	given, derived := make(map[number]int), make(map[number]int)
	for i := range v.config.Subnets {
		if s := &v.config.Subnets[i]; s.KeaID == 0 && s.Prefix.IsValid() {
			derived[number{familyOf(s.Prefix), s.KeaNumber()}] = i
		}
	}
	for i := range v.config.Subnets {
		s := &v.config.Subnets[i]
		if s.KeaID == 0 {
			continue
		}
		path, n := "subnets["+strconv.Itoa(i)+"].kea-id", number{familyOf(s.Prefix), s.KeaID}
		if other, taken := given[n]; taken {
			v.problem(path, "%d is also the kea-id of %s: give each subnet its own ID", s.KeaID,
				v.describe("subnets", other))
			continue
		}
		given[n] = i
		if other, taken := derived[n]; taken {
			v.problem(path, "%d is the ID that %s derives from its prefix, %s: use another ID here, or "+
				"give that subnet a kea-id", s.KeaID, v.describe("subnets", other), v.config.Subnets[other].Prefix)
		}
	}
}

// sameKeaNumbers warns of IPv6 subnets that derive the same ID. The IDs stay as they are, because programs
// may have stored them.
func (v *validator) sameKeaNumbers() {
	first := make(map[uint32]netip.Prefix)
	for i := range v.config.Subnets {
		s := &v.config.Subnets[i]
		if s.KeaID != 0 || !s.Prefix.Addr().Is6() {
			continue
		}
		id := s.KeaNumber()
		if other, taken := first[id]; taken {
			v.problem("subnets["+strconv.Itoa(i)+"].prefix", "%s and %s derive the same subnet ID, %d, so "+
				"programs written for Kea cannot tell them apart: if you use such programs, give one of the "+
				"subnets a kea-id", s.Prefix, other, id)
			continue
		}
		first[id] = s.Prefix
	}
}
