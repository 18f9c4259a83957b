// Package zones answers DNS queries for the names of clients, and provides zone transfers for secondary
// servers. It gets the names from server/dns/names.
//
//	answer.go    queries and their answers
//	zone.go      the zones derived from the configuration
//	transfer.go  zone transfers to secondary servers
//	notice.go    NOTIFY messages for secondary servers
//
// Queries are parsed with golang.org/x/net/dns/dnsmessage, which can skip the records and EDNS options that a
// node does not need. Updates use github.com/miekg/dns, which signs them. That library is worse for queries,
// because it parses a message only as a whole: one malformed EDNS option hides the EDNS record, and a
// question that ends before its class is accepted.
//
// The leader composes a NOTIFY message only for the zones whose subnets have a new number, because it holds
// the lock of the state meanwhile.
//
// The zones are not signed, and usually have private addresses, so the resolvers in operations/names.md need
// exceptions. Without validate-except or domain-insecure, a validating resolver answers SERVFAIL if the
// parent domain is signed or invented. A delegation without a DS record also avoids that. Without
// rebind-domain-ok, private-domain or except-from, a protection against DNS rebinding drops the answers.
// Without local-zone, Unbound answers reverse lookups of private addresses itself. Without an empty list of
// forwarders, BIND asks its global forwarders.
//
// This package is a codec.
package zones

import (
	"errors"
	"net/netip"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"port67/server/dns/names"
	"port67/storage"
	"port67/storage/config"
)

const (
	// ttl is the TTL of a name in seconds, and noTTL the TTL of a negative answer. noTTL is short so that a
	// device can be found as soon as it is switched on.
	ttl   = 60
	noTTL = 1

	// The SOA timers for secondary servers, in seconds.
	refresh = 60
	retry   = 30
	expire  = 7 * 86400
)

// The size limits of UDP replies: without EDNS (RFC 1035 §4.2.1), and the largest size that no path
// fragments.
const (
	sizeUsual = 512
	sizeMost  = 1232
)

// sizeShort is the initial capacity of a reply. The usual reply with one address fits.
const sizeShort = 128

// optUnsupported is the extended RCODE for an unknown EDNS version (RFC 6891 §6.1.3).
const optUnsupported dnsmessage.RCode = 16

// The query types for zone transfers (RFC 5936, RFC 1995).
const (
	typeIXFR dnsmessage.Type = 251
	typeAXFR                 = dnsmessage.TypeAXFR
)

// notAuthoritative is the RCODE for a zone that is not ours (RFC 5936 §2.2.1).
const notAuthoritative dnsmessage.RCode = 9

// request is a parsed query. It holds no pointer to itself, so that it can stay on the stack.
type request struct {
	head     dnsmessage.Header // of the reply, with the RCODE if an error is already known
	question dnsmessage.Question
	asks     bool // the question is set
	size     int  // maximum size of a UDP reply
	edns     bool
	// serial is the serial number that the secondary server has, if the query includes it (RFC 1995 §3).
	serial *uint32
}

// read parses a message into r, which must be zero. It returns false if the message gets no reply.
func (r *request) read(message []byte) bool {
	var p dnsmessage.Parser
	head, err := p.Start(message)
	if err != nil || head.Response {
		return false
	}
	r.size = sizeUsual
	r.head = dnsmessage.Header{
		ID: head.ID, Response: true, OpCode: head.OpCode, RecursionDesired: head.RecursionDesired,
	}
	r.question, err = p.Question()
	switch {
	case head.OpCode != 0:
		r.head.RCode = dnsmessage.RCodeNotImplemented
		return true
	case err != nil || !errors.Is(p.SkipQuestion(), dnsmessage.ErrSectionDone): // There must be exactly one.
		r.head.RCode = dnsmessage.RCodeFormatError
		return true
	}
	r.asks = true
	if p.SkipAllAnswers() != nil {
		return true
	}
	authorities, err := p.AllAuthorities()
	if len(authorities) > 0 {
		if soa, ok := authorities[0].Body.(*dnsmessage.SOAResource); ok {
			r.serial = &soa.Serial
		}
	}
	if err == nil {
		r.extend(&p)
	}
	return true
}

