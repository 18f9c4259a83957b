package sim

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// This file draws the less common settings and commands that decide who gets an address. played_test.go fails
// if the worlds omit one.

// The remote-id and the relay-id that all relay agents send.
const remoteID, relayID = "switch", "agent"

// relayInfo returns option 82 as the relay agent adds it for the device.
func (d *device) relayInfo() dhcpv4.Option {
	return dhcpv4.OptRelayAgentInfo(
		dhcpv4.OptGeneric(dhcpv4.AgentCircuitIDSubOption, d.port()),
		dhcpv4.OptGeneric(dhcpv4.AgentRemoteIDSubOption, []byte(remoteID)),
		dhcpv4.OptGeneric(dhcpv4.GenericOptionCode(12), []byte(relayID)),
	)
}

// addWishes makes some devices ask for a lease time, and send a host name.
func (d *device) addWishes(m *dhcpv4.DHCPv4) {
	if d.id%3 == 1 {
		m.UpdateOption(dhcpv4.OptIPAddressLeaseTime(time.Duration(15*d.id) * time.Second))
		m.UpdateOption(dhcpv4.OptHostName(fmt.Sprint("d", d.id)))
	}
}

// furtherSettings adds less common settings to a configuration. Each of them may deny an address to a client,
// so only strict worlds have them.
func (c *cluster) furtherSettings(out *config.Config) {
	if !c.strict || cmp.Or(storage.ViewOf(c.judge.truth).Level(), c.nodes[0].level) < clientLevel {
		return
	}
	sometimes := func(draw func()) {
		if c.w.oneIn(3) {
			draw()
		}
	}
	sometimes(func() { out.Limits.BindingsPerRemoteID = uint32(2 + c.w.chance.IntN(6)) })
	sometimes(func() { out.BOOTP.Lease = new(lease.Seconds(24 * 3600)) })
	sometimes(func() { out.Probe.ARP, out.Probe.TimeoutMillis = new(true), 100 })
	sometimes(func() { out.ReservationScope = c.scope() })
	sometimes(func() {
		out.ReservationIdentifiers = config.Identifiers()
		slices.Reverse(out.ReservationIdentifiers)
	})
	sometimes(func() {
		longer := config.LeaseTimes{Default: new(2 * *out.Lease.Max), Max: new(2 * *out.Lease.Max)}
		out.ByClass = []config.ClassSettings{{Classes: []string{config.PXE}}}
		out.ByClass[0].Lease = longer
	})
	sometimes(func() {
		out.Classes = []config.Class{{Name: "all", Template: `"cards"`, Limit: uint32(2 + c.w.chance.IntN(8))}}
		out.Classes = append(out.Classes, classOfCard(hardware(c.o.Devices-1)))
		out.Classes[1].Name, out.Classes[1].Ignore = "banned", true
	})
	for i := range out.SharedNetworks {
		n := &out.SharedNetworks[i]
		n.ReservationScope = c.scope()
		n.Classes, n.Period = c.audience()
	}
	for i := range out.Subnets {
		s := &out.Subnets[i]
		sometimes(func() { s.ReservationScope = c.scope() })
		sometimes(func() { s.Classes, s.Period = c.audience() })
		if len(s.Pools) == 0 {
			continue
		}
		pool := &s.Pools[0]
		sometimes(func() { pool.Classes, pool.Period = c.audience() })
		if s.Prefix.Addr().Is6() {
			sometimes(func() { pool.Limit = uint32(1 + c.w.chance.IntN(2)) })
			continue
		}
		if first := pool.Range.First; first != pool.Range.Last && c.w.oneIn(3) { // No reservation has it.
			s.Exclude = []config.AddrRange{{First: first, Last: first}}
			sometimes(func() { s.ServiceAddress = first })
		}
		if s.Prefix == c.sites[0].prefix {
			sometimes(func() { s.Interfaces = []string{"eth0"} })
		}
		for j := range s.Reservations {
			c.otherIdentifiers(out, &s.Reservations[j])
		}
		if len(out.Reservations) == 0 && c.w.oneIn(3) {
			out.Reservations, s.Reservations = s.Reservations, nil
		}
	}
}

// scope draws which reservations apply.
func (c *cluster) scope() config.ReservationScope {
	global, inSubnet := c.w.oneIn(2), c.w.oneIn(2)
	return config.ReservationScope{ReservationsGlobal: &global, ReservationsInSubnet: &inSubnet}
}

