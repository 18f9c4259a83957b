package config

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/zone"
)

// DDNS holds the settings for the DNS names of clients.
type DDNS struct {
	// Domain is the domain of client names; if it is empty, clients get no names.
	Domain *string `json:"domain,omitempty"`
	// Generate is the prefix of the names for clients that have none; if it is empty, they get no names.
	Generate *string `json:"generate,omitempty"`
	// Transfer lists the servers, in addition to the nodes, that may transfer the zones that the nodes serve.
	// Entries that are single addresses are notified of changes. Only the global value applies.
	Transfer []netip.Prefix `json:"transfer,omitempty"`
}

// parseDomain reads the domain of client names, or off.
func parseDomain(s string) (string, error) {
	if on, err := ParseBool(s); err == nil && !on {
		return "", nil
	}
	return strings.ToLower(strings.TrimSuffix(s, ".")), nil
}

func wrongDomain(s string) string {
	if s == "" {
		return ""
	}
	if err := CheckHostname(s); err != nil {
		return err.Error()
	}
	return ""
}

// names indexes the domains and reserved DNS names of the configuration.
type names struct {
	domains  []string                          // ascending
	prefixes []string                          // of generated names
	answered []string                          // the domains outside all zones on DNS servers
	reserved map[string][]*CompiledReservation // by the first label and the domain; all have an address
	devices  map[lease.Key][]deviceName        // by hardware address, client identifier or DUID
	called   map[string][]lease.Key            // the keys of devices, by the first label of their names
	serials  map[string]zone.SerialSet         // of the subnets, by domain
	named    zone.Subnets                      // the subnets that have a domain
}

// deviceName is the host name that a reservation gives to a device.
type deviceName struct {
	hostname string
	addr     netip.Addr // the reserved address; invalid if there is none
	domain   string     // of the reservation's subnet; empty for a global reservation without an address
}

// covers reports whether the name applies to the device's address a in a domain, although a is not reserved.
func (n deviceName) covers(a netip.Addr, domain string) bool {
	return (n.domain == "" || n.domain == domain) && (!n.addr.IsValid() || n.addr.Is4() != a.Is4())
}

// addDevice indexes the host names of r by the keys of its device.
func (n *names) addDevice(r *Reservation, domain string) {
	all := r.AllHostnames()
	if len(all) == 0 {
		return
	}
	for i, k := range r.DeviceKeys() {
		name := deviceName{all[0], r.Address, domain}
		if i < len(all) {
			name.hostname = all[i]
		}
		label := FirstLabel(name.hostname)
		n.devices[k], n.called[label] = append(n.devices[k], name), append(n.called[label], k)
	}
}

// compileNames collects the domains of the subnets and the reserved names in them.
func (c *Compiled) compileNames() {
	c.names.serials = make(map[string]zone.SerialSet)
	for i, s := range c.bySubnet {
		s.Number = i
		d := s.Effective.NameDomain
		if d != "" && !slices.Contains(c.names.domains, d) {
			c.names.domains = append(c.names.domains, d)
		}
		if p := s.Effective.NamePrefix; d != "" && p != "" && !slices.Contains(c.names.prefixes, p) {
			c.names.prefixes = append(c.names.prefixes, p)
		}
		if d != "" && !s.Delegates {
			c.names.serials[d] = c.names.serials[d].With(i)
			c.names.named.Add(i)
		}
	}
	if len(c.names.domains) == 0 {
		return
	}
	slices.Sort(c.names.domains)
	for _, d := range c.names.domains {
		if _, elsewhere := c.ZoneOf(d); !elsewhere {
			c.names.answered = append(c.names.answered, d)
		}
	}
	c.names.reserved = make(map[string][]*CompiledReservation)
	c.names.devices, c.names.called = make(map[lease.Key][]deviceName), make(map[string][]lease.Key)
	add := func(r *CompiledReservation) {
		if r.Subnet == nil || r.Subnet.Effective.NameDomain == "" {
			return
		}
		if c.names.addDevice(r.Reservation, r.Subnet.Effective.NameDomain); !r.Address.IsValid() {
			return
		}
		for _, name := range r.AllHostnames() {
			at := FirstLabel(name) + "." + r.Subnet.Effective.NameDomain
			c.names.reserved[at] = append(c.names.reserved[at], r)
		}
	}
	for _, s := range c.bySubnet {
		for _, r := range s.Reserved {
			add(r)
		}
	}
	for i := range c.Config.Reservations {
		if r := &c.Config.Reservations[i]; !r.Address.IsValid() {
			c.names.addDevice(r, "")
		}
		if s, ok := c.SubnetOf(c.Config.Reservations[i].Address); ok {
			if r, ok := s.ReservationAt(c.Config.Reservations[i].Address); ok {
				add(r)
			}
		}
	}
}

// NameDomains returns the domains of client names in ascending order. The caller must not change the slice.
func (c *Compiled) NameDomains() []string { return c.names.domains }

// AnsweredDomains returns the domains that the nodes serve themselves, in ascending order; external DNS
// servers serve the others. The caller must not change the slice.
func (c *Compiled) AnsweredDomains() []string { return c.names.answered }

// SerialsOf returns the serial numbers of the subnets in a domain.
func (c *Compiled) SerialsOf(domain string) zone.SerialSet { return c.names.serials[domain] }

// SerialsAmong returns the serial numbers of the subnets in part that have a domain. part is a slice of
// c.Subnets.
func (c *Compiled) SerialsAmong(part []*CompiledSubnet) zone.SerialSet {
	if len(part) == 0 {
		return 0
	}
	return c.names.named.Serials(part[0].Number, part[len(part)-1].Number)
}

