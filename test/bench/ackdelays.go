package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ackDelays is the name of the comparison of ACK delays with those of the last release. Both clusters run at
// the same time and get their clients in turn, because the speed of a machine changes more between two runs
// than a release changes the delay.
const ackDelays = "ACK delays"

func ackRates() []int { return equalRates()[:2] }

// ackFigure returns the name of the median delay at a rate, in ms. whose is "" or ofLastRelease.
func ackFigure(rate int, whose string) string { return fmt.Sprint(rate, whose) }

// measureAckDelays adds the turns of the comparison to found, if it is selected.
func measureAckDelays(ctx context.Context, opts options, found map[string][]figures) (err error) {
	if opts.beside == "" || !opts.wants(subject{name: ackDelays}) {
		return nil
	}
	start := startCluster(3, broadcast)
	ours, err := start(ctx, opts)
	if err != nil {
		return fmt.Errorf("%s: %w", ackDelays, err)
	}
	defer func() { err = errors.Join(err, ours.stop()) }()
	last, err := withBeside(start)(ctx, opts)
	if err != nil {
		return fmt.Errorf("%s: %w", ackDelays, err)
	}
	defer func() { err = errors.Join(err, last.stop()) }()
	beds := map[string]*testbed{"": ours, ofLastRelease: last}
	order := []string{"", ofLastRelease}
	for turn := range opts.rounds * peakTurns {
		var f figures
		for _, rate := range ackRates() {
			for i := range order {
				whose := order[(turn+i)%len(order)]
				delay, err := ackDelay(ctx, beds[whose], rate)
				if err != nil {
					return fmt.Errorf("%s: %w", ackDelays, err)
				}
				f.Costs = append(f.Costs, cost{ackFigure(rate, whose), 1000 * delay.Seconds()})
				if opts.verbose {
					fmt.Printf("%s%s at %d/s: %v\n", ackDelays, whose, rate, delay.Round(time.Microsecond))
				}
			}
		}
		found[ackDelays] = append(found[ackDelays], f)
	}
	return keep(found, opts.keep)
}

// ackDelay returns the median delay of the ACKs in one turn.
func ackDelay(ctx context.Context, b *testbed, rate int) (time.Duration, error) {
	o, err := captured(b, func() (runResult, error) { return offerRate(ctx, b, rate, peakTurn, cleanWait) })
	return delaysOf(o.ack).P50, err
}
