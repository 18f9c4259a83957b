package config

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/storage/lease"
)

// Reservation is an address or settings promised to a client. It is for one of three
// (design/clients.md#reservations):
//
//	a device   Hardware, ClientID and DUID: a client that shows any of them is the client, and all of them are
//	           one client
//	a place    CircuitID, RemoteID and RelayID: what the relay agent says of it has to fit each of these that
//	           is given, and one of several values of the same
//	a class    Class: the clients of any of these classes, or of these values of templates
//
// A device that shows up at a place, or in a class, is a client by itself: it gets the address when nobody
// before it can use it any more.
type Reservation struct {
	Hardware  [][]byte   `json:"hardware,omitempty"`   // htype 1
	ClientID  [][]byte   `json:"client_id,omitempty"`  // option 61, type octet included
	DUID      [][]byte   `json:"duid,omitempty"`       // in a ClientID, behind any IAID (RFC 4361 §6.1)
	CircuitID [][]byte   `json:"circuit_id,omitempty"` // RFC 3046 §3.1
	RemoteID  [][]byte   `json:"remote_id,omitempty"`  // RFC 3046 §3.2
	RelayID   [][]byte   `json:"relay_id,omitempty"`   // RFC 6925 §4
	Class     []string   `json:"class,omitempty"`
	Address   netip.Addr `json:"address,omitzero"`
	// Prefix is delegated to the client, if it is a router (RFC 9915 §6.3).
	Prefix   netip.Prefix `json:"prefix,omitzero"`
	Hostname string       `json:"hostname,omitempty"`
	// Hostnames are the names of a device that has several, one for each of Hardware and then of ClientID, in
	// the place of Hostname: a laptop is called otherwise in its dock.
	Hostnames []string `json:"hostnames,omitempty"`
	// RARP says that whoever asks for the address of Hardware by RARP is told it (RFC 903).
	RARP bool `json:"rarp,omitempty"`
	// OneDevice says that there is never more than one device at the place, so that one which shows up there
	// has the address of the one before it at once.
	OneDevice bool `json:"one_device,omitempty"`
	Settings
}

var reservationKeys = []Entry[Reservation]{
	{
		Key:   Key{Name: "hardware", Text: "Ethernet addresses of the device."},
		field: bare(list(hardware, func(r *Reservation) *[][]byte { return &r.Hardware })), names: true,
	},
	{
		Key: Key{Name: "client-id", Source: "RFC 2132 §9.14", Family: IPv4Only, Text: "Client identifiers of the " +
			"device, with the octet of their type."},
		field: bare(list(clientIDs, func(r *Reservation) *[][]byte { return &r.ClientID })), names: true,
	},
	{
		Key: Key{Name: "duid", Source: "RFC 4361 §6.1", Since: 3, Text: "DUIDs of the device, whichever of its " +
			"interfaces asks."},
		field: bare(list(duids, func(r *Reservation) *[][]byte { return &r.DUID })), names: true,
	},
	{
		Key: Key{Name: "circuit-id", Source: "RFC 3046 §3.1", Text: "The place of the client: what its relay " +
			"agent says in option 82. All keys of the place must fit."},
		field: bare(list(relayValues, func(r *Reservation) *[][]byte { return &r.CircuitID })), names: true,
	},
	{
		Key:   Key{Name: "remote-id", Source: "RFC 3046 §3.2", Text: "The same."},
		field: bare(list(relayValues, func(r *Reservation) *[][]byte { return &r.RemoteID })), names: true,
	},
	{
		Key:   Key{Name: "relay-id", Source: "RFC 6925 §4", Text: "The same."},
		field: bare(list(relayValues, func(r *Reservation) *[][]byte { return &r.RelayID })), names: true,
	},
	{
		Key:   Key{Name: "class", Text: "Classes, or values of templates, whose clients have the reservation."},
		field: bare(list(classNames, func(r *Reservation) *[]string { return &r.Class })), names: true,
	},
	{
		Key:   Key{Name: "address", Text: "Its address. Without it, the client has only the settings."},
		field: plain(hosts, func(r *Reservation) *netip.Addr { return &r.Address }),
	},
	{
		Key: Key{Name: "prefix", Source: "RFC 9915 §6.3", Family: IPv6Only, Since: 3, Text: "The prefix that is " +
			"delegated to it. It lies in a pool with `length` on the link."},
		field: plain(prefixes, func(r *Reservation) *netip.Prefix { return &r.Prefix }),
	},
	{
		Key: Key{Name: "hostname", Source: "RFC 2132 §3.14", Text: "The name that the client is told: one, or " +
			"one for each of `hardware` and `client-id`."},
		field: hostnames(),
	},
	{
		Key: Key{Name: "rarp", Default: "off", Source: "RFC 903", Family: IPv4Only, Text: "Tell the address by " +
			"RARP, too. Needs `hardware` and `address`."},
		field: toggle(func(r *Reservation) *bool { return &r.RARP }),
	},
	{
		Key: Key{Name: "one-device", Default: "off", Text: "Give the address of a place to a new device at once, " +
			"because the one before it is gone."},
		field: toggle(func(r *Reservation) *bool { return &r.OneDevice }),
	},
	inheriting(func(r *Reservation) *Settings { return &r.Settings }),
}

