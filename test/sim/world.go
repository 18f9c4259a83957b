package sim

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"runtime/debug"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// world is virtual time: a queue of future events, a source of random numbers, and a trace of what has
// happened. True time is the time since the world began. Only the judge may use it; nodes and devices have
// clocks.
type world struct {
	now     time.Duration
	queue   eventQueue
	serial  uint64
	seed    uint64
	chance  *rand.Rand // the random numbers of the current event
	running *task
	idle    []*routine
	trace   trace
}

func newWorld(seed uint64) *world {
	return &world{
		seed: seed, chance: rand.New(rand.NewPCG(seed, 0x5eed)), trace: trace{sum: 14695981039346656037},
	}
}

// event is something that will happen at a moment of true time.
type event struct {
	at     time.Duration
	serial uint64 // orders events at the same moment, lowest first
	chance *rand.Rand
	do     func()
}

// moment returns true time as a time.Time.
func (w *world) moment() time.Time { return time.Unix(0, 0).Add(w.now) }

// after schedules do for d from now.
func (w *world) after(d time.Duration, do func()) {
	w.serial++
	w.queue.push(event{w.now + max(0, d), w.serial, w.chance, do})
}

// withOwnChance calls do with a separate random source, which all resulting events also use. So all other
// random numbers are the same whether or not do is called.
func (w *world) withOwnChance(who uint64, do func()) {
	before := w.chance
	w.chance = rand.New(rand.NewPCG(w.seed, who))
	do()
	w.chance = before
}

// The base values of the seeds for separate random sources.
const (
	chanceOfNodes   = 1 << 32
	chanceOfDevices = 2 << 32
	chanceOfFaults  = 3 << 32
	chanceOfIPv6    = 4 << 32
	chanceOfTrust   = 5 << 32
	chanceOfTimes   = 6 << 32
	chanceOfProbes  = 67 << 32
)

// run runs events until true time reaches end, or stop returns true.
func (w *world) run(end time.Duration, stop func() bool) {
	for len(w.queue) > 0 && w.queue[0].at <= end && !stop() {
		h := w.queue.pop()
		w.now, w.chance = h.at, h.chance
		w.trace.mix(uint64(h.at))
		w.trace.mix(h.serial)
		h.do()
	}
	if !stop() {
		w.now = end
	}
}

// between draws a duration from low to high.
func (w *world) between(low, high time.Duration) time.Duration {
	return low + time.Duration(w.chance.Int64N(max(0, int64(high-low))+1))
}

// oneIn returns true with a probability of 1/n.
func (w *world) oneIn(n int) bool { return n > 0 && w.chance.IntN(n) == 0 }

// ppm draws the rate error of a clock.
func (w *world) ppm() int64 { return w.chance.Int64N(2*ppmMax+1) - ppmMax }

// permille returns true with a probability of n/1000.
func (w *world) permille(n int) bool { return w.chance.IntN(1000) < n }

// task is an exchange of the product, which can be suspended wherever it calls a port. Only one runs at a
// time.
type task struct {
	on *routine // nil after the task has ended
	// exchange is the task's exchange. awake calls a function as soon as the node's process is running.
	exchange *exchange
	awake    func(do func())
}

// routine is a coroutine that runs one task after the other, because creating a coroutine costs more than
// most exchanges.
type routine struct {
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
	work  func() // nil when done
}

// killSignal is the panic that ends a task whose node has crashed. It unwinds the product's stack.
type killSignal struct{}

// begin runs f as a task until it waits for the first time.
func (w *world) begin(x *exchange, awake func(do func()), f func()) *task {
	var r *routine
	if last := len(w.idle) - 1; last >= 0 {
		r, w.idle = w.idle[last], w.idle[:last]
	} else {
		r = &routine{}
		r.next, r.stop = iter.Pull(r.run)
	}
	r.work = f
	t := &task{on: r, exchange: x, awake: awake}
	w.resume(t)
	return t
}

// run runs the routine's work items one after the other, until the routine is stopped.
func (r *routine) run(yield func(struct{}) bool) {
	defer func() {
		if cause := recover(); cause != nil && cause != any(killSignal{}) {
			panic(fmt.Sprintf("%v\n%s", cause, debug.Stack())) // iter.Pull drops the stack of the routine.
		}
	}()
	r.yield = yield
	for more := true; more; more = yield(struct{}{}) {
		r.work()
		r.work = nil
	}
}

// resume runs t until it waits again or ends.
func (w *world) resume(t *task) {
	r := t.on
	if r == nil {
		return
	}
	before := w.running
	w.running = t
	r.next()
	w.running = before
	if r.work == nil {
		t.on = nil
		w.idle = append(w.idle, r)
	}
}

// kill ends t at the point where it is suspended.
func (w *world) kill(t *task) {
	if t.on != nil {
		t.on.stop()
		t.on = nil
	}
}

// end stops the coroutines that would outlive the world.
func (w *world) end() {
	for _, r := range w.idle {
		r.stop()
	}
}

// waiter is a task that is suspended, or will be.
type waiter struct {
	w    *world
	task *task
	open bool
}

// waiter returns a waiter for the running task.
func (w *world) waiter() *waiter { return &waiter{w: w, task: w.running, open: true} }

