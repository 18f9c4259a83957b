package dnsmasq

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/ops/importer"
	"port67/storage/option/opt6"
)

// optionNames6 holds the names that can follow option6:.
var optionNames6 = map[string]uint16{
	"vendor-opts": 17, "sip-server-domain": 21, "sip-server": 22, "dns-server": 23, "domain-search": 24,
	"nis-server": 27, "nis+-server": 28, "nis-domain": 29, "nis+-domain": 30, "sntp-server": 31,
	"information-refresh-time": 32, "posix-timezone": 41, "tzdb-timezone": 42, "ntp-server": 56,
	"bootfile-url": 59, "bootfile-param": 60,
}

// option6 reads a dhcp-option for DHCPv6.
func (t *translator) option6(l *line) {
	o := &opt{line: *l}
	var list []string
	o.when, list = conditionOf(words(l.value))
	o.when = slices.DeleteFunc(o.when, func(tag string) bool { return tag == "dhcpv6" }) // Every client has it.
	name, plain := "", false
	if len(list) > 0 {
		name, plain = strings.CutPrefix(list[0], "option6:")
	}
	number, err := strconv.ParseUint(name, 10, 16)
	if o.code6 = optionNames6[strings.ToLower(name)]; err == nil {
		o.code6 = uint16(number)
	}
	switch {
	case !plain:
		t.Lose(importer.Option, l.Place, "encapsulated DHCPv6 options are not converted", "set options6 by hand")
	case o.code6 == 0:
		t.Lose(importer.Option, l.Place, "the importer does not know "+list[0], "correct the line")
	default:
		o.value = strings.Join(list[1:], ",")
		t.opts6 = append(t.opts6, o)
		if o.code6 == opt6.BootFileURL && o.value != "" {
			t.Had(importer.BootFile, l.Place, false)
		}
	}
}

// options6 adds the options of a subnet.
func (t *translator) options6(v *importer.Value, s *subnet, g *tags6) {
	l := level{Value: v, own: t.own(s)}
	if s.alike() {
		l.tags = tagsOf(s.ranges[0])
	}
	hasDNS := false
	for _, slot := range g.index.slots(append([]string{""}, l.tags...)...) {
		hasDNS = t.slot6(l, s, g, slot) && slot == opt6.DNSServers || hasDNS
	}
	if t.port == "53" && !hasDNS {
		t.addOwnAddress(v, s, opt6.DNSServers, "DNS server", l.own)
	}
}

// hostOptions6 adds the options for the tags of a host to its reservation. s is nil for a global reservation.
func (t *translator) hostOptions6(v *importer.Value, h *host, s *subnet, a admission, g *tags6) {
	picks := a.picks
	var whole []uint16
	if s != nil && !s.alike() { // With several ranges, an INFORMATION-REQUEST gets the tag of none.
		whole = s.varying
		informs := g.classes.informs(s.Place)
		picks = []pick{{&span{}, condition{informs}}}
		for _, p := range a.picks {
			picks = append(picks, pick{p.span, append(condition{"!" + informs}, p.when...)})
		}
	}
	for _, p := range picks {
		tags := slices.Concat([]string{"known"}, h.set, tagsOf(p.span))
		l := level{Value: v, tags: tags, when: p.when, inner: true}
		if s != nil {
			l.own = t.own(s)
		}
		g.index.eachSlot(l, t.privateOf(h), whole, func(l level, slot uint16) { t.slot6(l, s, g, slot) })
	}
}

// slot6 adds the values of a slot to a level, and reports whether the last value is for all clients.
func (t *translator) slot6(l level, s *subnet, g *tags6, slot uint16) bool {
	list := g.classes.choices(slices.DeleteFunc(g.index.lines(slot, l.tags), func(o *opt) bool {
		lost := g.isLost(o.when) || s != nil && s.lacksAny(o.when)
		o.lost = o.lost || lost
		return lost
	}), l)
	if l.only != nil {
		list = throughLast(list, l.only)
	}
	for _, c := range list {
		c.used = true
		t.value6(l, c.opt, c.guard)
	}
	return len(list) > 0 && list[len(list)-1].guard == ""
}

