package isc

import (
	"math"
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer"
)

// fixedOf returns the statement that sets a host's addresses, or nil if there is none.
func fixedOf(h *scope) *statement {
	for _, k := range slices.Backward(h.own) {
		if k.key() == "fixed-address" || k.key() == "fixed-address6" {
			return k
		}
	}
	return nil
}

// fixed returns the addresses of a host, skipping names that were not resolved.
func (t *translator) fixed(h *scope) []netip.Addr {
	var out []netip.Addr
	if k := fixedOf(h); k != nil {
		for _, w := range k.value() {
			if all, err := t.addresses(w.text); err == nil && !w.is(",") {
				out = append(out, all...)
			}
		}
	}
	return out
}

// reserve converts the hosts to reservations: one in each network in which the host has an address, or else a
// global one. dhcpd knows a host on every network, wherever it is declared.
func (t *translator) reserve(outside times) {
	for i, h := range t.hosts {
		t.Had(importer.Reservation, h.at.Place, false) // A successful import overrides this.
		if t.deleted[h.at.word(1).text] && t.leaseFiles[h.at.File] == nil {
			t.setAside(h.at, "the lease file marks this host as deleted, so dhcpd ignores the declaration",
				"to import the host, give it another name")
			continue
		}
		k := fixedOf(h)
		if k != nil {
			t.reportUnresolved(k)
		}
		var links []*scope
		for _, a := range t.fixed(h) {
			n := t.subnetOf(a)
			switch {
			case n == nil:
				t.setAside(k, a.String()+" is not in any subnet of the file",
					"declare the subnet, or correct the address")
			case slices.Contains(links, n.link()):
				t.Say(k.Place, importer.Changed, a.String()+
					" was omitted: if a host has several addresses on one network, dhcpd assigns only the first", "")
			default:
				links = append(links, n.link())
				v := t.reservation(h, h.said(n.scope), n, a.AsSlice(), n.times)
				if t.ipv6 {
					v.Add("ip-addresses", importer.NewText(k.Place, a.String()))
				} else {
					v.Set("ip-address", importer.NewText(k.Place, a.String()))
				}
				n.value.Add("reservations", ranked(v, uint64(i)))
			}
		}
		switch {
		case k == nil:
			t.global(h, ranked(t.reservation(h, t.elsewhere(h), nil, nil, outside), uint64(i)))
		case t.knownElsewhere(links):
			t.global(h, ranked(t.identity(h), math.MaxUint32))
		}
	}
}

// ranked sets the precedence of a reservation, because dhcpd uses the first host that matches on a network.
func ranked(v *importer.Value, precedence uint64) *importer.Value {
	v.Set("precedence", importer.NewNumber(importer.Place{}, precedence))
	return v
}

// global adds a reservation that applies on every network.
func (t *translator) global(h *scope, v *importer.Value) {
	t.out.Add("reservations", v)
	t.out.Set("reservations-global", importer.NewTruth(h.at.Place, true))
}

// knownElsewhere reports whether any network other than links distinguishes known from unknown clients.
func (t *translator) knownElsewhere(links []*scope) bool {
	other := func(s *scope) bool { return !slices.Contains(links, s) }
	return slices.ContainsFunc(t.strangers, other) ||
		t.testsKnown && slices.ContainsFunc(t.subnets, func(n *subnet) bool { return other(n.link()) })
}

// reportUnresolved reports the values of k that could not be resolved to addresses.
func (t *translator) reportUnresolved(k *statement) {
	for _, w := range k.value() {
		if _, err := t.addresses(w.text); err != nil && !w.is(",") {
			t.SayFor(concernOf(err), k.Place, importer.Omitted, err.Error(), lookUp)
		}
	}
}

// identity returns a reservation that contains only the host's identifiers.
func (t *translator) identity(h *scope) *importer.Value {
	v := &importer.Value{Place: h.at.Place, Form: importer.Object}
	for _, p := range h.own {
		identify(p, v)
	}
	return v
}

