package lastseen

import (
	"encoding/hex"
	"math"
	"net/netip"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp4"
	"port67/server/dhcp4/wire4"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/server/diag/search"
	"port67/storage/lease"
	"port67/storage/option/opt4"
)

// Client identifies the sender of a message. In DHCPv4 it consists of both the hardware address and the
// client identifier, so that machines that share an identifier have a message each. It points into the
// message.
type Client struct {
	hardware, id []byte
	ipv6         bool
	// phase and kind describe the message, and are not a part of the identity.
	phase Phase
	kind  uint16
}

// ClientOf4 returns the sender of a DHCPv4 message.
func ClientOf4(q *dhcp4.Query) Client {
	id, _ := q.Options.Get(opt4.ClientID)
	if len(id) < dhcp4.ClientIDLenMin || len(id) > math.MaxUint8 {
		id = nil
	}
	return Client{hardware: q.Hardware(), id: id, phase: phase4(q), kind: kind4(q)}
}

// ClientOf6 returns the sender of a DHCPv6 message.
func ClientOf6(q *dhcp6.Query) Client {
	return Client{id: q.ClientID, ipv6: true, phase: phase6(q), kind: kind6(q)}
}

// Details holds the fields of a message that describe its client.
type Details struct {
	Type string // as the RFCs write it
	XID  uint32
	// Begins is true for the first message of a transaction: a DISCOVER or a SOLICIT.
	Begins bool
	Phase  Phase
	// Kind tells the programs of one machine apart, such as its boot loader and its system.
	Kind uint16
	// Client is the client's key. In DHCPv6, it is the key of the machine.
	Client   lease.Key
	Hardware string // raw octets; empty if unknown
	Hostname string
	// VendorClass holds raw octets. Several classes of a DHCPv6 client are separated by commas.
	VendorClass string
	// SentNames are the names in the FQDN option and in the host name option as printable text. A name is empty
	// if it is missing, or equal to Hostname.
	SentNames [2]string
	// Relay is the relay agent's address on the client's link. It is invalid for a direct message.
	Relay     netip.Addr
	RelayInfo string // as in lease.Lease
	// Address is the address that a DHCPv4 client has or requests. It may be invalid.
	Address netip.Addr
	// Server is the server that the client names: an address, or a DUID in hex digits. It may be empty.
	Server string
	// WantsAddress, WantsPrefix and WantsTemporary are true if a DHCPv6 message has an IA_NA, an IA_PD or an
	// IA_TA.
	WantsAddress, WantsPrefix, WantsTemporary bool
}

// Parser holds the memory for parsing one message after another. The zero Parser is ready for use.
type Parser struct {
	v4 dhcp4.Query
	v6 dhcp6.Query
}

// parse parses m, and returns its sender. It returns false if m is malformed.
func (p *Parser) parse(m *Message) (Client, bool) {
	if m.IsIPv6() {
		err := wire6.ParseInto(&p.v6, m.Payload)
		return ClientOf6(&p.v6), err == nil
	}
	err := wire4.ParseInto(&p.v4, m.Payload)
	return ClientOf4(&p.v4), err == nil
}

// Details returns what m says about its client. The result is zero if m has no well-formed payload.
func (m *Message) Details() Details { return new(Parser).Details(m) }

// Details is like Message.Details, and allocates less.
func (p *Parser) Details(m *Message) Details {
	switch c, ok := p.parse(m); {
	case !ok:
		return Details{}
	case c.ipv6:
		return details6(&p.v6, m)
	}
	return details4(&p.v4)
}

// sender is like Details, but sets only the fields that identify the client.
func (p *Parser) sender(m *Message) Details {
	switch c, ok := p.parse(m); {
	case !ok:
		return Details{}
	case c.ipv6:
		return sender6(&p.v6, m)
	}
	return sender4(&p.v4)
}

// sender4 sets Client and Hardware.
func sender4(q *dhcp4.Query) (d Details) {
	d.Client, _ = q.ClientKey()
	d.Hardware = string(q.Hardware())
	return d
}

// sender6 sets Client, Hardware and RelayInfo.
func sender6(q *dhcp6.Query, m *Message) (d Details) {
	d.Client = dhcp6.Machine(q)
	d.Hardware, d.RelayInfo = q.Origin(&dhcp.Ingress{Src: m.Src, Hardware: m.Frame})
	return d
}

func details4(q *dhcp4.Query) Details {
	info, _ := q.Options.Get(opt4.RelayInfo)
	d := sender4(q)
	d.Type = q.Type.Word()
	d.XID = q.XID
	d.Begins = q.Type == dhcp4.Discover
	d.Hostname = q.Hostname()
	d.RelayInfo = string(info)
	d.Phase = phase4(q)
	d.Kind = kind4(q)
	d.setSentNames(q.SentNames())
	class, _ := q.Options.Get(opt4.VendorClass)
	d.VendorClass = string(class)
	if q.Relayed() {
		d.Relay = q.GIAddr
	}
	if d.Address = q.CIAddr; q.CIAddr.IsUnspecified() {
		requested, _ := q.Options.Get(opt4.RequestedAddress)
		d.Address, _ = netip.AddrFromSlice(requested)
	}
	if server, ok := q.ServerID(); ok {
		d.Server = server.String()
	}
	return d
}

func details6(q *dhcp6.Query, m *Message) Details {
	d := sender6(q, m)
	d.Type = q.Type.Word()
	d.XID = q.XID
	d.Begins = q.Type == dhcp6.Solicit
	d.Hostname = q.Hostname()
	d.Server = hex.EncodeToString(q.ServerID)
	d.Phase = phase6(q)
	d.Kind = kind6(q)
	d.setSentNames(q.SentName(), "")
	d.Relay = q.RelayAddress(m.Src.Addr())
	d.WantsAddress, d.WantsPrefix, d.WantsTemporary = q.Has(dhcp6.IANA), q.Has(dhcp6.IAPD), q.Temporary
	d.VendorClass = q.VendorClass()
	return d
}

func (d *Details) setSentNames(fqdn, plain string) {
	for i, name := range [...]string{fqdn, plain} {
		if name != d.Hostname && name != "" {
			d.SentNames[i] = search.Legible(name)
		}
	}
}

// hasOtherName reports whether m has a name that is not a valid DNS name, so that no lease stores it.
func (p *Parser) hasOtherName(m *Message) bool {
	var fqdn, plain string
	if c, ok := p.parse(m); ok && c.ipv6 {
		fqdn = p.v6.SentName()
	} else if ok {
		fqdn, plain = p.v4.SentNames()
	}
	return dhcp.CleanHostname(fqdn) != fqdn || dhcp.CleanHostname(plain) != plain
}

// sameTime is the maximum difference between the times at which nodes record one transaction.
const sameTime = time.Second

// Supersedes reports whether m describes a client better than other, which may come from another node.
// Usually that is the newer message. Within one transaction the times are too close to compare, so the later
// step takes precedence, and then the node that has answered.
func (m *Message) Supersedes(other *Message) bool {
	if m.Time.Sub(other.Time).Abs() < sameTime {
		switch a, b := m.Details(), other.Details(); {
		case a.XID != b.XID && !m.IsIPv6(): // In DHCPv6, each step has its own transaction ID.
		case a.Begins != b.Begins:
			return b.Begins
		case m.Leases[0].Addr.IsValid() != other.Leases[0].Addr.IsValid() && a.Type == b.Type:
			return m.Leases[0].Addr.IsValid()
		}
	}
	return m.Time.After(other.Time)
}
