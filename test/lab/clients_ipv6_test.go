//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"
)

// clients6Config has a lease time that is short enough for a test to wait for the clients' renewal timers.
const clients6Config = `lease: {default: 20s, min: 10s}
options6: {dns-servers: "2001:db8:67::53"}
subnets:
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::/64
      - {range: 2001:db8:6700::/40, length: 56}
  - prefix: 2001:db8:68::/64
    pools:
      - 2001:db8:68::/64
      - {range: 2001:db8:6800::/40, length: 56}
`

// A real client obtains, renews and releases an address, a delegated prefix or both, on the servers' link and
// behind a real relay agent. tshark finds no errors in any packet from the servers.
//
//lab:quick
func TestClients6(t *testing.T) { testClients6(t, Dhclient, Dhcpcd, Dhcp6c, Networkd) }

// TestClients6_NetworkManager is TestClients6 for a client that make ci does not install.
func TestClients6_NetworkManager(t *testing.T) { testClients6(t, networkManager) }

func testClients6(t *testing.T, kinds ...ClientKind) {
	ctx := t.Context()
	l := newLab(t, Options{IPv6: true, Config: clients6Config, Log: t.Output()})
	defer closeLab(t, l)
	if _, err := l.StartRelay6(ctx); err != nil {
		t.Fatal(err)
	}
	var captures []*Capture
	for _, link := range []Link{LAN, Far} {
		c, err := l.CaptureLink(ctx, link)
		if err != nil {
			t.Fatal(err)
		}
		captures = append(captures, c)
	}
	clients := startClients6(t, l, kinds)
	for _, c := range clients {
		c.bound(t)
	}
	far := listenFar(t, l)
	for _, c := range clients {
		if c.needs == Address|Prefix && c.link == LAN {
			c.routed(t, far)
		}
	}
	for _, c := range clients {
		c.renewed(t)
	}
	for _, c := range clients {
		c.released(t)
	}
	for _, c := range captures {
		if err := c.Stop(); err != nil {
			t.Fatal(err)
		}
		checkReplies6(t, c, len(clients)/len(captures))
	}
}

// tested6 is a client under test, with the leases that it requests.
type tested6 struct {
	*Client6
	lab    *Lab
	link   Link
	leases []*lease6
}

// lease6 is a client's address or prefix, with the interface on which it is configured.
type lease6 struct {
	ifname string
	pool   netip.Prefix
	bits   int // 128 for an address
	addr   netip.Addr
	since  time.Time
}

// first returns the first address of the lease, by which dhcpctl identifies the lease.
func (l *lease6) first() string { return netip.PrefixFrom(l.addr, l.bits).Masked().Addr().String() }

// startClients6 starts each kind of client on both links, all at once.
func startClients6(t *testing.T, l *Lab, kinds []ClientKind) (clients []*tested6) {
	t.Helper()
	for _, kind := range kinds {
		for _, on := range []struct {
			link  Link
			needs Needs
		}{{LAN, Address | Prefix}, {Far, Address | Prefix}, {LAN, Address}, {Far, Prefix}} {
			if kind == networkManager {
				on.needs = Address // Without a default route, it requests no prefix.
			}
			host, err := l.AddRouter(t.Context(), "", on.link)
			if err != nil {
				t.Fatal(err)
			}
			c := &tested6{lab: l, link: on.link}
			if c.Client6, err = l.StartClient6(host, kind, on.needs); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("%s on %s wrote\n%s", kind, host.Name, c.Output())
				}
			})
			network := map[Link]string{LAN: "2001:db8:67", Far: "2001:db8:68"}[on.link]
			if on.needs&Address != 0 {
				c.leases = append(c.leases, &lease6{ifname: "eth0", bits: 128, pool: netip.MustParsePrefix(network + "::/64")})
			}
			if on.needs&Prefix != 0 {
				c.leases = append(c.leases, &lease6{ifname: "lan0", bits: 56, pool: netip.MustParsePrefix(network + "00::/40")})
			}
			clients = append(clients, c)
		}
	}
	return clients
}

