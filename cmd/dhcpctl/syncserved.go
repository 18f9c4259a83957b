package main

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/internal/wallclock"
	"port67/ops/importer/syncguard"
	adminv1 "port67/proto/admin/v1"
)

const (
	// syncServedWait is the longest wait until the healthy nodes serve a new revision.
	syncServedWait  = 20 * time.Second
	syncServedRetry = 50 * time.Millisecond
	// syncAwaitedMax is the maximum number of hosts whose addresses are examined, with one call for each.
	syncAwaitedMax = 200
)

// awaitServed waits until the leader has freed the addresses that old-device-gone passes to the hosts of a
// change, and until the healthy nodes have applied that.
func (t *tool) awaitServed(c *cobra.Command, j *syncJob, r *syncResult) (err error) {
	deadline := time.Now().Add(syncServedWait)
	addresses := syncguard.ChangedAddresses(j.made, r.preview.GetChanges())
	for _, a := range addresses[:min(len(addresses), syncAwaitedMax)] {
		blocked, err := t.awaitFreed(c, a, deadline)
		if err != nil {
			return err
		}
		r.blocked = append(r.blocked, blocked...)
	}
	for {
		r.behind, err = t.nodesBehind(c)
		if err != nil || len(r.behind) == 0 || time.Now().After(deadline) {
			return err
		}
		wallclock.Sleep(c.Context(), syncServedRetry)
	}
}

// awaitFreed waits while the leader is about to free an address. It returns the reservations that stay
// blocked.
func (t *tool) awaitFreed(c *cobra.Command, a netip.Addr, deadline time.Time,
) ([]*adminv1.Reservation, error) {
	for {
		resp, err := call(t, c, waitDefault, adminv1.NewReservationServiceClient,
			adminv1.ReservationServiceClient.ListReservations, &adminv1.ListReservationsRequest{Address: a.String()})
		blocked := slices.DeleteFunc(resp.GetReservations(), func(r *adminv1.Reservation) bool {
			return r.GetBlocked() == nil
		})
		soon := slices.ContainsFunc(blocked, func(r *adminv1.Reservation) bool {
			b := r.GetBlocked()
			return b.GetCause() == adminv1.BlockCause_BLOCK_CAUSE_BEING_FREED && len(b.GetMissingNodes()) == 0
		})
		if err != nil || !soon || time.Now().After(deadline) {
			return blocked, err
		}
		wallclock.Sleep(c.Context(), syncServedRetry)
	}
}

// nodesBehind returns the healthy nodes that have not applied all entries that the answering node has.
func (t *tool) nodesBehind(c *cobra.Command) (names []string, err error) {
	compared, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
		adminv1.ClusterServiceClient.CompareNodes, &adminv1.CompareNodesRequest{})
	if err != nil || len(compared.GetDifferences()) == 0 {
		return nil, err
	}
	st, err := t.status(c)
	for _, n := range st.GetNodes() {
		differs := slices.ContainsFunc(compared.GetDifferences(), func(difference string) bool {
			return strings.HasPrefix(difference, "node "+n.GetName()+": ")
		})
		if differs && n.GetAlive() && n.GetTrouble() == "" && !n.GetWitness() {
			names = append(names, n.GetName())
		}
	}
	return names, err
}
