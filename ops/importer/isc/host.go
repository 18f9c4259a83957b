package isc

import (
	"cmp"
	"errors"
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
					t.site.ForStray("declare the subnet"))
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
		t.reportDeniedElsewhere(h, links)
		switch {
		case k == nil:
			t.reportHiddenPools(h)
			t.global(h, ranked(t.reservation(h, t.elsewhere(h), nil, nil, outside), uint64(i)))
		case t.knownElsewhere(links):
			t.global(h, ranked(t.identity(h), math.MaxUint32))
			t.reportKnownElsewhere(links)
		}
	}
}

// reportDeniedElsewhere reports the deny booting of a host with addresses on links, if dhcpd serves the
// client on another link.
func (t *translator) reportDeniedElsewhere(h *scope, links []*scope) {
	k := (&scope{own: h.said(h.around())}).last("allow booting")
	if k == nil || k.key() == "allow" || t.ipv6 || len(links) == 0 {
		return
	}
	if slices.ContainsFunc(t.open, func(r span) bool { return !slices.Contains(links, r.in.link()) }) {
		t.omitOnce(k, "the host is refused on every network, but by dhcpd only on that of its fixed-address",
			"if the host should be refused everywhere, remove its fixed-address")
	}
}

// reportKnownElsewhere reports the statements that no longer refuse a host with addresses on links, because a
// global reservation makes the host known everywhere.
func (t *translator) reportKnownElsewhere(links []*scope) {
	t.closed = slices.DeleteFunc(t.closed, func(r span) bool {
		if slices.Contains(links, r.in.link()) {
			return false
		}
		t.omitOnce(denialOfUnknown(r.in), "hosts with a fixed-address on another network get an answer here, "+
			"but not from dhcpd", denyInPools)
		return true
	})
}

// reportHiddenPools reports the settings of pools, classes and other subnets that a host without an address
// does not get, because its reservation has the settings of the scopes in which the host is declared.
func (t *translator) reportHiddenPools(h *scope) {
	in := h.around()
	if k := h.last("allow booting"); k != nil && k.key() != "allow" {
		return
	}
	if t.everywhere(in) || t.hidesPools[in] {
		return
	}
	t.hidesPools[in] = true
	setBy := make(map[string]*scope) // the nearest scope that sets each value
	var outermost *scope
	for s := in; !t.everywhere(s); s = s.parent {
		outermost = s
		walk(s.own, func(k *statement) {
			if !k.whole && nameOf(k) != "" {
				setBy[nameOf(k)] = cmp.Or(setBy[nameOf(k)], s)
			}
		})
	}
	report := func(k *statement) {
		t.omitOnce(k, "hosts without a fixed address get the value of the subnet in which they are declared",
			"move these host declarations out of the subnet")
	}
	for _, r := range t.spans {
		if !r.in.within(outermost) {
			continue
		}
		walk(r.in.said(in), func(k *statement) {
			if s := setBy[nameOf(k)]; s != nil && r.in.within(s) {
				report(k)
			}
		})
	}
	for _, class := range t.declared { //lint:sorted the report is sorted into file order
		walk(class.own, func(k *statement) {
			if setBy[nameOf(k)] != nil {
				report(k)
			}
		})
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
			t.SayFor(concernOf(err), k.Place, importer.Omitted, err.Error(), forUnresolved(w.text, err))
		}
	}
}

