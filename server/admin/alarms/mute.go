package alarms

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/server/admin/localstore"
	"port67/storage/membership"
)

// Mute keeps a known problem out of the verdict for a limited time.
type Mute = adminv1.AlarmMute

// MuteMax is the maximum duration of a mute.
const MuteMax = localstore.Keep

const mutePrefix = "mute "

// NewMute returns a mute for a, without its time, reason and author.
func (ev *Evaluator) NewMute(a *Alarm) *Mute {
	m := &Mute{
		Subject: a.GetSubject(), Kind: a.GetKind(), Severity: a.GetSeverity(), DeviceCount: a.GetDeviceCount(),
	}
	if earlier := a.GetMute(); earlier.GetSubject() == a.GetSubject() {
		// An extension at a quiet time must cover the busy times too.
		m.Kind, m.Severity = earlier.GetKind(), earlier.GetSeverity()
	}
	for _, n := range NodesOf(ev.Cluster.Status()) {
		if n.GetName() == a.GetNode() && alarmid.NamesNode(a.GetSubject(), n.GetName()) {
			m.NodeId = n.GetId()
		}
	}
	return m
}

// inForce reports whether m has time left, and whether its node, if it has one, is still a member.
func (ev *Evaluator) inForce(m *Mute) bool {
	if !m.GetEndTime().AsTime().After(time.Now()) {
		return false
	}
	isMuted := func(n membership.Member) bool { return string(n.Node.ID) == m.GetNodeId() && !n.Node.Removed }
	return m.GetNodeId() == "" || slices.ContainsFunc(ev.Cluster.Status().Members, isMuted)
}

// muteNote returns the note that replaces the earlier mutes of the same alarm, even if this node's clock is
// behind that of the node that made them.
func (ev *Evaluator) muteNote(m *Mute) *localstore.Note {
	now := time.Now().UnixMilli()
	n := &localstore.Note{
		Key: mutePrefix + m.GetKind() + " " + m.GetSubject(), Start: now, End: now, Weight: localstore.Heavy,
		Reach: 2 * MuteMax.Milliseconds(), Keep: MuteMax.Milliseconds(), Body: localstore.Encode(m),
	}
	n.Rank = max(now, ev.Memory.Near(n).GetRank()+1)
	return n
}

// SetMute stores a mute on all running nodes. A mute whose time is over ends the earlier mute.
func (ev *Evaluator) SetMute(ctx context.Context, m *Mute) error {
	err := ev.Memory.Spread(ctx, ev.muteNote(m))
	ev.Reconsider()
	return err
}

// Reconsider makes the next call evaluate the alarms again.
func (ev *Evaluator) Reconsider() { ev.alarms.outdated.Store(true) }

// covered returns the active alarm to which m applies, or nil. A pool that is full by design is nearly full
// whenever a lease has ended. The alarm about stuck devices changes with their number and their relay agents.
func covered(m *Mute, alarms raised) *Alarm {
	a, muted := alarms[m.GetSubject()], kindOf(&Alarm{Kind: m.GetKind()})
	switch {
	case a.GetKind() == m.GetKind(), (muted == subnetFull || muted == poolFull) && kindOf(a) == poolLow:
		return a
	case muted != offersLost && muted != devicesStuck:
		return nil
	case kindOf(a) == offersUntaken:
		return a
	}
	link := alarmid.LinkIn(m.GetSubject())
	for subject, other := range alarms {
		if k := kindOf(other); (k == offersLost || k == devicesStuck) && alarmid.LinkIn(subject) == link {
			return other
		}
	}
	return nil
}

// applyMutes marks the muted alarms, and their consequences unless these are more severe. It ends the mutes
// whose alarms have become more severe, and returns the others.
func (ev *Evaluator) applyMutes(alarms raised) (mutes []*Mute) {
	for _, n := range ev.Memory.List(mutePrefix) {
		m := new(Mute)
		if proto.Unmarshal(n.GetBody(), m) != nil || !ev.inForce(m) {
			continue
		}
		if a := covered(m, alarms); a.GetSeverity() > m.GetSeverity() {
			m.EndTime = &timestamppb.Timestamp{}
			ev.Memory.Add(ev.muteNote(m))
			continue
		} else if a != nil {
			a.Mute = m
		}
		mutes = append(mutes, m)
	}
	for _, a := range alarms.ranked() { // A cause comes before its consequences.
		cause := alarms[a.GetCause()]
		another := a.GetNode() != "" && a.GetNode() != cause.GetNode() // It may have a problem of its own.
		if m := cause.GetMute(); a.GetMute() == nil && !another && a.GetSeverity() <= m.GetSeverity() {
			a.Mute = m
		}
	}
	return mutes
}
