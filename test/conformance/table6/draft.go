package table6

import (
	"net"
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/test/clients"
)

// The addresses of the test network, as configured in the folder network.
var (
	serverAddr = netip.MustParseAddr("2001:db8:67::2")
	relayAddr  = netip.MustParseAddr("2001:db8:67::1") // the relay agent nearest to the server
	servers    = netip.MustParseAddr("ff02::1:2")      // all servers and relay agents on a link
)

const (
	clientPort = 546
	serverPort = 547
)

// Draft is a datagram to be sent.
type Draft struct {
	Message *dhcpv6.Message
	Whole   dhcpv6.DHCPv6 // the outermost relay message, or Message if not relayed
	// Octets, if not nil, changes the encoded datagram, so that it can be malformed.
	Octets   func(b []byte) []byte
	Hardware [6]byte // the hardware address of the frame's sender
	Src      netip.AddrPort
	Dst      netip.Addr
}

// draft returns a message from the client to all servers on its link.
func (m *Memory) draft(kind dhcpv6.MessageType) *Draft {
	xid := dhcpv6.TransactionID{byte(m.xid >> 16), byte(m.xid >> 8), byte(m.xid)}
	out := clients.NewMessage6(kind, xid, m.DUID, m.Server)
	out.AddOption(dhcpv6.OptElapsedTime(0))
	return &Draft{
		Message: out, Whole: out, Hardware: m.Hardware,
		Src: netip.AddrPortFrom(LinkLocal(m.Hardware), clientPort), Dst: servers,
	}
}

// payload returns the UDP payload.
func (d *Draft) payload() []byte {
	b := d.Whole.ToBytes()
	if d.Octets != nil {
		b = d.Octets(b)
	}
	return b
}

// LinkLocal returns the link-local address that is derived from a hardware address (RFC 4291, appendix A).
func LinkLocal(hw [6]byte) netip.Addr {
	return netip.AddrFrom16([16]byte{0: 0xfe, 1: 0x80, 8: hw[0] ^ 2, 9: hw[1], 10: hw[2], 11: 0xff, 12: 0xfe,
		13: hw[3], 14: hw[4], 15: hw[5]})
}

// ipOf converts an address to the library's type.
func ipOf(a netip.Addr) net.IP { return a.AsSlice() }
