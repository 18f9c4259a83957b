package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

const (
	// A limited node may compute for quota in each period, as if it had a small machine of its own.
	quota = 20 * time.Millisecond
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
		if err := b.lab.Limit(quota); err != nil {
			return nil, errors.Join(err, b.stop())
		}
		return b, nil
	}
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
