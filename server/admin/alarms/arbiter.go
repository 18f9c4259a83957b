package alarms

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/feature"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

const (
	// arbiterSettles is the time for which a change must last before the alarm about the arbiter follows it. It
	// covers a new ticket, and the return of a vote. A node notices a fault within a minute.
	arbiterSettles = 30 * time.Second
	arbiterSubject = "arbiter"
)

// ArbiterOf returns what the status says about the arbiter, or nil if there is nothing to say.
func ArbiterOf(st *membership.Status) *adminv1.ArbiterStatus {
	a := &st.Arbiter
	if !a.Used && a.TookOver == "" {
		return nil
	}
	out := &adminv1.ArbiterStatus{Ready: a.Ready, TakeOverNode: a.TookOver, Remedy: remedyWithoutQuorum(st)}
	if a.TookOver != "" {
		out.TakeOverTime = timestamppb.New(a.TookOverAt)
	}
	switch {
	case a.Ready:
		out.CheckAge = durationpb.New(a.Checked)
		out.Text = describeReady(a)
	case hasLost(st):
		out.Winner = a.Winner
		out.Text = describeWinner(a)
	case a.Winner != "":
		out.Winner = a.Winner
		out.Text = a.Obstacle
	case a.Used:
		out.Text = "not ready for an automatic take-over: " + whyNotReady(a, true)
	}
	return out
}

// hasLost reports whether this node has no quorum, and knows that the other node has won.
func hasLost(st *membership.Status) bool { return st.Arbiter.Winner != "" && st.FailureTolerance < 0 }

func describeWinner(a *membership.Arbiter) string {
	return a.Winner + " has won the automatic take-over"
}

const survivesEither = "survives the loss of either node"

func describeReady(a *membership.Arbiter) string {
	return survivesEither + " (arbiter checked " + humanize.DurationInOneUnit(a.Checked) + " ago)"
}

// whyNotReady returns the reasons why a pair does not survive the loss of either node.
func whyNotReady(a *membership.Arbiter, withErrors bool) string {
	var reasons []string
	if a.Obstacle != "" {
		reasons = append(reasons, a.Obstacle)
	}
	if len(a.Problems) > 0 {
		reasons = append(reasons, describeProblems(a.Problems, withErrors))
	}
	return strings.Join(reasons, "; ")
}

func describeProblems(all []membership.ArbiterProblem, withErrors bool) string {
	return strings.Join(humanize.Each(merged(all), func(p membership.ArbiterProblem) string {
		text, _ := wordsOfFault(p)
		if withErrors && p.Detail != "" {
			text += " (" + p.Detail + ")"
		}
		return text
	}), "; ")
}

// merged returns one problem for both nodes if neither can reach the arbiter, or neither can write to it.
func merged(all []membership.ArbiterProblem) []membership.ArbiterProblem {
	if len(all) != 2 || all[0].Fault != all[1].Fault ||
		all[0].Fault != membership.ArbiterFails && all[0].Fault != membership.ArbiterUnwritable {
		return all
	}
	both := all[0]
	both.Node += " and " + all[1].Node
	if both.Detail != all[1].Detail {
		both.Detail += "; " + all[1].Detail
	}
	return []membership.ArbiterProblem{both}
}

// wordsOfFault returns a clause that describes a problem, and its remedy.
func wordsOfFault(p membership.ArbiterProblem) (text, remedy string) {
	switch p.Fault {
	case membership.NoArbiter:
		return "the node file of " + p.Node + " lacks the key arbiter",
			"set arbiter in the node file of " + p.Node + ", and restart that node"
	case membership.ArbiterUnwritable:
		return p.Node + " cannot write to the arbiter", "let port67d on " + p.Node + " write to the arbiter"
	case membership.ArbiterAcceptsAll:
		return "the arbiter of " + p.Node + " accepts a swap from a wrong value",
			"correct the arbiter, so that it replaces only the value that it holds"
	case membership.OtherTicket:
		return p.Node + " sees another ticket in the arbiter",
			"check that both node files name the same arbiter, and that its share is mounted on both machines"
	case membership.ArbiterFails:
	}
	return p.Node + " cannot reach the arbiter",
		"repair the arbiter, or the connection to it from " + p.Node
}

// CanTakeOver reports whether the quorum is lost, and the running members could continue alone.
func CanTakeOver(st *membership.Status) bool {
	_, refusal := redundancy.SiteOf(st.Members).TakeOver()
	halted := func(m membership.Member) bool { return m.Node.ID == st.Self && m.Halted }
	return st.FailureTolerance < 0 && refusal == "" && st.Obstacle == "" &&
		!slices.ContainsFunc(st.Members, halted)
}

