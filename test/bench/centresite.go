package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"port67/test/lab"
)

const (
	reservedPerRack, leasesPerRack = 25, 50 // the reserved hosts have leases, too
	// The installers are machines with labels, on the link of the node. A script refuses a label of the last.
	installers, faultyInstaller = 61, 60
	// memoryMax ends a node that needs more bytes, so that a script cannot exhaust the machine.
	memoryMax = 600 << 20
)

// centreConfig is the start of each configuration. The new clients and the installers are in its subnet.
const centreConfig = `lease: {default: 24h, max: 24h}
subnets:
  - {prefix: 10.67.0.0/16, pools: [10.67.16.0-10.67.255.250]}
`

// centreNodeFile opens the ports for boot files and for Kea's commands.
const centreNodeFile = `boot: {folder: %s/boot}
kea: {listen: "10.67.0.2:8000", tls: off}
`

// centre is one node that serves a data centre, with a subnet for each rack. Its load host plays all other
// machines.
type centre struct {
	*testbed
	node  *lab.Node
	racks int
	token string        // for Kea's commands
	idle  time.Duration // processor time per second

	ctlTime time.Duration // the processor time of all runs of dhcpctl

	settings settings     // of the active configuration
	turn     int          // rises with each run of a job, so that no run repeats the values of another
	replaced int          // cards
	hosts    int          // in the file of a provisioning system
	secret   string       // a part of the current password hashes
	notices  atomic.Int64 // that the secondary server has received
}

// settings holds the keys that a job needs at the top of the configuration, in each rack, and in the last.
type settings struct{ top, rack, last string }

// machine is a device with a lease.
type machine struct{ address, hardware, name string }

// inRack returns a machine of a rack. The first reservedPerRack machines have reservations.
func inRack(rack, i int) machine {
	return machine{
		address:  fmt.Sprintf("%s.%d", siteNetwork(rack), 10+i),
		hardware: fmt.Sprintf("06:00:00:%02x:%02x:%02x", rack>>8, rack&255, i),
		name:     fmt.Sprintf("r%d-u%d", rack, i),
	}
}

func installer(i int) machine {
	return machine{fmt.Sprint("10.67.2.", 1+i), fmt.Sprintf("06:01:00:00:00:%02x", i), fmt.Sprint("new-", i)}
}

// startCentre starts a node for that number of racks, and calls fill.
func startCentre(ctx context.Context, opts options, racks int, fill func(*centre, context.Context) error,
) (*centre, error) {
	opts.leases = 0
	o := lab.Options{Nodes: 1, Config: centreConfig, LogLevel: "warn", NodeFile: centreNodeFile}
	b, err := startNodes(o, toOne)(ctx, opts)
	if err != nil {
		return nil, err
	}
	c := &centre{testbed: b, node: b.nodes[0], racks: racks}
	steps := []func(*centre, context.Context) error{(*centre).equipHosts, (*centre).measureIdle, fill}
	for _, step := range steps {
		if err := step(c, ctx); err != nil {
			return nil, errors.Join(err, c.stop())
		}
	}
	return c, nil
}

// equipHosts limits the memory of the node, and creates its boot folder. The load host gets the addresses of
// the installers and of the relay agents, and a secondary DNS server that confirms each NOTIFY.
func (c *centre) equipHosts(ctx context.Context) error {
	limit := unix.Rlimit{Cur: memoryMax, Max: memoryMax}
	if err := unix.Prlimit(c.node.PID(), unix.RLIMIT_DATA, &limit, nil); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(c.node.Dir, "boot"), 0o755); err != nil {
		return err
	}
	const racks = "16.0.0.0/8"
	for _, prefix := range []string{"10.67.2.0/24", racks} {
		if _, err := c.load.Exec(ctx, "ip", "route", "add", "local", prefix, "dev", "lo"); err != nil {
			return err
		}
	}
	if _, err := c.node.Exec(ctx, "ip", "route", "add", racks, "via", c.addr.String()); err != nil {
		return err
	}
	conn, _, err := c.load.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(c.addr, 53)))
	if err != nil {
		return err
	}
	c.stop = func() error { return errors.Join(conn.Close(), c.lab.Close()) }
	confirm := func(w dns.ResponseWriter, notice *dns.Msg) {
		c.notices.Add(1)
		_ = w.WriteMsg(new(dns.Msg).SetReply(notice)) // The node repeats a notice without an answer.
	}
	go func() { _ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(confirm)) }() // It ends with conn.
	return nil
}

