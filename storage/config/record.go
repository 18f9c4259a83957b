package config

import (
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sort"

	"port67/storage/lease"
	"port67/storage/reservation"
)

// Reservations are stored in the configuration, or outside it as records of the replicated state. The
// look-ups in this package search both. If the two conflict, the configuration takes precedence.
//
// A template that selects reservations by class is evaluated once per message, and only a reserved value goes
// into the command, so thousands of ports cost as much as one. As a limit, member("known") does not see
// reservations by class.
//
// Pools are split around the reservations in the configuration, but not around records: with 200,000 records,
// each split would stall all nodes for milliseconds.
//
// A record keeps the prefix that its subnet had when the record was written. Rewriting the records at each
// change of prefixes would make the log wait, and every preview would have to repeat that work. A record
// without an address would also forget its origin, so a rollback could not undo a merge.

// Beside makes c search records for reservations, too. c must not be shared yet. The log keeps changing the
// records while c is in force.
func (c *Compiled) Beside(records *reservation.Book) *Compiled {
	c.records = records
	all := []step{{by: ByClass}, {by: ByClientID}, {by: ByHardware}, {by: byOtherForm}}
	for kinds := withCircuit; kinds <= withCircuit|withRemote|withRelay; kinds++ {
		all = append(all, step{place: kinds})
	}
	c.recordSteps = c.inOrder(all)
	return c
}

// hasRecord reports whether a record reserves address a.
func (s *CompiledSubnet) hasRecord(a netip.Addr) bool {
	records := s.Link.of.records
	return records != nil && !s.Delegates && records.Has(a)
}

// recordAt returns the reservation in the record of address a, or nil if there is none. Records have no
// prefixes.
func (s *CompiledSubnet) recordAt(a netip.Addr) *CompiledReservation {
	if !s.hasRecord(a) {
		return nil
	}
	if r, ok := s.Link.of.records.At(a); ok && s.has(&r) {
		return s.recorded(&r)
	}
	return nil
}

// FromRecord converts r to a reservation of the configuration.
func FromRecord(r *reservation.Record) *Reservation {
	own := new(Reservation)
	own.Load(r)
	return own
}

// loadOptions replaces the options of r by those of a record.
func (r *Reservation) loadOptions(from *reservation.Record) {
	r.Options, r.Options6 = nil, nil
	for _, o := range from.Options {
		if len(o) < 3 || len(o) < 3+int(o[2]) { // The level of a command is checked before its validity.
			continue
		}
		code, space, data := binary.BigEndian.Uint16(o), o[3:3+int(o[2])], o[3+int(o[2]):]
		switch last := len(r.Options6) - 1; {
		case from.Subnet.Addr().Is4():
			r.Options = append(r.Options, Option{Code: uint8(code), Data: data, Space: string(space)})
		case last >= 0 && r.Options6[last].Code == code:
			r.Options6[last].Data = append(r.Options6[last].Data, data)
		default:
			r.Options6 = append(r.Options6, Option6{Code: code, Data: [][]byte{data}})
		}
	}
}

// storedOptions returns the options of r as a record has them.
func (r *Reservation) storedOptions() (out [][]byte) {
	add := func(code uint16, space string, data []byte) {
		out = append(out, slices.Concat([]byte{byte(code >> 8), byte(code), byte(len(space))}, []byte(space), data))
	}
	for _, o := range r.Options {
		add(uint16(o.Code), o.Space, o.Data)
	}
	for _, o := range r.Options6 {
		for _, data := range o.Data {
			add(o.Code, "", data)
		}
	}
	return out
}

// overrules reports whether the configuration has since reserved the address of r for another client.
func (s *CompiledSubnet) overrules(r *reservation.Record) bool { return s.byAddr[r.Address] != nil }

// recorded compiles a record as if it were a reservation in s.
func (s *CompiledSubnet) recorded(r *reservation.Record) *CompiledReservation {
	own := FromRecord(r)
	if s.overrules(r) {
		own.Address = netip.Addr{}
	}
	settings, effective := noSettings, s.Effective
	if len(r.Options)+len(r.Extras) > 0 {
		settings = layerOf(&own.Settings)
		effective = effective.with(settings)
	}
	return &CompiledReservation{
		Reservation: own, Record: r.Number, Subnet: s, Keys: own.Keys(), Effective: effective, layer: settings,
		places: own.places(), Name: r.Name, Labels: r.Labels,
		overruled: r.Source != "" && own.Address != r.Address,
	}
}

// noSettings is the layer of a reservation that sets nothing. It never changes.
var noSettings = layerOf(new(Settings))

// recordFor returns the reservation that a step finds for a client among the records of these subnets. After
// a change of prefixes, a client can have several. Then the record that was written for the present prefix
// wins, and otherwise the newest.
func recordFor(by step, id *ClientIdentity, subnets ...*CompiledSubnet) *CompiledReservation {
	if len(subnets) == 0 {
		return nil
	}
	for _, identity := range id.identities(by) {
		var newest *CompiledReservation
		for _, r := range subnets[0].Link.of.records.Having(identity) {
			for _, s := range subnets {
				switch {
				case s.Delegates || !s.counts:
				case s.Prefix == r.Subnet:
					return s.recorded(&r)
				case s.has(&r):
					newest = s.recorded(&r)
				}
			}
		}
		if newest != nil {
			return newest
		}
	}
	return nil
}

