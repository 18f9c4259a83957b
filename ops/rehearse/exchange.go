package rehearse

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"port67/ops/capture"
	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/rehearsal"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
)

const (
	// answerWait is the time for which a message waits for answers. dnsmasq probes an address for three seconds.
	answerWait = 5 * time.Second
	// queueMax is the maximum number of waiting messages, answersMax that of the answers to one message, and
	// tableMax that of the servers and of the segments that are remembered.
	queueMax   = 1 << 15
	answersMax = 8
	tableMax   = 1 << 13
)

// clientKey identifies a device: by its hardware address in DHCPv4, and by its DUID in DHCPv6.
type clientKey struct {
	id   string
	ipv6 bool
}

// exchangeKey is equal for a message, its retransmissions, and its copies on other interfaces and from other
// relay agents.
type exchangeKey struct {
	clientKey
	xid  uint32
	kind uint8 // the message type
}

// segment is an interface and VLAN of the capture, for one protocol.
type segment struct {
	number uint64
	ipv6   bool
}

// exchange is a client's message, with the answers of all servers.
type exchange struct {
	rehearsal.Message
	key      exchangeKey
	sender   storage.Client // in DHCPv6 only the key of a system's first IA
	named    netip.Addr     // the address that the client requests or uses; may be invalid
	chosen   string         // the server identifier in the message
	segment  segment
	relayed  bool
	firmware bool // the sender boots over the network
	renews   bool // the DHCPv4 client has an address
	// seeks is set if the client looks for a server, and leaves if it releases or declines an address.
	seeks, leaves bool
	answers       []rehearsal.Answer
}

// window holds the exchanges that wait for answers, in the order of the capture.
type window struct {
	queue  []*exchange
	open   map[exchangeKey]*exchange
	query4 dhcp4.Query
	query6 dhcp6.Query
}

func (w *window) pop() *exchange {
	e := w.queue[0]
	w.queue[0], w.queue = nil, w.queue[1:]
	if w.open[e.key] == e {
		delete(w.open, e.key)
	}
	return e
}

// pair adds a client's message to the window, or an answer to its exchange. It ignores other datagrams.
func (m *Move) pair(d *capture.Datagram) {
	ipv6 := d.Dst.Addr().Is6()
	e := exchange{segment: segment{d.Segment, ipv6}}
	if ipv6 && !m.read6(&e, d.Payload) || !ipv6 && !m.read4(&e, d.Payload) {
		if a, err := rehearsal.ParseAnswer(d.Payload, ipv6); err == nil {
			m.answered(&a, d.Src.Addr())
		}
		return
	}
	// The copy of an unanswered message is an exchange of its own, so that it waits as long for its answer.
	first := m.open[e.key]
	if first != nil && first.named == e.named && (len(first.answers) > 0 || first.relayed && !e.relayed) {
		return
	}
	e.Message = rehearsal.Message{
		Time: d.Time, Payload: bytes.Clone(d.Payload), Ingress: dhcp.Ingress{Src: d.Src, Dst: d.Dst.Addr()},
	}
	if ipv6 {
		e.Ingress.Hardware = string(d.Frame)
	}
	kept := e
	m.open[e.key], m.queue = &kept, append(m.queue, &kept)
}

// read4 fills in e, and reports whether b is a DHCPv4 message that a client sends.
func (w *window) read4(e *exchange, b []byte) bool {
	q := &w.query4
	if len(b) == 0 || b[0] != 1 || wire4.ParseInto(q, b) != nil || q.Type > dhcp4.Inform {
		return false
	}
	key, ok := q.ClientKey()
	info, _ := q.Options.Get(82)
	e.sender = storage.Client{Key: key, HType: q.HType, CHAddr: string(q.Hardware()), RelayInfo: string(info)}
	e.key = exchangeKey{clientKey{id: e.sender.CHAddr}, q.XID, uint8(q.Type)}
	e.relayed, e.seeks = q.Relayed(), q.Type == dhcp4.Discover || q.Type == 0
	e.firmware, e.renews = q.Firmware(), !q.CIAddr.IsUnspecified()
	e.leaves = q.Type == dhcp4.Release || q.Type == dhcp4.Decline
	if asked, _ := q.Options.Get(50); len(asked) == 4 {
		e.named = netip.AddrFrom4([4]byte(asked))
	} else if !q.CIAddr.IsUnspecified() {
		e.named = q.CIAddr
	}
	if id, named := q.ServerID(); named {
		e.chosen = string(id.AsSlice())
	}
	return ok
}

