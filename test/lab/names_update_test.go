//go:build lab

package lab

import (
	"context"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/test/clients"
)

// namedClients is the number of clients in TestDNSUpdates. The test checks the records of every client in the
// zones of two real DNS servers.
var namedClients = flag.Int("named-clients", 2000, "clients of TestDNSUpdates")

// updateFiles configure a BIND primary for example.org at 10.67.0.53, and a Knot primary for the reverse zone
// at 10.67.0.54. DIR is replaced with their folder, and SECRET with the secret of the key port67.
var updateFiles = map[string]string{
	"port67.key": `key "port67" { algorithm hmac-sha256; secret "SECRET"; };` + "\n",
	"named.conf": `include "DIR/port67.key";
options {
  directory "DIR"; pid-file none; session-keyfile none; managed-keys-directory "DIR";
  listen-on { 10.67.0.53; }; listen-on-v6 { none; };
  recursion no; dnssec-validation no; notify no;
};
controls { };
zone "example.org" {
  type primary; file "DIR/forward";
  update-policy { grant port67 zonesub A AAAA DHCID; };
};
`,
	"forward": `$TTL 300
@ SOA ns root 1 3600 600 86400 60
@ NS ns
ns A 10.67.0.53
printer A 10.67.0.77
`,
	"knot.conf": `server:
    rundir: "DIR"
    listen: 10.67.0.54@53
database:
    storage: "DIR/knot"
log:
  - target: stderr
    any: warning
key:
  - id: port67
    algorithm: hmac-sha256
    secret: SECRET
acl:
  - id: dhcp
    key: port67
    action: update
  - id: all
    address: 10.67.0.0/16
    action: transfer
zone:
  - domain: 67.10.in-addr.arpa
    file: "DIR/reverse"
    acl: [dhcp, all]
`,
	"reverse": `$TTL 300
@ SOA ns.example.org. root.example.org. 1 3600 600 86400 60
@ NS ns.example.org.
77.0 PTR printer.example.org.
`,
}

const updateConfig = `ddns: {domain: example.org}
ddns-zones:
  - {zone: example.org, servers: [10.67.0.53], key: port67}
  - {zone: 10.67.0.0/16, servers: [10.67.0.54], key: port67}
`

// zoneServers are the two DNS servers that updateFiles configure.
type zoneServers struct {
	l        *Lab
	t        *testing.T
	dir      string
	forward  *Host
	reverse  *Host
	stopBIND func()
}

func startZoneServers(t *testing.T, l *Lab) *zoneServers {
	t.Helper()
	s := &zoneServers{l: l, t: t, dir: filepath.Join(l.Dir(), "dns")}
	if err := os.MkdirAll(filepath.Join(s.dir, "knot"), 0o700); err != nil {
		t.Fatal(err)
	}
	place := strings.NewReplacer("DIR", s.dir, "SECRET", "cG9ydDY3IHBvcnQ2NyBwb3J0NjcgcG9ydDY3")
	for name, text := range updateFiles {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(place.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if s.forward, err = l.AddHost(t.Context(), "ns1", LAN, "10.67.0.53/16"); err != nil {
		t.Fatal(err)
	}
	if s.reverse, err = l.AddHost(t.Context(), "ns2", LAN, "10.67.0.54/16"); err != nil {
		t.Fatal(err)
	}
	s.startBIND()
	s.start(s.reverse, "10.67.0.54", "knotd", "-c", s.dir+"/knot.conf")
	return s
}

func (s *zoneServers) startBIND() {
	s.t.Helper()
	s.stopBIND = s.start(s.forward, "10.67.0.53", "named", "-g", "-4", "-c", s.dir+"/named.conf")
}

// start starts a DNS server and waits until it listens.
func (s *zoneServers) start(h *Host, addr, name string, args ...string) (stop func()) {
	s.t.Helper()
	b, err := h.StartBackground(name, args...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		if s.t.Failed() {
			out := b.Output()
			s.t.Logf("%s:\n%s", name, out[max(0, len(out)-4000):])
		}
	})
	if err := Poll(s.t.Context(), name, 30*time.Second, func(ctx context.Context) error {
		return h.In(func() error {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr+":53")
			if err == nil {
				err = conn.Close()
			}
			return err
		})
	}); err != nil {
		s.t.Fatal(err)
	}
	return b.Kill
}

