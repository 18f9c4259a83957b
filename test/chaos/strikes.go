package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/test/lab"
)

// strike injects a fault, and returns a short description of its targets. experiment.mend repairs the fault.
type strike func(ctx context.Context, s *experiment, dice *rand.Rand) (string, error)

// harm is the part of a fault that affects one node.
type harm func(ctx context.Context, s *experiment, m *member, dice *rand.Rand) error

// kind is a kind of fault.
type kind struct {
	name   string
	alone  bool                       // never combined: its guarantees need healthy peers
	single bool                       // harms only one node, so new clients must be served meanwhile
	lacks  func(s *experiment) string // returns why it is unavailable; nil if it is always available
	strike strike
}

// kinds lists all kinds of faults. It never changes.
var kinds = []kind{
	{name: "kill -9 of a node", single: true, strike: killing(one)},
	{name: "kill -9 of the leader", single: true, strike: killing(leader)},
	{name: "kill -9 of most nodes", strike: killing(most)},
	{name: "kill -9 of all nodes", strike: killing(everyone)},
	{name: "SIGSTOP of a node", single: true, strike: each(one, stopped)},
	{name: "SIGSTOP of the leader", single: true, strike: each(leader, stopped)},
	{name: "SIGSTOP of most nodes", strike: each(most, stopped)},
	{name: "no file descriptor left", single: true, strike: each(leader, useUpDescriptors)},
	{name: "restart with drain", single: true, strike: each(one, drainAndEnd)},
	{name: "machine asleep", single: true, strike: sleep},
	{name: "machine paused, clocks too", single: true, strike: pause},
	{name: "wall clock stepped", single: true, strike: stepWall},
	{name: "certificates due", strike: certificatesDue},
	{name: "switched off until certificates ran out", alone: true, strike: certificatesRunOut},

	{name: "cut off: a node from its peers", single: true, strike: cutting(one, lab.Cut{What: lab.Peers})},
	{
		name: "cut off: the leader from its peers", single: true,
		strike: cutting(leader, lab.Cut{What: lab.Peers}),
	},
	{name: "cut off: all nodes from each other", strike: cutting(everyone, lab.Cut{What: lab.Peers})},
	{
		name: "cut off: a node hears no peer", single: true,
		strike: cutting(one, lab.Cut{What: lab.Peers, In: true}),
	},
	{
		name: "cut off: no peer hears the leader", single: true,
		strike: cutting(leader, lab.Cut{What: lab.Peers, Out: true}),
	},
	{
		name: "cut off: a node from its clients", single: true,
		strike: cutting(one, lab.Cut{What: lab.Clients}),
	},
	{
		name: "cut off: the leader from its clients", single: true,
		strike: cutting(leader, lab.Cut{What: lab.Clients}),
	},
	{
		name: "cut off: no client hears a node", single: true,
		strike: cutting(one, lab.Cut{What: lab.Clients, Out: true}),
	},
	{name: "cut off: two halves", strike: parting(halves)},
	{name: "cut off: all but one bridge", strike: parting(bridge)},
	{name: "cut off: a ring is left", lacks: fewNodes, strike: parting(ring)},
	{name: "cut off: a rack", lacks: noRacks, strike: darkRack},
	{name: "packets lost: peers", strike: losing(lab.Peers)},
	{name: "packets lost: clients", strike: losing(lab.Clients)},
	{name: "packets late, lost, twice, out of order", single: true, lacks: noNetem, strike: netem},
	{
		name: "packets lost: 30 % of the leader's", single: true,
		strike: cutting(leader, lab.Cut{What: lab.Peers, Percent: 30}),
	},
	{
		name: "packets lost: the leader's large ones", single: true,
		strike: cutting(leader, lab.Cut{What: lab.Peers, Above: 1200}),
	},
	{name: "calls blocked: of a node", single: true, strike: blocking(one)},
	{name: "calls blocked: of the leader", single: true, strike: blocking(leader)},
	{name: "slow link", single: true, strike: slowLink},

	{name: "slow disk", strike: slowDisk},
	{name: "slow disk of the leader", single: true, strike: each(leader, slowLeader)},
	{name: "hanging disk", single: true, strike: spoiling(hangingDisk)},
	{name: "failing disk", single: true, strike: spoiling(failingDisk)},
	{name: "full disk", single: true, strike: filling(one)},
	{name: "full disks everywhere", strike: filling(everyone)},
	{name: "disk set back", alone: true, strike: setBack},

	{name: "leadership moved", single: true, strike: moveLeader},
	{name: "leadership moved to a stopped node", strike: moveLeaderTo(stopped)},
	{name: "leadership moved to a slow node", strike: moveLeaderTo(slowed)},
	{name: "leadership moved twice", strike: moveLeaderTwice},
	{name: "leadership moved in an election", strike: moveLeaderInElection},
	{name: "drained and taken back", single: true, strike: drainAndBack},
	{name: "member removed, another joined", alone: true, strike: exchange},
}

