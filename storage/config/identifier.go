package config

import (
	"cmp"
	"encoding/hex"
	"math/bits"
	"slices"
	"strings"

	"port67/storage/lease"
	"port67/storage/reservation"
)

// If neither a relay agent, the frame nor the link-local address shows the hardware address of a DHCPv6
// client, reservations and classes use the Ethernet address in a DUID of type 1 or 3, as ISC dhcpd and Kea
// do. That address is not stored in the lease and is not used for identity.match or takeovers, because the
// DUID is the same on all cards of a machine and outlives the card that it was made from.

// Identifier is a kind of identifier by which reservations are matched to clients.
type Identifier string

// The kinds of identifiers, in their default order of precedence (V4-087).
const (
	ByClass     Identifier = "class"
	ByCircuitID Identifier = "circuit-id"
	ByRemoteID  Identifier = "remote-id"
	ByRelayID   Identifier = "relay-id"
	ByClientID  Identifier = "client-id"
	ByHardware  Identifier = "hardware"
)

// String returns the configuration key for the kind.
func (i Identifier) String() string { return string(i) }

// Identifiers returns all kinds of identifiers in their default order of precedence.
func Identifiers() []Identifier {
	return []Identifier{ByClass, ByCircuitID, ByRemoteID, ByRelayID, ByClientID, ByHardware}
}

// step is one reservation look-up: by one kind of identifier, or by a combination of option 82 values that
// identifies a place.
type step struct {
	by    Identifier
	place placeKinds
}

// ClientIdentity holds the identifiers of a client that the configured reservations can match.
type ClientIdentity struct {
	steps         []step
	key, hardware lease.Key
	place         reservation.RelayIdentity
	classes       []string
	exact         bool // no other form of the client identifier matches
	beforeGUIDs   bool // as in Compiled
}

// IdentityOf collects the identifiers of a client for matching reservations: its Key, the Key of its hardware
// address (empty if it has none), option 82 from its relay agent, and the names of its classes. It retains
// classes. A DHCPv6 client without a known hardware address is matched by the hardware address in its DUID.
func (c *Compiled) IdentityOf(key, hardware lease.Key, relayInfo string, classes []string) ClientIdentity {
	if hardware == "" && key.IsIA() {
		if hw := c.HardwareInDUID(key.DUID()); hw != "" {
			hardware = lease.HardwareKey(htypeEthernet, []byte(hw))
		}
	}
	id := ClientIdentity{
		steps: c.steps, key: key, hardware: hardware, classes: classes, exact: c.exactIDs,
		beforeGUIDs: c.beforeGUIDs,
	}
	if c.ReservesPlaces() && relayInfo != "" {
		id.place.Circuit, _ = lease.RelayOption(relayInfo, lease.SubOptionCircuitID)
		id.place.Remote, _ = lease.RelayOption(relayInfo, lease.SubOptionRemoteID)
		id.place.Relay, _ = lease.RelayOption(relayInfo, lease.SubOptionRelayID)
	}
	return id
}

// HardwareInDUID returns the Ethernet address in a DUID-LLT or DUID-LL as raw octets, otherwise ""
// (RFC 9915 §11.2, §11.4). All cards of a machine send the same DUID, so the address selects reservations and
// classes, but never proves that two clients use the same card.
func (c *Compiled) HardwareInDUID(duid string) string {
	const withTime, withoutTime, timeOctets, octets = "\x00\x01\x00\x01", "\x00\x03\x00\x01", 4, 6
	found := len(duid) == len(withTime)+timeOctets+octets && strings.HasPrefix(duid, withTime) ||
		len(duid) == len(withoutTime)+octets && strings.HasPrefix(duid, withoutTime)
	if !found || c.opaqueDUIDs {
		return ""
	}
	return duid[len(duid)-octets:]
}

