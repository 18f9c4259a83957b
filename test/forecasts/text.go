package forecasts

import (
	"fmt"
	"net/netip"
	"strings"

	"port67/internal/humanize"
)

// hostsIn returns the reservations of a subnet.
func (s *site) hostsIn(n *subnet) (all []host) {
	for _, h := range s.hosts {
		if int(h.addr.As4()[2]) == n.n {
			all = append(all, h)
		}
	}
	return all
}

// yaml returns the site as our configuration. The class edge sets a value only after an edit, because
// dhcpd's file does not have the class.
func (s *site) yaml() string {
	var b, shared strings.Builder
	edge := ""
	if s.edgeDNS != 70 {
		edge = fmt.Sprintf(", options: {domain-name-servers: [10.9.9.%d]}", s.edgeDNS)
	}
	fmt.Fprintf(&b, `next-server: 10.67.0.9
classes:
  - {name: cameras, test: 'pkt.raw("vendor-class-identifier") == b"%s"'}
  - {name: netboot, test: 'pkt.raw("vendor-class-identifier") == b"PXEClient"', boot-file-name: %s}
  - {name: rack, test: 'relay.circuit_id == b"rack"', options: {ntp-servers: [10.9.9.%d]}}
  - {name: edge, test: 'pkt.giaddr == "10.70.1.254"'%s}
deny: [%s]
subnets:
`, s.vendor, s.bootFile, s.rackDNS, edge, s.denied)
	for _, l := range s.links {
		settings := fmt.Sprintf("identity: {match: %s, firmware-handover: %v}, "+
			"lease: {default: %dh, max: %[3]dh}, options: {domain-name-servers: [10.9.9.%d]}",
			l.match, s.handover, l.hours, l.dns)
		prefix := func(n *subnet) string { return n.addr(0).String() + "/24" }
		if len(l.subnets) > 1 {
			fmt.Fprintf(&shared, "  - {name: link-%d, subnets: [%s], %s}\n", l.subnets[0].n,
				humanize.Commas(l.subnets, prefix), settings)
			settings = ""
		}
		for _, n := range l.subnets {
			fmt.Fprintf(&b, "  - {prefix: %s, relays: [%s], pools: [%s], reservations: [%s], %s}\n", prefix(n),
				humanize.Commas(n.relays, netip.Addr.String), humanize.Commas(n.pools, func(p pool) string {
					return fmt.Sprintf("{range: %v-%v, classes: [%s]}", n.addr(p.first), n.addr(p.last), p.guard)
				}), humanize.Commas(s.hostsIn(n), func(h host) string {
					return fmt.Sprintf("{hardware: '%s', address: %v}", h.device.name(), h.addr)
				}), settings)
		}
	}
	if shared.Len() > 0 {
		b.WriteString("shared-networks:\n" + shared.String())
	}
	return b.String()
}

// dhcpd returns the site as the configuration of ISC dhcpd, and the hosts file with the names in it.
func (s *site) dhcpd() (conf, names string) {
	var b strings.Builder
	fmt.Fprintf(&b, `authoritative;
ping-check false;
dhcp-cache-threshold 0;
dont-use-fsync true;
stash-agent-options true;
log-facility local7;
class "cameras" { match if option vendor-class-identifier = "%s"; }
class "netboot" { match if option vendor-class-identifier = "PXEClient"; filename "%s"; }
next-server 10.67.0.9;
class "rack" { match if option agent.circuit-id = "rack"; option ntp-servers 10.9.9.%d; }
subnet 10.67.0.0 netmask 255.255.0.0 { }
`, s.vendor, s.bootFile, s.rackDNS)
	for i, l := range s.links {
		fmt.Fprintf(&b, "shared-network link-%d {\ndefault-lease-time %d; max-lease-time %[2]d;\n"+
			"option domain-name-servers 10.9.9.%d;\nignore-client-uids %v;\n",
			i, l.hours*3600, l.dns, l.match == "mac")
		for _, n := range l.subnets {
			fmt.Fprintf(&b, "subnet %v netmask 255.255.255.0 {\n", n.addr(0))
			for _, p := range n.pools {
				guard := ""
				if class, not := strings.CutPrefix(p.guard, "not-"); not {
					guard = fmt.Sprintf("deny members of %q;", class)
				} else if class != "" {
					guard = fmt.Sprintf("allow members of %q;", class)
				}
				fmt.Fprintf(&b, "pool { %s range %v %v; }\n", guard, n.addr(p.first), n.addr(p.last))
			}
			b.WriteString("}\n")
		}
		b.WriteString("}\n")
	}
	for _, h := range s.hosts {
		fixed := h.addr.String()
		if h.byName {
			fixed = fmt.Sprintf("host-%d.example.org", h.device.n)
			names += fmt.Sprintln(h.addr, fixed)
		}
		fmt.Fprintf(&b, "host host-%d {\nhardware ethernet %s;\nfixed-address %s;\n}\n", h.device.n,
			h.device.name(), fixed)
	}
	return b.String(), names
}
