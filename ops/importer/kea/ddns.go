package kea

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"port67/ops/importer"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// This file translates DNS updates: the settings in Dhcp4 and Dhcp6, and DhcpDdns, the configuration of
// kea-dhcp-ddns, which sends the updates.

// dnsZone is a zone that receives updates.
type dnsZone struct {
	at *node
	by *node // the Dhcp4 or Dhcp6 object that supplied the zone's policies
	// used is set if client names are written to the zone.
	used bool
	config.DNSZone
}

// modernize moves the settings that Kea had inside dhcp-ddns before release 1.7.1 to their current place, as
// Kea does. A setting at the current place takes precedence.
func modernize(obj *node) {
	old := obj.get("dhcp-ddns")
	if old == nil {
		return
	}
	old.members = slices.DeleteFunc(old.members, func(m member) bool {
		switch m.key {
		case "qualifying-suffix", "override-no-update", "override-client-update", "replace-client-name",
			"generated-prefix":
			m.key = "ddns-" + m.key
		case "hostname-char-set", "hostname-char-replacement":
		default:
			return false
		}
		if obj.get(m.key) != nil {
			return false
		}
		m.value.parent, obj.members = obj, append(obj.members, m)
		return true
	})
}

// updatesOf translates the configuration of kea-dhcp-ddns. Without that configuration the zones are unknown,
// so no names are written.
func (t *translator) updatesOf(n *node) {
	if n == nil {
		return
	}
	n.told = true
	for _, m := range n.members {
		switch m.key {
		case "forward-ddns", "reverse-ddns":
			for _, z := range t.objects(n.get(m.key), "ddns-domains") {
				t.zone(z)
			}
		case "tsig-keys":
			for _, k := range t.objects(n, m.key) {
				t.tsigKey(k)
			}
		case "hooks-libraries":
			for _, h := range t.objects(n, m.key) {
				t.omit(h, noHook, "for Active Directory zones, see docs/operations/names.md")
			}
		case "user-context", "comment":
			t.unknown(m.key, m.value)
		default:
			t.say(m.value, importer.Imported, "the leader sends the DNS updates", "")
		}
	}
}

// zone translates a domain of kea-dhcp-ddns.
func (t *translator) zone(n *node) {
	name, at := t.text(n, "name")
	z := &dnsZone{at: n, DNSZone: config.DNSZone{Zone: domainName(name)}}
	if z.Zone == "" || z.Zone == "*" {
		t.omit(n, "the domain has no zone name", "add the zone of your DNS server to ddns-zones")
		return
	}
	if p, whole, reverse := config.ParseReverseName(z.Zone); reverse && !whole {
		z.Zone = p.String()
	}
	t.taken(at)
	if used := n.get("used"); used != nil && t.classesFirst { // The zone is for clients that are not a subnet.
		z.used = true
		t.taken(used)
	}
	if slices.ContainsFunc(t.draft.zones, func(o *dnsZone) bool {
		return o.Zone == z.Zone && o.at.file != n.file
	}) {
		t.say(n, importer.Imported, "the other file defines the same zone", "")
		return
	}
	key, keyAt := t.text(n, "key-name")
	for _, s := range t.objects(n, "dns-servers") {
		text, at := t.text(s, "ip-address")
		a, err := netip.ParseAddr(text)
		if err != nil {
			t.omit(s, "the DNS server has no IP address", "add the server to ddns-zones")
			continue
		}
		port, portAt := t.uint(s, "port")
		z.Servers = append(z.Servers, config.ZoneServer{
			Addr: netip.AddrPortFrom(a, uint16(*cmp.Or(port, new(uint32(portDNS))))),
		})
		if a.IsLoopback() {
			t.changed(at, "a loopback address refers to a different server on each node",
				"in ddns-zones, enter an address that all nodes can reach")
			at = nil
		}
		own, ownAt := t.text(s, "key-name")
		if own != "" && key != "" && own != key {
			t.omit(ownAt, "a zone can have only one key", "")
			ownAt = nil
		}
		key = cmp.Or(key, own)
		t.taken(at, portAt, ownAt)
	}
	if len(z.Servers) == 0 {
		t.omit(n, "none of the zone's servers has an IP address",
			"add the zone to ddns-zones, with the address of its server")
		return
	}
	z.Key = domainName(key)
	t.taken(keyAt)
	t.draft.zones = append(t.draft.zones, z)
}

