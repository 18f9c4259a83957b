package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The rows with which dhcpctl device is compared.
const (
	rowLeaseAddress = "show a lease by its address, ms"
	rowLeaseName    = "show a lease by its exact name, ms"
)

// deviceCostMax is the maximum time of dhcpctl device, as a multiple of the time of dhcpctl lease show.
const deviceCostMax = 3

// checkLookUps fails if dhcpctl device is too slow on the large site.
func checkLookUps(found map[string][]figures) (err error) {
	for _, rows := range [][2]string{{rowAddress, rowLeaseAddress}, {rowName, rowLeaseName}} {
		device := costSeries(found[siteOfNode], rows[0]).median()
		lease := costSeries(found[siteOfNode], rows[1]).median()
		if device > deviceCostMax*lease {
			err = errors.Join(err, fmt.Errorf("%s: %s: %.0f, want at most %d times the %.0f of lease show",
				siteOfNode, rows[0], device, deviceCostMax, lease))
		}
	}
	return err
}

// ofNode measures one node of Port67. Each time includes the start of dhcpctl.
func (s *site) ofNode(ctx context.Context) error {
	for _, step := range []func(context.Context) error{s.limitMemory, s.importLeases, s.restart, s.operate, s.list} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// limitMemory restarts the node with a /proc/meminfo that shows the memory that capacity.md advises. Unlike
// a cgroup, the file does not end a node that needs more, so the table shows the excess.
func (s *site) limitMemory(ctx context.Context) error {
	program, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", s.node.PID()))
	if err != nil {
		return err
	}
	mib := cmp.Or(s.memory, 200+400*s.size/1_000_000)
	meminfo := filepath.Join(s.node.Dir, "meminfo")
	script := fmt.Sprintf("#!/bin/sh\nexec unshare -m sh -c 'mount --bind \"$0\" /proc/meminfo && exec \"$@\"' %q %q \"$@\"\n",
		meminfo, program)
	s.node.Daemon = filepath.Join(s.node.Dir, "limited")
	err = errors.Join(
		os.WriteFile(meminfo, fmt.Appendf(nil, "MemTotal: %d kB\n", mib<<10), 0o600),
		os.WriteFile(s.node.Daemon, []byte(script), 0o700),
		s.node.Terminate(ctx))
	if err != nil {
		return err
	}
	_, err = s.untilFirstACK(ctx, s.node.Start)
	return err
}

// apply applies the configuration of the site with a DNS server. It fails if the preview is incomplete.
func (s *site) apply(ctx context.Context, dns string) error {
	var text strings.Builder
	fmt.Fprintf(&text, "lease: {default: 24h, max: 24h}\noptions: {domain-name-servers: [%s]}\nsubnets:\n"+
		"  - {prefix: 10.64.0.0/10, pools: [10.80.0.0-10.127.255.250], options: {routers: [10.67.0.1]}}\n", dns)
	for i := range s.subnets() {
		fmt.Fprintf(&text, "  - {prefix: %[1]s.0/24, pools: [%[1]s.2-%[1]s.254], options: {routers: [%[1]s.1]}}\n",
			siteNetwork(i))
	}
	file := filepath.Join(s.lab.Dir(), "site.yaml")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		return err
	}
	out, err := s.lab.Ctl(ctx, 1, "config", "apply", "--timeout", "2m", file)
	if s.verbose && dns != firstDNS {
		fmt.Printf("%.2000s", out)
	}
	return err
}

func (s *site) importLeases(ctx context.Context) error {
	if err := s.apply(ctx, firstDNS); err != nil {
		return err
	}
	var took time.Duration
	_, longest, err := amongClients(ctx, s.testbed, siteRate, 0, func(*crowd) (err error) {
		took, err = fill(ctx, s.lab, s.size)
		return err
	})
	if err != nil {
		return err
	}
	s.add(rowImport, took.Seconds())
	s.add("longest wait of a new client during the import, ms", 1000*longest.Seconds())
	return s.addPeak("peak memory of the import, MiB", s.node.PID())
}

func (s *site) restart(ctx context.Context) error {
	if err := s.node.Terminate(ctx); err != nil {
		return err
	}
	took, err := s.untilFirstACK(ctx, s.node.Start)
	s.add(rowStart, took.Seconds())
	return err
}

// operate makes three changes, and then looks up devices.
func (s *site) operate(ctx context.Context) error {
	profiled := profileAll(ctx, s.nodes, s.options)
	device := func(key string) (string, error) { return s.lab.Ctl(ctx, 1, "device", key) }
	lease := func(key string) (string, error) { return s.lab.Ctl(ctx, 1, "lease", "show", key) }
	return errors.Join(
		s.addChanges(ctx, 3, func(dns string) error { return s.apply(ctx, dns) }),
		s.addLookUps(rowAddress, siteAddress, device),
		s.addLookUps(rowName, siteName, device),
		s.addLookUps(rowLeaseAddress, siteAddress, lease),
		s.addLookUps(rowLeaseName, siteName, lease),
		s.addPeak(rowPeak, s.node.PID()),
		profiled())
}

func (s *site) list(ctx context.Context) error {
	began := time.Now()
	if _, err := s.lab.Ctl(ctx, 1, "device", "list", "--limit", "50", "--timeout", "2m"); err != nil {
		return err
	}
	s.add("list the first 50 devices, s", time.Since(began).Seconds())
	return s.addPeak("peak memory after that list, MiB", s.node.PID())
}
