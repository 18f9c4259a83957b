package dhcp4

import (
	"bytes"
	"net/netip"

	"port67/server/dhcp/outcome"
	"port67/storage/config"
	"port67/storage/option/opt4"
)

// NoAddressReply is the content of an OFFER without an address (V4-105). The zero value means that the
// client is offered an address or gets no answer.
type NoAddressReply uint8

// The kinds of OFFER without an address. Such an OFFER binds and holds nothing.
const (
	// IPv6Only tells a client that supports it to operate without IPv4 (RFC 8925 §3.3).
	IPv6Only NoAddressReply = 1
	// AutoConfigure tells a client for which no address is free whether it may use a link-local address
	// (RFC 2563 §2.3).
	AutoConfigure NoAddressReply = 2
)

// without returns the kind of OFFER without an address that the client gets, or 0, and the settings that call
// for it. a is the address that could be offered, or invalid if there is none.
//
// If auto-config is not set, a client that asks gets no answer, which is how a server allows clients to
// configure themselves (RFC 2563 §2.3).
func (c *chooser) without(a netip.Addr) (NoAddressReply, *config.Effective) {
	_, asks := c.query.Options.Get(opt4.AutoConfigure)
	asks = asks && !a.IsValid()
	if !asks && !c.query.asksFor(opt4.V6OnlyPreferred) {
		return 0, nil
	}
	e := c.settingsFor(a)
	_, told := e.Option(opt4.AutoConfigure)
	switch {
	case c.ipv6Only(e):
		return IPv6Only, e
	case asks && told:
		return AutoConfigure, e
	}
	return 0, nil
}

// ipv6Only reports whether e tells the client to operate without IPv4, and the client supports that.
func (c *chooser) ipv6Only(e *config.Effective) bool {
	_, told := e.Option(opt4.V6OnlyPreferred)
	return e.IPv6Only && told && c.query.asksFor(opt4.V6OnlyPreferred)
}

// asksFor reports whether an option is in the client's parameter request list.
func (q *Query) asksFor(code uint8) bool {
	list, _ := q.Options.Get(opt4.ParameterList)
	return bytes.IndexByte(list, code) >= 0
}

// noAddress returns an OFFER without an address, with the server identifier and what the client should do
// instead.
func (d *Decision) noAddress() Message {
	m := d.header(OfferMsg)
	m.Options = []ReplyOption{
		{Code: opt4.MessageType, Data: []byte{byte(OfferMsg)}},
		{Code: opt4.ServerID, Data: d.serverID.AsSlice()},
	}
	if wait, ok := d.Answer.settings.Option(opt4.V6OnlyPreferred); ok && d.Answer.Instead == IPv6Only {
		m.Options = append(m.Options, ReplyOption{Code: opt4.V6OnlyPreferred, Data: wait})
	}
	_, asks := d.query.Options.Get(opt4.AutoConfigure)
	if may, ok := d.Answer.settings.Option(opt4.AutoConfigure); ok && asks {
		m.Options = append(m.Options, ReplyOption{Code: opt4.AutoConfigure, Data: may})
	}
	d.layOut(&m, d.Answer.settings.Layout)
	m.Options = d.echo(m.Options, &m, d.Answer.settings.EchoClientID)
	return m
}

// Lack returns the outcome for a client that gets no address: closed if the client has neither an open pool
// nor a reserved address on its link, otherwise exhausted.
func (s *Sender) Lack(exhausted, closed outcome.Outcome) outcome.Outcome {
	link := s.place.link
	r, ok := s.reservation(link)
	reserved := ok && r.Address.IsValid() && r.Subnet.Link == link && r.Subnet.Open(s.Classes)
	if reserved || link.HasPoolFor(s.Classes, false) {
		return exhausted
	}
	return closed
}

// LinkAddress returns the address by which a relayed message names its link, in the order of find.
func (s *Sender) LinkAddress() netip.Addr {
	if a, ok := (&chooser{Sender: *s}).linkSelection(s.query); ok {
		return a
	}
	if a, ok := s.query.addr(opt4.SubnetSelection); ok {
		return a
	}
	return s.query.GIAddr
}