// compileReservations takes in the global reservations, and finds out in which steps clients are looked up.
// The subnets are compiled before.
func (c *Compiled) compileReservations() {
	global := new(reservationIndex)
	for i := range c.Config.Reservations {
		r := &c.Config.Reservations[i]
		sub, outer := (*CompiledSubnet)(nil), c.Global
		at := r.Address
		if !at.IsValid() {
			at = r.Prefix.Addr()
		}
		if s, ok := c.SubnetOf(at); ok {
			sub, outer = s, s.Effective
		}
		global.add(c.compileReservation(r, sub, outer))
	}
	if len(c.Config.Reservations) > 0 {
		for _, l := range c.Links {
			if l.countsGlobal {
				l.global = global
			}
		}
	}
	c.steps = c.inOrder(c.used)
}

// compileReservation compiles a reservation whose address is in s, nil if nowhere, under outer. It notes its
// address in s, but does not index it.
func (c *Compiled) compileReservation(r *Reservation, s *CompiledSubnet, outer *Effective,
) *CompiledReservation {
	own := layerOf(&r.Settings)
	out := &CompiledReservation{
		Reservation: r, Subnet: s, Keys: r.Keys(), Effective: outer.with(own), layer: own, places: r.places(),
	}
	for _, one := range r.steps() {
		if !slices.Contains(c.used, one) {
			c.used = append(c.used, one)
		}
		c.byPlace = c.byPlace || one.place != 0
	}
	if r.Address.IsValid() && s != nil {
		s.byAddr[r.Address] = out
	}
	if r.Prefix.IsValid() {
		c.withPrefix = append(c.withPrefix, out)
	}
	if r.RARP {
		c.addRARP(out)
	}
	return out
}

// Keys returns the Keys of the device that r is for, hardware addresses first. All of them are one client.
func (r *Reservation) Keys() []lease.Key {
	var keys []lease.Key
	for _, hw := range r.Hardware {
		keys = append(keys, lease.HardwareKey(htypeEthernet, hw))
	}
	for _, id := range r.ClientID {
		keys = append(keys, lease.ClientIDKey(id))
	}
	return keys
}

// places returns the places that r is for: every combination of the values of its kinds.
func (r *Reservation) places() []place {
	if r.placeKinds() == 0 {
		return nil
	}
	out := []place{{}}
	for _, f := range []struct {
		values [][]byte
		set    func(*place, string)
	}{
		{r.CircuitID, func(p *place, v string) { p.circuit = v }},
		{r.RemoteID, func(p *place, v string) { p.remote = v }},
		{r.RelayID, func(p *place, v string) { p.relay = v }},
	} {
		if len(f.values) == 0 {
			continue
		}
		var next []place
		for _, p := range out {
			for _, v := range f.values {
				f.set(&p, string(v))
				next = append(next, p)
			}
		}
		out = next
	}
	return out
}

