package dhcp4

import (
	"net/netip"

	"port67/server/answering"
	"port67/server/outcome"
	"port67/storage"
	"port67/storage/config"
)

// request decides about a REQUEST by the state that the client must be in (RFC 2131 §4.3.2). What the client
// names is granted or denied by the log alone; the holder of a lease is answered at once as far as the log
// has promised already.
func (c *chooser) request() Decision {
	mode, a := c.query.state(c.ingress)
	if mode == 0 {
		return noAnswer(outcome.NothingAsked) // V4-124
	}
	c.mode, c.named = mode, a
	keeps := mode == storage.Renewing || mode == storage.Rebinding
	if keeps && !c.query.Relayed() && c.ingress.Src.Addr() != a {
		c.Irregular = outcome.SourceNotCIAddr // V4-153
	}
	o := c.locateRequest()
	switch {
	case o == outcome.UnknownLink && mode == storage.InitReboot && c.Config.Config.NAKUnknownLinks:
		return c.linkless()
	case o != 0:
		return noAnswer(o)
	case c.otherServer():
		return Decision{Silence: outcome.OtherServer, Drop: true} // V4-122
	}
	if mode == storage.Selecting {
		c.Sender = c.recognised(a)
	}
	c.Sender = c.classified(c.place)
	denied := c.Config.Denies(c.Classes)
	if denied && (!c.Config.Config.NakDenied || mode != storage.InitReboot && mode != storage.Rebinding) {
		return noAnswer(outcome.Filtered)
	}
	if !a.IsValid() && c.query.asksFor(optV6OnlyPreferred) && c.ipv6Only(c.settingsFor(a)) {
		return noAnswer(outcome.NothingAsked) // V4-105: it was offered nothing, and takes that.
	}
	if o := c.identify(); o != 0 {
		return noAnswer(o)
	}
	if ahead := c.ahead(0); len(ahead) > 0 {
		return Decision{Ahead: ahead}
	}
	link := c.Path.Link
	if c.place.by == ByAddress {
		link = "" // The log knows better than this node where the address belongs by now.
	}
	client := c.client()
	bind := storage.Bind{Client: client, Link: link, Addr: a, Mode: mode, AskedLease: c.query.asked()}
	switch {
	case mode == storage.Selecting:
		return c.selecting(bind)
	case denied: // The log alone can deny.
		return Decision{Reply: ACK, Proposal: Proposal{Command: bind, Stranger: !c.holds(a)}}
	}
	answer, enough := c.renewal(&client)
	if enough {
		return Decision{Reply: ACK, Answer: answer}
	}
	return Decision{Reply: ACK, Answer: answer, Proposal: Proposal{
		Command: bind, Stranger: !c.holds(a), Fallback: answer.Result.Told >= storage.PromiseMin,
	}}
}

// selecting decides about a client that takes an offer, of this node or of another one. If the address is
// booked for the client and the log cannot be asked, the client gets the rest of the booking (HA-012).
func (c *chooser) selecting(bind storage.Bind) Decision {
	answer := c.restOfBooking(&bind.Client, bind.Addr)
	if answer.Booked && !c.self.InTouch {
		return Decision{Reply: ACK, Answer: answer}
	}
	held, ok := c.self.Offers.Of(c.Holder, c.Path.Link)
	offered := ok && held.Addr == bind.Addr
	if offered && held.Config != nil && held.Config != c.Config {
		c.Config, c.Classes = held.Config, held.Classes // The reply is made as the OFFER was (V4-067, HA-014).
	}
	return Decision{Reply: ACK, Drop: true, Answer: answer, Proposal: Proposal{
		Command: bind, Stranger: !offered && !c.holds(bind.Addr), Fallback: answer.Booked,
	}}
}

// restOfBooking returns what a client that boots can be told without the log, about the address named or, if
// that is invalid, about any. It returns the zero Answer if there is nothing.
func (c *chooser) restOfBooking(client *storage.Client, named netip.Addr) (answer Answer) {
	if c.self.Anchored {
		answer.Result, answer.Booked = c.view.RestOfBooking(client, c.Path.Link, named, c.query.asked(),
			c.self.Upper)
	}
	return answer
}

