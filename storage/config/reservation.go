package config

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// Reservation is an address or settings reserved for a client. It matches clients in one of three ways
// (design/clients.md#reservations):
//
//	a device   Hardware, ClientID and DUID: a client matches if it sends any of them, and all of them are
//	           one client
//	a place    CircuitID, RemoteID and RelayID: option 82 must match each field that is set; if a field has
//	           several values, one of them must match
//	a class    Class: the clients of any of these classes, or of these values of templates
//
// Each device at a place or in a class is a separate client. It gets the address once no earlier device can
// use the address any more.
type Reservation struct {
	Hardware  [][]byte   `json:"hardware,omitempty"`   // Ethernet addresses and GUIDs
	ClientID  [][]byte   `json:"client_id,omitempty"`  // option 61, type octet included
	DUID      [][]byte   `json:"duid,omitempty"`       // in a ClientID, after any IAID (RFC 4361 §6.1)
	CircuitID [][]byte   `json:"circuit_id,omitempty"` // RFC 3046 §3.1
	RemoteID  [][]byte   `json:"remote_id,omitempty"`  // RFC 3046 §3.2
	RelayID   [][]byte   `json:"relay_id,omitempty"`   // RFC 6925 §4
	Class     []string   `json:"class,omitempty"`
	Address   netip.Addr `json:"address,omitzero"`
	// Prefix is delegated to the client, if it is a router (RFC 9915 §6.3).
	Prefix   netip.Prefix `json:"prefix,omitzero"`
	Hostname string       `json:"hostname,omitempty"`
	// Hostnames replaces Hostname for a device with several names, such as a laptop that uses a different
	// name when it is docked. The list has one name for each entry of Hardware, followed by one for each
	// entry of ClientID.
	Hostnames []string `json:"hostnames,omitempty"`
	// RARP enables answers to RARP requests for Hardware (RFC 903).
	RARP bool `json:"rarp,omitempty"`
	// OneDevice is true if only one device is ever connected at the place, so that a new device gets the
	// address of its predecessor at once.
	OneDevice bool `json:"one_device,omitempty"`
	// UserContext is the JSON object that a program has stored through Kea's API. It does not affect clients.
	UserContext string `json:"user_context,omitempty"`
	// Keep is true if the reservation stays when a file without it is applied. It does not affect clients.
	Keep bool `json:"keep,omitempty"`
	reservation.Shared
	Settings
}

