package dnsmasq

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
)

// host is a dhcp-host, or a line of /etc/ethers.
type host struct {
	importer.Place
	macs       []string
	id         []byte
	set        []string
	only       condition
	address    netip.Addr
	addresses6 []string // without their brackets
	mistyped   string   // a word in place of the IPv4 address, which dnsmasq takes for a name
	name       string
	seconds    uint32
	precedence uint64 // for DHCPv6; lower for later hosts, because dnsmasq uses the last host that matches

	// macs4 and id4 are the identifiers for which no later line applies to DHCPv4 clients.
	macs4 []string
	id4   []byte

	idIsText bool
	anyID    bool // id:*, with which dnsmasq ignores the identifiers that the host sends
	only6    bool // the host applies only to DHCPv6 clients
}

// host reads a dhcp-host line or a line of /etc/ethers.
func (t *translator) host(l *line) {
	h := &host{Place: l.Place}
	list := words(l.value)
	if l.key == "ethers" {
		list = strings.Fields(l.value)
	}
	hasAddress := slices.ContainsFunc(list, func(w string) bool {
		a, _ := netip.ParseAddr(bare(w))
		return a.Is4()
	})
	has := make(kinds)
	for _, w := range list {
		switch {
		case strings.HasPrefix(w, "["):
			h.addresses6 = append(h.addresses6, strings.Trim(bare(w), "[]"))
		case !hasAddress && importer.ResemblesAddress(bare(w)):
			h.mistyped = bare(w)
		default:
			h.word(w, has)
		}
	}
	t.reportRepeated(l, has)
	if slices.Contains(h.set, ignoredTag) && !t.ignoresHosts {
		t.ignoresHosts = true
		t.denied = append(t.denied, ignoreRule{h.Place, condition{ignoredTag}})
	}
	t.hosts = append(t.hosts, h)
}

// word reads one field of a host. The fields can be in any order.
func (h *host) word(w string, has kinds) {
	plain := bare(w)
	switch lower := strings.ToLower(w); {
	case plain == "":
	case strings.HasPrefix(lower, "id:"):
		rest := w[3:]
		if rest == "*" {
			h.anyID = true
			return
		}
		octets, isHex := colonHex(rest)
		if !isHex {
			octets, h.idIsText = []byte(bare(rest)), true
		}
		h.id = octets
		has["identifier"]++
	case strings.HasPrefix(w, "set:"), strings.HasPrefix(w, "net:"):
		h.set = append(h.set, plain[4:])
	case w == "tag:dhcpv6":
		h.only6 = true
	case strings.HasPrefix(w, "tag:"):
		h.only = append(h.only, plain[4:])
	case strings.Contains(w, ":"):
		h.macs = append(h.macs, canonical(plain))
	case plain == "ignore":
		h.set = append(h.set, ignoredTag)
	default:
		if a, err := netip.ParseAddr(plain); err == nil {
			h.address = a
			has["address"]++
		} else if seconds, ok := spanOf(plain); ok {
			h.seconds = max(seconds, leastSeconds)
			has["lease time"]++
		} else {
			h.name, _, _ = strings.Cut(plain, ".") // dnsmasq sends the last name, without its domain.
			has["name"]++
		}
	}
}

// canonical returns a hardware address or pattern in lower case, with two digits per octet, and without the
// type of Ethernet or InfiniBand.
func canonical(mac string) string {
	if rest, typed := strings.CutPrefix(mac, "20-"); typed {
		if _, isGUID := config.ParseGUID(rest); isGUID {
			mac = rest
		}
	}
	parts := strings.Split(strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(mac), "01-"), "1-"), ":")
	for i, part := range parts {
		if len(part) == 1 && part != "*" {
			parts[i] = "0" + part
		}
	}
	return strings.Join(parts, ":")
}

// roams reports whether a host has no address, so that it applies in every subnet.
func (h *host) roams() bool {
	return !h.address.IsValid() && len(h.addresses6) == 0 && h.mistyped == ""
}

