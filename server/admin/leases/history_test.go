package leases_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// kinds lists events as KIND:ADDRESS, newest first.
func kinds(events []*adminv1.LeaseEvent) string {
	var out []string
	for _, e := range events {
		out = append(out, strings.ToLower(strings.TrimPrefix(e.GetKind().String(), "LEASE_EVENT_KIND_"))+":"+e.GetAddress())
	}
	return strings.Join(out, " ")
}

// The history can be read by address, client or hardware address, in pages, and without a quorum.
func TestListLeaseHistory_Events(t *testing.T) {
	c := admintest.Sample(t)
	c.Apply(admintest.Bind(admintest.Client(5, "laptop"), "10.68.0.0/24", "10.68.0.12"))
	c.Lose(storage.ErrNoLeader)
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	for _, q := range []struct {
		req  *adminv1.ListLeaseHistoryRequest
		want string
	}{
		{&adminv1.ListLeaseHistoryRequest{Address: "10.67.1.6"}, "released:10.67.1.6 bound:10.67.1.6"},
		{&adminv1.ListLeaseHistoryRequest{Client: "02:67:00:00:00:05"}, "bound:10.68.0.12 bound:10.67.1.5"},
		{&adminv1.ListLeaseHistoryRequest{Client: "hw:1:02:67:00:00:00:05"}, "bound:10.68.0.12 bound:10.67.1.5"},
		{&adminv1.ListLeaseHistoryRequest{Client: "id:ffff"}, ""},
		{&adminv1.ListLeaseHistoryRequest{Address: "10.67.1.50"}, ""},
	} {
		resp, err := client.ListLeaseHistory(admintest.Deadline(t), q.req)
		if err != nil {
			t.Fatalf("%v: %v", q.req, err)
		}
		if got := kinds(resp.GetEvents()); got != q.want {
			t.Errorf("%v: %q, want %q", q.req, got, q.want)
		}
		if resp.GetNodeName() != "n1" || resp.GetBeginTime() == nil {
			t.Errorf("%v: journal of %q from %v", q.req, resp.GetNodeName(), resp.GetBeginTime())
		}
	}
	req := &adminv1.ListLeaseHistoryRequest{Address: "10.67.1.6", PageSize: 1}
	first, err := client.ListLeaseHistory(admintest.Deadline(t), req)
	if err != nil || kinds(first.GetEvents()) != "released:10.67.1.6" || first.GetNextPageToken() == "" {
		t.Fatalf("first page: %v, %v", first, err)
	}
	req.PageToken = first.GetNextPageToken()
	second, err := client.ListLeaseHistory(admintest.Deadline(t), req)
	if err != nil || kinds(second.GetEvents()) != "bound:10.67.1.6" || second.GetNextPageToken() != "" {
		t.Errorf("second page: %v, %v", second, err)
	}
}

// A lease's start comes from the journal, because after an outage cluster time would give too late a time.
func TestGetLease_StartIsWhatTheHistorySays(t *testing.T) {
	c := admintest.Sample(t)
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	get := func() time.Time {
		t.Helper()
		r, err := client.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: "10.67.1.5"})
		if err != nil {
			t.Fatal(err)
		}
		return r.GetLease().GetStartTime().AsTime()
	}
	start := get()
	c.Stand(5 * time.Hour)
	if got := get(); !got.Equal(start) {
		t.Errorf("after an outage since %v, want %v", got, start)
	}
	c.Forget()
	if got := get(); !got.Equal(start.Add(5 * time.Hour)) {
		t.Errorf("without a history since %v, want what cluster time says", got)
	}
}

