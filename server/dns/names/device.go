package names

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// A reserved name is not copied into the lease, because a changed reservation would then take effect only at
// the next renewal.

// leaseAt returns the lease of an address, and whether there is one.
type leaseAt func(netip.Addr) (lease.Lease, bool)

// claimed returns the name that lease l claims, or "". The name that is reserved for the address comes first,
// then the name that is reserved for the device, then the name that the client sent, and last a generated
// name.
func (s *Basis) claimed(l *lease.Lease, at leaseAt) string {
	if name := s.config.GeneratedName(l); name != "" { // It is empty if any other rule applies.
		return name
	}
	if !s.devices {
		return s.config.NameOf(l.Addr, l.Hostname)
	}
	if hostname := s.config.DeviceHostname(l); hostname != "" {
		name := s.config.NameOf(l.Addr, hostname)
		if name == "" {
			name, _ = s.otherProtocol(l.Addr, hostname)
		}
		if name != "" {
			return name
		}
	}
	if name := s.config.NameOf(l.Addr, l.Hostname); name != "" || l.Hostname == "" {
		return name
	}
	// The reservation may identify the device in a way that this protocol lacks, such as a switch port.
	name, reserved := s.otherProtocol(l.Addr, l.Hostname)
	own := claimOf(name, l)
	for _, r := range reserved {
		holder, ok := at(r.Address)
		if other := claimOf(name, &holder); ok && s.counts(&holder) && sameHost(&own, &other) {
			return name
		}
	}
	return ""
}

// otherProtocol returns the name of a host at address a and the name's reservations, if the name is reserved
// only for addresses of the other protocol.
func (s *Basis) otherProtocol(a netip.Addr, hostname string) (string, []*config.CompiledReservation) {
	sub, ok := s.config.SubnetOf(a)
	if !ok {
		return "", nil
	}
	name := config.FirstLabel(hostname) + "." + sub.Effective.NameDomain
	all := s.config.ReservedName(name)
	same := func(r *config.CompiledReservation) bool { return r.Address.Is4() == a.Is4() }
	if len(all) == 0 || slices.ContainsFunc(all, same) {
		return "", nil
	}
	return name, all
}

// candidates returns the leases that may claim a name with the given first label, by ascending address.
// limit applies to the clients that send the label.
func (s *Basis) candidates(v storage.View, label string, limit int) []lease.Lease {
	all, _ := v.BoundLeasesHaving(lease.ByName, label, limit)
	keys := s.config.DevicesCalled(label)
	a, generated := s.config.GeneratedFrom(label)
	if !s.devices || len(keys) == 0 && !generated {
		return all
	}
	if l, ok := v.Lease(a); ok && generated {
		all = append(all, l)
	}
	for _, k := range keys {
		all = append(all, v.LeasesOfDevice(k)...)
	}
	slices.SortFunc(all, func(a, b lease.Lease) int { return a.Addr.Compare(b.Addr) })
	return slices.CompactFunc(all, func(a, b lease.Lease) bool { return a.Addr == b.Addr })
}

// AffectedBy returns the addresses whose names can change when reservation r is added or removed.
func AffectedBy(v storage.View, r *reservation.Record) (out []netip.Addr) {
	if r.Hostname == "" {
		return nil
	}
	all, _ := v.BoundLeasesHaving(lease.ByName, config.FirstLabel(r.Hostname), sameNameMax)
	for _, k := range config.FromRecord(r).DeviceKeys() {
		all = append(all, v.LeasesOfDevice(k)...)
	}
	if r.Address.IsValid() {
		out = append(out, r.Address)
	}
	for i := range all {
		out = append(out, all[i].Addr)
	}
	return out
}

// Related returns the addresses whose names can change together with the lease of a: the other addresses of
// its client, and those of its device in the other protocol.
func Related(v storage.View, a netip.Addr) (out []netip.Addr) {
	l, ok := v.Lease(a)
	if !ok || !v.NamesDevices() {
		return nil
	}
	device := cmp.Or(l.Hardware(), l.Client.Device())
	for _, other := range append(v.Held(l.Client), v.LeasesOfDevice(device)...) {
		kin := other.Client == l.Client || other.Addr.Is4() != a.Is4()
		if kin && other.Addr != a && other.Status == lease.Bound {
			out = append(out, other.Addr)
		}
	}
	return out
}
