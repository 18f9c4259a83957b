package dnsmasq

import (
	"net/netip"
	"slices"
	"strings"

	"port67/storage/config"
	"port67/storage/option/opt6"
)

// hostsLine is the key for the lines of a file in the format of /etc/hosts.
const hostsLine = "hosts"

// resolve returns the IPv4 address of a name in dnsmasq's host records and hosts files, if it has one.
func (t *translator) resolve(name string) netip.Addr {
	if t.names == nil {
		t.readNames()
	}
	return t.names[strings.ToLower(name)]
}

// readNames reads the host records and hosts files. /etc/hosts is read only on the dnsmasq host.
func (t *translator) readNames() {
	t.names = make(map[string]netip.Addr)
	if t.port == "0" {
		return
	}
	system := len(t.from.Addrs) > 0
	for _, l := range slices.Clone(t.lines) {
		switch l.key {
		case "no-hosts":
			system = false
		case "addn-hosts", "hostsdir":
			_ = t.fileOrFolder(&l, bare(l.value), hostsLine, 0) // A quote ends the file, and is in no name.
		}
	}
	if system {
		if src, err := t.from.Open("/etc/hosts"); err == nil {
			_ = t.read("/etc/hosts", src, hostsLine, 0)
		}
	}
	for _, l := range t.lines {
		switch l.key {
		case hostsLine:
			t.addNames(strings.Fields(bare(l.value)))
		case "host-record":
			t.addNames(words(bare(l.value)))
		}
	}
}

// addNames gives the names in a list the IPv4 address in that list.
func (t *translator) addNames(list []string) {
	for _, w := range list {
		a, err := netip.ParseAddr(w)
		if err != nil || !a.Is4() {
			continue
		}
		for _, name := range list {
			if name = strings.ToLower(strings.TrimSuffix(name, ".")); !t.names[name].IsValid() {
				t.names[name] = a
			}
		}
	}
}

// sendNames6 makes c send DHCPv6 clients their reserved names unasked, as dnsmasq does. A host that has only
// an IPv4 address gets no name from dnsmasq over DHCPv6.
func (t *translator) sendNames6(c *config.Config) {
	named := func(h *host) bool { return h.name != "" && (len(h.addresses6) > 0 || h.roams()) }
	if c.HasIPv6() && slices.ContainsFunc(t.hosts, named) {
		c.AlwaysSend6 = append(c.AlwaysSend6, opt6.FQDN)
		slices.Sort(c.AlwaysSend6)
	}
}

// fullName6 returns name with the domain that dnsmasq appends for the IPv6 address a. The last domain line
// for some addresses takes precedence over the last line for all.
func (t *translator) fullName6(name string, a netip.Addr) string {
	domain := t.domain
	for _, l := range t.domains {
		if list := words(l.value); covers6(list[1:], a) {
			domain = bare(list[0])
		}
	}
	full := name + "." + strings.Trim(domain, ".")
	if config.CheckHostname(full) != nil { // There is no domain, or none that a host name can have.
		return name
	}
	return full
}

// covers6 reports whether a is among the addresses of a domain line: a prefix, an address, or a range.
func covers6(list []string, a netip.Addr) bool {
	if p, err := netip.ParsePrefix(list[0]); err == nil {
		return p.Contains(a)
	}
	first, ok := address6(list[0])
	last, isRange := address6(list[len(list)-1])
	if !isRange {
		last = first
	}
	return ok && !a.Less(first) && !last.Less(a)
}