// bound waits until the client has all requested leases and knows the DNS server.
func (c *tested6) bound(t *testing.T) {
	t.Helper()
	for _, got := range c.leases {
		c.poll(t, got.ifname+" has an address", func(ctx context.Context) (err error) {
			got.addr, err = c.Leased(ctx, got.ifname)
			got.since = time.Now()
			return err
		})
		if !got.pool.Contains(got.addr) {
			t.Errorf("%s on %s: %s got %v, want something of %v", c.Kind, c.Name, got.ifname, got.addr, got.pool)
			continue
		}
		wantStatus(t.Context(), t, c.lab, got.first(), "LEASE_STATUS_BOUND")
	}
	if c.Kind == Networkd && c.needs&Address == 0 {
		return // systemd-networkd records DNS servers only after it has configured an address.
	}
	c.poll(t, "knows the DNS server", func(context.Context) error {
		if !c.KnowsDNS("2001:db8:67::53") {
			return errors.New("it does not")
		}
		return nil
	})
}

// listenFar creates a host on the link Far that listens on a TCP port.
func listenFar(t *testing.T, l *Lab) net.Listener {
	t.Helper()
	host := addHost(t, l, "other", Far, "10.68.0.9/24")
	var far net.Listener
	if err := host.In(func() (err error) {
		far, err = net.Listen("tcp6", "[2001:db8:68::9]:80")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = far.Close() })
	if _, err := host.Exec(t.Context(), "ip", "-6", "route", "add", "default", "via", "2001:db8:68::1"); err != nil {
		t.Fatal(err)
	}
	return far
}

// routed checks that a host behind the router can reach the other link from an address in the delegated
// prefix. The test adds the route as an operator would: to the prefix that dhcpctl lists, via the address of
// the same client.
func (c *tested6) routed(t *testing.T, far net.Listener) {
	t.Helper()
	ctx := t.Context()
	list, err := c.lab.Ctl(ctx, 1, "lease", "list")
	if err != nil {
		t.Fatal(err)
	}
	via, inside := c.leases[0].addr, c.leases[1]
	prefix := netip.PrefixFrom(inside.addr, inside.bits).Masked()
	// The third column identifies the client: its hardware address, or its DUID and IAID.
	client := func(a netip.Addr) string {
		line := regexp.MustCompile(`(?m)^` + a.String() + `(?:/56)? +bound +([^ /]+)`).FindStringSubmatch(list)
		if line == nil {
			return "nobody"
		}
		return line[1]
	}
	if who := client(via); who == "nobody" || who != client(prefix.Addr()) {
		t.Errorf("%s on %s has %v and %v, but not in the list:\n%s", c.Kind, c.Name, via, prefix, list)
		return
	}
	b := inside.addr.As16()
	b[15] ^= 0x67
	own := netip.AddrFrom16(b)
	behind, err := c.lab.AddHost(ctx, c.Name+"h", Link(c.Name), "")
	if err != nil {
		t.Fatal(err)
	}
	for _, do := range []struct {
		on   *Host
		what string
	}{
		{c.lab.Relay(), fmt.Sprintf("route replace %v via %v", prefix, via)},
		// Routers and hosts would normally learn these settings from router advertisements.
		{c.Host, "route replace 2001:db8:67::/64 dev eth0"}, {c.Host, "route replace default via 2001:db8:67::1"},
		{behind, fmt.Sprintf("addr add %v/64 dev eth0 nodad", own)}, {behind, fmt.Sprintf("route add default via %v", inside.addr)},
	} {
		if _, err := do.on.Exec(ctx, "ip", append([]string{"-6"}, strings.Fields(do.what)...)...); err != nil {
			t.Fatal(err)
		}
	}
	if !c.poll(t, "a host behind it reaches the other link", func(ctx context.Context) error {
		err := behind.In(func() error {
			conn, err := net.DialTimeout("tcp6", far.Addr().String(), 5*time.Second)
			if err == nil {
				err = conn.Close()
			}
			return err
		})
		if err != nil {
			state, _ := c.Exec(ctx, "sh", "-c", "ip -6 addr; ip -6 route; ip -6 neigh")
			err = fmt.Errorf("%w; the router has\n%s", err, state)
		}
		return err
	}) {
		return
	}
	heard, err := far.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer heard.Close()
	if from, _ := netip.ParseAddrPort(heard.RemoteAddr().String()); !prefix.Contains(from.Addr()) {
		t.Errorf("the other side heard %v, want an address of %v", from, prefix)
	}
}