// forUnresolved returns the remedy for a word that gives no address.
func forUnresolved(text string, err error) string {
	switch {
	case importer.ResemblesAddress(text), strings.Contains(text, ":"), strings.Trim(text, "0123456789./") == "":
		return "correct the address"
	case errors.Is(err, errName):
		return lookUp
	}
	return "correct the name, or replace it with an address"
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
	var booting, fqdn *statement
	for _, p := range t.withResults(t.computedAround(l.outer), list, h.facts(address)) {
		switch {
		case p.key() == "fixed-address", p.key() == "fixed-address6", identify(p, v):
		case p.key() == "fixed-prefix6":
			v.Add("prefixes", importer.NewText(p.Place, slashed(p.words[1:])))
		case p.key() == "hardware":
			t.omit(p, "this is not an Ethernet address", "reserve by client-id")
		case p.key() == "host-identifier":
			t.omit(p, "clients cannot be identified by this option", "reserve by client-id, circuit-id or class")
		case nameOf(p) == "allow booting" && !t.ipv6:
			booting = p
			t.taken(p)
		case p.key() == "ddns-hostname":
			names = append(names, p)
		case nameOf(p) == "option host-name" && hostname(p) != "":
			v.Set("hostname", importer.NewText(p.Place, hostname(p)))
			if t.sharedNames {
				rest = append(rest, p)
			}
		case nameOf(p) == "option fqdn.fqdn" && t.ipv6 && hostname(p) != "":
			fqdn = p
			t.taken(p)
		default:
			rest = append(rest, p)
		}
	}
	if fqdn != nil {
		sendName6(fqdn, v)
	}
	if address != nil && (v.Get("circuit-id") != nil || v.Get("remote-id") != nil) {
		t.Say(h.at.Place, importer.Changed, "dhcpd gives the address to every client at this place; here the next "+
			"device, or firmware with another identifier, waits until the booking has ended",
			"if each device is off before the next one is connected at the place, "+
				"set one-device: on in the reservation")
	}
	denied := booting != nil && booting.key() != "allow"
	if denied {
		t.drop(booting.Place, "")
		t.denied = append(t.denied, v)
	}
	if v.Get("hostname") == nil && !denied && t.usesName(h, list, n) {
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

// declNames is the statement that gives hosts the names of their declarations, and namesByHost is the remedy
// where it cannot be converted.
const (
	declNames   = "use-host-decl-names"
	namesByHost = "set option host-name in each host declaration"
)

// usesName reports whether the client of a host gets the name of the declaration as its host name. list holds
// the statements of the host, which override those of the subnet in which the client starts.
func (t *translator) usesName(h *scope, list []*statement, n *subnet) bool {
	own := (&scope{own: list}).last(declNames)
	in := func(s *scope) bool { return cmp.Or(own, s.last(declNames)).isOn() }
	switch {
	case n != nil:
		return in(n.scope)
	case len(t.subnets) == 0:
		return in(h)
	}
	if _, known := t.naming[own]; !known {
		t.naming[own] = t.namesAnywhere(own, in)
	}
	return t.naming[own]
}

// namesAnywhere reports whether any subnet gives a host without an address the name of its declaration. own
// is the host's use-host-decl-names, or nil.
func (t *translator) namesAnywhere(own *statement, in func(*scope) bool) bool {
	i := slices.IndexFunc(t.subnets, func(n *subnet) bool { return in(n.scope) })
	if i >= 0 && !t.ipv6 && slices.ContainsFunc(t.subnets, func(n *subnet) bool { return !in(n.scope) }) {
		t.omit(cmp.Or(own, t.subnets[i].last(declNames)), "hosts without a fixed address get their names in all "+
			"subnets, but from dhcpd only in some", namesByHost)
	}
	return i >= 0
}

// namesOutsideHosts reports whether list sets a constant option host-name outside its host declarations. That
// option would take precedence over the host name of a reservation.
func namesOutsideHosts(list []*statement) bool {
	return slices.ContainsFunc(list, func(k *statement) bool {
		return nameOf(k) == "option host-name" && !isComputed(k) || k.key() != "host" && namesOutsideHosts(k.block)
	})
}

// hostname returns the host name that a statement sets, or "" if the value is not a valid host name.
func hostname(k *statement) string {
	octets, err := constant(k.value())
	name := ""
	if err == nil {
		name = string(octets)
	} else if len(k.value()) == 1 && !slices.Contains(k.words, word{text: "="}) {
		name = k.value()[0].text // dhcpd needs no quotes around a single word.
	}
	if strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789-._") != "" {
		return ""
	}
	return name
}
