package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"port67/ops/load"
	"port67/test/lab"
)

// patience is the time limit for events that must happen eventually. It is generous because the machine may
// be busy, and is not a guarantee of the product.
const patience = 4 * time.Minute

// experiment is a lab with clients, administrators and faults.
type experiment struct {
	*lab.Lab
	*eventLog
	o       options
	dice    *rand.Rand // for choices outside the schedule
	members []*member
	load    *load.Load
	stay    []*load.Crowd // clients that keep their leases permanently
	crowd6  *crowd6
	admins  *admins
	judge   judge
	can     kernelFeatures
	counts  []count // by kind
	broken  []span
}

// span is a period with a fault, in the load's time.
type span struct{ from, to time.Duration }

// recovery is the time that the nodes may need to agree again after a fault is repaired.
const recovery = 10 * time.Second

// count holds the statistics of one kind of fault.
type count struct {
	times int
	pause time.Duration // the longest time in which no client received an ACK
	wait  time.Duration // the longest wait of a new client while a majority was healthy; 0: never judged
	ends  int           // leases that expired although their clients tried to renew
}

// run runs the experiment and reports its result.
func run(ctx context.Context, o options) error {
	s := &experiment{
		eventLog: newEventLog(os.Stdout), o: o, dice: diceOf(o.seed, 3), judge: newJudge(),
		counts: make([]count, len(kinds)),
	}
	s.say("seed %d: %d nodes in %d racks, faults for %v; to repeat: make chaos SEED=%d TIME=%v", o.seed,
		o.nodes, o.racks, o.time, o.seed, o.time)
	build := []string{"-tags", "faults,grpcnotrace", "-ldflags=-w"}
	if o.race {
		build = append(build, "-race")
	}
	l, err := lab.New(ctx, o.withPrograms(lab.Options{
		Nodes: o.nodes, Racks: o.racks, Config: content{}.text(), Build: build, DataSize: "192m", IPv6: true,
		Patience: patience, Log: s, OwnSignals: true, LogLevel: "debug",
	}))
	if err != nil {
		return err
	}
	s.Lab = l
	err = s.play(ctx)
	if err != nil && ctx.Err() == nil {
		s.fail("%v", err)
	}
	wrong := s.failures()
	if len(wrong) > 0 {
		err = errors.Join(fmt.Errorf("%d violations (seed %d):\n%s\n\nwhat happened last:\n%s",
			len(wrong), o.seed, strings.Join(wrong, "\n"), s.last(40)),
			keepLogs(l, filepath.Join(o.logs, fmt.Sprint(o.seed))))
	}
	return errors.Join(err, l.Close())
}

// keepLogs copies the nodes' logs to a folder that outlives the lab.
func keepLogs(l *lab.Lab, dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, n := range l.Nodes() {
		if err := os.WriteFile(filepath.Join(dir, n.Name+".log"), []byte(n.Log()), 0o644); err != nil {
			return err
		}
	}
	return fmt.Errorf("the nodes' logs are in %s", dir)
}

// play starts clients and administrators, injects faults until the time is up, and checks the results.
func (s *experiment) play(ctx context.Context) error {
	for _, n := range s.Nodes() {
		m, err := newMember(n, s.dice)
		if err != nil {
			return err
		}
		defer m.conn.Close()
		s.members = append(s.members, m)
	}
	s.can = s.explore(ctx)
	stop, err := s.startClients(ctx)
	if err != nil {
		return err
	}
	s.admins = newAdmins(s.eventLog, s.members, s.o.seed)
	stopAdmins := s.admins.start(ctx)
	err = s.inject(ctx)
	stopAdmins()
	if err == nil && len(s.failures()) == 0 {
		err = s.settle(ctx)
	}
	if err := stop(); err != nil && ctx.Err() == nil {
		s.fail("the load: %v", err)
	}
	s.table(os.Stdout)
	return err
}

