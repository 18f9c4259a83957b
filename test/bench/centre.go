package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"golang.org/x/sys/unix"

	"port67/internal/wallclock"
)

// Every few seconds a node evaluates its alarms. At the large size that takes about 2 % of a core, which is
// more than most jobs need. So a short job with a limit has three times as many rounds.
//
// The second table compares small jobs with a peer in the same run. Its processor times include dhcpctl.
//
// "config apply" changes the DNS server of one subnet of the large site, with its preview. Kea has the same
// subnets, reservations and leases, and reloads its file.
//
// "sync isc" adds one host to a file with 2,000 hosts in 80 subnets, and all hosts have asked for their
// addresses. The node and dhcpctl of the last release import the same file. The wait includes the ping of
// 200 ms that an import from dhcpd turns on. For "sync kea", each host has two classes, as xCAT writes them.
//
// "block add", the search and the DNS queries run on half of the large site.
//
// The benchmark fails in these cases, each judged by the median of the rounds:
//
//   - a new client waits for more than 250 ms;
//   - a job about one machine or zone needs more than twice the processor time at the large size. A job that
//     applies a configuration, searches all names or judges all pools has no such limit;
//   - a job of the second table costs more than its limit in comparisons.go;
//   - a refusal takes more than a second;
//   - a job has a wrong result, or a node needs more than 600 MiB. The table then lacks that job and all
//     later jobs.
//
// "go run ./test/bench -only 'data centre.*fetch'" measures a single job, and "-only 'small change'" the
// second table. -racks sets another number of subnets. -bin names a folder with other programs to measure,
// and -beside a folder with those of the last release. With a single job, "-profiles FOLDER -period 10s"
// writes profiles of the larger node.

// inCentre is the name prefix of the jobs of the data centre, for -only.
const inCentre = "data centre: "

// racksMin gives the usual size two racks: the last, which can have settings of its own, and another.
const racksMin = 20

// rowIdle is the last row of the table.
const rowIdle = "one idle second of an empty node (subtracted above)"

// The figures of a job.
const (
	costUsual   = "processor time at the usual size, ms"
	costLarge   = "processor time at the large size, ms"
	costElapsed = "duration at the large size, ms"
)

// The benchmark fails above these limits.
const (
	growthMax    = 2    // processor time at the large size, as a multiple of that at the usual size
	waitMaxMs    = 250  // of a new client
	refusalMaxMs = 1000 // until a script or label is refused
)

const (
	// A job is repeated until repeatFor has passed, and must have ended after jobMax.
	repeatFor, jobMax = 500 * time.Millisecond, time.Minute
	// A node is quiet if it computes for less than a tenth of quietFor.
	quietFor = 100 * time.Millisecond
	// Every few seconds a node evaluates its alarms, which costs more than most jobs and grows with the site.
	// So a job with a limit is measured so often that the median is a measurement without that evaluation.
	limitedRepeats = 3
)

// measureCentres builds a data centre of each size, and adds the rounds of the selected jobs to found. Unlike
// a subject, a data centre stays for all rounds, because building it takes longer than a round.
func measureCentres(ctx context.Context, opts options, found map[string][]figures) (err error) {
	var selected []job
	for _, j := range jobs() {
		if opts.wants(subject{name: inCentre + j.name}) {
			selected = append(selected, j)
		}
	}
	if len(selected) == 0 {
		return nil
	}
	usual, err := startCentre(ctx, opts, opts.racks/10, (*centre).fill)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, usual.stop()) }()
	large, err := startCentre(ctx, opts, opts.racks, (*centre).fill)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, large.stop()) }()
	found[inCentre+rowIdle] = append(found[inCentre+rowIdle], figures{Costs: []cost{
		{costUsual, 1000 * usual.idle.Seconds()},
		{costLarge, 1000 * large.idle.Seconds()},
	}})
	for _, j := range selected {
		rounds, err := j.measure(ctx, usual, large, opts)
		if err != nil {
			return fmt.Errorf("%s%s: %w", inCentre, j.name, err)
		}
		found[inCentre+j.name] = append(found[inCentre+j.name], rounds...)
		if err := keep(found, opts.keep); err != nil {
			return err
		}
	}
	return nil
}