// wait suspends the running task until wake is called, or true time reaches until.
func (k *waiter) wait(until time.Duration) {
	k.w.after(until-k.w.now, k.wake)
	if !k.task.on.yield(struct{}{}) {
		panic(killSignal{})
	}
}

// wake resumes the task, in an event of its own.
func (k *waiter) wake() {
	if k.open {
		k.open = false
		k.w.after(0, func() { k.task.awake(func() { k.w.resume(k.task) }) })
	}
}

// sleep suspends the running task for d.
func (w *world) sleep(d time.Duration) { w.waiter().wait(w.now + d) }

// deadlineContext is a context with a deadline in true time.
type deadlineContext struct {
	context.Context
	until time.Duration
}

// untilOf returns the deadline of a context, or an unreachable time if it has none.
func untilOf(ctx context.Context) time.Duration {
	if b, ok := ctx.(deadlineContext); ok {
		return b.until
	}
	return 1 << 62
}

// trace records the events of a world: a hash of all events and, on request, the last events as text.
type trace struct {
	sum   uint64
	words bool // whether text is recorded
	count int
	last  [linesKept]string
	tell  func(string)
}

// linesKept is the number of trace lines that a failure shows.
const linesKept = 60

// mix adds v to the hash (FNV-1a, word by word).
func (t *trace) mix(v uint64) { t.sum = (t.sum ^ v) * 1099511628211 }

// note records an event.
func (w *world) note(format string, args ...any) {
	t := &w.trace
	t.mix(uint64(len(format)))
	if !t.words {
		return
	}
	line := fmt.Sprintf("%12.6f  ", w.now.Seconds()) + strings.Map(readable, fmt.Sprintf(format, args...))
	t.last[t.count%linesKept] = line
	t.count++
	if t.tell != nil {
		t.tell(line)
	}
}

// readable replaces an unprintable character with a dot.
func readable(r rune) rune {
	if unicode.IsPrint(r) && r != utf8.RuneError {
		return r
	}
	return '.'
}

// tail returns the last lines, the oldest first.
func (t *trace) tail() string {
	var b strings.Builder
	for i := max(0, t.count-linesKept); i < t.count; i++ {
		b.WriteString(t.last[i%linesKept] + "\n")
	}
	return b.String()
}

// eventQueue is a heap of events, the next one first.
type eventQueue []event

func (a eventQueue) before(i, j int) bool {
	return a[i].at < a[j].at || a[i].at == a[j].at && a[i].serial < a[j].serial
}

func (a *eventQueue) push(h event) {
	q := append(*a, h)
	for i := len(q) - 1; i > 0 && q.before(i, (i-1)/2); i = (i - 1) / 2 {
		q[i], q[(i-1)/2] = q[(i-1)/2], q[i]
	}
	*a = q
}

func (a *eventQueue) pop() event {
	q := *a
	first, last := q[0], len(q)-1
	q[0], q[last] = q[last], event{}
	q = q[:last]
	for i := 0; 2*i+1 < last; {
		child := 2*i + 1
		if child+1 < last && q.before(child+1, child) {
			child++
		}
		if !q.before(child, i) {
			break
		}
		q[i], q[child] = q[child], q[i]
		i = child
	}
	*a = q
	return first
}

// net4 is the network between nodes, and between nodes and clients.
type net4 struct {
	w *world
	// lost and doubled are the numbers of lost and duplicated messages per thousand.
	lost, doubled int
	// slow is the longest delay of a normal message. One message in slowIn takes up to slowest.
	slow, slowest time.Duration
	slowIn        int
	// cut marks the blocked directions between endpoints. An endpoint is a node's index, or outside.
	cut map[[2]int]bool
	// blocks counts the steps of a story that keep each direction blocked.
	blocks map[[2]int]int
	// steady means that no message between nodes is lost, except during a partition.
	steady bool
	// calm is the time until which no message is lost or late.
	calm time.Duration
}

// outside is the endpoint of all clients and relay agents.
const outside = -1

// pass delivers a message by calling do: after a delay, twice, or never.
func (n *net4) pass(from, to int, do func()) {
	if n.w.now < n.calm {
		n.w.after(n.w.between(50*time.Microsecond, time.Millisecond), do)
		return
	}
	if n.cut[[2]int{from, to}] || !(n.steady && from != outside && to != outside) && n.w.permille(n.lost) {
		return
	}
	n.w.after(n.delay(), func() {
		if !n.cut[[2]int{from, to}] {
			do()
		}
	})
	if n.w.permille(n.doubled) {
		n.w.after(n.delay(), do)
	}
}

func (n *net4) delay() time.Duration {
	if n.w.oneIn(n.slowIn) {
		return n.w.between(n.slow, n.slowest)
	}
	return n.w.between(50*time.Microsecond, n.slow)
}

// sever blocks messages from a to b, and also from b to a unless oneWay is set.
func (n *net4) sever(a, b int, oneWay bool) {
	n.cut[[2]int{a, b}] = true
	if !oneWay {
		n.cut[[2]int{b, a}] = true
	}
}

func (n *net4) heal() { clear(n.cut) }
