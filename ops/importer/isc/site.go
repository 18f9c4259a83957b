package isc

import (
	"net/netip"

	"port67/ops/importer"
)

// borrowSubnets adds the subnets of the site that hosts need, as if the file declared them without any
// statement.
func (t *translator) borrowSubnets() {
	if len(t.site.Subnets) == 0 {
		return
	}
	var declared []netip.Prefix
	for _, n := range t.subnets {
		declared = append(declared, n.prefix)
	}
	var addresses []netip.Addr
	for _, h := range t.hosts {
		addresses = append(addresses, t.fixed(h)...)
	}
	for _, p := range t.Borrow(t.site, declared, addresses) {
		at := importer.Place{File: t.out.File, Element: "subnet " + p.String()}
		s := &scope{at: &statement{Place: at, words: []word{{text: "subnet"}}, whole: true}, parent: t.root}
		s.subnet = &subnet{scope: s, prefix: p}
		t.subnets = append(t.subnets, s.subnet)
	}
}

// listHosts adds the hosts to the report, except those that a lease file marks as deleted.
func (t *translator) listHosts() {
	for _, h := range t.hosts {
		if t.deleted[h.at.word(1).text] && t.leaseFiles[h.at.File] == nil {
			continue
		}
		host := importer.Host{Place: h.at.Place, Name: h.at.word(1).text}
		for _, k := range h.own {
			switch {
			case k == fixedOf(h):
				host.Addresses = append(host.Addresses, t.describeFixed(k)...)
			case k.key() == "fixed-prefix6":
				host.Addresses = append(host.Addresses, slashed(k.words[1:]))
			case k.key() == "hardware" && len(k.words) < 3: // A template has no value to insert.
			case k.key() == "hardware", k.key() == "host-identifier", k.key() == "uid",
				k.key() == "option" && k.word(1).is("dhcp-client-identifier"):
				host.Identifiers = append(host.Identifiers, octetsOf(k.word(len(k.words)-1)))
			default:
				continue
			}
			host.Parts = append(host.Parts, k.Place)
		}
		t.Hosts = append(t.Hosts, host)
	}
}

// describeFixed returns the addresses of a statement, and the words that give no address.
func (t *translator) describeFixed(k *statement) (out []string) {
	for _, w := range k.value() {
		if w.is(",") {
			continue
		}
		all, err := t.addresses(w.text)
		if err != nil {
			out = append(out, w.text)
		}
		for _, a := range all {
			out = append(out, a.String())
		}
	}
	return out
}
