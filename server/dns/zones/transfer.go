package zones

import (
	"iter"
	"net/netip"
	"slices"

	"golang.org/x/net/dns/dnsmessage"

	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
)

// recordsPerMessage is the number of records in one message of a transfer. They fit even with names of
// maximum length.
const recordsPerMessage = 80

// Transfer is a snapshot of a zone for a secondary server.
type Transfer struct {
	basis   *names.Basis
	zone    zone
	request request
	apex    []dnsmessage.ResourceBody // SOA, then NS
}

// TransferOf returns the zone transfer that a message requests. It returns false if the message requests
// none, the sender is not permitted, or the sender is up to date. In those cases Answer provides the reply.
func TransferOf(v storage.View, message []byte, from netip.Addr) (*Transfer, bool) {
	var r request
	if !r.read(message) || r.head.RCode != 0 || v.Config() == nil || !mayTransfer(v, from) {
		return nil, false
	}
	q := r.question
	z, ok := zoneNamed(v.Config(), textOf(q.Name))
	if !ok || q.Class != dnsmessage.ClassINET || q.Type != typeAXFR && q.Type != typeIXFR {
		return nil, false
	}
	if q.Type == typeIXFR && r.serial != nil && int32(z.serial(v)-*r.serial) <= 0 { // RFC 1982 §3.2
		return nil, false
	}
	r.head.Authoritative = true
	return &Transfer{names.BasisOf(v), z, r, z.apex(v, dnsmessage.TypeALL)}, true
}

// withoutTransfer answers a transfer request that does not result in a transfer. The answer to IXFR is the
// SOA record, from which a UDP requester learns whether to retry over TCP (RFC 1995 §2).
func withoutTransfer(v storage.View, name string, kind dnsmessage.Type, from netip.Addr) reply {
	z, ok := zoneNamed(v.Config(), name)
	switch {
	case !ok:
		return reply{rcode: notAuthoritative}
	case !mayTransfer(v, from):
		return reply{rcode: dnsmessage.RCodeRefused}
	case kind == typeAXFR: // AXFR requires TCP (RFC 5936 §4.2).
		return reply{rcode: dnsmessage.RCodeFormatError}
	}
	return reply{zone: &z, answers: []dnsmessage.ResourceBody{z.soa(v)}}
}

// mayTransfer reports whether an address may transfer zones. Configured addresses and the nodes may.
func mayTransfer(v storage.View, from netip.Addr) bool {
	from = from.Unmap()
	id, own := v.OwnerOfAddress(from)
	if n, ok := v.Node(id); own && ok && !n.Removed {
		return true
	}
	return slices.ContainsFunc(v.Config().Config.DDNS.Transfer, func(p netip.Prefix) bool {
		return p.Contains(from)
	})
}

// Messages returns the messages of the transfer. leases must show the leases as they were when the Transfer
// was created.
func (t *Transfer) Messages(leases names.Leases) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		r := t.request
		var answers []dnsmessage.Resource
		send := func() bool {
			b, err := r.pack(answers, nil)
			r.asks = false // Only the first message has the question and the EDNS record.
			r.edns = false
			answers = answers[:0]
			return err == nil && yield(b)
		}
		for next := range t.records(leases) {
			if len(answers) == recordsPerMessage && !send() {
				return
			}
			answers = append(answers, next)
		}
		send()
	}
}

// records returns all records of the zone, with the SOA record first and last (RFC 5936 §2.2).
func (t *Transfer) records(leases names.Leases) iter.Seq[dnsmessage.Resource] {
	return func(yield func(dnsmessage.Resource) bool) {
		apex := t.request.question.Name
		for _, body := range t.apex {
			if !yield(record(apex, ttl, body)) {
				return
			}
		}
		all := t.basis.In(t.zone.domain, leases)
		if t.zone.part.IsValid() {
			all = t.basis.Of(t.zone.part, leases)
		}
		for name, a := range all {
			owner, body := name, addressRecord(a)
			if t.zone.part.IsValid() {
				target, ok := wireName(name)
				if !ok {
					continue
				}
				owner, body = config.ReverseName(netip.PrefixFrom(a, a.BitLen())), &dnsmessage.PTRResource{PTR: target}
			}
			if at, ok := wireName(owner); ok && !yield(record(at, ttl, body)) {
				return
			}
		}
		yield(record(apex, ttl, t.apex[0]))
	}
}