// Names returns the identifiers of r in words, each of which the client may be known by alone: of a place,
// all that name it together.
func (r *Reservation) Names() []string {
	var out []string
	for _, k := range r.Keys() {
		out = append(out, keyWords(k))
	}
	for _, d := range r.DUID {
		out = append(out, "duid "+hex.EncodeToString(d))
	}
	for _, p := range r.places() {
		out = append(out, p.words())
	}
	for _, name := range r.Class {
		out = append(out, "class "+name)
	}
	return out
}

// HostnameFor returns the name that is reserved for a client which shows these Keys, the foremost first;
// empty if there is none.
func (r *CompiledReservation) HostnameFor(shown ...lease.Key) string {
	if len(r.Hostnames) == 0 {
		return r.Hostname
	}
	for _, k := range shown {
		if i := slices.Index(r.Keys, k); i >= 0 && i < len(r.Hostnames) {
			return r.Hostnames[i]
		}
	}
	return r.Hostnames[0]
}

// hostnames is the name of a reservation, or one for each identifier of its device.
func hostnames() field[Reservation] {
	return field[Reservation]{
		Kind: words.kind + ", or a list", Quotes: words.quotes, Bare: true,
		Said: func(r *Reservation) bool { return r.Hostname != "" || len(r.Hostnames) > 0 },
		Read: func(r *Reservation, name string) error {
			if all := append(r.AllHostnames(), name); len(all) == 1 {
				r.Hostname = name
			} else {
				r.Hostname, r.Hostnames = "", all
			}
			return nil
		},
		Write:    func(r *Reservation) string { return strings.Join(r.AllHostnames(), ", ") },
		Elements: (*Reservation).AllHostnames,
		Skip:     func(*Reservation) {}, // No check is about a single name.
	}
}

// AllHostnames returns the names that r has, in the order of its identifiers.
func (r *Reservation) AllHostnames() []string {
	if r.Hostname != "" {
		return []string{r.Hostname}
	}
	return r.Hostnames
}

// addRARP makes r known to those who ask for it by RARP: by its hardware addresses, of which it has one.
func (c *Compiled) addRARP(r *CompiledReservation) {
	if c.byRARP == nil {
		c.byRARP = make(map[lease.Key][]*CompiledReservation)
	}
	for _, hw := range r.Hardware {
		key := lease.HardwareKey(htypeEthernet, hw)
		c.byRARP[key] = append(c.byRARP[key], r)
	}
}

// htypeEthernet is the hardware type of the addresses in reservations (RFC 1700, ARP parameters).
const htypeEthernet = 1

// linkName is a client on a link, by one of its names.
type linkName struct{ link, name string }

// reservations checks those of a subnet under outer. onLink has the clients of links that have a reservation.
func (v *validator) reservations(path string, s *Subnet, prefixOK bool, outer *Effective, link string,
	onLink map[linkName]string,
) {
	for i := range s.Reservations {
		r := &s.Reservations[i]
		at := path + ".reservations[" + strconv.Itoa(i) + "]"
		v.reservation(at, link, r, outer, onLink)
		if r.Address.IsValid() && v.promisedOnce(at, r.Address) && prefixOK {
			v.reservedAddress(at+".address", r.Address, s)
		}
		v.reservedPrefix(at+".prefix", r.Prefix, s.Prefix)
	}
}

// globalReservations checks the reservations that are in no subnet.
func (v *validator) globalReservations() {
	known := make(map[linkName]string)
	for i := range v.config.Reservations {
		r := &v.config.Reservations[i]
		at := "reservations[" + strconv.Itoa(i) + "]"
		v.reservation(at, "", r, v.global, known)
		v.reservedPrefix(at+".prefix", r.Prefix, netip.Prefix{})
		switch s := v.subnetOf(r.Address); {
		case !r.Address.IsValid() || !v.promisedOnce(at, r.Address):
		case s == nil:
			v.problem(at+".address", "%s lies in no subnet: add its subnet, or correct it", r.Address)
		default:
			v.reservedAddress(at+".address", r.Address, s)
		}
	}
}

