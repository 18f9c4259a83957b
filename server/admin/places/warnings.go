package places

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/humanize"
	"port67/server/admin/api"
	"port67/server/diag/lastseen"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
	"port67/storage/reservation/blocked"
	"port67/storage/reservation/olddevice"
)

const (
	// warningsMax is the maximum number of warnings about one change.
	warningsMax = 10
	// namedMax is the maximum number of devices that a warning names.
	namedMax = 3
	// askedMax is the maximum number of devices whose last messages are requested.
	askedMax = 1000
)

// Check collects the places and the addresses that a change reserves. The zero Check is ready.
type Check struct {
	places   []*place
	reserved Reserved
	replaced map[string]bool // the identities that the change takes out of reservations
}

// place is a new reservation for a place, with the leases that show who is there.
type place struct {
	*config.Reservation
	subnet  netip.Prefix
	link    *config.Link // nil for a global reservation
	holder  lease.Lease  // of the reserved address; may be zero
	running leaseSet     // of the other devices at the place
	losers  leaseSet     // of the other devices whose own reservations would no longer apply
}

// leaseSet counts devices, and keeps a lease of the first ones.
type leaseSet struct {
	devices map[string]bool
	first   []lease.Lease
}

func (s *leaseSet) add(l *lease.Lease) {
	if s.devices == nil {
		s.devices = map[string]bool{}
	}
	if !s.devices[deviceOf(l)] && len(s.first) < namedMax {
		s.first = append(s.first, *l)
	}
	s.devices[deviceOf(l)] = true
}

// String names the first devices.
func (s *leaseSet) String() string {
	words := humanize.Each(s.first, func(l lease.Lease) string { return describeDevice(&l) })
	if more := len(s.devices) - len(words); more > 0 {
		words = append(words, fmt.Sprint(more, " more"))
	}
	return humanize.List(words, "and")
}

func describeDevice(l *lease.Lease) string {
	return fmt.Sprintf("%s (%s)", cmp.Or(lease.FormatHardware([]byte(l.CHAddr)), l.Client.String()),
		lease.FormatUnit(l.Addr, l.Bits))
}

// Add notes that now replaces was. Either may be nil. subnet is the subnet of now, and is invalid for a
// global reservation. Add retains now.
func (c *Check) Add(was, now *config.Reservation, subnet netip.Prefix) {
	c.reserved.Add(was, now)
	c.addPlace(was, now, subnet)
}

func (c *Check) addPlace(was, now *config.Reservation, subnet netip.Prefix) {
	var before, after []string
	if was != nil {
		before = was.Identities()
	}
	if now != nil {
		after = now.Identities()
	}
	for _, id := range before {
		if c.replaced == nil {
			c.replaced = map[string]bool{}
		}
		c.replaced[id] = c.replaced[id] || !slices.Contains(after, id)
	}
	if now == nil || !olddevice.IsForPlace(now) {
		return
	}
	moves := was != nil && was.Address.IsValid() && subnet.IsValid() && !subnet.Contains(was.Address)
	if moves || !slices.Equal(before, after) {
		c.places = append(c.places, &place{Reservation: now, subnet: subnet})
	}
}

// AddRecord is Add for records. was is empty for a new record, and now for a deleted record.
func (c *Check) AddRecord(was, now *reservation.Record) {
	if now.Address != was.Address {
		c.reserved.addAddress(now.Address)
	}
	if now.Place.Kinds() != 0 || !slices.Equal(was.Identities(), now.Identities()) && was.Number != 0 {
		c.addPlace(config.FromRecord(was), config.FromRecord(now), now.Subnet)
	}
}

// Warnings describes the excluded addresses and the doubtful places that the change reserves.
func (c *Check) Warnings(ctx context.Context, b api.Backend, conf *config.Compiled) []string {
	return append(c.reserved.Warnings(conf), c.PlaceWarnings(ctx, b, conf)...)
}

// PlaceWarnings describes the new places that match other devices, or only one of the paths of their device.
// It reads only the leases on the links of these places.
func (c *Check) PlaceWarnings(ctx context.Context, b api.Backend, conf *config.Compiled) (out []string) {
	byLink := map[*config.Link][]*place{}
	for _, p := range c.places {
		if sub, ok := conf.SubnetOf(p.subnet.Addr()); ok {
			p.link = sub.Link
		} else if p.subnet.IsValid() {
			continue
		}
		p.holder, _ = leaseOf(b, p.Reservation)
		byLink[p.link] = append(byLink[p.link], p)
	}
	for link, list := range byLink {
		c.findDevices(ctx, b, conf, link, list)
	}
	heard := c.lastMessages(ctx, b)
	for _, p := range c.places {
		out = slices.Concat(out, p.otherDevices(conf), p.otherPath(conf, heard))
		if len(out) > warningsMax {
			return append(out[:warningsMax], "further places of this change have such warnings")
		}
	}
	return out
}

// findDevices enters the leases on link into the places of list that match them. An ended lease still shows
// the last place of a reserved device.
func (c *Check) findDevices(ctx context.Context, b api.Backend, conf *config.Compiled, link *config.Link,
	list []*place,
) {
	var signatures lease.Signatures
	byIdentity := map[string]*place{}
	for _, p := range list {
		addSignatures(&signatures, p.Reservation)
		for _, id := range p.Identities() {
			byIdentity[id] = p
		}
	}
	now := b.Clock()
	for l := range leasesOn(ctx, b, link, &signatures) {
		for _, id := range identitiesOf(placeIn(l.RelayInfo)) {
			p := byIdentity[id]
			if p == nil || deviceOf(&l) == deviceOf(&p.holder) {
				continue
			}
			if l.StatusAt(now) == lease.Bound {
				p.running.add(&l)
			}
			if c.overrules(conf, p, &l) {
				p.losers.add(&l)
			}
		}
	}
}

