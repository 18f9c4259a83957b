package alarms

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/delivery"
	"port67/storage"
	"port67/storage/membership"
	"port67/storage/membership/redundancy"
)

// verdictOf returns the highest severity of the alarms that are not muted, and its meaning.
func verdictOf(list []*Alarm) (worst adminv1.AlarmSeverity, verdict string) {
	for _, a := range list {
		worst = max(worst, weight(a))
	}
	stopsDevices := func(a *Alarm) bool {
		return weight(a) >= critical && alarmKinds[kindOf(a)].effect != losesData
	}
	switch {
	case slices.ContainsFunc(list, stopsDevices):
		return worst, "devices get no address, or a wrong one"
	case worst >= critical:
		return worst, "a node would lose its data at a restart"
	case worst == adminv1.AlarmSeverity_ALARM_SEVERITY_WARNING:
		return worst, "the service is at risk, or incomplete"
	case slices.ContainsFunc(list, func(a *Alarm) bool { return a.GetMute() != nil }):
		return worst, "nothing needs attention, apart from muted problems"
	case len(list) > 0:
		return worst, "nothing is urgent"
	}
	return worst, "no problem is known"
}

// confirmation says how recent the evidence is that clients get addresses. at is zero if there is none.
func confirmation(at time.Time) string {
	age := max(0, time.Since(at))
	switch {
	case at.IsZero():
		return "no new client has got an address yet"
	case age > delivery.Memory*time.Millisecond:
		return "no new client is known to have got an address for " + humanize.DurationInOneUnit(age)
	}
	return "a new client got an address " + humanize.DurationInOneUnit(age) + " ago"
}

// Margin describes in words how many more voters can fail.
type Margin struct {
	Brief  string // a few words
	Text   string
	Steady string // Text without ages
}

// marginThat returns a Margin whose text begins with its brief form.
func marginThat(brief, rest string) Margin { return Margin{brief, brief + rest, brief + rest} }

// MarginWith completes the description of the quorum with the failures that clients would notice.
func MarginWith(st *membership.Status, losses []*adminv1.Loss) Margin {
	margin, rest := quorumMargin(*st), describeNoticed(st, losses)
	return Margin{margin.Brief, margin.Text + rest, margin.Steady + rest}
}

// describeNoticed returns what the losses add to the text of a Margin, or "".
func describeNoticed(st *membership.Status, losses []*adminv1.Loss) string {
	if st.FailureTolerance < 1 && !st.Arbiter.Ready || st.Leader == "" {
		return ""
	}
	var noticed []string
	rooms, allRooms := 0, true
	for _, l := range losses {
		name := cmp.Or(l.GetNode(), "room "+l.GetRoom())
		if l.GetRoom() != "" {
			rooms++
		}
		if l.GetQuorumLost() || len(l.GetSubnets()) > 0 {
			noticed, allRooms = append(noticed, name), allRooms && l.GetRoom() == ""
		}
	}
	switch {
	case len(noticed) > 0:
		return ", but clients would notice the loss of " + humanize.List(noticed, "or")
	case rooms > 1 && allRooms && !st.Arbiter.Ready:
		return ", or any one room"
	}
	return ""
}

// quorumMargin returns the Margin of the quorum alone.
func quorumMargin(st membership.Status) Margin {
	const lost, last = "quorum lost", "can lose no more nodes"
	switch n := st.FailureTolerance; {
	case hasLost(&st):
		return marginThat(lost, ": "+describeWinner(&st.Arbiter)+", and this node gives no address from a pool "+
			"to new clients")
	case st.ServedWithoutQuorum > 0:
		return marginThat("no quorum", ": "+describeNoQuorum(&st))
	case n < 0 && st.Unapplied == 0 && st.AppliedIndex == 0:
		return marginThat("unknown",
			": this new node has received no data yet; try again in a few seconds, or on another node")
	case n < 0 && st.Unapplied > 0:
		return marginThat(lost, ": this node serves no client")
	case n < 0:
		return marginThat(lost, ": new clients get no address, and existing leases gradually expire")
	case st.Leader == "" && st.LeaderOfOthers != "":
		text := memberName(&st, st.LeaderOfOthers) + " leads, but this node cannot reach it"
		return Margin{"leader not responding", text, text}
	case st.Leader == "" && len(st.Causes) > 0:
		return marginThat("this node has no leader", ", although a majority is running")
	case st.Leader == "":
		return marginThat("no leader is known here yet",
			": this node has just started, or the nodes are electing one")
	case st.Arbiter.Ready:
		return Margin{survivesEither, describeReady(&st.Arbiter), survivesEither}
	case n == 0 && st.Arbiter.Used && len(redundancy.SiteOf(st.Members).Members) == 2:
		return marginThat(last, ": "+whyNotReady(&st.Arbiter, false))
	case n == 0:
		return marginThat(last, describeLearners(st))
	case n == 1:
		return marginThat("can lose 1 more node", "")
	default:
		return marginThat("can lose "+strconv.Itoa(n)+" more nodes", "")
	}
}

// memberName returns the name of a member, or its ID if the name is not known.
func memberName(st *membership.Status, id storage.NodeID) string {
	for i := range st.Members {
		if n := &st.Members[i].Node; n.ID == id && n.Name != "" {
			return n.Name
		}
	}
	return string(id)
}

// describeLearners names the running members without a vote, or returns "" if there are none.
func describeLearners(st membership.Status) string {
	var names []string
	for _, n := range NodesOf(st) {
		if n.GetRole() == adminv1.NodeRole_NODE_ROLE_LEARNER && n.GetAlive() {
			names = append(names, n.GetName())
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return ": " + names[0] + " has no vote yet"
	}
	return ": " + strings.Join(names, ", ") + " have no vote yet"
}

// Yielded returns the outlook after member i has given up its vote.
func (o *Outlook) Yielded(i int) *Outlook {
	after := *o
	after.Site = o.Site.Yielded(i)
	return &after
}

// CleanStops returns the forecast for each member of two voters that gives up its vote before it stops.
func (o *Outlook) CleanStops() (out []*adminv1.Loss) {
	for i := range o.Members {
		if o.Quorate && o.Members[i].Alive {
			l, _ := o.Yielded(i).Loss(redundancy.Only(i))
			l.Node, out = o.Members[i].Node.Name, append(out, l)
		}
	}
	return out
}
