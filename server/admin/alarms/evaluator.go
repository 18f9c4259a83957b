package alarms

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/netip"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/chanlock"
	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin/api"
	"port67/server/admin/localstore"
	"port67/server/diag/waiting"
	"port67/server/listen/ports"
	"port67/storage"
	"port67/storage/membership"
)

// Exchanges counts the exchanges with clients that a node has completed since it started.
type Exchanges struct {
	Ended    uint64
	Answered uint64 // with an offer, an ACK or a NAK
	// AnswerTime is the total duration of the answered exchanges.
	AnswerTime time.Duration
	// Listener knows the service addresses that the node leaves to other hosts, with their hardware addresses.
	// It may be nil.
	Listener interface{ Contested() map[netip.Addr]string }
}

// DHCP is the part of this node's DHCP server that alarms are derived from.
type DHCP interface {
	// Unserved returns the interfaces on which this node should serve clients but does not, with the reasons.
	Unserved() map[string]string
	// UnservedClients returns the links whose clients get no address from this node.
	UnservedClients() []server.UnservedClients
	// WaitingDevices returns the devices that ask this node in vain.
	WaitingDevices() []waiting.Device
	// SeenShared returns this node's evidence of clones, which the log may lack.
	SeenShared() []storage.SharedAddress
	// ForeignServers returns the other DHCP servers that this node has detected.
	ForeignServers() []server.ForeignServer
	// Omissions returns the options that did not fit into replies of this node.
	Omissions() []server.Omission
	// Exchanges returns this node's exchange counters since it started.
	Exchanges() Exchanges
}

// Host is the part of this node's machine that alarms are derived from.
type Host interface {
	// Outputs returns the result of the last write of each optional output, by name.
	Outputs() map[string]error
	// AskNode returns the result of Evaluator.Report on another node.
	AskNode(ctx context.Context, id storage.NodeID) (NodeReport, error)
}

// Describer describes this node and its cluster as ClusterService does.
type Describer interface {
	// Describe returns the interfaces and the site's certificate of this node.
	Describe() *adminv1.ExamineNodeResponse
	// Recovery describes the recovery after a restore, as GetStatusResponse does.
	Recovery() (text string, end *timestamppb.Timestamp, closedPools *uint32)
}

// Evaluator finds the problems of this node and its cluster. Only ClosedPorts and Site may be nil.
type Evaluator struct {
	api.Backend
	DHCP        DHCP
	Host        Host
	Describer   Describer
	Sources     Sources
	Boot        BootServer
	Identity    func() (tls.Certificate, *x509.CertPool, error)
	ClosedPorts *ports.Closed
	// Site returns the site's certificate or nil. Site itself is nil if the node has no admin port.
	Site   func() (*tls.Certificate, error)
	Memory *localstore.Store

	alarms        alarms
	records       recordCache
	withheld      withheldCache
	misplacedLast misplacedCache
}

// Report returns the report of this node. It calls no other node.
func (ev *Evaluator) Report() (r NodeReport) {
	defer func() {
		if recover() != nil { // The evaluation has the same panic. It keeps the earlier alarms, and adds one.
			last, own := ev.alarms.last(), raised{}
			for subject := range last.alarms {
				own[subject] = last.Alarm(subject)
			}
			r.addAlarms(own, last)
		}
	}()
	list, st := ev.UnservedReports(), ev.Cluster.Status()
	r = NodeReport{UnservedClients: UnservedClientsOf(list), Shared: ev.seen(nil), Site: ev.siteCertificate()}
	r.Waiting = ev.DHCP.WaitingDevices()
	own, last := ev.ownAlarms(&st, list), ev.alarms.last()
	for _, subject := range last.contested {
		own.add(last.Alarm(subject))
	}
	r.addAlarms(own, last)
	return r
}

const (
	// AlarmPause is the interval at which alarms are evaluated.
	AlarmPause = time.Second
	// While nobody asks for alarms, the interval is at least scanShare times the duration of the last search
	// for full pools, up to idlePauseMax.
	scanShare    = 200
	idlePauseMax = 10 * time.Second
	// askedScanShare is like scanShare for operators who ask.
	askedScanShare = 10
	// With fewer than cheapScan leases, a search takes long only if the machine has interrupted it.
	cheapScan = 10_000
)

