package leases_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// dualStack lists the IPv4 and IPv6 leases of sample6, in the order of ListLeases.
var dualStack = []string{
	"10.67.1.5", "10.67.1.6", "10.67.1.7", "10.68.0.11", "2001:db8:67::5", "2001:db8:67::8",
	"2001:db8:1000:ab00::/56",
}

func TestListLeases_BothVersionsOfIP(t *testing.T) {
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, admintest.Sample6(t)))
	for name, c := range map[string]struct {
		req  *adminv1.ListLeasesRequest
		want []string
	}{
		"all":  {&adminv1.ListLeasesRequest{}, dualStack},
		"IPv4": {&adminv1.ListLeasesRequest{Family: adminv1.AddressFamily_ADDRESS_FAMILY_IPV4}, dualStack[:4]},
		"IPv6": {&adminv1.ListLeasesRequest{Family: adminv1.AddressFamily_ADDRESS_FAMILY_IPV6}, dualStack[4:]},
		"a subnet with what it delegates": {
			&adminv1.ListLeasesRequest{Subnet: "2001:db8:67::/64"}, dualStack[4:],
		},
		"a range of prefixes": {&adminv1.ListLeasesRequest{Subnet: "2001:db8:1000::/36"}, dualStack[6:]},
		"a machine by its hardware address": {
			&adminv1.ListLeasesRequest{Client: "02-67-00-00-00-05"}, []string{"10.67.1.5", "2001:db8:67::5"},
		},
		"a machine by its DUID": {
			&adminv1.ListLeasesRequest{Client: "duid:00:03:00:01:02:67:00:00:00:08"}, dualStack[5:],
		},
		"a DUID alone":    {&adminv1.ListLeasesRequest{Client: "00030001026700000008"}, dualStack[5:]},
		"an IA":           {&adminv1.ListLeasesRequest{Client: "duid:00030001026700000008/pd:1"}, dualStack[6:]},
		"an IPv4 client":  {&adminv1.ListLeasesRequest{Client: "hw:1:02:67:00:00:00:06"}, dualStack[1:2]},
		"part of an IAID": {&adminv1.ListLeasesRequest{Search: "/na:7"}, dualStack[5:6]},
		"a length":        {&adminv1.ListLeasesRequest{Search: "/56"}, dualStack[6:]},
	} {
		t.Run(name, func(t *testing.T) {
			resp, err := client.ListLeases(admintest.Deadline(t), c.req)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, addresses(resp.GetLeases())); diff != "" {
				t.Error(diff)
			}
		})
	}
	for name, req := range map[string]*adminv1.ListLeasesRequest{
		"client": {Client: "printer"}, "DUID": {Client: "duid:0"}, "family": {Family: 9},
		"subnet of the other version": {Subnet: "10.67.0.0/16", Family: adminv1.AddressFamily_ADDRESS_FAMILY_IPV6},
	} {
		if _, err := client.ListLeases(admintest.Deadline(t), req); len(admintest.Violations(admintest.WantCode(t, err, codes.InvalidArgument))) != 1 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestListLeases_PagesGoOnFromIPv4ToIPv6(t *testing.T) {
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, admintest.Sample6(t)))
	for size := range int32(len(dualStack)) {
		for _, subnet := range []string{"", "2001:db8:67::/64"} {
			want := dualStack
			if subnet != "" {
				want = dualStack[4:]
			}
			var got []string
			for req := (&adminv1.ListLeasesRequest{PageSize: size + 1, Subnet: subnet}); ; {
				resp, err := client.ListLeases(admintest.Deadline(t), req)
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, addresses(resp.GetLeases())...)
				if req.PageToken = resp.GetNextPageToken(); req.GetPageToken() == "" {
					break
				}
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("pages of %d in %q: %s", size+1, subnet, diff)
			}
		}
	}
}

func TestGetLease_DelegatedPrefix(t *testing.T) {
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, admintest.Sample6(t)))
	for _, asked := range []string{
		"2001:db8:1000:ab00::/56", "2001:db8:1000:ab00::", "2001:db8:1000:ab17::1", "2001:db8:1000:abf0::/60",
	} {
		resp, err := client.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: asked})
		if err != nil {
			t.Fatalf("%s: %v", asked, err)
		}
		l := resp.GetLease()
		got := []string{l.GetAddress(), l.GetClient(), l.GetDuid(), l.GetSubnet()}
		want := []string{
			"2001:db8:1000:ab00::/56", "duid:00030001026700000008/pd:1", "00030001026700000008", "2001:db8:67::/64",
		}
		if diff := cmp.Diff(want, got); diff != "" || l.GetIaid() != 1 {
			t.Errorf("%s: IAID %d, %s", asked, l.GetIaid(), diff)
		}
	}
	for asked, code := range map[string]codes.Code{
		"2001:db8:1000:ac00::1": codes.NotFound, "2001:db8:1000:a000::/52": codes.NotFound,
		"2001:db8:1000:ab00::1/56": codes.InvalidArgument, "10.67.1.0/24": codes.InvalidArgument,
		"2001:db8::/129": codes.InvalidArgument, "::/0": codes.InvalidArgument,
	} {
		_, err := client.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: asked})
		admintest.WantCode(t, err, code)
	}
}