func (c *centre) addAccount(ctx context.Context) error {
	_, err := c.ctlWithFile(ctx, "a password for the benchmark", "user", "add", "bench", "--role", "viewer",
		"--password-file")
	if err != nil {
		return err
	}
	out, err := c.ctl(ctx, "user", "token", "add", "bench")
	c.token = regexp.MustCompile(`p67_\S+`).FindString(out)
	return err
}

// fill gives the node the reservations and leases of all racks. Then every second machine asks for its
// address, because a node remembers the last messages of 50,000 clients by default.
func (c *centre) fill(ctx context.Context) error {
	if err := c.addAccount(ctx); err != nil {
		return err
	}
	if err := c.importMachines(ctx); err != nil {
		return err
	}
	var asking []machine
	for i := 0; i < c.racks*leasesPerRack; i += 2 {
		asking = append(asking, inRack(i/leasesPerRack, i%leasesPerRack))
	}
	return c.ask(asking...)
}

// centreTables returns the reservations of a data centre as a table, and its leases as a file of Kea.
func centreTables(racks int) (reservationTable, leaseFile string) {
	var reservations, leases strings.Builder
	reservations.WriteString("address,hardware,hostname\n")
	leases.WriteString(leaseColumns + "\n")
	end := time.Now().Add(24 * time.Hour).Unix()
	add := func(m machine, subnetID int, reserved bool) {
		fmt.Fprintf(&leases, "%s,%s,01:%[2]s,86400,%d,%d,0,0,%s,0,\n", m.address, m.hardware, end, subnetID, m.name)
		if reserved {
			fmt.Fprintf(&reservations, "%s,%s,%s\n", m.address, m.hardware, m.name)
		}
	}
	for rack := range racks {
		for i := range leasesPerRack {
			add(inRack(rack, i), 2+rack, i < reservedPerRack)
		}
	}
	for i := range installers {
		add(installer(i), 1, true)
	}
	return reservations.String(), leases.String()
}

func (c *centre) importMachines(ctx context.Context) error {
	reservations, leases := centreTables(c.racks)
	if err := c.apply(ctx, c.config(settings{})); err != nil {
		return err
	}
	if _, err := c.ctlWithFile(ctx, reservations, "import", "csv", "--apply", "--yes"); err != nil {
		return err
	}
	_, err := c.ctlWithFile(ctx, leases, "import", "kea", "--strict", "--yes", "--leases")
	return err
}

