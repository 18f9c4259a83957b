package devices_test

import (
	"fmt"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
)

// largeSite returns a cluster with a million leases in 4,000 subnets, like the large site of test/bench.
func largeSite(b *testing.B) *admintest.Cluster {
	b.Helper()
	const subnets, hosts = 4000, 250
	network := func(i int) string { return fmt.Sprintf("16.%d.%d", i>>8, i&255) }
	var source strings.Builder
	source.WriteString("lease: {default: 24h, max: 24h}\nsubnets:\n")
	for i := range subnets {
		fmt.Fprintf(&source, "  - {prefix: %[1]s.0/24, pools: [%[1]s.2-%[1]s.254]}\n", network(i))
	}
	conf, err := admintest.Parse(source.String())
	if err != nil {
		b.Fatal(err)
	}
	c := admintest.New(b)
	c.Configure(conf, source.String())
	for i := range subnets {
		var binds []storage.Command
		for j := range hosts {
			hw := []byte{6, 0, 0, byte(i >> 8), byte(i), byte(j)}
			who := storage.Client{Key: lease.HardwareKey(1, hw), HType: 1, CHAddr: string(hw), Hostname: fmt.Sprint("host-", i*hosts+j)}
			binds = append(binds, admintest.Bind(who, network(i)+".0/24", fmt.Sprint(network(i), ".", 2+j)))
		}
		c.Apply(binds...)
		c.Forget()
	}
	return c
}

// BenchmarkDevicePage measures the calls of dhcpctl device, and for comparison all findings of the doctor.
func BenchmarkDevicePage(b *testing.B) {
	conn := admintest.Connect(b, largeSite(b))
	for _, search := range []string{"16.7.7.7", "host-500000"} {
		b.Run(search, func(b *testing.B) {
			for b.Loop() {
				resp, err := adminv1.NewDeviceServiceClient(conn).FindDevices(b.Context(), &adminv1.FindDevicesRequest{Search: search})
				if err != nil || len(resp.GetDevices()) != 1 {
					b.Fatalf("%d devices, %v, want 1", len(resp.GetDevices()), err)
				}
			}
		})
	}
	for _, name := range []string{"findings", "alarms"} {
		b.Run(name, func(b *testing.B) {
			req := &adminv1.ListFindingsRequest{OnlyAlarms: name == "alarms", AlarmSubnets: []string{"16.7.7.0/24"}}
			for b.Loop() {
				if _, err := adminv1.NewDoctorServiceClient(conn).ListFindings(b.Context(), req); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
