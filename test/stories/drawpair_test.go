package stories

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"port67/internal/feature"
)

// drawPair returns a short story of two nodes with an arbiter.
func drawPair(seed uint64) string {
	a := &author{Rand: rand.New(rand.NewPCG(seed, 2)), nodes: []string{"n1", "n2"}}
	a.delay = 250 * time.Microsecond << a.IntN(6)
	a.say("delay", a.delay.String())
	a.say("use-arbiter")
	a.say("rivals")
	old := a.oneIn(6)
	if old {
		a.say("level", fmt.Sprint(feature.Tickets-1))
	}
	a.say("found n1")
	a.say("join n2")
	a.say("settle")
	if old {
		a.upgrade()
	}
	for range 3 {
		a.Shuffle(2, func(i, j int) { a.nodes[i], a.nodes[j] = a.nodes[j], a.nodes[i] })
		pick(a, a.loss, a.loss, a.pairTurmoil, a.pairTurmoil, a.pairTurmoil, a.flaps, a.flaps, a.byHand,
			a.stalledWinner, a.cutStop, a.cutRemoval, a.badDisk, a.badDisk, a.diskTurmoil, a.diskTurmoil)()
		a.say("reunite")
		a.say("served")
	}
	a.say("protected")
	return strings.Join(a.lines, "\n") + "\n"
}

// upgrade restarts both nodes with an arbiter, and disturbs the pair before or while it is finalized.
func (a *author) upgrade() {
	a.say("upgrade")
	a.unfinalized = true
	for _, n := range a.nodes {
		a.say("stop", n)
		a.say("reunite")
	}
	if a.oneIn(2) {
		pick(a, a.pairTurmoil, a.byHand)()
		a.say("reunite")
	}
	a.say("finalize")
	a.unfinalized = false
}

// arbiterFault disturbs the path of one or both machines.
func (a *author) arbiterFault() {
	if a.oneIn(12) {
		a.say("arbiter erased")
		return
	}
	fault := pick(a, pick(a, lastingFaults...), pick(a, passingFaults...), flaky, works)
	a.say("arbiter "+fault, pick(a, a.nodes[:1], a.nodes[1:], a.nodes)...)
}

// mayProtect usually waits for a ticket. Otherwise the next fault may hit the leader while it issues one.
func (a *author) mayProtect() {
	if a.unfinalized || a.oneIn(4) {
		a.wait(0, 2*time.Second)
	} else {
		a.say("protected")
	}
}

// moment waits until any step of a commit, or of an automatic take-over.
func (a *author) moment() {
	switch a.IntN(5) {
	case 0:
		a.wait(0, 20*a.delay)
	case 1:
		a.wait(0, 3*time.Second)
	case 2:
		a.wait(3*time.Second, 4500*time.Millisecond)
	case 3:
		a.wait(5*time.Second, 6500*time.Millisecond)
	default:
		a.wait(6*time.Second, 12*time.Second)
	}
}

// loss is a single failure, after which new clients must be served in time.
func (a *author) loss() {
	a.say("protected")
	a.say("tenant")
	fault := pick(a, "crash", "kill", "freeze", "cut", "cut")
	if fault == "cut" && a.oneIn(2) {
		a.say("arbiter "+pick(a, down, hung, empty, readOnly), pick(a, a.nodes...))
	} else if a.oneIn(2) {
		a.say("arbiter "+pick(a, lostRequest, lostReply, lateSwap, repeatedSwap), a.nodes...)
	}
	a.say(fault, a.nodes[0])
	a.say("served")
	a.say("renews")
	a.moment()
}

// badDisk is a single slow or full disk, after which new clients must be served in time.
func (a *author) badDisk() {
	a.say("protected")
	if a.oneIn(2) {
		a.say("fill-disk", a.nodes[0])
	} else {
		a.say("slow-disk", pick(a, "1500ms", "2s", "4s"), a.nodes[0])
		a.wait(10*time.Second, 12*time.Second)
	}
	a.say("served")
	a.moment()
	if a.oneIn(2) {
		a.say(a.death(), a.nodes[0])
		a.say("served")
	}
}

