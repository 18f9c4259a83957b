package rehearsal

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// The keywords of causes that concern the next renewal or the next start.
const (
	CauseNoLease      = "no_lease"      // the address is neither leased nor reserved, so any client can get it
	CauseOtherLink    = "other_link"    // the client's relay agent is not on the link of its address
	CauseUnknownStart = "unknown_start" // the client loses its address at one of the places where it may start
	CauseServerDUID   = "server_duid"   // the client's renewals name a DUID that the configuration lacks
	CauseOmitted      = "omitted"       // the import has omitted an element
	CauseEdited       = "edited"        // an edit changes a value of the import, and no client shows the effect
)

// The differences that are not parts of an answer.
const (
	WhatRenewal = "renewal" // the client keeps its address, but its renewals get no answer
	WhatStart   = "start"   // the answer at the client's next start is unknown
	WhatOmitted = "import"  // the client loses whatever an omitted element has given it
)

// AddKnown counts a client with a difference whose cause is known without a message.
func (t *Tally) AddKnown(s *Stage, client string, d Difference, c Cause) {
	t.Add(s, &Observation{
		Client: client, Message: new(Message), Before: new(Answer), After: new(Answer), Known: &c,
	}, []Difference{d})
}

// Committing returns c with committed renewals, which tell the configured lease time. A local renewal tells
// the rest of the booking, which varies from one renewal to the next and cannot be compared.
func Committing(c *config.Config) *config.Config {
	committed := *c
	committed.Renewals = config.RenewalsCommitted
	return &committed
}

// Runs reports whether a client has a running lease of address a.
func (s *Stage) Runs(a netip.Addr) bool {
	l, ok := s.View().Lease(a)
	return ok && l.Status == lease.Bound && l.Remaining(s.View().Clock()) > 0
}

// Secures reports whether address a is leased or reserved. A client can be offered another address too, for
// example on request, but only as long as no other client has taken it.
func (s *Stage) Secures(a netip.Addr) bool {
	if sub, ok := s.View().Config().SubnetOf(a); ok {
		if _, reserved := sub.ReservationAt(a); reserved {
			return true
		}
	}
	return s.Runs(a)
}

// dhcp4Of parses m, and returns false if it is not a DHCPv4 message. BOOTP is not. The result is valid until
// the Stage parses the next message.
func (s *Stage) dhcp4Of(m *Message) (*dhcp4.Query, bool) {
	q := &s.parser.v4
	return q, !m.IsIPv6() && wire4.ParseInto(q, m.Payload) == nil && q.Type != 0
}

// Renewal returns the unicast REQUEST with which the DHCPv4 client of m renews address a. Other messages stay
// as they are.
func (s *Stage) Renewal(m *Message, a netip.Addr) Message {
	out := Message{Payload: m.Payload, Ingress: m.Ingress, Server: m.Server}
	q, ok := s.dhcp4Of(m)
	if !ok || !a.Is4() || q.Type == dhcp4.Request && q.CIAddr == a && !q.Relayed() && m.Ingress.Src.Addr() == a {
		return out
	}
	q.GIAddr, q.CIAddr, q.Hops = netip.IPv4Unspecified(), a, 0
	in := &out.Ingress
	out.Payload, out.Server = encodeQuery(q, dhcp4.Request, nil, a), ""
	in.Src, in.Dst = netip.AddrPortFrom(a, 68), cmp.Or(in.Local, anyServer())
	in.Local = in.Dst
	return out
}

// anyServer returns a server identifier for a node whose address is unknown.
func anyServer() netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, 67}) }

// Reboot returns the REQUEST with which the sender of the DISCOVER m asks to keep address a after a restart.
// It returns false for other messages.
func (s *Stage) Reboot(m *Message, a netip.Addr) (Message, bool) {
	out := *m
	q, ok := s.dhcp4Of(m)
	if ok {
		info, _ := q.Options.Get(opt4.RelayInfo)
		out.Payload = encodeQuery(q, dhcp4.Request, info, a)
	}
	return out, ok
}

// Accept returns the REQUEST with which the sender of the DISCOVER or SOLICIT m accepts an offer. A BOOTP
// request stays as it is.
func (s *Stage) Accept(m *Message, offer *Answer) Message {
	out, ok := s.Reboot(m, offer.Leases[0].Addr)
	if m.IsIPv6() {
		start := wire6.AppendOption([]byte{byte(dhcp6.Request), 0, 0, 2}, opt6.ServerID, []byte(offer.Server))
		out.Payload = wire6.Rewrite(m.Payload, start, nil)
	} else if ok {
		out.Payload = wire4.AddOption(out.Payload, opt4.ServerID, []byte(offer.Server))
	}
	return out
}