// reservationKeys is the table of the fields of Reservation. Besides the file, it drives the API and all its
// clients (design/configuration.md#fields-of-a-reservation).
var reservationKeys = []Entry[Reservation]{
	{
		Key: Key{Name: "hardware", Text: "The Ethernet address of the device, as in `02:67:00:00:00:01`, or " +
			"the GUID of its InfiniBand port, as `ibstat` or `ip link` prints it. Give a list if the device has " +
			"several network cards."},
		field: bare(list(hardware, func(r *Reservation) *[][]byte { return &r.Hardware })), names: true,
	},
	{
		Key: Key{Name: "client-id", Source: "RFC 2132 §9.14", Family: IPv4Only, Text: "The client identifier " +
			"of the device (option 61): `text:NAME`, or pairs of hex digits with the type octet first. A name " +
			"matches with and without a type octet of zero."},
		field: bare(list(clientIDs, func(r *Reservation) *[][]byte { return &r.ClientID })), names: true,
	},
	{
		Key: Key{Name: "duid", Source: "RFC 4361 §6.1", Since: feature.IPv6,
			Text: "The DUID of the device, as pairs " +
				"of hex digits. The reservation then matches all interfaces of the device. In DHCPv4, the DUID " +
				"is part of the client identifier."},
		field: bare(list(duids, func(r *Reservation) *[][]byte { return &r.DUID })), names: true,
	},
	{
		Key: Key{Name: "circuit-id", Source: "RFC 3046 §3.1", Text: "The circuit-id that the relay agent " +
			"sends in option 82, usually for a switch port: pairs of hex digits, or `text:NAME`."},
		field: bare(list(relayValues, func(r *Reservation) *[][]byte { return &r.CircuitID })), names: true,
	},
	{
		Key: Key{Name: "remote-id", Source: "RFC 3046 §3.2", Text: "The remote-id that the relay agent " +
			"sends in option 82, usually for a switch or modem: pairs of hex digits, or `text:NAME`."},
		field: bare(list(relayValues, func(r *Reservation) *[][]byte { return &r.RemoteID })), names: true,
	},
	{
		Key: Key{Name: "relay-id", Source: "RFC 6925 §4", Text: "The relay-id by which the relay agent " +
			"identifies itself in option 82: pairs of hex digits, or `text:NAME`."},
		field: bare(list(relayValues, func(r *Reservation) *[][]byte { return &r.RelayID })), names: true,
	},
	{
		Key: Key{Name: "class", Text: "The class, or template value, whose clients get the reservation. If " +
			"you give a list, a client must be in at least one of the classes."},
		field: bare(list(classNames, func(r *Reservation) *[]string { return &r.Class })), names: true,
	},
	{
		Key: Key{Name: "address", Text: "The reserved address, inside or outside a pool. Without this key, " +
			"the client gets a pool address, together with the reservation's settings."},
		field: plain(hosts, func(r *Reservation) *netip.Addr { return &r.Address }),
	},
	{
		Key: Key{Name: "prefix", Source: "RFC 9915 §6.3", Family: IPv6Only, Since: feature.IPv6,
			Text: "The IPv6 " +
				"prefix to delegate to a router. The prefix must lie in one of the link's pools that have " +
				"`length`."},
		field: plain(prefixes, func(r *Reservation) *netip.Prefix { return &r.Prefix }),
	},
	{
		Key: Key{Name: "hostname", Source: "RFC 2132 §3.14", Text: "The host name of the client. DHCPv4 " +
			"clients get it in option 12 if they request that option. Give one name, or a list such as `[laptop, " +
			"laptop-dock]`. A list has one name for each entry of `hardware`, followed by one for each entry of " +
			"`client-id`."},
		field: hostnames(),
	},
	{
		Key: Key{Name: "rarp", Default: "off", Source: "RFC 903", Family: IPv4Only, Text: "Also answer " +
			"RARP requests for the device's Ethernet address. Nodes with an interface on the link send the " +
			"answers, and need CAP_NET_RAW. This key requires `hardware` and `address`. RARP has no " +
			"leases: the device keeps the address until you remove the reservation and switch the device " +
			"off."},
		field: toggle(func(r *Reservation) *bool { return &r.RARP }),
	},
	{
		Key: Key{Name: "one-device", Default: "off", Text: "Assume that only one device at a time is " +
			"connected at the switch port or other place, and give the address to a new device at once. If " +
			"the old device still runs, even at another port, both devices have the address. Turning this " +
			"on affects only later bookings: existing bookings are not cut short."},
		field: toggle(func(r *Reservation) *bool { return &r.OneDevice }),
	},
	{
		Key: Key{Name: "user-context", Since: feature.UserContext, Text: "The JSON object that a program has " +
			"stored with the host through Kea's API. It does not affect clients."},
		field: plain(userContexts, func(r *Reservation) *string { return &r.UserContext }),
	},
	{
		Key: Key{Name: "keep", Default: "off", Since: feature.AddedHosts, Text: "Keep this reservation even if " +
			"you apply a file that lacks it. Such a file removes the reservation only if its first line " +
			"names a revision that had the reservation, which shows that you deleted it. The cluster sets " +
			"`keep` if a command or a program adds a reservation to the configuration."},
		field: toggle(func(r *Reservation) *bool { return &r.Keep }),
	},
	inheriting(func(r *Reservation) *Settings { return &r.Settings }),
}

var userContexts = words.within("a JSON object in quotes", "%s: %s", func(s string) bool {
	return strings.HasPrefix(s, "{") && json.Valid([]byte(s))
})

// Load replaces r by the reservation in a record, but keeps the settings that a record does not have.
// Settings are large, so clearing them for each record would slow down lists by a tenth.
func (r *Reservation) Load(from *reservation.Record) {
	one := func(value string) [][]byte {
		if value == "" {
			return nil
		}
		return [][]byte{[]byte(value)}
	}
	r.Shared, r.Class, r.Prefix, r.Hostnames, r.RARP = from.Shared, nil, netip.Prefix{}, nil, false
	r.Address, r.Hostname, r.OneDevice, r.Keep = from.Address, from.Hostname, from.OneDevice, false
	r.Hardware, r.ClientID, r.DUID = from.Hardware, from.ClientID, from.DUID
	r.CircuitID, r.RemoteID, r.RelayID = one(from.Place.Circuit), one(from.Place.Remote), one(from.Place.Relay)
	r.loadOptions(from)
	r.loadExtras(from)
}

// Store is the inverse of Load. The caller has checked that a record can hold r.
func (r *Reservation) Store(to *reservation.Record) {
	to.Shared, to.Address, to.Hostname, to.OneDevice = r.Shared, r.Address, r.Hostname, r.OneDevice
	to.Hardware, to.ClientID, to.DUID, to.Place = r.Hardware, r.ClientID, r.DUID, reservation.RelayIdentity{}
	if places := r.places(); len(places) > 0 {
		to.Place = places[0]
	}
	to.Options, to.Extras = r.storedOptions(), r.storedExtras()
}

// compileReservations compiles the global reservations and determines the look-up steps. The subnets must
// already be compiled.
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

