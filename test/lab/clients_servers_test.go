//go:build lab

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"
)

// ipconfig is the client of an initramfs, from the Debian package klibc-utils. It exits once it is bound.
const ipconfig ClientKind = "ipconfig"

// networkdScript4 runs systemd-networkd for IPv4, like Client6 does for IPv6.
const networkdScript4 = `mkdir -p /run/systemd/network /run/systemd/netif
chown systemd-network /run/systemd/netif
printf '[Match]\nName=eth0\n[Network]\nDHCP=ipv4\n' >/run/systemd/network/eth0.network
md5sum </sys/class/net/eth0/address | cut -c1-32 >/etc/machine-id
mount -o remount,ro,bind /sys
exec /lib/systemd/systemd-networkd`

// startOnServer starts a client on a new host. The client reports no events, so a test watches eth0.
func startOnServer(t *testing.T, l *Lab, kind ClientKind, link Link) *Client {
	t.Helper()
	c, err := l.newClient(addHost(t, l, "", link, ""), kind)
	if err != nil {
		t.Fatal(err)
	}
	switch kind {
	case networkManager:
		c.proc, err = c.startConfined(networkManagerCommand("auto", "ignore")...)
	case Networkd:
		c.proc, err = c.startConfined("sh", "-ec", networkdScript4)
	case ipconfig:
		c.proc, err = c.startConfined("/usr/lib/klibc/bin/ipconfig", "-t", "40", "-c", "dhcp", "-d", "eth0")
	default:
		_, err = c.start(0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.End)
	return c
}

// awaitAddress waits until eth0 has a single IPv4 address, which is in want, and returns that address.
func (c *Client) awaitAddress(t *testing.T, want netip.Prefix) (got netip.Addr) {
	t.Helper()
	what := fmt.Sprintf("%s on %s has an address of %v", c.Kind, c.Name, want)
	if err := Poll(t.Context(), what, 40*time.Second, func(ctx context.Context) error {
		out, err := run(ctx, "ip", "-n", c.Space, "-4", "-br", "addr", "show", "dev", "eth0")
		if err != nil {
			return err
		}
		_, rest, _ := strings.Cut(out, " UP ")
		text, _, _ := strings.Cut(strings.TrimSpace(rest), "/")
		got, _ = netip.ParseAddr(text)
		if !want.Contains(got) || strings.Count(out, "/") != 1 {
			return fmt.Errorf("it has %s", out)
		}
		return nil
	}); err != nil {
		t.Fatalf("%v\n%s", err, c.Output())
	}
	return got
}

// reserveFor reserves an address for eth0 of h.
func reserveFor(t *testing.T, l *Lab, h *Host, args ...string) {
	t.Helper()
	hardware, err := h.Exec(t.Context(), "cat", "/sys/class/net/eth0/address")
	if err != nil {
		t.Fatal(err)
	}
	args = append([]string{"reservation", "add", "--hardware", strings.TrimSpace(hardware)}, args...)
	if out, err := l.Ctl(t.Context(), 1, args...); err != nil {
		t.Fatal(err, out)
	}
}

// earlyRenewals makes clients renew soon, but rebind only long after a test has ended.
const earlyRenewals = "t1: 8s\n" + DefaultConfig

// TestClients_Servers is TestClients for clients that make ci does not install. Neither client releases its
// lease, and only NetworkManager renews it.
func TestClients_Servers(t *testing.T) {
	ctx := t.Context()
	l := newLab(t, Options{Relay: true, Config: earlyRenewals, Log: t.Output()})
	defer closeLab(t, l)
	for link, prefix := range map[Link]string{LAN: "10.67.0.0/16", Far: "10.68.0.0/24"} {
		capture, err := l.CaptureLink(ctx, link)
		if err != nil {
			t.Fatal(err)
		}
		initramfs := startOnServer(t, l, ipconfig, link)
		system := startOnServer(t, l, networkManager, link)
		for _, c := range []*Client{initramfs, system} {
			wantStatus(ctx, t, l, c.awaitAddress(t, netip.MustParsePrefix(prefix)).String(), "LEASE_STATUS_BOUND")
		}
		if err := Poll(ctx, "the settings and a renewal", 40*time.Second, func(context.Context) error {
			settings, _ := os.ReadFile(initramfs.file("run/net-eth0.conf")) // A missing file has no settings.
			if !strings.Contains(string(settings), "IPV4DNS0='10.67.0.53'") {
				return fmt.Errorf("ipconfig stored\n%s", settings)
			}
			if out := system.Output(); strings.Count(out, "received ACK") < 2 {
				return fmt.Errorf("NetworkManager wrote\n%s", out)
			}
			return nil
		}); err != nil {
			t.Error(err)
		}
		if err := capture.Stop(); err != nil {
			t.Fatal(err)
		}
		checkForm(t, capture)
	}
}

// A client that listens only on its own address while it renews receives its NAK, and moves to its new
// reservation (V4-026, V4-158).
func TestClients_MoveAtRenewal(t *testing.T) {
	l := newLab(t, Options{Config: earlyRenewals, Log: t.Output()})
	defer closeLab(t, l)
	t.Run("clients", func(t *testing.T) {
		for i, kind := range []ClientKind{networkManager, Networkd, Dhcpcd} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				c := startOnServer(t, l, kind, LAN)
				c.awaitAddress(t, netip.MustParsePrefix("10.67.0.0/16"))
				reserved := fmt.Sprintf("10.67.0.%d", 100+i)
				reserveFor(t, l, c.Host, "--address", reserved)
				c.awaitAddress(t, netip.MustParsePrefix(reserved+"/32"))
			})
		}
	})
}

// With always-send6, a machine that sends no name learns the name of its reservation.
func TestClients6_ReservedName(t *testing.T) {
	const config = "always-send6: [client-fqdn]\n" + clients6Config
	l := newLab(t, Options{IPv6: true, Config: config, Log: t.Output()})
	defer closeLab(t, l)
	for i, kind := range []ClientKind{networkManager, Dhcpcd} {
		host, err := l.AddRouter(t.Context(), "", LAN)
		if err != nil {
			t.Fatal(err)
		}
		name := fmt.Sprintf("worker-%d.example.org", i)
		reserveFor(t, l, host, "--address", fmt.Sprintf("2001:db8:67::2%d", i), "--hostname", name)
		c, err := l.StartClient6(host, kind, Address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.End)
		if err := Poll(t.Context(), "the name of "+string(kind), 40*time.Second, func(ctx context.Context) error {
			if got := c.learntName(ctx); got != name {
				return fmt.Errorf("got %q, want %q", got, name)
			}
			return nil
		}); err != nil {
			t.Errorf("%v\n%s", err, c.Output())
		}
	}
}

// learntName returns the host name that NetworkManager has set, or that dhcpcd has passed to its script.
func (c *Client6) learntName(ctx context.Context) string {
	if c.Kind == networkManager {
		name, _ := run(ctx, "nsenter", "--uts", "--target", fmt.Sprint(c.proc.cmd.Process.Pid), "hostname")
		return strings.TrimSpace(name)
	}
	told, _ := os.ReadFile(c.file("dns")) // A missing file has no name.
	_, rest, _ := strings.Cut(string(told), "NAME=")
	name, _, _ := strings.Cut(rest, "\n")
	return name
}
