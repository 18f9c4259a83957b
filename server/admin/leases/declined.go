package leases

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/auditvalues"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/force"
	"port67/storage/lease"
)

// ClearDeclined ends the quarantine of one address, or of all. With force it also ends their bookings.
func (s *Service) ClearDeclined(ctx context.Context, req *adminv1.ClearDeclinedRequest,
) (*adminv1.ClearDeclinedResponse, error) {
	var only netip.Addr
	subject := "declined addresses"
	if req.GetAddress() != "" {
		a, err := api.ParseAddr("address", req.GetAddress())
		if err != nil {
			return nil, err
		}
		only, subject = a, "lease "+a.String()
	}
	if err := api.Allowed(ctx, api.Host(only)); err != nil {
		return nil, err
	}
	var declined, cleared []lease.Lease
	var now lease.Instant
	other := func(l lease.Lease) bool { return only.IsValid() && l.Addr != only }
	if err := s.Read(ctx, false, func(v storage.View) {
		declined = slices.DeleteFunc(slices.Collect(v.Declined(netip.Addr{})), other)
		cleared, now = slices.DeleteFunc(v.ClearedDeclines(), other), v.Clock()
	}); err != nil {
		return nil, err
	}
	all := slices.Concat(declined, cleared)
	slices.SortFunc(all, func(a, b lease.Lease) int { return a.Addr.Compare(b.Addr) })
	if only.IsValid() && len(declined) == 0 && (!req.GetForce() || len(all) == 0) {
		return nil, api.ErrState("STATE", only.String(), subject+": not declined")
	}
	if req.GetForce() && len(all) > 0 {
		return s.freeDeclined(ctx, all, req.GetValidateOnly())
	}
	resp := s.bookingsOf(all, now)
	if resp.Addresses = addressesOf(declined); req.GetValidateOnly() || len(declined) == 0 {
		return resp, nil
	}
	_, err := s.Propose(ctx, subject, storage.ClearDeclined{Addr: only, Author: api.AuthorOf(ctx)})
	return resp, err
}

func addressesOf(leases []lease.Lease) []string {
	return humanize.Each(leases, func(l lease.Lease) string { return l.Addr.String() })
}

// bookingsOf returns a response that says how long the bookings of leases keep other clients out.
func (s *Service) bookingsOf(leases []lease.Lease, now lease.Instant) *adminv1.ClearDeclinedResponse {
	var ends []lease.Instant
	for i := range leases {
		if end := leases[i].Reusable; end > now {
			ends = append(ends, end)
		}
	}
	resp := &adminv1.ClearDeclinedResponse{Booked: uint32(len(ends))}
	if len(ends) > 0 {
		resp.FirstFreeTime, resp.LastFreeTime = s.Wall(slices.Min(ends)), s.Wall(slices.Max(ends))
	}
	return resp
}

// oneRecord is a force.Cluster whose commands have no audit records, because one record covers them all.
type oneRecord struct{ api.EveryMember }

// Propose implements force.Cluster.
func (c oneRecord) Propose(ctx context.Context, cmd storage.Command) (storage.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, api.ChangeTime)
	defer cancel()
	return c.Cluster.Cluster.Propose(ctx, cmd)
}

// freeDeclined deletes the leases of declined addresses by the rule for breaking a booking.
func (s *Service) freeDeclined(ctx context.Context, leases []lease.Lease, validateOnly bool,
) (*adminv1.ClearDeclinedResponse, error) {
	subject := fmt.Sprintf("%d declined addresses, with their bookings", len(leases))
	if len(leases) == 1 {
		subject = "lease " + leases[0].Addr.String() + ", with its booking"
	}
	all := oneRecord{api.EveryMember{Backend: s.Backend, Subject: subject}}
	err := force.CheckAlive(all)
	if err == nil && !validateOnly {
		err = s.Cluster.Act(ctx, subject, func() (err error) {
			leases, err = force.DeleteUnbound(ctx, all, leases, api.AuthorOf(ctx))
			if err != nil {
				return err
			}
			var diff access.Diff
			for i := range leases {
				auditvalues.DeletedLease(&diff, &leases[i], s.Clock())
			}
			api.NoteDiff(ctx, &diff)
			return nil
		})
	}
	if err := all.Outcome(storage.Result{}, err, "may still give an address to its old client"); err != nil {
		return nil, err
	}
	return &adminv1.ClearDeclinedResponse{Addresses: addressesOf(leases)}, nil
}
