package members_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/noquorum"
)

// survivor is a node that can answer clients without a quorum.
type survivor struct {
	*admintest.Cluster
	restarted bool
}

func (s survivor) Upper() (lease.Instant, bool) { return s.Status().Clock, !s.restarted }

func (s survivor) NoQuorumCopy() *noquorum.Copy {
	var b bytes.Buffer
	s.Freeze(func(storage.View) {}).WriteTo(&b)
	state, _ := storage.Restore(&b)
	return noquorum.Build(state, admintest.Self, 0, func(func(uint64, storage.Entry) bool) {})
}

// A reserved device gets a lease of one hour, which is booked for two. The quorum is lost some time later.
func TestStatus_AddressLoss(t *testing.T) {
	const source = `lease: {default: 1h}
subnets:
  - prefix: 10.67.0.0/16
    reservations: [{hardware: "02:67:00:00:00:01", address: 10.67.0.100}]
`
	for _, test := range []struct {
		name, settings, words string
		firmware, restarted   bool
		later, want           time.Duration
	}{
		{name: "renewed", want: 119 * time.Minute, words: "bookings end"},
		{name: "perhaps renewed without the log", later: 80 * time.Minute, want: 119 * time.Minute},
		{name: "departed", later: 100 * time.Minute, words: "none expected"},
		{name: "firmware", firmware: true, want: 59 * time.Minute},
		{name: "committed", settings: "renewals: committed", want: 59 * time.Minute, words: "renewals: committed"},
		{name: "served alone", settings: "    without-quorum: {reservations: on}", words: "none expected"},
		{name: "restarted", restarted: true, words: "unknown"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := admintest.Sample(t)
			conf, err := admintest.Parse(source + test.settings)
			if err != nil {
				t.Fatal(err)
			}
			c.Advance(30 * 24 * time.Hour) // The leases of the sample expire.
			if r := c.Configure(conf, ""); r.Refusal != storage.Granted {
				t.Fatal(r.Detail)
			}
			client := admintest.Client(1, "")
			client.Firmware = test.firmware
			bound := c.Wall(c.Apply(admintest.Bind(client, "10.67.0.0/16", "10.67.0.100"))[0].Lease.Last)
			api := adminv1.NewClusterServiceClient(admintest.Connect(t, survivor{c, test.restarted}))
			status := func(lost error) *adminv1.GetStatusResponse {
				c.Lose(lost)
				st, err := api.GetStatus(admintest.Deadline(t), &adminv1.GetStatusRequest{})
				admintest.WantCode(t, err, codes.OK)
				return st
			}
			status(storage.ErrNoLeader) // The result of an earlier outage must not be reused.
			if words := status(nil).GetAddressLoss(); words != "" {
				t.Errorf("with a quorum: %q, want nothing", words)
			}
			c.Advance(test.later)
			st := status(storage.ErrNoLeader)
			var got time.Duration
			if at := st.GetAddressLossTime(); at != nil {
				got = at.AsTime().Sub(bound)
			}
			if got != test.want || !strings.Contains(st.GetAddressLoss(), test.words) {
				t.Errorf("after %v, %q, want %v, %q", got, st.GetAddressLoss(), test.want, test.words)
			}
		})
	}
}
