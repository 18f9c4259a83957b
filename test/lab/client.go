package lab

import (
	"context"
	_ "embed" // For client.sh.
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

//go:embed client.sh
var clientScript string

// ClientKind is a DHCP client program from a Debian package.
type ClientKind string

// The DHCPv4 client programs.
const (
	Udhcpc   ClientKind = "udhcpc"   // busybox, Debian package udhcpc
	Dhclient ClientKind = "dhclient" // ISC, Debian package isc-dhcp-client
	Dhcpcd   ClientKind = "dhcpcd"   // Debian package dhcpcd-base
)

// Client is a real DHCP client that runs on eth0 of a host.
type Client struct {
	*Host
	Kind   ClientKind
	dir    string
	proc   *Background
	passed int // number of events that Await has consumed
}

// Event is a lease event that a client program reported to its script.
type Event struct {
	Name    string // bound, renewed, informed or gone
	Address string
	Lease   time.Duration
	Server  string // server identifier
}

// StartClient runs a client program on eth0 of h, in the foreground and with its own state files.
//
// leaseSeconds is the requested lease time; 0 leaves the choice to the server. dhclient renews only when its
// timer expires, so a test that waits for a renewal must request a short lease. words are additional
// settings: options for udhcpc to send, such as hostname:laptop, or configuration lines for dhcpcd.
func (l *Lab) StartClient(h *Host, kind ClientKind, leaseSeconds int, words ...string) (*Client, error) {
	c, err := l.newClient(h, kind)
	if err != nil {
		return nil, err
	}
	return c.start(leaseSeconds, words...)
}

// StartRoamer runs a dhclient on eth0 of h that remembers a lease from another network, like a laptop that
// was moved. The client first requests the remembered address (INIT-REBOOT, RFC 2131 §3.2).
func (l *Lab) StartRoamer(h *Host, remembered netip.Addr) (*Client, error) {
	c, err := l.newClient(h, Dhclient)
	if err != nil {
		return nil, err
	}
	const farAhead = "epoch 2082758400" // 2036-01-01, because dhclient uses 32-bit times
	memory := fmt.Sprintf("lease {\n  interface \"eth0\";\n  fixed-address %s;\n"+
		"  option subnet-mask 255.255.255.0;\n  option dhcp-lease-time 3600;\n  option dhcp-message-type 5;\n"+
		"  option dhcp-server-identifier %s;\n  renew %s;\n  rebind %s;\n  expire %s;\n}\n",
		remembered, remembered.Next(), farAhead, farAhead, farAhead)
	if err := os.WriteFile(c.file("leases"), []byte(memory), 0o644); err != nil {
		return nil, err
	}
	return c.start(0)
}

// StartInformer runs a dhcpcd on eth0 of h, which must have a static address. The client requests only the
// other parameters (DHCPINFORM, RFC 2131 §3.4).
func (l *Lab) StartInformer(h *Host) (*Client, error) { return l.StartClient(h, Dhcpcd, 0, "inform") }

// StartRapid runs a dhcpcd that asks for rapid commit (RFC 4039).
func (l *Lab) StartRapid(h *Host) (*Client, error) {
	return l.StartClient(h, Dhcpcd, 0, "option rapid_commit")
}

// start runs the client program. words is described at StartClient.
func (c *Client) start(leaseSeconds int, words ...string) (*Client, error) {
	argv, err := c.command(leaseSeconds, words...)
	if err != nil {
		return nil, err
	}
	c.proc, err = c.startConfined(argv...)
	return c, err
}

// newClient creates the client's folder and writes its script.
func (l *Lab) newClient(h *Host, kind ClientKind) (*Client, error) {
	c := &Client{Host: h, Kind: kind, dir: filepath.Join(l.dir, h.Name)}
	if err := os.MkdirAll(c.dir, 0o755); err != nil {
		return nil, err
	}
	configure := "yes"
	if kind == Dhcpcd {
		configure = "no"
	}
	script := strings.NewReplacer("@EVENTS@", c.eventsFile(), "@CONFIGURE@", configure).Replace(clientScript)
	return c, os.WriteFile(c.file("script"), []byte(script), 0o755)
}

func (c *Client) file(name string) string { return filepath.Join(c.dir, name) }
func (c *Client) eventsFile() string      { return c.file("events") }

// command writes the client's configuration and returns its command line. words is described at StartClient.
func (c *Client) command(leaseSeconds int, words ...string) ([]string, error) {
	seconds := strconv.Itoa(leaseSeconds)
	switch c.Kind {
	case Udhcpc:
		argv := []string{"udhcpc", "-f", "-i", "eth0", "-s", c.file("script"), "-t", "20", "-T", "2"}
		if leaseSeconds > 0 {
			argv = append(argv, "-x", "lease:"+seconds)
		}
		for _, w := range words {
			argv = append(argv, "-x", w)
		}
		return argv, nil
	case Dhclient:
		conf := "request subnet-mask, broadcast-address, routers, domain-name, domain-name-servers;\ntimeout 60;\n"
		if leaseSeconds > 0 {
			conf += "send dhcp-lease-time " + seconds + ";\n"
		}
		return []string{"dhclient", "-4", "-d", "-sf", c.file("script"), "-cf", c.file("conf"),
			"-lf", c.file("leases"), "-pf", c.file("pid"), "eth0"}, os.WriteFile(c.file("conf"), []byte(conf), 0o644)
	case Dhcpcd:
		conf := "ipv4only\nnoarp\nnoipv4ll\nclientid\nrequire dhcp_server_identifier\n" +
			"option subnet_mask, routers, domain_name_servers, domain_name\nscript " + c.file("script") + "\n"
		if leaseSeconds > 0 {
			conf += "leasetime " + seconds + "\n"
		}
		for _, w := range words {
			conf += w + "\n"
		}
		return []string{"dhcpcd", "-B", "-f", c.file("conf"), "eth0"}, os.WriteFile(c.file("conf"), []byte(conf), 0o644)
	}
	return nil, fmt.Errorf("client %q: use udhcpc, dhclient or dhcpcd", c.Kind)
}

// Events returns all events that the client has reported to its script so far.
func (c *Client) Events() []Event {
	b, _ := os.ReadFile(c.eventsFile()) // The first event creates the file.
	var list []Event
	for line := range strings.Lines(string(b)) {
		var e Event
		var seconds int
		if n, _ := fmt.Sscan(line, &e.Name, &e.Address, &seconds, &e.Server); n != 4 {
			continue
		}
		e.Lease = time.Duration(seconds) * time.Second
		switch e.Name {
		case "bound", "BOUND", "REBOOT":
			e.Name = "bound"
		case "renew", "RENEW", "REBIND":
			e.Name = "renewed"
		case "INFORM":
			e.Name = "informed"
		case "deconfig", "RELEASE", "EXPIRE", "STOP", "STOPPED", "NAK", "nak":
			e.Name = "gone"
		default:
			continue
		}
		list = append(list, e)
	}
	return list
}

// Await waits for the next event with the given name, starting after the event that Await last returned.
func (c *Client) Await(ctx context.Context, name string, within time.Duration) (Event, error) {
	var found Event
	what := fmt.Sprintf("%s on %s is %s", c.Kind, c.Name, name)
	err := Poll(ctx, what, within, func(context.Context) error {
		list := c.Events()
		for i := c.passed; i < len(list); i++ {
			if list[i].Name == name {
				found, c.passed = list[i], i+1
				return nil
			}
		}
		return fmt.Errorf("events %+v, output\n%s", list, c.proc.Output())
	})
	return found, err
}

// Renew makes the client renew at once. It does nothing for dhclient, which renews by itself at T1.
func (c *Client) Renew() error {
	if c.Kind == Dhclient {
		return nil
	}
	return c.proc.Signal(syscall.SIGUSR1)
}

// Release makes the client release its lease.
func (c *Client) Release(ctx context.Context) error {
	switch c.Kind {
	case Udhcpc:
		return c.proc.Signal(syscall.SIGUSR2)
	case Dhcpcd:
		return releaseDhcpcd(ctx, c.proc)
	}
	_, err := c.execConfined(ctx, "dhclient", "-4", "-r", "-sf", c.file("script"), "-cf", c.file("conf"),
		"-lf", c.file("leases"), "-pf", c.file("pid"), "eth0")
	return err
}

// releaseDhcpcd repeats the signal to release, because dhcpcd loses signals that arrive while it waits for
// its hooks.
func releaseDhcpcd(ctx context.Context, dhcpcd *Background) error {
	return Poll(ctx, "dhcpcd told to release", 10*time.Second, func(context.Context) error {
		if strings.Contains(dhcpcd.Output(), "received SIGALRM") {
			return nil
		}
		return errors.Join(errors.New("it has not received the signal"), dhcpcd.Signal(syscall.SIGALRM))
	})
}

// Output returns the client's output so far.
func (c *Client) Output() string { return c.proc.Output() }

// End kills the client without releasing its lease.
func (c *Client) End() { c.proc.Kill() }