// ask lets machines request their addresses through the relay agents of their racks, and fails unless each
// machine gets an ACK. The agents use a port of their own (RFC 8357), because new clients may occupy port 67.
func (c *centre) ask(machines ...machine) (err error) {
	conn, _, err := c.load.ListenUDP("udp4", &net.UDPAddr{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	server := netip.MustParseAddr(c.node.Addr)
	reply := make([]byte, 1500)
	for together := range slices.Chunk(machines, reservedPerRack) {
		for _, m := range together {
			if _, err := conn.WriteToUDPAddrPort(m.request(server), netip.AddrPortFrom(server, 67)); err != nil {
				return err
			}
		}
		if err := conn.SetReadDeadline(time.Now().Add(jobMax)); err != nil {
			return err
		}
		for range together {
			n, err := conn.Read(reply)
			if err != nil {
				return fmt.Errorf("the machines from %s on have not all got a reply: %w", together[0].name, err)
			}
			if _, is, _ := (dialect4{}).read(reply[:n]); is != confirms {
				return fmt.Errorf("the machine %x has got no ACK", reply[28:34])
			}
		}
	}
	return nil
}

// request returns the DHCPREQUEST of a machine in a rack for its address, as the rack's router forwards it.
func (m machine) request(server netip.Addr) []byte {
	address := netip.MustParseAddr(m.address).As4()
	router := address
	router[3] = 1
	hardware, _ := net.ParseMAC(m.hardware) // inRack has written it.
	agent := dialect4{relay: netip.AddrFrom4(router)}
	message := agent.message(binary.BigEndian.Uint32(address[:]), slices.Concat(
		[]byte{53, 1, 3},
		[]byte{50, 4}, address[:],
		[]byte{54, 4}, server.AsSlice(),
		[]byte{61, 7, 1}, hardware,
		[]byte{12, byte(len(m.name))}, []byte(m.name),
		[]byte{82, 2, 19, 0}, // Relay Source Port
	)...)
	copy(message[28:], hardware)
	return message
}

// config returns the text of the configuration with some settings.
func (c *centre) config(s settings) string {
	var text strings.Builder
	text.WriteString(centreConfig)
	for rack := range c.racks {
		keys := s.rack
		if rack == c.racks-1 {
			keys += s.last
		}
		fmt.Fprintf(&text, "  - {prefix: %[1]s.0/24, pools: [%[1]s.%[2]d-%[1]s.250]%[3]s}\n",
			siteNetwork(rack), 10+reservedPerRack, keys)
	}
	return text.String() + s.top
}

// configure replaces the settings of the previous job, so that a job pays only for its own feature.
func (c *centre) configure(ctx context.Context, s settings) error {
	if s == c.settings {
		return nil
	}
	if err := c.apply(ctx, c.config(s)); err != nil {
		return err
	}
	c.settings = s
	return nil
}

func (c *centre) apply(ctx context.Context, config string) error {
	_, err := c.ctlWithFile(ctx, config, "config", "apply", "--yes")
	return err
}

func (c *centre) ctl(ctx context.Context, args ...string) (string, error) {
	before := childrenTime()
	out, err := c.lab.Ctl(ctx, 1, append([]string{"--timeout", jobMax.String()}, args...)...)
	c.ctlTime += childrenTime() - before
	return out, err
}

// ctlWithFile runs dhcpctl with a file that holds text as its last argument.
func (c *centre) ctlWithFile(ctx context.Context, text string, args ...string) (string, error) {
	file := filepath.Join(c.lab.Dir(), "input")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return "", err
	}
	return c.ctl(ctx, append(args, file)...)
}

// dial connects to a port of the node, from an address of the load host.
func (c *centre) dial(ctx context.Context, from, to string) (conn net.Conn, err error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	err = c.load.In(func() (err error) {
		conn, err = dialer.DialContext(ctx, "tcp", to)
		return err
	})
	return conn, err
}

// request sends an HTTP request on a new connection, and returns the status and the body of the answer.
func (c *centre) request(ctx context.Context, from, method, url, body string) (int, string, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	req.Header.Set("Content-Type", "application/json")
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, to string) (net.Conn, error) {
			return c.dial(ctx, from, to)
		},
	}}
	resp, err := client.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(answer), err
}

// fetch requests a boot script for a machine.
func (c *centre) fetch(ctx context.Context, m machine, script string) (int, string, error) {
	return c.request(ctx, m.address, http.MethodGet, fmt.Sprintf("http://%s:6780/%s", c.node.Addr, script), "")
}

// kea sends a command of Kea, and returns the answer.
func (c *centre) kea(ctx context.Context, command, arguments string) (string, error) {
	_, answer, err := c.request(ctx, c.addr.String(), http.MethodPost,
		fmt.Sprintf("http://bench:%s@%s:8000/", c.token, c.node.Addr),
		fmt.Sprintf(`{"command": %q, "service": ["dhcp4"], "arguments": {%s}}`, command, arguments))
	return answer, err
}

// transfer returns the records of a zone, one per line.
func (c *centre) transfer(ctx context.Context, zone string) (string, error) {
	conn, err := c.dial(ctx, c.addr.String(), c.node.Addr+":53")
	if err != nil {
		return "", err
	}
	defer conn.Close()
	t := dns.Transfer{Conn: &dns.Conn{Conn: conn}, ReadTimeout: jobMax}
	parts, err := t.In(new(dns.Msg).SetAxfr(zone), "")
	if err != nil {
		return "", err
	}
	var records strings.Builder
	for part := range parts {
		err = errors.Join(err, part.Error)
		for _, r := range part.RR {
			fmt.Fprintln(&records, r)
		}
	}
	return records.String(), err
}

// resolve fails unless the node has an address for a name.
func (c *centre) resolve(ctx context.Context, name string) error {
	return c.load.In(func() error {
		client := dns.Client{Timeout: jobMax}
		answer, _, err := client.ExchangeContext(ctx, new(dns.Msg).SetQuestion(name, dns.TypeA), c.node.Addr+":53")
		if err == nil && len(answer.Answer) == 0 {
			return fmt.Errorf("%s has no address", name)
		}
		return err
	})
}
