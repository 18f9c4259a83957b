package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"port67/storage/lease"
)

// DNSZone is one entry of ddns-zones: a zone on DNS servers, or the reverse zones of a prefix, into which
// client names are written with dynamic updates (RFC 2136).
type DNSZone struct {
	// Zone is a DNS name, in lower case and without a trailing dot, or a prefix: 10.67.0.0/16.
	Zone string `json:"zone"`
	// For is the prefix whose reverse names are in Zone, if the zone's name does not imply it (RFC 2317 §4).
	For      netip.Prefix   `json:"for,omitzero"`
	Servers  []ZoneServer   `json:"servers,omitempty"`
	Key      string         `json:"key,omitempty"`
	Conflict Conflict       `json:"conflict,omitempty"`
	DHCID    *bool          `json:"dhcid,omitempty"`
	TTL      *lease.Seconds `json:"ttl,omitempty"`
}

// ZoneServer is a DNS server that accepts updates. Name is needed only for GSS-TSIG (RFC 3645).
type ZoneServer struct {
	Name string         `json:"name,omitempty"`
	Addr netip.AddrPort `json:"addr"`
}

// Conflict selects which existing names, not written by the cluster, a client may take over (RFC 4703 §5.3).
type Conflict string

// The conflict policies. The zero Conflict of a DNSZone is ConflictNewest.
const (
	ConflictNewest    Conflict = "newest"    // names with a DHCID, written by any DHCP server
	ConflictFirst     Conflict = "first"     // names with the client's own DHCID
	ConflictOverwrite Conflict = "overwrite" // names whose addresses are in pools or reserved
)

// Zone is one zone on DNS servers into which the cluster writes names.
type Zone struct {
	Name     string       // example.org, 67.10.in-addr.arpa; in lower case, without a trailing dot
	Servers  []ZoneServer // tried in this order; the caller must not change them
	Key      string       // the name of the key that signs updates; empty: they are not signed
	Conflict Conflict
	DHCID    bool          // each name also gets a DHCID record (RFC 4701)
	TTL      lease.Seconds // of the records; 0: derived from the lease time (RFC 4702 §5)
}

const (
	zonesMax       = 1024
	zoneServersMax = 16
	dnsPort        = 53

	zoneTTLMax lease.Seconds = 30 * 86400
	// prefixBitsMin4 and prefixBitsMin6 are the prefix lengths that the first label of a reverse name covers.
	prefixBitsMin4 = 8
	prefixBitsMin6 = 4
)

// zones indexes the zones by name and by address.
type zones struct {
	all    []Zone
	byName map[string]int // index into all
	// classless holds the RFC 2317 zones, longest prefix first.
	classless []classlessZone
}

type classlessZone struct {
	addrs netip.Prefix
	at    int // index into all
}

// compileZones builds the zones from the entries of ddns-zones.
func (c *Compiled) compileZones() {
	c.zones.byName = make(map[string]int)
	for i := range c.Config.Zones {
		z := &c.Config.Zones[i]
		out := Zone{Servers: z.Servers, Key: z.Key, Conflict: ConflictNewest, DHCID: z.DHCID == nil || *z.DHCID}
		if z.Conflict != "" {
			out.Conflict = z.Conflict
		}
		override(&out.TTL, z.TTL)
		if z.For.IsValid() {
			c.zones.classless = append(c.zones.classless, classlessZone{z.For, len(c.zones.all)})
		}
		for _, out.Name = range z.names() {
			c.zones.byName[out.Name] = len(c.zones.all)
			c.zones.all = append(c.zones.all, out)
		}
	}
	slices.SortStableFunc(c.zones.classless, func(a, b classlessZone) int {
		return b.addrs.Bits() - a.addrs.Bits()
	})
}

// Zones returns all zones into which names are written, in file order. The caller must not change them.
func (c *Compiled) Zones() []Zone { return c.zones.all }

// ZoneOf returns the zone into which a name is written: the longest matching zone.
func (c *Compiled) ZoneOf(name string) (*Zone, bool) {
	for len(c.zones.all) > 0 {
		if i, ok := c.zones.byName[name]; ok {
			return &c.zones.all[i], true
		}
		_, above, more := strings.Cut(name, ".")
		if !more {
			break
		}
		name = above
	}
	return nil, false
}