// Evaluation is the result of one evaluation of the alarms. It never changes.
type Evaluation struct {
	// Texts holds the text of each active alarm by its subject. The caller must not modify the map.
	Texts map[string]string

	alarms raised
	mutes  []*Mute
	began  map[string]beginning // by subject
	looked time.Time
	// contested holds the subjects of the service addresses for which this node has found another host.
	contested []string
	// confirmed is the result of Outlook.Confirmed.
	confirmed time.Time
	// revision and tolerance are from the status at that time.
	revision  uint64
	tolerance int
	scan      time.Duration // of the search for full pools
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
func (s *Evaluation) Alarm(subject string) *Alarm {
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
	mu    chanlock.Mutex // held during an evaluation, which calls other nodes
	peers peerAlarms
	diary diary
	pause pauseWatch
	// arbiter delays the alarms about the arbiter.
	arbiter arbiterWatch
	// leaderless is the time since which the evaluations have found a quorum without a leader, or zero.
	leaderless time.Time
	// audited is the number of the last audit record that was searched for backups.
	audited uint64
	// outdated is true if a mute or the configuration has changed since the last evaluation began.
	outdated atomic.Bool
	// latest can be read without mu, so that two nodes that ask each other do not wait for each other.
	latest  atomic.Pointer[Evaluation]
	reports atomic.Pointer[map[storage.NodeID]*NodeReport] // those of peers
}

// last returns the result of the last evaluation, which is empty before the first.
func (a *alarms) last() *Evaluation {
	if s := a.latest.Load(); s != nil {
		return s
	}
	return &Evaluation{}
}

// Run evaluates the alarms until ctx ends, so that their beginning is known even if nobody was watching.
func (ev *Evaluator) Run(ctx context.Context) error {
	for pause := AlarmPause; wallclock.Sleep(ctx, ev.alarms.pause.expect(pause)); {
		pause = min(max(AlarmPause, scanShare*ev.AlarmsNow().scan), idlePauseMax)
	}
	return nil
}

// AlarmsNow returns the active alarms. The result is cached for AlarmPause.
func (ev *Evaluator) AlarmsNow() *Evaluation { return ev.alarmsWithin(AlarmPause, reportPause) }

// List returns the active alarms for an operator who asks, with the most urgent first, and the verdict.
func (ev *Evaluator) List() *adminv1.ListAlarmsResponse {
	return ev.freshAlarms().List()
}

// ListFor is like List, but omits the alarms about other subnets. On a large site, it accepts the result of
// the last periodic evaluation.
func (ev *Evaluator) ListFor(subnets []string) *adminv1.ListAlarmsResponse {
	var all *Evaluation
	if ev.needsEvaluation() {
		all = ev.freshAlarms()
	} else {
		all = ev.alarmsWithin(idlePauseMax, idlePauseMax)
	}
	part := *all
	part.alarms = raised{}
	for subject, a := range all.alarms {
		if a.GetSubnet() == "" || slices.Contains(subnets, a.GetSubnet()) {
			part.alarms[subject] = a
		}
	}
	return part.List()
}

// freshAlarms returns the alarms for an operator, who may have just removed a cause.
func (ev *Evaluator) freshAlarms() *Evaluation {
	if ev.needsEvaluation() {
		ev.Reconsider()
	}
	return ev.alarmsWithin(min(FreshForOperators, askedScanShare*ev.alarms.last().scan), FreshForOperators)
}

// needsEvaluation reports whether an operator must get a new result. An earlier result counts only if the
// search for full pools is expensive, and the quorum and the configuration are the same.
func (ev *Evaluator) needsEvaluation() bool {
	st, last := ev.Cluster.Status(), ev.alarms.last()
	var cheap bool
	ev.Cluster.Read(func(v storage.View) { cheap = v.LeaseCount() < cheapScan })
	return cheap || st.Revision != last.revision || st.FailureTolerance != last.tolerance
}

// List returns copies of the alarms, with the most urgent first, and the verdict.
func (s *Evaluation) List() *adminv1.ListAlarmsResponse {
	list := &adminv1.ListAlarmsResponse{Mutes: s.mutes}
	for _, a := range s.alarms.ranked() {
		list.Alarms = append(list.Alarms, s.Alarm(a.GetSubject()))
	}
	list.Severity, list.Verdict = verdictOf(list.GetAlarms())
	if list.Confirmation = confirmation(s.confirmed); !s.confirmed.IsZero() {
		list.ConfirmTime = timestamppb.New(s.confirmed)
	}
	return list
}

// alarmsWithin returns the active alarms. It evaluates them if the last result has reached the age own, and
// then asks the other nodes if their reports have reached the age peers.
func (ev *Evaluator) alarmsWithin(own, peers time.Duration) *Evaluation {
	a := &ev.alarms
	if a.pause.settling(a.last().looked) {
		return a.last()
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.last()
	if a.outdated.Swap(false) || time.Since(last.looked) >= own || time.Since(a.peers.asked) >= peers {
		a.latest.Store(ev.evaluate(last, peers))
	}
	return a.last()
}

// failed returns the result of an evaluation that has panicked: the earlier alarms, and one that says so. A
// bug in the alarms must not stop DHCP.
func (ev *Evaluator) failed(last *Evaluation, cause any) *Evaluation {
	a := unknownKind.of("The alarms are out of date", &Alarm{
		Subject: "alarms", Text: "their evaluation has failed", Details: "the evaluation of the alarms has failed",
		Remedy: "report this bug, with the log of this node",
	})
	s := &Evaluation{Texts: map[string]string{}, alarms: raised{}, began: map[string]beginning{}}
	s.looked = time.Now()
	s.Texts["alarms"], s.alarms["alarms"], s.began["alarms"] = a.GetText(), a, beginning{time: time.Now()}
	maps.Copy(s.Texts, last.Texts)
	maps.Copy(s.alarms, last.alarms)
	maps.Copy(s.began, last.began)
	if last.alarms["alarms"] == nil {
		ev.Log.Error("the alarms cannot be evaluated", "panic", cause, "stack", string(debug.Stack()))
	}
	return s
}

// evaluate finds the active alarms. The caller holds alarms.mu.
func (ev *Evaluator) evaluate(last *Evaluation, reportAge time.Duration) (s *Evaluation) {
	defer func() {
		if cause := recover(); cause != nil {
			s = ev.failed(last, cause)
		}
	}()
	st, now, peers := ev.Cluster.Status(), time.Now(), &ev.alarms.peers
	// The configuration may have removed a cause.
	due := time.Since(peers.asked) >= reportAge || peers.revision != st.Revision
	if due {
		ev.renewReports(&st)
	}
	outlook := ev.Outlook(&st, FreshForAlarms)
	s = &Evaluation{alarms: ev.sharedAlarms(&st, outlook, last.Texts), Texts: map[string]string{}}
	s.revision, s.tolerance, s.confirmed = st.Revision, st.FailureTolerance, outlook.Confirmed()
	s.contested = outlook.weighContested(s.alarms)
	ev.addStuck(s.alarms, outlook)
	began := time.Now()
	for _, short := range ev.shortages() {
		if short.Waits() || !isFullByDesign(short) {
			addShortage(s.alarms, short, nil, nil)
		}
	}
	ev.addLowPools(s.alarms, last.alarms)
	ev.addQuarantines(s.alarms)
	ev.addRecordFaults(s.alarms)
	ev.addBackups(s.alarms, &st)
	ev.addCredentials(s.alarms)
	s.scan = time.Since(began)
	ev.addMisplaced(s.alarms)
	if !due && s.hasNewSince(last) { // Another node may have seen the alarm earlier.
		ev.renewReports(&st)
	}
	peers.addTo(s.alarms)
	addShared(s.alarms, ev.SharedAddresses(peers.reports))
	for _, a := range ev.ownAlarms(&st, ev.UnservedReports()) {
		s.alarms.add(a)
	}
	self := memberName(&st, st.Self)
	ev.addRecovery(s.alarms)
	addDesertedInterfaces(s.alarms, &st)
	addSiteDifferences(s.alarms, peers.sites(self, ev.siteCertificate()))
	s.alarms.weigh(outlook.victims)
	s.alarms.explain()
	waiting := sync.OnceValue(func() int { return ev.CountVictims(peers.reports) })
	for subject, a := range s.alarms {
		s.Texts[subject], a.Details = a.GetText(), cmp.Or(a.GetDetails(), subject+": "+a.GetText())
		if k := kindOf(a); k >= quorumLost && k <= commitsStalled {
			a.DeviceCount = counted(max(waiting(), int(a.GetDeviceCount())))
		}
		if len(a.GetSeenBy()) == 0 {
			a.SeenBy = []string{self}
		}
	}
	s.mutes = ev.applyMutes(s.alarms)
	s.findBeginnings(last, peers, &st, now)
	ev.alarms.diary.write(ev.Memory, s, &st, false)
	s.looked = time.Now()
	return s
}

// renewReports fetches the reports of the other nodes. The caller holds alarms.mu.
func (ev *Evaluator) renewReports(st *membership.Status) {
	ev.alarms.peers.update(ev.AskPeers(context.Background(), st), st)
	ev.alarms.reports.Store(new(ev.alarms.peers.reports))
}

// continues reports whether a was active in s.
func (s *Evaluation) continues(a *Alarm) bool {
	return s.alarms[a.GetSubject()].GetKind() == a.GetKind()
}

func (s *Evaluation) hasNewSince(last *Evaluation) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.alarms)), func(a *Alarm) bool {
		return !last.continues(a)
	})
}

