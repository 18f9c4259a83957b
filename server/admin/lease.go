package admin

import (
	"context"
	"encoding/hex"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
)

// scanLen is how many leases are looked at while the state is lent, so that a search through millions holds
// up nobody.
const scanLen = 1024

// leases is LeaseService.
type leases struct {
	adminv1.UnimplementedLeaseServiceServer
	backend
	stopping <-chan struct{}
	watches  chan struct{}
	recaller Recaller
}

// ListLeases returns a page of leases by ascending address.
func (s *leases) ListLeases(ctx context.Context, req *adminv1.ListLeasesRequest,
) (*adminv1.ListLeasesResponse, error) {
	size, err := pageSize(req.GetPageSize())
	if err != nil {
		return nil, err
	}
	last, err := lastOfPage(req.GetPageToken())
	if err != nil {
		return nil, err
	}
	from, ended := addressAfter(last)
	if ended {
		return &adminv1.ListLeasesResponse{}, nil
	}
	if err := s.readable(ctx, req.GetStale()); err != nil {
		return nil, err
	}
	filter, err := s.filterFor(req, req.GetFamily(), req.GetClient())
	if err != nil {
		return nil, err
	}
	filter.statuses = req.GetStatuses()
	return s.page(ctx, &filter, from, size)
}

// page collects up to size leases from an address on.
func (s *leases) page(ctx context.Context, filter *leaseFilter, from netip.Addr, size int,
) (*adminv1.ListLeasesResponse, error) {
	var conf *config.Compiled
	var now lease.Instant
	s.cluster.Read(func(v storage.View) { conf, now = v.Config(), v.Clock() })
	now = s.present(now)
	resp := &adminv1.ListLeasesResponse{}
	var last netip.Addr
	for l := range s.seek(ctx, filter, from) {
		out := s.leaseOf(&l, conf, now)
		if !filter.match(&l, out) {
			continue
		}
		if len(resp.Leases) == size {
			resp.NextPageToken = encodePage(last.String())
			break
		}
		resp.Leases, last = append(resp.Leases, out), l.Addr
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return resp, nil
}

// walk returns the leases of prefix, or all if that is zero, from an address on, ascending. It borrows the
// state for a piece at a time, and so may meet leases that came later than its call. It ends early with ctx.
func (b backend) walk(ctx context.Context, prefix netip.Prefix, from netip.Addr) iter.Seq[lease.Lease] {
	if prefix.IsValid() && from.Less(prefix.Addr()) {
		from = prefix.Addr()
	}
	return func(yield func(lease.Lease) bool) {
		piece := make([]lease.Lease, 0, scanLen) // To get memory while the state is lent can take long.
		for ctx.Err() == nil {
			piece = b.piece(piece[:0], prefix, from)
			for _, l := range piece {
				if !yield(l) {
					return
				}
			}
			if len(piece) < scanLen {
				return
			}
			if from = piece[len(piece)-1].Addr.Next(); !from.IsValid() {
				return
			}
		}
	}
}

// piece adds up to scanLen leases of prefix, from an address on, to an empty piece.
func (b backend) piece(piece []lease.Lease, prefix netip.Prefix, from netip.Addr) []lease.Lease {
	b.cluster.Read(func(v storage.View) {
		for l := range v.Leases(from) {
			if prefix.IsValid() && !prefix.Contains(l.Addr) || len(piece) == scanLen {
				break
			}
			piece = append(piece, l)
		}
	})
	return piece
}

// containsAny says whether search, in lower case, occurs in one of the texts.
func containsAny(search string, texts ...string) bool {
	return slices.ContainsFunc(texts, func(t string) bool {
		return strings.Contains(strings.ToLower(t), search)
	})
}

// clock returns what cluster time is about now.
func (b backend) clock() lease.Instant {
	var last lease.Instant
	b.cluster.Read(func(v storage.View) { last = v.Clock() })
	return b.present(last)
}

// present is clock for those who know the clock of the state, which stands at its last entry: that may be a
// while ago on an idle cluster. It asks the cluster, so it must not be called while the state is lent: the
// two would wait for each other as soon as something is to be applied.
func (b backend) present(clock lease.Instant) lease.Instant {
	if d := time.Since(b.cluster.Wall(clock)); d > 0 {
		return clock + lease.Instant(d/time.Second)
	}
	return clock
}

// GetLease returns the lease of one address or delegated prefix. An address that lies in a prefix has the
// lease of that.
func (s *leases) GetLease(ctx context.Context, req *adminv1.GetLeaseRequest,
) (*adminv1.GetLeaseResponse, error) {
	u, err := parseUnit("address", req.GetAddress())
	if err != nil {
		return nil, err
	}
	k, err := s.find(ctx, u, req.GetStale())
	if err != nil {
		return nil, err
	}
	l := s.leaseOf(&k.lease, k.conf, k.now)
	if begun := s.begun(ctx, &k.lease); begun != 0 {
		l.StartTime = timeOf(begun)
	}
	return &adminv1.GetLeaseResponse{Lease: l}, nil
}

// For how long this node's journal is asked when a lease began, and how much longer than by cluster time that
// may be ago: cluster time stands still while all nodes are down.
const (
	begunWait    = 250 * time.Millisecond
	standingMost = 7 * 24 * time.Hour
)

// begun returns since when the client of l has its address by the word of this node's journal, 0 if that does
// not know.
func (s *leases) begun(ctx context.Context, l *lease.Lease) (wall int64) {
	ctx, cancel := context.WithTimeout(ctx, begunWait)
	defer cancel()
	page, err := s.cluster.History(ctx, history.Query{
		Addr: l.Addr, Since: s.cluster.Wall(l.Start).Add(-standingMost).Unix(), Limit: pageSizeMax,
	})
	if err != nil {
		return 0
	}
	for i := range page.Events { // The newest first.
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

// known is a lease, and when that was.
type known struct {
	lease lease.Lease
	conf  *config.Compiled
	now   lease.Instant
}

// find returns the lease of u, or of the delegated prefix around it, or that there is none.
func (s *leases) find(ctx context.Context, u unit, stale bool) (known, error) {
	var k known
	var found bool
	err := s.read(ctx, stale, func(v storage.View) {
		k.lease, found = leaseAround(v, u)
		k.conf, k.now = v.Config(), v.Clock()
	})
	if err != nil {
		return k, err
	}
	if !found {
		return k, errNotFound("lease", u.String(), "no client has had this address, or its lease was deleted")
	}
	k.now = s.present(k.now)
	return k, nil
}

// get returns the lease of u as the API has it.
func (s *leases) get(ctx context.Context, u unit) (*adminv1.Lease, error) {
	k, err := s.find(ctx, u, false)
	if err != nil {
		return nil, err
	}
	return s.leaseOf(&k.lease, k.conf, k.now), nil
}

// holder returns the lease of an address before a change, if the client is the one the caller expects.
func (s *leases) holder(ctx context.Context, address, client string) (known, error) {
	u, err := parseUnit("address", address)
	if err != nil {
		return known{}, err
	}
	if err := allowed(ctx, s.placeOf(u)); err != nil {
		return known{}, err
	}
	k, err := s.find(ctx, u, false)
	if err != nil {
		return k, err
	}
	held := k.lease.Client.String()
	if around := unitOf(&k.lease); around != u {
		return k, errState("PREFIX", u.String(), "lease "+u.String()+": part of "+around.String()+", which is "+
			"delegated to "+held+": give the whole prefix")
	}
	if client != "" && client != held {
		return k, errState("HOLDER", u.String(), "lease "+u.String()+": held by "+held+", not by "+client)
	}
	return k, nil
}

// ReleaseLease releases a lease on an operator's word.
func (s *leases) ReleaseLease(ctx context.Context, req *adminv1.ReleaseLeaseRequest,
) (*adminv1.ReleaseLeaseResponse, error) {
	k, err := s.holder(ctx, req.GetAddress(), req.GetExpectedClient())
	if err != nil {
		return nil, err
	}
	u := unitOf(&k.lease)
	if st := k.lease.StatusAt(k.now); st != lease.Bound && st != lease.Expired {
		return nil, errState("STATE", u.String(), "lease "+u.String()+": is "+st.String()+", not bound")
	}
	if req.GetValidateOnly() {
		return &adminv1.ReleaseLeaseResponse{Lease: s.leaseOf(&k.lease, k.conf, k.now)}, nil
	}
	cmd := storage.ReleaseLease{Addr: u.addr, Bits: u.bits, Author: authorOf(ctx), Client: k.lease.Client}
	if _, err = s.propose(ctx, "lease "+u.String(), cmd); err != nil {
		return nil, err
	}
	l, err := s.get(ctx, u)
	if err != nil {
		return nil, err
	}
	return &adminv1.ReleaseLeaseResponse{Lease: l}, nil
}

// DeleteLease forgets a lease.
func (s *leases) DeleteLease(ctx context.Context, req *adminv1.DeleteLeaseRequest,
) (*adminv1.DeleteLeaseResponse, error) {
	k, err := s.holder(ctx, req.GetAddress(), req.GetExpectedClient())
	if err != nil {
		return nil, err
	}
	u := unitOf(&k.lease)
	if k.now < k.lease.FreeFrom() && !req.GetForce() {
		return nil, errRefusal("lease "+u.String(), storage.Result{Refusal: storage.StillBooked})
	}
	resp := &adminv1.DeleteLeaseResponse{Lease: s.leaseOf(&k.lease, k.conf, k.now)}
	if req.GetValidateOnly() {
		return resp, nil
	}
	cmd := storage.DeleteLease{
		Addr: u.addr, Bits: u.bits, Force: req.GetForce(), Author: authorOf(ctx), Client: k.lease.Client,
	}
	if _, err := s.propose(ctx, "lease "+u.String(), cmd); err != nil {
		return nil, err
	}
	return resp, nil
}

// QuarantineLease takes an address out of service: from its client as if that had declined it, else as if a
// node had found it in use.
func (s *leases) QuarantineLease(ctx context.Context, req *adminv1.QuarantineLeaseRequest,
) (*adminv1.QuarantineLeaseResponse, error) {
	u, err := parseUnit("address", req.GetAddress())
	if err != nil {
		return nil, err
	}
	if err := allowed(ctx, s.placeOf(u)); err != nil {
		return nil, err
	}
	a := u.addr
	var l lease.Lease
	var delegated bool
	var command storage.Command
	var outlook storage.Result
	err = s.read(ctx, false, func(v storage.View) {
		if l, _ = leaseAround(v, u); l.Bits > 0 || u.bits > 0 {
			delegated = true
			return
		}
		if command = (storage.Conflict{Addr: a}); l.Status == lease.Bound {
			command = storage.Decline{Addr: a, Key: l.Client, HType: l.HType, CHAddr: l.CHAddr}
		}
		outlook = v.Outlook(command)
	})
	if err != nil {
		return nil, err
	}
	subject := "lease " + u.String()
	if delegated {
		return nil, errState("PREFIX", u.String(), subject+": delegated prefixes cannot be taken out of service, "+
			"only addresses: add it to exclude in the configuration of its subnet")
	}
	if want := req.GetExpectedClient(); want != "" && want != l.Client.String() {
		return nil, errState("HOLDER", a.String(), subject+": not held by "+want)
	}
	if outlook.Refusal != storage.Granted {
		return nil, errRefusal(subject, outlook)
	}
	if !req.GetValidateOnly() {
		if _, err := s.propose(ctx, subject, command); err != nil {
			return nil, err
		}
		out, err := s.get(ctx, u)
		return &adminv1.QuarantineLeaseResponse{Lease: out}, err
	}
	return &adminv1.QuarantineLeaseResponse{Lease: &adminv1.Lease{Address: a.String()}}, nil
}

// ClearDeclined ends quarantines.
func (s *leases) ClearDeclined(ctx context.Context, req *adminv1.ClearDeclinedRequest,
) (*adminv1.ClearDeclinedResponse, error) {
	var only netip.Addr
	subject := "declined addresses"
	if req.GetAddress() != "" {
		a, err := parseAddr("address", req.GetAddress())
		if err != nil {
			return nil, err
		}
		only, subject = a, "lease "+a.String()
	}
	if err := allowed(ctx, host(only)); err != nil {
		return nil, err
	}
	if err := s.barrier(ctx); err != nil {
		return nil, err
	}
	declined, err := s.declined(ctx, only)
	if err != nil {
		return nil, err
	}
	resp := &adminv1.ClearDeclinedResponse{Addresses: declined}
	if only.IsValid() && len(declined) == 0 {
		return nil, errState("STATE", only.String(), subject+": not declined")
	}
	if req.GetValidateOnly() || len(declined) == 0 {
		return resp, nil
	}
	_, err = s.propose(ctx, subject, storage.ClearDeclined{Addr: only, Author: authorOf(ctx)})
	if err != nil {
		return nil, err
	}
	return resp, nil
}

// declined returns the declined addresses, or only if that is one of them.
func (s *leases) declined(ctx context.Context, only netip.Addr) ([]string, error) {
	var within netip.Prefix
	if only.IsValid() {
		within = netip.PrefixFrom(only, only.BitLen())
	}
	var found []string
	for l := range s.walk(ctx, within, only) {
		if l.Status == lease.Declined {
			found = append(found, l.Addr.String())
		}
	}
	return found, ctx.Err()
}

// leaseOf translates a lease for the API. conf may be nil.
func (b backend) leaseOf(l *lease.Lease, conf *config.Compiled, now lease.Instant) *adminv1.Lease {
	circuit, remote := lease.RelayIDs(l.RelayInfo)
	out := &adminv1.Lease{
		Address:         lease.UnitWords(l.Addr, l.Bits),
		Status:          adminv1.LeaseStatus(l.StatusAt(now)),
		Client:          l.Client.String(),
		HardwareAddress: config.FormatHardware([]byte(l.CHAddr)),
		Hostname:        l.Hostname,
		StartTime:       b.wall(l.Start),
		LastTime:        b.wall(l.Last),
		BookedTime:      b.wall(l.Booked),
		ReusableTime:    b.wall(l.FreeFrom()),
		Permanent:       l.Booked == lease.Never,
		FromBackup:      l.Restored != lease.NotRestored && l.Status == lease.Bound && l.FreeFrom() > now,
		CircuitId:       circuit,
		RemoteId:        remote,
		RelayAgentInfo:  []byte(l.RelayInfo),
		Duid:            hex.EncodeToString([]byte(l.Client.DUID())),
	}
	if iaid, ok := l.Client.IAID(); ok {
		out.Iaid = &iaid
	}
	if l.Told != lease.Infinite {
		out.LeaseTime = secondsOf(l.Told)
	}
	if conf == nil {
		return out
	}
	if sub, ok := conf.SubnetOf(l.Addr); ok {
		out.Subnet = sub.Home().Prefix.String()
		r, ok := sub.ReservationAt(l.Addr)
		out.Reserved = ok && (l.Bits == 0 || r.Prefix.Bits() == int(l.Bits))
		if sub.EarlyReuse && l.GivenBack() {
			out.ReusableTime = b.wall(min(l.Last, l.FreeFrom()))
		}
	}
	return out
}

// secondsOf translates a span; nil for one without end.
func secondsOf(s lease.Seconds) *durationpb.Duration {
	if s == lease.Infinite {
		return nil
	}
	return durationpb.New(time.Duration(s) * time.Second)
}
