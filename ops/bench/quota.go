package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"port67/ops/lab"
)

const (
	// A limited node may compute for quota in each quotaPeriod, as if it had a small machine of its own.
	quota, quotaPeriod = 20 * time.Millisecond, 100 * time.Millisecond
	// A rate is within a cluster's capacity if 99 of 100 new clients have their address after inTime.
	inTime = 500 * time.Millisecond
	// limited is part of the names of subjects with limited nodes.
	limited = "a fifth of a core"
)

// withQuota limits each node of a cluster to the quota.
func withQuota(start starterFunc) starterFunc {
	return func(ctx context.Context, opts options) (*testbed, error) {
		b, err := start(ctx, opts)
		if err != nil {
			return nil, err
		}
		var groups []string
		stop := b.stop
		b.stop = func() error {
			err := stop()
			for _, group := range groups {
				err = errors.Join(err, os.Remove(group))
			}
			return err
		}
		for _, n := range b.nodes {
			group, err := limit(n)
			if group != "" {
				groups = append(groups, group)
			}
			if err != nil {
				return nil, errors.Join(fmt.Errorf("limit of %s by a cgroup: %w", n.Name, err), b.stop())
			}
		}
		return b, nil
	}
}

// limit moves a node into a new cgroup with the quota, and returns the folder of the cgroup.
func limit(n *lab.Node) (group string, err error) {
	root := "/sys/fs/cgroup/cpu"
	settings := [][2]string{
		{"cpu.cfs_period_us", fmt.Sprint(quotaPeriod.Microseconds())},
		{"cpu.cfs_quota_us", fmt.Sprint(quota.Microseconds())},
	}
	if _, err := os.Stat(root); err != nil { // cgroup v2
		root = "/sys/fs/cgroup"
		settings = [][2]string{{"cpu.max", fmt.Sprint(quota.Microseconds(), quotaPeriod.Microseconds())}}
	}
	group = filepath.Join(root, fmt.Sprintf("port67-bench-%d-%s", os.Getpid(), n.Name))
	if err := os.Mkdir(group, 0o755); err != nil {
		return "", err
	}
	for _, s := range append(settings, [2]string{"cgroup.procs", strconv.Itoa(n.PID())}) {
		if err := os.WriteFile(filepath.Join(group, s[0]), []byte(s[1]), 0); err != nil {
			return group, err
		}
	}
	return group, nil
}

// capacity returns the highest rate at which 99 of 100 new clients have their address in time. It raises the
// rate by half until a rate fails, and then bisects three times.
func capacity(ctx context.Context, name string, b *testbed, opts options) (int, error) {
	low, high := 0, 0
	for rate, bisections := opts.first/2, 0; bisections <= 3 && rate > 0 && rate <= opts.last; {
		o, err := captured(b, func() (runResult, error) { return perfdhcp(ctx, b, rate, opts) })
		if err != nil {
			return 0, err
		}
		served := 0
		for _, took := range o.whole {
			if took <= inTime {
				served++
			}
		}
		if opts.verbose {
			fmt.Printf("%-26s rate %6d: %s; %d of %d in time\n", name, rate, o, served, o.clients)
		}
		// perfdhcp sends less than the requested rate if it lacks processor time.
		if sent := rate * int(opts.period/time.Second); 100*served >= 99*o.clients && 100*o.clients >= 97*sent {
			low = rate
		} else {
			high = rate
		}
		if rate = low * 3 / 2; high > 0 {
			rate = (low + high) / 2
			bisections++
		}
	}
	return low, nil
}

// capacities compares limited clusters with one limited node.
func capacities(found map[string][]figures, dhcp6 bool) table.Writer {
	t := table.NewWriter()
	t.AppendHeader(table.Row{"relay agent sends to all nodes, unless the load is spread", "new clients /s", "÷ one node"})
	single := 0
	each(found, dhcp6, func(s subject, f figures) {
		if !strings.Contains(s.name, limited) {
			return
		}
		if strings.Contains(s.name, "one node") {
			single = f.Clean
		}
		t.AppendRow(table.Row{s.name, f.Clean, ratio(f.Clean, single)})
	})
	return t
}
