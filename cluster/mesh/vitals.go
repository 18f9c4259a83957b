package mesh

import (
	"time"

	"google.golang.org/protobuf/proto"

	"port67/cluster/policy/leadership"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
)

func toProto(v *leadership.Vitals) *peerv1.Vitals {
	return &peerv1.Vitals{
		Leader: string(v.Leader), Doubts: v.Doubts, Stalled: v.Stalled, Rejected: string(v.Rejected),
		Leaves: proto.String(string(v.Leaves)), LeftTerm: v.LeftTerm, SyncMicros: v.Sync.Microseconds(),
		AsLeaderMicros: v.AsLeader.Microseconds(), SendingMicros: v.Sending.Microseconds(),
		Running: convert[string](v.Running), Reaches: convert[string](v.Reaches),
		Vacancy: vacancyToProto(v.Vacancy),
	}
}

func vacancyToProto(v leadership.Vacancy) *peerv1.Vacancy {
	if v.Term == 0 {
		return nil
	}
	return &peerv1.Vacancy{Term: v.Term, LogTerm: v.Log.Term, LogIndex: v.Log.Index}
}

func vacancyFromProto(v *peerv1.Vacancy) leadership.Vacancy {
	return leadership.Vacancy{Term: v.GetTerm(),
		Log: leadership.LogEnd{Term: v.GetLogTerm(), Index: v.GetLogIndex()}}
}

func fromProto(v *peerv1.Vitals) *leadership.Vitals {
	return &leadership.Vitals{
		Leader: storage.NodeID(v.GetLeader()), Doubts: v.GetDoubts(), Stalled: v.GetStalled(),
		Rejected: storage.NodeID(v.GetRejected()),
		Leaves:   leadership.Reason(v.GetLeaves()), LeftTerm: v.GetLeftTerm(),
		Sync: micros(v.GetSyncMicros()), AsLeader: micros(v.GetAsLeaderMicros()),
		Sending: micros(v.GetSendingMicros()), Reaches: convert[storage.NodeID](v.GetReaches()),
		Vacancy: vacancyFromProto(v.GetVacancy()),
	}
}

func convert[To, From ~string](list []From) (out []To) {
	for _, id := range list {
		out = append(out, To(id))
	}
	return out
}

func micros(n int64) time.Duration { return time.Duration(n) * time.Microsecond }
