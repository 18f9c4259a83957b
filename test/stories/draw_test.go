package stories

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// author draws a story from episodes. Each episode begins and ends with a healthy cluster, and contains
// nothing that safety.md excepts. An episode that does not suit the cluster writes nothing.
type author struct {
	*rand.Rand
	lines       []string
	waited      time.Duration
	nodes       []string // the members, in a new order for each episode
	delay       time.Duration
	short       bool          // all leases are short, so a story can wait for the end of a recovery
	reverted    bool          // a node can rejoin only once per hour
	office      time.Duration // the longest lease in the office
	arbiter     bool
	unfinalized bool
	rejoined    []string // the nodes that have become new members of a minority in this episode
}

func draw(seed uint64) string {
	a := &author{Rand: rand.New(rand.NewPCG(seed, 67))}
	if seed%10 == 5 {
		return a.drawLongCut()
	}
	a.nodes = []string{"n1", "n2", "n3", "n4", "n5"}[:pick(a, 2, 2, 2, 2, 2, 3, 3, 3, 3, 3, 4, 5)]
	a.delay, a.short = 250*time.Microsecond<<a.IntN(5), a.oneIn(2)
	a.say("delay", a.delay.String())
	if a.short {
		a.say("lease 10s")
	}
	a.arbiter = len(a.nodes) == 2 && seed%3 == 0
	if a.arbiter {
		a.say("use-arbiter")
	}
	episodes := []func(){
		a.turmoil, a.turmoil, a.turmoil, a.partition, a.restarts, a.maintenance, a.growth, a.removal,
		a.takeOver, a.takeOver, a.lostHalf, a.restore, a.restore, a.revert, a.unusedRestore, a.unusedCopy,
		a.partition, a.partition, a.outage, a.fullDisks,
	}
	// Only leases of at least storage.LeaseTimeMin are repeated to clients that boot.
	a.office = pick(a, 36*time.Second, 36*time.Second, 36*time.Second, 90*time.Second)
	if a.oneIn(10) { // From two minutes on, a node does not shorten the renewal of a newcomer, but asks the log.
		a.office = 140 * time.Second
	}
	settings := []string{a.office.String()}
	// A restore repeats the waits of without-quorum, and denies their addresses meanwhile.
	if !a.short && a.oneIn(2) {
		settings = append(settings, "alone")
	}
	if a.oneIn(3) {
		settings = append(settings, "gone")
	}
	if seed%2 == 0 {
		settings = append(settings, "times")
	}
	a.say("office", settings...)
	if len(a.nodes)%2 == 1 && a.oneIn(4) {
		a.say("witness n3")
		episodes = []func(){a.turmoil, a.turmoil, a.restarts, a.revert, a.partition, a.partition, a.outage}
	}
	return a.tell(episodes, 4*a.office)
}

// drawLongCut returns a story whose only episode is a long cut.
func (a *author) drawLongCut() string {
	a.nodes = []string{"n1", "n2", "n3", "n4", "n5"}[:pick(a, 2, 3, 3, 3, 3, 3, 3, 4, 5)]
	a.office = longCutLease
	a.say("office", a.office.String())
	return a.tell([]func(){a.longCut}, a.office)
}

// tell founds the cluster, draws episodes until they have lasted for some time, and returns the whole story.
func (a *author) tell(episodes []func(), least time.Duration) string {
	a.squatters()
	a.say("found n1")
	a.say("join", a.nodes[1:]...)
	a.say("settle")
	a.say("tenant")
	for a.waited < least {
		a.Shuffle(len(a.nodes), func(i, j int) { a.nodes[i], a.nodes[j] = a.nodes[j], a.nodes[i] })
		before := len(a.lines)
		pick(a, episodes...)()
		if len(a.lines) > before {
			a.waited += 2 * time.Second // for settling
			a.say("settle")
			a.say("newcomer")
			a.say("reboots")
			a.say("tenant")
			a.say("resume")
			a.pings()
		}
	}
	a.say("reuse")
	a.say("pause")
	a.say("converge")
	a.say("relieve")
	if len(a.nodes) < 3 && (!a.arbiter || len(a.nodes) == 1) {
		a.say("alarms no_margin")
	} else {
		a.say("alarms")
	}
	a.say("ready")
	return strings.Join(a.lines, "\n") + "\n"
}

func pick[T any](a *author, from ...T) T { return from[a.IntN(len(from))] }

func (a *author) oneIn(n int) bool { return a.IntN(n) == 0 }

// death returns the step that ends a machine, or only its process.
func (a *author) death() string { return pick(a, "crash", "kill") }

func (a *author) say(verb string, args ...string) {
	a.lines = append(a.lines, strings.Join(append([]string{verb}, args...), " "))
}

// squatters puts up to twelve devices at the start of the pool of the link racks.
func (a *author) squatters() {
	for _, host := range a.Perm(14)[:a.IntN(13)] {
		a.say("squatter", fmt.Sprintf("10.%d.0.%d", racks, firstHost+host))
	}
}

