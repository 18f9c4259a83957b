package devices_test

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

// A device has its vendor class, and a forecast has the boot file and the pool, in both IP versions.
func TestDevice_VendorClassBootFileAndPool(t *testing.T) {
	s := admintest.NewRelaySite(t)
	s.Reconfigure("boot-file-name: pxelinux.0\noptions6: {59: 'tftp://[2001:db8::9]/boot.efi'}\n" + admintest.Campus6 +
		"  - {prefix: 10.74.0.0/24, pools: [10.74.0.9, {range: 10.74.0.20-10.74.0.29, name: late}]}\n")
	s.Apply(admintest.Bind(admintest.Client(1, ""), "10.74.0.0/24", "10.74.0.21"))
	api := adminv1.NewDeviceServiceClient(admintest.ConnectRemembering(t, s.Cluster))
	const discover, url = "\x35\x01", "tftp://[2001:db8::9]/boot.efi"
	class6 := func(classes string) string {
		return admintest.Option6(16, "\x00\x00\x01\x37"+classes) + admintest.Option6(6, "\x00\x3b")
	}
	for n, c := range []struct{ relay, options, want string }{
		{"10.72.0.1", "\x3cphone", "phone|pxelinux.0|10.72.0.0/24 10.72.0.10-10.72.0.19"},
		{"10.74.0.1", "\x3c\xff\x00", "hex:ff00|pxelinux.0|10.74.0.0/24 10.74.0.20-10.74.0.29 late"},
		{"10.72.0.1", "\x3ctoy", "toy||"},
		{"2001:db8:70::1", admintest.IANA + class6("\x00\x08MSFT 5.0\x00\x01x"), "MSFT 5.0, x|" + url + "|2001:db8:70::/64 2001:db8:70::"},
		{"2001:db8:71::1", admintest.IAPD + class6("\x00\x09short"), "|" + url + "|2001:db8:71::/64 2001:db8:2000::"},
	} {
		payload := admintest.Relayed6(byte(n), c.relay, admintest.Solicit6, 1, c.options)
		if !strings.Contains(c.relay, ":") {
			payload = admintest.Relayed(byte(n), c.relay, discover, c.options)
		}
		s.Receive("n1", time.Now(), c.relay, payload)
		resp, err := api.FindDevices(admintest.Deadline(t), &adminv1.FindDevicesRequest{Search: fmt.Sprintf("02:67:00:00:00:%02x", n)})
		if err != nil {
			t.Fatal(err)
		}
		d := resp.GetDevices()[0]
		f := d.GetForecasts()[0]
		got := d.GetLastMessages()[0].GetVendorClass() + "|" + f.GetExplanation().GetBootFile() + "|" +
			strings.TrimSpace(f.GetPoolSubnet()+" "+f.GetPool()+" "+f.GetPoolName())
		if got != c.want && (!strings.HasSuffix(c.want, "::") || !strings.HasPrefix(got, c.want)) {
			t.Errorf("device %d: got %q, want %q", n, got, c.want)
		}
	}
}

// A form needs the values that would apply without the subnet's own, also for a subnet that is new.
func TestListOptions_Inherited(t *testing.T) {
	const site = `options: {domain-name-servers: [10.0.0.53]}
options6: {dns-servers: ["2001:db8::53"]}
shared-networks: [{name: hall, subnets: [10.1.0.0/24], lease: {default: 2h}}]
subnets: [{prefix: 10.1.0.0/24, lease: {default: 3h}, options: {domain-name-servers: [10.1.0.53]}}]
`
	for _, c := range []struct{ source, prefix, want string }{
		{site, "10.1.0.0/24", "2h from shared network hall; 10.0.0.53 from global"},
		{site, "10.2.0.0/24", "1h from default; 10.0.0.53 from global"},
		{site, "2001:db8::/64", "1h from default; 2001:db8::53 from global"},
		{"", "10.2.0.0/24", "1h from default"},
	} {
		resp, err := admintest.SubnetClient(t, c.source).ListOptions(admintest.Deadline(t), &adminv1.ListOptionsRequest{Prefix: c.prefix})
		var got []string
		for _, v := range resp.GetInherited().GetValues() {
			if v.GetKey() == "lease.default" {
				got = append(got, v.GetValue()+" from "+v.GetSource())
			}
		}
		for _, o := range resp.GetInherited().GetOptions() {
			got = append(got, o.GetValue()+" from "+o.GetSource())
		}
		if err != nil || strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %q, %v; want %q", c.prefix, got, err, c.want)
		}
	}
}

// The position of an error is data, so that the name of the file cannot be mistaken for a position.
func TestDiffConfig_PositionsOfProblems(t *testing.T) {
	api := adminv1.NewConfigServiceClient(admintest.ConnectRemembering(t, admintest.NewRelaySite(t).Cluster))
	_, err := api.DiffConfig(admintest.Deadline(t), &adminv1.DiffConfigRequest{
		Name: "a:1:2: b", Source: "subnets:\n  - {name: Büro, prefix: office}\n",
	})
	got := admintest.Detail[*adminv1.ConfigProblems](admintest.WantCode(t, err, codes.InvalidArgument)).GetProblems()
	if !slices.ContainsFunc(got, func(p *adminv1.ConfigProblem) bool {
		return p.GetLine() == 2 && p.GetColumn() == 26 && p.GetPath() == "subnets[0].prefix" &&
			strings.Contains(p.GetText(), "office")
	}) {
		t.Errorf("got %v, want a problem with subnets[0].prefix in line 2, column 26", got)
	}
}