// audience draws the clients that may get addresses, or the time in which they may.
func (c *cluster) audience() ([]string, config.Period) {
	if c.w.oneIn(2) {
		return []string{"not-" + config.PXE}, config.Period{}
	}
	from := config.Moment((wallStart + c.w.between(0, time.Minute)) / time.Second)
	return nil, config.Period{From: from, Until: from + config.Moment(60+c.w.chance.IntN(600))}
}

// classOfCard returns the class of the clients with one hardware address.
func classOfCard(hw net.HardwareAddr) config.Class {
	return config.Class{Name: fmt.Sprintf("card-%x", []byte(hw)), Test: fmt.Sprintf("pkt.hardware == %q", hw)}
}

// otherIdentifiers makes a reservation match its clients by further identifiers, or by a class.
func (c *cluster) otherIdentifiers(out *config.Config, r *config.Reservation) {
	switch {
	case len(r.CircuitID) > 0:
		r.RemoteID, r.RelayID = [][]byte{[]byte(remoteID)}, [][]byte{[]byte(relayID)}
	case c.w.oneIn(2):
		r.ClientID = c.identifierOf(r.Hardware[0])
	default:
		class := classOfCard(r.Hardware[0])
		if !slices.ContainsFunc(out.Classes, func(k config.Class) bool { return k.Name == class.Name }) {
			out.Classes = append(out.Classes, class)
		}
		r.Hardware, r.Class = nil, []string{class.Name}
	}
}

// identifierOf returns the client identifier that only the device with a hardware address may send, if any.
func (c *cluster) identifierOf(hw []byte) [][]byte {
	if c.blanks || hw[5]%8 < 2 { // The judge knows a device by its card, and clones are two devices.
		return nil
	}
	return [][]byte{clientID(int(hw[4])<<8 | int(hw[5]))}
}

// clientID returns the identifier that device i may send. Some identifiers contain a DUID (RFC 4361).
func clientID(i int) []byte {
	if i%4 == 3 {
		return []byte{255, 0, 0, 0, 1, 0, 2, 0, 0, 0, 9, 's', byte(i >> 8), byte(i)}
	}
	return []byte{0, 's', byte(i >> 8), byte(i)}
}

// varyRecord makes a new reservation outside the configuration match its client in another way.
func (c *cluster) varyRecord(v storage.View, r *reservation.Record, d *device) {
	switch n := c.w.chance.IntN(4); {
	case v.Level() < clientLevel:
	case c.swaps:
		r.Hardware, r.OneDevice, r.Place.Circuit = nil, true, string(circuit(d.id))
		r.Subnet, r.Address = c.sites[1].prefix, c.sites[1].nth(c.o.Devices+1+d.id/2)
	case c.grouped(d.id) && n > 0:
		r.Hardware = append(r.Hardware, hardware((d.id+1)%cardsMax))
	case c.strict && n == 0:
		r.Hardware = nil
		r.Place = reservation.RelayIdentity{Circuit: string(circuit(d.id)), Remote: remoteID, Relay: relayID}
	case n > 1 && d.id%4 == 3 && !c.blanks:
		r.DUID = [][]byte{[]byte(lease.ClientIDKey(clientID(d.id)).DUID())}
	case n > 1:
		r.ClientID = c.identifierOf(d.hw)
	}
}

// endQuarantine returns a command that ends the quarantine of all addresses, or of one.
func (c *cluster) endQuarantine(v storage.View) storage.Command {
	for l := range v.Leases(netip.Addr{}) {
		if l.Status == lease.Declined && c.w.oneIn(2) {
			return storage.ClearDeclined{Addr: l.Addr}
		}
	}
	return storage.ClearDeclined{}
}

// rollOut installs this release on one node after the other, and then raises the feature level.
func (c *cluster) rollOut() {
	const each = 3 * time.Second
	for i, n := range c.nodes {
		c.w.after(time.Duration(i)*each, func() {
			if n.level < storage.Level && !c.faults.over {
				if n.crashFor(time.Second); !n.up {
					n.level = storage.Level
				}
			}
		})
	}
	c.w.after(time.Duration(len(c.nodes))*each, func() {
		c.operate(func(storage.View) storage.Command { return storage.SetLevel{Level: storage.Level} })
	})
}

// takesRecordedAddress reports whether c is a configuration with a service address that a record reserves.
// The operator draws both at random, so Apply is right to refuse such a configuration.
func takesRecordedAddress(v storage.View, c storage.Command) bool {
	set, ok := storage.Bare(c).(storage.SetConfig)
	return ok && slices.ContainsFunc(set.Config.Subnets, func(s config.Subnet) bool {
		return s.ServiceAddress.IsValid() && v.Reservations().Has(s.ServiceAddress)
	})
}