// pings boots devices whose addresses depend on the default ping.
func (a *author) pings() {
	a.say(pick(a, "clones", "new-cards", "second-card", "clone6", "echoes"))
	a.waited += 2 * time.Second
}

// recovery returns a time that is longer than a recovery and than a booking.
func (a *author) recovery() time.Duration { return 2*a.office + 16*time.Second }

// outage keeps a minority down while the clients must be served.
func (a *author) outage() {
	if down := a.nodes[:(len(a.nodes)-1)/2]; len(down) > 0 {
		a.say(a.death(), down...)
		a.say("newcomer")
		a.say("reboots")
		a.pings()
		a.wait(0, a.office)
		a.say("start", down...)
	}
}

// fullDisks lets newcomers renew for the first time while the cluster refuses new leases.
func (a *author) fullDisks() {
	a.say("lodger")
	a.say("fill-disk", a.nodes...)
	a.wait(a.office*11/20, a.office*12/20)
	a.say("extends")
	a.say("mend")
	a.wait(3*time.Second, 4*time.Second) // The nodes notice the free space.
}

func (a *author) wait(least, most time.Duration) {
	d := least + time.Duration(a.Int64N(int64(most-least)+1)).Truncate(100*time.Microsecond)
	a.waited += d
	a.say("wait", d.String())
}

// pause waits for about as long as a commit, an election, or the detection of a failure.
func (a *author) pause() { a.wait(0, pick(a, 20*a.delay, time.Second, time.Second, 6*time.Second)) }

// halves returns two halves of the members, if their number is even.
func (a *author) halves() (here, there []string, even bool) {
	return a.nodes[:len(a.nodes)/2], a.nodes[len(a.nodes)/2:], len(a.nodes)%2 == 0
}

// turmoil lets crashes, feigned crashes, clean stops, starts, cuts and firewalls overlap.
func (a *author) turmoil() {
	var down []string
	for range 3 + a.IntN(6) {
		n := pick(a, a.nodes...)
		switch i := slices.Index(down, n); {
		case a.oneIn(3):
			a.say(pick(a, "cut "+n, "cut "+n, "mend", "reject "+n+" "+pick(a, a.nodes...)))
		case i >= 0:
			a.say("start", n)
			down = slices.Delete(down, i, i+1)
		case a.oneIn(4):
			a.say("feign-death", n)
		default:
			a.say(pick(a, a.death(), "stop"), n)
			down = append(down, n)
		}
		a.pause()
	}
	a.say("mend")
	if len(down) > 0 {
		a.say("start", down...)
	}
}

// partition can outlast a booking and its grace period.
func (a *author) partition() {
	minority, _, even := a.halves()
	a.say("wait 1s")
	a.say("cut", minority...)
	a.say("wait 5s")
	a.say("renews")
	if !even {
		a.say("newcomer")
	}
	a.wait(time.Second, a.recovery()+a.office)
	a.say("mend")
}

// restarts restarts one node or all nodes in quick succession.
func (a *author) restarts() {
	nodes := pick(a, a.nodes[:1], a.nodes[:1], a.nodes)
	for range 2 + a.IntN(2) {
		a.say(pick(a, "stop", "stop", a.death()), nodes...)
		a.say("start", nodes...)
		a.wait(0, pick(a, 40*a.delay, time.Second))
	}
}

// maintenance restarts a node that the operator drains before or after its stop.
func (a *author) maintenance() {
	steps := pick(a, []string{"drain", "stop", "start", "stop", "start"}, []string{"stop", "drain", "start"})
	for _, verb := range steps {
		a.say(verb, a.nodes[0])
		a.pause()
	}
	a.say("settle")
	a.say("undrain", a.nodes[0])
}

// growth adds a node, and may disturb the cluster before the node votes.
func (a *author) growth() {
	n := fmt.Sprint("n", 1+a.IntN(5))
	if slices.Contains(a.nodes, n) {
		return
	}
	a.say("join", n)
	a.nodes = append(a.nodes, n)
	pick(a, a.pause, a.turmoil)()
}

// removal removes a node that is either reachable or off. The leader may crash meanwhile.
func (a *author) removal() {
	n, leader := a.nodes[0], a.nodes[1]
	interrupted := a.oneIn(2)
	if interrupted {
		a.say("lead", leader)
	}
	if len(a.nodes) > 2 && a.oneIn(2) {
		a.say(a.death(), n)
	}
	a.wait(time.Second, 2*time.Second)
	if interrupted {
		a.say("begin-removal", n)
		a.wait(0, pick(a, 4*a.delay, 300*time.Millisecond))
		a.say(a.death(), leader)
		a.pause()
		a.say("start", leader)
	} else {
		a.say("remove", n)
	}
	a.say("settle")
	a.say("wipe", n)
	if len(a.nodes) == 2 {
		a.say("join", n)
	} else {
		a.nodes = a.nodes[1:]
	}
}

