package storage

import (
	"slices"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// When a client gets an address other than by a renewal, Apply marks its other leases with the same card as
// unnamed. Comparing the start times of the leases instead would fail for two leases from the same second,
// for a client that returns to an earlier address, and after the newer lease is released. A host can also use
// one card in several VLANs. So the mark is not set on another link with a different name or domain, and the
// next message with a name for the marked lease removes the mark. A boot removes it even without a name,
// because a CONFIRM usually has none. The lease therefore records (Moved) that a move caused the mark, and
// not the client's wish.

// NamesDevices reports whether a reserved name also covers addresses of its device that are not reserved.
func (v View) NamesDevices() bool { return v.s.namesDevices() }

func (s *State) namesDevices() bool {
	return !s.before(feature.DeviceNames) && s.config != nil && len(s.config.NameDomains()) > 0
}

// LeasesOfDevice returns the current and past IPv4 and IPv6 leases of the device with k, which is a hardware
// address, a client identifier or a DUID.
func (v View) LeasesOfDevice(k lease.Key) []lease.Lease {
	if k.IsHardware() {
		return append(v.s.leases.ByHardware(k, lease.Addresses4), v.s.leases.ByHardware(k, lease.Addresses6)...)
	}
	return v.s.leases.ByClient(k)
}

// claimName records the boot of a client that keeps its lease and wants its DNS name back. It changes no
// booking (design/dns.md#clients-that-return).
func (s *State) claimName(c Extend) Result {
	if s.before(feature.NameClaims) {
		return refuse(WrongLevel, "a claim to a name needs feature level 9")
	}
	l, ok := s.leases.Get(c.Addr)
	holds := ok && l.Client == c.Key && l.Status == lease.Bound && l.FreeFrom() > s.clock
	if !holds || l.Bits != 0 || s.config == nil {
		return refuse(NotHolder, "the address is not bound to the client")
	}
	booted := min(c.Booted, s.clock)
	overtaken := slices.ContainsFunc(s.leases.ByClient(l.Client), func(other lease.Lease) bool {
		return other.Status == lease.Bound && other.NamedSince() > booted && s.movedOn(&l, &other)
	})
	if overtaken {
		return refuse(NotYours, "the client has booted again since")
	}
	if booted > l.NamedSince() {
		l.Claimed = booted
	}
	if l.Moved {
		l.Unnamed = false
		l.Moved = false
	}
	s.leases.Put(l)
	s.unnameFormer(&l)
	return Result{Lease: l, Known: true}
}

// renews reports whether a Bind is part of a renewal. A DHCPv6 renewal also asks for a replacement, which is
// usually the lease that it has just renewed.
func (c *linkClient) renews(k *candidate) bool {
	if k.mode == Renewing || k.mode == Rebinding {
		return true
	}
	l := &k.lease
	return !c.s.before(feature.NameClaims) && c.ia && k.own && l.Status == lease.Bound && !l.Unnamed &&
		l.Last == c.s.clock
}

// unnameFormer removes the DNS name from the addresses that the client of l had before it got l. A renewal
// removes no name, so a host that uses one card in several VLANs regains the other addresses when it renews
// them.
func (s *State) unnameFormer(l *lease.Lease) {
	if l.Bits != 0 || l.Hostname == "" || l.Unnamed || !s.namesDevices() {
		return
	}
	for _, former := range s.leases.ByClient(l.Client) {
		if former.Addr != l.Addr && former.Status == lease.Bound && !former.Unnamed && s.movedOn(&former, l) {
			former.Unnamed = true
			former.Moved = !s.before(feature.NameClaims)
			s.leases.Put(former)
		}
	}
}

// movedOn reports whether lease l replaces the same client's lease former in the DNS: the card is the same,
// and so is the link or the DNS name.
func (s *State) movedOn(former, l *lease.Lease) bool {
	from, known := s.config.SubnetOf(former.Addr)
	to, ok := s.config.SubnetOf(l.Addr)
	if !known || !ok || former.CHAddr != l.CHAddr && former.CHAddr != "" && l.CHAddr != "" {
		return false
	}
	return from.Link == to.Link || from.Effective.NameDomain == to.Effective.NameDomain &&
		config.FirstLabel(former.Hostname) == config.FirstLabel(l.Hostname)
}

// noteNameless raises the serial numbers for the changed leases that only a reservation or their address
// names.
func (s *State) noteNameless() {
	for _, l := range s.leases.Nameless() {
		if s.namesDevices() && (s.config.DeviceHostname(&l) != "" || s.config.GeneratedName(&l) != "") {
			s.noteLease(&l)
		}
	}
}

// noteDevice raises the serial numbers for the leases of a device whose reserved name has changed.
func (s *State) noteDevice(r *reservation.Record) {
	if !s.namesDevices() {
		return
	}
	for _, k := range config.FromRecord(r).DeviceKeys() {
		for _, l := range (View{s}).LeasesOfDevice(k) {
			s.noteLease(&l)
		}
	}
}

// noteLease raises the serial number of the subnet of l.
func (s *State) noteLease(l *lease.Lease) {
	if sub, ok := s.config.SubnetOf(l.Addr); ok {
		s.serials.Changed(sub.Number)
	}
}

// knownName returns the client's last known host name, for a message that contains none. Renewals usually
// omit optional fields, and firmware does not know the name of its machine.
func (k *candidate) knownName(c *Client) (name string) {
	if k.lease.Hostname != "" && k.lease.Has(c.HType, c.CHAddr) {
		return k.lease.Hostname
	}
	var last lease.Instant
	for i := range k.leases {
		if l := &k.leases[i]; l.Hostname != "" && l.Last >= last {
			name, last = l.Hostname, l.Last
		}
	}
	return name
}
