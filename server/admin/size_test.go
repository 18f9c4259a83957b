package admin_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/configfile"
	"port67/storage/reservation"
)

// site returns a configuration with the given number of subnets, each with a pool, options, a class and ten
// reservations.
func site(subnets int) string {
	var b strings.Builder
	b.WriteString("classes:\n")
	for i := range subnets {
		fmt.Fprintf(&b, "  - {name: room-%d, test: relay.circuit_id == b\"room-%d\"}\n", i, i)
	}
	b.WriteString("subnets:\n")
	for i := range subnets {
		net := fmt.Sprintf("10.%d.%d", 64+i>>8, i&0xff)
		fmt.Fprintf(&b, "  - prefix: %s.0/24\n    options:\n      routers: [%s.1]\n    pools:\n      - range: %s.100-%s.199\n"+
			"        classes: [room-%d]\n    reservations:\n", net, net, net, net, i)
		for j := range 10 {
			fmt.Fprintf(&b, "      - hardware: \"02:67:%02x:%02x:00:%02x\"\n        address: %s.%d\n        hostname: h%d-%d\n",
				i>>8, i&0xff, j, net, 10+j, i, j)
		}
	}
	return b.String()
}

// BenchmarkConfig measures how the cost of a diff, an apply and a single reservation grows when the
// configuration is ten times as large.
func BenchmarkConfig(b *testing.B) {
	for _, subnets := range []int{500, 5000} {
		text := site(subnets)
		cluster := admintest.Sample(b)
		conn := admintest.Connect(b, cluster)
		client := adminv1.NewConfigServiceClient(conn)
		unbounded := []grpc.CallOption{grpc.MaxCallSendMsgSize(32 << 20), grpc.MaxCallRecvMsgSize(32 << 20)}
		check := func(b *testing.B, err error) {
			if err != nil {
				b.Fatal(err)
			}
		}
		nth := 0
		next := func() string { // An unchanged text would be cheaper to apply.
			nth++
			return fmt.Sprintf("%slease: {default: %dm}\n", text, 60+nth)
		}
		b.Run(fmt.Sprintf("apply/subnets=%d", subnets), func(b *testing.B) {
			for b.Loop() {
				_, err := client.ApplyConfig(b.Context(), &adminv1.ApplyConfigRequest{Source: next(), Overwrite: true},
					unbounded...)
				check(b, err)
			}
		})
		b.Run(fmt.Sprintf("diff/subnets=%d", subnets), func(b *testing.B) {
			for b.Loop() {
				_, err := client.DiffConfig(b.Context(), &adminv1.DiffConfigRequest{Source: next()}, unbounded...)
				check(b, err)
			}
		})
		b.Run(fmt.Sprintf("reserve/subnets=%d", subnets), func(b *testing.B) {
			for b.Loop() {
				nth++
				_, err := adminv1.NewReservationServiceClient(conn).CreateReservation(b.Context(),
					&adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
						Subnet: "10.64.0.0/24", Hardware: []string{fmt.Sprintf("02:68:00:00:%02x:%02x", nth>>8, nth&0xff)},
					}})
				check(b, err)
			}
		})
	}
}

// configure applies a configuration text.
func configure(b testing.TB, c *admintest.Cluster, source string) {
	b.Helper()
	conf, problems := configfile.Decode("", []byte(source))
	if len(problems) > 0 {
		b.Fatal(problems[0])
	}
	if r := c.Configure(conf, source); r.Refusal != storage.Granted {
		b.Fatal(r.Detail)
	}
}

// BenchmarkListReservations measures one page out of 200,000 records, one page out of 40,000 reservations in
// the configuration, and searches through all records.
func BenchmarkListReservations(b *testing.B) {
	page := func(cluster *admintest.Cluster, name string, req *adminv1.ListReservationsRequest, want int) {
		client := adminv1.NewReservationServiceClient(admintest.Connect(b, cluster))
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				resp, err := client.ListReservations(b.Context(), req)
				if err != nil || len(resp.GetReservations()) != want {
					b.Fatalf("%d reservations, want %d: %v", len(resp.GetReservations()), want, err)
				}
			}
		})
	}
	configured := admintest.Sample(b)
	configure(b, configured, site(4000))
	page(configured, "configured", &adminv1.ListReservationsRequest{PageSize: 100}, 100)

	cluster := admintest.Sample(b)
	configure(b, cluster, "subnets: [{prefix: 10.64.0.0/14, pools: [10.64.0.10-10.67.255.200]}]")
	for i := range 10 {
		c := storage.ChangeReservations{Changes: make([]storage.ReservationChange, storage.ReservationChangesMax)}
		for j := range c.Changes {
			n := i*len(c.Changes) + j
			c.Changes[j] = storage.ReservationChange{Choose: true, Record: reservation.Record{
				Subnet:   netip.MustParsePrefix("10.64.0.0/14"),
				Hardware: [][]byte{{2, 0x67, 0, byte(n >> 16), byte(n >> 8), byte(n)}}, Hostname: fmt.Sprint("host-", n),
				Name: fmt.Sprint("device ", n), Labels: []reservation.Label{{Key: "rack", Value: fmt.Sprint(n % 1000)}},
			}}
		}
		if r := cluster.Apply(c)[0]; r.Refusal != storage.Granted {
			b.Fatal(r.Detail)
		}
	}
	page(cluster, "records", &adminv1.ListReservationsRequest{PageSize: 100}, 100)
	page(cluster, "search", &adminv1.ListReservationsRequest{PageSize: 100, Search: "Device 199999"}, 1)
	page(cluster, "hardware", &adminv1.ListReservationsRequest{PageSize: 100, Search: "02-67-00-03-0D-3F"}, 1)
}