// Holder is like Shown for the holder of l, using the identifiers stored in the lease.
func (c *Compiled) Holder(l *lease.Lease) ClientIdentity {
	var classes []string
	if l.Class != "" {
		classes = []string{l.Class}
	}
	return c.IdentityOf(l.Client, l.Hardware(), l.RelayInfo, classes)
}

// ReservesPlaces reports whether any reservation is for a place, in which case Shown needs option 82.
func (c *Compiled) ReservesPlaces() bool {
	return c.byPlace || c.records != nil && c.records.NamesPlaces(0)
}

// ReservesClasses reports whether any reservation is for a class.
func (c *Compiled) ReservesClasses() bool { return len(c.reserved) > 0 }

// ReservesClass reports whether any reservation is for the class with that name.
func (c *Compiled) ReservesClass(name string) bool { return c.reserved[name] }

// reservationIndex finds reservations by identifiers.
type reservationIndex struct {
	byKey   map[lease.Key]*CompiledReservation
	byDUID  map[string]*CompiledReservation
	byPlace map[reservation.RelayIdentity]*CompiledReservation
	byClass map[string]*CompiledReservation
}

// add indexes r. In a valid configuration no other reservation shares an identifier with r.
func (x *reservationIndex) add(r *CompiledReservation) {
	if x.byKey == nil {
		x.byKey = make(map[lease.Key]*CompiledReservation)
		x.byDUID = make(map[string]*CompiledReservation)
		x.byPlace = make(map[reservation.RelayIdentity]*CompiledReservation)
		x.byClass = make(map[string]*CompiledReservation)
	}
	for _, k := range r.Keys {
		x.byKey[k] = r
	}
	for _, d := range r.DUID {
		x.byDUID[string(d)] = r
	}
	for _, p := range r.places {
		x.byPlace[p] = r
	}
	for _, c := range r.Class {
		x.byClass[c] = r
	}
}

// find returns the reservation that step s finds for id, or nil.
func (x *reservationIndex) find(s step, id *ClientIdentity) *CompiledReservation {
	switch s.by {
	case ByClass:
		for _, c := range id.classes {
			if r := x.byClass[c]; r != nil {
				return r
			}
		}
	case ByClientID:
		if id.key.IsHardware() {
			return nil
		}
		if r := x.byKey[id.key]; r != nil || len(x.byDUID) == 0 {
			return r
		}
		return x.byDUID[id.key.DUID()]
	case byOtherForm:
		for _, k := range id.otherForms() {
			if r := x.byKey[k]; r != nil {
				return r
			}
		}
	case ByHardware:
		if id.key.IsHardware() {
			if r := x.byKey[id.key]; r != nil {
				return r
			}
		}
		return x.byKey[id.hardware]
	default:
		if p, ok := s.place.of(id.place); ok {
			return x.byPlace[p]
		}
	}
	return nil
}

// ReservationFor returns the reservation of a client on l that matches its most important identifier. It
// searches the subnets of l first, then the global reservations if they apply (V4-087). If the address of a
// global reservation is on another link, the client gets only the reservation's settings.
func (l *Link) ReservationFor(id *ClientIdentity) (*CompiledReservation, bool) {
	steps, records := id.steps, l.of.hasRecords()
	if records {
		steps = l.of.stepsWithRecords()
	}
	for _, s := range steps {
		for _, sub := range l.Subnets {
			if r := sub.index.find(s, id); r != nil {
				return r, true
			}
		}
		if records {
			if r := recordFor(s, id, l.Subnets...); r != nil {
				return r, true
			}
		}
	}
	if l.global == nil {
		return nil, false
	}
	for _, s := range id.steps {
		if r := l.global.find(s, id); r != nil {
			return r, true
		}
	}
	return nil, false
}