// extend reads the EDNS record (RFC 6891).
func (r *request) extend(p *dnsmessage.Parser) {
	for h, err := p.AdditionalHeader(); err == nil; h, err = p.AdditionalHeader() {
		if h.Type == dnsmessage.TypeOPT {
			r.edns = true
			r.size = min(max(int(h.Class), sizeUsual), sizeMost)
			if version := h.TTL >> 16 & 0xff; version != 0 {
				r.head.RCode = optUnsupported
			}
		}
		if p.SkipAdditional() != nil {
			return
		}
	}
}

// pack returns the reply in wire format. It adds the EDNS record if the query had one.
func (r *request) pack(answers, authorities []dnsmessage.Resource) ([]byte, error) {
	m := dnsmessage.Message{Header: r.head, Answers: answers, Authorities: authorities}
	if r.asks {
		m.Questions = []dnsmessage.Question{r.question}
	}
	if r.edns {
		var h dnsmessage.ResourceHeader
		_ = h.SetEDNS0(sizeMost, r.head.RCode, false) // Cannot fail for the root name.
		m.RCode &= 0xf
		m.Additionals = []dnsmessage.Resource{{Header: h, Body: &dnsmessage.OPTResource{}}}
	}
	return m.AppendPack(make([]byte, 0, sizeShort))
}

// Answer returns the reply to a DNS message, or nil if it gets no reply. A UDP reply that exceeds the
// requester's limit is marked as truncated, so that the requester retries over TCP. For TCP messages, call
// TransferOf first.
func Answer(v storage.View, message []byte, from netip.Addr, udp bool) []byte {
	var r request
	if !r.read(message) {
		return nil
	}
	if r.head.RCode != 0 {
		return r.packWithin(nil, nil, udp)
	}
	found := reply{rcode: dnsmessage.RCodeRefused}
	if r.question.Class == dnsmessage.ClassINET && v.Config() != nil {
		found = lookUp(v, r.question, from)
	}
	r.head.RCode = found.rcode
	r.head.Authoritative = found.zone != nil
	answers := make([]dnsmessage.Resource, 0, 2) // The usual answers fit on the stack.
	for _, body := range found.answers {
		answers = append(answers, record(r.question.Name, ttl, body))
	}
	return r.packWithin(answers, found.authorities(v), udp)
}

// AsksForInnerName reports whether a message asks for a reverse name that is not that of a single address.
func AsksForInnerName(message []byte) bool {
	var r request
	if !r.read(message) || !r.asks {
		return false
	}
	_, whole, ok := config.ParseReverseName(textOf(r.question.Name))
	return ok && !whole
}

// Code returns the mnemonic of a reply's response code, or "none" if there is no reply.
func Code(reply []byte) string {
	words := [16]string{
		0: "NOERROR", 1: "FORMERR", 2: "SERVFAIL", 3: "NXDOMAIN", 4: "NOTIMP", 5: "REFUSED", 9: "NOTAUTH",
	}
	if len(reply) < 4 {
		return "none"
	}
	return words[reply[3]&0xf]
}

// packWithin is like pack, but omits records that are malformed, or too long for UDP.
func (r *request) packWithin(answers, authorities []dnsmessage.Resource, udp bool) []byte {
	b, err := r.pack(answers, authorities)
	if err != nil { // A name is too long once its domain is appended.
		r.head.RCode = dnsmessage.RCodeServerFailure
		b, _ = r.pack(nil, nil)
	}
	if udp && len(b) > r.size {
		r.head.Truncated = true
		b, _ = r.pack(nil, nil)
	}
	return b
}

// reply is the result of a lookup.
type reply struct {
	rcode   dnsmessage.RCode
	zone    *zone // the zone of the name, or nil if it is not one of ours
	answers []dnsmessage.ResourceBody
}

