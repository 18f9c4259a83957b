package dhcp4

import (
	"net/netip"
	"slices"

	"port67/server/answering"
	"port67/server/forcerenew"
	"port67/server/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

// hopsMax is how many relays a message may have passed.
const hopsMax = 16

// Self is what the deciding node knows beside the replicated state.
type Self struct {
	Node storage.NodeID
	// Exchange is how nodes call the message.
	Exchange answering.Exchange
	// Upper is a moment that cluster time has not passed; it counts only if Anchored.
	Upper    lease.Instant
	Anchored bool
	// Late is for how long the message has waited here, if it was not looked at promptly, and never less.
	Late lease.Seconds
	// InTouch says that the leader was heard from lately, so that offers may be made.
	InTouch bool
	// Leader is the node that leads, as far as this one knows; it may be empty.
	Leader storage.NodeID
	// Handover is the number of buckets that the leader leaves to its followers.
	Handover answering.Handover
	// Waited says that the nodes ahead have had their time: it is this node's turn whoever they are.
	Waited bool
	// Trace is told how the decision and the reply to it came about; nil if nobody wants to know.
	Trace  *Trace
	Offers answering.Offers
	Peers  answering.Peers
	// Probes may be nil: then nothing is probed.
	Probes Probes
	// Classes are those of the view's configuration. They may be nil if it has no Named ones.
	Classes Classes
}

// Classes finds the classes of clients, lent to Decide.
type Classes interface {
	// Of returns those of the configuration's Named classes that the sender of q is in, in their order, and
	// the errors of the tests that failed; these count as false. relayInfo stands for option 82 of q; known
	// says whether the client has a reservation on its link.
	Of(q *Query, in *answering.Ingress, relayInfo []byte, known bool) ([]string, []error)
}

// Decide says what should be done about one client message, as far as this node can know.
//
// It finds the client's link and its state (RFC 2131 §4.3.2), and asks view for an address where one is
// wanted. view may be behind the cluster: therefore a Decision that grants or denies an address is a
// Proposal, and only the committed Result of its Command is true. An Answer without one binds nobody
// (DHCPINFORM), or stays within what the log has promised already (an offer, a renewal inside its booking).
//
// Decide cannot fail: a message that deserves no answer is a Decision to be silent. It keeps q and in until
// Reply.
func Decide(view storage.View, q *Query, in *answering.Ingress, self *Self) Decision {
	view = self.Trace.begin(view, self.Waited)
	key, identified := q.ClientKey()
	switch {
	case q.Type != 0 && q.Type != Discover && q.Type != Request && q.Type != Decline && q.Type != Release &&
		q.Type != Inform:
		return noAnswer(outcome.NotForServers) // V4-011
	case !identified:
		return noAnswer(outcome.NoIdentity) // V4-007
	case q.Hops > hopsMax:
		return noAnswer(outcome.TooManyHops)
	case view.Config() == nil:
		return noAnswer(outcome.NoConfig)
	}
	c := chooser{view: view, self: self, Sender: Sender{
		Key: key, Holder: key, Private: !q.Relayed() && addressed(in), Config: view.Config(),
		query: q, ingress: in, trace: self.Trace, revision: view.Revision(), keys: q.keys(key),
	}}
	if q.renewable() {
		secret := forcerenew.Secret(view.Secret(forcerenew.Purpose))
		c.nonces, c.now = &secret, answering.Present(view, self.Upper, self.Anchored)
	}
	if o := c.heedRelayAgent(); o != 0 {
		return Decision{Silence: o, Sender: Sender{Key: key}}
	}
	d := c.decide()
	if d.Reply != 0 {
		c.dnsName = c.prospect()
	}
	d.Sender = c.Sender
	self.Trace.decided(&c, &d)
	return d
}

// chooser makes a Decision: it has what is known of the message, and of its sender as far as it was found
// out.
type chooser struct {
	Sender
	view storage.View
	self *Self
	near [4]*config.CompiledSubnet // memory for the subnets in which the client may be
}

// decide decides by the message type. The Sender of the Decision is not set yet.
func (c *chooser) decide() Decision {
	switch c.query.Type {
	case Discover:
		return c.discover()
	case Request:
		return c.request()
	case Decline:
		return c.decline()
	case Release:
		return c.release()
	case Inform:
		return c.inform()
	}
	return c.bootp()
}

// meet finds out on which link the client is, which classes it is in, and under which address this node
// answers it. has is an address that the client is known to have there, or invalid. It returns how the
// exchange ends if the client is not served, else 0.
func (c *chooser) meet(has netip.Addr) outcome.Outcome {
	if o := c.locate(has); o != 0 {
		return o
	}
	c.Sender = c.classified(c.place)
	if c.Config.Denies(c.Classes) { // V4-088
		return outcome.Filtered
	}
	return c.identify()
}

// locate puts the client on its link; has is an address that it is known to have there, or invalid. It
// returns how the exchange ends if there is no such link, else 0.
func (c *chooser) locate(has netip.Addr) outcome.Outcome {
	if c.Irregular == 0 && c.query.relayBroken() {
		c.Irregular = outcome.BrokenRelayInfo
	}
	p, o := c.find(has)
	c.trace.located(&p, has)
	if o != 0 {
		return o
	}
	c.place, c.Path = p, c.path(p.link.Name)
	c.Holder = c.query.holder(c.Key, p.link.Identity.Match)
	return 0
}

// path returns the way by which the message came to a link of that name.
func (c *chooser) path(link string) answering.Path {
	if c.query.Relayed() {
		return answering.Path{Link: link, Relay: c.query.GIAddr}
	}
	return answering.Path{Link: link, Relay: netip.IPv4Unspecified()}
}

// classified returns the client as it is at p, with its classes. On a link that has no subnet nobody is
// known. The tests of classes know who has a reservation by anything but a class.
func (c *chooser) classified(p place) Sender {
	s := c.Sender
	s.place = p
	if c.self.Classes != nil || s.Config.ReservesPlaces() || s.Config.ReservesClasses() {
		s.relayInfo, s.class = s.recalled(c.view)
	}
	_, known := s.reservation(p.link)
	s.Classes = []string{""} // known or unknown
	if c.self.Classes != nil {
		var names []string
		names, s.ClassErrors = c.self.Classes.Of(s.query, s.ingress, s.relayInfo, known)
		s.Classes = append(s.Classes, names...)
	}
	if !known && s.Config.ReservesClasses() {
		_, known = s.reservation(p.link)
	}
	s.Classes[0] = config.Unknown
	if known {
		s.Classes[0] = config.Known
	}
	return s
}

// recalled returns option 82 of the message. A renewal does not pass the relay: then it is what came with the
// last message of the client that did, if the client has that lease still (V4-155), and so is the class by
// which it has its reservation.
func (s *Sender) recalled(view storage.View) (relayInfo []byte, class string) {
	info, ok := s.query.Options.Get(optRelayInfo)
	if ok || s.query.Relayed() || s.query.CIAddr.IsUnspecified() {
		return info, ""
	}
	l, ok := view.Lease(s.query.CIAddr)
	if !ok || !s.owns(&l) || l.FreeFrom() <= view.Clock() {
		return info, ""
	}
	return []byte(l.RelayInfo), l.Class
}

// client returns what commands carry of the client. It is located and classified before.
func (c *chooser) client() storage.Client {
	out := c.query.client(c.Key, c.Classes)
	if out.Hostname == "" && !c.view.KeepsNames() {
		out.Hostname = c.knownName()
	}
	out.Varies = c.varies
	out.Unnamed = c.view.Level() >= 3 && c.query.Unnamed()
	return out
}

// Offer returns what a node remembers of its offer of a.
func (s *Sender) Offer(a netip.Addr) answering.Offer {
	return answering.Offer{
		Addr: a, Transaction: s.query.transaction(s.Key), Relay: s.Path.Relay, Config: s.Config, Classes: s.Classes,
	}
}

// identify finds the server identifier of the reply. It returns how the exchange ends if there is none, else
// 0.
func (c *chooser) identify() outcome.Outcome {
	c.serverID = identifier(&c.place, c.query, c.ingress)
	if !unicast(c.serverID) {
		return outcome.NoIdentifier
	}
	return 0
}

// identifier returns the server identifier for a reply: what the relay demands (V4-059), what the client
// chose and is known to be ours, the address a client without a relay has sent to, the service address of the
// link, the address a relay has sent to, this node's address on the link (HA-001).
func identifier(p *place, q *Query, in *answering.Ingress) netip.Addr {
	if a, ok := q.relayAddr(raiServerID); ok && unicast(a) {
		return a
	}
	if sid, ok := q.addr(optServerID); ok && q.Type == Request {
		return sid
	}
	byUnicast := addressed(in)
	if byUnicast && !q.Relayed() {
		return in.Dst
	}
	if a, ok := p.serviceAddress(); ok {
		return a
	}
	if byUnicast {
		return in.Dst
	}
	return in.Own()
}

// addressed says whether the datagram was sent to this node alone.
func addressed(in *answering.Ingress) bool {
	if !unicast(in.Dst) {
		return false
	}
	for _, p := range in.Prefixes {
		if p.Bits() < 31 && in.Dst == config.LastAddr(p) {
			return false
		}
	}
	return true
}

// otherServer says whether the client names a server identifier that is not ours: neither an address of this
// node or of any member, nor a service address, past ones of both included (HA-001), nor what the relay has
// told it (V4-126).
func (c *chooser) otherServer() bool {
	sid, ok := c.query.addr(optServerID)
	if !ok || local(c.ingress, sid) || slices.Contains(c.ingress.Loopback, sid) {
		return false
	}
	if a, ok := c.query.relayAddr(raiServerID); ok && a == sid {
		return false
	}
	if _, ok := c.Config.ServiceAddress(sid); ok {
		return false
	}
	_, ok = c.view.OwnerOfAddress(sid)
	return !ok && !c.view.FormerIdentifier(sid)
}

// ServerID returns the server identifier that a message names (RFC 2132 §9.7).
func (q *Query) ServerID() (netip.Addr, bool) { return q.addr(optServerID) }

// ForeignServer returns the server that a reply is from which came from source: its server identifier, or
// source if it names none. It is invalid if that is one of the cluster's, or of a relay agent that speaks
// for a server (RFC 5107): only what passed one has a giaddr.
func ForeignServer(view storage.View, q *Query, source netip.Addr) netip.Addr {
	a, ok := q.ServerID()
	if !ok {
		a = source
	}
	_, member := view.OwnerOfAddress(a)
	if member || view.FormerIdentifier(a) || q.Relayed() && (a == q.GIAddr || a == source) {
		return netip.Addr{}
	}
	if c := view.Config(); c != nil {
		if _, service := c.ServiceAddress(a); service {
			return netip.Addr{}
		}
	}
	return a
}