// identities returns the keys under which records index a client for step s.
func (id *ClientIdentity) identities(s step) (out []string) {
	switch s.by {
	case ByClass:
	case ByClientID:
		if id.key.IsHardware() {
			return nil
		}
		if !id.key.IsIA() {
			out = append(out, reservation.ClientIDIdentity(id.key.Identifier()))
		}
		if duid := id.key.DUID(); duid != "" {
			out = append(out, reservation.DUIDIdentity(duid))
		}
	case byOtherForm:
		for _, k := range id.otherForms() {
			out = append(out, reservation.ClientIDIdentity(k.Identifier()))
		}
	case ByHardware:
		for _, k := range [...]lease.Key{id.key, id.hardware} {
			if htype, addr, ok := k.Hardware(); ok && htype == htypeEthernet {
				out = append(out, reservation.HardwareIdentity(addr))
			}
		}
		out = slices.Compact(out)
	default:
		if p, ok := s.place.of(id.place); ok {
			out = append(out, p.Identity())
		}
	}
	return out
}

// hasRecords reports whether there are records.
func (c *Compiled) hasRecords() bool { return c.records != nil && c.records.Any() }

// stepsWithRecords returns the look-up steps to use when there are records.
func (c *Compiled) stepsWithRecords() []step {
	return slices.DeleteFunc(slices.Clone(c.recordSteps), func(s step) bool {
		return s.place != 0 && !slices.Contains(c.used, s) && !c.records.NamesPlaces(uint8(s.place))
	})
}

// Identities returns the keys under which records for the same clients as r are indexed.
func (r *Reservation) Identities() []string {
	all := (&reservation.Record{Hardware: r.Hardware, ClientID: r.ClientID, DUID: r.DUID}).Identities()
	for _, p := range r.places() {
		all = append(all, p.Identity())
	}
	return all
}

// ReservedBesides returns the reservation in the configuration that matches a client of r on l, or nil.
func (l *Link) ReservedBesides(r *reservation.Record) *CompiledReservation {
	own := FromRecord(r)
	keys, places := own.Keys(), own.places()
	for _, s := range l.Subnets {
		for _, k := range keys {
			if o := s.index.byKey[k]; o != nil {
				return o
			}
		}
		for _, d := range r.DUID {
			if o := s.index.byDUID[string(d)]; o != nil {
				return o
			}
		}
		for _, p := range places {
			if o := s.index.byPlace[p]; o != nil {
				return o
			}
		}
	}
	return nil
}

// WhyNotReserved returns why a, an address of s, cannot be reserved, or "" if it can.
func (s *CompiledSubnet) WhyNotReserved(a netip.Addr) string {
	switch {
	case unusable(s.Prefix, a):
		return fmt.Sprintf("%s is the network or broadcast address of %s", a, s.Prefix)
	case a == s.ServiceAddress:
		return fmt.Sprintf("%s is the service address of the subnet", a)
	}
	return ""
}

// Neighbours returns the routers and relay agents that the configuration names in s.
func (s *CompiledSubnet) Neighbours() []netip.Addr {
	all := slices.Concat(s.Relays, routersOf(s.Effective))
	for _, p := range s.Pools {
		all = append(all, routersOf(p.Effective)...)
	}
	return all
}

// WhyNoHostname returns why name is not a valid host name for a client, or "" if it is valid.
func WhyNoHostname(name string) string {
	if err := CheckHostname(name); name != "" && err != nil {
		return "hostname: " + err.Error()
	}
	return ""
}

// Is reports whether r and o are the same reservation. Either may be nil.
func (r *CompiledReservation) Is(o *CompiledReservation) bool {
	return r == o || r != nil && o != nil && r.Record != 0 && r.Record == o.Record
}

// Reassigned returns, in no particular order, the addresses (for prefixes, the first address) whose
// reservation differs between c and old or exists in only one of them. A record applies to an address that
// has no reservation in c.
func (c *Compiled) Reassigned(old *Compiled) []netip.Addr {
	changed := old.byAddress()
	for a, r := range c.byAddress() { //lint:sorted the caller sorts the result
		if o := changed[a]; o != nil && r.sameGrant(o, c.beforeCeilings && old.beforeCeilings) {
			delete(changed, a)
		} else {
			changed[a] = r
		}
	}
	return slices.Collect(maps.Keys(changed)) //lint:sorted the caller sorts the result
}

// sameGrant reports whether r and o give the same prefix, if any, to the same clients. If loosely is set, it
// compares neither their classes nor their prefixes.
func (r *CompiledReservation) sameGrant(o *CompiledReservation, loosely bool) bool {
	return r.SameClient(o.Reservation) && (loosely || slices.Equal(r.Class, o.Class) && r.Prefix == o.Prefix)
}

