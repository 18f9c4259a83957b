package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"port67/internal/wallclock"
	"port67/test/lab"
)

// These texts end the names of the subjects whose leaders fail. The second subject runs the programs of
// -beside.
const (
	inFailovers     = " in failovers"
	besideFailovers = inFailovers + ", last release"
)

const (
	// The leader fails after faultAfter, while new clients arrive for failoverLasts.
	faultAfter, failoverLasts = 1500 * time.Millisecond, 4500 * time.Millisecond
	// A busy leader has busyRate new clients per second, and is also paused for busyPause. The pause makes it
	// hand clients over even on a fast machine.
	idleRate, busyRate = 300, 2000
	busyPause          = 180 * time.Millisecond
	// An election has random waits, and waits for the disk. The median of a few failovers would exceed its limit
	// by chance, so each round has several.
	failoverRepeats = 5
)

// leaderFault is a way in which a leader fails.
type leaderFault struct {
	name   string
	strike func(ctx context.Context, l *lab.Lab, leader int) error
	busy   bool
	limit  time.Duration // of the median pause, as the README states it; 0: none
	times  int           // in each round; 0: once
}

func leaderFaults() []leaderFault {
	const endedMax, silentMax = 100 * time.Millisecond, 750 * time.Millisecond
	kill := func(_ context.Context, l *lab.Lab, leader int) error { return l.Node(leader).Kill() }
	freeze := func(_ context.Context, l *lab.Lab, leader int) error { return l.Node(leader).Stop() }
	silence := func(ctx context.Context, l *lab.Lab, leader int) error {
		return l.Partition(ctx, leader, lab.Peers|lab.Clients)
	}
	return []leaderFault{
		{name: "its process dies", strike: kill, limit: endedMax, times: failoverRepeats},
		{name: "its process dies, busy", strike: kill, busy: true, limit: endedMax},
		{name: "its machine falls silent", strike: silence, limit: silentMax, times: failoverRepeats},
		{name: "its machine falls silent, busy", strike: silence, busy: true, limit: silentMax},
		{name: "its process freezes", strike: freeze},
		{name: "its process freezes, busy", strike: freeze, busy: true},
	}
}

// failoverResult holds the measurements of one failover.
type failoverResult struct {
	Fault         int           // index in leaderFaults
	Pause         time.Duration // the longest time without an ACK
	Retransmitted int           // clients
}

// withBeside returns a starter that runs the programs of -beside.
func withBeside(start starterFunc) starterFunc {
	return func(ctx context.Context, opts options) (*testbed, error) {
		opts.bin = opts.beside
		return start(ctx, opts)
	}
}

// failovers lets the leader of a subject fail in each way.
func failovers(ctx context.Context, name string, b *testbed, opts options) (f figures, err error) {
	for i, fault := range leaderFaults() {
		for range max(1, fault.times) {
			leader, err := settledLeader(ctx, b.lab)
			if err != nil {
				return f, err
			}
			r, err := failover(ctx, b, fault, leader)
			if err != nil {
				return f, fmt.Errorf("%s: %w", fault.name, err)
			}
			r.Fault = i
			f.Failovers = append(f.Failovers, r)
			if opts.verbose {
				fmt.Printf("%-26s %s: %v, %d clients retransmitted\n", name, fault.name, r.Pause, r.Retransmitted)
			}
			if err := revive(ctx, b.lab, leader); err != nil {
				return f, err
			}
		}
	}
	return f, nil
}