// reservation checks what a reservation says but for its address. taken has the clients that have one.
func (v *validator) reservation(at, link string, r *Reservation, outer *Effective,
	taken map[linkName]string,
) {
	v.identifiers(at, r)
	var names []string
	if max(len(r.CircuitID), len(r.RemoteID), len(r.RelayID)) <= identifiersMax {
		names = r.Names()
	}
	for _, name := range names {
		key := linkName{link, name}
		switch first, known := taken[key]; {
		case !known:
			taken[key] = at
		case first == at:
			v.problem(at, "%s stands twice: keep one", name)
		case link == "":
			v.problem(at, "%s has a global reservation: %s; one client, one reservation", name, first)
		default:
			v.problem(at, "%s has a reservation on this link: %s; one client, one reservation", name, first)
		}
	}
	for _, name := range r.AllHostnames() {
		if err := checkHostname(name); err != nil {
			v.problem(at+".hostname", "%v", err)
		}
	}
	n, keys := len(r.Hostnames), len(r.Hardware)+len(r.ClientID)
	if n > 0 && (r.Hostname != "" || n != keys || n < 2) {
		v.problem(at+".hostname", "%d names for %d identifiers: one name for all, or one for each of hardware and "+
			"client-id", n, keys)
	}
	if r.RARP && (len(r.Hardware) == 0 || !r.Address.IsValid()) {
		v.problem(at+".rarp", "on: RARP tells the owner of an Ethernet address its IPv4 address: give both, "+
			"hardware and address, or remove it")
	}
	if r.OneDevice && (len(r.Keys()) > 0 || !r.Address.IsValid() && !r.Prefix.IsValid()) {
		v.problem(at+".one-device", "on: it hands the address of a place on from device to device: give an "+
			"address, and circuit-id, remote-id, relay-id or class, or remove it")
	}
	own(v, at, reservationKeys, r)
	v.settings(at, &r.Settings, outer)
}

// promisedOnce checks that no reservation before has address a, which the one at path has.
func (v *validator) promisedOnce(path string, a netip.Addr) bool {
	if first, taken := v.promised[a]; taken {
		v.problem(path+".address", "%s is the address of %s: an address is promised once", a, first)
		return false
	}
	v.promised[a] = path
	return true
}

func (v *validator) reservedAddress(path string, a netip.Addr, s *Subnet) {
	switch {
	case !s.Prefix.Contains(a):
		where := ""
		for _, p := range v.prefixes {
			if p.value.Contains(a) {
				where = fmt.Sprintf(": move the reservation to subnets[%d], %s", p.index, p.value)
			}
		}
		v.problem(path, "%s lies outside %s%s", a, s.Prefix, where)
	case unusable(s.Prefix, a):
		v.problem(path, "%s is the network or broadcast address of %s", a, s.Prefix)
	case a == s.ServiceAddress:
		v.problem(path, "%s is the service address of the subnet", a)
	}
}

// identifiersMax is how many values of one kind a reservation may have.
const identifiersMax = 16

