package accounts

import (
	"context"
	"encoding/hex"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/reservations"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/history"
)

// recordOf converts a record for the caller.
func recordOf(ctx context.Context, r *access.Record) *adminv1.AuditRecord {
	return &adminv1.AuditRecord{
		Number: r.Number, Time: timestamppb.New(time.Unix(r.Wall, 0)), Clock: int64(r.At), Author: r.Author,
		Role: adminv1.Role(r.Role), Source: r.Source, Method: r.Method, Subject: r.Subject, Outcome: r.Outcome,
		Revision: r.Revision, Previous: hex.EncodeToString(r.Previous[:]), Hash: hex.EncodeToString(r.Hash[:]),
		Diff: diffOf(ctx, r),
	}
}

// pageLenMax is the size of the records, in bytes, after which a page ends early. It leaves room for one more
// record within the 4 MiB that a gRPC client accepts by default.
const pageLenMax = 4<<20 - 128<<10

// ListAudit returns a page of audit records, newest first.
func (s *Service) ListAudit(ctx context.Context, req *adminv1.ListAuditRequest,
) (*adminv1.ListAuditResponse, error) {
	size, err := api.PageSize(req.GetPageSize())
	if err != nil {
		return nil, err
	}
	token, err := api.DecodePage(req.GetPageToken())
	if err != nil {
		return nil, err
	}
	before := ^uint64(0)
	if token != "" {
		if before, err = strconv.ParseUint(token, 10, 64); err != nil {
			return nil, api.ErrField("page_token", "invalid: leave it out to start with the first page")
		}
	}
	var trail access.Trail
	var conf *config.Compiled
	if err := s.Read(ctx, req.GetStale(), func(v storage.View) {
		trail = v.Trail()
		conf = v.Config()
	}); err != nil {
		return nil, err
	}
	resp, describe := &adminv1.ListAuditResponse{}, s.describer(ctx)
	records, search := trail.Records(), api.SearchFor(req.GetSearch())
	api.AddSenders(ctx, s.Backend, &search)
	subnets := subnetsNamed(conf, &search)
	pageLen := 0
	ended := map[access.Origin]int{} // The record of an action's end takes the place of its first record.
	for i := len(records) - 1; i >= 0; i-- {
		r := &records[i]
		if r.Outcome != "begun" {
			ended[r.Origin]++
		} else if ended[r.Origin] > 0 {
			ended[r.Origin]--
			continue
		}
		if r.Number >= before || !wanted(req, &search, subnets, r, describe) {
			continue
		}
		if len(resp.Records) == size || pageLen > pageLenMax {
			last := resp.Records[len(resp.Records)-1]
			resp.NextPageToken = api.EncodePage(strconv.FormatUint(last.GetNumber(), 10))
			break
		}
		record := describe(r)
		pageLen += proto.Size(record)
		resp.Records = append(resp.Records, record)
	}
	return resp, nil
}

// journalSlack is the tolerated difference between the clocks of nodes, in seconds. A node that learned of a
// change late may have estimated its time from cluster time, so the search covers both times.
const journalSlack = 600

// GetAuditRecord returns one record with all changed reservations, because its subject names only a few.
func (s *Service) GetAuditRecord(ctx context.Context, req *adminv1.GetAuditRecordRequest,
) (*adminv1.GetAuditRecordResponse, error) {
	var trail access.Trail
	if err := s.Read(ctx, req.GetStale(), func(v storage.View) { trail = v.Trail() }); err != nil {
		return nil, err
	}
	records := trail.Records()
	i := slices.IndexFunc(records, func(r access.Record) bool { return r.Number == req.GetNumber() })
	if i < 0 {
		return nil, api.ErrNotFound("audit record", strconv.FormatUint(req.GetNumber(), 10),
			"not found: dhcpctl audit list shows the available records")
	}
	r := &records[i]
	resp := &adminv1.GetAuditRecordResponse{Record: s.describer(ctx)(r)}
	if r.Outcome != storage.Granted.String() || !strings.HasPrefix(r.Method, "ReservationService/") {
		return resp, nil
	}
	reckoned := s.Date(r.At).Unix()
	q := history.Query{
		Reservations: true, Limit: storage.ReservationChangesMax,
		Since: min(r.Wall, reckoned) - journalSlack, Until: max(r.Wall, reckoned) + journalSlack,
	}
	for more := true; more; {
		page, err := s.Journal.History(ctx, q)
		if err != nil {
			return nil, err
		}
		for j := range page.Events { // Newest first.
			e := &page.Events[j]
			if q.Before = e.Position; e.Clock == r.At && e.Author == r.Author {
				resp.Reservations = append(resp.Reservations, reservations.EventOf(e))
			}
		}
		more = page.More
	}
	slices.Reverse(resp.GetReservations())
	return resp, nil
}

