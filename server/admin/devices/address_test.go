package devices_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// describeAddress returns the address of resp, followed by one word or pair of words for each other field.
func describeAddress(resp *adminv1.FindAddressResponse) string {
	words := []string{resp.GetAddress()}
	add := func(name string, isSet bool) {
		if isSet {
			words = append(words, name)
		}
	}
	r := resp.GetReservation()
	add("lease "+resp.GetLease().GetAddress(), resp.GetLease() != nil)
	add("reserved "+strings.TrimSpace(r.GetAddress()+" "+r.GetPrefix()), r != nil)
	add("blocked", r.GetBlocked() != nil)
	add("excluded "+resp.GetExclusion(), resp.GetExclusion() != "")
	add("in pool", resp.GetInPool())
	add("no subnet", resp.GetSubnet() == "")
	add("contains leases", resp.GetContainsLeases())
	return strings.Join(words, ", ")
}

func TestFindAddress(t *testing.T) {
	const source = `
subnets:
  - prefix: 10.67.0.0/16
    pools: [10.67.1.0-10.67.1.99]
    exclude: [10.67.1.50-10.67.1.59]
    reservations: [{hardware: 02:67:00:00:00:01, address: 10.67.0.100}]
  - prefix: 2001:db8:67::/64
    pools:
      - 2001:db8:67::/64
      - {range: 2001:db8:1000::/36, length: 56}
      - {range: 2001:db8:2000::/36, length: 44}
    reservations:
      - {duid: 00:03:00:01:02:67:00:00:00:09, address: 2001:db8:67::9, prefix: 2001:db8:2010::/44}
`
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	conf, err := admintest.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Configure(conf, source); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	conn := admintest.Connect(t, c)
	_, err = adminv1.NewReservationServiceClient(conn).CreateReservation(admintest.Deadline(t),
		&adminv1.CreateReservationRequest{
			Reservation: &adminv1.Reservation{Address: "10.67.1.5", Hardware: []string{"02:67:00:00:00:31"}},
		})
	admintest.WantCode(t, err, codes.OK)
	find := func(address string, stale bool) (*adminv1.FindAddressResponse, error) {
		req := &adminv1.FindAddressRequest{Address: address, Stale: stale}
		return adminv1.NewSearchServiceClient(conn).FindAddress(admintest.Deadline(t), req)
	}
	const router = "reserved 2001:db8:67::9 2001:db8:2010::/44"
	for typed, want := range map[string]string{
		" 10.67.1.77/32":          "10.67.1.77, in pool",
		"::ffff:10.67.1.55":       "10.67.1.55, excluded 10.67.1.50-10.67.1.59",
		"10.67.9.9":               "10.67.9.9",
		"192.0.2.1":               "192.0.2.1, no subnet",
		"10.67.0.100":             "10.67.0.100, reserved 10.67.0.100",
		"10.67.1.6":               "10.67.1.6, lease 10.67.1.6, in pool",
		"10.67.1.5":               "10.67.1.5, lease 10.67.1.5, reserved 10.67.1.5, blocked",
		"10.68.0.11":              "10.68.0.11, lease 10.68.0.11, no subnet",
		"2001:DB8:67:0::9":        "2001:db8:67::9, " + router,
		"2001:db8:201f::1":        "2001:db8:201f::1, " + router,
		"2001:db8:2010::/48":      "2001:db8:2010::/48, " + router,
		"2001:db8:2000::/40":      "2001:db8:2000::/40",
		"2001:db8:1000:ab12::/64": "2001:db8:1000:ab12::/64, lease 2001:db8:1000:ab00::/56",
		"2001:0db8:1000::/48":     "2001:db8:1000::/48, contains leases",
	} {
		if resp, err := find(typed, false); describeAddress(resp) != want {
			t.Errorf("%s: got %q and the error %v, want %q", typed, describeAddress(resp), err, want)
		}
	}
	for _, typed := range []string{"", "..", "printer", "10.67.1", "10.67.0.0/16"} {
		admintest.WantCode(t, admintest.ErrorOf(find(typed, false)), codes.InvalidArgument)
	}
	c.Lose(storage.ErrNoLeader)
	admintest.WantCode(t, admintest.ErrorOf(find("10.67.1.77", false)), codes.Unavailable)
	admintest.WantCode(t, admintest.ErrorOf(find("10.67.1.77", true)), codes.OK)
}