// identifiers checks by what the client of r is known.
func (v *validator) identifiers(path string, r *Reservation) {
	device := len(r.Hardware)+len(r.ClientID)+len(r.DUID) > 0
	place, class := r.placeKinds() != 0, len(r.Class) > 0
	switch {
	case !device && !place && !class:
		v.problem(path, "no identifier: give hardware or client-id, or circuit-id, remote-id and relay-id, or "+
			"class")
	case device && (place || class):
		v.problem(path, "a device (hardware, client-id) and a place (circuit-id, remote-id, relay-id, class): a "+
			"reservation is for one of them; write two, or a class whose test says both")
	case place && class:
		v.problem(path+".class", "beside circuit-id, remote-id or relay-id: say in the test of the class what "+
			"they say")
	}
	v.values(path, ByHardware, r.Hardware, func(b []byte) string {
		if n := len(b); n != 6 {
			return fmt.Sprintf("%d octets: an Ethernet address has 6; name other clients by client-id", n)
		}
		return ""
	})
	v.values(path, ByClientID, r.ClientID, func(b []byte) string {
		if n := len(b); n < 2 || n > 255 {
			return fmt.Sprintf("%d octets: 2 to 255 (RFC 2132 §9.14)", n)
		}
		return ""
	})
	v.duids(path+".duid", r.DUID)
	subOption := func(b []byte) string {
		if n := len(b); n == 0 || n > 255 {
			return fmt.Sprintf("%d octets: 1 to 255 (RFC 3046 §2.0)", n)
		}
		return ""
	}
	v.values(path, ByCircuitID, r.CircuitID, subOption)
	v.values(path, ByRemoteID, r.RemoteID, subOption)
	v.values(path, ByRelayID, r.RelayID, subOption)
	names := make([][]byte, 0, len(r.Class))
	for i, name := range r.Class {
		names = append(names, []byte(name))
		switch at := elementOf(path+".class", i, len(r.Class)); {
		case name == Known || name == Unknown:
			v.problem(at, "%s: who has a reservation is known, and nobody else", name)
		case strings.HasPrefix(name, notPrefix):
			v.problem(at, "%s: a reservation is for the clients of a class, not for all others", name)
		default:
			v.className(at, name, "")
		}
	}
	v.values(path, ByClass, names, func([]byte) string { return "" })
}

// duids checks the DUIDs that a reservation is for. They count where client identifiers do.
func (v *validator) duids(path string, list [][]byte) {
	for i, b := range list {
		if n := len(b); n < 3 || n > 130 {
			v.problem(elementOf(path, i, len(list)), "%d octets: a DUID has 3 to 130, without the ff and the IAID "+
				"that stand before it in option 61", n)
		}
	}
	if len(list) > identifiersMax {
		v.problem(path, "%d values: at most %d", len(list), identifiersMax)
	}
	order := v.config.ReservationIdentifiers
	if len(list) > 0 && len(order) > 0 && !slices.Contains(order, ByClientID) {
		v.problem(path, "client-id is not among reservation-identifiers: add it there, or nobody is known by it")
	}
}

// values checks the values of one kind of identifier; wrong says what is wrong with one.
func (v *validator) values(path string, by Identifier, list [][]byte, wrong func([]byte) string) {
	at := path + "." + string(by)
	for i, b := range list {
		if why := wrong(b); why != "" {
			v.problem(elementOf(at, i, len(list)), "%s", why)
		}
	}
	if len(list) > identifiersMax {
		v.problem(at, "%d values: at most %d", len(list), identifiersMax)
	}
	order := v.config.ReservationIdentifiers
	if len(list) > 0 && len(order) > 0 && !slices.Contains(order, by) {
		v.problem(at, "not among reservation-identifiers: add it there, or nobody is known by it")
	}
}

// elementOf returns the path of the i-th of n values at path, of which a single one needs no list.
func elementOf(path string, i, n int) string {
	if n == 1 {
		return path
	}
	return path + "[" + strconv.Itoa(i) + "]"
}

// reservationIdentifiers checks the order in which identifiers count.
func (v *validator) reservationIdentifiers() {
	list := v.config.ReservationIdentifiers
	for i, by := range list {
		at := "reservation-identifiers[" + strconv.Itoa(i) + "]"
		if !slices.Contains(Identifiers(), by) {
			v.problem(at, "%q: one of %s", string(by), joined(Identifiers(), Identifier.String))
		} else if slices.Contains(list[:i], by) {
			v.problem(at, "%s stands twice: keep one", by)
		}
	}
}
