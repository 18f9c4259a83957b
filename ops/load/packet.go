package load

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/iana"
)

// request is a client's message. Addresses that are zero are omitted.
type request struct {
	kind       dhcpv4.MessageType
	xid        uint32
	secs       uint16
	hw         [6]byte
	ciaddr     netip.Addr
	requested  netip.Addr // option 50
	server     netip.Addr // option 54
	identifier []byte     // option 61; none if empty
	hostname   string     // option 12; none if empty
	vendor     string     // option 60; none if empty
	broadcast  bool       // the client can receive only broadcasts
	params     []byte     // option 55; paramsUsual if empty
}

// paramsUsual is the default request list: mask, router, name servers, domain.
var paramsUsual = []byte{1, 3, 6, 15}

// encode returns r as a UDP payload. With a relay agent it carries the agent's address and option 82.
func (r *request) encode(giaddr netip.Addr, circuit string) []byte {
	m := dhcpv4.DHCPv4{
		OpCode: dhcpv4.OpcodeBootRequest, HWType: iana.HWTypeEthernet, TransactionID: xidOf(r.xid),
		NumSeconds: r.secs, ClientIPAddr: r.ciaddr.AsSlice(), ClientHWAddr: r.hw[:], Options: dhcpv4.Options{},
	}
	if r.broadcast {
		m.SetBroadcast()
	}
	m.UpdateOption(dhcpv4.OptMessageType(r.kind))
	if r.requested.IsValid() {
		m.UpdateOption(dhcpv4.OptRequestedIPAddress(r.requested.AsSlice()))
	}
	if r.server.IsValid() {
		m.UpdateOption(dhcpv4.OptServerIdentifier(r.server.AsSlice()))
	}
	if len(r.identifier) > 0 {
		m.UpdateOption(dhcpv4.OptClientIdentifier(r.identifier))
	}
	if r.kind != dhcpv4.MessageTypeRelease && r.kind != dhcpv4.MessageTypeDecline {
		if r.hostname != "" {
			m.UpdateOption(dhcpv4.OptHostName(r.hostname))
		}
		if r.vendor != "" {
			m.UpdateOption(dhcpv4.OptClassIdentifier(r.vendor))
		}
		params := r.params
		if len(params) == 0 {
			params = paramsUsual
		}
		m.UpdateOption(dhcpv4.OptGeneric(dhcpv4.OptionParameterRequestList, params))
	}
	if giaddr.IsValid() {
		m.HopCount, m.GatewayIPAddr = 1, giaddr.AsSlice()
		if circuit != "" {
			m.UpdateOption(dhcpv4.OptRelayAgentInfo(
				dhcpv4.OptGeneric(dhcpv4.AgentCircuitIDSubOption, []byte(circuit))))
		}
	}
	return m.ToBytes()
}

func xidOf(n uint32) dhcpv4.TransactionID {
	return dhcpv4.TransactionID{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)}
}

// reply is a server's message.
type reply struct {
	replyFields
	why     string // option 56
	options dhcpv4.Options
}

// replyFields holds the fields of a reply that a client acts on.
type replyFields struct {
	kind          dhcpv4.MessageType
	xid           uint32
	yiaddr        netip.Addr
	hw            [6]byte
	server        netip.Addr // option 54
	lease, t1, t2 uint32     // seconds; t1 and t2 are 0 if absent
	hasLease      bool
}

// decode parses a UDP payload. ok is false if it is not a DHCP reply to an Ethernet client. decode keeps no
// reference to b.
func decode(b []byte) (r reply, ok bool) {
	m, err := read(b)
	if err != nil || m.OpCode != dhcpv4.OpcodeBootReply || m.HWType != iana.HWTypeEthernet ||
		len(m.ClientHWAddr) != len(r.hw) {
		return r, false
	}
	for _, octet := range m.TransactionID {
		r.xid = r.xid<<8 | uint32(octet)
	}
	r.kind, r.yiaddr, r.hw = m.MessageType(), addrOf(m.YourIPAddr), [6]byte(m.ClientHWAddr)
	r.server, r.why, r.options = addrOf(m.ServerIdentifier()), m.Message(), m.Options
	span := m.IPAddressLeaseTime(-time.Second)
	r.hasLease = span >= 0
	if r.hasLease {
		r.lease = uint32(span / time.Second)
	}
	r.t1 = uint32(m.IPAddressRenewalTime(0) / time.Second)
	r.t2 = uint32(m.IPAddressRebindingTime(0) / time.Second)
	return r, r.kind != dhcpv4.MessageTypeNone
}

// The offsets of the fields of a message (RFC 2131 §2).
const (
	xidAt     = 4
	secsAt    = 8
	ciaddrAt  = 12
	yiaddrAt  = 16
	chaddrAt  = 28
	snameAt   = 44
	fileAt    = 108
	vendAt    = 236
	optionsAt = vendAt + 4 // after the magic cookie
)

// read is like dhcpv4.FromBytes, but also parses options in file and sname (RFC 2131 §4.1). It also accepts
// messages that are full and have no End option, which some servers send.
func read(b []byte) (*dhcpv4.DHCPv4, error) {
	m, err := dhcpv4.FromBytes(b)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		m, err = dhcpv4.FromBytes(append(b[:len(b):len(b)], dhcpv4.OptionEnd.Code()))
	}
	if err != nil {
		return nil, err
	}
	overload := m.Options.Get(dhcpv4.OptionOptionOverload)
	if len(overload) != 1 {
		return m, nil
	}
	if overload[0]&1 != 0 {
		m.BootFileName, err = "", m.Options.FromBytes(b[fileAt:vendAt])
	}
	if overload[0]&2 != 0 {
		m.ServerHostName, err = "", errors.Join(err, m.Options.FromBytes(b[snameAt:fileAt]))
	}
	return m, err
}

func addrOf(a net.IP) netip.Addr {
	addr, _ := netip.AddrFromSlice(a)
	return addr.Unmap()
}