// transfer returns the A and PTR records of a zone, one per line.
func (s *zoneServers) transfer(ctx context.Context, addr, zone string) ([]string, error) {
	text, err := s.forward.Exec(ctx, "dig", "+noall", "+answer", "+onesoa", "@"+addr, zone, "AXFR")
	var out []string
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) == 5 && (f[3] == "A" || f[3] == "PTR") {
			out = append(out, f[0]+" "+f[4])
		}
	}
	slices.Sort(out)
	return out, err
}

// crowd4 simulates clients with host names, behind a simulated relay agent on the servers' link. It uses a
// different codec than the servers.
type crowd4 struct {
	host  *Host
	conn  *net.UDPConn
	nodes []net.Addr
	self  net.IP
	inbox clients.Inbox[*dhcpv4.DHCPv4]

	mu     sync.Mutex
	names  map[int]string
	addrs  map[int]netip.Addr
	server map[int]*dhcpv4.DHCPv4 // the last ACK
}

func newCrowd4(t *testing.T, l *Lab) *crowd4 {
	t.Helper()
	host := addHost(t, l, "crowd", LAN, "10.67.0.20/16")
	c := &crowd4{
		host: host, self: net.IPv4(10, 67, 0, 20), names: map[int]string{},
		addrs: map[int]netip.Addr{}, server: map[int]*dhcpv4.DHCPv4{},
		inbox: clients.Inbox[*dhcpv4.DHCPv4]{
			Parse: dhcpv4.FromBytes, Exchange: func(m *dhcpv4.DHCPv4) any { return m.TransactionID },
			Unreadable: func(error) {},
		},
	}
	for _, n := range l.Nodes() {
		c.nodes = append(c.nodes, &net.UDPAddr{IP: net.ParseIP(n.Addr), Port: 67})
	}
	var err error
	if c.conn, _, err = host.ListenUDP("udp4", &net.UDPAddr{IP: c.self, Port: 67}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.conn.Close() })
	go c.inbox.Receive(c.conn)
	return c
}

func hardware(n int) net.HardwareAddr { return net.HardwareAddr{2, 0x67, 0, 0, byte(n >> 8), byte(n)} }

// ask sends a message to all nodes and retransmits it until a node replies.
func (c *crowd4) ask(ctx context.Context, n int, options ...dhcpv4.Modifier) (*dhcpv4.DHCPv4, error) {
	m, err := dhcpv4.New(append([]dhcpv4.Modifier{
		dhcpv4.WithHwAddr(hardware(n)), dhcpv4.WithGatewayIP(c.self),
	}, options...)...)
	if err != nil {
		return nil, err
	}
	reply := c.inbox.Ask(ctx, m, func(int) time.Duration {
		for _, to := range c.nodes {
			if _, err = c.conn.WriteTo(m.ToBytes(), to); err != nil {
				return 0
			}
		}
		return 2 * time.Second
	})
	if reply == nil && err == nil {
		err = fmt.Errorf("client %d: no reply to a %s: %w", n, m.MessageType(), ctx.Err())
	}
	return reply, err
}

// bind obtains an address for client n with the given host name. A client that has an address keeps it.
func (c *crowd4) bind(ctx context.Context, n int, name string) error {
	host := dhcpv4.WithOption(dhcpv4.OptHostName(name))
	offer, err := c.ask(ctx, n, dhcpv4.WithMessageType(dhcpv4.MessageTypeDiscover), host)
	if err != nil {
		return err
	}
	ack, err := c.ask(ctx, n, dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest), host,
		dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(offer.YourIPAddr)),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(offer.ServerIdentifier())))
	if err != nil {
		return err
	}
	if ack.MessageType() != dhcpv4.MessageTypeAck {
		return fmt.Errorf("client %d: %s", n, ack.Summary())
	}
	addr, _ := netip.AddrFromSlice(ack.YourIPAddr.To4())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names[n], c.addrs[n], c.server[n] = name, addr, ack
	return nil
}