// renewed waits for longer than the lease time and checks that the client still has its leases.
func (c *tested6) renewed(t *testing.T) {
	t.Helper()
	for _, had := range c.leases {
		c.poll(t, had.ifname+" has its address for longer than a lease", func(ctx context.Context) error {
			now, err := c.Leased(ctx, had.ifname)
			if err == nil && now != had.addr {
				t.Errorf("%s on %s: %s had %v, and has %v", c.Kind, c.Name, had.ifname, had.addr, now)
				return nil
			}
			if since := time.Since(had.since); since <= 21*time.Second {
				return fmt.Errorf("it got it %v ago", since)
			}
			return err
		})
	}
}

// released makes the client release its leases. It skips systemd-networkd and NetworkManager, which let
// their leases expire in Debian 12.
func (c *tested6) released(t *testing.T) {
	t.Helper()
	if c.Kind == Networkd || c.Kind == networkManager {
		return
	}
	if err := c.Release(t.Context()); err != nil {
		t.Errorf("%s on %s: %v", c.Kind, c.Name, err)
	}
	if c.Kind == Dhcpcd && !c.poll(t, "gives back what it has, or fails", func(context.Context) error {
		if out := c.Output(); !strings.Contains(out, "releasing") && !strings.Contains(out, dhcpcdFails) {
			return errors.New("it has not written so")
		}
		return nil
	}) || strings.Contains(c.Output(), dhcpcdFails) {
		return
	}
	for _, had := range c.leases {
		wantStatus(t.Context(), t, c.lab, had.first(), "LEASE_STATUS_RELEASED")
	}
}

// dhcpcdFails is an error that dhcpcd 9.4.1 sometimes prints when it should release its lease. Its processes
// have then lost contact with each other, and no RELEASE is sent.
const dhcpcdFails = "ps_ctl_listen: read"

func (c *tested6) poll(t *testing.T, what string, look func(context.Context) error) bool {
	t.Helper()
	err := Poll(t.Context(), fmt.Sprintf("%s on %s: %s", c.Kind, c.Name, what), 40*time.Second, look)
	if err != nil {
		t.Error(err)
	}
	return err == nil
}

// checkReplies6 checks every message from the servers with tshark, including messages to relay agents.
func checkReplies6(t *testing.T, c *Capture, clients int) {
	t.Helper()
	const replies = "(dhcpv6.msgtype == 2 || dhcpv6.msgtype == 7 || dhcpv6.msgtype == 13)"
	all, err := c.Filter(t.Context(), replies, "frame.number")
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 2*clients {
		t.Errorf("%s: %d replies captured, want an ADVERTISE and a REPLY for each client at least", c.File, len(all))
	}
	bad, err := c.Filter(t.Context(), replies+" && (_ws.malformed || _ws.expert.severity >= \"Warning\")",
		"frame.number", "_ws.expert.message", "_ws.col.Info")
	if err != nil {
		t.Fatal(err)
	}
	if len(bad) > 0 {
		t.Errorf("%s: tshark warns of %d replies:\n%s", c.File, len(bad), strings.Join(bad, "\n"))
	}
}
