package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
)

// The figures of a peak, and the suffixes of their names for the peers.
const (
	peakRate, peakCost   = "clients per second", "µs per client"
	ofLastRelease, ofKea = " of the last release", " of Kea"
)

const (
	// atPeak is the name prefix of the peaks.
	atPeak = "peak: "
	// underWay is the number of new clients that wait for an answer at any time. A leader is then always busy,
	// and no queue overflows.
	underWay = 1024
	// Each round gives each server peakTurns turns of peakTurn. The turns are short, so that a change in the
	// speed of the machine affects all servers.
	peakTurns = 8
	peakTurn  = time.Second
)

// peak is a subject whose processor time per client is compared with that of the last release, and of one
// Kea of the same protocol.
type peak struct {
	subject
	six bool
}

func peaks() []peak {
	return []peak{
		{subject{name: atPeak + "one node", start: startCluster(1, toOne)}, false},
		{subject{name: atPeak + "three nodes", start: startCluster(3, broadcast)}, false},
		{subject{name: atPeak + six + "one node", start: startCluster6(1, toOne6)}, true},
		{subject{name: atPeak + six + "three nodes", start: startCluster6(3, multicast)}, true},
	}
}

// measurePeaks adds the turns of the selected peaks to found.
func measurePeaks(ctx context.Context, opts options, found map[string][]figures) error {
	for _, p := range peaks() {
		if opts.beside == "" || !opts.wants(p.subject) {
			continue
		}
		turns, err := p.alternate(ctx, opts)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		found[p.name] = append(found[p.name], turns...)
	}
	return keep(found, opts.keep)
}

// alternate saturates the subject and its peers in turn.
func (p peak) alternate(ctx context.Context, opts options) (turns []figures, err error) {
	starters := []starterFunc{
		p.start,
		withBeside(p.start),
		starter(serverOptions{six: p.six, patient: true}, startKea),
	}
	var queues []*queue
	defer func() {
		for _, q := range queues {
			err = errors.Join(err, q.stop())
		}
	}()
	for _, start := range starters {
		q, err := startQueue(ctx, start, opts)
		if err != nil {
			return nil, err
		}
		queues = append(queues, q)
	}
	profiled := profileAll(ctx, queues[0].bed.nodes, opts)
	for turn := range opts.rounds * peakTurns {
		for i := range queues {
			if err := queues[(turn+i)%len(queues)].saturate(); err != nil {
				return nil, err
			}
		}
		var f figures
		for i, whose := range []string{"", ofLastRelease, ofKea} {
			f.Costs = append(f.Costs, cost{peakRate + whose, queues[i].rate}, cost{peakCost + whose, queues[i].micros})
		}
		if opts.verbose {
			fmt.Printf("%s: %.0f/s and %.0f µs; last release %.0f/s and %.0f µs; Kea %.0f/s and %.0f µs\n", p.name,
				queues[0].rate, queues[0].micros, queues[1].rate, queues[1].micros, queues[2].rate, queues[2].micros)
		}
		turns = append(turns, f)
	}
	return turns, profiled()
}

// queue is an endless line of new clients in front of a server.
type queue struct {
	bed   *testbed
	crowd *crowd // only its socket and its dialect are used
	next  uint32 // the number of the next client
	pids  []int  // of the servers

	// The clients per second in the last turn, and the processor time of all nodes per client.
	rate, micros float64
}

func startQueue(ctx context.Context, start starterFunc, opts options) (*queue, error) {
	bed, err := start(ctx, opts)
	if err != nil {
		return nil, err
	}
	q := &queue{bed: bed}
	for _, n := range bed.nodes {
		q.pids = append(q.pids, n.PID())
	}
	if len(bed.nodes) == 0 {
		pid, err := keaPID(bed.lab.Node(1))
		if err != nil {
			return nil, errors.Join(err, bed.stop())
		}
		q.pids = []int{pid}
	}
	if q.crowd, err = openCrowd(bed); err != nil {
		return nil, errors.Join(err, bed.stop())
	}
	return q, nil
}

// processorTime returns the time that all servers have used.
func (q *queue) processorTime() (sum time.Duration, err error) {
	for _, pid := range q.pids {
		used, err := processorTime(pid)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

func (q *queue) stop() error { return errors.Join(q.crowd.conn.Close(), q.bed.stop()) }

// saturate plays one turn.
func (q *queue) saturate() error {
	before, err := q.processorTime()
	if err != nil {
		return err
	}
	bound, inTurn, err := q.serve(time.Now().Add(peakTurn))
	if err != nil {
		return err
	}
	after, err := q.processorTime()
	if err != nil {
		return err
	}
	q.rate = float64(inTurn) / peakTurn.Seconds()
	q.micros = float64((after - before).Microseconds()) / float64(max(1, bound))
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
	t := newTable("server", "µs per client", "÷ one Kea", "clients/s", "÷ one Kea")
	for _, p := range peaks() {
		turns := found[p.name]
		if len(turns) == 0 {
			continue
		}
		row := table.Row{p.name[len(atPeak):]}
		for _, what := range []string{peakCost, peakRate} {
			ours := costSeries(turns, what)
			row = append(row, costText(turns, what), ours.ratio(costSeries(turns, what+ofKea)))
		}
		t.AppendRow(row)
	}
	return t
}
