package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// figures are the results for a subject. Rates are completed exchanges per second.
type figures struct {
	Clean     int
	Failovers []failoverResult // for each of leaderFaults
	Storms    []stormResult    // for each of stormRates
	Equal     []rateDelays     // for each of equalRates
	Hall      time.Duration    // the longest wait after a power-on
	Costs     []cost
	Replies   float64 // per message, with the recorded values of secs
	SecsCost  float64 // the processor time with these values, divided by that with secs 0
}

// runResult is the result of a run at one rate.
type runResult struct {
	completed  int     // exchanges per second
	offerDrops float64 // percent
	ackDrops   float64
	offer, ack []time.Duration // delays
	clients    int             // that have sent a message; only if all messages were captured
	whole      []time.Duration // from the first message of a client to its ACK; likewise
}

// String returns the line that -v prints.
func (o runResult) String() string {
	text := fmt.Sprintf("%6d/s, drops %.2f %% and %.2f %%", o.completed, o.offerDrops, o.ackDrops)
	if len(o.ack) > 0 {
		text += fmt.Sprintf(", delays %v and %v", delaysOf(o.offer), delaysOf(o.ack))
	}
	return text
}

// cleanDrops is the share of unanswered messages that still counts as clean, in percent.
const cleanDrops = 0.1

// ramp raises the rate until the completed rate is clearly below the requested rate, which means that the
// server or perfdhcp is saturated. If even the first rate is not clean, ramp lowers the rate. Finally it
// bisects twice between the highest clean rate and the lowest rate that is not clean.
func ramp(name string, first int, opts options, hold func(rate int) (runResult, error)) (figures, error) {
	var f figures
	try := func(rate int) (clean bool, o runResult, err error) {
		o, err = hold(rate)
		if err != nil {
			return false, o, err
		}
		clean = o.offerDrops <= cleanDrops && o.ackDrops <= cleanDrops
		if opts.verbose {
			fmt.Printf("%-26s rate %6d: %s\n", name, rate, o)
		}
		if clean {
			f.Clean = max(f.Clean, o.completed)
		}
		return clean, o, nil
	}
	low, high := 0, 0
	for rate := first; rate <= opts.last; rate = rate * 3 / 2 {
		clean, o, err := try(rate)
		if err != nil {
			return f, err
		}
		if clean {
			low = rate
		} else if high == 0 {
			high = rate
		}
		if o.completed < rate*8/10 {
			break
		}
	}
	for rate := first / 2; low == 0 && rate > 50; rate /= 2 {
		clean, _, err := try(rate)
		if err != nil {
			return f, err
		}
		if clean {
			low = rate
		} else {
			high = rate
		}
	}
	for range 2 {
		if low == 0 || high <= low {
			break
		}
		middle := (low + high) / 2
		clean, _, err := try(middle)
		if err != nil {
			return f, err
		}
		if clean {
			low = middle
		} else {
			high = middle
		}
	}
	return f, nil
}

// cleanWait is the time for which a run of the ramp waits for its last answers. With a longer wait, a server
// with a long queue would pass rates that it cannot sustain, because it works off its backlog meanwhile.
const cleanWait = 100 * time.Millisecond

// sustain runs one rate of the ramp, and then lets the server work off its backlog.
func sustain(ctx context.Context, b *testbed, rate int, opts options) (runResult, error) {
	o, err := offerRate(ctx, b, rate, opts.period, cleanWait)
	if err != nil || o.offerDrops+o.ackDrops == 0 {
		return o, err
	}
	return o, waitAnswers(ctx, b)
}

// perfdhcp runs one rate for a while.
func perfdhcp(ctx context.Context, b *testbed, rate int, opts options) (runResult, error) {
	return offerRate(ctx, b, rate, opts.period, time.Second)
}

// offerRate starts new clients at a rate during period, and then gives the server the time wait to answer.
func offerRate(ctx context.Context, b *testbed, rate int, period, wait time.Duration) (runResult, error) {
	return hit(ctx, b, period, "-r", strconv.Itoa(rate), "-R", strconv.Itoa(1<<22),
		"-W", strconv.FormatInt(wait.Microseconds(), 10), "-p", strconv.Itoa(int(period.Seconds())))
}

// hit runs perfdhcp once. Exit status 3 means that some exchanges were not completed, which is a result and
// not an error.
func hit(ctx context.Context, b *testbed, period time.Duration, wanted ...string) (runResult, error) {
	args := b.arguments(wanted...)
	out, err := b.load.Exec(ctx, "perfdhcp", args...)
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != 3) {
		return runResult{}, fmt.Errorf("perfdhcp %s: %w", strings.Join(args, " "), err)
	}
	return parse(out, period)
}

var (
	gotPattern   = regexp.MustCompile(`received packets: ([0-9]+)`)
	dropsPattern = regexp.MustCompile(`drops ratio: ([0-9.]+) %`)
)

// parse reads perfdhcp's report, in which the figures of DISCOVER-OFFER come before those of REQUEST-ACK.
// parse computes the rate itself, because perfdhcp includes the wait for the last answers in the test time.
func parse(out string, period time.Duration) (runResult, error) {
	got := gotPattern.FindAllStringSubmatch(out, -1)
	drops := dropsPattern.FindAllStringSubmatch(out, -1)
	o := runResult{offerDrops: 100, ackDrops: 100}
	if len(got) != 2 {
		return o, fmt.Errorf("perfdhcp: no figures of both exchanges in its report:\n%s", out)
	}
	acks, err := strconv.Atoi(got[1][1])
	if err != nil {
		return o, fmt.Errorf("perfdhcp: received packets %q: %w", got[1][1], err)
	}
	o.completed = int(float64(acks) / period.Seconds())
	for i, to := range []*float64{&o.offerDrops, &o.ackDrops} {
		if i < len(drops) {
			if *to, err = strconv.ParseFloat(drops[i][1], 64); err != nil {
				return o, fmt.Errorf("perfdhcp: drops ratio %q: %w", drops[i][1], err)
			}
		}
	}
	return o, nil
}
