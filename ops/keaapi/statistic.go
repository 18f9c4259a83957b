package keaapi

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	adminv1 "port67/proto/admin/v1"
	"port67/server/dhcp/outcome"
)

// usage holds the utilisation of a subnet.
type usage struct {
	id                        uint32
	total, assigned, declined int64 // addresses; assigned does not include declined
	prefixes, delegated       int64
}

// usageOf returns the utilisation of one subnet.
func usageOf(sub *adminv1.Subnet) usage {
	of := sub.GetUsage()
	u := usage{
		id: sub.GetKeaId(), total: countOf(of.GetSize()), assigned: assignedOf(of),
		declined: countOf(of.GetDeclined()),
	}
	for _, p := range sub.GetPools() {
		if p.GetLength() > 0 {
			u.prefixes += min(countOf(p.GetUsage().GetSize()), math.MaxInt64-u.prefixes)
			u.delegated += assignedOf(p.GetUsage())
		}
	}
	return u
}

// poolFigures adds the statistics of a subnet's pools, under the names that Kea uses since 2.4. As in
// config-get, a pool-id is the pool's index among the pools of its kind.
func poolFigures(figures map[string]int64, sub *adminv1.Subnet) {
	places := map[string]int{}
	for _, p := range sub.GetPools() {
		kind, things := "pool", "addresses"
		if isIPv6(sub.GetPrefix()) {
			things = "nas"
		}
		if p.GetLength() > 0 {
			kind, things = "pd-pool", "pds"
		}
		begin := fmt.Sprintf("subnet[%d].%s[%d].", sub.GetKeaId(), kind, places[kind])
		places[kind]++
		u := p.GetUsage()
		figures[begin+"total-"+things] = countOf(u.GetSize())
		figures[begin+"cumulative-assigned-"+things] = assignedOf(u)
		figures[begin+"assigned-"+things] = countOf(u.GetUsed())
		if kind == "pool" {
			figures[begin+"declined-addresses"] = countOf(u.GetDeclined())
		}
	}
}

// assignedOf counts the addresses that no other client can get, without the declined addresses. Monitors for
// Kea take all other addresses for free, so a released address counts until its booking ends.
func assignedOf(u *adminv1.Usage) int64 {
	return countOf(u.GetUsed() - min(u.GetUsed(), u.GetDeclined()))
}

// countOf caps n at the largest number that Kea reports.
func countOf(n uint64) int64 { return int64(min(n, math.MaxInt64)) }

// stamp formats a time as Kea does.
func stamp(t time.Time) string { return t.Format("2006-01-02 15:04:05.000000") }

// leaseStatistics answers stat-lease4-get and stat-lease6-get. The cluster has no cumulative count of
// assigned addresses, so those columns repeat the current count.
func (s *server) leaseStatistics(ctx context.Context, q *query) (answer, error) {
	which, err := q.selection()
	if err != nil {
		return answer{}, err
	}
	if q.has("subnet-id") { // It may be the ID from before a change of the mask.
		sub, err := s.subnetOf(ctx, q, which.first)
		if err != nil {
			return answer{}, err
		}
		which.first = cmp.Or(sub.GetKeaId(), which.first)
		which.last = which.first
	}
	all, err := s.subnetsOf(ctx, q)
	if err != nil {
		return answer{}, err
	}
	columns := []string{
		"subnet-id", "total-addresses", "cumulative-assigned-addresses", "assigned-addresses", "declined-addresses",
	}
	if q.v6 {
		columns = []string{
			"subnet-id", "total-nas", "cumulative-assigned-nas", "assigned-nas", "declined-nas", "total-pds",
			"cumulative-assigned-pds", "assigned-pds",
		}
	}
	rows := [][]int64{}
	for _, sub := range all {
		u := usageOf(sub)
		if u.id < which.first || u.id > which.last {
			continue
		}
		row := []int64{int64(u.id), u.total, u.assigned, u.assigned, u.declined}
		if q.v6 {
			row = append(row, u.prefixes, u.delegated, u.delegated)
		}
		rows = append(rows, row)
	}
	if len(rows) == 0 {
		return answer{
			Result: empty, Text: q.name + which.words + ": no matching data, " + which.missing, Arguments: object{},
		}, nil
	}
	return answer{
		Text: fmt.Sprintf("%s%s: %d rows found", q.name, which.words, len(rows)),
		Arguments: object{"result-set": object{
			"columns": columns, "rows": rows, "timestamp": stamp(time.Now()),
		}},
	}, nil
}

// selection is the range of subnet IDs, from first to last, for which statistics are requested.
type selection struct {
	first, last uint32
	words       string // describes the selection in Kea's answers
	missing     string // Kea's text if no subnet matches
}

