//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
)

func TestConfigDiff_FillsInTemplates(t *testing.T) {
	c, ctl := deviceCluster(t)
	ctl(0, "reservation", "add", "--address", "10.71.0.5", "--hardware", "02:67:00:00:00:21", "--name", "Leaf 1",
		"--label", "os=sonic")
	for _, n := range []uint8{0x21, 0x22} {
		c.Receive("n2", time.Now(), "10.71.0.1", admintest.Relayed(n, "10.71.0.1", "\x35\x01", "\x37\x43"))
	}
	file := filepath.Join(t.TempDir(), "dhcp.yaml")
	for more, want := range map[string]string{
		`options: {boot-file-name: {template: "http://example.org/{{name}}", classes: ["label:os=sonic"]}}`: `1 client gets .*boot file(?s:.*)00:21 .*http://example.org/Leaf%201`,
		"next-server: node": `2 clients get .*next server(?s:.*) gets node instead of none`,
	} {
		if err := os.WriteFile(file, []byte(deviceSite+more), 0o600); err != nil {
			t.Fatal(err)
		}
		wantMatch(t, more, ctl(0, "config", "diff", file), want)
	}
}

// With enable-tftp, dnsmasq names itself as the boot server, and so does each node.
func TestRehearse_NodesReplaceTheTFTPServerOfDnsmasq(t *testing.T) {
	_, ctl := deviceCluster(t)
	text, err := os.ReadFile("testdata/rehearse/dnsmasq.conf")
	file := filepath.Join(t.TempDir(), "dnsmasq.conf")
	if err != nil || os.WriteFile(file, append(text, "enable-tftp\n"...), 0o600) != nil {
		t.Fatal(err)
	}
	got := ctl(0, "rehearse", "--from", file, "--leases", "testdata/rehearse/dnsmasq.leases", "--capture",
		"testdata/rehearse/dnsmasq.pcap.gz")
	if first, _, _ := strings.Cut(got, "\n"); !strings.HasPrefix(first, "10 clients") || strings.Contains(first, "next server") {
		t.Errorf("want no client with another next server:\n%s", got)
	}
}

// No output shows the address under which a template stores the node.
func TestConfigDiff_NodeAsAddress(t *testing.T) {
	c, ctl := deviceCluster(t)
	ctl(0, "reservation", "add", "--address", "10.71.0.5", "--hardware", "02:67:00:00:00:21")
	c.Receive("n2", time.Now(), "10.71.0.1", admintest.Relayed(0x22, "10.71.0.1", "\x35\x01", "\x37\x96"))
	file := filepath.Join(t.TempDir(), "dhcp.yaml")
	if err := os.WriteFile(file, []byte(deviceSite+`options: {150: {template: ["{{node}}", 10.0.0.9]}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	got := ctl(0, "config", "diff", file) + ctl(0, "config", "apply", file, "--yes") + ctl(0, "config", "show") +
		ctl(0, "subnet", "show", "office") + ctl(0, "explain", "--hardware", "02:67:00:00:00:22")
	if wantMatch(t, "output", got, `(?s)\{\{node\}\}.*150 .*10.67.0.2, 10.0.0.9`); strings.Contains(got, "0.110.111.100") {
		t.Errorf("got\n%s\nwant {{node}} or the node's address", got)
	}
}
