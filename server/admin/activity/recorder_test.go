package activity

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/membership"
)

// site is a cluster whose nodes each grant one lease per period.
type site struct {
	now     int64
	running map[storage.NodeID]*Recorder
	waiting map[storage.NodeID][]uint32
	cut     []storage.NodeID // nodes that cannot call each other
}

type member struct {
	*site
	id storage.NodeID
}

func (m member) Self() storage.NodeID { return m.id }

func (m member) Status() (st membership.Status) {
	st.Self = m.id
	for id := range m.running {
		st.Members = append(st.Members, membership.Member{Node: storage.Node{ID: id}, Alive: true})
	}
	return st
}

func newSite() *site {
	s := &site{now: 1_000_000, running: map[storage.NodeID]*Recorder{}}
	for _, id := range []storage.NodeID{"n1", "n2", "n3"} {
		s.start(id)
	}
	return s
}

func (s *site) start(id storage.NodeID) {
	var done uint64
	s.running[id] = &Recorder{
		Cluster: member{s, id},
		Measure: func() Work {
			done++
			return Work{
				Leases: done, Answers: 2 * done, AnswerTime: time.Duration(done) * 8 * time.Millisecond,
				Longest: time.Duration(id[1]-'0') * time.Second, Waiting: s.waiting[id],
			}
		},
		Ask: func(_ context.Context, to storage.NodeID, req *peerv1.ReportRequest) (*peerv1.ReportReply, error) {
			if slices.Contains(s.cut, id) && slices.Contains(s.cut, to) {
				return nil, errors.New("the line is cut")
			}
			return s.running[to].Report(req.GetSince()), nil
		},
	}
}

func (s *site) pass(t *testing.T, periods int64) {
	t.Helper()
	for range periods {
		s.now++
		for _, r := range s.running {
			r.measure(s.now)
		}
		for _, r := range s.running {
			r.copyFromPeers(t.Context())
		}
	}
}

func (s *site) leases(id storage.NodeID) string {
	var list []uint64
	for _, sample := range s.running[id].Activity(time.Time{}).GetSamples() {
		list = append(list, sample.GetLeases())
	}
	return fmt.Sprint(list)
}

func TestRecorder_PastSurvivesFailures(t *testing.T) {
	s := newSite()
	s.pass(t, 2)
	delete(s.running, "n1")
	s.pass(t, 6)
	s.start("n1")
	s.pass(t, 1)
	s.cut = []storage.NodeID{"n1", "n2", "n3"}
	s.pass(t, 6)
	if got, want := s.leases("n1"), "[3 3 2 2 2 2 2 2 3 1 1 1 1 1 1]"; got != want {
		t.Errorf("a restarted node that is cut off shows the leases %s, want %s", got, want)
	}
	s.cut = []storage.NodeID{"n1", "n2"}
	s.pass(t, 1)
	s.cut = nil
	s.pass(t, 1)
	for id := range s.running {
		if got, want := s.leases(id), "[3 3 2 2 2 2 2 2 3 3 3 3 3 3 3 3 3]"; got != want {
			t.Errorf("%s shows the leases %s, want %s", id, got, want)
		}
	}
}

func TestRecorder_Sums(t *testing.T) {
	s := newSite()
	s.waiting = map[storage.NodeID][]uint32{"n1": {1, 2}, "n2": {2, 3}, "n3": {2}}
	s.pass(t, kept+10)
	r := s.running["n1"]
	if got := len(r.samples); got != int(kept) {
		t.Errorf("got %d periods, want %d", got, kept)
	}
	list := r.Activity(endOf(s.now)).GetSamples()
	if len(list) != 1 {
		t.Fatalf("got %d samples since the last period, want 1", len(list))
	}
	got := fmt.Sprint(list[0].GetNodes(), list[0].GetMeanWait().AsDuration(), list[0].GetLongestWait().AsDuration(),
		list[0].GetWaitingDevices())
	if want := "3 4ms 3s 3"; got != want {
		t.Errorf("got nodes, waits and waiting devices %s, want %s", got, want)
	}
}