func TestChangeLease_DelegatedPrefix(t *testing.T) {
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, admintest.Sample6(t)))
	const prefix, inside = "2001:db8:1000:ab00::/56", "2001:db8:1000:ab00::"
	_, err := client.ReleaseLease(admintest.Deadline(t), &adminv1.ReleaseLeaseRequest{Address: inside})
	if admintest.Precondition(admintest.WantCode(t, err, codes.FailedPrecondition)) != "PREFIX" {
		t.Errorf("released by an address inside: %v", err)
	}
	_, err = client.QuarantineLease(admintest.Deadline(t), &adminv1.QuarantineLeaseRequest{Address: prefix})
	if admintest.Precondition(admintest.WantCode(t, err, codes.FailedPrecondition)) != "PREFIX" {
		t.Errorf("prefix taken out of service: %v", err)
	}
	released, err := client.ReleaseLease(admintest.Deadline(t), &adminv1.ReleaseLeaseRequest{Address: prefix})
	if err != nil || released.GetLease().GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_RELEASED {
		t.Fatalf("released: %v, %v", released, err)
	}
	deleted, err := client.DeleteLease(admintest.Deadline(t), &adminv1.DeleteLeaseRequest{Address: prefix, Force: true})
	if err != nil || deleted.GetLease().GetAddress() != prefix {
		t.Fatalf("deleted: %v, %v", deleted, err)
	}
	_, err = client.GetLease(admintest.Deadline(t), &adminv1.GetLeaseRequest{Address: prefix})
	admintest.WantCode(t, err, codes.NotFound)
	out, err := client.QuarantineLease(admintest.Deadline(t), &adminv1.QuarantineLeaseRequest{Address: "2001:db8:67::5"})
	if err != nil || out.GetLease().GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_DECLINED {
		t.Errorf("address taken out of service: %v, %v", out, err)
	}
	_, err = client.QuarantineLease(admintest.Deadline(t), &adminv1.QuarantineLeaseRequest{Address: "2001:db8:67::9a"})
	if err == nil || !strings.Contains(err.Error(), "only while it is bound") {
		t.Errorf("a free address: got %v, want a refusal with its true reason", err)
	}
}

// An address behind a router is traced to the router that has the delegated prefix.
func TestListLeaseHistory_WhoHadTheAddress(t *testing.T) {
	c := admintest.Sample6(t)
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	var now lease.Instant
	c.Read(func(v storage.View) { now = v.Clock() })
	resp, err := client.ListLeaseHistory(admintest.Deadline(t), &adminv1.ListLeaseHistoryRequest{
		Address: "2001:db8:1000:ab17::1", At: timestamppb.New(c.Wall(now).Add(time.Minute)),
	})
	if err != nil || len(resp.GetHoldings()) != 1 {
		t.Fatalf("got %v, %v", resp, err)
	}
	h := resp.GetHoldings()[0]
	if e := h.GetEvent(); !h.GetHeld() || e.GetAddress() != "2001:db8:1000:ab00::/56" || e.GetHostname() != "router" {
		t.Errorf("got %v", h)
	}
	for who, want := range map[string]int{
		"duid:00030001026700000008": 2, "duid:00030001026700000008/na:7": 1, "02:67:00:00:00:05": 2,
	} {
		resp, err := client.ListLeaseHistory(admintest.Deadline(t), &adminv1.ListLeaseHistoryRequest{Client: who})
		if err != nil || len(resp.GetEvents()) != want {
			t.Errorf("%s: %d events, want %d (%v)", who, len(resp.GetEvents()), want, err)
		}
	}
}

func TestImportLeases_IPv6(t *testing.T) {
	client := adminv1.NewLeaseServiceClient(admintest.Connect(t, admintest.Sample6(t)))
	resp, err := client.ImportLeases(admintest.Deadline(t), &adminv1.ImportLeasesRequest{Leases: []*adminv1.ImportedLease{
		imported("2001:db8:67::77", "duid:00030001026700000077/na:3"),
		imported("2001:db8:1000:7700::/56", "duid:00030001026700000077/pd:3"),
		imported("2001:db8:1000:ab10::/60", "duid:00030001026700000077/pd:4"), // in another router's prefix
		imported("2001:db8:67::78", "duid:00030001026700000077/pd:3"),         // an address, for an IA for prefixes
	}})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, true, false, false} {
		if r := resp.GetResults()[i]; r.GetTaken() != want || (r.GetReason() == "") != want {
			t.Errorf("got %v, want taken %v", r, want)
		}
	}
	got, err := client.ListLeases(admintest.Deadline(t), &adminv1.ListLeasesRequest{Client: "duid:00030001026700000077"})
	want := []string{"2001:db8:67::77", "2001:db8:1000:7700::/56"}
	if diff := cmp.Diff(want, addresses(got.GetLeases())); err != nil || diff != "" {
		t.Errorf("%v %s", err, diff)
	}
}
