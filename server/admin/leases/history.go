package leases

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/lease"
)

// holdingsMax is the maximum number of addresses returned by a query for one client at one time.
const holdingsMax = 5000

// ListLeaseHistory answers from this node's journal.
func (s *Service) ListLeaseHistory(ctx context.Context, req *adminv1.ListLeaseHistoryRequest,
) (*adminv1.ListLeaseHistoryResponse, error) {
	if _, whole := api.ParseWholeClient(req.GetClient()); !whole && req.GetAddress() == "" {
		key, err := s.Identify(ctx, "client", req.GetClient(), cmp.Or(req.GetAt(), req.GetSince()))
		if err != nil {
			return nil, err
		}
		req.Client = cmp.Or(key, req.GetClient())
	}
	q, err := historyQuery(req)
	if err != nil {
		return nil, err
	}
	page, err := s.Journal.History(ctx, q)
	if err != nil {
		return nil, err
	}
	s.Cluster.Read(func(v storage.View) {
		// The first entries of a restored cluster have the time of its backup.
		if began, tookOver := v.LastRecovery(); !tookOver && page.Begin != 0 {
			page.Begin = max(page.Begin, began)
		}
	})
	resp := &adminv1.ListLeaseHistoryResponse{
		BeginTime: api.TimeOf(page.Begin), NodeId: string(s.Cluster.Self()), NodeName: s.Served().SelfName(),
	}
	for _, g := range page.Gaps {
		resp.Gaps = append(resp.Gaps, &adminv1.HistoryGap{
			BeginTime: api.TimeOf(g.Begin), EndTime: api.TimeOf(g.End), Reason: adminv1.HistoryGapReason(g.Reason),
			LostEntries: g.LostWritings,
		})
	}
	if req.GetAt() != nil {
		for i := range page.Events {
			resp.Holdings = append(resp.Holdings, s.holdingOf(&page.Events[i], q.Until, page.Gaps))
		}
		if len(page.Events) == 0 && page.Begin != 0 && q.Until >= page.Begin {
			resp.Holdings = s.olderHolding(q.Addr, q.Until)
		}
		resp.MoreHoldings = page.More
		return resp, nil
	}
	for i := range page.Events {
		resp.Events = append(resp.Events, EventOf(&page.Events[i]))
	}
	if page.More {
		last := page.Events[len(page.Events)-1].Position
		resp.NextPageToken = api.EncodePage(fmt.Sprintf("%d.%d", last.Index, last.Ordinal))
	}
	return resp, nil
}

// olderHolding returns the holder of a at a time, if its lease is older than the journal, as after a restore.
func (s *Service) olderHolding(a netip.Addr, at int64) []*adminv1.LeaseHolding {
	var l lease.Lease
	s.Cluster.Read(func(v storage.View) { l, _ = v.Lease(a) })
	if l.Status != lease.Bound {
		return nil
	}
	start, until := s.Wall(l.Start), s.Wall(l.Booked)
	if start.GetSeconds() > at || l.Booked != lease.Never && until.GetSeconds() <= at {
		return nil
	}
	event := EventOf(&history.Entry{
		Clock: l.Start, Wall: start.GetSeconds(), Reckoned: true,
		Event: history.Event{
			What: history.Bound, Addr: l.Addr, Bits: l.Bits, Client: l.Client, CHAddr: l.CHAddr,
			Hostname: l.Hostname, RelayInfo: l.RelayInfo, VendorClass: l.VendorClass,
			Start: l.Start, Booked: l.Booked,
		},
	})
	event.BookedTime = until // An outage may have prolonged the booking.
	return []*adminv1.LeaseHolding{{Event: event, Held: true, UntilTime: until}}
}