// news says whether the log has to hear of a renewal although the booking is long enough: the relay agent
// tells other things of the client than are stored (V4-155), or the client can be told to renew under another
// XID only.
func (c *chooser) news() bool {
	info := c.query.relayInfo()
	if info == "" && c.nonces == nil {
		return false
	}
	l, ok := c.view.Lease(c.named)
	return ok && (info != "" && l.RelayInfo != info || c.nonces != nil && l.XID != c.query.XID)
}

// holds says whether the last lease of a is the client's.
func (c *chooser) holds(a netip.Addr) bool {
	l, ok := c.view.Lease(a)
	return ok && c.owns(&l)
}

// linkless asks the log to deny what a client names on a link that has no subnet (V4-144). Nothing is granted
// there, whatever the log knows.
func (c *chooser) linkless() Decision {
	c.Path = c.path(storage.NoLink)
	c.Sender = c.classified(c.place)
	if c.Config.Denies(c.Classes) && !c.Config.Config.NakDenied {
		return noAnswer(outcome.Filtered)
	}
	if o := c.identify(); o != 0 {
		return noAnswer(o)
	}
	if ahead := c.ahead(0); len(ahead) > 0 {
		return Decision{Ahead: ahead}
	}
	return Decision{Reply: ACK, Proposal: Proposal{Stranger: true, Command: storage.Bind{
		Client: c.client(), Link: storage.NoLink, Addr: c.named, Mode: c.mode, AskedLease: c.query.asked(),
	}}}
}

// state returns the state that the client of a REQUEST is in and the address it names, which is invalid if it
// names none (V4-124). It returns 0 for a REQUEST that is none (RFC 2131 §4.3.2).
//
// Who uses its address to ask one server alone renews, also if it names the server once more (V4-152): the
// address may belong to another link than the one the message came by.
func (q *Query) state(in *answering.Ingress) (storage.Mode, netip.Addr) {
	asked, asks := q.addr(optRequestedAddress)
	asks = asks && !asked.IsUnspecified()
	has := !q.CIAddr.IsUnspecified()
	_, selects := q.addr(optServerID)
	byUnicast := addressed(in)
	if q.Relayed() {
		byUnicast = q.heardByUnicast()
	}
	switch {
	case has && byUnicast && (!asks || asked == q.CIAddr):
		return storage.Renewing, q.CIAddr
	case selects && asks:
		return storage.Selecting, asked
	case selects && has:
		return storage.Selecting, q.CIAddr // V4-125
	case selects:
		return storage.Selecting, netip.Addr{}
	case asks && (!has || asked != q.CIAddr):
		return storage.InitReboot, asked
	case has:
		return storage.Rebinding, q.CIAddr
	}
	return 0, netip.Addr{}
}

// locateRequest finds the link of a REQUEST: a client that renews is where its address belongs (V4-154). So
// is one that rebinds over an interface of which no subnet is known.
func (c *chooser) locateRequest() outcome.Outcome {
	switch c.mode {
	case storage.Renewing:
		return c.locate(c.named)
	case storage.Rebinding:
		if o := c.locate(netip.Addr{}); o != outcome.UnknownLink || c.query.Relayed() {
			return o
		}
		return c.locate(c.named)
	}
	return c.locate(netip.Addr{})
}

// renewal returns what the holder of an address can be told within what the log has promised, and whether
// that is enough to answer at once. If it is not, it is what the client is told should the log be out of
// reach (HA-012). Without an upper bound of cluster time, or when told so, everything goes through the log.
func (c *chooser) renewal(client *storage.Client) (answer Answer, enough bool) {
	if !c.self.Anchored || c.Config.Config.Renewals == config.RenewalsCommitted ||
		!c.place.link.Contains(c.named) {
		return Answer{}, false
	}
	told, extend, enough, remaining := c.view.Renewal(c.named, 0, client, c.query.asked(), c.self.Upper)
	answer.Result.Lease.Addr, answer.Result.Told = c.named, told
	if !enough {
		answer.Result.Told = remaining
		return answer, false
	}
	if extend || c.news() {
		answer.Extend = &storage.Extend{
			Addr: c.named, Key: c.Key, AskedLease: c.query.asked(), Classes: c.Classes,
			RelayInfo: c.query.relayInfo(), HType: client.HType, CHAddr: client.CHAddr, XID: client.XID,
		}
	}
	return answer, true
}