// ReverseZoneOf returns the zone into which the PTR record of a is written, and the name of that record.
func (c *Compiled) ReverseZoneOf(a netip.Addr) (*Zone, string, bool) {
	for _, z := range c.zones.classless {
		if z.addrs.Contains(a) {
			zone, octets := &c.zones.all[z.at], a.As4()
			return zone, strconv.Itoa(int(octets[3])) + "." + zone.Name, true
		}
	}
	if len(c.zones.all) == 0 || !a.IsValid() {
		return nil, "", false
	}
	name := ReverseName(netip.PrefixFrom(a, a.BitLen()))
	z, ok := c.ZoneOf(name)
	return z, name, ok
}

// names returns the names of the zones of z. A prefix that does not end on a label boundary has several.
func (z *DNSZone) names() []string {
	p, err := netip.ParsePrefix(z.Zone)
	if err != nil {
		return []string{z.Zone}
	}
	var out []string
	width := labelBits(p)
	bits := (p.Bits() + width - 1) / width * width
	for a := p.Addr(); p.Contains(a); a = LastAddr(netip.PrefixFrom(a, bits)).Next() {
		out = append(out, ReverseName(netip.PrefixFrom(a, bits)))
	}
	return out
}

// labelBits returns the number of address bits per label of a reverse name.
func labelBits(p netip.Prefix) int {
	if p.Addr().Is4() {
		return 8
	}
	return 4
}

// zones checks the entries of ddns-zones.
func (v *validator) zones() {
	if n := len(v.config.Zones); n > zonesMax {
		v.problem("ddns-zones", "%d entries: at most %d", n, zonesMax)
	}
	first := make(map[string]int)
	for i := range v.config.Zones {
		z, path := &v.config.Zones[i], "ddns-zones["+strconv.Itoa(i)+"]"
		checkValues(v, path, zoneKeys, z)
		v.zoneServers(path+".servers", z)
		if z.Zone == "" {
			v.problem(path+".zone", "missing: add a domain such as example.org, or a prefix such as 10.67.0.0/16")
			continue
		}
		if wrongZone(z.Zone) != "" {
			continue // checkValues has already reported it.
		}
		v.zoneFor(path, z)
		for _, name := range z.names() {
			if other, twice := first[name]; twice {
				v.problem(path+".zone", "%s is also in ddns-zones[%d]: remove one", name, other)
				break
			}
			first[name] = i
		}
	}
}

func (v *validator) zoneServers(path string, z *DNSZone) {
	switch n := len(z.Servers); {
	case n == 0:
		v.problem(path, "missing: list the addresses of the DNS servers that accept updates for the zone, the "+
			"primary first")
	case n > zoneServersMax:
		v.problem(path, "%d entries: at most %d", n, zoneServersMax)
	}
	for i, s := range z.Servers {
		at := path + "[" + strconv.Itoa(i) + "]"
		switch a := s.Addr.Addr(); {
		case !a.IsValid() || a.IsUnspecified() || a.IsMulticast() || a == broadcast || a.Zone() != "":
			v.problem(at, "%s is not a valid address for a server", a)
		case s.Addr.Port() == 0:
			v.problem(at, "port 0 is not valid: omit the port to use 53")
		case slices.ContainsFunc(z.Servers[:i], func(o ZoneServer) bool { return o.Addr == s.Addr }):
			v.problem(at, "%s is listed twice: remove one", formatZoneServer(s))
		case s.Name != "" && CheckHostname(s.Name) != nil:
			v.problem(at, "%v", CheckHostname(s.Name))
		}
	}
}

