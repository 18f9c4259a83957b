package lab

import (
	"context"
	_ "embed" // For client6.sh.
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

//go:embed client6.sh
var clientScript6 string

// The DHCPv6 client programs, in addition to Dhclient and Dhcpcd.
const (
	Dhcp6c   ClientKind = "dhcp6c"           // Debian package wide-dhcpv6-client
	Networkd ClientKind = "systemd-networkd" // Debian package systemd
)

// Needs is the set of lease types that a DHCPv6 client requests. Combine values with |.
type Needs uint8

// A client can request an address for itself and a prefix for its downstream link.
const (
	Address Needs = 1
	Prefix  Needs = 2
)

// Client6 is a real DHCPv6 client that runs on eth0 of a host. Like a home router, it configures the host's
// lan0 with an address from the delegated prefix.
type Client6 struct {
	*Host
	Kind  ClientKind
	needs Needs
	dir   string
	proc  *Background
}

// AddRouter creates a host on link, with its own downstream link on lan0. The downstream link has the same
// name as the host.
func (l *Lab) AddRouter(ctx context.Context, name string, link Link) (*Host, error) {
	h, err := l.AddHost(ctx, name, link, "")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(l.addLink(ctx, Link(h.Name)), l.plug(ctx, h, "lan0", Link(h.Name), "")); err != nil {
		return nil, err
	}
	_, err = h.Exec(ctx, "sh", "-c", "echo 1 >/proc/sys/net/ipv6/conf/all/forwarding")
	return h, err
}

// StartClient6 runs a client program on eth0 of h, in the foreground and with its own state files. h must
// come from AddRouter. The client needs no router advertisement.
func (l *Lab) StartClient6(h *Host, kind ClientKind, needs Needs) (*Client6, error) {
	c := &Client6{Host: h, Kind: kind, needs: needs, dir: filepath.Join(l.dir, h.Name)}
	if err := os.MkdirAll(c.dir, 0o755); err != nil {
		return nil, err
	}
	configure := "no"
	if kind == Dhclient {
		configure = "yes"
	}
	script := strings.NewReplacer("@DNS@", c.file("dns"), "@CONFIGURE@", configure).Replace(clientScript6)
	if err := os.WriteFile(c.file("script"), []byte(script), 0o755); err != nil {
		return nil, err
	}
	argv, err := c.command()
	if err != nil {
		return nil, err
	}
	c.proc, err = h.startConfined(argv...)
	return c, err
}

func (c *Client6) file(name string) string { return filepath.Join(c.dir, name) }

// command writes the client's configuration and returns its command line.
func (c *Client6) command() ([]string, error) {
	var conf, run string
	add := func(needs Needs, words string) {
		if c.needs&needs != 0 {
			conf += words
		}
	}
	switch c.Kind {
	case Dhclient:
		conf = "request dhcp6.name-servers;\n"
		return append([]string{"dhclient", "-d"}, c.dhclient()...), os.WriteFile(c.file("conf"), []byte(conf), 0o644)
	case Dhcpcd:
		conf = "ipv6only\nnoipv6rs\nduid\noption dhcp6_name_servers\nscript " + c.file("script") + "\ninterface eth0\n"
		add(Address, "ia_na 1\n")
		add(Prefix, "ia_pd 2 lan0/1\n")
		run = "exec dhcpcd -B -f " + c.file("conf") + " eth0"
	case Dhcp6c:
		conf = "interface eth0 {\nrequest domain-name-servers;\nscript \"" + c.file("script") + "\";\n"
		add(Address, "send ia-na 1;\n")
		add(Prefix, "send ia-pd 2;\n")
		conf += "};\n"
		add(Address, "id-assoc na 1 { };\n")
		add(Prefix, "id-assoc pd 2 { prefix-interface lan0 { sla-id 1; sla-len 8; }; };\n")
		run = "exec dhcp6c -f -D -c " + c.file("conf") + " -p /run/dhcp6c.pid eth0"
	case Networkd:
		conf = "[Match]\nName=eth0\n[Network]\nDHCP=ipv6\nIPv6AcceptRA=no\n[DHCPv6]\nWithoutRA=solicit\nUseHostname=no\n"
		if c.needs&Address == 0 {
			conf += "UseAddress=no\n"
		}
		if c.needs&Prefix == 0 {
			conf += "UseDelegatedPrefix=no\n"
		}
		const behind = "[Match]\nName=lan0\n[Network]\nDHCPPrefixDelegation=yes\nLinkLocalAddressing=ipv6\n" +
			"IPv6AcceptRA=no\n[DHCPPrefixDelegation]\nUplinkInterface=eth0\nSubnetId=1\nToken=::1\n"
		if err := os.WriteFile(c.file("lan0.network"), []byte(behind), 0o644); err != nil {
			return nil, err
		}
		// systemd-networkd waits for udev unless /sys is read-only. It derives its DUID from the machine ID.
		run = "mkdir -p /run/systemd/network /run/systemd/netif; chown systemd-network /run/systemd/netif; " +
			"cp " + c.file("conf") + " /run/systemd/network/eth0.network; " +
			"cp " + c.file("lan0.network") + " /run/systemd/network; " +
			"printf '%s' " + c.Name + " | md5sum | cut -c1-32 >/etc/machine-id; " +
			"mount -o remount,ro /sys; " +
			"exec /lib/systemd/systemd-networkd"
	case networkManager:
		return networkManagerCommand("disabled", "dhcp"), nil
	default:
		return nil, fmt.Errorf("client %q: use dhclient, dhcpcd, dhcp6c, systemd-networkd or NetworkManager", c.Kind)
	}
	return []string{"sh", "-c", run}, os.WriteFile(c.file("conf"), []byte(conf), 0o644)
}

// dhclient returns the arguments that all dhclient commands share, so that they find the same lease.
func (c *Client6) dhclient() []string {
	argv := []string{"-6", "-sf", c.file("script"), "-cf", c.file("conf"), "-lf", c.file("leases"), "-pf", c.file("pid")}
	if c.needs&Address != 0 {
		argv = append(argv, "-N")
	}
	if c.needs&Prefix != 0 {
		argv = append(argv, "-P")
	}
	return append(argv, "eth0")
}

// Leased returns the global address of an interface, or an error if there is none. eth0 has the leased
// address, and lan0 has an address from the delegated prefix.
func (c *Client6) Leased(ctx context.Context, ifname string) (netip.Addr, error) {
	out, err := run(ctx, "ip", "-n", c.Space, "-6", "-o", "addr", "show", "dev", ifname, "scope", "global")
	if err != nil {
		return netip.Addr{}, err
	}
	_, rest, there := strings.Cut(out, " inet6 ")
	if !there {
		return netip.Addr{}, fmt.Errorf("%s of %s has no global address", ifname, c.Name)
	}
	text, _, _ := strings.Cut(rest, "/")
	return netip.ParseAddr(text)
}

// KnowsDNS reports whether the client has received addr as a DNS server.
func (c *Client6) KnowsDNS(addr string) bool {
	files, _ := filepath.Glob(c.file("run/systemd/netif/links/*"))
	for _, file := range append(files, c.file("dns"), c.file("run/NetworkManager/resolv.conf")) {
		b, _ := os.ReadFile(file) // A missing file lists no server.
		for line := range strings.Lines(string(b)) {
			namesServer := strings.HasPrefix(line, "DNS=") || strings.HasPrefix(line, "nameserver ")
			if namesServer && strings.Contains(line, addr) {
				return true
			}
		}
	}
	return false
}

// Release makes the client release its leases.
func (c *Client6) Release(ctx context.Context) error {
	switch c.Kind {
	case Dhclient:
		_, err := c.execConfined(ctx, append([]string{"dhclient", "-r"}, c.dhclient()...)...)
		return err
	case Dhcpcd:
		return releaseDhcpcd(ctx, c.proc)
	}
	return c.proc.Signal(syscall.SIGTERM)
}

// Output returns the client's output so far.
func (c *Client6) Output() string { return c.proc.Output() }

// End kills the client without releasing its lease.
func (c *Client6) End() { c.proc.Kill() }
