package dhcp4

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"port67/internal/feature"
	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// The maximum sizes of client-supplied values that are stored in the log. A single option has at most 255
// octets, but the fragments of an option are concatenated (RFC 3396).
const (
	clientIDLenMax  = 255
	relayInfoLenMax = 1024
)

var broadcastAddr = netip.AddrFrom4([4]byte{255, 255, 255, 255})

// ClientIDLenMin is the minimum length of a client identifier (RFC 2132 §9.14). A shorter one is ignored.
const ClientIDLenMin = 2

// ClientKey returns the key that identifies the client: its client identifier, otherwise its hardware type
// and address (V4-080, V4-081; RFC 2131 §4.2). An identifier is ignored if it is shorter than two octets
// (V4-084), too long for a single option, or made from an Ethernet address that identifies no machine.
// ClientKey returns false if nothing identifies the client (V4-007).
func (q *Query) ClientKey() (lease.Key, bool) {
	if q.Type == 0 {
		return q.bootKey()
	}
	id, _ := q.Options.Get(opt4.ClientID)
	blank := len(id) == 7 && id[0] == 1 && !lease.Identifies(id[1:]) // Type and address (RFC 2132 §9.14).
	if len(id) >= ClientIDLenMin && len(id) <= clientIDLenMax && !blank {
		return lease.ClientIDKey(id), true
	}
	if hw := q.Hardware(); q.HType != 0 && len(hw) > 0 {
		return lease.HardwareKey(q.HType, hw), true
	}
	return "", false
}

// transaction returns the Transaction of q for the client with key k.
func (q *Query) transaction(k lease.Key) dhcp.Transaction {
	return dhcp.Transaction{Key: k, XID: q.XID, HType: q.HType, HLen: q.HLen, CHAddr: q.CHAddr}
}

// recognised returns the Sender with the identity under which a was offered to it. Some firmware sends a
// client identifier in its DISCOVER but not in its REQUEST, or the reverse
// (design/clients.md#missing-identifiers). The client is the same if it continues the transaction from the
// same hardware address or, for an offer made through the log, if a is held for the same machine. From then
// on, the client is known by its identifier.
func (c *chooser) recognised(a netip.Addr) Sender {
	s := c.Sender
	if c.view.Level() < feature.VaryingIDs || len(s.query.Hardware()) == 0 {
		return s
	}
	holder, key := s.Holder, lease.Key("")
	if to, held, ok := c.self.Offers.To(a); ok {
		if held.Transaction != s.query.transaction(held.Transaction.Key) {
			return s
		}
		holder, key = to, held.Transaction.Key
	} else if l, ok := c.leaseAt(a); ok && l.StatusAt(c.view.Clock()) == lease.Offered &&
		l.Has(s.query.HType, string(s.query.Hardware())) {
		key = l.Client
	}
	if key == "" || key.IsHardware() == s.Key.IsHardware() {
		return s
	}
	s.Holder, s.varies = holder, true
	if s.Key.IsHardware() {
		s.Key, s.keys = key, s.query.keys(key)
	}
	return s
}

// asHolderOf returns the Sender of a renewal or rebinding of a. If the message has no client identifier, and
// comes from the card of the running lease, the Sender gets the identifier of that lease. The sender already
// has the address, so the answer gives it to nobody new. The lease gets no mark, so a host that shares the
// card still gets another address when it boots (design/clients.md#missing-identifiers).
//
// A sender that had the lease before its holder is another machine. So may any sender be, if a restore has
// left the lease uncertain.
func (c *chooser) asHolderOf(a netip.Addr) Sender {
	s := c.Sender
	if !s.Key.IsHardware() {
		return s
	}
	l, _ := c.leaseAt(a)
	isRunning := l.StatusAt(c.view.Clock()) == lease.Bound && l.Restored != lease.Uncertain
	if !isRunning || l.Client.IsHardware() || l.Varies || l.Hardware() != s.Key {
		return s
	}
	if c.view.Displaced(&l, &storage.Client{Key: s.Key, CHAddr: l.CHAddr}) {
		return s
	}
	s.Key = l.Client
	s.keys = s.query.keys(l.Client)
	return s
}

// holder returns the key under which offers are held for the client, on a link that matches clients by m.
func (q *Query) holder(k lease.Key, m config.Match) lease.Key {
	hw := q.Hardware()
	switch {
	case q.HType == 0 || len(hw) == 0:
	case m == config.MatchHardware:
		return lease.HardwareKey(q.HType, hw)
	case m == config.MatchBoth:
		return k.On(q.HType, hw)
	}
	return k
}

