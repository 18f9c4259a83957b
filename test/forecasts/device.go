package forecasts

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// Server answers a DHCPv4 message from the address src, which is unspecified for a broadcast on the server's
// link. It returns nil if there is no answer.
type Server interface {
	Exchange(payload []byte, src netip.Addr) []byte
}

// seen says which messages of a device are recorded before the forecast.
type seen uint8

const (
	seenStarting seen = iota // its start, and perhaps a renewal
	seenRenewing
	seenNever
)

// device is a machine with a system, and perhaps firmware that boots over the network without an identifier.
type device struct {
	n                    byte
	agent                netip.Addr // invalid on the server's link
	vendor, circuit      string
	identifier, netboots bool
	reboots              bool // the system remembers its address over a restart
	seen                 seen

	xid  byte
	addr netip.Addr // of the system; invalid if it has none
}

// ack holds the address and settings after one step. It is zero if the client has no address.
type ack struct {
	addr     netip.Addr
	settings string
}

func (d *device) hardware() net.HardwareAddr { return net.HardwareAddr{2, 0x67, 0, 0, 0, d.n} }
func (d *device) name() string               { return d.hardware().String() }

// String describes the device.
func (d *device) String() string {
	return fmt.Sprintf("%s at %v through %v, vendor %q, circuit %q, identifier %v, netboots %v, seen %s",
		d.name(), d.addr, d.agent, d.vendor, d.circuit, d.identifier, d.netboots,
		[...]string{"starting", "renewing", "never"}[d.seen])
}

// send sends a message of the firmware or the system, and returns the answer or nil. If from is valid, the
// message is a unicast from that address.
func (d *device) send(s Server, firmware bool, from netip.Addr, parts ...dhcpv4.Modifier) *dhcpv4.DHCPv4 {
	option := func(code dhcpv4.OptionCode, value string) {
		parts = append(parts, dhcpv4.WithGeneric(code, []byte(value)))
	}
	option(dhcpv4.OptionParameterRequestList, "\x01\x06\x2a\x43")
	if firmware {
		option(dhcpv4.OptionClassIdentifier, "PXEClient")
	} else if d.vendor != "" {
		option(dhcpv4.OptionClassIdentifier, d.vendor)
	}
	if d.identifier && !firmware {
		option(dhcpv4.OptionClientIdentifier, "\x01"+string(d.hardware()))
	}
	if !from.IsValid() && d.agent.IsValid() {
		from, parts = d.agent, append(parts, dhcpv4.WithGatewayIP(d.agent.AsSlice()))
		if d.circuit != "" {
			option(dhcpv4.OptionRelayAgentInformation, "\x01\x04"+d.circuit)
		}
	}
	d.xid++
	m, _ := dhcpv4.New(append(parts, dhcpv4.WithHwAddr(d.hardware()),
		dhcpv4.WithTransactionID(dhcpv4.TransactionID{0x67, 0, d.n, d.xid}))...) // No modifier fails.
	answer, _ := dhcpv4.FromBytes(s.Exchange(m.ToBytes(), cmp.Or(from, netip.IPv4Unspecified())))
	return answer
}

// ackOf returns the content of an ACK. The lease time counts only at a start, as a renewal may tell less.
func ackOf(m *dhcpv4.DHCPv4, starts bool) (a ack) {
	if m == nil || m.MessageType() != dhcpv4.MessageTypeAck {
		return a
	}
	a.addr, _ = netip.AddrFromSlice(m.YourIPAddr.To4())
	a.settings = fmt.Sprint(m.DNS(), m.NTPServers(), cmp.Or(m.BootFileName, m.BootFileNameOption()))
	if starts {
		a.settings += m.IPAddressLeaseTime(0).String()
	}
	return a
}

func request() dhcpv4.Modifier { return dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest) }

// acquire gets an address with DISCOVER and REQUEST.
func (d *device) acquire(s Server, firmware bool) ack {
	offer := d.send(s, firmware, netip.Addr{}, dhcpv4.WithMessageType(dhcpv4.MessageTypeDiscover))
	if offer == nil {
		return ack{}
	}
	return ackOf(d.send(s, firmware, netip.Addr{}, request(),
		dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(offer.YourIPAddr)),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(offer.ServerIdentifier()))), true)
}

// start starts the device, with its firmware if netboot is set.
func (d *device) start(s Server, netboot bool) (firmware, system ack) {
	if netboot && d.netboots {
		firmware = d.acquire(s, true)
	}
	if d.reboots && d.addr.IsValid() {
		system = ackOf(d.send(s, false, netip.Addr{}, request(),
			dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(d.addr.AsSlice()))), false)
	}
	if !system.addr.IsValid() {
		system = d.acquire(s, false)
	}
	d.addr = system.addr
	return firmware, system
}

// renew renews by unicast. Without an answer the device rebinds, and without an ACK it starts over.
func (d *device) renew(s Server) (a ack) {
	if d.addr.IsValid() {
		own := dhcpv4.WithClientIP(d.addr.AsSlice())
		answer := d.send(s, false, d.addr, request(), own)
		if answer == nil {
			answer = d.send(s, false, netip.Addr{}, request(), own)
		}
		a = ackOf(answer, false)
	}
	if !a.addr.IsValid() {
		a = d.acquire(s, false)
	}
	d.addr = a.addr
	return a
}