// selection returns what the arguments select.
func (q *query) selection() (s selection, err error) {
	s.last = math.MaxUint32
	s.words, s.missing = "[all subnets]", "there are no subnets"
	switch {
	case q.has("subnet-id"):
		s.first, err = q.number("subnet-id")
		s.last, s.words = s.first, fmt.Sprintf("[subnet-id=%d]", s.first)
		s.missing = fmt.Sprintf("subnet-id: %d does not exist", s.first)
	case q.has("subnet-range"):
		fields, _ := q.arguments["subnet-range"].(object)
		in := arguments(fields)
		if s.first, err = in.number("first-subnet-id"); err == nil {
			s.last, err = in.number("last-subnet-id")
		}
		s.words = fmt.Sprintf("[subnets %d through %d]", s.first, s.last)
		s.missing = fmt.Sprintf("selected ID range: %d through %d includes no known subnets", s.first, s.last)
	}
	return s, err
}

// statistics answers statistic-get-all.
func (s *server) statistics(ctx context.Context, q *query) (answer, error) {
	figures, err := s.figures(ctx, q)
	now, said := stamp(time.Now()), object{}
	for name, n := range figures {
		if only, _ := q.arguments["name"].(string); only == "" || only == name {
			said[name] = [][]any{{n, now}} // Kea also reports earlier samples, which are not kept here.
		}
	}
	return answer{Arguments: said}, err
}

// statistic answers statistic-get. As in Kea, an unknown name yields an empty answer.
func (s *server) statistic(ctx context.Context, q *query) (answer, error) {
	name, err := q.text("name")
	if err != nil {
		return answer{}, err
	}
	figures, err := s.figures(ctx, q)
	said := object{}
	if n, known := figures[name]; known {
		said[name] = [][]any{{n, stamp(time.Now())}}
	}
	return answer{Arguments: said}, err
}

// figures returns the supported Kea statistics by name: this node's message counts since its start, and the
// utilisation of the subnets.
func (s *server) figures(ctx context.Context, q *query) (map[string]int64, error) {
	all, err := s.subnetsOf(ctx, q)
	if err != nil {
		return nil, err
	}
	traffic, err := s.cluster.GetTraffic(ctx, &adminv1.GetTrafficRequest{})
	if err != nil {
		return nil, err
	}
	figures := messages(q.v6, traffic.GetTraffic())
	for _, sub := range all {
		poolFigures(figures, sub)
		u := usageOf(sub)
		of := func(name string, n int64) { figures[fmt.Sprintf("subnet[%d].%s", u.id, name)] = n }
		of("declined-addresses", u.declined)
		figures["declined-addresses"] += u.declined
		if !q.v6 {
			of("total-addresses", u.total)
			of("assigned-addresses", u.assigned+u.declined) // Kea includes declined addresses here.
			of("cumulative-assigned-addresses", u.assigned)
			continue
		}
		of("total-nas", u.total)
		of("assigned-nas", u.assigned+u.declined)
		of("cumulative-assigned-nas", u.assigned)
		of("total-pds", u.prefixes)
		of("assigned-pds", u.delegated)
		of("cumulative-assigned-pds", u.delegated)
	}
	return figures, nil
}

// figureNames returns Kea's statistic names for one IP version. received is keyed by our message types, and
// sent by the results of outcome.ReplyOf. pkt6-reply-sent omits the replies to RELEASE and DECLINE.
func figureNames(v6 bool) (received, sent map[string]string) {
	if v6 {
		return map[string]string{
			"solicit": "pkt6-solicit-received", "request": "pkt6-request-received", "renew": "pkt6-renew-received",
			"rebind": "pkt6-rebind-received", "release": "pkt6-release-received",
			"decline": "pkt6-decline-received", "information_request": "pkt6-infrequest-received",
		}, map[string]string{
			"offer": "pkt6-advertise-sent", "ack": "pkt6-reply-sent", "nak": "pkt6-reply-sent",
		}
	}
	return map[string]string{
		"discover": "pkt4-discover-received", "request": "pkt4-request-received",
		"decline": "pkt4-decline-received", "release": "pkt4-release-received", "inform": "pkt4-inform-received",
	}, map[string]string{
		"offer": "pkt4-offer-sent", "ack": "pkt4-ack-sent", "nak": "pkt4-nak-sent",
	}
}

// messages counts the messages of one IP version under Kea's statistic names.
func messages(v6 bool, traffic []*adminv1.Traffic) map[string]int64 {
	all := "pkt4"
	if v6 {
		all = "pkt6"
	}
	received, sent := figureNames(v6)
	out := map[string]int64{all + "-received": 0, all + "-sent": 0}
	for _, names := range []map[string]string{received, sent} {
		for _, name := range names {
			out[name] = 0
		}
	}
	for _, t := range traffic {
		kind, is6 := strings.CutPrefix(t.GetType(), "dhcpv6_")
		if is6 != v6 {
			continue
		}
		n := int64(t.GetMessages())
		out[all+"-received"] += n
		if name, known := received[kind]; known {
			out[name] += n
		}
		if name, known := sent[outcome.ReplyOf(t.GetOutcome())]; known {
			out[name] += n
			out[all+"-sent"] += n
		}
	}
	return out
}
