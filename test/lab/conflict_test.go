//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

const conflictConfig = `probe: {icmp: on}
decline: {quarantine: 1h}
subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.10-10.67.1.13]
  - prefix: 10.68.0.0/24
    pools: [10.68.0.100-10.68.0.109]
`

// V4-108: probing detects devices that use pool addresses without a lease, before these addresses are
// offered. The client gets another address, and the addresses in use are taken out of service. An operator
// returns an address to service when its device is gone.
func TestConflict_V4_108_Squatters(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{
		Config: strings.ReplaceAll(conflictConfig, ": on", ": off"), Relay: true, LogLevel: "debug",
		Log: t.Output(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	for i, a := range []string{"10.67.1.10", "10.67.1.12"} {
		if _, err := l.AddHost(ctx, fmt.Sprint("squat", i), LAN, a+"/16"); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(l.Dir(), "probe.yaml")
	if err := os.WriteFile(file, []byte(conflictConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := l.Ctl(ctx, 1, "config", "apply", "--yes", file); err != nil {
		t.Fatalf("%s: %v", out, err)
	}
	host, err := l.AddHost(ctx, "", LAN, "")
	if err != nil {
		t.Fatal(err)
	}
	c := startClient(t, l, host, Udhcpc, 600)
	defer c.End()
	bound, err := c.Await(ctx, "bound", 30*time.Second)
	if err != nil {
		t.Fatalf("%v\n%s", err, l.Node(1).Log())
	}
	if a, _, _ := strings.Cut(bound.Address, "/"); a != "10.67.1.11" && a != "10.67.1.13" {
		t.Errorf("the client got %s, which another device uses", a)
	}
	var listed string
	if err := Poll(ctx, "both addresses out of service", 20*time.Second, func(ctx context.Context) error {
		if listed, err = l.Ctl(ctx, 1, "lease", "list", "--status", "declined"); err != nil {
			return err
		}
		if !strings.Contains(listed, "10.67.1.10 ") || !strings.Contains(listed, "10.67.1.12 ") {
			return errors.New(listed)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	t.Logf("out of service:\n%s", listed)
	if n := strings.Count(listed, "\n"); n != 3 {
		t.Errorf("%d lines, want a head and two addresses", n)
	}
	followWarning(t, l)
	// Replies from the nodes and the relay agent must not be attributed to a foreign server.
	far, err := l.AddHost(ctx, "", Far, "")
	if err != nil {
		t.Fatal(err)
	}
	behind := startClient(t, l, far, Dhclient, 600)
	defer behind.End()
	if _, err := behind.Await(ctx, "bound", 30*time.Second); err != nil {
		t.Fatal(err)
	}
	for i := range l.Nodes() {
		out, err := l.Ctl(ctx, i+1, "node", "foreign-servers")
		if err != nil || strings.Count(out, "\n") > 1 {
			t.Errorf("n%d takes one of the cluster for another server (%v):\n%s", i+1, err, out)
		}
	}
}

// A second DHCP server on the link is detected from its replies to clients, and is listed and counted.
func TestConflict_ForeignServer(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{Config: conflictConfig, LogLevel: "debug", Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	other, err := l.AddHost(ctx, "other", LAN, "10.67.0.250/16")
	if err != nil {
		t.Fatal(err)
	}
	dnsmasq, err := other.StartBackground("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0",
		"--user=root", "--leasefile-ro", "--pid-file=", "--dhcp-broadcast", "--no-ping",
		"--dhcp-range=10.67.200.10,10.67.200.20,1h")
	if err != nil {
		t.Fatal(err)
	}
	defer dnsmasq.Kill()
	for range 3 { // Fewer replies count as stray.
		host, err := l.AddHost(ctx, "", LAN, "")
		if err != nil {
			t.Fatal(err)
		}
		c := startClient(t, l, host, Udhcpc, 600)
		defer c.End()
	}
	var listed string
	if err := Poll(ctx, "the other server listed", 30*time.Second, func(ctx context.Context) error {
		if listed, err = l.Ctl(ctx, 1, "node", "foreign-servers", "-o", "wide"); err != nil {
			return err
		}
		if strings.Count(listed, "\n10.67.0.250 ") != 3 || !strings.Contains(listed, "heard") { // one row per node
			return errors.New(listed)
		}
		return nil
	}); err != nil {
		t.Fatalf("%v\n%s", err, dnsmasq.Output())
	}
	t.Logf("noticed:\n%s", listed)
	if strings.Count(listed, "\n") != 1+strings.Count(listed, "\n10.67.0.250 ") {
		t.Errorf("more than the other server is listed")
	}
	if log := l.Node(1).Log(); !strings.Contains(log, "foreign DHCP server detected") {
		t.Error("the log does not tell of it")
	}
	text, err := l.Node(1).Metrics(ctx)
	if err != nil || !strings.Contains(text, `port67_foreign_servers{evidence="heard"`) {
		t.Errorf("the metrics do not count it (%v)", err)
	}
}

// followWarning runs the command that a node's log recommends for returning an address to service.
func followWarning(t *testing.T, l *Lab) {
	t.Helper()
	var logs string
	for _, n := range l.Nodes() {
		logs += n.Log()
	}
	// The log limits these warnings, so it may name only one of the declined addresses.
	m := regexp.MustCompile(`address in use: out of service.* then run dhcpctl ([^"]* ([\d.]+))"`).FindStringSubmatch(logs)
	if m == nil {
		t.Fatalf("no log has a warning with a remedy:\n%s", logs)
	}
	if out, err := l.Ctl(t.Context(), 1, strings.Fields(m[1])...); err != nil {
		t.Errorf("%s: %q, %v", m[1], out, err)
	}
	out, err := l.Ctl(t.Context(), 1, "lease", "list", "--status", "declined")
	if err != nil || strings.Contains(out, m[2]+" ") {
		t.Errorf("%s is still out of service (%v):\n%s", m[2], err, out)
	}
}