// TestListLeaseHistory_At checks the holder of an address before, during and after a lease.
func TestListLeaseHistory_At(t *testing.T) {
	c := admintest.Sample(t) // All leases start at one instant and are booked for two hours.
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	resp, err := client.ListLeaseHistory(admintest.Deadline(t), &adminv1.ListLeaseHistoryRequest{Address: "10.67.1.5"})
	if err != nil {
		t.Fatal(err)
	}
	begin := resp.GetEvents()[0].GetTime().AsTime()
	c.Gap(3 * time.Hour)
	c.Apply(admintest.Bind(admintest.Client(9, "newcomer"), "10.67.0.0/16", "10.67.1.5"))
	for _, q := range []struct {
		name, address  string
		after          time.Duration
		held, doubtful bool
		client         string // empty: nothing known
	}{
		{"before", "10.67.1.5", -time.Second, false, false, ""},
		{"while", "10.67.1.5", 0, true, false, "hw:1:02:67:00:00:00:05"},
		{"in the gap", "10.67.1.5", time.Hour, true, true, "hw:1:02:67:00:00:00:05"},
		{"after the booking", "10.67.1.5", 2*time.Hour + time.Minute, false, true, "hw:1:02:67:00:00:00:05"},
		{"the next one", "10.67.1.5", 3 * time.Hour, true, false, "hw:1:02:67:00:00:00:09"},
		{"given back", "10.67.1.6", 0, false, false, "hw:1:02:67:00:00:00:06"},
		{"declined", "10.67.1.7", 0, false, false, "hw:1:02:67:00:00:00:07"},
	} {
		resp, err := client.ListLeaseHistory(admintest.Deadline(t), &adminv1.ListLeaseHistoryRequest{
			Address: q.address, At: timestamppb.New(begin.Add(q.after)),
		})
		if err != nil {
			t.Fatalf("%s: %v", q.name, err)
		}
		if q.client == "" {
			if len(resp.GetHoldings()) != 0 {
				t.Errorf("%s: %v, want nothing", q.name, resp.GetHoldings())
			}
			continue
		}
		if len(resp.GetHoldings()) != 1 {
			t.Fatalf("%s: %v, want one holding", q.name, resp)
		}
		h := resp.GetHoldings()[0]
		if h.GetHeld() != q.held || h.GetUncertain() != q.doubtful || h.GetEvent().GetClient() != q.client {
			t.Errorf("%s: %v, want held %t, uncertain %t, client %s", q.name, h, q.held, q.doubtful, q.client)
		}
	}
}

func TestListLeaseHistory_Refusals(t *testing.T) {
	c := admintest.Sample(t)
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	now := timestamppb.Now()
	for name, req := range map[string]*adminv1.ListLeaseHistoryRequest{
		"neither":         {},
		"both":            {Address: "10.67.1.5", Client: "id:01"},
		"no address":      {Address: "printer"},
		"no client":       {Client: "nobody"},
		"no key":          {Client: "id:xyz"},
		"at and since":    {Address: "10.67.1.5", At: now, Since: now},
		"somebody's page": {Address: "10.67.1.5", PageToken: "Zm9v"},
		"negative page":   {Address: "10.67.1.5", PageSize: -1},
	} {
		if _, err := client.ListLeaseHistory(admintest.Deadline(t), req); err == nil {
			t.Errorf("%s: no error", name)
		} else {
			admintest.WantCode(t, err, codes.InvalidArgument)
		}
	}
	c.Forget()
	_, err := client.ListLeaseHistory(admintest.Deadline(t), &adminv1.ListLeaseHistoryRequest{Address: "10.67.1.5"})
	admintest.WantCode(t, err, codes.FailedPrecondition)
}

// unapplied is a node that has restarted without a quorum, and has applied nothing yet.
type unapplied struct{ *admintest.Cluster }

func (unapplied) Read(f func(storage.View)) { f(storage.ViewOf(storage.New())) }

func TestListLeaseHistory_NamesARestartedNode(t *testing.T) {
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, unapplied{admintest.Sample(t)}))
	resp, err := client.ListLeaseHistory(admintest.Deadline(t),
		&adminv1.ListLeaseHistoryRequest{Address: "10.67.1.6"})
	if err != nil || resp.GetNodeName() != "n1" {
		t.Errorf("got the node %q and the error %v, want n1", resp.GetNodeName(), err)
	}
}

// A restored lease has no event in the journal.
func TestListLeaseHistory_ALeaseThatIsOlderThanTheJournal(t *testing.T) {
	c := admintest.Sample(t)
	c.Apply(admintest.Bind(admintest.Client(9, "tablet"), "10.68.0.0/24", "10.68.0.12"))
	c.KeepLastEvent()
	var now lease.Instant
	c.Read(func(v storage.View) { now = v.Clock() })
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	for after, want := range map[time.Duration]int{-time.Minute: 0, time.Minute: 1, 3 * time.Hour: 0} {
		resp, err := client.ListLeaseHistory(admintest.Deadline(t), &adminv1.ListLeaseHistoryRequest{
			Address: "10.68.0.11", At: timestamppb.New(c.Wall(now).Add(after)),
		})
		if err != nil || len(resp.GetHoldings()) != want {
			t.Errorf("after %v: got %v, %v; want %d holders", after, resp.GetHoldings(), err, want)
		}
		for _, h := range resp.GetHoldings() {
			if got := h.GetEvent().GetCircuitId(); got != "ge-0/0/1" {
				t.Errorf("got the circuit %q, want ge-0/0/1", got)
			}
		}
	}
}
