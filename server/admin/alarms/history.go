package alarms

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	peerv1 "port67/proto/peer/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/server/admin/localstore"
	"port67/storage/membership"
)

const (
	// flapTime is the time within which an alarm that returns stays in the same entry of the history.
	flapTime = time.Hour
	// noteEvery is the interval at which the notes of lasting facts are renewed. Nodes count as running
	// without a break if less than runningReach lies between their notes.
	noteEvery    = 10 * time.Second
	runningReach = 45 * time.Second
	// settleTime is the time that a node needs to find the other nodes, and the time that an election may take.
	settleTime = 5 * time.Second

	// Notes of lost contact that a node without a quorum has made end in noQuorumSuffix, because the node may
	// only have been cut off.
	alarmPrefix, noQuorumSuffix = "alarm ", " (alone)"
	leaderPrefix, runningKey    = "leader ", "running"
	// These suffixes keep the planned stops of a node apart from its failures, and the harmless periods of a
	// pool or a link apart from its outages.
	plannedSuffix, mildSuffix = " (planned)", " (not critical)"
	// allStopped is a kind that only the history has.
	allStopped = "all_stopped"
)

// diary writes what this node sees into the memory of the nodes. It is guarded by alarms.mu.
type diary struct {
	started, noted time.Time
	open           map[alarmKey]*episode
	// term is the term in which this node leads with a quorum, or 0. It has done so from leading to led.
	term         uint64
	leading, led time.Time
	because      string // why the present leader has replaced the previous one
}

// episode is an alarm from its beginning to its end, or until its entryKey changes.
type episode struct {
	peak         *Alarm // as it was when it reached its highest severity
	start, noted time.Time
	first, last  time.Time // when this node saw it
	key          string    // of its note; empty until it is noted
	planned      bool      // the result of isPlannedStop at the beginning
	devices      uint32
	seenBy       []string
}

// entryKey returns the key of the notes about a. The severity of an alarm about pools or clients follows the
// devices that wait, so one entry would show a pool that is full for weeks as an outage of weeks.
func entryKey(a *Alarm) string {
	key := alarmPrefix + a.GetKind() + " " + a.GetSubject()
	varies := a.GetArea() == "pools" || a.GetArea() == "clients"
	if varies && a.GetSeverity() < adminv1.AlarmSeverity_ALARM_SEVERITY_CRITICAL {
		return key + mildSuffix
	}
	return key
}

// episodeStart returns the time since which a has had its entryKey. a itself has been active since began.
func episodeStart(m *localstore.Store, a *Alarm, began, now time.Time) time.Time {
	otherKey, mild := strings.CutSuffix(entryKey(a), mildSuffix)
	if !mild {
		otherKey += mildSuffix
	}
	other := m.Near(span(otherKey, began, now, 0, 0))
	if other == nil {
		return began
	}
	return now.Add(-max(0, now.Sub(time.UnixMilli(other.GetEnd()))))
}

// isPlannedStop reports whether a is about a node that was drained before it stopped. A node drains itself
// when it is told to stop. A witness is always drained, so the reason for its stop is unknown.
func isPlannedStop(a *Alarm, st *membership.Status) bool {
	return kindOf(a) == nodeNotResponding && slices.ContainsFunc(NodesOf(*st), func(n *adminv1.Node) bool {
		return n.GetName() == a.GetNode() && n.GetDrained() && !n.GetWitness()
	})
}

// write notes the alarms that have begun or ended with s. It renews the other notes if that is due, or if
// all is true.
func (d *diary) write(m *localstore.Store, s *Evaluation, st *membership.Status, all bool) {
	now := time.Now()
	if d.open == nil {
		d.open, d.started = map[alarmKey]*episode{}, now
	}
	all = all || now.Sub(d.noted) >= noteEvery
	for key, e := range d.open {
		if entryKey(s.alarms[key.subject]) != entryKey(e.peak) {
			if e.key == "" && kindOf(e.peak) == noLeader && st.Leader != "" { // So a majority was running.
				e.key = entryKey(e.peak)
			}
			e.note(m, string(st.Self))
			delete(d.open, key)
			all = true // The note of the leader must cover the time of this alarm.
		}
	}
	if all {
		n := span(runningKey, d.started, now, runningReach, localstore.Heavy)
		d.noted, n.Rank = now, int64(st.Level)
		m.Add(n)
	}
	d.writeLeader(m, st, all)
	if !s.informed && now.Sub(d.started) < settleTime {
		return // A node that has just started misses all other nodes.
	}
	for subject, a := range s.alarms {
		e := d.open[alarmKey{subject, a.GetKind()}]
		if e == nil {
			e = &episode{start: episodeStart(m, a, s.began[subject].time, now), first: now}
			e.planned = isPlannedStop(a, st)
			d.open[alarmKey{subject, a.GetKind()}] = e
		}
		due := all || a.GetSeverity() > e.peak.GetSeverity() || kindOf(a) <= logUnapplied // A crash may follow.
		if a.GetSeverity() > e.peak.GetSeverity() {
			e.peak = a
		}
		e.last, e.devices, e.seenBy = now, max(e.devices, a.GetDeviceCount()), union(e.seenBy, a.GetSeenBy())
		wait := timeToConfirm(kindOf(a))
		if e.key == "" && now.Sub(e.first) >= wait {
			e.key, due = entryKey(a), true
			if e.planned {
				e.key += plannedSuffix
			}
			if wait > 0 && st.FailureTolerance < 0 {
				e.key += noQuorumSuffix
			}
		}
		if due {
			e.note(m, string(st.Self))
		}
	}
}