// compileReservation compiles a reservation that inherits from outer. s is the subnet of its address, or nil.
// It records the address in s, but does not index the reservation.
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
// A port sends its GUID in a client identifier, so a GUID has the Key of such an identifier.
func (r *Reservation) Keys() []lease.Key {
	var keys []lease.Key
	for _, hw := range r.Hardware {
		if reservation.IsGUID(hw) {
			keys = append(keys, lease.GUIDKey(string(hw)))
		} else {
			keys = append(keys, lease.HardwareKey(htypeEthernet, hw))
		}
	}
	for _, id := range r.ClientID {
		keys = append(keys, lease.ClientIDKey(id))
	}
	return keys
}

// HasEthernet reports whether r lists an Ethernet address.
func (r *Reservation) HasEthernet() bool {
	return slices.ContainsFunc(r.Hardware, func(hw []byte) bool { return !reservation.IsGUID(hw) })
}

// HasGUID reports whether r lists the GUID of an InfiniBand port as a hardware address.
func (r *Reservation) HasGUID() bool { return slices.ContainsFunc(r.Hardware, reservation.IsGUID) }

// DeviceKeys returns the Keys of r, followed by the keys of its DUIDs.
func (r *Reservation) DeviceKeys() []lease.Key {
	keys := r.Keys()
	for _, duid := range r.DUID {
		keys = append(keys, lease.DUIDKey(duid))
	}
	return keys
}

// places returns the places that r is for: every combination of its circuit-ids, remote-ids and relay-ids.
func (r *Reservation) places() (out []reservation.RelayIdentity) {
	if len(r.CircuitID)+len(r.RemoteID)+len(r.RelayID) == 0 {
		return nil
	}
	for _, circuit := range orEmpty(r.CircuitID) {
		for _, remote := range orEmpty(r.RemoteID) {
			for _, relay := range orEmpty(r.RelayID) {
				out = append(out, reservation.RelayIdentity{
					Circuit: string(circuit), Remote: string(remote), Relay: string(relay),
				})
			}
		}
	}
	return out
}

// orEmpty returns values, or one empty value if there are none.
func orEmpty(values [][]byte) [][]byte {
	if len(values) == 0 {
		return [][]byte{nil}
	}
	return values
}

// SameClient reports whether r and o are for the same device, or for the same place.
func (r *Reservation) SameClient(o *Reservation) bool {
	return slices.Equal(r.Keys(), o.Keys()) && slices.EqualFunc(r.DUID, o.DUID, bytes.Equal) &&
		slices.Equal(r.places(), o.places()) && r.OneDevice == o.OneDevice
}

// Names describes the identifiers of r, each of which matches a client on its own. The values that make up a
// place form one identifier.
func (r *Reservation) Names() []string {
	var out []string
	keys := r.Keys()
	for i, k := range keys {
		// A GUID may be listed next to the client identifier that means the same.
		if i >= len(r.Hardware) || !slices.Contains(keys[len(r.Hardware):], k) {
			out = append(out, formatKey(k))
		}
	}
	for _, d := range r.DUID {
		out = append(out, "duid "+hex.EncodeToString(d))
	}
	for _, p := range r.places() {
		out = append(out, formatRelayIdentity(p))
	}
	for _, name := range r.Class {
		out = append(out, "class "+name)
	}
	return out
}

// HostnameFor returns the reserved name of a client with these Keys, which are ordered most important first.
// It returns "" if there is no name.
func (r *CompiledReservation) HostnameFor(shown ...lease.Key) string {
	if len(r.Hostnames) == 0 {
		return r.Hostname
	}
	for _, k := range shown {
		if i := slices.Index(r.Keys, k); i >= 0 && i < len(r.Hostnames) {
			return r.Hostnames[i]
		}
	}
	for i, hw := range r.Hardware[:min(len(r.Hardware), len(r.Hostnames))] {
		isPort := func(k lease.Key) bool {
			_, chaddr, _ := k.Hardware()
			return lease.GUIDOf(k, string(chaddr)) == string(hw)
		}
		if reservation.IsGUID(hw) && slices.ContainsFunc(shown, isPort) {
			return r.Hostnames[i]
		}
	}
	return r.Hostnames[0]
}

// hostnames returns the field for the key hostname: one name, or one for each identifier of the device.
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
		Skip:     func(*Reservation) {}, // No check refers to a name by its index.
		Clear: func(r *Reservation) {
			r.Hostname = ""
			r.Hostnames = nil
		},
	}
}

// AllHostnames returns the names that r has, in the order of its identifiers.
func (r *Reservation) AllHostnames() []string {
	if r.Hostname != "" {
		return []string{r.Hostname}
	}
	return r.Hostnames
}

// addRARP indexes r by its hardware addresses for RARP. r has at least one.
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
