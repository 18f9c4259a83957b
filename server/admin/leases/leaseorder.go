package leases

import (
	"cmp"
	"context"
	"iter"
	"net/netip"
	"slices"
	"sync"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// reservationNames finds the names of reserved leases.
type reservationNames struct {
	conf    *config.Compiled  // may be nil
	records *reservation.Book // may be nil
}

// namesIn returns the names of the current reservations. They are safe to read without the lock of the state.
func namesIn(b api.Backend) (n reservationNames) {
	b.Cluster.Read(func(v storage.View) { n = reservationNames{v.Config(), v.Reservations().Copy()} })
	return n
}

// subnet returns the subnet of a lease, or nil.
func (n reservationNames) subnet(l *lease.Lease) *config.CompiledSubnet {
	if n.conf != nil {
		if sub, ok := n.conf.SubnetOf(l.Addr); ok {
			return sub
		}
	}
	return nil
}

// of returns the name of the reservation of a lease's client, or "" if it has none.
func (n reservationNames) of(l *lease.Lease) string {
	sub := n.subnet(l)
	if sub == nil || l.Client == "" {
		return ""
	}
	holder := n.conf.Holder(l)
	if r, ok := sub.Link.ReservationFor(&holder); ok {
		return cmp.Or(r.Name, r.Hostname)
	} else if n.records == nil || l.Addr.Is4() {
		return ""
	}
	return n.records.NameOfCard(l.CHAddr) // Most machines are reserved only for IPv4.
}

// lookUpsMax is the number of leases after which a search reads all reservations once, because that is then
// quicker than looking up the reservation of each lease.
const lookUpsMax = 2000

// mayMatch returns a function that is true for each lease whose name matches a search. After lookUpsMax
// calls, it is true for few other leases.
func (n reservationNames) mayMatch(search *api.Search) func(*lease.Lease) bool {
	if search.IsEmpty() || n.conf == nil {
		return func(*lease.Lease) bool { return false }
	}
	calls := 0
	narrowed := sync.OnceValue(func() func(*lease.Lease) bool { return n.onLinksWith(search) })
	return func(l *lease.Lease) bool {
		calls++
		return calls <= lookUpsMax || narrowed()(l)
	}
}

// onLinksWith returns a function that is true for the leases on the links whose reservations match a search.
func (n reservationNames) onLinksWith(search *api.Search) func(*lease.Lease) bool {
	matches := func(r config.Reservation) bool { return search.In(r.Hostname) }
	everywhere := slices.ContainsFunc(n.conf.Config.Reservations, matches)
	links := map[*config.Link]bool{}
	for _, sub := range n.conf.Subnets() {
		links[sub.Link] = links[sub.Link] || slices.ContainsFunc(sub.Reservations, matches)
	}
	namesCard := false // A record also names the IPv6 leases of its card on other links.
	for r := range n.records.Now() {
		if search.In(r.Name, r.Hostname) {
			namesCard = true
			for _, sub := range n.conf.SubnetsFor(&r) {
				links[sub.Link] = true
			}
		}
	}
	return func(l *lease.Lease) bool {
		sub := n.subnet(l)
		return sub != nil && (everywhere || links[sub.Link] || namesCard && l.Addr.Is6())
	}
}

// ReservationName returns the name of the reservation of a lease's client. conf may be nil.
func ReservationName(conf *config.Compiled, l *lease.Lease) string {
	return reservationNames{conf: conf}.of(l)
}

// CurrentName returns the name of the current reservation of a lease's client, as lists show it.
func CurrentName(b api.Backend, l *lease.Lease) (name string) {
	b.Cluster.Read(func(v storage.View) { name = reservationNames{v.Config(), v.Reservations()}.of(l) })
	return name
}

// leaseOrders lists the values of order_by, for error messages.
const leaseOrders = "address, status, name, hardware_address, subnet, circuit_id, last_time, end_time or " +
	"booked_time"

// sortKey returns the function that appends a lease's key for a value of order_by, or nil for an unknown
// value. Times are cluster times, because their wall times vary between calls.
func sortKey(field string, names reservationNames, now lease.Instant) func([]byte, *lease.Lease) []byte {
	return map[string]func([]byte, *lease.Lease) []byte{
		"address":  func(key []byte, _ *lease.Lease) []byte { return key },
		"end_time": func(key []byte, _ *lease.Lease) []byte { return key }, // See rankByEnd.
		"status":   func(key []byte, l *lease.Lease) []byte { return append(key, l.StatusAt(now).String()...) },
		"name": func(key []byte, l *lease.Lease) []byte {
			return api.NaturalKey(key, cmp.Or(names.of(l), l.Hostname))
		},
		"hardware_address": func(key []byte, l *lease.Lease) []byte { return append(key, l.CHAddr...) },
		"subnet": func(key []byte, l *lease.Lease) []byte {
			if sub := names.subnet(l); sub != nil {
				return api.AddressKey(key, sub.Home().Prefix.Addr())
			}
			return key
		},
		"circuit_id": func(key []byte, l *lease.Lease) []byte {
			circuit, _ := lease.RelayIDs(l.RelayInfo)
			return api.NaturalKey(key, circuit)
		},
		"last_time":   func(key []byte, l *lease.Lease) []byte { return api.TimeKey(key, l.Last) },
		"booked_time": func(key []byte, l *lease.Lease) []byte { return api.TimeKey(key, l.Booked) },
	}[field]
}

// sortedPage returns a page of leases in the order of order_by, and the totals of all pages.
func (s *Service) sortedPage(ctx context.Context, req *adminv1.ListLeasesRequest, size int,
) (*adminv1.ListLeasesResponse, error) {
	ranking, err := api.RankingFor[lease.Lease](req.GetOrderBy(), req.GetPageToken(), size)
	if err != nil {
		return nil, err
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
	names, now := namesIn(s.Backend), s.Clock()
	keyOf := sortKey(ranking.Field, names, now)
	if keyOf == nil {
		return nil, api.ErrField("order_by", "%q is not an order: use %s, optionally followed by desc",
			req.GetOrderBy(), leaseOrders)
	}
	totals := &adminv1.LeaseTotals{}
	var next lease.Lease
	var batch []lease.Lease
	var key, tie []byte
	for next = range s.matching(ctx, &filter, names, netip.Addr{}) {
		l := &next
		countLease(totals, adminv1.LeaseStatus(l.StatusAt(now)))
		if ranking.Field != "end_time" {
			key, tie = keyOf(key[:0], l), api.AddressKey(tie[:0], l.Addr)
			ranking.Add(key, tie, next)
		} else if batch = append(batch, next); len(batch) == api.PageSizeMax {
			s.rankByEnd(ctx, now, ranking, batch)
			batch = batch[:0]
		}
	}
	s.rankByEnd(ctx, now, ranking, batch)
	page, token := ranking.Page()
	resp, err := s.page(ctx, names, slices.Values(page), len(page))
	if err != nil {
		return nil, err
	}
	resp.Totals, resp.NextPageToken = totals, token
	return resp, nil
}

// rankByEnd adds leases to a ranking by the end_time that a page shows. The state alone does not have that
// time, because most renewals are not in the log.
func (s *Service) rankByEnd(ctx context.Context, now lease.Instant, r *api.Ranking[lease.Lease],
	batch []lease.Lease,
) {
	page := make([]*adminv1.Lease, len(batch))
	for i := range batch {
		page[i] = s.LeaseOf(&batch[i], nil, now)
	}
	prolong(page, lastMessagesOf(ctx, s.Backend, page))
	for i, l := range page {
		r.Add(api.TimeKey(nil, l.GetEndTime().GetSeconds()), api.AddressKey(nil, batch[i].Addr), batch[i])
	}
}

// matching yields the leases that match a filter, beginning at an address.
func (s *Service) matching(ctx context.Context, filter *api.LeaseFilter, names reservationNames,
	from netip.Addr,
) iter.Seq[lease.Lease] {
	return func(yield func(lease.Lease) bool) {
		now, brief := s.Clock(), &adminv1.Lease{}
		nameMatters := names.mayMatch(&filter.Search)
		var l lease.Lease // A variable of the loop would be allocated for each lease.
		for l = range s.Seek(ctx, filter, from) {
			brief.Status = adminv1.LeaseStatus(l.StatusAt(now))
			if !filter.Search.IsEmpty() {
				searchedFields(brief, &l)
			}
			if nameMatters(&l) {
				brief.ReservationName = names.of(&l)
			}
			if filter.Match(&l, brief) && !yield(l) {
				return
			}
		}
	}
}

// searchedFields sets the fields of out that a search reads, without the name of the reservation. It is
// faster than LeaseOf, which converts times.
func searchedFields(out *adminv1.Lease, l *lease.Lease) {
	out.Address, out.Client = lease.FormatUnit(l.Addr, l.Bits), l.Client.Field()
	out.HardwareAddress, out.Hostname = config.FormatHardware([]byte(l.CHAddr)), l.Hostname
	out.CircuitId, out.RemoteId = lease.RelayIDs(l.RelayInfo)
	out.VendorClass = lease.OctetsText(l.VendorClass)
	out.ReservationName = ""
}

// countLease adds a lease to the totals.
func countLease(t *adminv1.LeaseTotals, status adminv1.LeaseStatus) {
	t.All++
	switch status {
	case adminv1.LeaseStatus_LEASE_STATUS_OFFERED:
		t.Offered++
	case adminv1.LeaseStatus_LEASE_STATUS_BOUND:
		t.Bound++
	case adminv1.LeaseStatus_LEASE_STATUS_RELEASED:
		t.Released++
	case adminv1.LeaseStatus_LEASE_STATUS_EXPIRED:
		t.Expired++
	case adminv1.LeaseStatus_LEASE_STATUS_DECLINED:
		t.Declined++
	}
}
