package dnsmasq_test

import (
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/storage/configfile"
)

// The nodes replace the TFTP server only if they deliver the same files, and the report says what is left to do.
func TestImport_TFTP(t *testing.T) {
	const site = "listen-address=10.67.0.8\ndhcp-range=10.67.0.100,10.67.0.199,255.255.255.0\n"
	const on, old = "dhcp-boot=a.0\nenable-tftp\ntftp-root=/srv/tftp\n", "10.67.0.8"
	for _, c := range []struct {
		lines, server, says string
		concern             importer.Concern
	}{
		{on, "node", "copy /srv/tftp to the same path on each node, set boot.folder", importer.ForBootFiles},
		{on + "tftp-lowercase", "node", "tftp-lowercase: imported", importer.ForBootFiles},
		{on + "tftp-mtu=1400", "node", "tftp-mtu: changed", importer.ForBootFiles},
		{on + "tftp-no-blocksize", "node", "to 512", importer.ForBootFiles},
		{on + "tftp-single-port", "node", "tftp-single-port: changed", importer.ForBootFiles},
		{on + "tftp-port-range=4000,4100", "node", "tftp-port-range: not imported", importer.ForBootFiles},
		{on + "tftp-novelty", "node", "does not know this setting", importer.ForClients},
		{on + "pxe-service=x86PC,Install,b", "node", "pxe-service: not imported", importer.ForClients},
		{on + "dhcp-option=150,0.0.0.0", "node", "still names the dnsmasq host", importer.ForBootFiles},
		{on + "dhcp-option=66,10.67.0.8", "node", "still names the dnsmasq host", importer.ForBootFiles},
		{on + "dhcp-option=67,tftp://10.67.0.8/b", "node", "still names the dnsmasq host", importer.ForBootFiles},
		{"enable-tftp\ndhcp-boot=a.0,,10.67.0.8", "node", "with their full paths", importer.ForBootFiles},
		{"enable-tftp\ndhcp-boot=a.0,,10.67.0.9", "10.67.0.9", "dhcp-boot: imported", importer.ForClients},
		{on + "tftp-unique-root=mac", old, "no folder for each machine, so dnsmasq remains", importer.ForBootFiles},
		{on + "tftp-unique-root=mac\ndhcp-range=10.68.0.9,10.68.0.99,255.255.255.0", old, "behind a router", 0},
		{on + "dhcp-option=17,/srv/root", old, "the nodes have no NFS", importer.ForBootFiles},
		{on + "dhcp-option=17,10.67.0.9:/srv/root", "node", "for NFS or HTTP", importer.ForBootFiles},
		{on + "tftp-secure", old, "not by owner, so dnsmasq remains", importer.ForBootFiles},
		{on + "tftp-root=/srv/lab,eth1", old, "no folder for each interface", importer.ForBootFiles},
		{"dhcp-boot=a.0\nenable-tftp=eth1", old, "do not restrict TFTP", importer.ForBootFiles},
		{"dhcp-boot=a.0\ntftp-root=/srv/tftp", old, "keep its TFTP service running", importer.ForBootFiles},
	} {
		in, err := dnsmasq.Import("conf", []byte(site+c.lines), dnsmasq.Sources{})
		if err != nil {
			t.Fatal(err)
		}
		text, _ := configfile.Encode(in.Config)
		said := false
		for _, e := range in.Report.Entries {
			said = said || e.Concern == c.concern && strings.Contains(e.String(), c.says)
		}
		if !said || !strings.Contains(string(text), "next-server: "+c.server) {
			t.Errorf("%q: want next-server %s and %q, got\n%s%s", c.lines, c.server, c.says, text,
				in.Report.Text(importer.Imported, importer.Changed, importer.Omitted))
		}
	}
}