// uselessZones warns of zones into which nothing is written, and of subnets that have a forward zone but no
// zone for their PTR records.
func (v *validator) uselessZones(c *Config) {
	if len(c.Zones) == 0 {
		return
	}
	compiled := compile(c)
	for i := range c.Zones {
		z, path := &c.Zones[i], "ddns-zones["+strconv.Itoa(i)+"]"
		for j, s := range z.Servers {
			if s.Addr.Addr().IsLoopback() {
				v.problem(path+".servers["+strconv.Itoa(j)+"]", "%s is a different server on each node: use an "+
					"address that all nodes can reach, because the current leader sends the updates", s.Addr.Addr())
			}
		}
		_, err := netip.ParsePrefix(z.Zone)
		_, _, reverse := ParseReverseName(z.Zone)
		used := slices.ContainsFunc(compiled.NameDomains(), func(domain string) bool {
			in, ok := compiled.ZoneOf(domain)
			return ok && in.Name == z.Zone
		})
		if err != nil && !reverse && !z.For.IsValid() && !used {
			v.problem(path+".zone", "nothing is written into %s, because no subnet has its names there: add ddns: "+
				"{domain: %s} to the file or to subnets", z.Zone, z.Zone)
		}
	}
	for i := range c.Subnets {
		s, ok := compiled.Subnet(c.Subnets[i].Prefix)
		if !ok {
			continue
		}
		_, forward := compiled.ZoneOf(s.Effective.NameDomain)
		if _, _, reverse := compiled.ReverseZoneOf(s.Prefix.Addr()); forward && !reverse {
			v.problem("subnets["+strconv.Itoa(i)+"].prefix", "its addresses get no PTR records, because no entry "+
				"of ddns-zones covers them: add {zone: %s, servers: […]} there, or the larger zone that your servers "+
				"have", s.Prefix)
			return // Warn once, because the other subnets are probably in the same zone.
		}
	}
}

// zoneFor checks that the addresses of a reverse zone are known, from its name or from the key for.
func (v *validator) zoneFor(path string, z *DNSZone) {
	_, err := netip.ParsePrefix(z.Zone)
	_, _, known := ParseReverseName(z.Zone)
	reverse := strings.HasSuffix("."+z.Zone, "."+tree4) || strings.HasSuffix("."+z.Zone, "."+tree6)
	switch f := z.For; {
	case !f.IsValid() && reverse && !known && err != nil:
		v.problem(path+".for", "missing: the name %s does not imply a range of addresses; add their prefix, as "+
			"in {zone: 0/26.1.67.10.in-addr.arpa, for: 10.67.1.0/26}", z.Zone)
	case !f.IsValid():
	case err == nil || known:
		v.problem(path+".for", "%s already implies its addresses: remove this key", z.Zone)
	case !f.Addr().Is4() || f.Bits() < 24:
		v.problem(path+".for", "%s: must be an IPv4 prefix from /24 to /32 (RFC 2317)", f)
	case f != f.Masked():
		v.problem(path+".for", "%s has bits set outside its mask: write %s", f, f.Masked())
	case slices.ContainsFunc(v.config.Zones, func(o DNSZone) bool { return o.For == f && o.Zone != z.Zone }):
		v.problem(path+".for", "%s has two zones: remove one", f)
	}
}

// parseDNSZone reads the name of a zone, or a prefix.
func parseDNSZone(s string) (string, error) {
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.String(), nil
	}
	if a, err := netip.ParseAddr(s); err == nil {
		return "", fmt.Errorf("%s is a single address: use a prefix such as 10.67.0.0/16, or the name of a zone", a)
	}
	return strings.ToLower(strings.TrimSuffix(s, ".")), nil
}

// wrongZone returns why a zone name or prefix is invalid, or "".
func wrongZone(s string) string {
	if p, err := netip.ParsePrefix(s); err == nil {
		least, most := prefixBitsMin6, 128-labelBits(p)
		if p.Addr().Is4() {
			least, most = prefixBitsMin4, 32-labelBits(p)
		}
		switch {
		case p != p.Masked():
			return fmt.Sprintf("%s has bits set outside its mask: write %s", p, p.Masked())
		case p.Bits() > most && p.Addr().Is4():
			return fmt.Sprintf("%s is only part of a zone: use the zone that the DNS servers have, such as %s or, "+
				"with RFC 2317, {zone: 0/26.1.67.10.in-addr.arpa, for: %s}", p, netip.PrefixFrom(p.Addr(),
				most).Masked(), p)
		case p.Bits() < least || p.Bits() > most:
			return fmt.Sprintf("%s: must be a prefix from /%d to /%d", p, least, most)
		}
		return ""
	}
	// An RFC 2317 label contains a slash, which is not allowed in host names.
	if err := CheckHostname(strings.ReplaceAll(s, "/", "-")); err != nil {
		return fmt.Sprintf("%q is not a zone: use a domain such as example.org, or a prefix such as "+
			"10.67.0.0/16", s)
	}
	return ""
}

