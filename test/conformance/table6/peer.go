package table6

import (
	"embed"

	"port67/test/conformance"
)

//go:embed network/kea.json network/dhcpd.conf network/dnsmasq.conf
var theirConfigs embed.FS

// Peers returns the servers that Port67 is compared with.
func Peers() []conformance.Peer {
	return []conformance.Peer{
		{
			Name: "Kea", Package: "kea-dhcp6-server", Program: "kea-dhcp6", Configs: theirConfigs,
			Config: "kea.json", Args: conformance.KeaArgs,
		},
		{
			Name: "ISC dhcpd", Package: "isc-dhcp-server", Program: "dhcpd", Configs: theirConfigs,
			Config: "dhcpd.conf",
			Args:   func(config, dir string) []string { return conformance.DhcpdArgs("-6", config, dir) },
		},
		{
			Name: "dnsmasq", Package: "dnsmasq-base", Program: "dnsmasq", Configs: theirConfigs,
			Config: "dnsmasq.conf", Args: conformance.DnsmasqArgs,
		},
	}
}