// inject runs rounds of faults until the time is up or a check fails.
func (s *experiment) inject(ctx context.Context) error {
	if err := s.steady(ctx); err != nil {
		return err
	}
	open := s.open()
	p := newPlan(s.o.seed, len(open), func(i int) bool { return kinds[open[i]].alone })
	for end := s.now() + s.o.time; s.now() < end && len(s.failures()) == 0; {
		v := p.next()
		began, ended := s.load.Now(), s.expired()
		// The period lasts until the cluster is healthy again. Some faults run all checks while they last.
		s.broken = append(s.broken, span{began, math.MaxInt64})
		wait, err := s.strike(ctx, v, open)
		if err != nil {
			return err
		}
		if err := s.mend(ctx); err != nil {
			return err
		}
		mended, least := s.now(), s.load.Now()+recovery
		if err := s.steady(ctx); err != nil {
			return err
		}
		s.broken[len(s.broken)-1].to = max(least, s.load.Now())
		pause := s.pauseSince(began)
		ended = s.expired() - ended
		s.say("  healthy %.1f s after the repair; longest time without an ACK %.1f s, leases run out: %d",
			(s.now() - mended).Seconds(), pause.Seconds(), ended)
		for _, b := range v.faults {
			kind := open[b.kind]
			s.counts[kind].wait = max(s.counts[kind].wait, wait)
			s.counts[kind].times++
			s.counts[kind].pause = max(s.counts[kind].pause, pause)
			s.counts[kind].ends += ended
		}
	}
	return nil
}

// strike injects the faults of a round, and returns when their repair is due. If a majority stays healthy, it
// also returns the longest time that a new client has waited.
func (s *experiment) strike(ctx context.Context, v round, open []int) (wait time.Duration, err error) {
	var fresh *load.Crowd
	for i, b := range v.faults {
		if err := pass(ctx, b.after); err != nil {
			return 0, err
		}
		if i == len(v.faults)-1 && s.sparesMajority(v, open) {
			fresh = s.arrive()
		}
		k := &kinds[open[b.kind]]
		said, err := k.strike(ctx, s, b.dice)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", k.name, err)
		}
		s.say("%s: %s", k.name, said)
	}
	repair := time.Now().Add(v.lasts)
	if fresh != nil {
		wait = s.servedInTime(ctx, fresh)
	}
	return wait, pass(ctx, time.Until(repair))
}

// open returns the kinds that this kernel, this number of nodes and the caller allow.
func (s *experiment) open() []int {
	var open []int
	for i, k := range kinds {
		if !strings.Contains(k.name, s.o.only) {
			continue
		}
		if k.lacks != nil {
			if why := k.lacks(s); why != "" {
				s.say("unavailable: %s: %s", k.name, why)
				continue
			}
		}
		open = append(open, i)
	}
	return open
}

// mend repairs all faults, with the nodes in any order.
func (s *experiment) mend(ctx context.Context) error {
	for rack := 1; rack <= s.o.racks; rack++ {
		if err := s.Uplink(ctx, rack, true); err != nil {
			return err
		}
	}
	for _, i := range s.dice.Perm(len(s.members)) {
		m := s.members[i]
		if m.stopped && m.Running() {
			if err := m.Cont(); err != nil {
				return err
			}
		}
		m.stopped = false
		if m.relieve != nil {
			_ = m.relieve() // It fails only if the process has just exited.
			m.relieve = nil
		}
		if m.cut {
			if err := s.Heal(ctx, m.Index); err != nil {
				return err
			}
			m.cut = false
		}
		if err := s.quicken(ctx, m); err != nil {
			return err
		}
		if err := os.RemoveAll(filepath.Join(m.Data(), "filler")); err != nil {
			return err
		}
		m.wrong.SyncDelay, m.wrong.SyncFails = 0, false
		if err := m.tell(); err != nil {
			return err
		}
		if err := s.revive(m); err != nil {
			return err
		}
	}
	return nil
}

// revive starts a node that is not running. If the node exited by itself, revive checks the reason.
func (s *experiment) revive(m *member) error {
	if m.Running() {
		return nil
	}
	if !m.away {
		s.judge.ended(s, m)
	}
	return m.start(s.dice)
}

// reviveAll calls revive for all nodes.
func (s *experiment) reviveAll() error {
	for _, m := range s.members {
		if err := s.revive(m); err != nil {
			return err
		}
	}
	return nil
}

// pass waits for d, and returns an error if ctx ends first.
func pass(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
