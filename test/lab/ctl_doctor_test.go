//go:build lab

package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// sickConfig gives every check of dhcpctl doctor something to examine, including a listed relay agent and a
// link with only one address.
const sickConfig = `subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.0-10.67.1.255]
  - prefix: 10.68.0.0/24
    relays: [10.68.0.1]
    pools: [10.68.0.10-10.68.0.10]
  - prefix: 2001:db8:67::/64
    pools: [2001:db8:67::1:0-2001:db8:67::1:ffff]
`

// patient is a cluster that the test breaks on purpose.
type patient struct {
	*Lab
	t *testing.T
	// checks records, for each of doctor's checks, whether the test has triggered it.
	checks map[string]bool
}

type finding struct{ Check, Verdict, Finding, Remedy string }

// TestDoctorCommand causes a fault for each check of dhcpctl doctor in turn. doctor must report each fault
// with its cause and remedy, and must stop reporting it after the remedy is applied.
func TestDoctorCommand(t *testing.T) {
	ctx := t.Context()
	l, err := New(ctx, Options{
		Members: 2, IPv6: true, Config: sickConfig, Build: []string{"-tags", "faults,grpcnotrace"}, DataSize: "256m", Log: t.Output(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	p := patient{l, t, map[string]bool{}}
	for _, f := range p.examine(1) {
		p.checks[f.Check] = false
		if f.Verdict == "problem" {
			t.Errorf("before anything is broken: %+v", f)
		}
	}
	delete(p.checks, "clients")   // TestUnserved_FourDevices in server/admin causes these faults.
	delete(p.checks, "addresses") // TestIdentity_V4_085_SharedAddress causes this fault.
	delete(p.checks, "restore")   // It only informs, so it has no fault.
	n1, n2, n3 := l.Node(1), l.Node(2), l.Node(3)

	// Set the leader's clock back by a year minus ten days, so that the certificates it signs expire in ten
	// days.
	p.must(n1.Break(`{"Wall": -30672000000000000}`))
	p.finds(1, "clocks", "the clock of node n1 differs", "run a time service on every node")
	p.must(l.Grow(ctx, 3))
	p.finds(1, "certificates", "the certificate of node n3 expires in 9 days", "see its log")
	p.must(n1.Break("{}"))
	p.cured("clocks", "the clock of node n1 differs")

	// Restart n3 with another release. The node also renews its certificate.
	p.must(n3.Terminate(ctx))
	n3.Daemon = nextRelease(t)
	p.must(n3.Start())
	p.must(l.WaitServing(ctx, 3))
	p.finds(1, "versions", "the nodes run", "the same release on every node")
	p.cured("certificates", "the certificate of node n3")

	p.breakMachines(n1.Host, n2.Host, n3)
	p.breakNetwork()

	p.do(n3.Host, "ip link set eth0 down", "")
	p.finds(3, "interfaces", "interface eth0 is down", "ip link set eth0 up")
	p.finds(1, "cluster", "node n3 is not responding: no contact for", "dhcpctl cluster remove n3")
	p.must(n2.Kill())
	p.finds(1, "cluster", "the quorum is lost", "run: dhcpctl cluster take-over")
	p.must(n1.Kill())
	p.finds(1, "port", "UDP port 67 is not in use: no DHCP server runs", "systemctl start port67;")
	defer p.otherServer(n1.Host, "10.67.9.1").Kill()
	p.finds(1, "port", "UDP port 67 is used by dnsmasq", "stop that server and disable it")

	for check, broken := range p.checks {
		if !broken {
			t.Errorf("nothing was broken for the check %q", check)
		}
	}
}

// breakMachines causes faults that are local to one machine, and applies doctor's remedies.
func (p *patient) breakMachines(n1, n2 *Host, n3 *Node) {
	for _, harm := range []struct {
		host           *Host
		do             string
		check, finding string
		remedy, undo   string // without undo, the test runs the command at the start of doctor's remedy
	}{
		{
			n1, `nft "add table inet f; add chain inet f in { type filter hook input priority 0; };
				add rule inet f in udp dport { 67, 68 } drop"`,
			"firewall", "a rule with the verdict drop in chain inet f in",
			"nft insert rule inet f in udp dport 67 accept", "",
		}, {
			n1, `nft "add table ip6 s; add chain ip6 s in { type filter hook input priority 0; policy drop; };
				add rule ip6 s in udp dport != 547 accept"`,
			"firewall", "UDP port 547: no rule of chain ip6 s in accepts them",
			"nft insert rule ip6 s in udp dport 547 accept", "",
		}, {
			n2, "ip address add 10.68.0.99/28 dev eth0",
			"interfaces", "node n2 has 10.68.0.99/28 on eth0, but the subnet is 10.68.0.0/24",
			"give the interface the prefix length of the subnet", "ip address del 10.68.0.99/28 dev eth0",
		}, {
			p.Relay(), "ip address del 10.68.0.1/24 dev eth1",
			"relays", "relay agent 10.68.0.1 does not answer ping",
			"ip route get 10.68.0.1", "ip address add 10.68.0.1/24 dev eth1",
		}, {
			n3.Host, `cd "$0" && set -- $(df --output=size,avail -k . | tail -1) && fallocate -l $(($2 - $1 * 9 / 100))k filler`,
			"disk", n3.Data() + " of node n3 has",
			"free some space", `rm "$0"/filler`,
		},
	} {
		p.do(harm.host, harm.do, n3.Data())
		printed, _, _ := strings.Cut(p.finds(1, harm.check, harm.finding, harm.remedy), ";")
		p.do(harm.host, cmp.Or(harm.undo, printed), n3.Data())
		p.cured(harm.check, harm.finding)
	}
}

// breakNetwork takes the only address of a link out of service, and starts a foreign DHCP server.
func (p *patient) breakNetwork() {
	ctx := p.t.Context()
	ctl := func(args ...string) {
		p.t.Helper()
		_, err := p.Ctl(ctx, 1, args...)
		p.must(err)
	}
	ctl("lease", "quarantine", "10.68.0.10")
	p.finds(1, "pools", "the only address of 10.68.0.0/24 is not free: 1 declined", "clear-declined")
	ctl("lease", "clear-declined", "10.68.0.10")
	p.cured("pools", "is not free: 1 declined")

	other, err := p.AddHost(ctx, "other", LAN, "10.67.0.250/16")
	p.must(err)
	defer p.otherServer(other, "10.67.200.1").Kill()
	host, err := p.AddHost(ctx, "", LAN, "")
	p.must(err)
	client, err := p.StartClient(host, Udhcpc, 600)
	p.must(err)
	defer client.End()
	p.finds(1, "other servers", "from the DHCP server 10.67.0.250", "add it to known-servers")
	file := filepath.Join(p.Dir(), "known.yaml")
	p.must(os.WriteFile(file, []byte("known-servers: [10.67.0.250]\n"+sickConfig), 0o600))
	ctl("config", "apply", file, "--yes")
	p.cured("other servers", "10.67.0.250")
}

// otherServer starts a foreign DHCP server with a pool of 100 addresses.
func (p *patient) otherServer(h *Host, first string) *Background {
	p.t.Helper()
	b, err := h.StartBackground("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--port=0", "--user=root",
		"--leasefile-ro", "--log-facility=-", "--pid-file=", "--dhcp-broadcast", "--dhcp-range="+first+","+first+"00")
	p.must(err)
	awaitOutput(p.t, b, "IP range "+first)
	return b
}

// examine runs doctor on the machine of node i. On a running n1, doctor examines all nodes. Otherwise it
// connects only to the local admin socket.
func (p *patient) examine(i int) (found []finding) {
	p.t.Helper()
	args, n1 := []string{"doctor", "-o", "json"}, p.Node(1)
	if i == 1 && n1.Running() {
		args = append(args, "--server", n1.Addr+":6702", "--ca", n1.Data()+"/ca.crt", "--cert", n1.Data()+"/admin.crt",
			"--key", n1.Data()+"/admin.key")
	}
	out, err := p.Ctl(p.t.Context(), i, args...)
	var report struct{ Findings []finding }
	if bad := json.Unmarshal([]byte(out), &report); bad != nil {
		p.t.Fatalf("%v, %v: %s", bad, err, out)
	}
	if problem := strings.Contains(out, `"problem"`); problem != (err != nil) {
		p.t.Errorf("a problem: %t, but it ended with %v", problem, err)
	}
	return report.Findings
}

// finds waits until doctor reports the given finding and remedy. It returns the full text of the remedy.
func (p *patient) finds(i int, check, text, remedy string) (whole string) {
	p.t.Helper()
	p.checks[check] = true
	p.must(Poll(p.t.Context(), "doctor finds "+text, time.Minute, func(context.Context) error {
		found := p.examine(i)
		for _, f := range found {
			if f.Check == check && strings.Contains(f.Finding, text) && strings.Contains(f.Remedy, remedy) {
				whole = f.Remedy
				return nil
			}
		}
		return fmt.Errorf("it finds %+v", found)
	}))
	return whole
}

// cured waits until doctor stops reporting the given finding.
func (p *patient) cured(check, text string) {
	p.t.Helper()
	p.must(Poll(p.t.Context(), "the end of "+text, time.Minute, func(context.Context) error {
		for _, f := range p.examine(1) {
			if f.Check == check && strings.Contains(f.Finding, text) {
				return errors.New(f.Finding)
			}
		}
		return nil
	}))
}

func (p *patient) do(h *Host, script, arg string) {
	p.t.Helper()
	_, err := h.Exec(p.t.Context(), "sh", "-c", script, arg)
	p.must(err)
}

func (p *patient) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}
