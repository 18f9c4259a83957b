package main

import (
	"math/rand/v2"
	"time"
)

// fault is one fault of a round.
type fault struct {
	kind  int           // index of the kind
	after time.Duration // the delay after the previous fault
	dice  *rand.Rand    // for the fault's random choices, such as its targets and severity
}

// round is a sequence of faults that accumulate until all are repaired together.
type round struct {
	faults []fault
	lasts  time.Duration // the time from the last fault to the repair
}

// plan is the endless schedule of a seed.
type plan struct {
	dice  *rand.Rand
	kinds int
	alone func(kind int) bool // whether a kind must be the only fault of its round
	order []int
}

func diceOf(seed, stream uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, stream)) }

// nodesOf returns the number of nodes for a seed, which is usually three.
func nodesOf(seed uint64) int {
	if diceOf(seed, 1).IntN(4) == 0 {
		return 5
	}
	return 3
}

// racksOf returns the number of racks for a seed, which is 0 for every other seed.
func racksOf(seed uint64) int { return int(seed+1) % 2 * 3 }

func newPlan(seed uint64, kinds int, alone func(int) bool) *plan {
	return &plan{dice: diceOf(seed, 2), kinds: kinds, alone: alone}
}

// next returns the next round: one fault, or two or three at once. No kind is repeated before all kinds have
// occurred.
func (p *plan) next() round {
	size := 1
	for size < 3 && p.dice.IntN(3) == 0 {
		size++
	}
	v := round{lasts: 3*time.Second + time.Duration(p.dice.Int64N(int64(9*time.Second)))}
	for len(v.faults) < size {
		if len(p.order) == 0 {
			p.order = p.dice.Perm(p.kinds)
		}
		kind := p.order[0]
		if p.alone(kind) && len(v.faults) > 0 {
			break
		}
		p.order = p.order[1:]
		v.faults = append(v.faults, fault{
			kind: kind, after: time.Duration(p.dice.Int64N(int64(2 * time.Second))),
			dice: rand.New(rand.NewPCG(p.dice.Uint64(), 0)),
		})
		if p.alone(kind) {
			break
		}
	}
	return v
}
