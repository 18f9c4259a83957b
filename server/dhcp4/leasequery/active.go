package leasequery

import (
	"net/netip"
	"slices"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

const (
	// keepAliveSeconds is the idle time in seconds after which a requester gets a keep-alive message
	// (RFC 7724 §5.3).
	keepAliveSeconds = 60
	// slack is the number of seconds by which a catch-up starts earlier than requested. It covers changes
	// that the requester's previous node had not applied yet (see the package comment), and small clock
	// differences.
	slack = 5
	// LapsePage is the maximum number of leases that one call of Lapsed examines.
	LapsePage = 1024
)

// defaultActiveOptions lists the options for a requester that sends no parameter request list.
var defaultActiveOptions = []byte{
	opt4.LeaseTime, opt4.T1, opt4.T2, opt4.LastTransaction, opt4.StateStart, opt4.State, opt4.DataSource,
	opt4.RelayInfo,
}

// Active is one DHCPACTIVELEASEQUERY (RFC 7724). It first reports the changes since a given time, if
// requested, and then each new change until either side ends the query. It belongs to one goroutine.
//
// An update reports the state of the address at the time when the message is built. If changes come faster
// than the requester reads them, only the last one is reported.
type Active struct {
	Bulk      // header, option list, status, and the cursor of the catch-up
	live      bool
	missing   bool         // the requester has to be notified that changes are missing
	forgotten []netip.Addr // changed addresses whose leases may have been deleted
	told      int64        // Unix time of the last message
}

// NewActive starts the query q, which requester sent to this node's address local. Next reports any error in
// q.
func NewActive(q *dhcp4.Query, requester, local netip.Addr) *Active {
	a := &Active{Bulk: Bulk{
		xid: q.XID, requester: requester, sid: local, list: defaultActiveOptions,
	}}
	if list, _ := q.Options.Get(opt4.ParameterList); len(list) > 0 {
		a.list = list
	}
	switch {
	case !q.CIAddr.IsUnspecified() || !q.YIAddr.IsUnspecified() || !q.SIAddr.IsUnspecified():
		a.finish(MalformedQuery, "ciaddr, yiaddr and siaddr must be zero")
	case len(byClient(q))+len(byRelay(q)) > 0:
		a.finish(MalformedQuery, "an active query covers all leases: omit the key")
	}
	if _, ends := a.second(q, opt4.QueryEnd); ends {
		a.finish(MalformedQuery, "an active query has no end: omit query-end-time")
	}
	a.start, a.hasStart = a.second(q, opt4.QueryStart)
	a.start -= min(a.start, slack)
	return a
}

// Since returns the Unix time from which changes must be reported, and false if no past changes are
// requested. The caller looks them up and passes them to Recall before the first call of Next.
func (a *Active) Since() (unix int64, ok bool) {
	return int64(a.start), a.hasStart && a.status == Success
}

// Recall supplies the addresses that have changed since then and whose leases may have been deleted. all is
// true if the list is complete (LQ-012).
func (a *Active) Recall(forgotten []netip.Addr, all bool) { a.forgotten, a.missing = forgotten, !all }

// Second refuses the query because its connection already has an active query.
func (a *Active) Second() {
	a.finish(NotAllowed, "this connection already has an active query, and only one is allowed")
}

// Behind ends the query because the requester has missed changes that are not stored any more.
func (a *Active) Behind() {
	a.finish(QueryTerminated, "updates were missed: repeat the query with query-start-time")
}

// Live reports whether the catch-up is complete, so that only new changes follow.
func (a *Active) Live() bool { return a.live || a.status != Success }

// Next returns the next messages. more is false with the last one, a DHCPLEASEQUERYSTATUS that gives the
// reason (RFC 7724 §8.4), and why is then the outcome of the query. changed lists the addresses that have
// changed since the last call; it is ignored until the query is live.
func (a *Active) Next(view storage.View, at Moment, changed []netip.Addr,
) (messages []dhcp4.Message, more bool, why outcome.Outcome) {
	if why = a.judge(view, at); a.status != Success {
		return []dhcp4.Message{a.state(a.status, at, a.why)}, false, why
	}
	switch c := view.Config(); {
	case a.live:
		for i, addr := range changed {
			if f := reportOf(view, addr, at, c); !f.onOffer() && !slices.Contains(changed[i+1:], addr) {
				messages = append(messages, a.tell(&f))
			}
		}
	case a.missing: // This ends the catch-up (RFC 7724 §7.4.1).
		a.live = true
		messages = append(messages, a.state(DataMissing, at,
			"not all changes since query-start-time are known: use a bulk leasequery to get all leases"))
	case a.hasStart:
		messages = a.catchUp(view, at, c)
	default:
		a.live = true
		messages = append(messages, a.state(ConnectionActive, at, ""))
	}
	if a.live && len(messages) == 0 && at.Unix-a.told >= keepAliveSeconds {
		messages = append(messages, a.state(ConnectionActive, at, ""))
	}
	if len(messages) > 0 || at.Unix < a.told {
		a.told = at.Unix
	}
	return messages, true, outcome.LeaseQueryAnswered
}

// judge ends the query if it must not continue, and returns its outcome.
func (a *Active) judge(view storage.View, at Moment) outcome.Outcome {
	switch c := view.Config(); {
	case c == nil || !c.MayQueryLeases(a.requester):
		a.finish(NotAllowed, "this requester is not listed in leasequery.requesters")
		return outcome.LeaseQueryNotAllowed
	case a.status == NotAllowed:
		return outcome.LeaseQueryNotAllowed
	case a.status == MalformedQuery:
		return outcome.LeaseQueryUnclear
	case !at.Fresh || a.status != Success:
		a.Abort()
		return outcome.OutOfTouch
	}
	return outcome.LeaseQueryAnswered
}

// catchUp returns the next page of leases that have changed since the query's start time, in their current
// state.
func (a *Active) catchUp(view storage.View, at Moment, c *config.Compiled) (messages []dhcp4.Message) {
	page, _ := a.selector.leases(view, a.from, pageLeases)
	for i := range page {
		f := leaseReport{Lease: page[i], at: at, known: true, config: c}
		if !f.onOffer() && a.within(f.changed(), at) {
			messages = append(messages, a.tell(&f))
		}
	}
	if len(page) == pageLeases {
		if a.from = page[len(page)-1].Addr.Next(); a.from.IsValid() {
			return messages
		}
	}
	for i, addr := range a.forgotten {
		f := reportOf(view, addr, at, c)
		if !f.known && addr.Is4() && !slices.Contains(a.forgotten[:i], addr) {
			messages = append(messages, a.tell(&f))
		}
	}
	a.forgotten, a.live = nil, true
	return append(messages, a.state(CatchUpComplete, at, ""))
}

// state returns a DHCPLEASEQUERYSTATUS.
func (a *Active) state(s Status, at Moment, text string) dhcp4.Message {
	m := a.message(dhcp4.LeaseQueryStatus)
	m.Options = append(m.Options,
		dhcp4.ReplyOption{Code: opt4.Status, Data: append([]byte{byte(s)}, text...)},
		dhcp4.ReplyOption{Code: opt4.BaseTime, Data: number(uint64(at.Unix))})
	return m
}

// reportOf returns the current state of one address.
func reportOf(view storage.View, addr netip.Addr, at Moment, c *config.Compiled) leaseReport {
	f := leaseReport{at: at, config: c}
	if f.Lease, f.known = view.Lease(addr); !f.known {
		f.Lease = lease.Lease{Addr: addr}
	}
	return f
}

// onOffer reports whether the address is only held for an offer, or is not IPv4. Requesters are not notified
// of either.
func (f *leaseReport) onOffer() bool { return f.known && f.Status == lease.Offered || !f.Addr.Is4() }

// Lapsed returns the addresses, starting at from, whose reported state changed in the interval (after, upTo]
// only because time passed. next is the address at which to continue, or the zero Addr at the end.
func Lapsed(view storage.View, from netip.Addr, after, upTo lease.Instant,
) (addrs []netip.Addr, next netip.Addr) {
	n := 0
	for l := range view.Leases(from) {
		if n == LapsePage || !l.Addr.Is4() {
			next = l.Addr
			break
		}
		n++
		ends := l.Status != lease.Declined && after < l.Booked && l.Booked <= upTo
		free := after < l.FreeFrom() && l.FreeFrom() <= upTo
		if l.Status != lease.Offered && (ends || free) {
			addrs = append(addrs, l.Addr)
		}
	}
	if !next.Is4() {
		next = netip.Addr{}
	}
	return addrs, next
}
