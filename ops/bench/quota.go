package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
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
	group = filepath.Join(root, fmt.Sprintf("port67-bench-%d", n.PID()))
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

// trials is the number of rates that are tried for each limited subject.
const trials = 14

// staircase looks for a capacity. It raises the rate after each success and lowers it after each failure, so
// that one disturbed trial does not bound the result, as it would in a bisection.
type staircase struct {
	rate   float64
	failed bool  // a trial has failed
	around []int // the rates after the first failure
}

// note records the result of a trial, and chooses the next rate.
func (s *staircase) note(inTime bool) {
	const coarse, fine = 1.25, 1.06
	if s.failed {
		s.around = append(s.around, int(s.rate))
	}
	switch {
	case inTime && !s.failed:
		s.rate *= coarse
	case inTime:
		s.rate *= fine
	case !s.failed:
		s.rate, s.failed = s.rate/math.Sqrt(coarse), true
	default:
		s.rate /= fine
	}
}

// capacity returns the rate at which half of the trials succeed, or 0 if no trial has failed.
func (s *staircase) capacity() int {
	if len(s.around) == 0 {
		return 0
	}
	slices.Sort(s.around)
	return s.around[len(s.around)/2]
}

// compareLimited adds the capacities of limited subjects to found. The subjects take turns for each trial,
// because the speed of a virtual machine can change by a third within a minute.
func compareLimited(ctx context.Context, list []subject, opts options, found map[string][]figures,
) (err error) {
	beds, stairs := make([]*testbed, len(list)), make([]staircase, len(list))
	for i, s := range list {
		if beds[i], err = s.start(ctx, opts); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		defer func() { err = errors.Join(err, beds[i].stop()) }()
		stairs[i].rate = float64(opts.first / 2)
	}
	for range trials {
		for i, s := range list {
			ok, err := trial(ctx, s.name, beds[i], int(stairs[i].rate), opts)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			stairs[i].note(ok)
		}
	}
	for i, s := range list {
		found[s.name] = append(found[s.name], figures{Clean: stairs[i].capacity()})
	}
	return nil
}

// trial holds a rate, and reports whether 99 of 100 new clients have their address in time.
func trial(ctx context.Context, name string, b *testbed, rate int, opts options) (bool, error) {
	o, err := captured(b, func() (runResult, error) { return perfdhcp(ctx, b, rate, opts) })
	if err != nil {
		return false, err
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
	sent := rate * int(opts.period/time.Second)
	return 100*served >= 99*o.clients && 100*o.clients >= 97*sent, nil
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