// historyQuery converts a request to a journal query.
func historyQuery(req *adminv1.ListLeaseHistoryRequest) (history.Query, error) {
	var q history.Query
	var err error
	switch {
	case (req.GetAddress() == "") == (req.GetClient() == ""):
		return q, api.ErrField("address", "give either an address or a client")
	case req.GetAddress() != "":
		var u api.Unit
		u, err = api.ParseUnit("address", req.GetAddress())
		q.Addr = u.Addr
	default:
		var c api.ClientSelector
		c, err = api.ParseClient("client", req.GetClient())
		q.Client, q.CHAddr = c.Key, c.Hardware
	}
	if err != nil {
		return q, err
	}
	if req.GetAt() != nil {
		if req.GetSince() != nil || req.GetUntil() != nil || req.GetPageToken() != "" {
			return q, api.ErrField("at", "cannot be combined with since, until or page_token")
		}
		q.Until, q.Last, q.Limit = req.GetAt().GetSeconds(), true, holdingsMax
		return q, nil
	}
	if req.GetSince() != nil {
		q.Since = req.GetSince().GetSeconds()
	}
	if req.GetUntil() != nil {
		q.Until = req.GetUntil().GetSeconds()
	}
	if q.Limit, err = api.PageSize(req.GetPageSize()); err != nil {
		return q, err
	}
	token, err := api.DecodePage(req.GetPageToken())
	if err != nil || token == "" {
		return q, err
	}
	if n, err := fmt.Sscanf(token, "%d.%d", &q.Before.Index, &q.Before.Ordinal); n != 2 || err != nil {
		return q, api.ErrField("page_token", "invalid: leave it out to start with the first page")
	}
	return q, nil
}

// wallOf converts an instant of cluster time to wall time, relative to an event. Cluster time may have stood
// still between the two, but wall time cannot have.
func wallOf(e *history.Entry, i lease.Instant) int64 {
	if i == 0 || i == lease.Never {
		return 0
	}
	return e.Wall + int64(i-e.Clock)
}

// EventOf converts an event for the API.
func EventOf(e *history.Entry) *adminv1.LeaseEvent {
	circuit, remote := lease.RelayIDs(e.RelayInfo)
	out := &adminv1.LeaseEvent{
		Time: api.TimeOf(e.Wall), TimeReckoned: e.Reckoned, Kind: adminv1.LeaseEventKind(e.What),
		Address: lease.FormatUnit(e.Addr, e.Bits), Client: e.Client.Field(), Hostname: e.Hostname,
		HardwareAddress: config.FormatHardware([]byte(e.CHAddr)),
		StartTime:       api.TimeOf(wallOf(e, e.Start)), BookedTime: api.TimeOf(wallOf(e, e.Booked)),
		Permanent: e.Booked == lease.Never, CircuitId: circuit, RemoteId: remote,
		RelayAgentInfo: []byte(e.RelayInfo), Author: e.Author, LogIndex: e.Index,
		VendorClass: lease.OctetsText(e.VendorClass),
	}
	if e.AckedTime != 0 {
		out.LeaseTime = api.SecondsOf(e.AckedTime)
	}
	return out
}

// holdingOf derives the holder of an address at a given time from the last event before that time.
func (s *Service) holdingOf(e *history.Entry, at int64, gaps []history.Gap) *adminv1.LeaseHolding {
	out := &adminv1.LeaseHolding{Event: EventOf(e)}
	switch e.What {
	case history.Bound, history.Renewed, history.Imported:
		out.UntilTime = out.Event.GetBookedTime()
		dates, _ := s.Calendar()
		if paused := dates.Paused(e.Clock, e.Booked); paused > 0 { // An outage has prolonged the booking.
			out.UntilTime = api.TimeOf(wallOf(e, e.Booked) + paused)
		}
		out.Held = out.Event.GetPermanent() || at < out.UntilTime.GetSeconds()
	case history.Released, history.Declined, history.Deleted:
		out.UntilTime = out.Event.GetTime()
	case history.Offered, history.Cleared: // No client holds the address.
	}
	for _, g := range gaps {
		if g.Begin < at && (g.End == 0 || g.End > e.Wall) {
			out.Uncertain = true
		}
	}
	return out
}
