package admin_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/admintest"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/membership"
)

// unreliable is a cluster whose last member may be silent, or may not confirm entries.
type unreliable struct {
	*admintest.Cluster
	silent   bool
	confirms func() bool
}

func (c *unreliable) Status() membership.Status {
	st := c.Cluster.Status()
	st.Members[len(st.Members)-1].Alive = !c.silent
	return st
}

func (c *unreliable) Compare(ctx context.Context) (uint64, map[storage.NodeID][32]byte, map[storage.NodeID]uint32) {
	index, digests, levels := c.Cluster.Compare(ctx)
	if members := c.Status().Members; !c.confirms() {
		delete(digests, members[len(members)-1].Node.ID)
	}
	return index, digests, levels
}

func TestDeleteLease_P1_NeedsEveryMember(t *testing.T) {
	address := netip.MustParseAddr("10.67.1.5")
	for _, tc := range []struct {
		name     string
		silent   bool
		confirms bool
		between  int // 1: the client is bound again after the release; 2: it also releases the lease again
		words    string
		status   lease.Status
	}{
		{"a member is silent", true, false, 0, "switch it off first", lease.Bound},
		{"a member was just cut off", false, false, 0, "released but not deleted", lease.Released},
		{"the device boots", false, true, 1, "changed during the deletion", lease.Bound},
		{"the device boots and leaves", false, true, 2, "changed during the deletion", lease.Released},
	} {
		for _, level := range []uint32{feature.FirmLeases - 1, storage.Level} {
			c := &unreliable{Cluster: admintest.SampleAt(t, level), silent: tc.silent}
			var before lease.Lease
			c.Read(func(v storage.View) { before, _ = v.Lease(address) })
			c.Advance(time.Second)
			c.confirms = func() bool {
				again := admintest.Bind(storage.Client{Key: before.Client, HType: 1, CHAddr: before.CHAddr},
					"10.67.0.0/16", address.String())
				c.Apply([]storage.Command{storage.Tick{}, again, storage.ReleaseLease{Addr: address}}[:tc.between+1]...)
				return tc.confirms
			}
			_, err := adminv1.NewLeaseServiceClient(admintest.Connect(t, c)).DeleteLease(admintest.Deadline(t),
				&adminv1.DeleteLeaseRequest{Address: address.String(), Force: true})
			if s := admintest.WantCode(t, err, codes.FailedPrecondition); !strings.Contains(s.Message(), tc.words) {
				t.Errorf("%s: got %q, want %q in it", tc.name, s.Message(), tc.words)
			}
			c.Read(func(v storage.View) {
				if l, _ := v.Lease(address); l.Status != tc.status || l.Booked < before.Booked {
					t.Errorf("%s: got %+v, want %v and booked until %d", tc.name, l, tc.status, before.Booked)
				}
			})
		}
	}
}

// A node that is cut off also renews a revocable lease.
func TestDeleteLease_P1_ARevocableLeaseNeedsEveryMember(t *testing.T) {
	s, firmware := newSharedSite(t), machine(1, "")
	firmware.Firmware = true
	s.asks(firmware, "10.67.1.5", storage.Selecting)
	c := &unreliable{Cluster: s.Cluster, silent: true, confirms: func() bool { return false }}
	_, err := adminv1.NewLeaseServiceClient(admintest.Connect(t, c)).DeleteLease(admintest.Deadline(t),
		&adminv1.DeleteLeaseRequest{Address: "10.67.1.5", Force: true})
	admintest.WantCode(t, err, codes.FailedPrecondition)
}

func TestAdvanceTime_P1_NeedsEveryMember(t *testing.T) {
	for confirmations, want := range []codes.Code{codes.FailedPrecondition, codes.DeadlineExceeded} {
		asked := 0
		c := &unreliable{Cluster: admintest.Sample(t), confirms: func() bool { asked++; return asked <= confirmations }}
		before := c.Status().Clock
		_, err := adminv1.NewClusterServiceClient(admintest.Connect(t, c)).AdvanceTime(admintest.Deadline(t),
			&adminv1.AdvanceTimeRequest{By: durationpb.New(time.Hour)})
		s := admintest.WantCode(t, err, want)
		advanced := c.Status().Clock >= before+3600
		if advanced != (confirmations > 0) || advanced != strings.Contains(s.Message(), "do not repeat") {
			t.Errorf("after %d confirmations: advanced: %v, and the message is %q", confirmations, advanced, s.Message())
		}
	}
}