// measure alternates between the sizes, so that a change in the speed of the machine affects both.
func (j job) measure(ctx context.Context, usual, large *centre, opts options) (rounds []figures, err error) {
	for _, c := range []*centre{usual, large} {
		if err := c.configure(ctx, j.settings); err != nil {
			return nil, err
		}
	}
	profiled := profileAll(ctx, large.nodes, opts)
	count := opts.rounds
	if !j.mayGrow && j.step == 0 {
		count *= limitedRepeats
	}
	for range count {
		atUsual, _, err := j.alone(ctx, usual)
		if err != nil {
			return nil, err
		}
		atLarge, elapsed, err := j.alone(ctx, large)
		if err != nil {
			return nil, err
		}
		longest, err := j.longestWait(ctx, large)
		if err != nil {
			return nil, err
		}
		if opts.verbose {
			fmt.Printf("%s: %v and %v of processor time, in %v; wait %v\n",
				j.name, atUsual, atLarge, elapsed, longest)
		}
		rounds = append(rounds, figures{Costs: []cost{
			{costUsual, 1000 * atUsual.Seconds()},
			{costLarge, 1000 * atLarge.Seconds()},
			{costElapsed, 1000 * elapsed.Seconds()},
			{rowWait, 1000 * longest.Seconds()},
		}})
	}
	return rounds, profiled()
}

// alone returns the node's processor time for one run of the job without other clients, and the duration of
// the run. The processor time includes the work that the node does until it is quiet again, but not the time
// that an idle node needs.
func (j job) alone(ctx context.Context, c *centre) (used, elapsed time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, jobMax)
	defer cancel()
	before, err := c.getReady(ctx, j.prepare)
	if err != nil {
		return 0, 0, err
	}
	if j.step > 0 {
		return j.byMedianStep(ctx, c)
	}
	began := time.Now()
	ctlBefore := c.ctlTime
	count, err := j.repeat(ctx, c)
	if err != nil {
		return 0, 0, err
	}
	elapsed = time.Since(began)
	after, err := awaitQuiet(ctx, c.node.PID())
	if err != nil {
		return 0, 0, err
	}
	used, err = c.withoutIdle(after-before, time.Since(began))
	if err != nil {
		return 0, 0, err
	}
	if j.withCtl {
		used += c.ctlTime - ctlBefore
	}
	return used / time.Duration(count), elapsed / time.Duration(count), nil
}

// byMedianStep measures each step of a job, and multiplies the median by the number of steps. That leaves out
// the evaluations of the alarms, which every run of a long job includes.
func (j job) byMedianStep(ctx context.Context, c *centre) (used, elapsed time.Duration, err error) {
	began := time.Now()
	ran := make(chan error, 1)
	go func() {
		_, err := j.repeat(ctx, c)
		ran <- err
	}()
	tick := time.NewTicker(j.step)
	defer tick.Stop()
	var steps series
	before, failed := processorTime(c.node.PID())
	for {
		select {
		case <-tick.C:
			after, err := processorTime(c.node.PID())
			failed = errors.Join(failed, err)
			steps = append(steps, float64(after-before))
			before = after
		case err := <-ran:
			if err := errors.Join(err, failed); err != nil {
				return 0, 0, err
			}
			slices.Sort(steps)
			perStep, err := c.withoutIdle(time.Duration(steps.median()), j.step)
			return perStep * time.Duration(len(steps)), time.Since(began), err
		}
	}
}

// withoutIdle subtracts from a processor time what an idle node needs in the same period.
func (c *centre) withoutIdle(used, period time.Duration) (time.Duration, error) {
	used -= time.Duration(period.Seconds() * float64(c.idle))
	if used <= 0 {
		return 0, fmt.Errorf("the idle node has needed %v per second, which is more than with the job", c.idle)
	}
	return used, nil
}

// longestWait returns the longest wait of the new clients that arrive during the job.
func (j job) longestWait(ctx context.Context, c *centre) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, jobMax)
	defer cancel()
	if _, err := c.getReady(ctx, j.prepare); err != nil {
		return 0, err
	}
	// The clients arrive for longer than the limit, so that a stall at the end of the job exceeds it, too.
	const linger = 2 * waitMaxMs * time.Millisecond
	_, longest, err := amongClients(ctx, c.testbed, siteRate, linger, func(*crowd) error {
		_, err := j.repeat(ctx, c)
		return err
	})
	return longest, err
}

