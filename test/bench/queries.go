package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// queriesPerRun is the number of DNS queries in one run of their job.
const queriesPerRun = 10_000

// serveNames is fill, with DNS names for the machines.
func (c *centre) serveNames(ctx context.Context) error {
	if err := c.fill(ctx); err != nil {
		return err
	}
	if err := c.configure(ctx, settings{top: "ddns: {domain: example.org}\n"}); err != nil {
		return err
	}
	return c.awaitNames(ctx)
}

// askForNames asks for the addresses of machines in all racks, one after the other, as a resolver does.
func (c *centre) askForNames(ctx context.Context) error {
	client := dns.Client{Timeout: jobMax}
	var conn *dns.Conn
	err := c.load.In(func() (err error) {
		conn, err = client.DialContext(ctx, c.node.Addr+":53")
		return err
	})
	if err != nil {
		return err
	}
	defer conn.Close()
	for i := range queriesPerRun {
		m := inRack((c.turn+i*37)%c.racks, (c.turn+i/7)%leasesPerRack)
		query := new(dns.Msg).SetQuestion(m.name+".example.org.", dns.TypeA).SetEdns0(1232, false)
		answer, _, err := client.ExchangeWithConnContext(ctx, query, conn)
		if err != nil {
			return err
		}
		if err := expect(fmt.Sprint(answer.Answer), m.address+"]"); err != nil {
			return err
		}
	}
	return nil
}

// startDnsmasq starts dnsmasq with the names of a data centre in a file of hosts.
func startDnsmasq(ctx context.Context, opts options) (*peer, error) {
	b, err := startEmpty(ctx, opts)
	if err != nil {
		return nil, err
	}
	c := &centre{testbed: b, node: b.lab.Node(1), racks: opts.racks}
	pid, err := c.runDnsmasq(ctx)
	if err != nil {
		return nil, errors.Join(err, b.stop())
	}
	change := func(ctx context.Context) (time.Duration, error) {
		c.turn++
		return processorTimeFor(ctx, pid, func() error { return c.askForNames(ctx) })
	}
	return &peer{change, b.stop}, nil
}

func (c *centre) runDnsmasq(ctx context.Context) (pid int, err error) {
	var hosts strings.Builder
	for i := range c.racks * leasesPerRack {
		m := inRack(i/leasesPerRack, i%leasesPerRack)
		fmt.Fprintf(&hosts, "%s %s.example.org\n", m.address, m.name)
	}
	file := filepath.Join(c.node.Dir, "hosts")
	if err := os.WriteFile(file, []byte(hosts.String()), 0o600); err != nil {
		return 0, err
	}
	server, err := c.node.StartBackground("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv",
		"--no-hosts", "--addn-hosts="+file, "--bind-interfaces", "--listen-address="+c.node.Addr)
	if err != nil {
		return 0, err
	}
	return server.PID(), c.awaitNames(ctx)
}
