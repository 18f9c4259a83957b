package problems

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/beat"
	"port67/server/admin/internal/api"
)

const (
	// AlarmPause is the interval at which alarms are evaluated.
	AlarmPause = time.Second
	// While nobody asks for alarms, the interval is at least scanShare times the duration of the last search
	// for full pools, up to idlePauseMax.
	scanShare    = 200
	idlePauseMax = 10 * time.Second
)

// Standing is the result of one evaluation of the alarms. It never changes.
type Standing struct {
	// Texts holds the text of each active alarm by its subject. The caller must not modify the map.
	Texts map[string]string

	alarms raised
	began  map[string]beginning // by subject
	looked time.Time
	scan   time.Duration // of the search for full pools
	// informed is true if this node has had a leader and a current state since it started.
	informed bool
}

// beginning is the earliest time at which a problem is known to have existed. If unseen is true, no node has
// seen the time before it.
type beginning struct {
	time   time.Time
	unseen bool
}

// Alarm returns a copy of the alarm with the subject, or nil if it is not active.
func (s *Standing) Alarm(subject string) *Alarm {
	if s.alarms[subject] == nil {
		return nil
	}
	return s.began[subject].stamp(proto.CloneOf(s.alarms[subject]))
}

// stamp sets the times of a, and returns a.
func (b beginning) stamp(a *Alarm) *Alarm {
	age := time.Since(b.time) // Unlike b.time itself, the age is right after a step of the system clock.
	a.Age, a.StartTime = durationpb.New(age), timestamppb.New(time.Now().Add(-age).Round(time.Second))
	a.MayBeOlder = b.unseen
	return a
}

// alarms caches the active alarms. All callers share the cache, because finding full subnets requires
// counting all ranges.
type alarms struct {
	mu    sync.Mutex // held during an evaluation, which calls other nodes
	peers peerAlarms
	// standing can be read without mu, so that two nodes that ask each other do not wait for each other.
	standing atomic.Pointer[Standing]
}

// last returns the result of the last evaluation, which is empty before the first.
func (a *alarms) last() *Standing {
	if s := a.standing.Load(); s != nil {
		return s
	}
	return &Standing{}
}

// Run evaluates the alarms until ctx ends, so that their beginning is known even if nobody was watching.
func (fi *Finder) Run(ctx context.Context) error {
	for pause := AlarmPause; beat.Sleep(ctx, pause); {
		pause = min(max(AlarmPause, scanShare*fi.AlarmsNow().scan), idlePauseMax)
	}
	return nil
}

// AlarmsNow returns the active alarms. The result is cached for AlarmPause.
func (fi *Finder) AlarmsNow() *Standing { return fi.alarmsWithin(AlarmPause, reportPause) }

// RankedAlarms returns the active alarms for an operator who asks, with the most urgent first.
func (fi *Finder) RankedAlarms() (list []*Alarm) {
	s := fi.alarmsWithin(FreshForOperators, FreshForOperators)
	for subject := range s.alarms {
		list = append(list, s.Alarm(subject))
	}
	rank(list)
	return list
}

// alarmsWithin returns the active alarms. It evaluates them if the last result has reached the age own, and
// then asks the other nodes if their reports have reached the age peers.
func (fi *Finder) alarmsWithin(own, peers time.Duration) *Standing {
	a := &fi.alarms
	a.mu.Lock()
	defer a.mu.Unlock()
	if last := a.last(); time.Since(last.looked) >= own || time.Since(a.peers.asked) >= peers {
		a.standing.Store(fi.evaluate(last, peers))
	}
	return a.last()
}

// evaluate finds the active alarms. The caller holds alarms.mu.
func (fi *Finder) evaluate(last *Standing, reportAge time.Duration) *Standing {
	st, now, peers := fi.Cluster.Status(), time.Now(), &fi.alarms.peers
	s := &Standing{alarms: fi.sharedAlarms(&st, last.Texts), Texts: map[string]string{}}
	began := time.Now()
	for _, short := range fi.shortages() {
		addShortage(s.alarms, short, nil)
	}
	fi.addQuarantines(s.alarms)
	s.scan = time.Since(began)
	// Another node may have seen a new alarm earlier, or the configuration may have removed a cause.
	if time.Since(peers.asked) >= reportAge || peers.revision != st.Revision || s.hasNewSince(last) {
		peers.ask(fi.AskNode, &st)
	}
	peers.addTo(s.alarms)
	addShared(s.alarms, fi.SharedAddresses(peers.reports))
	for _, a := range fi.ownAlarms(fi.UnservedReports()) {
		s.alarms.add(a)
	}
	waiting := sync.OnceValue(fi.waiting)
	for subject, a := range s.alarms {
		s.Texts[subject] = a.GetText()
		if k := kindOf(a); k == quorumLost || k == commitsStalled {
			a.DeviceCount = counted(waiting())
		}
	}
	s.findBeginnings(last, peers, &st, now)
	s.looked = time.Now()
	return s
}

func (fi *Finder) waiting() int {
	if fi.Waiting == nil {
		return 0
	}
	return fi.Waiting()
}

// continues reports whether a was active in s.
func (s *Standing) continues(a *Alarm) bool { return s.alarms[a.GetSubject()].GetKind() == a.GetKind() }

func (s *Standing) hasNewSince(last *Standing) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.alarms)), func(a *Alarm) bool {
		return !last.continues(a)
	})
}

// findBeginnings determines when each alarm began. The source of the alarm may know the age at the time now.
// Otherwise the alarm began when the first node saw it.
func (s *Standing) findBeginnings(last *Standing, peers *peerAlarms, st *api.ClusterStatus, now time.Time) {
	s.informed = last.informed || st.Leader != "" && st.Unapplied == 0
	s.began = map[string]beginning{}
	for subject, a := range s.alarms {
		b := beginning{now.Add(-a.GetAge().AsDuration()), a.GetAge() == nil && !last.informed}
		if before := last.began[subject]; last.continues(a) && (a.GetAge() == nil || !before.unseen) {
			b = before
		}
		if theirs, ok := peers.began[alarmKey{subject, a.GetKind()}]; ok && a.GetAge() == nil {
			b = b.earlier(theirs)
		}
		s.began[subject] = b
	}
	peers.began = nil // A later alarm with the same subject has its own beginning.
}

// earlier returns the earlier of two beginnings.
func (b beginning) earlier(other beginning) beginning {
	if b.time.IsZero() || other.time.Before(b.time) {
		return other
	}
	return b
}
