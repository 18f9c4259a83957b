package problems

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/internal/memory"
)

// Mute keeps a known problem out of the verdict for a limited time.
type Mute = adminv1.AlarmMute

// MuteMax is the maximum duration of a mute.
const MuteMax = memory.Keep

const mutePrefix = "mute "

// muteNote returns the note that replaces the earlier mutes of the same alarm, even if this node's clock is
// behind that of the node that made them.
func (fi *Finder) muteNote(m *Mute) *memory.Note {
	now := time.Now().UnixMilli()
	n := &memory.Note{
		Key: mutePrefix + m.GetKind() + " " + m.GetSubject(), Start: now, End: now, Weight: memory.Heavy,
		Reach: 2 * MuteMax.Milliseconds(), Keep: MuteMax.Milliseconds(), Body: memory.Encode(m),
	}
	n.Rank = max(now, fi.Memory.Near(n).GetRank()+1)
	return n
}

// SetMute stores a mute on all running nodes. A mute whose time is over ends the earlier mute.
func (fi *Finder) SetMute(ctx context.Context, m *Mute) error {
	err := fi.Memory.Spread(ctx, fi.muteNote(m))
	fi.Reconsider()
	return err
}

// Reconsider makes the next call evaluate the alarms again.
func (fi *Finder) Reconsider() { fi.alarms.outdated.Store(true) }

// outgrows reports whether a is more severe than it was when it was muted: it has a higher severity, or its
// devices have doubled and are no longer a few more.
func outgrows(a *Alarm, m *Mute) bool {
	before := m.GetDeviceCount()
	return a.GetSeverity() > m.GetSeverity() ||
		before > 0 && a.GetDeviceCount() > max(2*before, before+straysMax)
}

// applyMutes marks the muted alarms, and their consequences unless these are more severe. It ends the mutes
// that their alarms have outgrown, and returns the others.
func (fi *Finder) applyMutes(alarms raised) (mutes []*Mute) {
	for _, n := range fi.Memory.List(mutePrefix) {
		m := new(Mute)
		if proto.Unmarshal(n.GetBody(), m) != nil || !m.GetEndTime().AsTime().After(time.Now()) {
			continue
		}
		if a := alarms[m.GetSubject()]; a.GetKind() == m.GetKind() && outgrows(a, m) {
			m.EndTime = &timestamppb.Timestamp{}
			fi.Memory.Add(fi.muteNote(m))
			continue
		} else if a.GetKind() == m.GetKind() {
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
