package leases

import (
	"context"
	"iter"
	"net/netip"

	"google.golang.org/grpc"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	renewalsDefault = 50 // clients per second
	renewalsMost    = 1000
)

// Recaller asks clients to renew. This node's DHCP server implements it.
type Recaller interface {
	Recall(ctx context.Context, leases iter.Seq[lease.Lease], perSecond int,
		tell func(*lease.Lease, outcome.Outcome) error) error
}

// RenewLeases asks clients to renew, and streams the results to the caller.
func (s *Service) RenewLeases(req *adminv1.RenewLeasesRequest,
	stream grpc.ServerStreamingServer[adminv1.RenewLeasesResponse],
) error {
	ctx := stream.Context()
	return api.StatusOfStream(ctx, s.renew(ctx, req, stream.Send))
}

func (s *Service) renew(ctx context.Context, req *adminv1.RenewLeasesRequest,
	send func(*adminv1.RenewLeasesResponse) error,
) error {
	within, err := renewed(req)
	if err != nil {
		return err
	}
	if err := api.Allowed(ctx, within); err != nil {
		return err
	}
	if err := s.Barrier(ctx); err != nil {
		return err
	}
	var conf *config.Compiled
	var now lease.Instant
	s.Cluster.Read(func(v storage.View) { conf, now = v.Config(), v.Clock() })
	now = s.EstimateClock(now)
	bound := func(yield func(lease.Lease) bool) {
		for l := range s.Walk(ctx, within, netip.Addr{}) {
			if l.StatusAt(now) == lease.Bound && !yield(l) {
				return
			}
		}
	}
	tell := func(l *lease.Lease, r adminv1.RenewalResult) error {
		return send(&adminv1.RenewLeasesResponse{Lease: s.LeaseOf(l, conf, now), Result: r})
	}
	if req.GetValidateOnly() {
		for l := range bound {
			r := adminv1.RenewalResult_RENEWAL_RESULT_ABLE
			if l.XID == 0 {
				r = adminv1.RenewalResult_RENEWAL_RESULT_UNABLE
			}
			if err := tell(&l, r); err != nil {
				return err
			}
		}
		return ctx.Err()
	}
	perSecond := min(req.GetPerSecond(), renewalsMost)
	if perSecond == 0 {
		perSecond = renewalsDefault
	}
	subject := "all leases"
	if within.IsValid() {
		subject = "leases in " + within.String()
	}
	return s.Cluster.Act(ctx, subject, func() error {
		s.NoteChange(ctx, subject, "RenewLeases")
		return s.Recaller.Recall(ctx, bound, int(perSecond), func(l *lease.Lease, o outcome.Outcome) error {
			return tell(l, renewalResult(o))
		})
	})
}

// renewed returns the prefix whose leases are to be renewed, or the zero prefix for all leases.
func renewed(req *adminv1.RenewLeasesRequest) (netip.Prefix, error) {
	switch {
	case req.GetAddress() != "" && req.GetSubnet() == "" && !req.GetAll():
		a, err := api.ParseAddr("address", req.GetAddress())
		return netip.PrefixFrom(a, a.BitLen()), err
	case req.GetSubnet() != "" && req.GetAddress() == "" && !req.GetAll():
		return api.ParsePrefix("subnet", req.GetSubnet())
	case req.GetAll() && req.GetAddress() == "" && req.GetSubnet() == "":
		return netip.Prefix{}, nil
	}
	return netip.Prefix{}, api.ErrField("address", "give exactly one of address, subnet and all")
}

func renewalResult(o outcome.Outcome) adminv1.RenewalResult {
	switch o {
	case outcome.RenewedWhenAsked:
		return adminv1.RenewalResult_RENEWAL_RESULT_RENEWED
	case outcome.AskedInVain:
		return adminv1.RenewalResult_RENEWAL_RESULT_SILENT
	case outcome.CannotBeAsked:
		return adminv1.RenewalResult_RENEWAL_RESULT_UNABLE
	}
	return adminv1.RenewalResult_RENEWAL_RESULT_UNSENT
}
