package subnets_test

import (
	"slices"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// An IPv6 pool's size is capped by its limit, and a delegating pool is listed as a pool of its subnet.
func TestSubnets_IPv6(t *testing.T) {
	c := admintest.Sample6(t)
	for i := range uint8(4) { // The small pool has four prefixes.
		router := storage.Client{Key: lease.PrefixesKey(1, admintest.DUID(20+i))}
		prefix := "2001:db8:2000:" + string('0'+rune(i)) + "::/64"
		if r := c.Apply(admintest.Bind6(router, prefix))[0]; r.Refusal != storage.Granted {
			t.Fatalf("%s: %d %s", prefix, r.Refusal, r.Detail)
		}
	}
	client := adminv1.NewSubnetServiceClient(admintest.Connect(t, c))
	list, err := client.ListSubnets(admintest.Deadline(t), &adminv1.ListSubnetsRequest{})
	if err != nil || len(list.GetSubnets()) != 3 {
		t.Fatalf("%d subnets, want 3: those that delegate are pools (%v)", len(list.GetSubnets()), err)
	}
	s := list.GetSubnets()[2]
	if u := s.GetUsage(); u.GetSize() != 262_144 || u.GetUsed() != 2 {
		t.Errorf("addresses: %v", u)
	}
	type pool struct {
		is                        string
		length                    uint32
		limit, size, used, random uint64
	}
	var got []pool
	for _, p := range s.GetPools() {
		u := p.GetUsage()
		got = append(got, pool{p.GetRange(), p.GetLength(), p.GetLimit(), u.GetSize(), u.GetUsed(), u.GetRandomMac()})
	}
	want := []pool{
		{"2001:db8:67::/64", 0, 262_144, 262_144, 2, 1},
		{"2001:db8:1000::/36", 56, 1000, 1000, 1, 0},
		{"2001:db8:2000::/62", 64, 0, 4, 4, 0},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	if p := s.GetPools()[2]; p.GetForecast().GetTrend() != adminv1.Trend_TREND_FULL {
		t.Errorf("forecast of the full pool: %v", p.GetForecast())
	}

	one, err := client.GetSubnet(admintest.Deadline(t), &adminv1.GetSubnetRequest{Prefix: "2001:db8:67::/64"})
	if err != nil {
		t.Fatal(err)
	}
	keys := map[string]string{}
	for _, v := range one.GetSubnet().GetSettings().GetValues() {
		keys[v.GetKey()] = v.GetValue()
	}
	if keys["preference"] != "255" || keys["lease.default"] != "1h" || keys["authoritative"] != "" ||
		keys["bootp.dynamic"] != "" {
		t.Errorf("settings: %v", keys)
	}
	v4, err := client.GetSubnet(admintest.Deadline(t), &adminv1.GetSubnetRequest{Prefix: "10.67.0.0/16"})
	for _, v := range v4.GetSubnet().GetSettings().GetValues() {
		if err != nil || v.GetKey() == "preference" {
			t.Errorf("of an IPv4 subnet: %v, %v", v, err)
		}
	}
}
