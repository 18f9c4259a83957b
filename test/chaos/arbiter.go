package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"port67/ops/load"
	"port67/test/lab"
)

// arbiterName selects the run of this file with the flag -only.
const arbiterName = "arbiter"

// pairFault is a fault of one of two nodes, and its repair.
type pairFault struct {
	name           string
	strike, repair func() error
}

func (p *pair) faultsOf(ctx context.Context, n *lab.Node) []pairFault {
	cut := func(c lab.Cut) func() error { return func() error { return p.Cut(ctx, n.Index, c) } }
	heal := func() error { return p.Heal(ctx, n.Index) }
	return []pairFault{
		{"dies", n.Kill, n.Start},
		{"freezes", n.Stop, n.Cont},
		{"stops", func() error { return n.Terminate(ctx) }, n.Start},
		{"is cut off", cut(lab.Cut{What: lab.Peers}), heal},
		{"is cut off", cut(lab.Cut{What: lab.Peers}), heal},
		{"cannot call", cut(lab.Cut{What: lab.Calls, Out: true}), heal},
		{"loses packets", cut(lab.Cut{What: lab.Peers, Percent: 60}), heal},
		{
			"stops behind a cut",
			func() error { return errors.Join(p.Partition(ctx, n.Index, lab.Peers), n.Terminate(ctx)) },
			func() error { return errors.Join(heal(), n.Start()) },
		},
	}
}

// arbitrate breaks the nodes of a pair, their line and their arbiter for the time of the run. Most
// clients reach only one node. Nobody takes over by hand, and the pair must become whole after each fault.
func (p *pair) arbitrate(ctx context.Context, o options) error {
	dice := diceOf(o.seed, 7)
	everyRelay := []int{0, 1, 2}
	stays := load.Plan{RenewAfter: 4 * time.Second, Hurries: true}
	p.load.Add(load.Group{Clients: 15, Via: everyRelay, Plan: stays})
	for end := p.now() + o.time; p.now() < end; {
		if err := p.whole(ctx); err != nil {
			return err
		}
		p.load.Add(load.Group{Clients: 15, Rate: 1, Via: everyRelay, Plan: load.Plan{Silent: true}})
		if err := p.round(ctx, dice); err != nil {
			return err
		}
	}
	p.say("%d automatic take-overs", strings.Count(p.Node(1).Log()+p.Node(2).Log(), "automatic=true"))
	return p.whole(ctx)
}

// round plays one fault. If it lasts and the arbiter works, a new client must be served meanwhile.
func (p *pair) round(ctx context.Context, dice *rand.Rand) error {
	n := p.Node(1 + dice.IntN(2))
	faults := p.faultsOf(ctx, n)
	fault := faults[dice.IntN(len(faults))]
	lasts := time.Duration(1+dice.IntN(12)) * time.Second
	arbiterFaults := []lab.ArbiterFault{
		lab.ArbiterDown, lab.ArbiterHung, lab.ArbiterEmpty, lab.ArbiterReadOnly, lab.ArbiterLosesReply,
		lab.ArbiterRepliesLate,
	}
	var trouble lab.ArbiterFault
	troubled := p.Node(1 + dice.IntN(2))
	if dice.IntN(2) == 0 {
		trouble = arbiterFaults[dice.IntN(len(arbiterFaults))]
	}
	p.say("%s %s for %v; fault of the arbiter for %s: %q", n.Name, fault.name, lasts, troubled.Name, trouble)
	during := func() error { return pass(ctx, lasts) }
	if trouble == lab.ArbiterWorks && lasts > 6*time.Second && fault.name != "loses packets" {
		during = p.arrive(ctx, 1, load.Plan{Silent: true, Habits: load.Habits{Impatient: true}}, 2*servedWithin)
	}
	return inOrder(
		func() error { return troubled.BreakArbiter(trouble) },
		fault.strike, during, fault.repair,
		func() error { return troubled.BreakArbiter(lab.ArbiterWorks) })
}

// whole waits until both nodes say that the pair survives the loss of either.
func (p *pair) whole(ctx context.Context) error {
	return lab.Poll(ctx, "a whole pair", patience, func(ctx context.Context) error {
		for _, n := range p.Nodes() {
			said, err := p.Ctl(ctx, n.Index, "cluster", "status")
			if !strings.Contains(said, "survives the loss of either node") {
				return errors.Join(fmt.Errorf("%s says:\n%s", n.Name, said), err)
			}
		}
		return nil
	})
}