// subnetsNamed returns the subnets whose names contain the search text. conf may be nil.
func subnetsNamed(conf *config.Compiled, search *api.Search) (named []netip.Prefix) {
	if conf == nil || search.IsEmpty() {
		return nil
	}
	for _, sub := range conf.Subnets() {
		if search.Text.In(sub.Name) {
			named = append(named, sub.Prefix)
		}
	}
	return named
}

// namesAddressIn reports whether one of the words is an address or a prefix in one of the subnets.
func namesAddressIn(subnets []netip.Prefix, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		a := api.StartOf(word)
		if !a.IsValid() {
			a = api.StartOf(strings.TrimSuffix(word, ":"))
		}
		return a.IsValid() && slices.ContainsFunc(subnets, func(p netip.Prefix) bool { return p.Contains(a) })
	})
}

// wanted reports whether a record matches the request. subnets are those that the search names.
func wanted(req *adminv1.ListAuditRequest, search *api.Search, subnets []netip.Prefix, r *access.Record,
	describe func(*access.Record) *adminv1.AuditRecord,
) bool {
	switch {
	case req.GetAuthor() != "" && !isBy(r.Author, req.GetAuthor()),
		req.GetSince() != nil && r.Wall < req.GetSince().GetSeconds(),
		req.GetUntil() != nil && r.Wall > req.GetUntil().GetSeconds():
		return false
	}
	if search.In(r.Author, r.Source, r.Method, r.Subject, r.Outcome) {
		return true
	}
	described := describe(r)
	description := described.GetDescription()
	separates := func(c rune) bool { return strings.ContainsRune(" ,;()", c) }
	words := strings.FieldsFunc(r.Subject+" "+description, separates)
	return search.In(description) || search.In(textsOf(described.GetDiff())...) ||
		search.HasSenders() && search.In(words...) || len(subnets) > 0 && namesAddressIn(subnets, words)
}

// ExportAudit streams the stored audit records, oldest first.
func (s *Service) ExportAudit(req *adminv1.ExportAuditRequest,
	stream grpc.ServerStreamingServer[adminv1.ExportAuditResponse],
) error {
	var trail access.Trail
	err := s.Read(stream.Context(), false, func(v storage.View) { trail = v.Trail() })
	if err != nil {
		return api.StatusOf(err)
	}
	records := trail.Records()
	if len(records) > 0 && req.GetAfter()+1 < records[0].Number && req.GetAfter() > 0 {
		return api.StatusOf(api.ErrState("STATE", "audit", "record "+strconv.FormatUint(req.GetAfter()+1, 10)+
			": no longer kept; the oldest is "+strconv.FormatUint(records[0].Number, 10)))
	}
	for i := range records {
		if records[i].Number <= req.GetAfter() {
			continue
		}
		record := recordOf(stream.Context(), &records[i])
		if err := stream.Send(&adminv1.ExportAuditResponse{Record: record}); err != nil {
			return err
		}
	}
	return nil
}

// managesAccounts reports whether the caller may list and change accounts and tokens.
func managesAccounts(ctx context.Context) bool {
	c := api.CallerOf(ctx)
	return c.Role == access.Administrator && len(c.Subnets) == 0
}

// readable returns the values of r that the caller may read.
func readable(ctx context.Context, r *access.Record) access.Diff {
	if r.Diff.Restricted && !managesAccounts(ctx) {
		return access.Diff{}
	}
	return r.Diff.Decode()
}

// diffOf converts the values of r for the caller. It returns nil for a record from before the first values.
func diffOf(ctx context.Context, r *access.Record) *adminv1.AuditDiff {
	if !r.Diff.Chained() {
		return nil
	}
	d, digest := readable(ctx, r), r.Diff.Digest()
	out := &adminv1.AuditDiff{
		Omitted:    uint32(d.Omitted),
		Restricted: r.Diff.Restricted,
		Withheld:   r.Diff.Restricted && !managesAccounts(ctx),
		Salt:       d.Salt,
		Digest:     hex.EncodeToString(digest[:]),
		Previous:   hex.EncodeToString(r.Diff.Previous[:]),
		Hash:       hex.EncodeToString(r.Diff.Hash[:]),
	}
	for _, o := range d.Objects {
		object := &adminv1.AuditObject{Name: o.Name, Kind: o.Kind}
		for _, f := range o.Fields {
			field := &adminv1.FieldChange{Field: f.Name, Before: f.Before, After: f.After}
			object.Fields = append(object.Fields, field)
		}
		out.Objects = append(out.Objects, object)
	}
	return out
}

// textsOf returns the names and values in d, for a search.
func textsOf(d *adminv1.AuditDiff) (texts []string) {
	for _, o := range d.GetObjects() {
		texts = append(texts, o.GetName())
		for _, f := range o.GetFields() {
			texts = append(texts, f.GetField(), f.GetBefore(), f.GetAfter())
		}
	}
	return texts
}