// DeviceFor returns the reservation in s, or else the global reservation, that matches a client by its Key or
// hardware address, regardless of its place. Clients with the same device reservation are one client.
func (s *CompiledSubnet) DeviceFor(id *ClientIdentity) (*CompiledReservation, bool) {
	for _, x := range []*reservationIndex{&s.index, s.Link.global} {
		if x == nil {
			continue
		}
		for _, step := range id.steps {
			if step.by != ByClientID && step.by != ByHardware && step.by != byOtherForm {
				continue
			}
			if r := x.find(step, id); r != nil {
				return r, true
			}
		}
	}
	if s.Link.of.hasRecords() {
		for _, by := range [...]Identifier{ByClientID, ByHardware, byOtherForm} {
			if r := recordFor(step{by: by}, id, s); r != nil {
				return r, true
			}
		}
	}
	return nil, false
}

// Shows reports whether id matches the place or one of the classes of r. It is false if r is for a device.
func (r *CompiledReservation) Shows(id *ClientIdentity) bool {
	return r.ClassOf(id) != "" || slices.ContainsFunc(r.places, func(p reservation.RelayIdentity) bool {
		shown, ok := placeKinds(p.Kinds()).of(id.place)
		return ok && shown == p
	})
}

// ClassOf returns the first class of id that r is for, or "".
func (r *CompiledReservation) ClassOf(id *ClientIdentity) string {
	if len(r.Class) == 0 {
		return ""
	}
	for _, c := range id.classes {
		if slices.Contains(r.Class, c) {
			return c
		}
	}
	return ""
}

// steps returns the look-ups that can find r.
func (r *Reservation) steps() []step {
	var out []step
	if len(r.Class) > 0 {
		out = append(out, step{by: ByClass})
	}
	if k := r.placeKinds(); k != 0 {
		out = append(out, step{place: k})
	}
	if len(r.ClientID)+len(r.DUID) > 0 || r.HasGUID() {
		out = append(out, step{by: ByClientID})
	}
	if len(r.ClientID) > 0 || r.HasGUID() {
		out = append(out, step{by: byOtherForm})
	}
	if r.HasEthernet() {
		out = append(out, step{by: ByHardware})
	}
	return out
}

func (r *Reservation) placeKinds() placeKinds {
	var k placeKinds
	if len(r.CircuitID) > 0 {
		k |= withCircuit
	}
	if len(r.RemoteID) > 0 {
		k |= withRemote
	}
	if len(r.RelayID) > 0 {
		k |= withRelay
	}
	return k
}

// place returns the bit for i among the identifiers of a place, or 0 if i does not identify a place.
func (i Identifier) place() placeKinds {
	switch i {
	case ByCircuitID:
		return withCircuit
	case ByRemoteID:
		return withRemote
	case ByRelayID:
		return withRelay
	}
	return 0
}

// inOrder sorts steps into the configured order.
func (c *Compiled) inOrder(steps []step) []step {
	order := c.Config.ReservationIdentifiers
	if len(order) == 0 {
		order = Identifiers()
	}
	return stepsOf(order, steps)
}

// stepsOf sorts the used steps by order. A step that combines several identifiers ranks as its most important
// identifier, and before steps that combine fewer.
func stepsOf(order []Identifier, used []step) []step {
	rank := func(s step) int {
		if s.by == byOtherForm {
			return len(order) + 1
		}
		for i, by := range order {
			if s.by == by && s.place == 0 || s.place&by.place() != 0 {
				return i
			}
		}
		return len(order)
	}
	out := slices.Clone(used)
	slices.SortFunc(out, func(a, b step) int {
		return cmp.Or(
			cmp.Compare(rank(a), rank(b)),
			-cmp.Compare(bits.OnesCount8(uint8(a.place)), bits.OnesCount8(uint8(b.place))),
			cmp.Compare(a.place, b.place),
		)
	})
	return out
}