// completeHosts adds what other files say about the hosts. A line of /etc/ethers completes the host with the
// same address, name or hardware address. A host with only a name gets the address of that name.
func (t *translator) completeHosts() {
	known := make(map[string]*host)
	t.hosts = slices.DeleteFunc(t.hosts, func(h *host) bool {
		keys := []string{h.address.String(), "name " + strings.ToLower(h.name), strings.Join(h.macs, ",")}
		for i, has := range []bool{h.address.IsValid(), h.name != "", len(h.macs) == 1} {
			k := known[keys[i]]
			switch {
			case !has:
			case h.Element != "ethers":
				known[keys[i]] = h
			case k != nil && len(h.macs) == 1 && h.mistyped == "":
				k.address, k.name = cmp.Or(h.address, k.address), cmp.Or(h.name, k.name)
				if !slices.Contains(k.macs, h.macs[0]) {
					k.macs = append(k.macs[:max(len(k.macs)-1, 0)], h.macs[0])
				}
				t.Had(importer.Reservation, h.Place, true)
				t.Say(h.Place, importer.Imported, "the line completes a dhcp-host", "")
				return true
			}
		}
		return false
	})
	for i, h := range t.hosts {
		h.precedence = uint64(len(t.hosts) - 1 - i)
		if !h.only6 { // A host with a condition comes first.
			h.precedence += uint64(len(t.hosts))
		}
		for _, tag := range h.set {
			t.hostTags[tag]++
		}
		if h.name == "" || h.address.IsValid() || h.only6 || h.mistyped != "" {
			continue
		}
		if a := t.resolve(h.name); a.IsValid() && known[a.String()] == nil {
			h.address, known[a.String()] = a, h
			t.Say(h.Place, importer.Changed, "the address comes from the hosts files: "+a.String(), "")
		} else if len(t.from.Addrs) == 0 && t.port != "0" && h.roams() {
			t.Say(h.Place, importer.Changed, "the host has no address, unless /etc/hosts lists its name",
				"to read that file, run the import on the dnsmasq host with --local")
		}
	}
}

// reportTwins reports the lines for a hardware address that is part of the identifier in another line.
// dnsmasq uses only the line with the identifier, but here the device also gets the tags of the other line,
// and its address if the first line has none. The other line also makes an ignored device known everywhere.
func (t *translator) reportTwins() {
	byCard := make(map[string]*host)
	for _, h := range t.hosts {
		if len(h.id) >= 6 && !h.idIsText && (!t.byMAC || len(t.subnets6) > 0) {
			byCard[config.FormatHardware(h.id[len(h.id)-6:])] = h
		}
	}
	for _, h := range t.hosts {
		for _, mac := range h.macs {
			twin := byCard[mac]
			if twin == nil || slices.Equal(twin.id, h.id) {
				continue
			}
			ignoredOnOneLink := !twin.roams() && slices.Contains(twin.set, ignoredTag)
			if len(h.set) > 0 || twin.roams() && !h.roams() || ignoredOnOneLink {
				t.Say(h.Place, importer.Omitted, fmt.Sprintf("%s:%d names the same device by id:, so dnsmasq prefers "+
					"that line, but here the device can get values of both", twin.File, twin.Line), "merge the lines")
			}
		}
	}
}

const laterLine = "a later line describes the same client, and dnsmasq uses that line"