// timeToConfirm returns how long an alarm must last before it is noted. It is 0 except for the alarms about
// lost contact, because a node loses and finds its contacts one after the other.
func timeToConfirm(k alarmKind) time.Duration {
	switch {
	case k == callsFail, k == noLeader: // These blame the network, but a stopped node seems to run for 3 s.
		return settleTime
	case slices.Contains([]alarmKind{quorumLost, commitsStalled, logUnapplied, nodeNotResponding, noMargin}, k):
		return AlarmPause
	}
	return 0
}

// writeLeader notes the time for which this node leads with a quorum.
func (d *diary) writeLeader(m *localstore.Store, st *membership.Status, renew bool) {
	note := func() {
		n := span(fmt.Sprint(leaderPrefix, d.term), d.leading, d.led, time.Second, 1)
		n.SeenBy, n.Body = []string{memberName(st, st.Self)}, []byte(d.because)
		n.Rank = n.GetEnd() // A later reason corrects an earlier one.
		m.Add(n)
	}
	leads := st.Leader == st.Self && st.FailureTolerance >= 0
	if d.term != 0 && (!leads || d.term != st.Term) {
		note()
		d.term = 0
	}
	if !leads {
		return
	}
	if d.led = time.Now(); d.term == 0 {
		d.term, d.leading, renew = st.Term, d.led, true
	}
	if renew || d.because != st.LeadsBecause {
		d.because = st.LeadsBecause
		note()
	}
}

func union(a, b []string) []string { return sortedOnce(slices.Concat(a, b)) }

// span returns a note about a period that this process has measured.
func span(key string, start, end time.Time, reach time.Duration, weight uint32) *localstore.Note {
	now := time.Now() // Ages are right after a step of the system clock, unlike earlier readings.
	return &localstore.Note{
		Key: key, Start: now.Add(-now.Sub(start)).UnixMilli(), End: now.Add(-now.Sub(end)).UnixMilli(),
		Reach: reach.Milliseconds(), Keep: localstore.Keep.Milliseconds(), Weight: weight,
	}
}

// note adds the time since its previous call to the entry of the episode. self is the ID of this node.
func (e *episode) note(m *localstore.Store, self string) {
	if e.key == "" {
		return
	}
	a := proto.CloneOf(e.peak)
	a.Age, a.DeviceCount, a.SeenBy, a.Mute, a.Cause = nil, nil, nil, nil, ""
	if e.planned {
		a.Title += plannedSuffix
	}
	severity := uint32(a.GetSeverity())
	n := span(e.key, e.start, e.last, flapTime, severity)
	n.Rank, n.Body, n.Devices, n.SeenBy = int64(severity), localstore.Encode(a), e.devices, e.seenBy
	n.Spans = []*peerv1.Span{{Start: n.GetStart(), End: n.GetEnd()}}
	own := m.Near(n).GetTallies()[self]
	tally := &peerv1.Tally{Count: own.GetCount(), Time: own.GetTime()}
	if e.noted.IsZero() {
		tally.Count, tally.Time = tally.GetCount()+1, tally.GetTime()+n.GetEnd()-n.GetStart()
	} else {
		tally.Time += e.last.Sub(e.noted).Milliseconds()
	}
	e.noted, n.Tallies = e.last, map[string]*peerv1.Tally{self: tally}
	m.Add(n)
}

// Remember renews the notes of all lasting facts.
func (ev *Evaluator) Remember() {
	ev.alarms.mu.Lock()
	defer ev.alarms.mu.Unlock()
	st := ev.Cluster.Status()
	ev.alarms.diary.write(ev.Memory, ev.alarms.last(), &st, true)
}