// takeOver continues with one half, and the other half returns intact.
func (a *author) takeOver() {
	here, there, even := a.halves()
	if !even {
		return
	}
	a.wait(2*time.Second, 3*time.Second) // The nodes store that the list of members is committed.
	fault := pick(a, "crash", "kill", "cut")
	if a.arbiter { // Otherwise the other half could win.
		a.say("arbiter down", there...)
		defer a.say("arbiter works", there...)
	}
	a.say(fault, there...)
	if a.oneIn(2) {
		a.say(a.death(), here...)
		a.say("start", here...)
		a.say("take-over", here[0])
	} else {
		a.say("take-over", here[0])
		a.say("newcomer")
	}
	a.say("renews")
	if a.oneIn(3) { // The power fails again.
		a.pause()
		a.say(a.death(), here...)
		a.say("start", here...)
	}
	a.wait(0, pick(a, time.Second, 20*time.Second))
	if fault == "cut" {
		a.say("mend")
	} else {
		a.say("start", there...)
	}
}

// lostHalf continues with one half, perhaps from an old image, and replaces the other half.
func (a *author) lostHalf() {
	here, there, even := a.halves()
	if !even || !a.short {
		return
	}
	a.say("pause")
	a.wait(2*time.Second, 3*time.Second)
	if len(here) == 1 && a.oneIn(2) {
		a.say("take-image", here...)
		a.wait(0, 25*time.Second+2*a.office)
		a.say("tenant")
		a.say("wipe", a.nodes...)
		a.say("boot-image", here...)
	} else {
		a.say("wipe", there...)
	}
	a.say("take-over", here[0])
	a.say("remove", there...)
	a.say("renews") // The changes stay paused, because a longer lease time would begin the recovery again.
	a.wait(a.recovery(), a.recovery())
	a.say("join", there...)
}

// restore replaces the cluster from a backup or from a surviving disk. The old nodes never run again.
func (a *author) restore() {
	if !a.short {
		return
	}
	a.say("pause")
	a.say("wait 2s")
	if a.oneIn(3) {
		a.say(a.death(), a.nodes[0])
		a.say("salvage", a.nodes[0])
	} else {
		a.say("back-up", a.nodes[0])
		a.say("tenant")
	}
	a.wait(0, pick(a, time.Second, 25*time.Second+2*a.office))
	a.say("wipe", a.nodes...)
	a.pause()
	a.say("restore", a.nodes[0])
	a.say("renews")
	a.say("resume")
	early := pick(a, time.Second, a.office)
	a.wait(early, early)
	a.say("join", a.nodes[1:]...)
	a.wait(a.recovery()-early, a.recovery()-early)
}

// revert sets one disk back, while a majority runs and is reachable.
func (a *author) revert() {
	if len(a.nodes) < 3 || a.reverted {
		return
	}
	a.reverted = true
	a.say("take-image", a.nodes[0])
	a.pause()
	a.say(a.death(), a.nodes[0])
	a.pause()
	a.say("boot-image", a.nodes[0])
}

// unusedRestore restores a backup on the spare machine, while the cluster runs or is down.
func (a *author) unusedRestore() {
	a.say("back-up", a.nodes[0])
	a.say("cut spare")
	down := !a.oneIn(3)
	if down {
		a.say(a.death(), a.nodes...)
	}
	a.pause()
	a.say("restore spare")
	a.wait(0, 10*time.Second)
	if down {
		a.say("start", a.nodes...)
	}
	a.escape()
}

// unusedCopy boots the image of a node on the spare machine. The copy of one of two nodes may take over.
func (a *author) unusedCopy() {
	a.wait(2*time.Second, 3*time.Second)
	a.say("take-image", a.nodes[0])
	a.say("cut spare")
	a.say("boot-image spare")
	if len(a.nodes) == 2 && a.oneIn(2) {
		a.say("take-over spare")
	}
	a.escape()
}

// escape lets the spare machine reach a cluster that serves clients.
func (a *author) escape() {
	a.say("settle")
	a.say("newcomer")
	a.pause()
	a.say("mend")
	a.wait(4*time.Second, 8*time.Second)
	a.say("newcomer")
	a.say("wipe spare")
}

// longCut takes the peers of the leader away for longer than a booking and its grace period. The others stay a
// majority, or crash after the node without a quorum has heard them serve, or crash at once.
func (a *author) longCut() {
	lone, others := a.nodes[0], a.nodes[1:]
	a.say("lead", lone)
	a.say("regulars")
	a.wait(a.office/2, a.office)
	a.say("isolate", lone)
	hasSign := len(others) > 1 && !a.oneIn(6)
	survives := hasSign && !a.oneIn(3)
	if hasSign {
		a.wait(5*time.Second, 20*time.Second)
		a.say("visitors")
	} else {
		a.say("crash-others")
		a.wait(5*time.Second, 20*time.Second)
		a.say("false-sign")
	}
	early := time.Duration(a.Int64N(int64(a.office))).Truncate(time.Second)
	a.wait(early, early)
	if hasSign && !survives {
		a.say("crash-others")
	}
	a.wait(a.recovery()-early, a.recovery()-early)
	a.say("mend")
	if !survives {
		a.say("start", others...)
	}
}