// byAddress returns the reservations of c, which may be nil, by address or first address.
func (c *Compiled) byAddress() map[netip.Addr]*CompiledReservation {
	all := map[netip.Addr]*CompiledReservation{}
	if c == nil {
		return all
	}
	for _, l := range c.Links {
		for _, s := range l.Subnets {
			maps.Copy(all, s.byAddr)
		}
	}
	return all
}

// A record stores the prefix that its subnet had when the record was written. Prefixes change, so the present
// subnet is derived.

// has reports whether r applies in s. A record without an address applies in every subnet that has taken
// over a part of its prefix. An address may have got another use while its record had no effect.
func (s *CompiledSubnet) has(r *reservation.Record) bool {
	switch {
	case r.Subnet == s.Prefix:
		return true
	case s.Link.of.exactPrefixes || s.Delegates:
		return false
	case r.Address.IsValid():
		return s.Prefix.Contains(r.Address) && s.WhyNotReserved(r.Address) == "" &&
			!slices.Contains(s.Neighbours(), r.Address)
	}
	return s.Prefix.Overlaps(r.Subnet)
}

// SubnetsFor returns the subnets in which r applies. Only a record without an address can have several.
func (c *Compiled) SubnetsFor(r *reservation.Record) (out []*CompiledSubnet) {
	if s, ok := c.Subnet(r.Subnet); ok {
		return append(out, s)
	}
	first := r.Spot().Addr
	if s, ok := c.SubnetOf(first); ok && s.has(r) {
		out = append(out, s)
	}
	if r.Address.IsValid() {
		return out
	}
	later := sort.Search(len(c.bySubnet), func(i int) bool { return first.Less(c.bySubnet[i].Prefix.Addr()) })
	for _, s := range c.bySubnet[later:] {
		if !r.Subnet.Overlaps(s.Prefix) {
			break
		}
		if s.has(r) {
			out = append(out, s)
		}
	}
	return out
}

// Planned returns c as if it had other records, without compiling it again. Only the links that are served
// without a quorum use these records, and only when they are found by an address.
func (c *Compiled) Planned(records *reservation.Book) *Compiled {
	next := new(*c)
	next.records = records
	next.bySubnet = slices.Clone(c.bySubnet)
	for _, l := range c.Links {
		if !l.servesWithoutQuorum() {
			continue
		}
		link := new(*l)
		link.of = next
		link.Subnets = nil
		for _, s := range l.Subnets {
			sub := new(*s)
			sub.Link = link
			link.Subnets = append(link.Subnets, sub)
			next.bySubnet[s.Number] = sub
		}
	}
	return next
}

// The positions in reservation.Record.Extras. They are stored, so a further position goes to the end.
const (
	extraNextServer = iota
	extraServerName
	extraBootFile
	extraUserContext
	extraAlwaysSend
	extraNeverSend
	extraAlwaysSend6
	extraNeverSend6
	extrasLen
)

// loadExtras replaces the fields of r that a record has among its extras.
func (r *Reservation) loadExtras(from *reservation.Record) {
	var x [extrasLen][]byte
	copy(x[:], from.Extras)
	r.NextServer, _ = netip.AddrFromSlice(x[extraNextServer])
	r.ServerName, r.BootFile = string(x[extraServerName]), string(x[extraBootFile])
	r.UserContext = string(x[extraUserContext])
	r.AlwaysSend, r.NeverSend = loadCodes[uint8](x[extraAlwaysSend]), loadCodes[uint8](x[extraNeverSend])
	r.AlwaysSend6, r.NeverSend6 = loadCodes[uint16](x[extraAlwaysSend6]), loadCodes[uint16](x[extraNeverSend6])
}

// storedExtras is the inverse of loadExtras. It omits unset values at the end.
func (r *Reservation) storedExtras() [][]byte {
	x := [extrasLen][]byte{
		extraNextServer:  r.NextServer.AsSlice(),
		extraServerName:  []byte(r.ServerName),
		extraBootFile:    []byte(r.BootFile),
		extraUserContext: []byte(r.UserContext),
		extraAlwaysSend:  storedCodes(r.AlwaysSend),
		extraNeverSend:   storedCodes(r.NeverSend),
		extraAlwaysSend6: storedCodes(r.AlwaysSend6),
		extraNeverSend6:  storedCodes(r.NeverSend6),
	}
	for n := len(x); n > 0; n-- {
		if len(x[n-1]) > 0 {
			return slices.Clone(x[:n])
		}
	}
	return nil
}

// storedCodes returns option codes with two bytes each.
func storedCodes[C uint8 | uint16](codes []C) (out []byte) {
	for _, code := range codes {
		out = binary.BigEndian.AppendUint16(out, uint16(code))
	}
	return out
}

func loadCodes[C uint8 | uint16](b []byte) (out []C) {
	for ; len(b) >= 2; b = b[2:] {
		out = append(out, C(binary.BigEndian.Uint16(b)))
	}
	return out
}
