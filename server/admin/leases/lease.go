package leases

import (
	"cmp"
	"context"
	"iter"
	"net/netip"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/internal/feature"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/force"
	"port67/storage/history"
	"port67/storage/lease"
	"port67/storage/reservation/blocked"
	"port67/storage/reservation/olddevice"
)

// Service implements LeaseService.
type Service struct {
	adminv1.UnimplementedLeaseServiceServer
	api.Backend
	Journal  api.Journal
	Stopping <-chan struct{}
	Watches  chan struct{}
	Recaller Recaller
	// Identify returns the key of the only device that matches a text, or "" if no device matches. at is the
	// time that the caller asks about, or nil.
	Identify func(ctx context.Context, field, text string, at *timestamppb.Timestamp) (string, error)
}

// reading returns s for one call. A stale call reads the state from which this node serves.
func (s *Service) reading(stale bool) *Service {
	if !stale {
		return s
	}
	out := *s
	out.Backend = s.Served()
	return &out
}

// ListLeases returns a page of leases, sorted by address.
func (s *Service) ListLeases(ctx context.Context, req *adminv1.ListLeasesRequest,
) (*adminv1.ListLeasesResponse, error) {
	size, err := api.PageSize(req.GetPageSize())
	if err != nil {
		return nil, err
	}
	if s = s.reading(req.GetStale()); req.GetOrderBy() != "" {
		return s.sortedPage(ctx, req, size)
	}
	last, err := api.LastOfPage(req.GetPageToken())
	if err != nil {
		return nil, err
	}
	from, ended := api.AddressAfter(last)
	if ended {
		return &adminv1.ListLeasesResponse{}, nil
	}
	if err := s.Readable(ctx, req.GetStale()); err != nil {
		return nil, err
	}
	filter, err := s.FilterFor(req, req.GetFamily(), req.GetClient())
	if err != nil {
		return nil, err
	}
	filter.Statuses = req.GetStatuses()
	filter.Hostname = req.GetHostname()
	api.AddSenders(ctx, s.Backend, &filter.Search)
	names := namesIn(s.Backend)
	return s.page(ctx, names, s.matching(ctx, &filter, names, from), size)
}

