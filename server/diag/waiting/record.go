package waiting

import (
	"errors"
	"hash/crc32"
	"net/netip"
	"slices"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
	"port67/server/dhcp4"
	"port67/server/dhcp6"
	"port67/server/diag/delivery"
	"port67/storage/lease"
	"port67/storage/option/opt4"
	"port67/storage/option/opt6"
)

// Record describes an exchange of either protocol that has ended.
type Record struct {
	Ingress  *dhcp.Ingress
	Origin   delivery.Origin
	Exchange dhcp.Exchange
	Turn     turn.Reason
	Outcome  outcome.Outcome
	Err      error
	BootFile bool // the reply names a boot file
	// LeaseTime is the valid lifetime of the first lease that the reply grants, or 0.
	LeaseTime lease.Seconds
}

// step is the part of a handshake to which a message belongs.
type step uint8

const (
	seeks step = iota + 1
	requests
	declines
	renews
)

// message is a client's attempt to get an address, with its outcome.
type message struct {
	Cause
	step     step
	time     time.Time
	upper    lease.Instant // an upper bound on the cluster time; 0 if unknown
	exchange dhcp.Exchange
	turn     turn.Reason
	failure  *outcome.SendError
	inUse    *dhcp4.PassedOver // as in Attempt

	key      lease.Key
	hardware string // may be empty
	classes  []string
	relay    netip.Addr
	iface    string
	// program is a checksum of the options in which the firmware, the installer and the system of one machine
	// differ.
	program uint32
	// named is true if a request names this node alone, so that the client has received this node's offer.
	named bool
	// boots is true if the client is firmware, and the reply names a boot file. needsProxy is true if the reply
	// to firmware names none, so that the firmware ignores it unless a proxy DHCP server answers too.
	boots, needsProxy bool
	// besides is as in Device.
	besides bool
	// renewsWithin is the lifetime of the address of a router that has got no prefix, and otherwise 0.
	renewsWithin time.Duration
}

// final reports whether the client does not ask again until it renews.
func (m *message) final() bool { return m.renewsWithin > 0 }

// tells reports whether the record says anything about its client.
func (r *Record) tells(s step) bool {
	switch r.Outcome {
	case outcome.HandledElsewhere, outcome.NotHolder:
		return s == declines // All nodes may grant a lease, but only one commits its DECLINE.
	case outcome.Duplicate, outcome.UnicastIgnored:
		return false
	case outcome.UnknownClient: // Another server may confirm the address. Otherwise the client begins anew.
		return false
	}
	return true
}

func (r *Record) message(s step, link string, firmware bool) message {
	m := message{step: s, exchange: r.Exchange, turn: r.Turn, iface: r.Ingress.Interface}
	m.Cause = Cause{Outcome: countedAs(r.Outcome), Link: link}
	m.failure, _ = errors.AsType[*outcome.SendError](r.Err)
	m.besides = s == renews
	m.boots = firmware && r.BootFile
	m.needsProxy = firmware && !r.BootFile
	if s == seeks && Grants(r.Outcome) { // Rapid commit and BOOTP have no separate request.
		m.step = requests
	}
	return m
}

func step4(q *dhcp4.Query) step {
	switch {
	case q.Type == dhcp4.Decline:
		return declines
	case q.Type == dhcp4.Discover, q.Type == 0 && q.CIAddr.IsUnspecified():
		return seeks
	case q.Type == dhcp4.Request && q.CIAddr.IsUnspecified():
		return requests
	case q.Type == dhcp4.Request:
		return renews
	}
	return 0
}