// KnownBy describes the identifier of id that matches r, or returns "" if none matches.
func (r *CompiledReservation) KnownBy(id *ClientIdentity) string {
	if c := r.ClassOf(id); c != "" {
		return "class " + c
	}
	for _, p := range r.places {
		if shown, ok := placeKinds(p.Kinds()).of(id.place); ok && shown == p {
			return formatRelayIdentity(p)
		}
	}
	for _, k := range append([]lease.Key{id.key, id.hardware}, id.otherForms()...) {
		switch i := slices.Index(r.Keys, k); {
		case i >= len(r.Hardware):
			return formatKey(k)
		case i >= 0:
			return "hardware " + FormatHardware(r.Hardware[i])
		}
	}
	if d := id.key.DUID(); r.hasDUID(d) {
		return "duid " + hex.EncodeToString([]byte(d))
	}
	return ""
}

// formatKey formats k as it is written in the configuration.
func formatKey(k lease.Key) string {
	if _, addr, ok := k.Hardware(); ok {
		return "hardware " + FormatHardware(addr)
	}
	return "client-id " + hex.EncodeToString(k.Identifier())
}

// placeKinds is a set of the kinds of identifiers that make up a place, as in RelayIdentity.Kinds.
type placeKinds uint8

const (
	withCircuit placeKinds = 1 << iota
	withRemote
	withRelay
)

// of returns p reduced to the values in kinds, and false if any of these values is missing.
func (kinds placeKinds) of(p reservation.RelayIdentity) (reservation.RelayIdentity, bool) {
	if kinds&withCircuit == 0 {
		p.Circuit = ""
	}
	if kinds&withRemote == 0 {
		p.Remote = ""
	}
	if kinds&withRelay == 0 {
		p.Relay = ""
	}
	return p, placeKinds(p.Kinds()) == kinds
}

// formatRelayIdentity describes p for messages.
func formatRelayIdentity(p reservation.RelayIdentity) string {
	var words []string
	for _, f := range []struct {
		kind  Identifier
		value string
	}{{ByCircuitID, p.Circuit}, {ByRemoteID, p.Remote}, {ByRelayID, p.Relay}} {
		if f.value != "" {
			words = append(words, string(f.kind)+" "+hex.EncodeToString([]byte(f.value)))
		}
	}
	return strings.Join(words, " ")
}

func (r *Reservation) hasDUID(duid string) bool {
	return duid != "" && slices.ContainsFunc(r.DUID, func(d []byte) bool { return string(d) == duid })
}

// byOtherForm is the look-up by the other forms of a client identifier. It comes after all others, so a
// reservation that matches exactly takes precedence.
const byOtherForm Identifier = "other form of client-id"

// otherForms returns the identifiers that mean the same as the client identifier of id. Devices send a serial
// number with or without a type octet of zero, and the firmware and the system of one machine wrap the GUID
// of its InfiniBand port in different ways.
func (id *ClientIdentity) otherForms() (forms []lease.Key) {
	if id.exact || id.key == "" {
		return nil
	}
	if guid := id.guid(); guid != "" {
		forms = append(forms, lease.GUIDKey(guid), lease.MellanoxKey(guid))
	}
	if id.key.IsHardware() || id.key.IsIA() {
		return forms
	}
	sent := string(id.key.Identifier())
	switch name, typed := strings.CutPrefix(sent, "\x00"); {
	case name == "" || !isPrintable(name):
		return forms
	case typed:
		return append(forms, lease.ClientIDKey([]byte(name)))
	}
	return append(forms, lease.ClientIDKey([]byte("\x00"+sent)))
}

// guid returns the GUID by which reservations match id, or "". A DUID in a client identifier counts with any
// hardware address, as it does for the key duid.
func (id *ClientIdentity) guid() string {
	if id.beforeGUIDs {
		return formerGUID(id.key)
	}
	var chaddr string
	if id.hardware.IsHardware() {
		chaddr = string(id.hardware[2:]) // after the kind and the type
	}
	if guid := lease.GUIDOf(id.key, chaddr); guid != "" || id.key.IsIA() {
		return guid
	}
	return lease.GUIDOf(id.key, "")
}

// ReadsGUIDs reports whether the GUID of a client without a hardware address stands for that address.
func (c *Compiled) ReadsGUIDs() bool { return !c.beforeGUIDs }

func isPrintable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}
