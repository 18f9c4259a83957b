package isc

import (
	"encoding/binary"
	"slices"
	"strings"

	"port67/ops/importer"
)

// ddnsMode tells whether dhcpd updates the DNS, and whether its settings can be translated.
type ddnsMode uint8

const (
	updatesNone ddnsMode = iota // also the default
	updatesLost
	updatesSaid
)

// updates converts the zones that dhcpd updates to Kea's format. dhcpd knows a zone or a key
// everywhere, wherever it is declared.
func (t *translator) updates(file []*statement) {
	var style *statement
	for _, k := range file {
		if k.key() == "ddns-update-style" {
			style = k
		}
		t.domainSaid = t.domainSaid || k.key() == "ddns-domainname"
	}
	if style == nil || style.word(1).is("none") {
		return
	}
	all := &importer.Value{Place: style.Place, Form: importer.Object}
	trees, forSome := map[bool]*importer.Value{}, t.updatesForSome()
	for _, k := range t.lastOfEach(file, "zone") {
		z, reverse := t.zone(k)
		if trees[reverse] == nil {
			trees[reverse] = &importer.Value{Place: k.Place, Form: importer.Object}
		}
		trees[reverse].Add("ddns-domains", z)
		if forSome {
			z.Set("used", importer.NewTruth(k.Place, true))
		}
	}
	for _, k := range t.lastOfEach(file, "key") {
		all.Add("tsig-keys", keyOf(k))
	}
	if len(trees) == 0 {
		t.updating = updatesLost
		t.setAside(style, "the file declares no zones, so dhcpd looks up their servers in the DNS",
			"add ddns: {domain: …}, and ddns-zones with the addresses of your DNS servers")
		return
	}
	t.updating = updatesSaid
	if trees[false] != nil {
		all.Set("forward-ddns", trees[false])
	}
	if trees[true] != nil {
		all.Set("reverse-ddns", trees[true])
	}
	if style.word(1).is("standard") {
		t.taken(style)
	} else {
		t.Say(style.Place, importer.Changed, "the names that dhcpd has written have a TXT record instead of a "+
			"DHCID record, so the cluster treats them as manually created",
			"set conflict: overwrite in ddns-zones until the cluster has rewritten them")
		t.out.Set("ddns-conflict-resolution-mode", importer.NewText(style.Place, "check-exists-with-dhcid"))
	}
	on := &importer.Value{Place: style.Place, Form: importer.Object}
	on.Set("enable-updates", importer.NewTruth(style.Place, true))
	t.out.Set("dhcp-ddns", on)
	t.out.Set("DhcpDdns", all)
}

// lastOfEach returns the declarations with a keyword at every depth. Of several with one name, the last wins.
func (t *translator) lastOfEach(file []*statement, key string) (out []*statement) {
	index := make(map[string]int)
	walk(file, func(k *statement) {
		if k.key() != key || !k.whole {
			return
		}
		name := strings.ToLower(strings.TrimSuffix(k.word(1).text, "."))
		if i, again := index[name]; again {
			t.Say(out[i].Place, importer.Imported, "declared again in line "+line(k), "")
			out[i] = k
			return
		}
		index[name], out = len(out), append(out, k)
	})
	return out
}

// updatesForSome reports whether a class, host, pool or conditional turns updates on where they are off.
// Their zones are imported, although no subnet writes to them yet.
func (t *translator) updatesForSome() (found bool) {
	var lists [][]*statement
	places := slices.Concat(t.classes, t.hosts, t.networks, t.served(), []*scope{t.root})
	off := slices.ContainsFunc(t.subnets, func(n *subnet) bool {
		k := n.last("ddns-updates")
		return k != nil && !k.on()
	})
	for _, s := range places {
		if s.is("class") || s.is("host") || s.is("pool") {
			lists = append(lists, s.own)
			continue
		}
		for _, k := range s.own {
			lists = append(lists, k.block)
		}
	}
	for _, list := range lists {
		walk(list, func(k *statement) { found = found || off && k.key() == "ddns-updates" && k.on() })
	}
	return found
}

