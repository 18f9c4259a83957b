package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"port67/ops/load"
)

const (
	// hallClients is the number of clients that are powered on within one second, as after a power cut.
	hallClients = 50_000
	// hallMax is the time limit for the last client.
	hallMax = 150 * time.Second
)

// powerOnDelays holds the times from the first DISCOVER to the ACK when a whole site is powered on: the median, the
// 99th percentile and the maximum.
type powerOnDelays struct{ P50, P99, Last time.Duration }

func (h powerOnDelays) String() string {
	if h.Last >= hallMax {
		return fmt.Sprintf("%.1f, %.1f, over %.0f s", h.P50.Seconds(), h.P99.Seconds(), hallMax.Seconds())
	}
	return fmt.Sprintf("%.1f, %.1f, %.1f s", h.P50.Seconds(), h.P99.Seconds(), h.Last.Seconds())
}

// switchedOn measures the power-on of a site. The clients retransmit as real clients do, after 4, 8 and 16
// seconds.
func switchedOn(ctx context.Context, b *testbed) (h powerOnDelays, err error) {
	err = withClients(ctx, b, 2<<24, func(ctx context.Context, l *load.Load) error {
		crowd := l.Add(load.Group{Clients: hallClients, Rate: hallClients, Plan: load.Plan{Silent: true}})
		within, stop := context.WithTimeout(ctx, hallMax)
		defer stop()
		if err := crowd.WaitBound(within, hallClients); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		waited := crowd.Report().DORA
		at := func(permille int) time.Duration {
			if i := min(hallClients*permille/1000, hallClients-1); i < len(waited) {
				return waited[i]
			}
			return hallMax
		}
		h = powerOnDelays{at(500), at(990), at(1000)}
		return nil
	})
	return h, err
}