// owns reports whether l belongs to the client, according to this node's state. The log applies more rules.
func (s *Sender) owns(l *lease.Lease) bool {
	match := config.MatchStrict
	if s.place.link != nil {
		match = s.place.link.Identity.Match
	}
	same := l.HType == s.query.HType && l.CHAddr == string(s.query.Hardware())
	switch match {
	case config.MatchHardware:
		return same && l.CHAddr != "" || l.CHAddr == "" && l.Client == s.Key
	case config.MatchBoth:
		return same && (l.Client == s.Key || l.Varies && s.Key.IsHardware())
	}
	return l.Client == s.Key || same && l.Varies && s.Key.IsHardware()
}

// Firmware reports whether the client identifies itself as network boot firmware: PXE, HTTP boot or iPXE.
func (q *Query) Firmware() bool {
	if q.Type == 0 {
		return false
	}
	class, _ := q.Options.Get(opt4.UserClass)
	return q.boots() || string(class) == "iPXE" || string(class) == "\x04iPXE"
}

// Relayed reports whether the message came through a relay agent. A giaddr that cannot receive a reply is
// ignored (V4-010).
func (q *Query) Relayed() bool { return unicast(q.GIAddr) }

// Hardware returns the used part of CHAddr, or nothing if that identifies no machine. The slice points into
// q.
func (q *Query) Hardware() []byte {
	hw := q.CHAddr[:min(int(q.HLen), len(q.CHAddr))]
	if !lease.Identifies(hw) {
		return nil
	}
	return hw
}

// keys returns every Key by which a reservation could match the client.
func (q *Query) keys(k lease.Key) []lease.Key {
	hw := q.Hardware()
	card := lease.HardwareKey(q.HType, hw)
	if q.HType == 0 || len(hw) == 0 || card == k {
		return []lease.Key{k}
	}
	return []lease.Key{k, card}
}

// addr returns the address in option code; one of a wrong length is ignored (V4-016).
func (q *Query) addr(code uint8) (netip.Addr, bool) {
	b, _ := q.Options.Get(code)
	return addrOf(b)
}

// asked returns the lease time that the client asks for, 0 if it does not (V4-073).
func (q *Query) asked() lease.Seconds {
	b, _ := q.Options.Get(opt4.LeaseTime)
	if len(b) != 4 {
		return 0
	}
	return lease.Seconds(binary.BigEndian.Uint32(b))
}

// secs returns the seconds since the client began, correcting a swapped byte order (HA-003).
func (q *Query) secs() uint16 {
	if q.Secs&0xff == 0 {
		return q.Secs >> 8
	}
	return q.Secs
}

// renewable reports whether the client can be told to renew by a DHCPFORCERENEW that names this exchange
// (RFC 6704 §3.1.1).
func (q *Query) renewable() bool {
	algorithms, ok := q.Options.Get(opt4.NonceCapable)
	return ok && q.XID != 0 && AcceptsForceRenew(algorithms)
}

// exchange returns the XID to store in commands, or 0 if the client does not support DHCPFORCERENEW.
func (q *Query) exchange() uint32 {
	if q.renewable() {
		return q.XID
	}
	return 0
}

// client returns the description of the client for commands.
func (q *Query) client(k lease.Key, classes []string) storage.Client {
	return storage.Client{
		Key: k, HType: q.HType, CHAddr: string(q.Hardware()),
		Hostname: q.Hostname(), Classes: classes, RelayInfo: q.relayInfo(), Firmware: q.Firmware(),
		XID: q.exchange(),
	}
}

// relayInfo returns option 82 for commands, or "" if it is too long.
func (q *Query) relayInfo() string {
	b, _ := q.Options.Get(opt4.RelayInfo)
	if len(b) > relayInfoLenMax {
		return ""
	}
	return string(b)
}

// reservation returns the client's reservation on link, which may be nil.
func (s *Sender) reservation(link *config.Link) (*config.CompiledReservation, bool) {
	if link == nil {
		return nil, false
	}
	id := s.identity()
	r, ok := link.ReservationFor(&id)
	if ok && s.unlabelled && r.Labels != nil {
		bare := *r
		bare.Labels = nil
		return &bare, true
	}
	return r, ok
}

// identity returns the identifiers by which reservations can match the client.
func (s *Sender) identity() config.ClientIdentity {
	relayInfo := ""
	if s.Config.ReservesPlaces() {
		relayInfo = string(s.relayInfo)
	}
	classes := s.Classes
	if s.class != "" {
		classes = append(slices.Clip(classes), s.class)
	}
	return s.Config.IdentityOf(s.Key, s.keys[len(s.keys)-1], relayInfo, classes)
}

// addrOf reads an address of four octets.
func addrOf(b []byte) (netip.Addr, bool) {
	if len(b) != 4 {
		return netip.Addr{}, false
	}
	return netip.AddrFrom4([4]byte(b)), true
}

// unicast reports whether a datagram can be addressed to a.
func unicast(a netip.Addr) bool {
	const loopback, multicast = 127, 224 // The addresses above the multicast range are reserved.
	if !a.Is4() {
		return false
	}
	b := a.As4()
	return b != [4]byte{} && b[0] != loopback && b[0] < multicast
}
