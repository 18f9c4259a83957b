package devices

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"slices"

	"google.golang.org/grpc/codes"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/configs"
	"port67/storage/config"
	"port67/storage/reservation"
)

// FindAddress returns the lease, the reservation and the place of one address or IPv6 prefix.
func (s Searches) FindAddress(ctx context.Context, req *adminv1.FindAddressRequest,
) (*adminv1.FindAddressResponse, error) {
	u, err := api.ParseUnit("address", req.GetAddress())
	if err != nil {
		return nil, err
	}
	leased, err := s.Leases.GetLease(ctx, &adminv1.GetLeaseRequest{Address: u.String(), Stale: req.GetStale()})
	if err != nil && !isNotFound(err) {
		return nil, err
	}
	devices := s.Devices
	if req.GetStale() {
		devices = devices.served()
	}
	now, err := configs.Current(ctx, devices.Backend, true) // GetLease has waited for the log.
	if err != nil {
		return nil, err
	}
	resp := &adminv1.FindAddressResponse{
		Address:     u.String(),
		Lease:       leased.GetLease(),
		LastMessage: leased.GetLastMessage(),
		Reservation: devices.reservationAround(&now, u.Prefix()),
	}
	addPlace(resp, now.Compiled, u)
	if u.Bits > 0 && leased == nil {
		resp.ContainsLeases = devices.hasLeaseIn(ctx, u.Prefix())
	}
	return resp, ctx.Err()
}

func isNotFound(err error) bool {
	refusal, ok := errors.AsType[*api.CallError](err)
	return ok && refusal.Code == codes.NotFound
}

// reservationAround returns the reservation whose address is p, or whose prefix contains p, or else nil.
func (s *Service) reservationAround(now *configs.State, p netip.Prefix) *adminv1.Reservation {
	recordAt := func(book *reservation.Book) iter.Seq[reservation.Record] {
		found, _ := book.Find(reservation.Wanted{Addresses: []netip.Addr{p.Addr()}})
		return slices.Values(found)
	}
	for candidate := range s.reservationsWith(now, recordAt) {
		r := candidate.reservation
		if p == api.Host(r.Address) || r.Prefix.Contains(p.Addr()) && r.Prefix.Bits() <= p.Bits() {
			out := s.apiReservation(now.Config, candidate)
			s.MarkBlocked([]*adminv1.Reservation{out})
			return out
		}
	}
	return nil
}

// addPlace adds the subnet of u to resp and, for an address, its exclusion or pool. c may be nil.
func addPlace(resp *adminv1.FindAddressResponse, c *config.Compiled, u api.Unit) {
	if c == nil {
		return
	}
	sub, ok := c.SubnetOf(u.Addr)
	if !ok {
		return
	}
	resp.Subnet = sub.Home().Prefix.String()
	if u.Bits > 0 {
		return
	}
	_, resp.InPool = sub.PoolOf(u.Addr)
	if i := slices.IndexFunc(sub.Exclude, func(r config.AddrRange) bool { return r.Contains(u.Addr) }); i >= 0 {
		resp.Exclusion = sub.Exclude[i].String()
	}
}

// hasLeaseIn reports whether an address or a prefix in p has a lease.
func (s *Service) hasLeaseIn(ctx context.Context, p netip.Prefix) bool {
	for range s.Walk(ctx, p, netip.Addr{}) {
		return true
	}
	return false
}
