package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
)

// The figures of a peak.
const (
	peakRate       = "clients per second"
	peakCost       = "µs per client"
	peakRateBeside = "clients per second of the last release"
	peakCostBeside = "µs per client of the last release"
)

const (
	// atPeak is the name prefix of the peaks.
	atPeak = "peak: "
	// underWay is the number of new clients that wait for an answer at any time. A leader is then always busy,
	// and no queue overflows.
	underWay = 1024
	// Each round gives each server peakTurns turns of peakTurn. The turns are short, so that a change in the
	// speed of the machine affects both servers.
	peakTurns = 8
	peakTurn  = time.Second
)

// peaks returns the subjects whose peak is compared with that of the last release.
func peaks() []subject {
	return []subject{
		{name: atPeak + "one node", start: startCluster(1, toOne)},
		{name: atPeak + "three nodes", start: startCluster(3, broadcast)},
	}
}

// measurePeaks adds the turns of the selected peaks to found.
func measurePeaks(ctx context.Context, opts options, found map[string][]figures) error {
	for _, s := range peaks() {
		if opts.beside == "" || !opts.wants(s) {
			continue
		}
		turns, err := alternate(ctx, s, opts)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		found[s.name] = append(found[s.name], turns...)
	}
	return keep(found, opts.keep)
}

// alternate saturates a subject and the same subject of the last release in turn.
func alternate(ctx context.Context, s subject, opts options) (turns []figures, err error) {
	ours, err := startQueue(ctx, s.start, opts)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, ours.stop()) }()
	theirs, err := startQueue(ctx, withBeside(s.start), opts)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, theirs.stop()) }()
	profiled := profileAll(ctx, ours.bed.nodes, opts)
	for turn := range opts.rounds * peakTurns {
		order := []*queue{ours, theirs}
		if turn%2 == 1 {
			slices.Reverse(order)
		}
		for _, q := range order {
			if err := q.saturate(); err != nil {
				return nil, err
			}
		}
		if opts.verbose {
			fmt.Printf("%s: %.0f/s and %.0f µs; last release %.0f/s and %.0f µs\n",
				s.name, ours.rate, ours.micros, theirs.rate, theirs.micros)
		}
		turns = append(turns, figures{Costs: []cost{
			{peakRate, ours.rate},
			{peakCost, ours.micros},
			{peakRateBeside, theirs.rate},
			{peakCostBeside, theirs.micros},
		}})
	}
	return turns, profiled()
}

// queue is an endless line of new clients in front of a server.
type queue struct {
	bed   *testbed
	crowd *crowd // only its socket and its dialect are used
	next  uint32 // the number of the next client

	// The clients per second in the last turn, and the processor time of all nodes per client.
	rate, micros float64
}

func startQueue(ctx context.Context, start starterFunc, opts options) (*queue, error) {
	bed, err := start(ctx, opts)
	if err != nil {
		return nil, err
	}
	c, err := openCrowd(bed)
	if err != nil {
		return nil, errors.Join(err, bed.stop())
	}
	return &queue{bed: bed, crowd: c}, nil
}

func (q *queue) stop() error { return errors.Join(q.crowd.conn.Close(), q.bed.stop()) }

// saturate plays one turn.
func (q *queue) saturate() error {
	before, err := cpuTimes(q.bed.nodes)
	if err != nil {
		return err
	}
	bound, inTurn, err := q.serve(time.Now().Add(peakTurn))
	if err != nil {
		return err
	}
	after, err := cpuTimes(q.bed.nodes)
	if err != nil {
		return err
	}
	var used time.Duration
	for i := range after {
		used += after[i] - before[i]
	}
	q.rate = float64(inTurn) / peakTurn.Seconds()
	q.micros = float64(used.Microseconds()) / float64(max(1, bound))
	return nil
}

// serve starts a new client for each client that is answered before end, and then waits for the rest. It
// returns the number of clients that got an address, in all and before end.
func (q *queue) serve(end time.Time) (bound, inTurn int, err error) {
	c := q.crowd
	if err := c.conn.SetReadDeadline(end.Add(time.Second)); err != nil {
		return 0, 0, err
	}
	awaits := map[uint32]messageRole{}
	for buffer := make([]byte, 1500); ; {
		early := time.Now().Before(end)
		for early && len(awaits) < underWay {
			awaits[q.next] = offers
			c.send(c.start(q.next))
			q.next++
		}
		if len(awaits) == 0 {
			return bound, inTurn, nil
		}
		n, _, err := c.conn.ReadFromUDPAddrPort(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) { // These clients do not retransmit.
			return bound, inTurn, nil
		}
		if err != nil {
			return 0, 0, err
		}
		client, is, next := c.read(buffer[:n])
		switch awaited, known := awaits[client]; {
		case !known || is != awaited && is != refuses:
		case is == offers:
			awaits[client] = confirms
			c.send(next)
		case is == refuses:
			delete(awaits, client)
		default:
			delete(awaits, client)
			bound++
			if early {
				inTurn++
			}
		}
	}
}

// peakTable returns the table of the peaks.
func peakTable(found map[string][]figures) table.Writer {
	t := newTable("server", "clients/s", "ratio to the last release", "µs per client", "ratio to the last release")
	for _, s := range peaks() {
		if turns := found[s.name]; len(turns) > 0 {
			t.AppendRow(table.Row{
				s.name[len(atPeak):],
				costText(turns, peakRate), costSeries(turns, peakRate).ratio(costSeries(turns, peakRateBeside)),
				costText(turns, peakCost), costSeries(turns, peakCost).ratio(costSeries(turns, peakCostBeside)),
			})
		}
	}
	return t
}
