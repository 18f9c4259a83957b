package main

import (
	"context"
	"fmt"
)

// equalRates returns the rates at which the delays of all servers are compared, because a server's maximum
// rate says little about normal operation.
func equalRates() []int { return []int{300, 1000, 2000} }

// rateDelays holds the delays at one rate.
type rateDelays struct {
	Offer, Ack delays
}

// atEqualRates measures the delays at each of the equal rates.
func atEqualRates(ctx context.Context, name string, b *testbed, opts options) (all []rateDelays, err error) {
	if _, err := perfdhcp(ctx, b, equalRates()[0], opts); err != nil { // Warm up.
		return nil, err
	}
	for _, rate := range equalRates() {
		o, err := sampled(b, func() (runResult, error) { return perfdhcp(ctx, b, rate, opts) })
		if err != nil {
			return nil, err
		}
		if opts.verbose {
			fmt.Printf("%-26s rate %6d: %s\n", name, rate, o)
		}
		all = append(all, rateDelays{Offer: delaysOf(o.offer), Ack: delaysOf(o.ack)})
	}
	return all, nil
}