// findBeginnings determines when each alarm began. The source of the alarm may know the age at the time now.
// Otherwise the alarm began when the first node saw it.
func (s *Evaluation) findBeginnings(last *Evaluation, peers *peerAlarms, st *membership.Status, now time.Time,
) {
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

// lateMax is the delay of a timer from which the process counts as paused.
const lateMax = 2 * time.Second

// pauseWatch notices that this process was paused, as for a snapshot of its virtual machine. All contacts and
// commits then look overdue for a moment, so an evaluation would blame the other nodes or the network.
type pauseWatch struct {
	mu      sync.Mutex
	due     time.Time // when the next call of settling is expected at the latest; zero: none
	resumed time.Time
}

// expect announces a call of settling after d. It returns d.
func (w *pauseWatch) expect(d time.Duration) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.due = time.Now().Add(d)
	return d
}

// settling reports whether a pause has ended less than settleTime ago. looked is the time of the last
// evaluation. Only one pause counts between two evaluations, so a node that is always late still has alarms.
func (w *pauseWatch) settling(looked time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if late := time.Since(w.due); !w.due.IsZero() && late >= 0 {
		w.due = time.Time{}
		if late >= lateMax && looked.After(w.resumed) {
			w.resumed = time.Now()
		}
	}
	return time.Since(w.resumed) < settleTime
}