// page collects the first size leases of all.
func (s *Service) page(ctx context.Context, names reservationNames, all iter.Seq[lease.Lease], size int,
) (*adminv1.ListLeasesResponse, error) {
	var conf *config.Compiled
	var now lease.Instant
	s.Cluster.Read(func(v storage.View) { conf, now = v.Config(), v.Clock() })
	now = s.EstimateClock(now)
	resp := &adminv1.ListLeasesResponse{}
	var last netip.Addr
	for l := range all {
		if len(resp.Leases) == size {
			resp.NextPageToken = api.EncodePage(last.String())
			break
		}
		out := s.LeaseOf(&l, conf, now)
		out.ReservationName = names.of(&l)
		resp.Leases = append(resp.Leases, out)
		last = l.Addr
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	AddHeard(ctx, s.Backend, resp.GetLeases())
	return resp, nil
}

// GetLease returns the lease of one address or delegated prefix. For an address inside a delegated prefix, it
// returns the lease of the prefix.
func (s *Service) GetLease(ctx context.Context, req *adminv1.GetLeaseRequest,
) (*adminv1.GetLeaseResponse, error) {
	u, err := api.ParseUnit("address", req.GetAddress())
	if err != nil {
		return nil, err
	}
	s = s.reading(req.GetStale())
	k, err := s.find(ctx, u, req.GetStale())
	if err != nil {
		return nil, err
	}
	l := s.LeaseOf(&k.lease, k.conf, k.now)
	l.ReservationName = namesIn(s.Backend).of(&k.lease)
	markMisplaced(s.Backend, []*adminv1.Lease{l})
	if begun := s.journalStart(ctx, &k.lease); begun != 0 {
		l.StartTime = api.TimeOf(begun)
	}
	resp := &adminv1.GetLeaseResponse{Lease: l, LastMessage: s.lastOfHolder(ctx, &k, l)}
	resp.CardSharedWith = s.SharersOfCard(k.lease.Addr)
	return resp, nil
}

// JournalTimeout is the timeout for looking up a lease's start in this node's journal. outageMax is the extra
// period that is searched, because cluster time stands still while all nodes are down.
const (
	JournalTimeout = 250 * time.Millisecond
	outageMax      = 7 * 24 * time.Hour
)

// journalStart returns the time at which the client of l got its address according to this node's journal, or
// 0 if the journal does not have it.
func (s *Service) journalStart(ctx context.Context, l *lease.Lease) (wall int64) {
	ctx, cancel := context.WithTimeout(ctx, JournalTimeout)
	defer cancel()
	page, err := s.Journal.History(ctx, history.Query{
		Addr: l.Addr, Since: s.Date(l.Start).Add(-outageMax).Unix(), Limit: api.PageSizeMax,
	})
	if err != nil {
		return 0
	}
	for i := range page.Events { // Newest first.
		e := &page.Events[i]
		if e.Client != l.Client || e.Start != l.Start {
			break
		}
		if !e.Reckoned {
			wall = wallOf(e, e.Start)
		}
	}
	return wall
}

// leaseSnapshot is a lease with the configuration and the time at which it was read.
type leaseSnapshot struct {
	lease lease.Lease
	conf  *config.Compiled
	now   lease.Instant
}

// find returns the lease of u or of the delegated prefix that contains u, or a NotFound error.
func (s *Service) find(ctx context.Context, u api.Unit, stale bool) (leaseSnapshot, error) {
	var k leaseSnapshot
	var found bool
	err := s.Read(ctx, stale, func(v storage.View) {
		k.lease, found = api.LeaseAround(v, u)
		k.conf, k.now = v.Config(), v.Clock()
	})
	if err != nil {
		return k, err
	}
	if !found {
		return k, api.ErrNotFound("lease", u.String(), "no client has had this address, or its lease was deleted")
	}
	k.now = s.EstimateClock(k.now)
	return k, nil
}

// get returns the lease of u, converted for the API.
func (s *Service) get(ctx context.Context, u api.Unit) (*adminv1.Lease, error) {
	k, err := s.find(ctx, u, false)
	if err != nil {
		return nil, err
	}
	return s.LeaseOf(&k.lease, k.conf, k.now), nil
}

// holder returns the lease of an address before a change. It fails if the lease does not belong to the client
// that the caller expects.
func (s *Service) holder(ctx context.Context, address, client string) (leaseSnapshot, error) {
	u, err := api.ParseUnit("address", address)
	if err != nil {
		return leaseSnapshot{}, err
	}
	if err := api.Allowed(ctx, s.PlaceOf(u)); err != nil {
		return leaseSnapshot{}, err
	}
	k, err := s.find(ctx, u, false)
	if err != nil {
		return k, err
	}
	held := k.lease.Client.String()
	if around := api.UnitOf(&k.lease); around != u {
		return k, api.ErrState("PREFIX", u.String(), "lease "+u.String()+": part of "+around.String()+", which is "+
			"delegated to "+held+": give the whole prefix")
	}
	if !isExpected(k.lease.Client, client) {
		if client == lease.NoClient {
			client = lease.UnknownDevice
		}
		return k, api.ErrState("HOLDER", u.String(), "lease "+u.String()+": held by "+held+", not by "+client)
	}
	return k, nil
}

// isExpected reports whether the field expected_client of a request admits the client k.
func isExpected(k lease.Key, expected string) bool {
	return expected == "" || expected == cmp.Or(k.Field(), lease.NoClient)
}

// ReleaseLease releases a lease at an operator's request.
func (s *Service) ReleaseLease(ctx context.Context, req *adminv1.ReleaseLeaseRequest,
) (*adminv1.ReleaseLeaseResponse, error) {
	k, err := s.holder(ctx, req.GetAddress(), req.GetExpectedClient())
	if err != nil {
		return nil, err
	}
	u := api.UnitOf(&k.lease)
	if st := k.lease.StatusAt(k.now); st != lease.Bound && st != lease.Expired {
		return nil, api.ErrState("STATE", u.String(), "lease "+u.String()+": is "+st.String()+", not bound")
	}
	if req.GetValidateOnly() {
		return &adminv1.ReleaseLeaseResponse{Lease: s.LeaseOf(&k.lease, k.conf, k.now)}, nil
	}
	cmd := storage.ReleaseLease{Addr: u.Addr, Bits: u.Bits, Author: api.AuthorOf(ctx), Client: k.lease.Client}
	if _, err = s.Propose(ctx, "lease "+u.String(), cmd); err != nil {
		return nil, err
	}
	l, err := s.get(ctx, u)
	if err != nil {
		return nil, err
	}
	return &adminv1.ReleaseLeaseResponse{Lease: l}, nil
}

// DeleteLease deletes a lease. The deletion of a running booking needs every member.
func (s *Service) DeleteLease(ctx context.Context, req *adminv1.DeleteLeaseRequest,
) (*adminv1.DeleteLeaseResponse, error) {
	k, err := s.holder(ctx, req.GetAddress(), req.GetExpectedClient())
	if err != nil {
		return nil, err
	}
	u := api.UnitOf(&k.lease)
	if k.now < k.lease.FreeFrom() && !req.GetForce() {
		return nil, api.ErrRefusal("lease "+u.String(), storage.Result{Refusal: storage.StillBooked})
	}
	resp := &adminv1.DeleteLeaseResponse{Lease: s.LeaseOf(&k.lease, k.conf, k.now)}
	cmd := storage.DeleteLease{
		Addr: u.Addr, Bits: u.Bits, Force: req.GetForce(), Author: api.AuthorOf(ctx), Client: k.lease.Client,
	}
	if len(req.GetWithoutNodes()) > 0 && !req.GetForce() {
		return nil, api.ErrField("without_nodes", "applies only together with force")
	}
	deletion, err := s.DeletionWithout(ctx, req.GetWithoutNodes())
	if err != nil {
		return nil, err
	}
	all, err := deletion.Members(ctx, &k.lease)
	if err != nil {
		return nil, err
	}
	var r storage.Result
	if req.GetValidateOnly() {
		err = force.CheckDelete(all, cmd)
	} else {
		r, err = force.Delete(ctx, all, cmd)
	}
	if err := deletion.OutcomeOf(&k.lease, r, err); err != nil {
		return nil, err
	}
	return resp, nil
}

// QuarantineLease takes an address out of service. A bound address is treated as if its client had declined
// it, and any other address as if a node had found it in use.
func (s *Service) QuarantineLease(ctx context.Context, req *adminv1.QuarantineLeaseRequest,
) (*adminv1.QuarantineLeaseResponse, error) {
	u, err := api.ParseUnit("address", req.GetAddress())
	if err != nil {
		return nil, err
	}
	if err := api.Allowed(ctx, s.PlaceOf(u)); err != nil {
		return nil, err
	}
	a := u.Addr
	var l lease.Lease
	var delegated bool
	var command storage.Command
	var outlook storage.Result
	err = s.Read(ctx, false, func(v storage.View) {
		if l, _ = api.LeaseAround(v, u); l.Bits > 0 || u.Bits > 0 {
			delegated = true
			return
		}
		if command = (storage.Conflict{Addr: a}); l.Status == lease.Bound {
			command = storage.Decline{
				Addr: a, Key: l.Client, HType: l.HType, CHAddr: l.CHAddr, ByOperator: v.Level() >= feature.Cards,
			}
		}
		outlook = v.Outlook(command)
		if a.Is6() && l.Status != lease.Bound {
			outlook.Detail = "an IPv6 address can be quarantined only while it is bound: add it to exclude in the " +
				"configuration of its subnet"
		}
	})
	if err != nil {
		return nil, err
	}
	subject := "lease " + u.String()
	if delegated {
		return nil, api.ErrState("PREFIX", u.String(),
			subject+": delegated prefixes cannot be taken out of service, "+
				"only addresses: add it to exclude in the configuration of its subnet")
	}
	if want := req.GetExpectedClient(); !isExpected(l.Client, want) {
		return nil, api.ErrState("HOLDER", a.String(), subject+": not held by "+want)
	}
	if outlook.Refusal != storage.Granted {
		return nil, api.ErrRefusal(subject, outlook)
	}
	if !req.GetValidateOnly() {
		if _, err := s.Propose(ctx, subject, command); err != nil {
			return nil, err
		}
		out, err := s.get(ctx, u)
		return &adminv1.QuarantineLeaseResponse{Lease: out}, err
	}
	return &adminv1.QuarantineLeaseResponse{Lease: &adminv1.Lease{Address: a.String()}}, nil
}

// markMisplaced sets the field blocked_address.
func markMisplaced(b api.Backend, leases []*adminv1.Lease) {
	found := api.FindBlocks(b, leases, func(v storage.View, finder *blocked.Finder, l *adminv1.Lease) string {
		if l.GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_BOUND {
			return ""
		}
		return blockedFor(v, finder, api.StartOf(l.GetAddress()))
	})
	for i, l := range leases {
		l.BlockedAddress = found[i]
	}
}

// blockedFor returns the blocked address or prefix instead of which a reserved device has got a, or "".
func blockedFor(v storage.View, finder *blocked.Finder, a netip.Addr) string {
	l, known := v.Lease(a)
	if !known || v.Config() == nil {
		return ""
	}
	sub, ok := v.Config().SubnetOf(a)
	if !ok {
		return ""
	}
	r, reserved := sub.Link.ReservationFor(new(v.Config().Holder(&l)))
	if !reserved {
		return ""
	}
	own := olddevice.ReservedFor(r.Reservation, &l)
	if !own.IsValid() || own == a {
		return ""
	}
	k := finder.At(v, own)
	if k.Cause == blocked.No || k.Asker.Addr != a {
		return ""
	}
	return k.FormatReserved()
}