// read6 is read4 for DHCPv6. A CONFIRM is left out, because its answer depends only on the link.
func (w *window) read6(e *exchange, b []byte) bool {
	q := &w.query6
	if wire6.ParseInto(q, b) != nil || !slices.Contains([]dhcp6.MessageType{
		dhcp6.Solicit, dhcp6.Request, dhcp6.Renew, dhcp6.Rebind, dhcp6.Release, dhcp6.Decline,
		dhcp6.InformationRequest,
	}, q.Type) {
		return false
	}
	e.key = exchangeKey{clientKey{string(q.ClientID), true}, q.XID, uint8(q.Type)}
	e.relayed, e.seeks, e.chosen = len(q.Relays) > 0, q.Type == dhcp6.Solicit, string(q.ServerID)
	e.leaves = q.Type == dhcp6.Release || q.Type == dhcp6.Decline
	e.firmware = q.Firmware()
	if len(q.IAs) > 0 && !e.firmware { // Each card has its own IAID, but firmware may choose one at each start.
		e.sender.Key = lease.AddressesKey(q.IAs[0].IAID, q.ClientID)
		if q.IAs[0].Kind == dhcp6.IAPD {
			e.sender.Key = lease.PrefixesKey(q.IAs[0].IAID, q.ClientID)
		}
	}
	for _, ia := range q.IAs {
		if len(ia.Leases) > 0 && !e.named.IsValid() && !ia.Leases[0].Addr.IsUnspecified() {
			e.named = ia.Leases[0].Addr
		}
	}
	return true
}

// answered adds an answer from the address src to its exchange, if that is in the window.
func (m *Move) answered(a *rehearsal.Answer, src netip.Addr) {
	if a.Server == "" { // BOOTP
		a.Server = string(src.AsSlice())
	}
	if s := m.server(a.Server, a.IPv6, src); s != nil {
		s.answers = true
		for _, l := range a.Leases {
			m.recognize(s, l.Addr)
			s.old = s.old || !s.fixed && m.servesOmitted(a, l.Addr)
		}
	}
	kinds := []uint8{uint8(dhcp4.Request), uint8(dhcp4.Inform), uint8(dhcp4.Discover), 0}
	switch {
	case a.IPv6:
		kinds = []uint8{
			uint8(dhcp6.Request), uint8(dhcp6.Renew), uint8(dhcp6.Rebind), uint8(dhcp6.InformationRequest),
			uint8(dhcp6.Solicit),
		}
		if a.Kind == rehearsal.Offer {
			kinds = kinds[4:]
		}
	case a.Kind == rehearsal.Offer:
		kinds = kinds[2:3]
	case a.Kind == rehearsal.Information: // Also the offer of a boot server, which has no address.
		kinds = kinds[1:3]
	}
	for _, kind := range kinds {
		e := m.open[exchangeKey{clientKey{a.Client, a.IPv6}, a.XID, kind}]
		if e == nil {
			continue
		}
		same := func(b rehearsal.Answer) bool { return b.Server == a.Server }
		if len(e.answers) < answersMax && !slices.ContainsFunc(e.answers, same) {
			e.answers = append(e.answers, *a)
		}
		return
	}
}

// knownServer is a server identifier that occurs in the capture.
type knownServer struct {
	name string
	// old is set for the old server and its failover partner. fixed is set if Options.Servers has decided that.
	old, fixed bool
	answers    bool // the capture has an answer of the server
}

// server returns the server with an identifier, or nil if there are too many. src is the source of its
// answer, or invalid.
func (m *Move) server(id string, ipv6 bool, src netip.Addr) *knownServer {
	s := m.servers[id]
	if s != nil && (s.answers || !src.IsValid()) || s == nil && len(m.servers) >= tableMax {
		return s
	}
	if s == nil {
		s = new(knownServer)
		m.servers[id] = s
	}
	if !ipv6 {
		src, _ = netip.AddrFromSlice([]byte(id))
	}
	if s.name = src.String(); !src.IsValid() {
		s.name = config.FormatHardware([]byte(id))
	}
	s.fixed = slices.ContainsFunc(m.Servers, func(a netip.Addr) bool { return a.Is6() == ipv6 })
	s.old = s.old || slices.Contains(m.Servers, src) || !s.fixed && ipv6 && m.stateless6()
	return s
}

// stateless6 reports whether the old server serves DHCPv6 without pools, so that no address identifies it.
func (m *Move) stateless6() bool {
	serves := false
	for _, sub := range m.imported.Subnets() {
		if sub.Prefix.Addr().Is6() {
			if serves = true; len(sub.Pools) > 0 || len(sub.Delegating()) > 0 {
				return false
			}
		}
	}
	return serves
}

// recognize counts s as an old server if it assigns address a, and a is in the old server's files.
func (m *Move) recognize(s *knownServer, a netip.Addr) {
	if s == nil || s.old || s.fixed {
		return
	}
	s.old = m.leased[a]
	if sub, ok := m.imported.SubnetOf(a); ok {
		_, pooled := sub.PoolOf(a)
		_, reserved := sub.ReservationAt(a)
		s.old = s.old || pooled || reserved
	}
}

// isOld reports whether a server identifier belongs to an old server.
func (m *Move) isOld(id string) bool { s := m.servers[id]; return s != nil && s.old }

// listServers puts the names of the servers into the result.
func (m *Move) listServers() {
	r := &m.result
	for _, s := range m.servers {
		if s.old {
			r.Servers = append(r.Servers, s.name)
		} else if s.answers {
			r.Others = append(r.Others, s.name)
		}
	}
	slices.Sort(r.Servers)
	slices.Sort(r.Others)
	r.Servers, r.Others = slices.Compact(r.Servers), slices.Compact(r.Others)
}