// Read4 enters a DHCPv4 exchange, if its client has no address yet, or cannot renew its lease.
func (t *Table) Read4(r *Record, q *dhcp4.Query, d *dhcp4.Decision) {
	if step4(q) == 0 || !r.tells(step4(q)) {
		return
	}
	m := r.message(step4(q), d.Path.Link, q.Firmware())
	m.hardware = string(q.Hardware())
	m.classes = d.Classes
	if r.Outcome == outcome.AddressesInUse && len(d.PassedOver) > 0 {
		m.inUse = new(d.PassedOver[0])
	}
	m.key = d.Key
	if m.key == "" {
		m.key, _ = q.ClientKey()
	}
	for _, code := range [...]uint8{opt4.ParameterList, opt4.VendorClass, opt4.UserClass} {
		data, _ := q.Options.Get(code)
		m.program = crc32.Update(m.program, crc32.IEEETable, data)
	}
	if q.Relayed() {
		m.relay = q.GIAddr
	}
	switch {
	case m.Outcome == outcome.UnknownLink && q.Relayed():
		m.Link, m.Addr = "", d.LinkAddress()
	case m.Link == "", m.Outcome == outcome.UnknownRelay, m.Outcome == outcome.UntrustedRelay:
		m.Addr = m.relay
	}
	server, selects := q.ServerID()
	if in := r.Ingress; selects && d.Config != nil && !d.Config.IsSharedIdentifier(server) {
		m.named = server == in.Local || server == in.Dst && !slices.Contains(in.Loopback, server)
	}
	if !needsNoAddress(&m) {
		t.enter(r.Origin, &m)
		return
	}
	t.remove(r.Origin, &m)
	// A node without contact may not know all members.
	chosen := m.Outcome == outcome.OtherServer && m.step == requests && q.NamesAddress()
	if chosen && server.IsGlobalUnicast() && t.Node.InTouch() {
		m.Addr = server
		t.enter(r.Origin, &m)
	}
}

// needsNoAddress reports whether the client of m wants no address, or asks another server. A renewal counts
// only if its whole link is refused, because the client can otherwise rebind, or get another address.
func needsNoAddress(m *message) bool {
	if m.step == renews {
		return !refusesLink(m.Outcome)
	}
	foreignLink := m.Outcome == outcome.UnknownLink && m.step == requests
	return foreignLink || m.Outcome == outcome.OtherServer || m.Outcome == outcome.AddressNotNeeded
}

func step6(q *dhcp6.Query) step {
	switch {
	case !q.Has(dhcp6.IANA) && !q.Has(dhcp6.IAPD):
		return 0
	case q.Type == dhcp6.Solicit:
		return seeks
	case q.Type == dhcp6.Request:
		return requests
	case q.Type == dhcp6.Decline:
		return declines
	case q.Type == dhcp6.Renew, q.Type == dhcp6.Rebind:
		return renews
	}
	return 0
}

// Read6 is Read4 for DHCPv6. noPrefix is the reason why a router got no prefix, or 0. Such a router has an
// entry of its own, even if it gets an address. Its renewals count, because it sends no other message while
// it has an address.
func (t *Table) Read6(r *Record, q *dhcp6.Query, d *dhcp6.Decision, noPrefix outcome.Outcome) {
	if step6(q) == 0 || !r.tells(step6(q)) {
		return
	}
	m := r.message(step6(q), d.Path.Link, q.Firmware())
	m.key = dhcp6.Machine(q)
	m.hardware, _ = q.Origin(r.Ingress)
	m.classes = d.Classes
	m.relay = q.RelayAddress(r.Ingress.Src.Addr())
	m.Prefixes = !q.Has(dhcp6.IANA) && (m.Outcome.LacksAddress() || m.Outcome == outcome.OverLimit)
	for _, code := range [...]uint16{opt6.ORO, opt6.UserClass, opt6.VendorClass} {
		data, _ := q.Option(code)
		m.program = crc32.Update(m.program, crc32.IEEETable, data)
	}
	if m.Link == "" {
		m.Addr = m.relay
	}
	if needsNoAddress(&m) {
		t.remove(r.Origin, &m)
	} else if !m.Prefixes || noPrefix == 0 {
		t.enter(r.Origin, &m)
	}
	m.Prefixes = true
	switch {
	case m.step == renews && !Grants(r.Outcome): // The router begins anew.
	case Grants(r.Outcome) && !q.Has(dhcp6.IAPD):
		t.removeRouter(r.Origin, &m)
	case m.step == renews && noPrefix == 0 && q.Has(dhcp6.IAPD): // The state may not show this renewal.
		t.remove(r.Origin, &m)
	case noPrefix != 0:
		m.Outcome = noPrefix
		m.besides = q.Has(dhcp6.IANA)
		if q.Type != dhcp6.Solicit { // After a rapid commit, a router counts from its first renewal.
			m.renewsWithin = time.Duration(min(r.LeaseTime, knownFor)) * time.Second
		}
		t.enter(r.Origin, &m)
	}
}