// value6 adds one value for the clients of a class, or for all clients if guard is empty.
func (t *translator) value6(l level, o *opt, guard string) {
	octets, err := o.octets6(l.own)
	switch {
	case err != nil:
		t.Lose(importer.Option, o.Place, err.Error(), "correct the line, or set options6 by hand")
	case len(octets) == 0 && (guard != "" || l.inner):
		t.Lose(importer.Option, o.Place, "an empty value for only some clients is not converted",
			"set never-send6 in a class")
	case len(octets) == 0:
		t.Say(o.Place, importer.Imported, "the option is not sent", "")
	default:
		if o.code6 == opt6.BootFileURL {
			t.staysWithDnsmasq(o.Place, string(octets))
		}
		v := optionValue(o.Place, o.code6, octets)
		if o.key == "dhcp-option-force" {
			v.Set("always-send", importer.NewTruth(o.Place, true))
		}
		if guard != "" {
			v.Add("client-classes", importer.NewText(o.Place, guard))
		}
		l.Add("option-data", v)
	}
}

// unused6 reports the DHCPv6 options that could not be converted, or that apply in no subnet.
func (t *translator) unused6() {
	for _, o := range t.opts6 {
		switch {
		case o.lost:
			t.Lose(importer.Option, o.Place, lostTags6, "set options6 in a class or a pool")
		case !o.used:
			t.Lose(importer.Option, o.Place, unusedValue+", or there is no DHCPv6 range", "")
		}
	}
}

// octets6 encodes the value as dnsmasq does. own is dnsmasq's address in the subnet.
func (o *opt) octets6(own netip.Addr) (out []byte, err error) {
	switch {
	case o.value == "":
	case o.code6 == 32 && isTime.MatchString(o.value):
		seconds, _ := spanOf(o.value)
		out = binary.BigEndian.AppendUint32(nil, seconds)
	case isOctets.MatchString(o.value):
		out, _ = colonHex(o.value)
	case isNumber.MatchString(o.value):
		var number opt
		number.number(o.value, 0)
		out = number.octets
	case slices.Contains([]uint16{21, 22, 23, 24, 27, 28, 29, 30, 31, 56, 60}, o.code6), o.value[0] == '[':
		for _, w := range words(o.value) {
			if out, err = o.appendItem(out, bare(w), own); err != nil {
				return nil, err
			}
		}
	default:
		out = []byte(bare(o.value))
	}
	return out, nil
}

// appendItem appends one item of a list: an address, a domain name, or a boot parameter.
func (o *opt) appendItem(b []byte, w string, own netip.Addr) ([]byte, error) {
	counted := func(b, item []byte) []byte {
		return append(binary.BigEndian.AppendUint16(b, uint16(len(item))), item...)
	}
	if o.code6 == 60 {
		return counted(b, []byte(w)), nil
	}
	a, isAddress := address6(w)
	if slices.Contains([]string{"::", "fd00::", "fe80::"}, a.String()) {
		if w, a = a.String(), own; !own.IsValid() || w == "fe80::" || w == "fd00::" && !own.IsPrivate() {
			return nil, errors.New("[" + w + "] means an address of dnsmasq that is not in the configuration; " +
				"--local finds global addresses")
		}
	}
	item, kind := a.AsSlice(), byte(1) // The kinds of time sources are in RFC 5908 §4.
	var err error
	switch {
	case isAddress && a.IsMulticast():
		kind = 2
	case isAddress:
	case slices.Contains([]uint16{21, 24, 29, 30, opt6.NTPServer}, o.code6):
		item, err = appendName(nil, w)
		kind = 3
	default:
		err = fmt.Errorf("%.60q is not an IPv6 address", w)
	}
	if o.code6 == opt6.NTPServer {
		return counted(append(b, 0, kind), item), err
	}
	return append(b, item...), err
}