// diskTurmoil lets one or both disks be slow or full, and then adds other faults.
func (a *author) diskTurmoil() {
	a.mayProtect()
	for range 1 + a.IntN(2) {
		victims := pick(a, a.nodes[:1], a.nodes[1:], a.nodes)
		a.say(pick(a, "fill-disk", "slow-disk 400ms", "slow-disk 700ms", "slow-disk 2s"), victims...)
		a.moment()
	}
	a.overlap()
}

// pairTurmoil lets faults of the machines, the line and the arbiter overlap. A person may take over at the end.
func (a *author) pairTurmoil() {
	a.mayProtect()
	a.overlap()
}

func (a *author) overlap() {
	var off []string
	for range 2 + a.IntN(5) {
		if a.oneIn(2) {
			a.arbiterFault()
		}
		n := pick(a, a.nodes...)
		switch i := slices.Index(off, n); {
		case a.oneIn(2):
			a.say(pick(a, "cut n1", "cut n1", "mend", "mend", "freeze "+n, "reject n1 n2", "block n1 n2", "block n2 n1"))
		case i >= 0:
			a.say("start", n)
			off = slices.Delete(off, i, i+1)
		default:
			a.say(pick(a, a.death(), "stop"), n)
			off = append(off, n)
		}
		a.moment()
	}
	if !slices.Contains(off, a.nodes[0]) && a.oneIn(4) {
		a.say("try-take-over", a.nodes[0])
		a.moment()
	}
}

// flaps cuts and mends the line, at about the times at which the nodes ask.
func (a *author) flaps() {
	a.mayProtect()
	for range 2 + a.IntN(2) {
		a.arbiterFault()
		a.say(pick(a, "cut n1", "cut n1", "reject n1 n2", "block n1 n2", "block n2 n1"))
		a.moment()
		a.say("mend")
		a.wait(0, pick(a, time.Second, 4*time.Second))
	}
}

// byHand lets a person compete with the automatic take-over of the other node.
func (a *author) byHand() {
	a.wait(2*time.Second, 3*time.Second)
	if a.oneIn(2) {
		a.arbiterFault()
		a.say("arbiter returns", fmt.Sprint(1+a.IntN(90), "s"))
	}
	a.say("cut n1")
	a.wait(2*time.Second, 6*time.Second)
	if a.oneIn(3) {
		a.say(a.death(), a.nodes[1])
	}
	a.say("try-take-over", a.nodes[0])
	a.say("arbiter works", a.nodes[1])
	a.wait(6*time.Second, 12*time.Second)
}

// stalledWinner lets a winner continue after the line has healed, and has been cut again.
func (a *author) stalledWinner() {
	a.say("protected")
	a.say(pick(a, "stall", "stall-late"), a.nodes[0])
	a.say("arbiter down", a.nodes[1])
	a.say("cut n1")
	a.wait(6*time.Second, 7*time.Second)
	a.say("arbiter works", a.nodes[1])
	a.say("mend")
	a.wait(0, 6*time.Second)
	a.say("cut n1")
	a.moment()
	a.say("wake", a.nodes[0])
	a.wait(6*time.Second, 8*time.Second)
}

// cutStop cuts the line during a clean stop.
func (a *author) cutStop() {
	a.mayProtect()
	a.say("stop", a.nodes[0])
	a.wait(0, pick(a, 20*a.delay, 600*time.Millisecond))
	a.say("cut n1")
	a.moment()
	a.say("start", a.nodes[0])
	a.moment()
}

// cutRemoval cuts the line during a removal, and replaces the node afterwards.
func (a *author) cutRemoval() {
	leaver, leader := a.nodes[0], a.nodes[1]
	a.say("lead", leader)
	a.say("protected")
	if a.oneIn(2) {
		a.say("drain", leaver)
	}
	a.say("ask-removal", leaver)
	if a.oneIn(2) {
		a.say("cut-when-alone", leader)
	} else {
		a.wait(0, pick(a, 20*a.delay, 600*time.Millisecond))
		a.say("cut n1")
	}
	a.wait(7*time.Second, 10*time.Second)
	a.say("mend")
	a.say("remove", leaver)
	a.say("settle")
	a.say("wipe", leaver)
}