// History returns the entries that ended at since or later, with the latest beginning first.
func (ev *Evaluator) History(ctx context.Context, since time.Time) (out []*adminv1.PastAlarm) {
	active := ev.freshAlarms().alarms
	ev.Remember()
	ev.Memory.Exchange(ctx)
	leaders := ev.Memory.List(leaderPrefix)
	for _, n := range slices.Backward(ev.Memory.List(alarmPrefix)) {
		if strings.HasSuffix(n.GetKey(), noQuorumSuffix) {
			if n = withoutCutOffs(n, leaders); n == nil {
				continue
			}
		}
		e := entryOf(n, new(Alarm))
		a := e.GetAlarm()
		if a.GetKind() == "" {
			continue
		}
		if entryKey(active[a.GetSubject()]) == entryKey(a) && time.Since(e.GetEndTime().AsTime()) < settleTime {
			e.EndTime = nil
		}
		out = append(out, e)
	}
	for i, n := range leaders {
		if i > 0 && leaders[i-1].GetKey() == n.GetKey() {
			continue // The leader has only been without a quorum for a moment.
		}
		name := strings.Join(n.GetSeenBy(), ", ")
		text := name + " leads in term " + strings.TrimPrefix(n.GetKey(), leaderPrefix)
		if len(n.GetBody()) > 0 {
			text += ", because " + string(n.GetBody())
		}
		n = &localstore.Note{Start: n.GetStart(), End: n.GetStart(), SeenBy: n.GetSeenBy(), Key: n.GetKey()}
		out = append(out, entryOf(n, &Alarm{
			Kind: alarmid.LeaderChanged, Subject: "leader", Title: "Node " + name + " became the leader",
			Node: name, Text: text, Severity: adminv1.AlarmSeverity_ALARM_SEVERITY_NOTICE,
		}))
	}
	for running := ev.Memory.List(runningKey); len(running) > 1; running = running[1:] {
		if running[0].GetRank() < feature.Memory {
			continue // Nodes of an earlier release may have run, and these keep no notes.
		}
		out = append(out, entryOf(&localstore.Note{Start: running[0].GetEnd(), End: running[1].GetStart()}, &Alarm{
			Kind: allStopped, Subject: "cluster", Title: "No node was running", Text: "no client was served",
			Severity: critical, Page: "operations/emergency.md#no-node-starts",
		}))
	}
	slices.SortStableFunc(out, func(a, b *adminv1.PastAlarm) int {
		return b.GetAlarm().GetStartTime().AsTime().Compare(a.GetAlarm().GetStartTime().AsTime())
	})
	return slices.DeleteFunc(out, func(e *adminv1.PastAlarm) bool {
		return e.GetEndTime() != nil && e.GetEndTime().AsTime().Before(since)
	})
}

// withoutCutOffs returns n without the spans in which the cluster had a leader with a quorum, or nil if none
// is left. The nodes that saw these spans were only cut off, and the majority has noted that.
func withoutCutOffs(n *localstore.Note, leaders []*localstore.Note) *localstore.Note {
	spans := slices.DeleteFunc(slices.Clone(n.GetSpans()), func(s *peerv1.Span) bool {
		slack, covered, led := min(settleTime.Milliseconds(), (s.GetEnd()-s.GetStart())/3), s.GetStart(), false
		for _, l := range leaders {
			if l.GetStart() <= covered+slack && l.GetEnd() > covered { // The slack allows for an election.
				covered, led = l.GetEnd(), true
			}
		}
		return led && covered >= s.GetEnd()-slack
	})
	if len(spans) == 0 {
		return nil
	}
	if len(spans) < len(n.GetSpans()) {
		n = proto.CloneOf(n)
		n.Spans, n.Start, n.End, n.Tallies = spans, spans[0].GetStart(), spans[len(spans)-1].GetEnd(), nil
	}
	return n
}

// entryOf converts a note. a has the fields that the note's body lacks.
func entryOf(n *localstore.Note, a *Alarm) *adminv1.PastAlarm {
	_ = proto.UnmarshalOptions{Merge: true}.Unmarshal(n.GetBody(), a) // Otherwise the kind stays empty.
	a.StartTime, a.SeenBy = timestamppb.New(time.UnixMilli(n.GetStart())), n.GetSeenBy()
	a.DeviceCount = counted(int(n.GetDevices()))
	e := &adminv1.PastAlarm{Alarm: a, EndTime: timestamppb.New(time.UnixMilli(n.GetEnd())), Count: 1}
	total := n.GetEnd() - n.GetStart()
	if spans := n.GetSpans(); len(spans) > 0 {
		e.Count, total = uint32(len(spans)), 0
		for _, s := range spans {
			total += s.GetEnd() - s.GetStart()
			e.Spans = append(e.Spans, &adminv1.AlarmSpan{
				StartTime: timestamppb.New(time.UnixMilli(s.GetStart())),
				EndTime:   timestamppb.New(time.UnixMilli(s.GetEnd())),
			})
		}
	}
	if len(n.GetSpans()) == localstore.SpansMax { // Only the tallies know the earlier spans.
		for _, t := range n.GetTallies() {
			e.Count, total = max(e.GetCount(), t.GetCount()), max(total, t.GetTime())
		}
	}
	e.Duration = durationpb.New(time.Duration(total) * time.Millisecond)
	return e
}
