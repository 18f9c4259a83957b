//go:build linux

package main

import (
	"fmt"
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

// A rehearsal says who delivers the boot files, and ends with 4 if machines would not get their files.
func TestRehearse_BootFiles(t *testing.T) {
	_, ctl := deviceCluster(t)
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) string {
		name = filepath.Join(dir, name)
		if os.MkdirAll(filepath.Dir(name), 0o755) != nil || os.WriteFile(name, []byte(text), mode) != nil ||
			os.Chmod(name, mode) != nil {
			t.Fatal("cannot write", name)
		}
		return name
	}
	public, private := filepath.Dir(write("public/a.0", "", 0o644)), filepath.Dir(write("private/a.0", "", 0o640))
	const dnsmasq = "port=0\nlisten-address=10.67.0.8\ndhcp-range=10.67.0.100,10.67.0.199,255.255.255.0\n" +
		"dhcp-boot=a.0\nenable-tftp\ntftp-root="
	const subnet = "subnet 10.67.0.0 netmask 255.255.255.0 { range 10.67.0.100 10.67.0.199; %s }\n"
	for _, c := range []struct {
		from, edit string
		code       int
		want       string
	}{
		{dnsmasq + public, "", 0, `set boot.folder on each node, and check the files with dhcpctl doctor`},
		{dnsmasq + private, "", 4, `the nodes refuse 1 path .*private/a.0`},
		{dnsmasq + public + "\ntftp-port-range=4000,4100", "", 4, `a firewall may block`},
		{dnsmasq + private + "\ntftp-unique-root", "", 0, `dnsmasq remains the boot server: keep its TFTP`},
		{dnsmasq + public + "\ntftp-unique-root", "next-server: node", 4, `tftp-unique-root was not imported`},
		{fmt.Sprintf(subnet, `filename "a.0";`), "", 0, `no boot server is named`},
		{fmt.Sprintf(subnet, `filename "a.0";`) + "next-server 10.67.0.9;", "", 0, `settings too.\n$`},
		{fmt.Sprintf(subnet, `filename "http://example.org/a";`), "", 0, `settings too.\n$`},
	} {
		args := []string{"rehearse", "--from", write("old.conf", c.from, 0o644)}
		if c.edit != "" {
			args = append(args, "--config", write("dhcp.yaml", c.edit+"\nsubnets: [{prefix: 10.67.0.0/24}]", 0o644))
		}
		wantMatch(t, c.from, ctl(c.code, args...), c.want)
	}
}