// placeHosts gives each subnet the hosts with an address in it. The hosts without an address become global.
func (t *translator) placeHosts() {
	taken := make(map[string]bool)
	for _, h := range slices.Backward(t.hosts) {
		in := t.subnetOf(h.address)
		if h.anyID && h.roams() && !t.byMAC { // A reserved address belongs to the hardware address anyway.
			t.Say(h.Place, importer.Changed, "id:* was ignored, so the device gets a lease for each identifier that "+
				"it sends", "set identity: {match: mac} in its subnet, or reserve an address")
		}
		switch {
		case h.mistyped != "" && !h.address.IsValid():
			t.Lose(importer.Reservation, h.Place, h.mistyped+" is not an IPv4 address", "correct the address")
			continue
		case h.only6 || !h.address.IsValid() && len(h.addresses6) > 0:
			continue // dnsmasq applies the host only on the links of its addresses.
		case h.address.IsValid() && in == nil:
			t.loseStray(h.Place, h.address.String(), h.address)
			continue
		case len(h.only) > 0:
			t.Lose(importer.Reservation, h.Place, "the host applies only to clients with a tag",
				"reserve by a class whose test checks the tag")
		case h.isPattern():
		case len(h.macs) == 0 && h.id == nil:
			t.Lose(importer.Reservation, h.Place, "the host is identified only by the name that it sends",
				"reserve by hardware address, or by a class whose test checks host-name")
		case len(h.macs) == 0 && t.byMAC:
			t.Say(h.Place, importer.Changed, "with dhcp-ignore-clid, no DHCPv4 client is this host", "")
		case !t.claim(h, in, taken):
			t.Had(importer.Reservation, h.Place, false)
			t.SayFor(importer.ForOthers, h.Place, importer.Omitted, laterLine, "remove one of the lines")
		case in != nil:
			in.hosts = append(in.hosts, h)
			continue
		default:
			t.global = append(t.global, h)
			t.out.Set("reservations-global", importer.NewTruth(importer.Place{}, true))
			continue
		}
		t.keep(in, h)
	}
}

// loseStray reports the address of a host that is outside all ranges. A static range at start would cover it.
func (t *translator) loseStray(at importer.Place, address string, start netip.Addr) {
	t.Lose(importer.Reservation, at, "the range for "+address+" is missing or was not imported",
		t.from.Site.ForStray("add a range, for example dhcp-range="+start.String()+",static"))
}

// claim removes the identifiers of a host that a later host has taken on the same link or on all links, and
// takes the others. It reports whether the host still has an identifier.
func (t *translator) claim(h *host, in *subnet, taken map[string]bool) bool {
	link := ""
	if in != nil {
		link = cmp.Or(in.link, in.prefix.String())
	}
	gone := func(id string) bool {
		was := taken[id+" on "] || taken[id+" on "+link]
		taken[id+" on "+link] = true
		return was
	}
	h.macs4 = slices.DeleteFunc(slices.Clone(h.macs), gone)
	if h.id != nil && !t.byMAC && !gone("id "+string(h.id)) {
		h.id4 = h.id
	}
	return len(h.macs4) > 0 || h.id4 != nil
}

// keep makes sure that no client gets the address of an omitted host.
func (t *translator) keep(in *subnet, h *host) {
	if in != nil {
		in.nobodys = append(in.nobodys, importer.Span{First: h.address, Last: h.address})
	}
}

func (h *host) isPattern() bool {
	return slices.ContainsFunc(h.macs, func(mac string) bool { return strings.Contains(mac, "*") })
}

// patterns converts the hosts whose hardware addresses have wildcards to tags, because they match many
// clients.
func (t *translator) patterns() {
	list := slices.DeleteFunc(slices.Clone(t.hosts), func(h *host) bool {
		return !h.isPattern() || len(h.only) > 0
	})
	for _, h := range list {
		if h.address.IsValid() || h.name != "" || h.seconds != 0 || patternTest(h, list, macTest) == "" {
			t.Lose(importer.Reservation, h.Place, "the wildcard matches many clients, so it cannot be a reservation",
				"write a class that matches these clients")
			continue
		}
		if !h.roams() {
			continue // host6 reports the line.
		}
		for _, tag := range append(slices.Clone(h.set), "known") {
			rule := tagRule{Place: h.Place, tag: tag, test: patternTest(h, list, macTest)}
			t.set6(rule, patternTest(h, list, macTest6))
			if !h.only6 {
				t.rule(rule)
			}
		}
		t.Say(h.Place, importer.Changed, "converted to a class, because the wildcard matches many clients", "")
	}
}