// ReservedName returns the reservations that have an address and the given name, which is their host name in
// the domain of their subnet. No other client can get such a name. The caller must not change the slice.
func (c *Compiled) ReservedName(name string) []*CompiledReservation {
	out := c.names.reserved[name]
	for s, r := range c.recordsNamed(name) {
		out = append(slices.Clip(out), s.recorded(r))
	}
	return out
}

// ReservedAddresses returns the addresses of ReservedName, without compiling the records.
func (c *Compiled) ReservedAddresses(name string) (out []netip.Addr) {
	for _, r := range c.names.reserved[name] {
		out = append(out, r.Address)
	}
	for _, r := range c.recordsNamed(name) {
		out = append(out, r.Address)
	}
	return out
}

// recordsNamed yields the records that reserve an address and a name, each with its subnet.
func (c *Compiled) recordsNamed(name string) iter.Seq2[*CompiledSubnet, *reservation.Record] {
	return func(yield func(*CompiledSubnet, *reservation.Record) bool) {
		if !c.hasRecords() {
			return
		}
		label, domain, _ := strings.Cut(name, ".")
		called := c.records.Called(label)
		for i := range called {
			r := &called[i]
			for _, s := range c.SubnetsFor(r) {
				hasAddress := r.Address.IsValid() && !s.overrules(r)
				if hasAddress && s.Effective.NameDomain == domain && !yield(s, r) {
					return
				}
			}
		}
	}
}

// ReservedNames returns all reserved names in ascending order.
func (c *Compiled) ReservedNames() []string {
	names := maps.Clone(c.names.reserved)
	if c.hasRecords() && len(c.names.domains) > 0 {
		for r := range c.records.Now() {
			for _, s := range c.SubnetsFor(&r) {
				if r.Address.IsValid() && r.Hostname != "" && s.Effective.NameDomain != "" {
					names[FirstLabel(r.Hostname)+"."+s.Effective.NameDomain] = nil
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// DevicesCalled returns the keys of the devices whose reserved host name begins with label. The caller must
// not change the slice.
func (c *Compiled) DevicesCalled(label string) []lease.Key {
	out := slices.Clip(c.names.called[label])
	if c.hasRecords() {
		for _, r := range c.records.Called(label) {
			out = append(out, FromRecord(&r).DeviceKeys()...)
		}
	}
	return out
}

// DeviceHostname returns the host name that is reserved for the device of lease l in the domain of l, or "".
// It considers reservations without an address, and those with an address of the other protocol. A DUID is
// compared only in DHCPv6, because DHCPv4 leases are not indexed by DUID.
func (c *Compiled) DeviceHostname(l *lease.Lease) string {
	if len(c.names.devices) == 0 && !c.hasRecords() {
		return ""
	}
	sub, ok := c.SubnetOf(l.Addr)
	if !ok || sub.Effective.NameDomain == "" {
		return ""
	}
	key, identity := l.Client, reservation.ClientIDIdentity(l.Client.Identifier())
	if key.IsIA() {
		key, identity = key.Device(), reservation.DUIDIdentity(key.DUID())
	}
	name := c.deviceHostname(key, identity, l.Addr, sub.Effective.NameDomain)
	if name == "" && l.HType == htypeEthernet {
		name = c.deviceHostname(l.Hardware(), reservation.HardwareIdentity(l.CHAddr), l.Addr,
			sub.Effective.NameDomain)
	}
	return name
}

// deviceHostname returns the reserved name that covers address a in a domain. k identifies the device in the
// configuration, and identity among the records.
func (c *Compiled) deviceHostname(k lease.Key, identity string, a netip.Addr, domain string) string {
	for _, n := range c.names.devices[k] {
		if n.covers(a, domain) {
			return n.hostname
		}
	}
	if !c.hasRecords() {
		return ""
	}
	for _, r := range c.records.Having(identity) {
		for _, s := range c.SubnetsFor(&r) {
			if r.Hostname != "" && s.Effective.NameDomain == domain &&
				(deviceName{addr: r.Address}).covers(a, domain) {
				return r.Hostname
			}
		}
	}
	return ""
}

// barred lists the names that a client can get only through a reservation. Other hosts look up these names to
// find their proxy, their IPv6 tunnel router, or themselves.
var barred = []string{"isatap", "localhost", "wpad"}

// NameOf returns the DNS name of the client with address a that sent hostname. It returns "" if the subnet
// has no domain, or if the name is barred, reserved or like a generated one. A name that is reserved for a
// overrides hostname.
func (c *Compiled) NameOf(a netip.Addr, hostname string) string {
	sub, ok := c.SubnetOf(a)
	if !ok || sub.Effective.NameDomain == "" {
		return ""
	}
	if r, ok := sub.ReservationAt(a); ok && r.HostnameFor() != "" {
		return FirstLabel(r.HostnameFor()) + "." + sub.Effective.NameDomain
	}
	label := FirstLabel(hostname)
	name := label + "." + sub.Effective.NameDomain
	if c.isNoName(label) || len(c.ReservedName(name)) > 0 {
		return ""
	}
	return name
}

// FirstLabel returns the first label of a host name in lower case. Only this label is used in the subnet's
// domain, because a client may not choose its domain.
func FirstLabel(hostname string) string {
	label, _, _ := strings.Cut(hostname, ".")
	return strings.ToLower(label)
}
