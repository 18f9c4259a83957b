package dhcp6

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// NodeFacts holds what the deciding node knows in addition to the replicated state. See dhcp4.NodeFacts for
// the fields.
type NodeFacts struct {
	Node     storage.NodeID
	Exchange dhcp.Exchange
	Upper    lease.Instant
	Anchored bool
	Late     lease.Seconds
	InTouch  bool
	Leader   storage.NodeID
	Handover dhcp.Handover
	Waited   bool
	// CannotBoot is true if this node cannot deliver its boot files.
	CannotBoot bool
	// OfferOnly forbids a rapid commit, because limits.strangers is exceeded.
	OfferOnly bool
	Offers    dhcp.Offers
	Peers     dhcp.Peers
	Classes   Classes
	// Room is the memory for the Decision. If it is nil, Decide allocates the memory.
	Room *Scratch
}

// Classes evaluates class tests for Decide.
type Classes interface {
	// Of6 returns, in order, the Named classes that the sender of q is in, and the errors of failed tests,
	// which count as false. relayInfo is the client's place in the form of option 82. known is true if the
	// client has a reservation on its link.
	Of6(q *Query, in *dhcp.Ingress, hardware, relayInfo string, known bool) ([]string, []error)
}

// Decide returns the decision about one client message, based on this node's knowledge. As in dhcp4.Decide,
// granting or withdrawing a lease takes a Command, and only its committed Result is authoritative.
//
// Each IA of the message is answered separately. DHCPv6 has no NAK: a client that cannot have the addresses
// that it names gets others, and lifetimes of 0 for those it cannot keep.
func Decide(view storage.View, q *Query, in *dhcp.Ingress, self *NodeFacts) Decision {
	room := self.Room
	if room == nil {
		room = new(Scratch)
	}
	c := chooser{view: view, self: self, room: room, Sender: Sender{
		Config: view.Config(), query: q, ingress: in, revision: view.Revision(),
		Private: private(q, in),
	}}
	o := c.admissible()
	if o == 0 {
		o = c.meet()
	}
	d := Decision{Silence: o}
	if o == 0 {
		facts := c.facts()
		verdict := turn.Of(&facts)
		if !verdict.Waits() {
			d = c.decide()
			d.propose()
		}
		if c.holdsBack(&d, &facts) {
			d = noAnswer(outcome.OutOfTouch)
		}
		if last := verdict.Why == turn.NoQuorum; !last || d.Reply != 0 {
			d.Turn, d.Ahead, d.Last = verdict, verdict.Ahead, last
		}
	}
	if d.Reply != 0 {
		c.dnsName = c.prospect()
	}
	d.Sender = c.Sender
	return d
}

// chooser makes a Decision.
type chooser struct {
	Sender
	view storage.View
	self *NodeFacts
	room *Scratch
	// keepsName is set if a renewal does not go through the log for the change of name that it requests.
	keepsName bool
}

// admissible checks whether a server may answer the message (RFC 9915 §16), and selects the server's DUID. It
// returns an outcome if the message must be discarded, otherwise 0.
func (c *chooser) admissible() outcome.Outcome {
	q := c.query
	wants, refuses := false, false // whether a server identifier is required or forbidden
	switch q.Type {
	case Solicit, Confirm, Rebind:
		refuses = true // V6-005
	case Request, Renew, Release, Decline:
		wants = true // V6-006
	case InformationRequest:
		if len(q.IAs) > 0 { // V6-007
			return outcome.Malformed
		}
	default:
		return outcome.NotForServers // V6-004
	}
	switch {
	case c.Config == nil:
		return outcome.NoConfig
	case q.ClientID == nil && q.Type != InformationRequest:
		return outcome.NoIdentity
	case wants && q.ServerID == nil || refuses && q.ServerID != nil:
		return outcome.Malformed
	}
	if q.ClientID != nil {
		c.Key = lease.DUIDKey(q.ClientID)
	}
	c.serverID = serverID(c.Config, c.view)
	if q.ServerID != nil && !bytes.Equal(q.ServerID, c.serverID) {
		// A client that names a server which this cluster replaces is answered under that DUID (HA-032).
		if !slices.ContainsFunc(c.Config.Config.ServerDUIDs, func(d []byte) bool {
			return bytes.Equal(d, q.ServerID)
		}) && !bytes.Equal(q.ServerID, c.view.ServerDUID()) {
			return outcome.OtherServer
		}
		c.serverID = q.ServerID
	}
	return 0
}

// serverID returns the DUID that is sent to new clients.
func serverID(conf *config.Compiled, view storage.View) []byte {
	if list := conf.Config.ServerDUIDs; len(list) > 0 {
		return list[0]
	}
	return view.ServerDUID()
}

// meet determines the client's link and classes. It returns an outcome if the client is not served, otherwise
// 0.
func (c *chooser) meet() outcome.Outcome {
	c.htype, c.hardware = hardwareOf(c.query, c.ingress)
	c.relayInfo = c.query.relayInfo()
	if c.Private {
		c.recall()
	}
	switch o := c.locate(); {
	case o == 0:
		c.Path.Link = c.link.Name
	case o != outcome.UnknownLink || c.query.Type != InformationRequest || c.Private:
		return o
	}
	c.Path.Relay = c.query.Path()
	c.classify()
	switch {
	case c.link == nil && !c.hasRequestedOption(): // V6-026
		return outcome.UnknownLink
	case c.Config.Denies(c.Classes):
		return outcome.Filtered
	case c.Private && (c.settings(netip.Addr{}).Unicast != config.UnicastAnswer ||
		c.query.ServerID == nil || c.query.Type == InformationRequest):
		return outcome.UnicastIgnored // V6-002: only REQUEST, RENEW, RELEASE and DECLINE may be unicast.
	}
	return 0
}