// overrules reports whether the holder of l has a reservation for its device, over which p takes precedence.
func (c *Check) overrules(conf *config.Compiled, p *place, l *lease.Lease) bool {
	sub, ok := conf.SubnetOf(l.Addr)
	if !ok {
		return false
	}
	own, ok := blocked.DeviceReservation(conf, sub.Link, l)
	if !ok || slices.ContainsFunc(own.Identities(), func(id string) bool { return c.replaced[id] }) {
		return false
	}
	device := reservation.Record{Hardware: own.Hardware, ClientID: own.ClientID, DUID: own.DUID}
	global := own.Record == 0 && sub.Link.ReservedBesides(&device) == nil
	if global != (p.link == nil) { // The reservations of a link come before the global ones.
		return global
	}
	values := map[config.Identifier]int{
		config.ByCircuitID: len(p.CircuitID), config.ByRemoteID: len(p.RemoteID), config.ByRelayID: len(p.RelayID),
	}
	order := conf.Config.ReservationIdentifiers
	if len(order) == 0 {
		order = config.Identifiers()
	}
	for _, by := range order {
		switch {
		case values[by] > 0:
			return true
		case by == config.ByHardware && len(own.Hardware) > 0,
			by == config.ByClientID && len(own.ClientID)+len(own.DUID) > 0:
			return false
		}
	}
	return true
}

// otherDevices warns of the other devices at p. A single device is the intended one, unless the holder of the
// reserved address is there too.
func (p *place) otherDevices(conf *config.Compiled) (out []string) {
	name := describePlace(p.Reservation)
	if n := len(p.running.devices); n > 1 || n == 1 && olddevice.Lists(conf, p.Reservation, &p.holder) {
		out = append(out, fmt.Sprintf("%s also matches the running %s of %v, so it may be a VLAN or a switch "+
			"instead of a port: to reserve for one device, use its hardware address", name,
			humanize.Plural(n, "lease", "leases"), &p.running))
	}
	if n := len(p.losers.devices); n > 0 {
		out = append(out, fmt.Sprintf("%s takes precedence over the %s of %v, last seen at that place: to keep "+
			"such reservations in force, put hardware and client-id first in reservation-identifiers", name,
			humanize.Plural(n, "reservation", "reservations"), &p.losers))
	}
	return out
}

// intended returns a lease of the device for which p is meant, or nil if that device is unknown.
func (p *place) intended() *lease.Lease {
	switch {
	case p.holder.Client != "":
		return &p.holder
	case len(p.running.devices) == 1:
		return &p.running.first[0]
	}
	return nil
}

// lastMessages returns the relayed messages that the nodes remember from the intended devices, by device.
func (c *Check) lastMessages(ctx context.Context, b api.Backend) map[string][]*api.LastMessage {
	var q lastseen.Query
	for _, p := range c.places {
		if l := p.intended(); l != nil && len(q.Holders) < askedMax {
			q.Holders = append(q.Holders, lastseen.Holder{Client: l.Client, Hardware: l.CHAddr})
		}
	}
	if len(q.Holders) == 0 {
		return nil
	}
	list, _ := api.AskLastMessages(ctx, b, &q)
	heard := map[string][]*api.LastMessage{}
	for _, m := range list {
		if m.RelayInfo != "" {
			device := deviceOf(&lease.Lease{Client: m.Client, CHAddr: m.Hardware})
			heard[device] = append(heard[device], m)
		}
	}
	return heard
}

// sighting is a place at which a device was seen. xid is 0 if a lease shows the place.
type sighting struct {
	place reservation.RelayIdentity
	xid   uint32
}

// otherPath warns if the device of p was also seen through a second relay agent, whose values p lacks.
// Another circuit in another exchange only shows that the device has moved.
func (p *place) otherPath(conf *config.Compiled, heard map[string][]*api.LastMessage) []string {
	l := p.intended()
	if l == nil {
		return nil
	}
	all := []sighting{{place: placeIn(l.RelayInfo)}}
	for _, m := range heard[deviceOf(l)] {
		if sub := m.Subnet(conf); sub != nil && sub.Link.Contains(l.Addr) {
			all = append(all, sighting{placeIn(m.RelayInfo), m.XID})
		}
	}
	listed := p.Identities()
	isListed := func(id string) bool { return slices.Contains(listed, id) }
	matches := func(s sighting) bool {
		return slices.ContainsFunc(identitiesOf(s.place), isListed)
	}
	for _, other := range all {
		paired := slices.ContainsFunc(all, func(s sighting) bool {
			return matches(s) && (s.xid == other.xid && s.xid != 0 || s.place.Circuit == other.place.Circuit)
		})
		if paired && other.place.Kinds() != 0 && !matches(other) {
			there := config.FromRecord(&reservation.Record{Place: other.place})
			return []string{fmt.Sprintf("%s was also seen at %s, where the reservation does not apply: if two "+
				"switches relay for the device, list the values of both switches in the reservation",
				describeDevice(l), describePlace(there))}
		}
	}
	return nil
}

// describePlace returns the place of r as it can be typed.
func describePlace(r *config.Reservation) string {
	var words []string
	add := func(by config.Identifier, values [][]byte) {
		for _, v := range values {
			text := lease.OctetsText(string(v))
			if text == string(v) {
				text = "text:" + text
			}
			words = append(words, by.String()+" "+strings.TrimPrefix(text, "hex:"))
		}
	}
	add(config.ByCircuitID, r.CircuitID)
	add(config.ByRemoteID, r.RemoteID)
	add(config.ByRelayID, r.RelayID)
	return strings.Join(words, " ")
}