// patternTest returns the test for the clients of h, which is in the list of all hosts with wildcards. It
// returns "" if h has no valid pattern. testOf returns the test for one pattern.
func patternTest(h *host, list []*host, testOf func(string) string) string {
	var tests []string
	for _, mac := range h.macs {
		if test := testOf(mac); test != "" {
			tests = append(tests, test+unlessCloser(mac, list, slices.Index(list, h), testOf))
		}
	}
	if len(tests) == 0 {
		return ""
	}
	return "(" + strings.Join(tests, " or ") + ") and not member('KNOWN')" // Exact hosts take precedence.
}

// unlessCloser returns the end of a test that excludes the clients for which another pattern takes precedence
// over a pattern of list[i]: one with fewer wildcards, or a later one with as many.
func unlessCloser(mac string, list []*host, i int, testOf func(string) string) (test string) {
	overlap := func(a, b string) bool { return a == b || a == "*" || b == "*" }
	for k, h := range list {
		for _, other := range h.macs {
			more := strings.Count(mac, "*") - strings.Count(other, "*")
			if k != i && (more > 0 || more == 0 && k > i) && testOf(other) != "" &&
				slices.EqualFunc(strings.Split(mac, ":"), strings.Split(other, ":"), overlap) {
				test += " and not (" + testOf(other) + ")"
			}
		}
	}
	return test
}

// reservations adds hosts, which are in reverse order, to a subnet, or to the top level if s is nil.
func (t *translator) reservations(to *importer.Value, s *subnet, hosts []*host) {
	for _, h := range slices.Backward(hosts) {
		a := anywhere(h)
		var whole []uint16
		if s != nil {
			a = t.admit(h, s, h.address)
			whole = s.varying
		}
		for _, v := range t.reservation(h, a.tags) {
			t.setLifetimes(v, h, s, a)
			for _, p := range a.picks {
				l := level{Value: v, tags: append([]string{"known"}, h.set...), when: p.when, own: t.self, inner: true}
				if s != nil {
					l.tags = append(l.tags, s.tagsIn(p.span)...)
					l.own = t.addressIn(s)
				}
				t.index.eachSlot(l, t.privateOf(h), whole, func(l level, slot uint16) { t.slot(l, slot) })
			}
			to.Add("reservations", v)
		}
	}
}

// eachSlot calls add for the slots of a reservation: those with a line for one of its own tags, and the whole
// ones, which it cannot inherit because only pools have their values.
func (x index) eachSlot(l level, own []string, whole []uint16, add func(level, uint16)) {
	l.only = own
	for _, slot := range x.slots(own...) {
		if !slices.Contains(whole, slot) {
			add(l, slot)
		}
	}
	l.only = nil
	for _, slot := range whole {
		add(l, slot)
	}
}

// privateOf returns the tags of a host whose values go into its reservation.
func (t *translator) privateOf(h *host) []string {
	return slices.DeleteFunc(slices.Clone(h.set), func(tag string) bool { return t.private[tag] == 0 })
}

// reservation returns one reservation for each identifier of a host. Package kea merges them.
func (t *translator) reservation(h *host, tags []string) []*importer.Value {
	var out []*importer.Value
	add := func(key, value string) {
		v := &importer.Value{Place: h.Place, Form: importer.Object}
		v.Set(key, importer.NewText(h.Place, value))
		if h.address.IsValid() {
			v.Set("ip-address", importer.NewText(h.Place, h.address.String()))
		}
		if h.name != "" {
			v.Set("hostname", importer.NewText(h.Place, h.name))
		}
		t.listings = append(t.listings, listing{v, value, tags})
		out = append(out, v)
	}
	if h.id4 != nil {
		add("client-id", fmt.Sprintf("0x%x", h.id))
		if h.idIsText { // dnsmasq also matches the text after a type octet of 0, which many clients send.
			add("client-id", fmt.Sprintf("0x00%x", h.id))
		}
	}
	for _, mac := range h.macs4 {
		add("hw-address", mac)
	}
	return out
}
