package subnets_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
)

// A subnet's usage is the total of its pools, and each series ends with the current usage.
func TestGetSubnetUsage(t *testing.T) {
	c := admintest.Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	api := adminv1.NewSubnetServiceClient(admintest.Connect(t, c))
	if r := c.Apply(storage.DeleteLease{Addr: netip.MustParseAddr("10.67.1.5"), Force: true, Author: "ada"}); r[0].Refusal != storage.Granted {
		t.Fatal(r)
	}
	for prefix, want := range map[string]struct {
		series     int
		size, used uint64
	}{
		"10.67.0.0/16": {1, 100, 2}, "10.68.0.0/24": {1, 10, 1}, "2001:db8:67::/64": {3, 1 << 18, 2},
	} {
		resp, err := api.GetSubnetUsage(admintest.Deadline(t), &adminv1.GetSubnetUsageRequest{Prefix: prefix})
		if err != nil || len(resp.GetSeries()) != want.series || resp.GetNodeName() != "n1" {
			t.Fatalf("%s: %v, %v", prefix, resp, err)
		}
		s := resp.GetSeries()[0]
		if last := s.GetSamples()[len(s.GetSamples())-1]; s.GetSize() != want.size || last.GetUsed() != want.used {
			t.Errorf("%s: %v, want %d of %d at the end", prefix, s, want.used, want.size)
		}
	}
	_, err := api.GetSubnetUsage(admintest.Deadline(t), &adminv1.GetSubnetUsageRequest{Prefix: "10.99.0.0/24"})
	admintest.WantCode(t, err, codes.NotFound)
}

// The pools of one subnet are counted separately.
func TestGetSubnetUsage_Pools(t *testing.T) {
	c := admintest.Sample(t)
	const source = "subnets: [{prefix: 10.67.0.0/16, pools: [10.67.1.0-10.67.1.5, 10.67.1.6-10.67.1.99]}]\n"
	conf, err := admintest.Parse(source)
	if err != nil {
		t.Fatal(err)
	}
	c.Configure(conf, source)
	resp, err := adminv1.NewSubnetServiceClient(admintest.Connect(t, c)).GetSubnetUsage(admintest.Deadline(t),
		&adminv1.GetSubnetUsageRequest{Prefix: "10.67.0.0/16"})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range resp.GetSeries() {
		got = append(got, fmt.Sprintf("%s %d/%d", s.GetPool(), s.GetSamples()[len(s.GetSamples())-1].GetUsed(), s.GetSize()))
	}
	if want := []string{" 3/100", "10.67.1.0-10.67.1.5 1/6", "10.67.1.6-10.67.1.99 2/94"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Each option of a subnet says which level of the configuration sets it.
func TestGetSubnet_OptionSources(t *testing.T) {
	resp, err := adminv1.NewSubnetServiceClient(admintest.Connect(t, admintest.Sample(t))).GetSubnet(admintest.Deadline(t),
		&adminv1.GetSubnetRequest{Prefix: "10.67.0.0/16"})
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, o := range resp.GetSubnet().GetSettings().GetOptions() {
		got[o.GetName()] = o.GetSource()
	}
	if got["routers"] != "subnet 10.67.0.0/16" || got["domain-name"] != "global" {
		t.Errorf("got %v, want that the subnet sets routers, and the global level domain-name", got)
	}
}
