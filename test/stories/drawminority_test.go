package stories

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// rivalsWait is longer than the recovery of the pools for which the rivals compete.
const rivalsWait = 36 * time.Second

// drawMinority returns a short story in which fewer than half of the nodes take over, once or twice.
func drawMinority(seed uint64) string {
	a := &author{Rand: rand.New(rand.NewPCG(seed, 3))}
	a.nodes = []string{"n1", "n2", "n3", "n4", "n5"}[:pick(a, 2, 2, 3, 3, 3, 3, 4, 5, 5)]
	a.delay = 250 * time.Microsecond << a.IntN(5)
	a.say("delay", a.delay.String())
	a.say("rivals")
	witness := len(a.nodes)%2 == 1 && a.oneIn(4)
	if witness {
		a.say("witness n3")
	}
	a.say("found n1")
	a.say("join", a.nodes[1:]...)
	a.say("settle")
	for episode := range pick(a, 1, 1, 1, 1, 1, 1, 1, 2) {
		a.Shuffle(len(a.nodes), func(i, j int) { a.nodes[i], a.nodes[j] = a.nodes[j], a.nodes[i] })
		if episode > 0 { // The pools of the tenants open last.
			a.wait(2*pairLease, 2*pairLease)
		}
		if witness && a.nodes[0] == "n3" {
			slices.Reverse(a.nodes)
		}
		a.minority(witness)
	}
	return strings.Join(a.lines, "\n") + "\n"
}

// minority draws one outage, from the failure to open pools on all nodes.
func (a *author) minority(witness bool) {
	a.rejoined = nil
	size := 1
	if len(a.nodes) == 5 && !a.oneIn(3) {
		size = 2
	}
	here, there := a.nodes[:size], a.nodes[size:]
	a.say("tenant")
	a.wait(time.Second, 3*time.Second)
	isolated := len(a.nodes) > 2 && !witness && a.oneIn(6)
	switch {
	case isolated: // The operator's statement is false.
		a.say("unplug", there...)
		a.say("cut", here...)
		a.wait(4*time.Second, 8*time.Second)
	case len(a.nodes) == 2:
		a.loseVote(here[0], there[0])
	default:
		a.loseMajority(here, there)
	}
	a.continueAlone(here)
	a.say("renews")
	if a.oneIn(4) { // The survivors give addresses that the absent nodes know nothing of.
		a.wait(rivalsWait, rivalsWait+5*time.Second)
	}
	a.wait(0, pick(a, time.Second, 8*time.Second))
	switch {
	case isolated:
		a.meet()
	case len(a.nodes) > 2 && !witness && a.oneIn(4): // They start before their switch.
		a.say("unplug", there...)
		a.say("cut", there...)
		a.say("start", there...)
		a.wait(2*time.Second, pick(a, 5*time.Second, 40*time.Second))
		a.meet()
	default:
		for _, n := range there {
			a.say("start", n)
			a.wait(0, pick(a, 20*a.delay, time.Second, 8*time.Second))
		}
	}
	a.say("settle")
	a.say("renews")
	a.say("opens", here[0])
	a.say("newcomer")
	a.wait(4*time.Second, 4*time.Second)
}

// loseVote lets one of two nodes lose its vote, and then the other node fail.
func (a *author) loseVote(survivor, other string) {
	full := a.oneIn(2)
	if full {
		a.say("fill-disk", survivor)
	} else {
		a.say("stop", survivor)
	}
	a.wait(4*time.Second, 25*time.Second)
	a.say("tenant")
	if full { // A clean stop would return the vote.
		a.say(a.death(), other)
		a.say("mend")
	} else {
		a.say(pick(a, a.death(), "stop"), other)
		a.wait(0, 5*time.Second)
		a.say("start", survivor)
	}
}

// loseMajority ends the nodes there. The survivors may lack their last leases.
func (a *author) loseMajority(here, there []string) {
	switch a.IntN(5) {
	case 0:
		a.say(a.death(), there...)
	case 1:
		a.say(a.death(), a.nodes...)
		a.say("start", here...)
	case 2:
		a.say("slow-disk", pick(a, "400ms", "2s"), here[0])
		a.wait(time.Second, 8*time.Second)
		a.say(a.death(), there...)
		a.say("mend")
	case 3:
		for _, n := range here {
			a.say(a.death(), n)
			a.wait(0, 20*time.Second)
		}
		a.say("tenant")
		a.say(a.death(), there...)
		a.say("start", here...)
	default:
		a.say("take-image", here[0])
		a.wait(0, 30*time.Second)
		a.say("tenant")
		a.say(a.death(), a.nodes...)
		a.say("boot-image", here[0])
		if len(here) > 1 { // It may find that the image has lost data, and then no longer counts on it.
			a.say("cut", here[1])
			a.say("take-over", here[0])
			a.say("mend")
			a.say("start", here[1])
			a.rejoined = here[1:]
			a.wait(6*time.Second, 8*time.Second)
		} else if a.oneIn(3) {
			a.say("take-over", here[0])
			a.wait(0, 20*time.Second)
			a.say(a.death(), here[0])
			a.say("boot-image", here[0])
		}
	}
	a.wait(0, pick(a, time.Second, time.Second, 20*time.Second))
}

// continueAlone takes over. The power may fail during the command, or soon after it.
func (a *author) continueAlone(here []string) {
	if a.oneIn(3) {
		a.wait(5*time.Second, 5*time.Second) // The survivors know who is absent.
		a.say("slow-disk", append([]string{pick(a, "20ms", "200ms")}, here...)...)
		a.say("ask-take-over", here[0])
		a.wait(0, pick(a, 20*a.delay, 500*time.Millisecond, 3*time.Second))
		victims := pick(a, here, here[:1])
		a.say("crash", victims...)
		a.say("slow-disk", append([]string{"0s"}, here...)...)
		a.say("start", victims...)
	}
	a.say("take-over", here[0])
	a.say("confirm", here[0])
}

// meet connects two sides with a quorum, and lets clients reach all nodes when one side is left.
func (a *author) meet() {
	a.say("reconnect")
	if len(a.rejoined) > 0 { // The other side does not know these members (design/rooms.md#a-minority).
		a.say("follow-advice", a.rejoined...)
	}
	a.say("settle")
	a.say("mend")
	a.wait(3*time.Second, 3*time.Second)
}
