package leases

import (
	"cmp"
	"context"
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/internal/api"
	"port67/server/admin/internal/lastmessage"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// reservationNames finds the names of reserved leases.
type reservationNames struct {
	conf *config.Compiled // may be nil
	book *reservation.Book
}

// reservationNames returns a snapshot of the reservations' names, which is safe to read while further log
// entries are applied.
func (s *Service) reservationNames() (n reservationNames) {
	s.Cluster.Read(func(v storage.View) { n = reservationNames{v.Config(), v.Reservations().Copy()} })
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

// of returns the name of the reservation at a lease's address. It returns "" if the reservation names other
// devices, because a client keeps its address for a while after the address is reserved for another client.
func (n reservationNames) of(l *lease.Lease) string {
	sub := n.subnet(l)
	if sub == nil {
		return ""
	}
	r, ok := sub.ReservationAt(l.Addr)
	if !ok {
		return ""
	}
	has := func(list [][]byte, octets string) bool {
		return slices.ContainsFunc(list, func(b []byte) bool { return string(b) == octets })
	}
	if len(r.Hardware)+len(r.ClientID)+len(r.DUID) > 0 && !has(r.Hardware, l.CHAddr) &&
		!has(r.DUID, l.Client.DUID()) && !has(r.ClientID, string(l.Client.Identifier())) {
		return ""
	}
	record, _ := n.book.Get(r.Record)
	return cmp.Or(record.Name, r.Hostname)
}

// leaseOrders lists the values of order_by, for error messages.
const leaseOrders = "address, status, name, hardware_address, subnet, circuit_id, last_time, end_time or " +
	"booked_time"

// sortKey returns the function that computes a lease's key for a value of order_by, or nil for an unknown
// value. Keys are compared as bytes. Times are cluster times, because their wall times vary between calls.
func sortKey(field string, names reservationNames, now lease.Instant) func(*lease.Lease) string {
	switch field {
	case "address", "end_time": // See rankByEnd.
		return func(*lease.Lease) string { return "" }
	case "status":
		return func(l *lease.Lease) string { return l.StatusAt(now).String() }
	case "name":
		return func(l *lease.Lease) string { return naturalKey(cmp.Or(names.of(l), l.Hostname)) }
	case "hardware_address":
		return func(l *lease.Lease) string { return l.CHAddr }
	case "subnet":
		return func(l *lease.Lease) string {
			if sub := names.subnet(l); sub != nil {
				a := sub.Home().Prefix.Addr().AsSlice()
				return string(append([]byte{byte(len(a))}, a...))
			}
			return ""
		}
	case "circuit_id":
		return func(l *lease.Lease) string {
			circuit, _ := lease.RelayIDs(l.RelayInfo)
			return naturalKey(circuit)
		}
	case "last_time":
		return func(l *lease.Lease) string { return instantKey(l.Last) }
	case "booked_time":
		return func(l *lease.Lease) string { return instantKey(l.Booked) }
	}
	return nil
}

// instantKey returns the sort key of an instant, or "" if the instant is unset.
func instantKey(i lease.Instant) string {
	if i == 0 {
		return ""
	}
	return string(binary.BigEndian.AppendUint64(nil, uint64(i)^1<<63))
}

// naturalKey returns a sort key that ignores case and compares numbers by value, so that pc-9 comes before
// PC-10. Each number is preceded by its length.
func naturalKey(words string) string {
	words = strings.ToLower(words)
	key := make([]byte, 0, len(words)+8)
	for i := 0; i < len(words); {
		end := i
		for end < len(words) && words[end] >= '0' && words[end] <= '9' {
			end++
		}
		if end == i {
			key, i = append(key, words[i]), i+1
			continue
		}
		digits := strings.TrimLeft(words[i:end], "0")
		key, i = append(append(key, '0', byte(min(len(digits), 255))), digits...), end
	}
	return string(key)
}

// sortedLease is a lease with its sort key.
type sortedLease struct {
	key   string
	lease lease.Lease
}

// leaseRanking keeps the first leases of an order that follow a given position. It holds at most two pages,
// regardless of the number of leases.
type leaseRanking struct {
	descending bool
	size       int
	after      *sortedLease // the last lease of the previous page; nil for the first page
	first      []sortedLease
	more       bool // whether a lease after the first size leases was seen
}

// compare orders leases by key and then by address. Empty keys come last in both directions.
func (r *leaseRanking) compare(a, b *sortedLease) int {
	if (a.key == "") != (b.key == "") {
		return cmp.Compare(len(b.key), len(a.key))
	}
	c := cmp.Or(strings.Compare(a.key, b.key), a.lease.Addr.Compare(b.lease.Addr))
	if r.descending {
		return -c
	}
	return c
}

func (r *leaseRanking) add(l *sortedLease) {
	if r.after != nil && r.compare(l, r.after) <= 0 || r.more && r.compare(l, &r.first[r.size-1]) > 0 {
		return
	}
	if r.first = append(r.first, *l); len(r.first) >= 2*r.size {
		r.trim()
	}
}

// trim sorts the leases and discards all but one page.
func (r *leaseRanking) trim() {
	slices.SortFunc(r.first, func(a, b sortedLease) int { return r.compare(&a, &b) })
	if len(r.first) > r.size {
		r.first, r.more = r.first[:r.size], true
	}
}

// rankingFor returns an empty ranking for the page that a request asks for. A page token holds order_by and
// the address and key of the previous page's last lease.
func rankingFor(req *adminv1.ListLeasesRequest, size int) (field string, r *leaseRanking, err error) {
	r = &leaseRanking{size: size}
	field, r.descending = strings.CutSuffix(req.GetOrderBy(), " desc")
	token, err := api.DecodePage(req.GetPageToken())
	if err != nil || token == "" {
		return field, r, err
	}
	rest, same := strings.CutPrefix(token, req.GetOrderBy()+",")
	words, key, _ := strings.Cut(rest, ",")
	addr, err := netip.ParseAddr(words)
	if !same || err != nil {
		return field, r, api.ErrField("page_token", "invalid for this order: leave it out to get the first page")
	}
	r.after = &sortedLease{key, lease.Lease{Addr: addr}}
	return field, r, nil
}

// sortedPage returns a page of leases in the order of order_by, and the totals of all pages.
func (s *Service) sortedPage(ctx context.Context, req *adminv1.ListLeasesRequest, size int,
) (*adminv1.ListLeasesResponse, error) {
	field, ranking, err := rankingFor(req, size)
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
	lastmessage.AddSenders(ctx, s.Backend, &filter.Search)
	names, now := s.reservationNames(), s.Clock()
	key := sortKey(field, names, now)
	if key == nil {
		return nil, api.ErrField("order_by", "%q is not an order: use %s, optionally followed by desc",
			req.GetOrderBy(), leaseOrders)
	}
	totals, brief := &adminv1.LeaseTotals{}, &adminv1.Lease{}
	var next sortedLease
	var batch []sortedLease
	for next.lease = range s.Seek(ctx, &filter, netip.Addr{}) {
		l := &next.lease
		if brief.Status = adminv1.LeaseStatus(l.StatusAt(now)); !filter.Search.IsEmpty() {
			searchedFields(brief, l, names)
		}
		if !filter.Match(l, brief) {
			continue
		}
		countLease(totals, brief.GetStatus())
		if next.key = key(l); field != "end_time" {
			ranking.add(&next)
		} else if batch = append(batch, next); len(batch) == api.PageSizeMax {
			s.rankByEnd(ctx, names, ranking, batch)
			batch = batch[:0]
		}
	}
	s.rankByEnd(ctx, names, ranking, batch)
	ranking.trim()
	resp, err := s.converted(ctx, names, ranking.first)
	if err != nil {
		return nil, err
	}
	if resp.Totals = totals; ranking.more {
		last := &ranking.first[size-1]
		resp.NextPageToken = api.EncodePage(req.GetOrderBy() + "," + last.lease.Addr.String() + "," + last.key)
	}
	return resp, nil
}

// converted returns the given leases as one page. It fails only if ctx has ended.
func (s *Service) converted(ctx context.Context, names reservationNames, list []sortedLease,
) (*adminv1.ListLeasesResponse, error) {
	return s.page(ctx, &api.LeaseFilter{}, names, func(yield func(lease.Lease) bool) {
		for i := range list {
			if !yield(list[i].lease) {
				return
			}
		}
	}, len(list))
}

// rankByEnd adds leases to a ranking by the end_time that a page shows. The state alone does not have that
// time, because most renewals are not in the log.
func (s *Service) rankByEnd(ctx context.Context, names reservationNames, r *leaseRanking,
	batch []sortedLease,
) {
	page, _ := s.converted(ctx, names, batch) // The caller notices that ctx has ended.
	for i, l := range page.GetLeases() {
		batch[i].key = instantKey(lease.Instant(l.GetEndTime().GetSeconds()))
		r.add(&batch[i])
	}
}

// searchedFields sets the fields of out that a search reads. It is faster than leaseOf, which converts times.
func searchedFields(out *adminv1.Lease, l *lease.Lease, names reservationNames) {
	out.Address, out.Client = lease.UnitWords(l.Addr, l.Bits), l.Client.String()
	out.HardwareAddress, out.Hostname = config.FormatHardware([]byte(l.CHAddr)), l.Hostname
	out.CircuitId, out.RemoteId = lease.RelayIDs(l.RelayInfo)
	out.ReservationName = names.of(l)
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
