package leases_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/testing/protocmp"
	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// imported returns a lease from another server with half an hour remaining.
func imported(address, client string) *adminv1.ImportedLease {
	return &adminv1.ImportedLease{
		Address: address, Client: client, Hostname: "tablet", Remaining: durationpb.New(30 * time.Minute),
		LeaseTime: durationpb.New(time.Hour), Age: durationpb.New(30 * time.Minute),
	}
}

func TestImportLeases(t *testing.T) {
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, admintest.Sample(t)))
	req := &adminv1.ImportLeasesRequest{Leases: []*adminv1.ImportedLease{
		imported("10.67.1.50", "hw:1:02:67:00:00:01:01"),
		imported("10.67.1.5", "hw:1:02:67:00:00:01:02"), // the laptop's
		imported("10.99.1.5", "hw:1:02:67:00:00:01:03"),
		{Address: "10.67.1.51", Declined: true, Remaining: durationpb.New(time.Hour)},
		{Address: "10.67.1.52", Client: "id:01aa", HardwareAddress: "02:67:00:00:01:04"},
	}}
	req.ValidateOnly = true
	resp, err := client.ImportLeases(admintest.Deadline(t), req)
	if err != nil || !resp.GetResults()[0].GetTaken() || resp.GetResults()[1].GetTaken() {
		t.Errorf("validate only: %v, %v", resp, err)
	}
	for range 2 { // Repeating the import changes nothing.
		req.ValidateOnly = false
		if resp, err = client.ImportLeases(admintest.Deadline(t), req); err != nil {
			t.Fatal(err)
		}
		for _, r := range resp.GetResults() {
			r.Known = false
		}
		want := []*adminv1.ImportedResult{
			{Address: "10.67.1.50", Taken: true},
			{Address: "10.67.1.5", Reason: "booked for, or offered to, hw:1:02:67:00:00:00:05"},
			{Address: "10.99.1.5", Taken: true, NoSubnet: true},
			{Address: "10.67.1.51", Taken: true},
			{Address: "10.67.1.52", Taken: true},
		}
		if diff := cmp.Diff(want, resp.GetResults(), protocmp.Transform()); diff != "" {
			t.Error(diff)
		}
	}
	got, err := client.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: "10.67.1.50"})
	if l := got.GetLease(); err != nil || l.GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_BOUND ||
		l.GetHardwareAddress() != "02:67:00:00:01:01" || l.GetHostname() != "tablet" {
		t.Errorf("%v, %v", got, err)
	}
	got, err = client.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: "10.67.1.52"})
	if l := got.GetLease(); err != nil || !l.GetPermanent() || l.GetClient() != "id:01aa" {
		t.Errorf("%v, %v", got, err)
	}
}

func TestImportLeases_Refused(t *testing.T) {
	cluster := admintest.Sample(t)
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, cluster))
	for _, l := range map[string]*adminv1.ImportedLease{
		"no address":  imported("10.67.1", "id:01aa"),
		"no client":   imported("10.67.1.50", ""),
		"bad client":  imported("10.67.1.50", "printer"),
		"no hardware": {Address: "10.67.1.50", Client: "id:01aa", HardwareAddress: "x"},
		"no card":     {Address: "10.67.1.50", Client: "id:01aa", IdentifierOptional: true},
	} {
		_, err := client.ImportLeases(admintest.Deadline(t), &adminv1.ImportLeasesRequest{Leases: []*adminv1.ImportedLease{l}})
		admintest.WantCode(t, err, codes.InvalidArgument)
	}
	many := make([]*adminv1.ImportedLease, 1001)
	for i := range many {
		many[i] = imported("10.67.1.50", "id:01aa")
	}
	_, err := client.ImportLeases(admintest.Deadline(t), &adminv1.ImportLeasesRequest{Leases: many})
	admintest.WantCode(t, err, codes.InvalidArgument)
	cluster.Fail(storage.ErrUnknown)
	_, err = client.ImportLeases(admintest.Deadline(t), &adminv1.ImportLeasesRequest{Leases: many[:1]})
	admintest.WantCode(t, err, codes.DeadlineExceeded)
	bare := adminv1.NewLeaseServiceClient(admintest.Connect(t, admintest.New(t)))
	resp, err := bare.ImportLeases(admintest.Deadline(t), &adminv1.ImportLeasesRequest{Leases: many[:1], ValidateOnly: true})
	if err != nil || !resp.GetResults()[0].GetTaken() || !resp.GetResults()[0].GetNoSubnet() {
		t.Errorf("without a configuration: %v, %v", resp, err)
	}
}

// An imported lease gets the name that its client would get here.
func TestImportLeases_HostNames(t *testing.T) {
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, admintest.Sample(t)))
	for i, c := range [][2]string{{"=1+1", "1-1"}, {"Anna's phone", "Annas-phone"}, {"tv.example.org", "tv.example.org"}} {
		l := imported(fmt.Sprint("10.67.1.6", i), fmt.Sprint("hw:1:02:67:00:00:01:1", i))
		l.Hostname = c[0]
		if _, err := client.ImportLeases(admintest.Deadline(t), &adminv1.ImportLeasesRequest{Leases: []*adminv1.ImportedLease{l}}); err != nil {
			t.Fatal(err)
		}
		got, err := client.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: l.GetAddress()})
		if err != nil || got.GetLease().GetHostname() != c[1] {
			t.Errorf("%q: got %v, %v, want the name %s", c[0], got, err, c[1])
		}
	}
}

// A dry run reaches the verdicts of the import, also for leases of one call that overlap each other.
func TestImportLeases_DryRun(t *testing.T) {
	cluster := admintest.Sample(t)
	if err := cluster.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, cluster))
	host := lease.AddressesKey(1, admintest.DUID(0x31)).String()
	router := func(n byte) string { return lease.PrefixesKey(1, admintest.DUID(n)).String() }
	req := &adminv1.ImportLeasesRequest{ValidateOnly: true}
	var want []bool
	for _, c := range []struct {
		address, client string
		taken           bool
	}{
		{"10.67.1.5", "hw:1:02:67:00:00:00:05", true},
		{"10.67.1.7", "hw:1:02:67:00:00:03:01", false}, // declined
		{"10.67.1.70", "hw:1:02:67:00:00:03:02", true},
		{"10.67.1.70", "hw:1:02:67:00:00:03:03", false},
		{"2001:db8:67::5", host, false},
		{"2001:db8:67::70", host, true},
		{"2001:db8:1000:ab10::/60", router(0x32), false},
		{"2001:db8:1000:cd00::/56", router(0x33), true},
		{"2001:db8:1000:cd10::/60", router(0x34), false},
	} {
		req.Leases = append(req.Leases, imported(c.address, c.client))
		want = append(want, c.taken)
	}
	dry, err := client.ImportLeases(admintest.Deadline(t), req)
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range dry.GetResults() {
		if r.GetTaken() != want[i] {
			t.Errorf("lease %d: got %v, want it taken: %t", i, r, want[i])
		}
	}
	req.ValidateOnly = false
	made, err := client.ImportLeases(admintest.Deadline(t), req)
	if diff := cmp.Diff(made, dry, protocmp.Transform()); err != nil || diff != "" {
		t.Errorf("%v; the import (-) and its dry run (+):\n%s", err, diff)
	}
}
