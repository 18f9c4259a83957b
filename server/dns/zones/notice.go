package zones

import (
	"net/netip"

	"golang.org/x/net/dns/dnsmessage"

	"port67/storage"
	"port67/storage/config"
)

// opNotify is the opcode of NOTIFY messages (RFC 1996 §3.2).
const opNotify dnsmessage.OpCode = 4

// zonesMax is the maximum number of reverse zones per subnet for which secondary servers are notified.
const zonesMax = 256

// Notice is the NOTIFY message for a zone (RFC 1996).
type Notice struct {
	Zone    string
	Serial  uint32
	Message []byte
}

// NoticesAfter returns the notices of the zones of the subnets whose names have changed since v.LastSerial
// returned last. If last is 0, it returns the notices of all zones for which the nodes answer.
func NoticesAfter(v storage.View, last uint64) (out []Notice) {
	add := func(z zone, serial uint32) {
		at, ok := wireName(z.name)
		if !ok {
			return
		}
		soa := z.soaWith(v, serial)
		m := dnsmessage.Message{
			Header:    dnsmessage.Header{ID: uint16(soa.Serial), OpCode: opNotify, Authoritative: true},
			Questions: []dnsmessage.Question{{Name: at, Type: dnsmessage.TypeSOA, Class: dnsmessage.ClassINET}},
			Answers:   []dnsmessage.Resource{record(at, ttl, soa)},
		}
		if b, err := m.Pack(); err == nil {
			out = append(out, Notice{z.name, soa.Serial, b})
		}
	}
	c := v.Config()
	var changed []*config.CompiledSubnet
	highest := make(map[string]uint64) // by domain
	for _, sub := range c.Subnets() {
		if serial := v.Serial(sub.Number); serial > last || last == 0 {
			changed = append(changed, sub)
			domain := sub.Effective.NameDomain
			highest[domain] = max(highest[domain], serial)
		}
	}
	for _, domain := range c.AnsweredDomains() {
		if serial, ok := highest[domain]; ok || last == 0 {
			add(zone{name: domain, domain: domain}, serialOf(v, serial))
		}
	}
	seen := make(map[netip.Prefix]bool)
	for _, sub := range changed {
		for _, p := range reverseZones(sub.Prefix) {
			if seen[p] {
				continue
			}
			seen[p] = true
			if z, ok := reverseZone(c, p); ok && z.part == p {
				add(z, z.serial(v))
			}
		}
	}
	return out
}

// reverseZones returns the reverse zones that may contain a subnet's addresses: its own zones, and the
// enclosing zones of the usual sizes.
func reverseZones(subnet netip.Prefix) (out []netip.Prefix) {
	own := zoneOf(subnet, subnet.Addr())
	around := []int{8, 16}
	if subnet.Addr().Is6() {
		around = []int{32, 48, 56}
	}
	for _, bits := range around {
		if p, err := subnet.Addr().Prefix(bits); err == nil && bits < min(own.Bits(), subnet.Bits()) {
			out = append(out, p)
		}
	}
	for p := own; p.IsValid() && subnet.Overlaps(p) && len(out) < zonesMax; p = after(p) {
		out = append(out, p)
	}
	return out
}

// after returns the next prefix of the same length, or the zero Prefix if p is the last.
func after(p netip.Prefix) netip.Prefix {
	b := p.Addr().AsSlice()
	for bit := p.Bits() - 1; bit >= 0; bit-- { // Increment the network part.
		mask := byte(0x80) >> (bit % 8)
		b[bit/8] ^= mask
		if b[bit/8]&mask != 0 {
			a, _ := netip.AddrFromSlice(b)
			return netip.PrefixFrom(a, p.Bits())
		}
	}
	return netip.Prefix{}
}