// nodePicker picks the targets of a fault.
type nodePicker func(ctx context.Context, s *experiment, dice *rand.Rand) []*member

func one(_ context.Context, s *experiment, dice *rand.Rand) []*member { return s.some(dice, 1) }

func most(_ context.Context, s *experiment, dice *rand.Rand) []*member {
	return s.some(dice, len(s.members)/2+1)
}

func everyone(_ context.Context, s *experiment, dice *rand.Rand) []*member {
	return s.some(dice, len(s.members))
}

// leader picks the leader, or any node if the leader is unknown.
func leader(ctx context.Context, s *experiment, dice *rand.Rand) []*member {
	for _, m := range s.some(dice, len(s.members)) {
		known, err := m.status(ctx)
		if err != nil {
			continue
		}
		for _, other := range s.members {
			if other.Name == known.GetLeaderName() && other.fit() {
				return []*member{other}
			}
		}
	}
	return s.some(dice, 1)
}

// some returns up to n running nodes.
func (s *experiment) some(dice *rand.Rand, n int) []*member {
	var fit []*member
	for _, i := range dice.Perm(len(s.members)) {
		if s.members[i].fit() {
			fit = append(fit, s.members[i])
		}
	}
	return fit[:min(n, len(fit))]
}

func names(list []*member) string {
	out := humanize.Each(list, func(m *member) string { return m.Name })
	slices.Sort(out)
	if len(out) == 0 {
		return "nobody is left"
	}
	return strings.Join(out, ", ")
}

// each applies do to every chosen node.
func each(who nodePicker, do harm) strike {
	return func(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
		hit := who(ctx, s, dice)
		for _, m := range hit {
			// A node that has exited by itself in the meantime is checked when it is restarted.
			if err := do(ctx, s, m, dice); err != nil && !errors.Is(err, lab.ErrStopped) {
				return "", err
			}
		}
		return names(hit), nil
	}
}

func useUpDescriptors(_ context.Context, _ *experiment, m *member, _ *rand.Rand) (err error) {
	if m.relieve == nil {
		m.excuse = "too many open files" // It exits if it cannot begin a new segment of its log.
		m.relieve, err = m.UseUpDescriptors()
	}
	return err
}

func killing(who nodePicker) strike {
	return each(who, func(_ context.Context, _ *experiment, m *member, _ *rand.Rand) error { return m.kill() })
}

func (m *member) halt() error {
	m.stopped = true
	return m.Stop()
}

// drainAndEnd drains and stops a node, as an operator would.
func drainAndEnd(ctx context.Context, s *experiment, m *member, _ *rand.Rand) error {
	m.away = true
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := m.Terminate(ctx); err != nil {
		s.fail("%s was told to drain and ended with: %v", m.Name, err)
	}
	return nil
}

