package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"port67/ops/load"
)

// equalRates returns the rates at which the delays of all servers are compared, because a server's maximum
// rate says little about normal operation.
func equalRates() []int { return []int{300, 1000, 2000} }

// rateDelays holds the delays at one rate.
type rateDelays struct {
	Offer, Ack delays
	Renewal    delays // 0 if not measured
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
	if strings.HasPrefix(name, blind) { // The blind responder does not support renewals.
		return all, nil
	}
	return all, renewingAtEqualRates(ctx, name, b, opts, all)
}

// renewingAtEqualRates adds the delays of renewals.
func renewingAtEqualRates(ctx context.Context, name string, b *testbed, opts options, all []rateDelays) error {
	return withClients(ctx, b, 1<<24, func(ctx context.Context, l *load.Load) error {
		for i, rate := range equalRates() {
			clients := rate * int(opts.period/time.Second)
			crowd := l.Add(load.Group{Clients: clients, Rate: equalRates()[1], Plan: load.Plan{Silent: true}})
			within, stop := context.WithTimeout(ctx, time.Minute)
			err := crowd.WaitBound(within, clients)
			late := within.Err() != nil
			stop()
			if late && ctx.Err() == nil {
				return nil // The server cannot bind enough clients at that rate.
			}
			if err != nil {
				return err
			}
			o, err := sampled(b, func() (runResult, error) { return renew(ctx, crowd, rate) })
			if err != nil {
				return err
			}
			if opts.verbose {
				fmt.Printf("%-26s rate %6d: renewals %v\n", name, rate, delaysOf(o.ack))
			}
			all[i].Renewal = delaysOf(o.ack)
		}
		return nil
	})
}

// waits returns the table of delays at equal rates.
func waits(found map[string][]figures, dhcp6 bool) table.Writer {
	offer, answer := "OFFER", "ACK"
	if dhcp6 {
		offer, answer = "ADVERTISE", "REPLY"
	}
	header := table.Row{"at equal rates: p50, p99"}
	for _, rate := range equalRates() {
		header = append(header, fmt.Sprintf("%d/s %s", rate, offer), fmt.Sprintf("%d/s %s", rate, answer))
	}
	if !dhcp6 {
		for _, rate := range equalRates() {
			header = append(header, fmt.Sprintf("%d/s renewal", rate))
		}
		header = append(header, "power-on: p50, p99, last")
	}
	t := table.NewWriter()
	t.AppendHeader(header)
	each(found, dhcp6, func(s subject, f figures) {
		row := table.Row{s.name}
		for _, w := range f.Equal {
			row = append(row, w.Offer, w.Ack)
		}
		for _, w := range f.Equal {
			if !dhcp6 {
				row = append(row, orNone(w.Renewal.P50 > 0, w.Renewal))
			}
		}
		if !dhcp6 {
			row = append(row, orNone(f.Hall.Last > 0, f.Hall))
		}
		if len(f.Equal) > 0 {
			t.AppendRow(row)
		}
	})
	return t
}