// Fate is the result of a holder's possible starts.
type Fate struct {
	// Start is the first start after which the client loses its address only under the rehearsed configuration,
	// and At the message with which that happens. Both are nil if there is no such start.
	Start, At *Message
	// Unexplained is a start that fails, if the client keeps its address with no start under the earlier
	// configuration either. Otherwise a start that already fails there is not the client's.
	Unexplained *Message
}

// PlayStarts plays the possible starts of the holder of address a, each followed by its REQUEST, because only
// a REQUEST shows the lease time. play plays one message, and reports whether the client keeps the address
// under the earlier and under the rehearsed configuration.
func (s *Stage) PlayStarts(starts []Message, a netip.Addr,
	play func(m *Message, isStart bool) (kept, keeps bool),
) (f Fate) {
	possible := false
	for i := range starts {
		start := &starts[i]
		kept, keeps := play(start, true)
		if possible = possible || kept; kept && !keeps {
			return Fate{Start: start, At: start}
		} else if !keeps {
			f.Unexplained = cmp.Or(f.Unexplained, start)
		} else if request, ok := s.Reboot(start, a); ok {
			if kept, keeps := play(&request, false); kept && !keeps {
				return Fate{Start: start, At: &request}
			}
		}
	}
	if possible {
		return Fate{}
	}
	return f
}

// entrancesMax is the maximum number of known entrances of a link. It bounds the work for one client.
const entrancesMax = 16

// entrance is a way on which the first message of a DHCPv4 client arrives.
type entrance struct {
	relay   netip.Addr // invalid for an interface of the node
	ingress dhcp.Ingress
}

// at returns the address that selects the link.
func (e *entrance) at() netip.Addr { return cmp.Or(e.relay, e.ingress.Local) }

// Entrances holds the relay agents and interfaces through which the clients of each link are known to start.
// They stand in for the entrance of a client of which only a renewal is known.
type Entrances struct {
	config *config.Compiled
	known  map[*config.Link][]entrance
	named  []netip.Addr // the addresses in the tests of classes
}

// NewEntrances returns Entrances for the links of c, the configuration under which the clients have started.
// next is the rehearsed configuration.
func NewEntrances(c *config.Compiled, next *config.Config) *Entrances {
	e := &Entrances{config: c, known: make(map[*config.Link][]entrance)}
	for _, k := range slices.Concat(c.Config.Classes, next.Classes) {
		for word := range strings.FieldsFuncSeq(k.Test+" "+k.Name, func(r rune) bool {
			return r != '.' && (r < '0' || r > '9')
		}) {
			if a, err := netip.ParseAddr(word); err == nil && !slices.Contains(e.named, a) {
				e.named = append(e.named, a)
			}
		}
	}
	return e
}

// Add records that clients on the link of address a start through a relay agent or, if relay is invalid, on
// the interface of in.
func (e *Entrances) Add(relay netip.Addr, in *dhcp.Ingress, a netip.Addr) {
	sub, ok := e.config.SubnetOf(a)
	if !ok || !a.Is4() {
		return
	}
	known, at := e.known[sub.Link], cmp.Or(relay, in.Local)
	if len(known) < entrancesMax && !slices.ContainsFunc(known, func(k entrance) bool { return k.at() == at }) {
		e.known[sub.Link] = append(known, entrance{relay, *in})
	}
}

// Learn is Add for the relay agent of m, if m has one.
func (e *Entrances) Learn(s *Stage, m *Message, a netip.Addr) {
	if q, ok := s.dhcp4Of(m); ok && q.Relayed() {
		e.Add(q.GIAddr, &m.Ingress, a)
	}
}

