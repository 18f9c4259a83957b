package dhcp6

import (
	"cmp"
	"net/netip"
	"slices"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// The human-readable texts of statuses.
const (
	textOnLink    = "all addresses belong to this link"
	textOffLink   = "an address does not belong to this link"
	textLost      = "an address no longer belongs to this client"
	textNoBinding = "no lease is known for this IA"
	textNoAddress = "no address is free for this client"
	textNoPrefix  = "no prefix is free for this client"
	textReceived  = "done"
)

// ReplyResult is a reply and the outcome of its exchange.
type ReplyResult struct {
	Message
	Outcome outcome.Outcome
	// NoPrefix is Exhausted, NoOpenPool or OverLimit if the client is told that no prefix is available, and
	// otherwise 0. The client may still get an address.
	NoPrefix outcome.Outcome
}

// MakeReply builds the message for the client from a decision and the cluster's result. r is the committed
// Result of the Command, or nil if the cluster was not asked. The Message has type 0 if nothing is to be
// sent. It is valid until room is used for another reply.
func MakeReply(d *Decision, r *storage.Result, room *Scratch) ReplyResult {
	out := ReplyResult{Message: Message{
		Type: d.Reply, XID: d.query.XID, ClientID: d.query.ClientID, ServerID: d.serverID,
		Relays: d.query.ReplyRelays(room),
	}}
	settings := d.settings(netip.Addr{})
	switch d.query.Type {
	case InformationRequest:
		out.Outcome = outcome.Informed
	case Confirm:
		out.Status, out.Outcome = Status{Success, textOnLink}, outcome.Confirmed
		if !d.onLink {
			out.Status, out.Outcome = Status{NotOnLink, textOffLink}, outcome.Denied
		} else if d.lost(r) { // No other status makes the client start again.
			out.Status, out.Outcome = Status{NotOnLink, textLost}, outcome.Denied
		}
		return out
	case Release, Decline:
		d.left(&out, r)
		return out
	default:
		if a := d.leases(&out, r, room); a.IsValid() {
			settings = d.settings(a)
		}
		if out.Type == 0 {
			return out
		}
		out.setTimers(settings, dhcp.ShareOf(d.Key, settings.TimerSpread))
	}
	out.Options = d.options(&out, d.filled(settings, &out.Message))
	return out
}

// leases fills in the IAs, and returns the first address or prefix that the client gets.
func (d *Decision) leases(out *ReplyResult, r *storage.Result, room *Scratch) (first netip.Addr) {
	renews := d.query.Type == Renew || d.query.Type == Rebind
	waits, served := false, 0
	limited := false
	out.IAs = zeroed(&room.ias, len(d.IAs))[:0]
	leases := zeroed(&room.leases, len(d.IAs))
	for i := range d.IAs {
		a := &d.IAs[i]
		told := a.PartOf(r)
		ia := ReplyIA{Kind: a.ia.Kind, IAID: a.ia.IAID}
		var refusal storage.Refusal
		if renews {
			refusal = d.renewed(&ia, a, told)
		} else if refusal = told[0].Refusal; refusal == storage.Granted {
			leases[i] = d.lease(&told[0])
			ia.Leases = leases[i : i+1]
		}
		switch has := slices.IndexFunc(ia.Leases, func(l Lease) bool { return l.Valid > 0 }); {
		case has >= 0:
			served++
			first = cmp.Or(first, ia.Leases[has].Addr)
		case !unheard(refusal) && (a.creates || !renews): // V6-064
			status := statusOf(ia.Kind, refusal)
			limited = limited || isLimit(refusal)
			if status.Code == NoPrefixAvail {
				out.NoPrefix = d.whyNoPrefix(refusal)
			}
			if takesStatus(&ia, a, told) {
				ia.Status = status
			}
		case len(ia.Leases) == 0:
			waits = waits || unheard(refusal)
			continue // The client keeps its lease and retries (P13), or another server knows it (V6-073).
		}
		out.IAs = append(out.IAs, ia)
	}
	switch {
	case len(d.IAs) == 0: // The client asks only for options.
		out.Outcome = outcome.Informed
	case len(out.IAs) == 0 && waits:
		out.Type, out.Outcome = 0, outcome.HolderWaits
	case len(out.IAs) == 0: // V6-073
		out.Type, out.Outcome = 0, outcome.UnknownClient
	case served == 0 && renews:
		out.Outcome = outcome.Denied
	case served == 0 && limited:
		out.Outcome = outcome.OverLimit
	case served == 0 && d.shutOut():
		out.Outcome = outcome.NoOpenPoolTold
	case served == 0:
		out.Outcome = outcome.ExhaustedTold
	case d.Reply == Advertise:
		out.Outcome = outcome.Offered
	case d.Booked:
		out.Outcome = outcome.RenewedWithoutQuorum
	case r == nil:
		out.Outcome = outcome.Renewed
	default:
		out.Outcome = outcome.Acknowledged
	}
	return first
}

// shutOut reports whether the client has neither a reservation nor an open pool for any of its IAs.
func (d *Decision) shutOut() bool {
	if r, ok := d.reservation(); ok && (r.Address.IsValid() || r.Prefix.IsValid()) {
		return false
	}
	return !slices.ContainsFunc(d.query.IAs, func(ia IA) bool {
		return d.link.HasPoolFor(d.Classes, ia.Kind == IAPD)
	})
}

// takesStatus reports whether an IA without a usable lease is told why. dhclient ignores lifetimes of 0 next
// to a status, and keeps the lease until it ends. That is acceptable only for a prefix that is still
// booked for the IA.
func takesStatus(ia *ReplyIA, a *Answer, told []storage.Result) bool {
	ofOther := func(r storage.Result) bool { return r.Refusal == storage.InUse || r.Refusal == storage.Reserved }
	return len(ia.Leases) == 0 || ia.Kind == IAPD && a.known && !slices.ContainsFunc(told, ofOther)
}

// isLimit reports whether r refuses a lease although one is free.
func isLimit(r storage.Refusal) bool { return r == storage.OverLimit || r == storage.TooMany }

// whyNoPrefix returns the reason why the client gets no prefix.
func (d *Decision) whyNoPrefix(refusal storage.Refusal) outcome.Outcome {
	if isLimit(refusal) {
		return outcome.OverLimit
	}
	if r, ok := d.reservation(); ok && r.Prefix.IsValid() || d.link.HasPoolFor(d.Classes, true) {
		return outcome.Exhausted
	}
	return outcome.NoOpenPool
}

// unheard reports whether a refusal is withheld from the client. NoSuchLink means that this node has decided
// by an outdated configuration.
func unheard(r storage.Refusal) bool {
	return r == storage.HolderWaits || r == storage.Internal || r == storage.RateLimited ||
		r == storage.Filtered || r == storage.NoSuchLink
}

// renewed fills in an IA of a renewing client, from the results for each address that it names and for the
// replacement. It returns the refusal that applies if the IA gets nothing.
//
// Leases that the client cannot keep get lifetimes of 0 (V6-061). A lease that is being replaced is
// deprecated for new connections, but stays valid for as long as it was promised.
func (d *Decision) renewed(ia *ReplyIA, a *Answer, told []storage.Result) (refusal storage.Refusal) {
	var gone []Lease
	refusal = storage.UnknownClient
	for i, l := range a.named {
		r := &told[i]
		switch {
		case r.Refusal == storage.Granted:
			ia.Leases = append(ia.Leases, d.lease(r))
		case r.Refusal == storage.Moved: // The client may use it for as long as it was promised (P13).
			if i < len(a.Results) && a.Results[i].AckedTime > 0 {
				gone = append(gone, Lease{Addr: l.Addr, Bits: l.Bits, Valid: uint32(a.Results[i].AckedTime)})
			}
		case r.Refusal == storage.HolderWaits && r.Revision == d.revision && d.elsewhere(l.Addr):
			gone = append(gone, Lease{Addr: l.Addr, Bits: l.Bits}) // V6-071: the client has moved.
		case unheard(r.Refusal) || r.Revision != d.revision: // It was judged by another configuration.
			refusal = storage.HolderWaits
		case a.creates: // Otherwise the address may belong to another server.
			gone = append(gone, Lease{Addr: l.Addr, Bits: l.Bits})
		}
	}
	if a.creates {
		next := &told[len(told)-1]
		if next.Refusal == storage.Granted {
			had := slices.IndexFunc(ia.Leases, func(l Lease) bool { return l.Addr == next.Lease.Addr })
			if had < 0 {
				ia.Leases = append(ia.Leases, d.lease(next))
				had = len(ia.Leases) - 1
			}
			for i := range ia.Leases {
				if i != had {
					ia.Leases[i].Preferred = 0
				}
			}
		} else if refusal != storage.HolderWaits {
			refusal = next.Refusal
		}
	}
	if len(ia.Leases) > 0 { // Otherwise the reply would have no lease that makes the client renew.
		gone = append(gone, a.spare...)
	}
	for _, l := range gone {
		if !slices.ContainsFunc(ia.Leases, func(o Lease) bool { return o.Addr == l.Addr }) {
			ia.Leases = append(ia.Leases, l)
		}
	}
	return refusal
}

// elsewhere reports whether a belongs to a link other than the client's. Such an address is useless to the
// client, whoever holds it: unlike in DHCPv4, no relay agent forwards a renewal that was meant for another
// link.
func (s *Sender) elsewhere(a netip.Addr) bool {
	sub, ok := s.Config.SubnetOf(a)
	return ok && sub.Link != s.link
}

// lease returns the Lease to send for a granted address or prefix.
func (d *Decision) lease(r *storage.Result) Lease {
	a := r.Lease.Addr
	e := d.settings(a)
	l := Lease{
		Addr: a, Bits: r.Lease.Bits, Valid: uint32(r.AckedTime),
		Preferred: preferred(r.AckedTime, e.LeasePreferred),
	}
	if l.Bits > 0 && d.query.Requests(opt6.PDExclude) { // V6-102
		if u := d.uplinkOf(a); u.Length > l.Bits {
			l.Excluded = excluded(u, l.Bits)
		}
	}
	return l
}

// uplinkOf returns the part of the delegated prefix at a that is used for the router's uplink. The setting
// comes from the pool that contains a, even for a reserved prefix.
func (d *Decision) uplinkOf(a netip.Addr) config.Uplink {
	if s, ok := d.Config.SubnetOf(a); ok {
		for _, pool := range s.Pools {
			if pool.Range.Contains(a) {
				return pool.Uplink
			}
		}
	}
	return config.Uplink{}
}

// preferred returns the preferred lifetime for an address with the given valid lifetime.
func preferred(valid lease.Seconds, share config.Permille) uint32 {
	if valid == lease.Infinite {
		return Forever
	}
	return uint32(uint64(valid) * uint64(min(share, 1000)) / 1000)
}

// excluded returns the value of option 67 for the part u of a delegated prefix: its length, and its subnet
// ID, starting at the first bit after the prefix (RFC 6603 §4.2).
func excluded(u config.Uplink, bits uint8) []byte {
	width := int(u.Length - bits)
	octets := (width + 7) / 8
	number := uint64(u.Number) << (8*octets - width)
	out := []byte{u.Length}
	for i := octets - 1; i >= 0; i-- {
		if i >= 8 {
			out = append(out, 0)
			continue
		}
		out = append(out, byte(number>>(8*i)))
	}
	return out
}

// setTimers gives all IAs the same T1 and T2, based on the shortest preferred lifetime of all leases
// (V6-046).
func (m *Message) setTimers(e *config.Effective, share int64) {
	shortest := Forever
	for i := range m.IAs {
		for _, l := range m.IAs[i].Leases {
			if l.Preferred > 0 {
				shortest = min(shortest, l.Preferred)
			}
		}
	}
	t1, t2 := Forever, Forever
	if shortest != Forever {
		first, second := dhcp.Timers6(lease.Seconds(shortest), e, share)
		t1, t2 = uint32(first), uint32(second)
	}
	for i := range m.IAs {
		if len(m.IAs[i].Leases) > 0 {
			m.IAs[i].T1, m.IAs[i].T2 = t1, t2
		}
	}
}

// statusOf returns the status for an IA that gets no lease.
func statusOf(kind Kind, r storage.Refusal) Status {
	switch r {
	case storage.NotOnLink:
		return Status{NotOnLink, textOffLink}
	case storage.NotHolder, storage.UnknownClient:
		return Status{NoBinding, textNoBinding}
	}
	if kind == IAPD {
		return Status{NoPrefixAvail, textNoPrefix}
	}
	return Status{NoAddrsAvail, textNoAddress}
}

// left answers a RELEASE or DECLINE with Success, and with NoBinding for each IA that holds none of the
// leases that it names (V6-081 … V6-084).
func (d *Decision) left(out *ReplyResult, r *storage.Result) {
	out.Status, out.Outcome = Status{Success, textReceived}, outcome.NotHolder
	for i := range d.IAs {
		a := &d.IAs[i]
		told := a.PartOf(r)
		ia := ReplyIA{Kind: a.ia.Kind, IAID: a.ia.IAID, Status: Status{NoBinding, textNoBinding}}
		switch {
		case slices.ContainsFunc(told, func(r storage.Result) bool { return r.Refusal == storage.Granted }):
			if out.Outcome = outcome.Released; d.query.Type == Decline {
				out.Outcome = outcome.Declined
			}
			if !a.released {
				ia.Status = out.Status
			}
		case slices.ContainsFunc(told, func(r storage.Result) bool { return r.Refusal == storage.RateLimited }):
			out.Outcome = outcome.TooManyDeclines
			continue
		}
		out.IAs = append(out.IAs, ia)
	}
}