const portDNS = 53

// domainName returns a name in lower case, without the trailing dot.
func domainName(s string) string {
	return strings.ToLower(strings.TrimSuffix(strings.TrimSpace(s), "."))
}

// tsigKey reports how to add a key to the cluster. The secret is never written to the output.
func (t *translator) tsigKey(n *node) {
	name, _ := t.text(n, "name")
	algorithm, _ := t.text(n, "algorithm")
	name = domainName(name)
	add, file := "dhcpctl zone key add "+name+" < ", strings.TrimSuffix(name, ".key")+".key"
	switch {
	case strings.EqualFold(algorithm, "hmac-md5"):
		t.omit(n, "HMAC-MD5 is not supported", "create a new key for the DNS server and the cluster: tsig-keygen "+
			name+" > "+file+", then "+add+file)
	case t.classesFirst: // The file contains keys in BIND format.
		t.omit(n, "secrets are not part of the configuration", add+n.file)
	default:
		t.omit(n, "secrets are not part of the configuration",
			add+"FILE, where FILE is the BIND or Knot file that contains the key")
	}
}

// domain translates whether client names are written to the DNS at a level, and under which domain.
func (t *translator) domain(obj *node, s *settings, l *level) {
	if len(t.draft.zones) == 0 || t.noUpdates || l.alone || obj.get("pool") != nil {
		return
	}
	send, sendAt := t.bool(obj, "ddns-send-updates")
	if send != nil {
		l.unsent = !*send
	}
	key := "ddns-qualifying-suffix"
	if t.classesFirst { // The host names sent to clients stay unchanged.
		key = "dns-domain"
	}
	text, suffixAt := t.text(obj, key)
	if suffixAt != nil {
		l.behind = domainName(text)
	}
	domain := l.behind
	t.taken(sendAt, suffixAt)
	switch z := t.zoneFor(domain); {
	case l.unsent || domain == "":
		domain = ""
	case z != nil:
		z.used = true
	case t.classesFirst && suffixAt != nil: // The node may be an option, which was itself imported.
		t.implied(suffixAt, suffixAt.element+", DNS updates", aside(noZone, ""))
		domain = ""
	default:
		t.setAside(suffixAt, noZone, "")
		domain = ""
	}
	if domain != l.domain {
		s.DDNS.Domain, l.domain = &domain, domain
		s.note("ddns", cmp.Or(suffixAt, sendAt, obj))
	}
}

// unaskedNames translates whether a DHCPv6 subnet sends names to clients that send none. Kea does so only
// where it updates the DNS, and replaces a missing name.
func (t *translator) unaskedNames(subnet *node, s *settings) {
	if !t.ipv6 || t.noUpdates {
		return
	}
	if send := inherited(subnet, "ddns-send-updates"); send != nil && !send.yes {
		return
	}
	mode := inherited(subnet, "ddns-replace-client-name")
	if mode != nil && (mode.text == "always" || mode.text == "when-not-present") {
		s.always(id6(opt6.FQDN))
	}
}

// generatedNames translates whether a subnet with a domain names the clients that send no name.
func (t *translator) generatedNames(subnet *node, s *settings, domain string) {
	mode := inherited(subnet, "ddns-replace-client-name")
	if domain == "" || mode == nil || mode.text != "when-not-present" {
		return
	}
	prefix := "myhost" // Kea's default
	at := inherited(subnet, "ddns-generated-prefix")
	if at != nil {
		prefix = strings.ToLower(at.text)
	}
	if config.CheckNamePrefix(prefix) != "" || prefix == "" {
		return
	}
	s.DDNS.Generate = &prefix
	t.taken(mode, at)
}

// turnsOff reports whether n is a switch for DNS updates that is off, but on at the level around it.
func (t *translator) turnsOff(key string, n *node) bool {
	if key != "ddns-send-updates" && key != "ddns-use-conflict-resolution" || len(t.draft.zones) == 0 {
		return false
	}
	outer := inherited(n.parent.parent, key)
	return outer == nil || outer.yes
}

// inherited returns the member key of n or of the nearest level around n, or nil if no level has it.
func inherited(n *node, key string) *node {
	for ; n != nil; n = n.parent {
		if m := n.get(key); m != nil {
			return m
		}
	}
	return nil
}

const noZone = "no zone is configured for this domain, so no names are written to it"