// sleep simulates a suspended machine: nothing runs, and CLOCK_MONOTONIC_RAW stops.
func sleep(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	d := time.Second + time.Duration(dice.Int64N(int64(12*time.Second)))
	return s.doze(ctx, dice, d, func(w *faultSettings, d time.Duration) { w.Raw -= d })
}

// pauseMax is shorter than the pause allowance of the configuration (safety.md §2, the assumption).
const pauseMax = 900 * time.Millisecond

// pause simulates a paused virtual machine, on which all clocks stop.
func pause(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	return s.doze(ctx, dice, pauseMax, func(w *faultSettings, d time.Duration) {
		d = min(d, pauseMax)
		w.Raw, w.Boot, w.Wall = w.Raw-d, w.Boot-d, w.Wall-d
	})
}

// doze pauses a node for a while, and changes its clocks before it resumes.
func (s *experiment) doze(ctx context.Context, dice *rand.Rand, d time.Duration,
	clocks func(*faultSettings, time.Duration),
) (string, error) {
	hit := s.some(dice, 1)
	if len(hit) == 0 {
		return names(hit), nil
	}
	m := hit[0]
	began := time.Now()
	if err := m.halt(); err != nil {
		return "", err
	}
	if err := pass(ctx, d); err != nil {
		return "", err
	}
	clocks(&m.wrong, time.Since(began))
	if err := m.tell(); err != nil {
		return "", err
	}
	m.stopped = false
	return fmt.Sprintf("%s for %.1f s", m.Name, time.Since(began).Seconds()), m.Cont()
}

// stepWall permanently steps the wall clock of a node.
func stepWall(_ context.Context, s *experiment, dice *rand.Rand) (string, error) {
	hit := s.some(dice, 1)
	if len(hit) == 0 {
		return names(hit), nil
	}
	by := time.Duration(dice.Int64N(int64(20*time.Hour))) - 10*time.Hour
	if dice.IntN(2) == 0 {
		by /= 10_000 // Steps of seconds are as harmful as steps of hours, and harder to notice.
	}
	hit[0].wrong.Wall += by
	return fmt.Sprintf("%s by %v", hit[0].Name, by.Round(time.Millisecond)), hit[0].tell()
}

// certificateLife is the validity period of node certificates.
const certificateLife = 365 * 24 * time.Hour

// certificatesDue advances the date until all nodes need new certificates, regardless of other faults.
func certificatesDue(_ context.Context, s *experiment, _ *rand.Rand) (string, error) {
	return "all nodes", s.goOn(certificateLife * 3 / 4)
}

// certificatesRunOut simulates a cluster that is powered on after two years of downtime.
func certificatesRunOut(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	hit, err := killing(everyone)(ctx, s, dice)
	return hit, errors.Join(err, s.goOn(2*certificateLife))
}

// goOn advances the date of all nodes.
func (s *experiment) goOn(by time.Duration) error {
	for _, m := range s.members {
		m.wrong.Wall += by
		if err := m.tell(); err != nil {
			return err
		}
	}
	return nil
}

func drainAndBack(ctx context.Context, s *experiment, dice *rand.Rand) (string, error) {
	hit := s.some(dice, 1)
	for _, m := range hit {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		m.drained = true
		if _, err := adminv1.NewClusterServiceClient(m.conn).DrainNode(ctx,
			&adminv1.DrainNodeRequest{Node: m.Name}); err != nil {
			return names(hit) + ", perhaps: " + short(err), nil
		}
	}
	return names(hit), nil
}

// undrain reverts drainAndBack.
func (m *member) undrain(ctx context.Context) error {
	if !m.drained {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, err := adminv1.NewClusterServiceClient(m.conn).UndrainNode(ctx, &adminv1.UndrainNodeRequest{Node: m.Name})
	m.drained = err != nil
	return err
}

// short formats an error as one short line.
func short(err error) string {
	text, _, _ := strings.Cut(err.Error(), "\n")
	return text[:min(len(text), 150)]
}
