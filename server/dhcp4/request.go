package dhcp4

import (
	"net/netip"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// request handles a REQUEST according to the client's state (RFC 2131 §4.3.2). Only the log grants or denies
// the requested address. The holder of a lease is answered at once if its booking covers the answer.
func (c *chooser) request() Decision {
	mode, a := c.query.state(c.ingress)
	if mode == 0 {
		return noAnswer(outcome.NothingAsked) // V4-124
	}
	c.mode, c.named = mode, a
	if mode == storage.Renewing || mode == storage.Rebinding {
		c.Sender = c.asHolderOf(a)
		if !c.query.Relayed() && c.ingress.Src.Addr() != a {
			c.Irregular = outcome.SourceNotCIAddr // V4-153
		}
	}
	o := c.locateRequest()
	switch {
	case o == outcome.UnknownLink && mode == storage.InitReboot && c.Config.Config.NAKUnknownLinks:
		return c.linkless()
	case o != 0:
		return noAnswer(o)
	case c.otherServer() && (!c.self.OnlyCopy || !c.offered()):
		return Decision{Silence: outcome.OtherServer, Drop: true} // V4-122
	}
	if mode == storage.InitReboot && c.acceptsOffer() {
		mode, c.mode = storage.Selecting, storage.Selecting
	}
	if mode == storage.Selecting {
		c.Sender = c.recognised(a)
	}
	c.Sender = c.classified(c.place)
	denied := c.Config.Denies(c.Classes)
	if denied && (!c.Config.Config.NakDenied || mode != storage.InitReboot && mode != storage.Rebinding) {
		return noAnswer(outcome.Filtered)
	}
	if !a.IsValid() && c.query.asksFor(opt4.V6OnlyPreferred) && c.ipv6Only(c.settingsFor(a)) {
		return noAnswer(outcome.NothingAsked) // V4-105: the client accepts an OFFER without an address.
	}
	if o := c.identify(); o != 0 {
		return noAnswer(o)
	}
	if c.self.NoQuorumCopy != nil {
		return c.withoutQuorum(ACK, 0)
	} else if c.waits() {
		return Decision{}
	}
	link := c.Path.Link
	if c.place.by == ByAddress {
		link = "" // The log knows better than this node where the address belongs by now.
	}
	client := c.client()
	bind := func() storage.Bind { // Most renewals need no command.
		return storage.Bind{
			Client: client, Link: link, Addr: a, Mode: mode, AskedLease: c.query.asked(), VendorClass: c.vendorClass(),
		}
	}
	switch {
	case mode == storage.Selecting:
		return c.selecting(bind())
	case denied: // Only the log can deny.
		return Decision{Reply: ACK, Proposal: Proposal{Command: bind(), Stranger: !c.holds(a)}}
	}
	answer, enough := c.renewal(&client)
	if enough && !c.renames(&client) {
		return Decision{Reply: ACK, Answer: answer}
	}
	fallback := enough || answer.Result.AckedTime >= storage.LeaseTimeMin
	if fallback && !c.self.InTouch { // A proposal would only delay the answer.
		answer.Booked = true
		return Decision{Reply: ACK, Answer: answer}
	}
	return c.keeping(bind(), answer, fallback)
}

// keeping proposes bind for a client that renews, rebinds or boots. If fallback is true, the client gets
// answer when the log is unavailable.
func (c *chooser) keeping(bind storage.Bind, answer Answer, fallback bool) Decision {
	probe, inUse := c.examineBoot(&bind.Client, bind.Addr)
	if inUse { // The client starts again with a DISCOVER.
		return noAnswer(outcome.AddressesInUse)
	}
	return Decision{Reply: ACK, Answer: answer, Probe: probe, Proposal: Proposal{
		Command: bind, Stranger: !c.holds(bind.Addr), Fallback: fallback,
	}}
}

// acceptsOffer reports whether a REQUEST without a server identifier continues the transaction in which this
// node offered the named address (V4-125). As INIT-REBOOT, such a client would get a NAK after every OFFER.
func (c *chooser) acceptsOffer() bool {
	held, ok := c.self.Offers.Of(c.Holder, c.Path.Link)
	return ok && held.Addr == c.named && held.Transaction == c.query.transaction(c.Key)
}

// offered reports whether this node holds the named address for the client, or the client has had it last.
func (c *chooser) offered() bool {
	held, ok := c.self.Offers.Of(c.Holder, c.Path.Link)
	return ok && held.Addr == c.named || c.holds(c.named)
}

// selecting handles a client that accepts an offer from any node. If the address is booked for the client and
// the log is unavailable, the client gets the rest of the booking (HA-012).
func (c *chooser) selecting(bind storage.Bind) Decision {
	answer := c.restOfBooking(&bind.Client, bind.Addr)
	if answer.Booked && !c.self.InTouch {
		return Decision{Reply: ACK, Answer: answer}
	}
	held, ok := c.self.Offers.Of(c.Holder, c.Path.Link)
	offered := ok && held.Addr == bind.Addr
	if offered && held.Config != nil && held.Config != c.Config {
		c.Config, c.Classes = held.Config, held.Classes // Use the settings of the OFFER (V4-067, HA-014).
	}
	return Decision{Reply: ACK, Drop: true, Answer: answer, Proposal: Proposal{
		Command: bind, Stranger: !offered && !c.holds(bind.Addr), Fallback: answer.Booked,
	}}
}

// mayRepeat reports whether this node may answer from its own copy of a booking. It may not if cluster time
// has no upper bound, or if the configuration says so.
func (c *chooser) mayRepeat() bool {
	return !c.choseAnother() && c.self.Anchored && c.Config.Config.Renewals != config.RenewalsCommitted
}

// choseAnother reports whether the client accepts the offer of another node. That node's settings may be
// newer, so only the log can answer in its name (RFC 2131 §3.1 step 4).
func (c *chooser) choseAnother() bool {
	if c.mode != storage.Selecting {
		return false
	}
	id, named := c.namedNode(c.self.Node)
	return named && id != c.self.Node
}

// restOfBooking returns the answer that a booting client can get without the log, for the address named or,
// if named is invalid, for any address. It returns the zero Answer if there is none.
func (c *chooser) restOfBooking(client *storage.Client, named netip.Addr) (answer Answer) {
	if c.mayRepeat() {
		answer.Result, answer.Booked = c.view.RestOfBooking(client, c.Path.Link, named, c.query.asked(),
			c.self.Upper)
	}
	return answer
}

// news reports whether a renewal must reach the log although the booking is long enough: option 82 differs
// from the stored value (V4-155), or a FORCERENEW would now need a different XID.
func (c *chooser) news() bool {
	info := c.query.relayInfo()
	if info == "" && c.nonces == nil {
		return false
	}
	l, ok := c.leaseAt(c.named)
	return ok && (info != "" && l.RelayInfo != info || c.nonces != nil && l.XID != c.query.XID)
}

// holds reports whether the last lease of a is the client's.
func (c *chooser) holds(a netip.Addr) bool {
	l, ok := c.leaseAt(a)
	return ok && c.owns(&l)
}

// linkless asks the log to deny the address that a client requests on a link without a subnet (V4-144). The
// log never grants an address on such a link.
func (c *chooser) linkless() Decision {
	c.Path = c.path(storage.NoLink)
	c.Sender = c.classified(c.place)
	if c.Config.Denies(c.Classes) && !c.Config.Config.NakDenied {
		return noAnswer(outcome.Filtered)
	}
	if o := c.identify(); o != 0 {
		return noAnswer(o)
	}
	if c.waits() {
		return Decision{}
	}
	return Decision{Reply: ACK, Proposal: Proposal{Stranger: true, Command: storage.Bind{
		Client: c.client(), Link: storage.NoLink, Addr: c.named, Mode: c.mode, AskedLease: c.query.asked(),
	}}}
}

// state returns the state of the client that sent a REQUEST, and the address that it names, which may be
// invalid (V4-124). It returns 0 for a REQUEST that fits no state (RFC 2131 §4.3.2).
//
// A client that sends a unicast with its ciaddr is renewing, even if it includes a server identifier
// (V4-152), because the address may belong to a different link than the ingress.
func (q *Query) state(in *dhcp.Ingress) (storage.Mode, netip.Addr) {
	asked, asks := q.addr(opt4.RequestedAddress)
	asks = asks && !asked.IsUnspecified()
	has := !q.CIAddr.IsUnspecified()
	_, selects := q.ServerID()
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

// locateRequest finds the link of a REQUEST. A renewing client is on the link of its address (V4-154), and so
// is a client that rebinds on an interface without a known subnet. If a client on the ingress link renews an
// address whose subnet was removed, the interface decides (V4-156).
func (c *chooser) locateRequest() outcome.Outcome {
	switch c.mode {
	case storage.Renewing:
		if o := c.locate(c.named); o != outcome.UnknownLink || c.behindRouter() || !c.holds(c.named) {
			return o
		}
	case storage.Rebinding:
		if o := c.locate(netip.Addr{}); o != outcome.UnknownLink || c.query.Relayed() {
			return o
		}
		return c.locate(c.named)
	}
	return c.locate(netip.Addr{})
}

// renewal returns the answer that the holder of an address can get within its booking, and whether that is
// enough to answer at once. If it is not, the answer is the fallback for when the log is unavailable
// (HA-012).
func (c *chooser) renewal(client *storage.Client) (answer Answer, enough bool) {
	if !c.mayRepeat() || !c.place.link.Contains(c.named) {
		return Answer{}, false
	}
	var (
		told, remaining lease.Seconds
		extend          bool
	)
	if c.mode == storage.InitReboot {
		told, extend, enough, remaining = c.view.Reboot(c.named, client, c.query.asked(), c.self.Upper)
	} else {
		told, extend, enough, remaining = c.view.Renewal(c.named, 0, client, c.query.asked(), c.self.Upper)
	}
	answer.Result.Lease.Addr, answer.Result.AckedTime = c.named, told
	if !enough {
		answer.Result.AckedTime = remaining
		return answer, false
	}
	extend = extend || c.news()
	if extend || c.view.NeedsEvent(c.named, c.self.Upper.Add(told)) {
		answer.Extend = &storage.Extend{
			Addr: c.named, Key: c.Key, AskedLease: c.query.asked(), Classes: c.Classes, OnlyEvent: !extend,
			RelayInfo: c.query.relayInfo(), HType: client.HType, CHAddr: client.CHAddr, XID: client.XID,
			VendorClass: c.vendorClass(),
		}
	}
	return answer, true
}