// repeat runs the job, and returns the number of runs.
func (j job) repeat(ctx context.Context, c *centre) (count int, err error) {
	for began := time.Now(); count < j.runs || j.runs == 0 && time.Since(began) < repeatFor; count++ {
		c.turn++
		if err := j.run(c, ctx); err != nil {
			return 0, err
		}
	}
	return count, nil
}

// measureIdle sets idle to the quietest of three seconds. The node must still be empty, so that no work that
// grows with the site is subtracted from a job.
func (c *centre) measureIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, jobMax)
	defer cancel()
	before, err := c.getReady(ctx, nil)
	if err != nil {
		return err
	}
	var seconds []time.Duration
	for range 3 {
		wallclock.Sleep(ctx, time.Second)
		after, err := processorTime(c.node.PID())
		if err != nil {
			return err
		}
		seconds = append(seconds, after-before)
		before = after
	}
	c.idle = slices.Min(seconds)
	return ctx.Err()
}

// getReady calls prepare unless it is nil, and returns the processor time of the quiet node. It forces a
// garbage collection, which costs more than many jobs, and would otherwise fall into one of them by chance.
func (c *centre) getReady(ctx context.Context, prepare func(*centre, context.Context) error,
) (time.Duration, error) {
	if prepare != nil {
		c.turn++
		if err := prepare(c, ctx); err != nil {
			return 0, err
		}
	}
	if _, err := c.node.Profile(ctx, "heap?gc=1"); err != nil {
		return 0, err
	}
	return awaitQuiet(ctx, c.node.PID())
}

// awaitQuiet waits until a server is quiet, and returns its processor time.
func awaitQuiet(ctx context.Context, pid int) (time.Duration, error) {
	for {
		before, errBefore := processorTime(pid)
		if !wallclock.Sleep(ctx, quietFor) {
			return 0, fmt.Errorf("the server is still busy: %w", ctx.Err())
		}
		after, err := processorTime(pid)
		if err := errors.Join(errBefore, err); err != nil || after-before < quietFor/10 {
			return after, err
		}
	}
}

// processorTime reads the clock of clock_getcpuclockid(3), because lab.Node.CPUTime has steps of 10 ms.
func processorTime(pid int) (time.Duration, error) {
	const schedulerClock = 2
	var t unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t); err != nil {
		return 0, fmt.Errorf("processor time of the server: %w", err)
	}
	return time.Duration(t.Nano()), nil
}

// childrenTime returns the processor time of all child processes that have ended.
func childrenTime() time.Duration {
	var usage unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_CHILDREN, &usage) // It fails only with invalid arguments.
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// centreTable returns the table of the data centre.
func centreTable(found map[string][]figures, racks int) table.Writer {
	t := newTable("job", fmt.Sprint(racks/10, " subnets, ms"), fmt.Sprint(racks, " subnets, ms"), "ratio",
		"limit", "longest wait, ms")
	for _, j := range append(jobs(), job{name: rowIdle, mayGrow: true}) {
		rounds := found[inCentre+j.name]
		if len(rounds) == 0 {
			continue
		}
		limit := fmt.Sprint(growthMax)
		if j.mayGrow {
			limit = "-"
		}
		t.AppendRow(table.Row{
			j.name, costText(rounds, costUsual), costText(rounds, costLarge),
			costSeries(rounds, costLarge).ratio(costSeries(rounds, costUsual)), limit, costText(rounds, rowWait),
		})
	}
	return t
}

// checkCentre returns an error for each limit that a job or a comparison exceeds.
func checkCentre(found map[string][]figures) (err error) {
	median := func(name, what string) float64 { return costSeries(found[inCentre+name], what).median() }
	atMost := func(name, what string, limit float64) {
		if got := median(name, what); got > limit {
			err = errors.Join(err, fmt.Errorf("%s%s: %s: %.1f, want at most %.1f", inCentre, name, what, got, limit))
		}
	}
	for _, j := range jobs() {
		atMost(j.name, rowWait, waitMaxMs)
		if !j.mayGrow {
			atMost(j.name, costLarge, growthMax*median(j.name, costUsual))
		}
		if j.refusal {
			atMost(j.name, costElapsed, refusalMaxMs)
		}
	}
	for _, c := range comparisons() {
		atMost(c.name, rowWait, waitMaxMs)
		if c.ratioMax > 0 {
			atMost(c.name, costOurs, c.ratioMax*median(c.name, costPeer))
		}
		if c.costMaxMs > 0 {
			atMost(c.name, costOurs, c.costMaxMs)
		}
	}
	return err
}