// remedyWithoutQuorum returns what to do if the other of two nodes may have taken over automatically, or "".
func remedyWithoutQuorum(st *membership.Status) string {
	if hasLost(st) && st.Obstacle == "" {
		return describeWinner(&st.Arbiter) + ", and may be serving all clients. Repair the connection between " +
			"the nodes, or start " + st.Arbiter.Winner + ". Run " + checks.TakeOverCommand + " here only if " +
			st.Arbiter.Winner + " is switched off and cannot be started"
	}
	site := redundancy.SiteOf(st.Members)
	withoutTickets := st.Level > 0 && st.Level < feature.Tickets // The level is 0 until the log is applied.
	if !st.Arbiter.Used || len(site.Members) != 2 || withoutTickets || !CanTakeOver(st) {
		return ""
	}
	plan, _ := site.TakeOver()
	other := humanize.List(site.Names(plan.Absent), "and")
	first := "this node cannot take over automatically any more. Start "
	switch {
	case len(st.Arbiter.Problems) > 0:
		first = "this node does not take over automatically, because " +
			describeProblems(st.Arbiter.Problems, false) + ". Start "
	case st.Arbiter.Asks:
		first = "an automatic take-over needs up to 10 s. If the quorum stays lost, start "
	}
	return first + other + ", or repair the connection between the nodes. " + other + " may be serving alone, " +
		"so run " + checks.TakeOverCommand + " here only if " + other + " is switched off"
}

// arbiterWatch keeps the alarms about the arbiter steady during restarts and new tickets. It is guarded by
// alarms.mu.
type arbiterWatch struct {
	shown []membership.ArbiterProblem // those of the alarm; empty: it is not raised
	// differs is the time since which the problems have not been those of shown, or zero.
	differs time.Time
	// ready is the last time at which the pair was ready, or zero if it has been incomplete since.
	ready time.Time
}

// follow passes the status to the watch. raisedElsewhere is true if another node has the alarm.
func (w *arbiterWatch) follow(st *membership.Status, raisedElsewhere bool) {
	a := &st.Arbiter
	if a.Ready {
		w.ready = time.Now()
	} else if !checks.IsPair(NodesOf(*st)) {
		w.ready = time.Time{}
	}
	same := slices.EqualFunc(a.Problems, w.shown, func(p, q membership.ArbiterProblem) bool {
		return p.Node == q.Node && p.Fault == q.Fault
	})
	// A node that does not run reports no problem, which does not mean that it is repaired.
	unknown := slices.ContainsFunc(st.Members, func(m membership.Member) bool {
		return !m.Alive && !m.Node.Removed && slices.ContainsFunc(w.shown, func(p membership.ArbiterProblem) bool {
			return p.Node == m.Node.Name || p.Fault == membership.OtherTicket // A ticket needs both nodes.
		})
	})
	switch {
	case unknown:
		w.differs = time.Time{}
	case same, a.Ready, !a.Used, raisedElsewhere && len(w.shown) == 0,
		!w.differs.IsZero() && time.Since(w.differs) >= arbiterSettles:
		w.shown = a.Problems
		w.differs = time.Time{}
	case w.differs.IsZero():
		w.differs = time.Now()
	}
}

// settling reports whether the pair was ready so recently that the alarms still treat it as ready.
func (w *arbiterWatch) settling() bool {
	return len(w.shown) == 0 && !w.ready.IsZero() && time.Since(w.ready) < arbiterSettles+AlarmPause
}

// addArbiter adds the alarm about nodes that cannot use the arbiter.
func (ev *Evaluator) addArbiter(alarms raised, st *membership.Status) {
	w := &ev.alarms.arbiter
	_, raisedElsewhere := ev.alarms.peers.began[alarmKey{arbiterSubject, alarmKinds[arbiterFailing].word}]
	w.follow(st, raisedElsewhere)
	if len(w.shown) == 0 {
		return
	}
	var names, remedies []string
	for _, p := range merged(w.shown) {
		_, remedy := wordsOfFault(p)
		names = append(names, p.Node)
		remedies = append(remedies, remedy)
	}
	alarms.add(arbiterFailing.of(humanize.List(names, "and"), &Alarm{
		Subject: arbiterSubject,
		Node:    w.shown[0].Node,
		Text:    describeProblems(w.shown, false),
		Details: "the automatic take-over is at risk: " + describeProblems(w.shown, true),
		Remedy:  strings.Join(slices.Compact(remedies), "; "),
	}))
}

// describePair completes the alarm about the margin of two nodes that are not ready for a take-over.
func describePair(a *Alarm, st *membership.Status) {
	failing := "one of the two nodes"
	if able := st.Arbiter.CanWin; len(able) == 1 {
		failing = memberName(st, able[0])
	}
	a.Text = "if " + failing + " fails, new clients get no address until you act"
	switch {
	case !st.Arbiter.Used:
		a.Remedy = checks.PairAdvice
		return
	case st.Level < feature.Tickets:
		a.Remedy = alarmKinds[levelTooLow].remedy
	default:
		a.Remedy = "remove that cause, so that a node can take over automatically"
	}
	a.Details = a.GetText() + ", because " + whyNotReady(&st.Arbiter, false)
}
