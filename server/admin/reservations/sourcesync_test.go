package reservations_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// syncRig is a cluster whose present cluster time is always the present wall time.
type syncRig struct {
	*admintest.Cluster
	t       *testing.T
	sources adminv1.SourceServiceClient
	status  adminv1.ClusterServiceClient
}

func newSyncRig(t *testing.T, level uint32) *syncRig {
	t.Helper()
	r := &syncRig{Cluster: admintest.SampleAt(t, level), t: t}
	conn := admintest.Connect(t, r)
	r.sources = adminv1.NewSourceServiceClient(conn)
	r.status = adminv1.NewClusterServiceClient(conn)
	return r
}

func (r *syncRig) Wall(i lease.Instant) time.Time {
	var now lease.Instant
	r.Read(func(v storage.View) { now = v.Clock() })
	return time.Now().Add(time.Duration(i-now) * time.Second)
}

func (r *syncRig) state() (s storage.SyncState) {
	r.Read(func(v storage.View) { s = v.Part("").Sync() })
	return s
}

func (r *syncRig) runs(trouble string, every time.Duration, trial bool) {
	r.t.Helper()
	req := &adminv1.ReportSyncRequest{Host: "head", Trouble: trouble, Trial: trial}
	if every > 0 {
		req.Every = durationpb.New(every)
	}
	_, err := r.sources.ReportSync(admintest.Deadline(r.t), req)
	admintest.WantCode(r.t, err, codes.OK)
}

// shows checks the text about sync in the status. An empty text means that there must be none.
func (r *syncRig) shows(want string) {
	r.t.Helper()
	st, err := r.status.GetStatus(admintest.Deadline(r.t), &adminv1.GetStatusRequest{})
	admintest.WantCode(r.t, err, codes.OK)
	got := ""
	for _, i := range st.GetImpairments() {
		if i.GetSubject() == "sync" {
			got = i.GetText()
		}
	}
	if !strings.Contains(got, want) || want == "" && got != "" {
		r.t.Fatalf("got %q, want %q", got, want)
	}
}

func TestSync_SilenceNeedsAnInterval(t *testing.T) {
	r := newSyncRig(t, storage.Level)
	r.runs("", 0, false)
	r.Advance(90 * 24 * time.Hour)
	r.shows("")
	r.runs("", time.Hour, false)
	r.runs("", 0, false) // A run by hand keeps the interval.
	r.Advance(64 * time.Minute)
	r.shows("")
	r.Advance(2 * time.Minute)
	r.shows("no run has reported, although one is due every 1h")
	r.runs("", time.Hour, false)
	r.shows("")
	r.Advance(2 * time.Hour)
	for _, dry := range []bool{true, false} {
		r.shows("no run has reported")
		_, err := r.sources.ForgetSync(admintest.Deadline(t), &adminv1.ForgetSyncRequest{ValidateOnly: dry})
		admintest.WantCode(t, err, codes.OK)
	}
	r.runs("", 0, false)
	r.Advance(48 * time.Hour)
	r.shows("")
}

func TestSync_FailureStaysUnlessItWasATrial(t *testing.T) {
	r := newSyncRig(t, storage.Level)
	r.runs("the first\nrun", 0, true)
	r.shows("the last run has failed: the first run")
	r.Advance(25 * time.Hour)
	r.shows("")
	r.runs("", 0, false)
	r.runs("the state is lost", 0, true)
	r.Advance(25 * time.Hour)
	r.shows("the state is lost")
	if got := r.Restore(); got.Refusal != storage.Granted {
		t.Fatal(got.Detail)
	}
	r.shows("the state is lost")
	r.runs("", 0, false)
	r.shows("")
}

func TestSync_UnchangedResultIsSeldomNoted(t *testing.T) {
	r := newSyncRig(t, storage.Level)
	for _, trouble := range []string{"", "the file is empty"} {
		notes := map[lease.Instant]bool{}
		for range 60 {
			r.Advance(10 * time.Second)
			r.runs(trouble, 10*time.Second, false)
			r.shows(trouble)
			notes[r.state().Updated] = true
		}
		if len(notes) < 5 || len(notes) > 6 {
			t.Errorf("%q: got %d notes in ten minutes, want one in two minutes", trouble, len(notes))
		}
	}
}

func TestSync_RefusedReportChangesNothing(t *testing.T) {
	r := newSyncRig(t, storage.Level)
	for field, req := range map[string]*adminv1.ReportSyncRequest{
		"host":    {Trouble: "the file is empty"},
		"trouble": {Host: "head", Trouble: " "},
		"every":   {Host: "head", Every: durationpb.New(-time.Hour)},
	} {
		_, err := r.sources.ReportSync(admintest.Deadline(t), req)
		admintest.WantField(t, err, field)
	}
	old := newSyncRig(t, feature.SyncResults-1)
	_, err := old.sources.ReportSync(admintest.Deadline(t), &adminv1.ReportSyncRequest{Host: "head"})
	admintest.WantCode(t, err, codes.FailedPrecondition)
	if r.state() != (storage.SyncState{}) || old.state() != (storage.SyncState{}) {
		t.Errorf("got %+v and %+v, want no result", r.state(), old.state())
	}
}
