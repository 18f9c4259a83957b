package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
)

// secsSubject is the name of the subject that compares the recorded values of secs with 0.
const secsSubject = "secs of real clients"

const (
	secsRate  = 200 // new clients per second; few, because a busy leader answers alone in any case
	secsPairs = 7   // of runs with and without the recorded values
	// The benchmark fails above these replies per message, or this ratio of processor times.
	repliesMax, secsCostMax = 1.05, 1.1
)

// firstSecs holds the values of secs in a client's first DISCOVER, REQUEST and renewal.
type firstSecs struct{ discover, request, renewal uint16 }

// recordedSecs returns the values of the clients in server/rehearsal/testdata/recordings. All recorded DHCPv6
// clients begin with an elapsed time below 0.1 s.
func recordedSecs() []firstSecs {
	return []firstSecs{
		{4, 18, 0},        // iPXE
		{45799, 45799, 0}, // GRUB
		{0, 2, 0},         // U-Boot
		{0, 0, 7},         // dhcpcd
		{1, 1, 0},         // systemd-networkd
		{},                // UEFI, dhclient and udhcpc
	}
}

// compareSecs alternates between clients that begin with secs 0 and clients like the recorded ones, and
// returns the medians.
func compareSecs(ctx context.Context, b *testbed, opts options) (f figures, err error) {
	var replies, ratios series
	for range secsPairs {
		zero, _, errZero := crowdCost(ctx, b, nil, opts.period)
		took, perMessage, err := crowdCost(ctx, b, recordedSecs(), opts.period)
		if err := errors.Join(errZero, err); err != nil {
			return f, err
		}
		if opts.verbose {
			fmt.Printf("%s: %.3f replies per message, %v; with secs 0, %v\n", secsSubject, perMessage, took, zero)
		}
		replies = append(replies, perMessage)
		ratios = append(ratios, took.Seconds()/zero.Seconds())
	}
	slices.Sort(replies)
	slices.Sort(ratios)
	return figures{Replies: replies.median(), SecsCost: ratios.median()}, nil
}

// crowdCost binds new clients for a period. It returns the processor time of all nodes, and the number of
// replies per message.
func crowdCost(ctx context.Context, b *testbed, secs []firstSecs, period time.Duration,
) (took time.Duration, replies float64, err error) {
	before, err := cpuTimes(b.nodes)
	if err != nil {
		return 0, 0, err
	}
	c, err := openCrowd(b)
	if err != nil {
		return 0, 0, err
	}
	c.secs = secs
	ctx, stop := context.WithTimeout(ctx, period+time.Minute)
	defer stop()
	errRun := c.run(ctx, int(secsRate*period.Seconds()), secsRate, 0)
	after, err := cpuTimes(b.nodes)
	for i := range after {
		took += after[i] - before[i]
	}
	return took, float64(c.replies) / float64(c.messages), errors.Join(errRun, err, ctx.Err())
}

// secsFigures returns the replies per message and the ratios of processor time of all rounds.
func secsFigures(found map[string][]figures) (replies, ratios series) {
	return seriesOf(found[secsSubject], func(f figures) float64 { return f.Replies }),
		seriesOf(found[secsSubject], func(f figures) float64 { return f.SecsCost })
}

// secsTable returns the results of compareSecs, next to their limits.
func secsTable(found map[string][]figures) table.Writer {
	t := newTable(secsSubject, "measured", "limit")
	if replies, ratios := secsFigures(found); len(replies) > 0 {
		t.AppendRow(table.Row{"replies per message", replies.text(2), repliesMax})
		t.AppendRow(table.Row{"processor time ÷ that with secs 0", ratios.text(2), secsCostMax})
	}
	return t
}

// checkSecs returns an error if a result of compareSecs exceeds its limit.
func checkSecs(found map[string][]figures) error {
	replies, ratios := secsFigures(found)
	if replies.median() > repliesMax || ratios.median() > secsCostMax {
		return fmt.Errorf("%s: %.2f replies per message and %.2f times the processor time, want at most %v and %v",
			secsSubject, replies.median(), ratios.median(), repliesMax, secsCostMax)
	}
	return nil
}