// hasRequestedOption reports whether the client requests an option that is set for it.
func (c *chooser) hasRequestedOption() bool {
	b := builder{d: &Decision{Sender: c.Sender}, e: c.filled(c.settings(netip.Addr{}), new(Message))}
	b.requested()
	return len(b.list) > 0
}

// classify determines the client's classes on its link.
func (c *chooser) classify() {
	r, known := c.reservation()
	c.Classes = []string{""} // known or unknown
	if c.self.Classes != nil {
		var names []string
		hardware := c.hardware
		if hardware == "" {
			hardware = c.Config.HardwareInDUID(c.Key.DUID())
		}
		names, c.ClassErrors = c.self.Classes.Of6(c.query, c.ingress, hardware, c.relayInfo, known)
		names, c.ClassErrors = c.Config.ClassesOn(c.link, names, c.ClassErrors)
		c.Classes = append(c.Classes, names...)
	}
	if !known && c.Config.ReservesClasses() {
		_, known = c.reservation()
	}
	c.Classes = c.Config.AppendLabels(c.Classes, r)
	c.Classes[0] = config.Unknown
	if known {
		c.Classes[0] = config.Known
	}
	if c.Config.ReservesClasses() {
		r, _ = c.reservation()
	}
	c.reserves = r
	c.oldLabels = c.view.WithholdsOptions(r)
	c.classified = true
}

// reservation returns the client's reservation on its link.
func (s *Sender) reservation() (*config.CompiledReservation, bool) {
	if s.classified {
		return s.reserves, s.reserves != nil
	}
	if s.link == nil {
		return nil, false
	}
	hardware := lease.Key("")
	if s.hardware != "" {
		hardware = lease.HardwareKey(s.htype, []byte(s.hardware))
	}
	key := lease.AddressesKey(0, s.query.ClientID)
	id := s.Config.IdentityOf(key, hardware, s.relayInfo, s.Classes)
	return s.link.ReservationFor(&id)
}

// settings returns the effective settings for the client at a, or on its link if a is invalid.
func (s *Sender) settings(a netip.Addr) *config.Effective {
	sub, pool := s.placeOf(a)
	if sub == nil {
		return s.Config.EffectiveFor(nil, nil, nil, s.Classes)
	}
	r, _ := s.reservation()
	return s.Config.EffectiveFor(sub, pool, r, s.Classes)
}

// placeOf returns the subnet and the pool whose settings apply to the client at a. Either may be nil.
func (s *Sender) placeOf(a netip.Addr) (*config.CompiledSubnet, *config.CompiledPool) {
	sub := s.subnet
	if sub == nil {
		return nil, nil
	}
	if at, ok := s.Config.SubnetOf(a); ok && at.Link == s.link {
		sub = at
	}
	pool, ok := sub.PoolOf(a)
	if !ok && !a.IsValid() && len(sub.Pools) > 0 {
		pool = sub.Pools[0]
	}
	return sub, pool
}

// decide decides by the message type. The Sender of the Decision is not set yet.
func (c *chooser) decide() Decision {
	switch c.query.Type {
	case Solicit:
		return c.solicit()
	case Request:
		return c.request()
	case Renew, Rebind:
		return c.renew()
	case Confirm:
		return c.confirm()
	case Release, Decline:
		return c.leave()
	}
	return Decision{Reply: Reply}
}

// facts returns what package turn needs to know about the message. All nodes share one DUID, so a client
// cannot name a node.
func (c *chooser) facts() turn.Facts {
	s := c.self
	return turn.Facts{
		Turn: dhcp.Turn{Node: s.Node, Leader: s.Leader, Handover: s.Handover, Peers: s.Peers},
		View: c.view, Exchange: s.Exchange, Path: c.Path, Bucket: c.Key.Bucket(), Private: c.Private,
		Trying: c.query.trying(), Waited: s.Waited, NoQuorum: !s.InTouch,
		NoBootFiles: s.CannotBoot && c.query.Firmware(),
	}
}

// WaitsFor returns the other node that should answer a message that came by p. It returns the empty ID if
// this node should answer, or if only Decide can tell. q needs only the relay agents, the header, the client
// identifier and the elapsed time.
func WaitsFor(view storage.View, q *Query, in *dhcp.Ingress, p dhcp.Path, t dhcp.Turn,
) storage.NodeID {
	wantsLease := q.Type == Solicit || q.Type == Request || q.Type == Renew || q.Type == Rebind
	if !wantsLease || q.ClientID == nil || private(q, in) {
		return ""
	}
	return turn.Awaited(&turn.Facts{
		Turn: t, View: view, Path: p, Bucket: Machine(q).Bucket(), Trying: q.trying(),
	})
}

// private reports whether no other node can have received the message.
func private(q *Query, in *dhcp.Ingress) bool {
	return len(q.Relays) == 0 && !in.Dst.IsMulticast()
}

// trying returns Elapsed in seconds.
func (q *Query) trying() lease.Seconds { return lease.Seconds(q.Elapsed() / 100) }

// Elapsed returns how long the client has been trying, in hundredths of a second.
func (q *Query) Elapsed() uint16 {
	b, _ := q.Option(opt6.Elapsed)
	if len(b) != 2 {
		return 0
	}
	return binary.BigEndian.Uint16(b)
}
