package reservations

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// recordsToken begins the page tokens of records. No key of a reservation in the configuration begins with
// it.
const recordsToken = "record "

// pageLenMax is the number of bytes of notes, labels and settings after which a page ends, to fit a message.
const pageLenMax = 16 << 20

// recordsFrom returns the position at which a page of records begins. ok is false for any other page token.
func recordsFrom(token string) (from reservation.Cursor, ok bool) {
	key, err := api.DecodePage(token)
	if err != nil {
		return from, false
	}
	words, ok := strings.CutPrefix(key, recordsToken)
	if !ok {
		return from, false
	}
	addr, number, _ := strings.Cut(words, " ")
	if from.Addr, err = netip.ParseAddr(addr); err == nil {
		from.Number, err = strconv.ParseUint(number, 10, 64)
	}
	return from, err == nil
}

// recordsPage fills the rest of a page with records, sorted by address and starting at from.
func (s *Service) recordsPage(ctx context.Context, page []*adminv1.Reservation,
	req *adminv1.ListReservationsRequest, from reservation.Cursor, revision uint64,
) (*adminv1.ListReservationsResponse, error) {
	only, err := selectionOf(req)
	if err != nil {
		return nil, err
	}
	n, err := api.PageSize(req.GetPageSize())
	if err != nil {
		return nil, err
	}
	resp := &adminv1.ListReservationsResponse{Revision: revision}
	if only.Prefix.IsValid() && from == (reservation.Cursor{}) {
		from.Addr = only.Prefix.Addr()
	}
	book, err := currentRecords(ctx, s.Backend, req.GetStale())
	if err != nil {
		return nil, err
	}
	page = slices.Grow(page, max(n-len(page), 0))
	converter, search := reservationapi.NewConverter(), s.searchFor(ctx, req.GetSearch())
	var conf *config.Compiled
	s.Cluster.Read(func(v storage.View) { conf = v.Config() })
	size := 0
	for r := range only.records(book, from) {
		if only.Global || only.Prefix.IsValid() && !only.Prefix.Contains(r.Spot().Addr) {
			break
		}
		at := r.Spot()
		r.Subnet = crosscheck.Subnet(conf, &r)
		if !search.InRecord(&r) {
			continue
		}
		if len(page) >= n || size > pageLenMax {
			resp.NextPageToken = api.EncodePage(fmt.Sprintf("%s%v %d", recordsToken, at.Addr, at.Number))
			break
		}
		page = append(page, dated(s.Backend, converter.Message(&r), &r))
		size += len(r.Note) + len(page[len(page)-1].GetSettings())
		for _, l := range r.Labels {
			size += len(l.Key) + len(l.Value)
		}
	}
	s.MarkBlocked(page)
	resp.Reservations = page
	return resp, nil
}