// authorities returns the SOA record of a negative answer, or nil.
func (r *reply) authorities(v storage.View) []dnsmessage.Resource {
	if r.zone == nil || len(r.answers) > 0 {
		return nil
	}
	at, err := dnsmessage.NewName(r.zone.name + ".")
	if err != nil {
		return nil
	}
	return []dnsmessage.Resource{record(at, noTTL, r.zone.soa(v))}
}

// nameMax is the maximum length of a name without its trailing dot (RFC 1035 §2.3.4).
const nameMax = 253

// wireName converts a name for use in messages. It returns false if the name is empty or too long, and
// therefore does not exist.
func wireName(name string) (dnsmessage.Name, bool) {
	out, err := dnsmessage.NewName(name + ".")
	return out, err == nil && name != "" && len(name) <= nameMax
}

// textOf returns a name in lower case, without its trailing dot.
func textOf(name dnsmessage.Name) string {
	return strings.ToLower(strings.TrimSuffix(name.String(), "."))
}

func record(at dnsmessage.Name, ttl uint32, body dnsmessage.ResourceBody) dnsmessage.Resource {
	return dnsmessage.Resource{
		Header: dnsmessage.ResourceHeader{Name: at, Class: dnsmessage.ClassINET, TTL: ttl}, Body: body,
	}
}

func lookUp(v storage.View, q dnsmessage.Question, from netip.Addr) reply {
	name := textOf(q.Name)
	if q.Type == typeAXFR || q.Type == typeIXFR {
		return withoutTransfer(v, name, q.Type, from)
	}
	if p, whole, ok := config.ParseReverseName(name); ok {
		return reverse(v, p, whole, q.Type)
	}
	if z, before, ok := forwardZone(v.Config(), name); ok {
		return forward(v, &z, before, q.Type)
	}
	return reply{rcode: dnsmessage.RCodeRefused}
}

// forward answers a query for a name in a client domain. before is the part of the name in front of the
// domain.
func forward(v storage.View, z *zone, before string, kind dnsmessage.Type) reply {
	r := reply{zone: z}
	if before == "" {
		r.answers = z.apex(v, kind)
		return r
	}
	if strings.Contains(before, ".") {
		r.rcode = dnsmessage.RCodeNameError
		return r
	}
	all, exists := addressesFor(v, before, z.domain, kind)
	if !exists {
		r.rcode = dnsmessage.RCodeNameError
	}
	for _, a := range all {
		r.answers = append(r.answers, addressRecord(a))
	}
	return r
}

// addressesFor returns the addresses that answer a query of a type, and whether the name exists.
func addressesFor(v storage.View, label, domain string, kind dnsmessage.Type) (_ []netip.Addr, exists bool) {
	if kind == dnsmessage.TypeA || kind == dnsmessage.TypeAAAA {
		return names.AddressesIn(v, label, domain, kind == dnsmessage.TypeA)
	}
	all := names.Addresses(v, label, domain)
	if kind == dnsmessage.TypeALL {
		return all, len(all) > 0
	}
	return nil, len(all) > 0
}

func addressRecord(a netip.Addr) dnsmessage.ResourceBody {
	if a.Is4() {
		return &dnsmessage.AResource{A: a.As4()}
	}
	return &dnsmessage.AAAAResource{AAAA: a.As16()}
}

// reverse answers a query for the reverse name of p. If whole is set, p is a single address. Otherwise it is
// an inner node of the tree, which exists if addresses below it can have names, because resolvers descend
// label by label (RFC 9156).
func reverse(v storage.View, p netip.Prefix, whole bool, kind dnsmessage.Type) reply {
	z, ok := reverseZone(v.Config(), p)
	if !ok {
		return reply{rcode: dnsmessage.RCodeRefused}
	}
	r := reply{zone: &z}
	switch {
	case p == z.part:
		r.answers = z.apex(v, kind)
	case !whole:
	default:
		name, ok := wireName(names.Of(v, p.Addr()))
		if !ok {
			r.rcode = dnsmessage.RCodeNameError
		} else if kind == dnsmessage.TypePTR || kind == dnsmessage.TypeALL {
			r.answers = append(r.answers, &dnsmessage.PTRResource{PTR: name})
		}
	}
	return r
}