// settledLeader waits until all nodes own buckets, and returns the leader.
func settledLeader(ctx context.Context, l *lab.Lab) (int, error) {
	err := lab.Poll(ctx, "buckets for all nodes", time.Minute, func(ctx context.Context) error {
		s, err := l.Status(ctx, 1)
		if err == nil && slices.ContainsFunc(s.Members, func(m lab.Member) bool { return m.Buckets == 0 }) {
			err = errors.New("a node has none")
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	return l.Leader(ctx)
}

// revive starts a node again after any fault.
func revive(ctx context.Context, l *lab.Lab, i int) error {
	if l.Node(i).Running() {
		if err := l.Node(i).Kill(); err != nil {
			return err
		}
	}
	return errors.Join(l.Heal(ctx, i), l.Node(i).Start(), l.WaitServing(ctx, i))
}

// failover strikes the leader while new clients arrive, and waits until all of them have an address.
func failover(ctx context.Context, b *testbed, fault leaderFault, leader int) (failoverResult, error) {
	c, err := openCrowd(b)
	if err != nil {
		return failoverResult{}, err
	}
	rate := idleRate
	if fault.busy {
		rate = busyRate
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	ran := make(chan error, 1)
	go func() { ran <- c.run(ctx, int(float64(rate)*failoverLasts.Seconds()), rate, 0) }()
	wallclock.Sleep(ctx, faultAfter/2)
	if fault.busy {
		err = pause(ctx, b.lab.Node(leader))
	}
	wallclock.Sleep(ctx, faultAfter/2)
	struck := time.Now()
	if err := errors.Join(err, fault.strike(ctx, b.lab, leader), <-ran, ctx.Err()); err != nil {
		return failoverResult{}, err
	}
	var r failoverResult
	var acked []time.Duration
	for _, client := range c.clients {
		acked = append(acked, client.began+client.waited)
		if client.waited >= firstRetry-time.Second {
			r.Retransmitted++
		}
	}
	r.Pause = longestPause(acked, struck.Sub(c.began), failoverLasts)
	return r, nil
}

func pause(ctx context.Context, n *lab.Node) error {
	err := n.Stop()
	wallclock.Sleep(ctx, busyPause)
	return errors.Join(err, n.Cont())
}

// longestPause returns the longest time without an ACK that includes a moment between begin and end.
func longestPause(acked []time.Duration, begin, end time.Duration) (pause time.Duration) {
	instants := append(slices.Clone(acked), end)
	slices.Sort(instants)
	for i := 1; i < len(instants); i++ {
		if instants[i] > begin && instants[i-1] < end {
			pause = max(pause, instants[i]-instants[i-1])
		}
	}
	return pause
}

// pausesOf returns the pauses after the fault with an index, in milliseconds.
func pausesOf(rounds []figures, fault int) series {
	return failoverSeries(rounds, fault, func(r failoverResult) float64 { return 1000 * r.Pause.Seconds() })
}

func retransmissionsOf(rounds []figures, fault int) series {
	return failoverSeries(rounds, fault, func(r failoverResult) float64 { return float64(r.Retransmitted) })
}

// failoverSeries returns one figure of every failover after the fault with an index.
func failoverSeries(rounds []figures, fault int, figure func(failoverResult) float64) (s series) {
	for _, f := range rounds {
		for _, r := range f.Failovers {
			if r.Fault == fault {
				s = append(s, figure(r))
			}
		}
	}
	slices.Sort(s)
	return s
}

// failoverTable returns the table of failovers.
func failoverTable(found map[string][]figures) table.Writer {
	t := newTable("the leader", "no ACK, ms", "limit", "clients that retransmit")
	each(found, func(s subject, protocol string, rounds []figures) {
		if !strings.HasSuffix(s.name, inFailovers) {
			return
		}
		for i, fault := range leaderFaults() {
			t.AppendRow(table.Row{
				protocol + fault.name, pausesOf(rounds, i).text(0),
				series{float64(fault.limit.Milliseconds())}.orNone(0), retransmissionsOf(rounds, i).text(0),
			})
		}
	})
	return t
}

// checkFailover returns an error for each fault whose median pause exceeds its limit.
func checkFailover(found map[string][]figures) (err error) {
	each(found, func(s subject, protocol string, rounds []figures) {
		if !strings.HasSuffix(s.name, inFailovers) {
			return
		}
		for i, fault := range leaderFaults() {
			pauses := pausesOf(rounds, i)
			median := pauses.median()
			if fault.limit > 0 && median > float64(fault.limit.Milliseconds()) {
				err = errors.Join(err, fmt.Errorf("%s%s: the median of %d failovers is %.0f ms, want at most %v",
					protocol, fault.name, len(pauses), median, fault.limit))
			}
		}
	})
	return err
}