// parseZoneServer reads ADDRESS, ADDRESS:PORT or [IPV6]:PORT, optionally preceded by NAME=.
func parseZoneServer(s string) (ZoneServer, error) {
	name, at, named := strings.Cut(s, "=")
	if !named {
		name, at = "", s
	}
	name, at = strings.ToLower(strings.TrimSuffix(strings.TrimSpace(name), ".")), strings.TrimSpace(at)
	a, err := netip.ParseAddrPort(at)
	if alone, ok := netip.ParseAddr(strings.Trim(at, "[]")); ok == nil {
		a, err = netip.AddrPortFrom(alone, dnsPort), nil
	}
	if err != nil || named && name == "" {
		return ZoneServer{}, fmt.Errorf("%q is not a server: use an address such as 10.67.0.53, "+
			"10.67.0.53:5353, [2001:db8::53]:53 or ns1.example.org=10.67.0.53", s)
	}
	return ZoneServer{Name: name, Addr: a}, nil
}

func formatZoneServer(s ZoneServer) string {
	out := s.Addr.String()
	if s.Addr.Port() == dnsPort {
		out = s.Addr.Addr().String()
	}
	if s.Name != "" {
		out = s.Name + "=" + out
	}
	return out
}

// String formats s in the syntax of the file.
func (s ZoneServer) String() string { return formatZoneServer(s) }

var zoneTTLs = positive(spans, 1).within("at most "+FormatSeconds(zoneTTLMax), "%s: %s",
	func(d lease.Seconds) bool { return d <= zoneTTLMax })

var zoneKeys = []Entry[DNSZone]{
	{
		Key: Key{Name: "zone", Text: "The name of the zone, or a prefix for a reverse zone: 10.67.0.0/16 " +
			"means 67.10.in-addr.arpa. A prefix that does not end on a label boundary covers several " +
			"zones. Required."},
		field: plain(form[string]{
			kind: "domain or prefix", parse: parseDNSZone, wrong: wrongZone,
			format: func(s string) string { return s },
		}, func(z *DNSZone) *string { return &z.Zone }), names: true,
	},
	{
		Key: Key{Name: "for", Source: "RFC 2317 §4", Family: IPv4Only, Text: "The addresses whose reverse " +
			"names are in the zone, if the zone's name does not imply them."},
		field: plain(prefixes, func(z *DNSZone) *netip.Prefix { return &z.For }),
	},
	{
		Key: Key{Name: "servers", Source: "RFC 2136 §4", Text: "DNS servers that accept updates for the " +
			"zone: ADDRESS, ADDRESS:PORT or [IPv6]:PORT. For Active Directory, add the server's name, as " +
			"in `dc1.ad.example.org=10.67.0.10`. The first server that answers gets the updates. Required."},
		field: list(form[ZoneServer]{
			kind: "server", parse: parseZoneServer, format: formatZoneServer,
		}, func(z *DNSZone) *[]ZoneServer { return &z.Servers }),
	},
	{
		Key: Key{Name: "key", Source: "RFC 8945", Text: "The name of the key that signs updates, as shown by " +
			"`dhcpctl zone key list`. Add keys with `dhcpctl zone key add`. Without a key, updates are not signed."},
		field: plain(idents, func(z *DNSZone) *string { return &z.Key }),
	},
	{
		Key: Key{Name: "conflict", Default: string(ConflictNewest), Source: "RFC 4703 §5.3",
			Text: "Which existing names a client may take over. `newest`: names that any DHCP server has " +
				"written. `first`: only the client's own names. `overwrite`: names whose addresses " +
				"are in pools or reserved, even if they were entered manually. If `dhcid` is off, the values " +
				"`newest` and `first` replace only records that the cluster has written."},
		field: plain(oneOf(ConflictNewest, ConflictFirst, ConflictOverwrite),
			func(z *DNSZone) *Conflict { return &z.Conflict }),
	},
	{
		Key: Key{Name: "dhcid", Default: "on", Source: "RFC 4701", Text: "Write a DHCID record with each " +
			"name, so that DHCP servers know which client owns the name. Turn this off for DNS servers " +
			"that do not support this record type, such as Samba's."},
		field: pointer(flags, func(z *DNSZone) **bool { return &z.DHCID }),
	},
	{
		Key: Key{Name: "ttl", Source: "RFC 4702 §5", Text: "How long resolvers may cache a name. The " +
			"default is a third of the lease time, but at least 10m. For a name without a lease or with an " +
			"infinite lease, the default is 1h."},
		field: pointer(zoneTTLs, func(z *DNSZone) **lease.Seconds { return &z.TTL }),
	},
}
