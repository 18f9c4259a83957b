package admintest

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/membership"
)

// ApplyProtected applies a text with the flag protect, and checks the code of the result.
func ApplyProtected(t *testing.T, client adminv1.ConfigServiceClient, text string, want codes.Code) {
	t.Helper()
	_, err := client.ApplyConfig(Deadline(t), &adminv1.ApplyConfigRequest{Source: text, Protect: true})
	WantCode(t, err, want)
}

// OtherDomainDiff returns a request to rehearse the sample configuration with another domain name.
func OtherDomainDiff() *adminv1.DiffConfigRequest {
	return &adminv1.DiffConfigRequest{
		Source: strings.Replace(Source, "example.org", "lan.example.org", 1), Rehearse: true,
	}
}

// SampleWithCalendar returns a cluster with a calendar, and a function that does what a new leader does.
func SampleWithCalendar(t *testing.T) (c *Cluster, lead func() time.Time) {
	t.Helper()
	c = Sample(t)
	lead = func() time.Time {
		c.Advance(time.Second)
		var now lease.Instant
		c.Read(func(v storage.View) { now = v.Clock() })
		c.Apply(storage.Checkpoint{Wall: c.Wall(now).Unix()})
		return c.Wall(now)
	}
	lead()
	return c, lead
}

// AtLoopback sets the admin addresses of other nodes, so that no connection leaves this machine.
func AtLoopback(t *testing.T, c *Cluster, addresses map[string]string) {
	t.Helper()
	var commands []storage.Command
	c.Read(func(v storage.View) {
		for _, n := range v.Nodes() {
			if addr, ok := addresses[n.Name]; ok {
				n.AdminAddr = addr
				commands = append(commands, storage.PutNode{Node: n})
			}
		}
	})
	for _, r := range c.Apply(commands...) {
		if r.Refusal != storage.Granted {
			t.Fatalf("a node's address: refused: %d %s", r.Refusal, r.Detail)
		}
	}
}

// AddRecord creates a reservation, and returns its warnings.
func AddRecord(t *testing.T, api adminv1.ReservationServiceClient, r *adminv1.Reservation) []string {
	t.Helper()
	resp, err := api.CreateReservation(Deadline(t), &adminv1.CreateReservationRequest{Reservation: r})
	if err != nil {
		t.Fatal(err)
	}
	return resp.GetWarnings()
}

// ThirdDown is a cluster whose third node does not respond if Down is set.
type ThirdDown struct {
	*Cluster
	Down atomic.Bool
}

// Status implements admin.Cluster.
func (c *ThirdDown) Status() membership.Status {
	st := c.Cluster.Status()
	st.Members[2].Alive = !c.Down.Load()
	return st
}

// Sample6 returns the sample cluster with IPv6.
func Sample6(t testing.TB) *Cluster {
	t.Helper()
	c := Sample(t)
	if err := c.AddIPv6(); err != nil {
		t.Fatal(err)
	}
	return c
}

// HourAgoCluster is a cluster that converts every instant to one hour ago.
type HourAgoCluster struct{ *Cluster }

// Wall implements admin.Cluster.
func (HourAgoCluster) Wall(lease.Instant) time.Time { return time.Now().Add(-time.Hour) }

// ApplyAsColleague applies a configuration text as another user.
func ApplyAsColleague(t testing.TB, c *Cluster, text string) {
	t.Helper()
	conf, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Configure(conf, text); r.Refusal != storage.Granted {
		t.Fatalf("refused: %s", r.Detail)
	}
}

// TheirSubnet and TheirHost are a colleague's additions to Source.
const (
	TheirSubnet = "  - prefix: 10.69.0.0/24\n"
	TheirHost   = "    reservations:\n" +
		"      - {hardware: 02:67:00:00:00:07, address: 10.69.0.7, hostname: kiosk}\n"
)

// ScannerRequest returns a request to reserve an address.
func ScannerRequest(address string) *adminv1.CreateReservationRequest {
	return &adminv1.CreateReservationRequest{Reservation: &adminv1.Reservation{
		Address: address, Hardware: []string{"02-67-00-00-00-02"}, Hostname: "scanner",
	}}
}

// BindNamed lets client n get 10.67.1.n from n2.
func BindNamed(c *Cluster, n uint8, name string) {
	c.Receive("n2", time.Now(), "10.67.0.1", Relayed(n, "10.67.0.1", "\x35\x03", "\x0c"+name,
		"\x32\x0a\x43\x01"+string([]byte{n}), "\x36\x0a\x43\x00\x03"))
}
