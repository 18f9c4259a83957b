//go:build lab

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// generatedConfig lets the nodes answer for the far link, and BIND and Knot for the servers' link.
const generatedConfig = `ddns: {domain: example.org, generate: ip}
ddns-zones:
  - {zone: example.org, servers: [10.67.0.53], key: port67}
  - {zone: 10.67.0.0/16, servers: [10.67.0.54], key: port67}
subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.1.10-10.67.1.250]}
  - prefix: 10.68.0.0/24
    pools: [10.68.0.10-10.68.0.250]
    options: {routers: [10.68.0.1]}
    ddns: {domain: far.example.net}
`

// adoptingDhcpcd configures a dhcpcd that sends its host name, and sets that name with its own hook.
const adoptingDhcpcd = "ipv4only\nnoarp\nnoipv4ll\nclientid\nhostname\noption host_name\nnohook resolv.conf\n"

// boot starts the client program on a machine with the given host name.
func (c *Client) boot(r *rig, hostname string) {
	script := networkdScript4
	if c.Kind == Dhcpcd {
		r.must(os.WriteFile(c.file("conf"), []byte(adoptingDhcpcd), 0o644))
		script = `echo '[ -z "$new_host_name" ] || echo "$new_host_name" >/run/name' >/etc/dhcpcd.exit-hook` +
			"\nexec dhcpcd -B -f " + c.file("conf") + " eth0"
	}
	var err error
	c.proc, err = c.startConfined("sh", "-ec", "hostname "+hostname+"\n"+script)
	r.must(err)
}

// awaitName waits until the client has a host name in its lease.
func (c *Client) awaitName(r *rig, name string) {
	r.t.Helper()
	command := "cat " + c.file("run/name")
	if c.Kind == Networkd {
		command = "sed -n 's/^HOSTNAME=//p' " + c.file("run/systemd/netif/leases/*")
	}
	c.awaitOutput(r, command, name)
}

// awaitOutput repeats a command until it prints exactly one line.
func (h *Host) awaitOutput(r *rig, command, want string) {
	r.t.Helper()
	r.must(Poll(r.t.Context(), command, 40*time.Second, func(ctx context.Context) error {
		got, err := h.Exec(ctx, "sh", "-c", command)
		if err == nil && got != want+"\n" {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	}))
}

// replug pulls the cable of eth0, and connects it to another link.
func (h *Host) replug(r *rig, link Link) {
	r.t.Helper()
	_, err := h.Exec(r.t.Context(), "sh", "-ec", `
port=$(ip -n $0 -o link | sed -n "s/^$(cat /sys/class/net/eth0/iflink): \([^@]*\)@.*/\1/p")
ip -n $0 link set $port down
sleep 1 # The kernel reports a change of the carrier at most once per second.
ip -n $0 link set $port master $1 up`, r.switchSpace(), string(link))
	r.must(err)
}

func generatedName(a netip.Addr, domain string) string {
	return "ip-" + strings.ReplaceAll(a.String(), ".", "-") + "." + domain
}

// dhcpcd and systemd-networkd take a generated name, and send it to the nodes. They move to another link,
// and get the name of their new address. The lab has no systemd-hostnamed, so the test sets the host name for
// systemd-networkd, and restarts that client.
func TestNames_Generated(t *testing.T) {
	r := newBareRig(t, Options{Config: generatedConfig, Relay: true})
	dns := startZoneServers(t, r.Lab)
	o := r.at(1)
	o.types("dhcpctl zone key add port67 <" + dns.dir + "/port67.key")
	resolves := func(name string, a netip.Addr, forward, reverse string) {
		t.Helper()
		dns.forward.awaitOutput(r, "dig +short @"+forward+" "+name, a.String())
		dns.forward.awaitOutput(r, "dig +short @"+reverse+" -x "+a.String(), name+".")
	}
	for _, kind := range []ClientKind{Dhcpcd, Networkd} {
		c, err := r.newClient(addHost(t, r.Lab, "", Far, ""), kind)
		r.must(err)
		c.boot(r, "localhost")
		first := c.awaitAddress(t, netip.MustParsePrefix("10.68.0.0/24"))
		name := generatedName(first, "far.example.net")
		c.awaitName(r, name)
		for _, n := range r.Nodes() {
			resolves(name, first, n.Addr, n.Addr)
		}

		if kind == Dhcpcd {
			c.awaitOutput(r, "nsenter --uts --target "+strconv.Itoa(c.proc.PID())+" hostname", name)
			r.must(c.Renew())
			o.sees("dhcpctl device "+first.String()+" -o json", `"hostname": *"`+name+`"`)
			c.replug(r, LAN)
		} else {
			c.End()
			c.replug(r, LAN)
			_, err = c.Exec(t.Context(), "ip", "address", "flush", "dev", "eth0")
			r.must(err)
			c.boot(r, name)
		}
		second := c.awaitAddress(t, netip.MustParsePrefix("10.67.1.0/24"))
		if kind == Networkd {
			o.sees("dhcpctl device "+second.String()+" -o json", `"hostname": *"`+name+`"`)
		}
		name = generatedName(second, "example.org")
		c.awaitName(r, name)
		resolves(name, second, "10.67.0.53", "10.67.0.54")

		o.types("dhcpctl lease reserve " + second.String())
		out := o.sees("dhcpctl reservation list -o json", second.String())
		if strings.Contains(out, "ip-10") {
			t.Errorf("%s: the reservation has a generated name:\n%s", kind, out)
		}
	}
}