// of returns the possible entrances of a link: the known ones, the listed relay agents, and an unknown relay
// agent in each subnet that has no other. That agent has the subnet's own address, which no list contains,
// or an address that a class tests.
func (e *Entrances) of(link *config.Link) []entrance {
	all := slices.Clip(e.known[link])
	add := func(relay netip.Addr) {
		all = append(all, entrance{relay, dhcp.Ingress{Dst: anyServer(), Local: anyServer()}})
	}
	for _, sub := range link.Subnets {
		for _, relay := range sub.Relays {
			if !slices.ContainsFunc(all, func(k entrance) bool { return k.relay == relay }) {
				add(relay)
			}
		}
		if len(sub.Relays) == 0 && sub.Prefix.Addr().Is4() &&
			!slices.ContainsFunc(all, func(k entrance) bool { return sub.Prefix.Contains(k.relay) }) {
			add(sub.Prefix.Addr())
			for _, a := range e.named {
				if sub.Prefix.Contains(a) && len(all) < 2*entrancesMax {
					add(a)
				}
			}
		}
	}
	return all
}

// Starts is StartOver for a client whose entrance is unknown: it returns a message for each possible entrance
// of the link of address on, and at least one message.
func (e *Entrances) Starts(s *Stage, m *Message, a, on netip.Addr) (out []Message) {
	sub, known := e.config.SubnetOf(on)
	q, ok := s.dhcp4Of(m)
	if !known || !ok || !on.Is4() {
		return []Message{s.StartOver(m, a)}
	}
	info, _ := q.Options.Get(opt4.RelayInfo)
	if l, ok := s.View().Lease(a); ok && len(info) == 0 { // A renewal bypasses the relay agent.
		info = []byte(l.RelayInfo)
	}
	all := e.of(sub.Link)
	for _, k := range all {
		start := Message{Ingress: k.ingress}
		if q.GIAddr, q.Hops = k.relay, 1; k.relay.IsValid() {
			start.Ingress.Src = netip.AddrPortFrom(k.relay, 67)
		} else {
			q.GIAddr, q.Hops = netip.IPv4Unspecified(), 0
			start.Ingress.Src = netip.AddrPortFrom(q.GIAddr, 68)
			start.Ingress.Dst = netip.AddrFrom4([4]byte{255, 255, 255, 255})
		}
		if len(all) > 1 || len(e.known[sub.Link]) == 0 {
			start.Assumed = netip.PrefixFrom(k.at(), 32)
			if there, ok := e.config.SubnetOf(k.at()); ok && there.Prefix.Addr() == k.at() {
				start.Assumed = there.Prefix
			}
		}
		start.Payload = encodeQuery(q, dhcp4.Discover, info, a)
		out = append(out, start)
	}
	return out
}

// futureCause fills in why a client loses its address in sub, and returns true, if the cause is the way on
// which its message arrives. sub may be nil.
func (s *Stage) futureCause(c *Cause, o *Observation, sub *config.CompiledSubnet) bool {
	m, conf := o.Message, s.View().Config()
	switch {
	case m.IsIPv6() && o.After.Outcome == outcome.OtherServer:
		q, _ := wire6.Parse(m.Payload)
		*c = DUIDCause(q.ServerID)
	case m.IsIPv6() || sub == nil || o.After.Outcome == outcome.Filtered:
		return false
	case m.Assumed.IsValid():
		where := "from " + m.Assumed.String()
		if m.Assumed.IsSingleIP() {
			where = "through " + m.Assumed.Addr().String()
		}
		c.Keyword = CauseUnknownStart
		c.Why = "The client's next start cannot be derived from its lease or renewal. It loses the address if " +
			"its first message comes " + where + "."
		c.Remedy = "Check the shared network and the relay agents of subnet " + c.Subnet.String() + "."
	default:
		at := m.Ingress.Local
		if q, _ := s.dhcp4Of(m); q.Relayed() {
			at = q.GIAddr
		} else if !q.CIAddr.IsUnspecified() {
			return false
		}
		there, ok := conf.SubnetOf(at)
		if !ok || there.Link == sub.Link || len(conf.BehindRelay(at)) > 0 {
			return false
		}
		c.Keyword = CauseOtherLink
		c.Why = fmt.Sprintf("The client starts in subnet %v, which is not on the link of subnet %v.", there.Prefix,
			c.Subnet)
		c.Remedy = "Put both subnets into one shared network."
	}
	return true
}

// DUIDCause returns why a DHCPv6 client that renews with the server duid gets no answer. duid may be
// unknown.
func DUIDCause(duid []byte) Cause {
	return Cause{
		Keyword: CauseServerDUID,
		Why: "The client's renewals name a server DUID that the configuration does not list, so they get no " +
			"answer until the client rebinds.",
		Remedy: "Add " + cmp.Or(config.FormatHardware(duid), "the DUID of the old server") + " to server-duids.",
	}
}