// release releases the lease of client n. A RELEASE is not acknowledged, so it is sent twice to every node.
func (c *crowd4) release(n int) error {
	c.mu.Lock()
	ack := c.server[n]
	delete(c.names, n)
	delete(c.addrs, n)
	c.mu.Unlock()
	m, err := dhcpv4.NewReleaseFromACK(ack, dhcpv4.WithGatewayIP(c.self))
	for i := 0; i < 2*len(c.nodes) && err == nil; i++ {
		_, err = c.conn.WriteTo(m.ToBytes(), c.nodes[i%len(c.nodes)])
	}
	return err
}

// every calls f for each of the clients, with up to 64 calls in parallel.
func (c *crowd4) every(t *testing.T, clients []int, f func(n int) error) {
	t.Helper()
	next := make(chan int)
	var all sync.WaitGroup
	for range 64 {
		all.Go(func() {
			for n := range next {
				if err := f(n); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for _, n := range clients {
		next <- n
	}
	close(next)
	all.Wait()
}

// zones returns the expected records of the two zones, including the static records.
func (c *crowd4) zones() (forward, reverse []string) {
	forward = []string{"ns.example.org. 10.67.0.53", "printer.example.org. 10.67.0.77"}
	reverse = []string{"77.0.67.10.in-addr.arpa. printer.example.org."}
	for n, name := range c.names {
		a := c.addrs[n].As4()
		forward = append(forward, fmt.Sprintf("%s.example.org. %s", name, c.addrs[n]))
		reverse = append(reverse, fmt.Sprintf("%d.%d.67.10.in-addr.arpa. %s.example.org.", a[3], a[2], name))
	}
	slices.Sort(forward)
	slices.Sort(reverse)
	return forward, reverse
}

// The names of new clients resolve within a second, both when the nodes serve the domain and when other DNS
// servers do. Then thousands of clients arrive, change their names and leave, while the leader is killed and
// a DNS server is down. At the end, the zones in BIND and Knot contain exactly the names of the remaining
// clients and the static records.
//
//lab:alone
func TestDNSUpdates(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	l, err := New(ctx, Options{Config: "ddns: {domain: dhcp.example.org}\n" + DefaultConfig, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	defer closeLab(t, l)
	const others = 65_000 // first number of the clients outside the main group
	c := newCrowd4(t, l)
	c.resolveSoon(ctx, t, "dhcp.example.org", others, 5,
		nameLimits{l.Node(1).Addr: soon, l.Node(2).Addr: soon, l.Node(3).Addr: soon})
	s := startZoneServers(t, l)
	key := l.Node(1).Command(ctx, l.opts.Ctl, "--socket", l.Node(1).Socket(), "zone", "key", "add", "port67")
	key.Stdin = strings.NewReader(readFile(t, s.dir+"/port67.key"))
	if out, err := output(key); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	file := filepath.Join(l.Dir(), "written.yaml")
	if err := os.WriteFile(file, []byte(updateConfig+DefaultConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := l.Ctl(ctx, 1, "config", "apply", "--yes", file); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.resolveSoon(ctx, t, "example.org", others+10, 5, nameLimits{"10.67.0.53": soon})

	some := func(from, to int) (out []int) {
		for n := from; n < to; n++ {
			out = append(out, n)
		}
		return out
	}
	most := *namedClients
	began := time.Now()
	c.every(t, some(1, most), func(n int) error { return c.bind(ctx, n, fmt.Sprint("client-", n)) })
	t.Logf("%d clients have their addresses after %v", most, time.Since(began))
	// A node that stands by may still repeat a REQUEST with the old name (see server/dns/names/rename.go).
	awaitHandled(ctx, t, l, 2*len(c.names))
	leader, err := l.Leader(ctx)
	if err != nil {
		t.Fatal(err)
	}
	s.stopBIND()
	c.every(t, some(1, most/4), c.release)
	if err := l.Node(leader).Kill(); err != nil {
		t.Fatal(err)
	}
	c.every(t, some(most/4, most/2), func(n int) error { return c.bind(ctx, n, fmt.Sprint("renamed-", n)) })
	s.startBIND()
	c.every(t, some(most/2, most*3/4), func(n int) error { return c.bind(ctx, n, fmt.Sprint("client-", n)) })

	// A RELEASE is not acknowledged, and some were lost when the leader was killed. The affected clients keep
	// their leases and names.
	leases, lost := (&rig{Lab: l, t: t}).leases(leader%3+1), 0
	for _, n := range some(1, most/4) {
		if addr := c.server[n].YourIPAddr.String(); leases[addr].Status == "LEASE_STATUS_BOUND" {
			c.names[n], c.addrs[n] = fmt.Sprint("client-", n), netip.MustParseAddr(addr)
			lost++
		}
	}
	if t.Logf("%d of %d RELEASEs were lost", lost, most/4-1); lost == most/4-1 {
		t.Error("no RELEASE has taken effect")
	}
	c.keepOldNames(t, l, leader, leases, some(most/4, most/2))
	forward, reverse := c.zones()
	s.await(ctx, "10.67.0.53", "example.org", forward)
	s.await(ctx, "10.67.0.54", "67.10.in-addr.arpa", reverse)
	t.Logf("the zones are right after %v", time.Since(began))
}

// awaitHandled waits until each node has counted an outcome for that number of messages.
func awaitHandled(ctx context.Context, t *testing.T, l *Lab, messages int) {
	t.Helper()
	for _, node := range l.Nodes() {
		err := Poll(ctx, "an outcome for each message", time.Minute, func(ctx context.Context) error {
			text, err := node.Metrics(ctx)
			got := sum(text, "port67_packets_total{") + sum(text, "port67_socket_overflows_total")
			if err == nil && got < float64(messages) {
				err = fmt.Errorf("%s accounts for %.0f of %d messages", node.Addr, got, messages)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// keepOldNames expects the old name for each renamed client whose lease still has that name. A node that cannot
// commit a REQUEST answers within the booking, and the new name is then not stored. The surviving nodes must
// have counted such an answer for each of these clients.
func (c *crowd4) keepOldNames(t *testing.T, l *Lab, dead int, leases map[string]listed, renamed []int) {
	t.Helper()
	var kept, uncommitted float64
	for _, n := range renamed {
		if old := fmt.Sprint("client-", n); leases[c.addrs[n].String()].Hostname == old {
			c.names[n] = old
			kept++
		}
	}
	for _, node := range []*Node{l.Node(dead%3 + 1), l.Node((dead+1)%3 + 1)} {
		text, err := node.Metrics(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		uncommitted += sum(text, "port67_packets_total{", `outcome="renewed_without_quorum"`)
	}
	t.Logf("FIGURE %.0f clients keep their old names, and %.0f were answered without the log", kept, uncommitted)
	if kept > uncommitted {
		t.Error("a committed lease lacks its new name")
	}
}

// await waits until a zone has exactly these records.
func (s *zoneServers) await(ctx context.Context, addr, zone string, want []string) {
	s.t.Helper()
	err := Poll(ctx, zone, 3*time.Minute, func(ctx context.Context) error {
		got, err := s.transfer(ctx, addr, zone)
		if err == nil && !slices.Equal(got, want) {
			more := slices.DeleteFunc(slices.Clone(got), func(r string) bool { return slices.Contains(want, r) })
			less := slices.DeleteFunc(slices.Clone(want), func(r string) bool { return slices.Contains(got, r) })
			err = fmt.Errorf("%d records are there that must not be (%.3q), %d are missing (%.3q)",
				len(more), more[:min(3, len(more))], len(less), less[:min(3, len(less))])
		}
		return err
	})
	if err != nil {
		out, _ := s.l.Ctl(ctx, 2, "zone", "list")
		s.t.Errorf("%v\n%s", err, out)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
