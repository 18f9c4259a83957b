package leases_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
)

// sortedLeases reads all pages of a list, and returns one text for each lease and the totals.
func sortedLeases(t *testing.T, api adminv1.LeaseServiceClient, req *adminv1.ListLeasesRequest,
	words func(*adminv1.Lease) string,
) (list []string, totals *adminv1.LeaseTotals) {
	t.Helper()
	for {
		page, err := api.ListLeases(admintest.Deadline(t), req)
		if err != nil {
			t.Fatalf("%v: %v", req, err)
		}
		for _, l := range page.GetLeases() {
			list = append(list, words(l))
		}
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			return list, page.GetTotals()
		}
	}
}

// Each order applies to all pages, and leases without a value come last in both directions.
func TestListLeases_Order(t *testing.T) {
	c := admintest.Sample(t)
	c.Advance(time.Minute)
	c.Apply(admintest.Bind(admintest.Client(1, "npi4711"), "10.67.0.0/16", "10.67.0.100"))
	api := adminv1.NewLeaseServiceClient(admintest.Connect(t, c))
	for order, want := range map[string]string{
		"address":          "67.0.100 67.1.5 67.1.6 67.1.7 68.0.11",
		"address desc":     "68.0.11 67.1.7 67.1.6 67.1.5 67.0.100",
		"name":             "68.0.11 67.1.5 67.1.6 67.0.100 67.1.7",
		"name desc":        "67.0.100 67.1.6 67.1.5 68.0.11 67.1.7",
		"status":           "67.0.100 67.1.5 68.0.11 67.1.7 67.1.6",
		"circuit_id":       "68.0.11 67.0.100 67.1.5 67.1.6 67.1.7",
		"subnet desc":      "68.0.11 67.1.7 67.1.6 67.1.5 67.0.100",
		"last_time":        "67.1.5 67.1.6 67.1.7 68.0.11 67.0.100",
		"end_time":         "67.1.6 67.1.5 68.0.11 67.0.100 67.1.7",
		"hardware_address": "67.0.100 67.1.5 67.1.6 67.1.7 68.0.11",
	} {
		list, totals := sortedLeases(t, api, &adminv1.ListLeasesRequest{OrderBy: order, PageSize: 2},
			func(l *adminv1.Lease) string { return strings.TrimPrefix(l.GetAddress(), "10.") })
		if got := strings.Join(list, " "); got != want {
			t.Errorf("%s: got %s, want %s", order, got, want)
		}
		if totals.GetAll() != 5 || totals.GetBound() != 3 || totals.GetReleased() != 1 || totals.GetDeclined() != 1 {
			t.Errorf("%s: got the totals %v, want 3 bound, 1 released and 1 declined", order, totals)
		}
	}
	page, err := api.ListLeases(admintest.Deadline(t), &adminv1.ListLeasesRequest{OrderBy: "name", PageSize: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, req := range []*adminv1.ListLeasesRequest{
		{OrderBy: "colour"}, {OrderBy: "status", PageToken: page.GetNextPageToken()},
	} {
		_, err := api.ListLeases(admintest.Deadline(t), req)
		admintest.WantCode(t, err, codes.InvalidArgument)
	}
}

// Numbers in names are sorted by value, across many pages, and the totals count only matching leases.
func TestListLeases_OrderOfMany(t *testing.T) {
	const n = 1500
	c := admintest.Crowd(t, n)
	var want []string
	for i := n - 1; i >= 0; i-- {
		if name := fmt.Sprint("device-", i); strings.HasPrefix(name, "device-1") {
			want = append(want, name)
		}
	}
	got, totals := sortedLeases(t, adminv1.NewLeaseServiceClient(admintest.Connect(t, c)),
		&adminv1.ListLeasesRequest{OrderBy: "name desc", Search: "vice-1", PageSize: 97}, (*adminv1.Lease).GetHostname)
	if !slices.Equal(got, want) || totals.GetAll() != uint64(len(want)) {
		t.Errorf("got %v, with the totals %v; want %v", got, totals, want)
	}
}

// A lease has the name of its reservation, unless the address is reserved for another device.
func TestListLeases_ReservationName(t *testing.T) {
	c := admintest.Sample(t)
	conn := admintest.Connect(t, c)
	for _, r := range []*adminv1.Reservation{
		{Address: "10.67.1.5", Hardware: []string{"02:67:00:00:00:05"}, Hostname: "ada-pc", Name: "Front desk"},
		{Address: "10.68.0.11", Hardware: []string{"02:67:00:00:00:77"}, Name: "Front door"},
	} {
		_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t),
			&adminv1.CreateReservationRequest{Reservation: r})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, order := range []string{"", "name"} {
		got, _ := sortedLeases(t, adminv1.NewLeaseServiceClient(conn),
			&adminv1.ListLeasesRequest{OrderBy: order, Search: "front"}, (*adminv1.Lease).GetReservationName)
		if !slices.Equal(got, []string{"Front desk"}) {
			t.Errorf("order %q: got %q, want only Front desk", order, got)
		}
	}
}

// A long search stops looking up the reservation of each lease, and still finds the names.
func TestListLeases_ReservationNameAmongMany(t *testing.T) {
	conn := admintest.Connect(t, admintest.Crowd(t, 3000))
	for _, r := range []*adminv1.Reservation{
		{Address: "10.80.0.2", Hardware: []string{"0a:67:00:00:00:01"}, Name: "Front desk"},
		{Address: "10.80.11.2", Hardware: []string{"0a:67:00:00:0b:01"}, Name: "Front door"},
	} {
		_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t),
			&adminv1.CreateReservationRequest{Reservation: r})
		if err != nil {
			t.Fatal(err)
		}
	}
	got, _ := sortedLeases(t, adminv1.NewLeaseServiceClient(conn),
		&adminv1.ListLeasesRequest{Search: "front"}, (*adminv1.Lease).GetReservationName)
	if want := []string{"Front desk", "Front door"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
