package alarms_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/server/admin/alarms"
	"port67/storage"
	"port67/storage/membership"
)

// statusOverride is a cluster whose status a test can modify.
type statusOverride struct {
	*admintest.Cluster
	change func(*membership.Status)
}

func (s statusOverride) Status() membership.Status {
	st := s.Cluster.Status()
	s.change(&st)
	return st
}

func TestImpairments(t *testing.T) {
	conf, err := admintest.Parse("subnets: [{prefix: 10.1.0.0/24, pools: [10.1.0.99]},\n" +
		"  {prefix: 10.3.0.0/24, pools: [10.3.0.99], relays: [10.3.0.1]}]")
	if err != nil {
		t.Fatal(err)
	}
	cluster := admintest.New(t)
	cluster.Configure(conf, "")
	on := func(addr string, alive bool) membership.Member {
		return membership.Member{
			Node: storage.Node{ID: "x", Name: "far", Addresses: []netip.Addr{netip.MustParseAddr(addr)}}, Alive: alive,
		}
	}
	for _, c := range []struct {
		name   string
		change func(*membership.Status)
		e      alarms.Exchanges
		want   string // the only expected subject; empty: none
	}{
		{"all is well", func(*membership.Status) {}, alarms.Exchanges{}, ""},
		{"an election", func(s *membership.Status) { s.CommitWait = 2 * time.Second }, alarms.Exchanges{}, ""},
		{"nothing is committed", func(s *membership.Status) { s.CommitWait = 9 * time.Second }, alarms.Exchanges{}, "commits"},
		{"there is no quorum, which is said elsewhere", func(s *membership.Status) {
			s.CommitWait, s.FailureTolerance = time.Hour, -1
		}, alarms.Exchanges{}, ""},
		{"the only node of a link is gone", func(s *membership.Status) {
			s.Members = append(s.Members, on("10.1.0.2", false))
		}, alarms.Exchanges{}, "subnet 10.1.0.0/24"},
		{"the only node of a link lags, but serves", func(s *membership.Status) {
			s.Members = append(s.Members, on("10.1.0.2", true))
			s.Members[len(s.Members)-1].Trouble, s.Members[len(s.Members)-1].Lagging = "slow", true
		}, alarms.Exchanges{}, ""},
		{"one of two nodes of a link is gone", func(s *membership.Status) {
			s.Members = append(s.Members, on("10.1.0.2", false), on("10.1.0.3", true))
		}, alarms.Exchanges{}, ""},
		{"the node is gone, and a relay agent is there", func(s *membership.Status) {
			s.Members = append(s.Members, on("10.3.0.2", false))
		}, alarms.Exchanges{}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn := admintest.ConnectWith(t, admintest.Answers{Exchanges: func() alarms.Exchanges { return c.e }}.For(statusOverride{cluster, c.change}))
			st, err := adminv1.NewClusterServiceClient(conn).GetStatus(t.Context(), &adminv1.GetStatusRequest{})
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, i := range st.GetImpairments() {
				got = append(got, i.GetSubject())
				if subnet, _ := strings.CutPrefix(c.want, "subnet "); (i.GetSubnet() == subnet) != (i.GetKind() == "subnet") {
					t.Errorf("%v: wrong field subnet", i)
				}
				if i.GetText() == "" || i.GetRemedy() == "" {
					t.Errorf("%v: says nothing, or not what to do", i)
				}
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("impaired are %q, want %q", got, c.want)
			}
		})
	}
}