// zone returns a zone with its servers and key, and whether it is a reverse zone.
func (t *translator) zone(k *statement) (z *importer.Value, reverse bool) {
	name := k.word(1).text
	z = &importer.Value{Place: k.Place, Form: importer.Object}
	z.Set("name", importer.NewText(k.Place, name))
	for _, s := range k.block {
		switch s.key() {
		case "key":
			z.Set("key-name", importer.NewText(s.Place, s.word(1).text))
		case "primary", "primary6", "secondary", "secondary6":
			for _, w := range slices.DeleteFunc(slices.Clone(s.words[1:]), func(w word) bool { return w.is(",") }) {
				address := w.text
				if found, err := t.addresses(address); err == nil {
					address = found[0].String()
				}
				server := &importer.Value{Place: s.Place, Form: importer.Object}
				server.Set("ip-address", importer.NewText(s.Place, address))
				z.Add("dns-servers", server)
			}
		default:
			t.setAside(s, "a zone can contain only its servers and its key", "move the statement out of the zone")
		}
	}
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	return z, strings.HasSuffix(name, ".in-addr.arpa") || strings.HasSuffix(name, ".ip6.arpa")
}

// keyOf returns the name and the algorithm of a key. The secret is not copied.
func keyOf(k *statement) *importer.Value {
	v := &importer.Value{Place: k.Place, Form: importer.Object}
	v.Set("name", importer.NewText(k.Place, k.word(1).text))
	for _, s := range k.block {
		if s.key() == "algorithm" {
			algorithm, _, _ := strings.Cut(s.word(1).text, ".") // HMAC-MD5.SIG-ALG.REG.INT
			v.Set("algorithm", importer.NewText(s.Place, algorithm))
		}
	}
	return v
}

// defaultDomain uses the domain-name option as the domain for DNS updates, as dhcpd does without
// ddns-domainname.
func (t *translator) defaultDomain(k *statement, obj *importer.Value) {
	name, err := constant(k.value())
	if t.updating == updatesSaid && !t.domainSaid && err == nil && k.word(1).is("domain-name") &&
		obj.Get("dns-domain") == nil {
		obj.Set("dns-domain", importer.NewText(k.Place, string(name)))
	}
}

// narrowUpdates reports ddns-updates for only some clients of a subnet.
func (t *translator) narrowUpdates(k *statement) {
	const why = "DNS updates can be turned on or off only for all clients of a subnet"
	if k.on() {
		t.setAside(k, why, "set ddns: {domain: …} in the subnets of these clients, unless they have a domain")
	} else {
		t.setAside(k, why+", so the names of these clients are written too", "")
	}
}

// update translates a parameter for DNS updates. It returns false if the parameter has no translation. wide
// is true if obj is for all clients of a subnet, or of several subnets.
func (t *translator) update(k *statement, obj *importer.Value, wide bool) bool {
	if t.updating != updatesSaid {
		return t.updating == updatesLost && k.key() == "ddns-update-style" // updates has reported it.
	}
	switch k.key() {
	case "ddns-update-style", "zone", "key": // Translated by updates.
	case "ddns-domainname":
		name, err := constant(k.value())
		if err != nil {
			return false
		}
		obj.Set("dns-domain", importer.NewText(k.Place, string(name)))
	case "ddns-rev-domainname":
		usual := "in-addr.arpa"
		if t.ipv6 {
			usual = "ip6.arpa"
		}
		if name, err := constant(k.value()); err != nil || strings.Trim(string(name), ".") != usual {
			return false
		}
		t.taken(k)
	case "ddns-updates":
		if !wide {
			t.narrowUpdates(k)
			return true
		}
		obj.Set("ddns-send-updates", importer.NewTruth(k.Place, k.on()))
	case "do-forward-updates", "do-reverse-updates":
		if k.on() || t.out.Get("DhcpDdns").Get(strings.Split(k.key(), "-")[1]+"-ddns") == nil {
			return false
		}
		t.setAside(k, "the leader writes to every zone in ddns-zones", "remove the zones that must stay unchanged")
	case "ddns-ttl":
		ttl, err := t.number(k.value(), 32)
		if err != nil || obj != t.out {
			return false
		}
		obj.Set("ddns-ttl", importer.NewNumber(k.Place, uint64(binary.BigEndian.Uint32(ttl))))
	case "update-conflict-detection":
		if !k.on() && obj == t.out {
			obj.Set("ddns-conflict-resolution-mode", importer.NewText(k.Place, "no-check-with-dhcid"))
			return true
		}
		t.taken(k)
	default:
		return false
	}
	return true
}
