package main

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"port67/cluster"
	"port67/cmd/port67d/node"
)

// certificateKeys returns the node file keys for the certificates of the admin port.
func certificateKeys(path func(func(*node.Settings) *string) func(*node.Settings, rawValue) error,
) []settingKey {
	return []settingKey{
		{path: "admin.tls-certificate", text: "PEM file with your site's certificate for the console and the " +
			"API, followed by its intermediate certificates", value: absolutePath,
			example: "/etc/port67/site.crt", unset: "only the node's certificate",
			take: path(func(s *node.Settings) *string { return &s.SiteCertificate })},
		{path: "admin.tls-key", text: "PEM file with the private key of admin.tls-certificate",
			value: absolutePath, example: "/etc/port67/site.key", unset: "none",
			take: path(func(s *node.Settings) *string { return &s.SiteKey })},
		{path: "admin.names", text: "further DNS names of this node, for its certificate from the cluster; " +
			"login links use the first name", value: "DNS names", example: "dhcp.example.org", unset: "none",
			list: true, take: takeAdminNames},
	}
}

func takeAdminNames(s *node.Settings, word rawValue) error {
	for _, v := range word.values {
		bad := func(label string) bool { return !cluster.ValidName(label) }
		if len(v) > 253 || net.ParseIP(v) != nil || slices.ContainsFunc(strings.Split(v, "."), bad) {
			return fmt.Errorf("%q: not a DNS name, as in dhcp.example.org", v)
		}
	}
	s.AdminNames = word.values
	return nil
}
