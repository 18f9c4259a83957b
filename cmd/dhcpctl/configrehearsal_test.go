//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/cmd/dhcpctl/invocation"
	"port67/server/admin/admintest"
)

func TestConfigDiff_ShowsTheClientsThatWouldNotice(t *testing.T) {
	c, ctl := deviceCluster(t)
	c.Receive("n1", time.Now(), "10.70.0.1", admintest.Relayed(0x21, "10.70.0.1", "\x35\x01"))
	c.Receive("n2", time.Now(), "10.71.0.1", admintest.Relayed(0x23, "10.71.0.1", "\x35\x01", "\x0crobot", "\x3ctoy"))
	c.Receive("n2", time.Now(), "10.99.0.1", admintest.Relayed(0x24, "10.99.0.1", "\x35\x01"))
	c.ForgetClients("n3")
	file := filepath.Join(t.TempDir(), "dhcp.yaml")
	if err := os.WriteFile(file, []byte(strings.Replace(deviceSite, "deny: [toys]", "", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	const want = `
\d clients: 1 keeps its address and settings, 1 gets an address for the first time(?:, \d could not be checked)?\.
1 client gets no address under either configuration\.
(?:.* not checked: .*\n)?Node n3 has history.clients: off in its node file, so its messages are missing\.

1 client gets an address for the first time \(class toys\)
  example: 02:67:00:00:00:23 \(robot\) gets 10\.71\.0\.\d+ instead of none
  cause:   The configuration admits the client`
	wantMatch(t, "diff", ctl(0, "config", "diff", file), want)
	wantMatch(t, "exit code", ctl(invocation.ExitDifferences, "config", "diff", file, "--exit-code"), want)
	wantMatch(t, "JSON", ctl(0, "config", "diff", file, "-o", "json"), `"affected_count": 1,`)
	wantMatch(t, "dry run", ctl(0, "config", "apply", file, "--dry-run"), want)
	wantMatch(t, "a change that harms nobody", ctl(0, "config", "apply", file), want)
	wantMatch(t, "no change", ctl(0, "config", "diff", file, "--exit-code"), "no changes")
}

func TestConfigApply_AsksIfUncheckedClientsMayBeDenied(t *testing.T) {
	_, ctl := deviceCluster(t)
	file := filepath.Join(t.TempDir(), "dhcp.yaml")
	if err := os.WriteFile(file, []byte(strings.Replace(deviceSite, "deny: [toys]", "deny: [toys, pxe]", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	wantMatch(t, "a script", ctl(invocation.ExitUsage, "config", "apply", file), `(?s)may lose \d+ address.*add --yes`)
	ctl(0, "config", "apply", file, "--yes")
}

func TestConfigApply_AsksIfTheFileReservesARouter(t *testing.T) {
	_, ctl := deviceCluster(t)
	file := filepath.Join(t.TempDir(), "dhcp.yaml")
	write := func(address, name string) {
		text := "subnets: [{prefix: 10.5.0.0/24, options: {routers: [10.5.0.2]}, reservations: [{client-id: text:a, " +
			"address: " + address + ", hostname: " + name + "}]}]"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("10.5.0.22", "gate")
	ctl(0, "config", "apply", file, "--yes")
	write("10.5.0.2", "gate")
	wantMatch(t, "a script", ctl(invocation.ExitUsage, "config", "apply", file), `(?s)10.5.0.2 is a router.*add --yes`)
	ctl(0, "config", "apply", file, "--yes")
	write("10.5.0.2", "door")
	ctl(0, "config", "apply", file)
}
