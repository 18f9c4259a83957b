package leasequery

import (
	"encoding/binary"
	"net/netip"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// Status is the status code of a query in option 151 (RFC 6926 §6.2.2, RFC 7724 §5.2.2).
type Status uint8

// The status codes. Success is never sent.
const (
	Success         Status = 0
	QueryTerminated Status = 2
	MalformedQuery  Status = 3
	NotAllowed      Status = 4

	DataMissing          Status = 5 // this code and the following: RFC 7724 §5.2.2
	ConnectionActive     Status = 6
	CatchUpComplete      Status = 7
	TLSConnectionRefused Status = 8
)

const (
	// pageLeases is the maximum number of leases that one call of Next examines. A page takes a fraction of a
	// millisecond, during which the state cannot change.
	pageLeases = 256
	// bulkSize is the maximum size of a message on a connection.
	bulkSize = 4096
)

// defaultBulkOptions lists the options for a requester that sends no parameter request list.
var defaultBulkOptions = []byte{
	opt4.LeaseTime, opt4.T1, opt4.T2, opt4.LastTransaction, opt4.StateStart, opt4.State, opt4.RelayInfo,
}

// Bulk is one DHCPBULKLEASEQUERY with its cursor in the leases. It belongs to one goroutine.
type Bulk struct {
	xid       uint32
	requester netip.Addr
	sid       netip.Addr
	selector  selector
	list      []byte
	from      netip.Addr
	began     bool              // the first message has been built
	last      dhcp4.MessageType // type of the final message
	status    Status
	why       string

	// The time window in Unix seconds. Only changes within it are reported.
	start, end       uint32
	hasStart, hasEnd bool
}

// NewBulk starts the query q, which requester sent to this node's address local. Next reports any error in q.
func NewBulk(q *dhcp4.Query, requester, local netip.Addr) *Bulk {
	b := &Bulk{
		xid: q.XID, requester: requester, sid: local, list: defaultBulkOptions, last: dhcp4.LeaseQueryDone,
	}
	if list, _ := q.Options.Get(opt4.ParameterList); len(list) > 0 {
		b.list = list
	}
	found := append(byClient(q), byRelay(q)...)
	switch {
	case q.Type == dhcp4.TLS: // The connection continues without TLS (RFC 7724 §8.1).
		b.last = dhcp4.TLS
		b.finish(TLSConnectionRefused, "TLS is off, or DHCPTLS was not the first message of the connection")
	case !q.CIAddr.IsUnspecified() || !q.YIAddr.IsUnspecified() || !q.SIAddr.IsUnspecified():
		b.finish(MalformedQuery, "ciaddr, yiaddr and siaddr must be zero")
	case len(found) > 1:
		b.finish(MalformedQuery, "the query has more than one key")
	case len(found) == 1:
		b.selector = found[0]
	}
	b.start, b.hasStart = b.second(q, opt4.QueryStart)
	b.end, b.hasEnd = b.second(q, opt4.QueryEnd)
	if b.hasStart && b.hasEnd && b.start > b.end {
		b.finish(MalformedQuery, "query-start-time is after query-end-time")
	}
	return b
}

// second reads one bound of the time window.
func (b *Bulk) second(q *dhcp4.Query, code uint8) (uint32, bool) {
	data, ok := q.Options.Get(code)
	if ok && len(data) != 4 {
		b.finish(MalformedQuery, "query-start-time and query-end-time must have four octets")
		return 0, false
	}
	if !ok {
		return 0, false
	}
	return binary.BigEndian.Uint32(data), true
}

// finish sets the final status of the query, unless it already has one.
func (b *Bulk) finish(s Status, why string) {
	if b.status == Success {
		b.status, b.why = s, why
	}
}

// Plain refuses the query because the configuration requires TLS and the connection does not use it.
func (b *Bulk) Plain() {
	if b.last != dhcp4.TLS {
		b.finish(NotAllowed, "leasequery.tls is set to require: send DHCPTLS first")
	}
}

// TLS reports whether the first message of a connection starts TLS, and returns the reply that precedes the
// handshake. A refused DHCPTLS is answered like any other query.
func TLS(view storage.View, q *dhcp4.Query, requester, local netip.Addr) (m dhcp4.Message, ok bool) {
	c := view.Config()
	if q.Type != dhcp4.TLS || c == nil || !c.MayQueryLeases(requester) || !wantsTLS(c.Config.LeaseQuery.TLS) {
		return m, false
	}
	b := Bulk{xid: q.XID, sid: local}
	return b.message(dhcp4.TLS), true
}

// RequiresTLS reports whether the configuration requires TLS for all queries over TCP.
func RequiresTLS(view storage.View) bool {
	c := view.Config()
	return c != nil && c.Config.LeaseQuery.TLS == config.LeaseQueryTLSRequire
}

func wantsTLS(mode config.LeaseQueryTLS) bool {
	return mode == config.LeaseQueryTLSAllow || mode == config.LeaseQueryTLSRequire
}

// Abort ends the query with its next message, because this node cannot continue.
func (b *Bulk) Abort() { b.finish(QueryTerminated, "this node cannot continue: query another node") }

// Next returns the next messages. more is false with the last one, a DHCPLEASEQUERYDONE, and why is then the
// outcome of the query. Each selected address with a current or past lease is reported once, in ascending
// order: as DHCPLEASEACTIVE if a client may hold it now, and as DHCPLEASEUNASSIGNED otherwise
// (RFC 6926 §8.2). Changes to addresses that the cursor has passed are not reported, nor are addresses that
// were never leased.
func (b *Bulk) Next(view storage.View, at Moment) (messages []dhcp4.Message, more bool, why outcome.Outcome) {
	c := view.Config()
	switch {
	case c == nil || !c.MayQueryLeases(b.requester):
		b.finish(NotAllowed, "this requester is not listed in leasequery.requesters")
		why = outcome.LeaseQueryNotAllowed
	case b.status == NotAllowed:
		why = outcome.LeaseQueryNotAllowed
	case b.status == MalformedQuery || b.status == TLSConnectionRefused:
		why = outcome.LeaseQueryUnclear
	case !at.Fresh || b.status != Success:
		b.Abort()
		why = outcome.OutOfTouch
	}
	if b.status != Success {
		return []dhcp4.Message{b.done()}, false, why
	}
	page, ok := b.selector.leases(view, b.from, pageLeases)
	if !ok {
		b.finish(QueryTerminated, "the leases are still being indexed: try again later")
		return []dhcp4.Message{b.done()}, false, outcome.LeaseQueryNotReady
	}
	for i := range page {
		f := leaseReport{Lease: page[i], at: at, known: true, config: c}
		if b.within(f.changed(), at) {
			messages = append(messages, b.tell(&f))
		}
	}
	if len(page) == pageLeases {
		if b.from = page[len(page)-1].Addr.Next(); b.from.IsValid() {
			return messages, true, outcome.LeaseQueryAnswered
		}
	}
	return append(messages, b.done()), false, outcome.LeaseQueryAnswered
}

// within reports whether a change at an instant of cluster time lies in the window, which is in wall-clock
// seconds. Cluster time may run up to 0.5 % slow, so borderline changes are included.
func (b *Bulk) within(changed lease.Instant, at Moment) bool {
	ago := func(second uint32) lease.Instant { return lease.Instant(at.Unix - int64(second)) }
	if b.hasStart && changed < at.Cluster-ago(b.start)-1 {
		return false
	}
	past := ago(b.end)
	return !b.hasEnd || changed <= at.Cluster-past+max(0, past)/200+1
}

// tell builds the message for one address.
func (b *Bulk) tell(f *leaseReport) dhcp4.Message {
	m := b.message(dhcp4.LeaseUnassigned)
	if f.active() {
		m.Type = dhcp4.LeaseActive
	}
	m.CIAddr = f.Addr
	o := builder{report: f, list: m.Options}
	o.list[0].Data = []byte{byte(m.Type)}
	o.put(opt4.BaseTime, dhcp4.RankKeep, o.value(opt4.BaseTime))
	o.client(&m)
	o.wanted(b.list)
	m.Options = o.list
	return m
}

// done returns the final message.
func (b *Bulk) done() dhcp4.Message {
	m := b.message(b.last)
	if b.status != Success {
		m.Options = append(m.Options, dhcp4.ReplyOption{
			Code: opt4.Status, Data: append([]byte{byte(b.status)}, b.why...),
		})
	}
	return m
}

// message returns a message of the given type. The first message of a query also gets the server identifier.
func (b *Bulk) message(kind dhcp4.MessageType) dhcp4.Message {
	none := netip.IPv4Unspecified()
	m := dhcp4.Message{
		Type: kind, XID: b.xid, CIAddr: none, YIAddr: none, SIAddr: none, GIAddr: none, ServerID: b.sid,
		MaxSize: bulkSize, NoOverload: true,
	}
	m.Options = append(m.Options, dhcp4.ReplyOption{Code: opt4.MessageType, Data: []byte{byte(kind)}})
	if !b.began {
		b.began = true
		m.Options = append(m.Options, dhcp4.ReplyOption{Code: opt4.ServerID, Data: b.sid.AsSlice()})
	}
	return m
}
