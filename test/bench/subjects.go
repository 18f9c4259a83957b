package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"port67/test/lab"
)

// config serves a prefix that is wide enough for every client of every run to be a new one.
const config = `lease: {default: 1h, min: 10s, max: 24h}
subnets:
  - prefix: 10.64.0.0/10
    pools:
      - range: 10.80.0.0-10.127.255.250
  - prefix: 16.0.0.0/8
    pools:
      - range: 16.0.0.16-16.255.255.250
`

// config6 adds an IPv6 subnet to config.
const config6 = config + `  - prefix: 2001:db8:67::/64
    pools:
      - {range: "2001:db8:67::/64", limit: 100000000}
      - {range: "` + prefixes6 + `", length: 56}
`

// prefixes6 is the pool from which every DHCPv6 server delegates prefixes.
const prefixes6 = "3fff:800::/24"

// targetFunc returns the arguments that set perfdhcp's destination on a host.
type targetFunc func(ctx context.Context, l *lab.Lab, from *lab.Host) ([]string, error)

// toOne simulates a relay agent that sends to one server.
func toOne(_ context.Context, l *lab.Lab, _ *lab.Host) ([]string, error) {
	return []string{l.Node(1).Addr}, nil
}

// toOne6 is like toOne, but for DHCPv6.
func toOne6(_ context.Context, l *lab.Lab, _ *lab.Host) ([]string, error) {
	return []string{addr6(l.Node(1)).String()}, nil
}

// addr6 returns the IPv6 address of a node.
func addr6(n *lab.Node) netip.Addr { return beside(netip.MustParseAddr(n.Addr)) }

// beside returns the IPv6 address that corresponds to the IPv4 address of a lab host.
func beside(a netip.Addr) netip.Addr {
	four := a.As4()
	return netip.MustParseAddr(fmt.Sprintf("2001:db8:%d::%d", four[1], four[3]))
}

// spread simulates a relay agent that sends to one address, behind which the network chooses a node for each
// client. The choice depends on the client's hardware address, at offset 28 after the 8-octet UDP header.
func spread(ctx context.Context, l *lab.Lab, from *lab.Host) ([]string, error) {
	const service = "10.67.0.99"
	var nodes []string
	for i, n := range l.Nodes() {
		nodes = append(nodes, fmt.Sprintf("%d : %s", i, n.Addr))
	}
	_, err := from.Exec(ctx, "nft", fmt.Sprintf("add table ip spread; "+
		"add chain ip spread out { type route hook output priority 0; }; "+
		"add rule ip spread out ip daddr %s ip daddr set jhash @th,288,48 mod %d map { %s }",
		service, len(nodes), strings.Join(nodes, ", ")))
	return []string{service}, err
}

// broadcast sends every message to all nodes.
func broadcast(context.Context, *lab.Lab, *lab.Host) ([]string, error) {
	return []string{"-l", "eth0", "all"}, nil
}

// multicast simulates a DHCPv6 relay agent that sends to all servers (RFC 9915 §7.1).
func multicast(context.Context, *lab.Lab, *lab.Host) ([]string, error) {
	return []string{"ff05::1:3"}, nil
}

// startCluster returns a function that starts a Port67 cluster with that number of nodes.
func startCluster(nodes int, aim targetFunc) starterFunc {
	return startNodes(lab.Options{Nodes: nodes, Config: config, LogLevel: "warn"}, aim)
}

// startCluster6 is like startCluster, but for DHCPv6.
func startCluster6(nodes int, aim targetFunc) starterFunc {
	return startNodes(lab.Options{Nodes: nodes, Config: config6, LogLevel: "warn", IPv6: true}, aim)
}

func startNodes(o lab.Options, aim targetFunc) starterFunc {
	return func(ctx context.Context, opts options) (*testbed, error) {
		if opts.bin != "" {
			o.Daemon, o.Ctl = filepath.Join(opts.bin, "port67d"), filepath.Join(opts.bin, "dhcpctl")
		}
		l, err := lab.New(ctx, o)
		if err != nil {
			return nil, err
		}
		// The programs have just been built, and the nodes' syncs would wait while the kernel writes them out.
		unix.Sync()
		if _, err := fill(ctx, l, opts.leases); err != nil {
			return nil, errors.Join(err, l.Close())
		}
		b, err := newBed(ctx, l, o.IPv6, aim)
		if err != nil {
			return nil, err
		}
		b.nodes = l.Nodes()
		return b, waitAnswers(ctx, b)
	}
}

// fill imports that number of leases, as a migration from Kea does. It returns the time of the command.
func fill(ctx context.Context, l *lab.Lab, leases int) (time.Duration, error) {
	if leases == 0 {
		return 0, nil
	}
	name := filepath.Join(l.Dir(), "leases.csv")
	if err := writeLeases(name, leases); err != nil {
		return 0, err
	}
	began := time.Now()
	_, err := l.Ctl(ctx, 1, "import", "kea", "--leases", name, "--strict", "--yes", "--timeout", "30m")
	return time.Since(began), err
}

// newBed adds a load host to a lab. perfdhcp acts as a relay agent with the address of that host.
func newBed(ctx context.Context, l *lab.Lab, six bool, aim targetFunc) (*testbed, error) {
	b := &testbed{lab: l, addr: netip.AddrFrom4([4]byte{10, 67, 0, 100}), six: six, stop: l.Close}
	var err error
	if b.load, err = l.AddHost(ctx, "load", lab.LAN, b.addr.String()+"/16"); err == nil {
		if six {
			b.addr = beside(b.addr)
		}
		b.target, err = aim(ctx, l, b.load)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return b, nil
}

// waitAnswers waits until a single exchange is completed.
func waitAnswers(ctx context.Context, b *testbed) error {
	return lab.Poll(ctx, "a first exchange", time.Minute, func(ctx context.Context) error {
		o, err := perfdhcp(ctx, b, 10, options{period: time.Second})
		if err == nil && o.completed == 0 {
			err = errors.New("no exchange was completed")
		}
		return err
	})
}