// zoneFor returns the longest zone that contains a domain, or nil if there is none.
func (t *translator) zoneFor(domain string) (found *dnsZone) {
	for _, z := range t.draft.zones {
		if strings.HasSuffix("."+domain, "."+z.Zone) && (found == nil || len(z.Zone) > len(found.Zone)) {
			found = z
		}
	}
	return found
}

// unusedZones omits the zones to which no client names are written.
func (t *translator) unusedZones() {
	t.draft.zones = slices.DeleteFunc(t.draft.zones, func(z *dnsZone) bool {
		_, err := netip.ParsePrefix(z.Zone)
		unused := err != nil && !z.used
		if unused {
			t.omit(z.at, "no subnet writes client names to this zone", "")
		}
		return unused
	})
}

// policies translates the settings that are global in Kea but per zone here: conflict resolution and TTL.
func (t *translator) policies(obj *node) {
	if len(t.draft.zones) == 0 || t.noUpdates {
		return
	}
	if first := t.draft.zones[0].by; first != nil { // One policy applies to both protocols.
		for _, key := range []string{"ddns-conflict-resolution-mode", "ddns-use-conflict-resolution", "ddns-ttl"} {
			if n := obj.get(key); n != nil && textOf(first, key) == n.text && first.get(key) != nil {
				t.taken(n)
			}
		}
		return
	}
	mode, at := t.text(obj, "ddns-conflict-resolution-mode")
	if old, n := t.bool(obj, "ddns-use-conflict-resolution"); n != nil {
		if at == nil && !*old {
			mode = "no-check-with-dhcid"
		}
		at = cmp.Or(at, n)
		t.taken(n)
	}
	var conflict config.Conflict
	var dhcid *bool
	const newest = "converted to conflict: newest, so that the cluster takes over the names that Kea has " +
		"written; a name goes to the newest client, whereas Kea keeps it for the first"
	switch mode {
	case "check-exists-with-dhcid":
		t.taken(at)
	case "no-check-with-dhcid":
		conflict = config.ConflictOverwrite
		t.taken(at)
	case "no-check-without-dhcid":
		conflict, dhcid = config.ConflictOverwrite, new(bool)
		t.taken(at)
	default:
		if at != nil {
			t.changed(at, newest, "set conflict: first in ddns-zones if other DHCP servers also update the zone")
		} else {
			t.remarkOn(obj, "ddns-conflict-resolution-mode", "not set: "+newest)
		}
	}
	ttl, ttlAt := t.uint(obj, "ddns-ttl")
	t.taken(ttlAt)
	for _, z := range t.draft.zones {
		z.by, z.Conflict, z.DHCID = obj, conflict, dhcid
		if ttl != nil && *ttl > 0 {
			z.TTL = new(lease.Seconds(*ttl))
		}
	}
}

// updateWords holds the results for DNS keywords when DNS updates are enabled.
var updateWords = map[string]keywordResult{
	"dhcp-ddns": altered(
		"the leader also writes the names of clients that ask to update the DNS themselves", "",
	),
	"ddns-override-no-update": altered(
		"a client that asks for no DNS update gets no name",
		"reserve an address and a host name for such clients if they need a name",
	),
	"ddns-override-client-update": needless("the leader writes the names of these clients too"),
	"ddns-replace-client-name": altered(
		"no name that a client sends is replaced, and names are generated only for when-not-present",
		"set ddns.generate for clients without a name, and reserve the names of the others",
	),
	"ddns-generated-prefix":         needless("no names are generated here"),
	"ddns-update-on-renew":          needless("each name is rewritten once a day"),
	"ddns-qualifying-suffix":        left("this can only be set for a whole subnet", "set ddns in the subnet"),
	"ddns-send-updates":             left("this can only be set for a whole subnet", "set ddns in the subnet"),
	"ddns-conflict-resolution-mode": left("this can only be set for a whole zone", "set conflict in ddns-zones"),
	"ddns-use-conflict-resolution":  left("this can only be set for a whole zone", "set conflict in ddns-zones"),
	"ddns-ttl":                      left("this can only be set for a whole zone", "set ttl in ddns-zones"),
	"ddns-ttl-percent": altered("the TTL is a third of the lease time, at least 10m",
		""),
	"ddns-ttl-min": altered("the TTL is a third of the lease time, at least 10m",
		""),
	"ddns-ttl-max": altered("the TTL is a third of the lease time, at least 10m",
		""),
}
