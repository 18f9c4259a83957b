package explain

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// nameInDNS describes the DNS name that client c gets with address a, or why it gets none. keys are the keys
// of the client's leases. The result is empty for a client without an address.
func nameInDNS(v storage.View, c storage.Client, a netip.Addr, boots bool, keys ...lease.Key) string {
	conf := v.Config()
	sub, ok := conf.SubnetOf(a)
	if !ok {
		return ""
	}
	if name := names.Expect(v, c, keys...).Booting(boots).At(conf, a); name != "" {
		return name + " in the DNS"
	}
	if c.Hostname == "" {
		c.Hostname = knownName(v, keys)
	}
	return "none in the DNS: " + whyNameless(v, sub, &c, a)
}

// knownName returns the most recent host name in the client's leases, for a client that does not send one.
func knownName(v storage.View, keys []lease.Key) string {
	var last lease.Lease
	for _, k := range keys {
		for _, l := range v.Held(k) {
			if l.Hostname != "" && l.Last >= last.Last {
				last = l
			}
		}
	}
	return last.Hostname
}

// whyNameless explains why a client with address a in subnet sub gets no DNS name, and what to do.
func whyNameless(v storage.View, sub *config.CompiledSubnet, c *storage.Client, a netip.Addr) string {
	conf, domain, label := v.Config(), sub.Effective.NameDomain, config.FirstLabel(c.Hostname)
	name := label + "." + domain
	switch {
	case domain == "":
		return fmt.Sprintf("subnet %s has no domain for its clients; to give them names, set ddns: {domain: …}",
			sub.Prefix)
	case c.Unnamed:
		return "the client asks not to be registered; to give it a name, reserve its address with a hostname"
	case conf.OwnName(label) == "" && sub.Effective.NamePrefix != "":
		return "its generated name is reserved, or a DNS server refuses it; see dhcpctl name list --troubled"
	case label == "":
		return "the client sends no host name; reserve its address with a hostname, or set ddns.generate"
	}
	if reserved := conf.ReservedName(name); len(reserved) > 0 {
		return fmt.Sprintf("%s is reserved for %s", name, reserved[0].Address)
	}
	if conf.NameOf(a, c.Hostname) == "" {
		return fmt.Sprintf("clients may not choose the name %s; to give it to this client, reserve its address "+
			"with that hostname", label)
	}
	if slices.ContainsFunc(v.Nodes(), func(n storage.Node) bool {
		return !n.Removed && config.FirstLabel(n.Name) == label
	}) {
		return name + " is the name of a node"
	}
	others := slices.DeleteFunc(names.Addresses(v, label, domain), func(o netip.Addr) bool { return o == a })
	if len(others) > 0 {
		return fmt.Sprintf("%s points to %s, whose client claimed the name later", name, others[0])
	}
	return "a DNS server refuses " + name + "; see dhcpctl name list --troubled"
}