// identify translates a statement that identifies a host. It returns false for other statements.
func identify(p *statement, v *importer.Value) bool {
	last := p.word(len(p.words) - 1)
	key := ""
	switch {
	case identify6(p, v):
		return true
	case p.key() == "hardware" && (p.word(1).is("ethernet") || p.word(1).is("infiniband")):
		v.Set("hw-address", importer.NewText(p.Place, p.word(2).text))
		return true
	case p.key() == "uid", p.key() == "option" && p.word(1).is("dhcp-client-identifier"),
		p.key() == "host-identifier" && p.word(2).is("dhcp-client-identifier"):
		key = "client-id"
	case p.key() == "host-identifier" && p.word(2).is("agent.circuit-id"):
		key = "circuit-id"
	case p.key() == "host-identifier" && p.word(2).is("agent.remote-id"):
		key = "remote-id"
	default:
		return false
	}
	v.Set(key, importer.NewText(p.Place, octetsOf(last)))
	return true
}

// reservation translates a host without its address. list holds its statements. n and address are nil for a
// host that has no address.
func (t *translator) reservation(h *scope, list []*statement, n *subnet, address []byte, outside times,
) *importer.Value {
	v := &importer.Value{Place: h.at.Place, Form: importer.Object}
	l := &levelBuilder{translator: t, obj: v, times: outside, host: true}
	if n != nil {
		l.outer = n.scope
	}
	var rest, names []*statement
	var booting *statement
	for _, p := range t.withResults(t.computedAround(l.outer), list, h.facts(address)) {
		switch {
		case p.key() == "fixed-address", p.key() == "fixed-address6", identify(p, v):
		case p.key() == "fixed-prefix6":
			v.Add("prefixes", importer.NewText(p.Place, slashed(p.words[1:])))
		case p.key() == "hardware":
			t.omit(p, "this is not an Ethernet address", "reserve by client-id")
		case p.key() == "host-identifier":
			t.omit(p, "clients cannot be identified by this option", "reserve by client-id, circuit-id or class")
		case nameOf(p) == "allow booting":
			booting = p
			t.taken(p)
		case p.key() == "ddns-hostname":
			names = append(names, p)
		case nameOf(p) == "option host-name" && hostname(p) != "":
			v.Set("hostname", importer.NewText(p.Place, hostname(p)))
		default:
			rest = append(rest, p)
		}
	}
	if address != nil && (v.Get("circuit-id") != nil || v.Get("remote-id") != nil) {
		t.Say(h.at.Place, importer.Changed, "dhcpd gives the address to every client at this place; here the next "+
			"device, or firmware with another identifier, waits until the booking has ended",
			"if each device is off before the next one is connected at the place, "+
				"set one-device: on in the reservation")
	}
	if booting != nil && booting.key() != "allow" {
		t.drop(booting.Place, "")
		t.denied = append(t.denied, v)
	}
	if v.Get("hostname") == nil && t.usesName(h, list, n) {
		v.Set("hostname", importer.NewText(h.at.Place, h.at.word(1).text))
	}
	for _, p := range names {
		label, _, _ := strings.Cut(textIn(v, "hostname"), ".")
		if name := hostname(p); name != "" && strings.EqualFold(name, label) {
			t.Say(p.Place, importer.Imported, "the host name is also the name in the DNS", "")
		} else {
			rest = append(rest, p)
		}
	}
	l.build(rest)
	return v
}

// usesName reports whether the client of a host gets the name of the declaration as its host name. list holds
// the statements of the host, which override those of the subnet in which the client starts.
func (t *translator) usesName(h *scope, list []*statement, n *subnet) bool {
	const key = "use-host-decl-names"
	if k := (&scope{own: list}).last(key); k != nil {
		return k.on()
	}
	if n != nil {
		return n.last(key).isOn()
	}
	if t.naming == nil {
		t.naming = make(map[bool]bool)
		for _, n := range t.subnets {
			t.naming[n.last(key).isOn()] = true
		}
	}
	if len(t.naming) > 1 {
		t.Say(h.at.Place, importer.Changed,
			"the host gets its name in all subnets, but only some subnets have "+key, "")
	}
	return t.naming[true] || len(t.naming) == 0 && h.last(key).isOn()
}

// hostname returns the host name that a statement sets, or "" if the value is not a valid host name.
func hostname(k *statement) string {
	octets, err := constant(k.value())
	name := string(octets)
	if err != nil && len(k.value()) == 1 && !slices.Contains(k.words, word{text: "="}) {
		name = k.value()[0].text // dhcpd needs no quotes around a single word.
	}
	if strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789-._") != "" {
		return ""
	}
	return name
}
