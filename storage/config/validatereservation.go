package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/internal/humanize"
)

// linkName identifies a client on a link by one of its identifiers.
type linkName struct{ link, name string }

// reservations checks the reservations of a subnet, which inherit from outer. onLink holds the clients that
// already have a reservation on each link.
func (v *validator) reservations(path string, s *Subnet, prefixOK bool, outer *Effective, link string,
	onLink map[linkName]string,
) {
	for i := range s.Reservations {
		r := &s.Reservations[i]
		at := path + ".reservations[" + strconv.Itoa(i) + "]"
		v.reservation(at, link, r, outer, onLink)
		if r.Address.IsValid() && v.reservedOnce(at, r.Address) && prefixOK {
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
		case !r.Address.IsValid() || !v.reservedOnce(at, r.Address):
		case s == nil:
			v.problem(at+".address", "%s is not in any subnet: add its subnet, or correct the address", r.Address)
		default:
			v.reservedAddress(at+".address", r.Address, s)
		}
	}
}

// reservation checks everything in a reservation except its address. taken holds the clients that already
// have a reservation.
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
			v.problem(at, "%s is listed twice: remove one", name)
		case link == "":
			v.problem(at, "%s already has a global reservation: %s; a client can have only one", name, first)
		default:
			v.problem(at, "%s already has a reservation on this link: %s; a client can have only one", name, first)
		}
	}
	for _, name := range r.AllHostnames() {
		if err := CheckHostname(name); err != nil {
			v.problem(at+".hostname", "%v", err)
		}
	}
	n, keys := len(r.Hostnames), len(r.Hardware)+len(r.ClientID)
	if n > 0 && (r.Hostname != "" || n != keys || n < 2) {
		v.problem(at+".hostname", "%d names for %d identifiers: give one name, or one for each entry of "+
			"hardware and client-id", n, keys)
	}
	if r.RARP && (len(r.Hardware) == 0 || !r.Address.IsValid()) {
		v.problem(at+".rarp", "RARP maps an Ethernet address to an IPv4 address: set both hardware and address, "+
			"or remove rarp")
	}
	if r.OneDevice && (len(r.Keys()) > 0 || !r.Address.IsValid() && !r.Prefix.IsValid()) {
		v.problem(at+".one-device", "applies only to the address of a place or class: set address and one of "+
			"circuit-id, remote-id, relay-id or class, or remove one-device")
	}
	checkValues(v, at, reservationKeys, r)
	v.settings(at, &r.Settings, outer)
}

// reservedOnce checks that no earlier reservation has address a, which the reservation at path has.
func (v *validator) reservedOnce(path string, a netip.Addr) bool {
	if first, taken := v.reservedBy[a]; taken {
		v.problem(path+".address", "%s is already the address of %s: an address can be reserved only once", a,
			first)
		return false
	}
	v.reservedBy[a] = path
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

// identifiersMax is the maximum number of values per kind of identifier in a reservation.
const identifiersMax = 16

// identifiers checks the identifiers of r.
func (v *validator) identifiers(path string, r *Reservation) {
	device := len(r.Hardware)+len(r.ClientID)+len(r.DUID) > 0
	place, class := r.placeKinds() != 0, len(r.Class) > 0
	switch {
	case !device && !place && !class:
		v.problem(path, "no identifier: add hardware or client-id for a device; circuit-id, remote-id or "+
			"relay-id for a place; or class")
	case device && (place || class):
		v.problem(path, "a reservation is for either a device (hardware, client-id) or a place (circuit-id, "+
			"remote-id, relay-id, class): use two reservations, or a class whose test checks both")
	case place && class:
		v.problem(path+".class", "cannot be combined with circuit-id, remote-id or relay-id: check those values "+
			"in the test of the class")
	}
	v.values(path, ByHardware, r.Hardware, func(b []byte) string {
		if n := len(b); n != 6 {
			return fmt.Sprintf("%d octets: an Ethernet address has 6; use client-id for other clients", n)
		}
		return ""
	})
	v.values(path, ByClientID, r.ClientID, func(b []byte) string {
		if n := len(b); n < 2 || n > 255 {
			return fmt.Sprintf("%d octets: must be 2 to 255 (RFC 2132 §9.14)", n)
		}
		return ""
	})
	v.duids(path+".duid", r.DUID)
	subOption := func(b []byte) string {
		if n := len(b); n == 0 || n > 255 {
			return fmt.Sprintf("%d octets: must be 1 to 255 (RFC 3046 §2.0)", n)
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
			v.problem(at, "%s cannot be used here, because having a reservation is what makes a client known", name)
		case v.isLabel(name):
			v.problem(at, "%s cannot be used here, because labels come from the client's reservation", name)
		case strings.HasPrefix(name, notPrefix):
			v.problem(at, "%s: a reservation cannot exclude a class", name)
		default:
			v.className(at, name, "")
		}
	}
	v.values(path, ByClass, names, func([]byte) string { return "" })
}

// duids checks the DUIDs of a reservation. They have the same precedence as client identifiers.
func (v *validator) duids(path string, list [][]byte) {
	for i, b := range list {
		if n := len(b); n < 3 || n > 130 {
			v.problem(elementOf(path, i, len(list)), "%d octets: a DUID has 3 to 130, without the ff and the IAID "+
				"that precede it in option 61", n)
		}
	}
	if len(list) > identifiersMax {
		v.problem(path, "%d values: at most %d", len(list), identifiersMax)
	}
	order := v.config.ReservationIdentifiers
	if len(list) > 0 && len(order) > 0 && !slices.Contains(order, ByClientID) {
		v.problem(path, "client-id is not in reservation-identifiers: add it there, otherwise no client matches")
	}
}

// values checks the values of one kind of identifier. wrong returns why a value is invalid.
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
		v.problem(at, "is not in reservation-identifiers: add it there, otherwise no client matches")
	}
}

// elementOf returns the path of value i of the n values at path. A single value has no index.
func elementOf(path string, i, n int) string {
	if n == 1 {
		return path
	}
	return path + "[" + strconv.Itoa(i) + "]"
}

// reservationIdentifiers checks the key reservation-identifiers.
func (v *validator) reservationIdentifiers() {
	list := v.config.ReservationIdentifiers
	for i, by := range list {
		at := "reservation-identifiers[" + strconv.Itoa(i) + "]"
		if !slices.Contains(Identifiers(), by) {
			v.problem(at, "%q: use one of %s", string(by), humanize.Commas(Identifiers(), Identifier.String))
		} else if slices.Contains(list[:i], by) {
			v.problem(at, "%s is listed twice: remove one", by)
		}
	}
}
