package imports

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"port67/test/conformance"
)

// Kind is the type of exchange that a client performs.
type Kind string

// The kinds.
const (
	DHCP   Kind = ""       // DISCOVER, then REQUEST if there is an offer
	Inform Kind = "inform" // from the address in Client.Has
	BOOTP  Kind = "bootp"

	Address6 Kind = "address6" // SOLICIT with an IA_NA, then REQUEST if there is an offer
	Prefix6  Kind = "prefix6"  // the same with an IA_PD
	Both6    Kind = "both6"    // the same with both
	Inform6  Kind = "inform6"  // INFORMATION-REQUEST
)

// Client is a simulated client of both servers. Empty fields are not sent.
type Client struct {
	Name     string // used in test output
	Kind     Kind
	Hardware string // 02:67:00:00:00:01; generated if empty
	ClientID string // octets of option 61
	Relay    string // giaddr; empty if the client is on the server's link
	Info     string // octets of option 82
	Vendor   string // option 60
	User     string // option 77
	Firmware string // octets of option 93, as in "\x00\x07"
	Has      string // ciaddr
	File     string // the header field
	Lease    uint32 // requested lease time in seconds
	// Asks is the parameter request list (option 55). If it is nil, the client requests all options. If it is
	// empty, the client sends no list.
	Asks []byte
	// Options holds additional options, in message order.
	Options []conformance.Option

	// A DHCPv6 client uses the fields above as follows. ClientID is the DUID, by default a DUID-LL. Relay is
	// the link address of a relay agent, which adds option 79. Vendor is option 16, User is option 15, and
	// Firmware is option 61.

	Enterprise    uint32   // of Vendor
	Asks6         []uint16 // option 6, with the same rules as Asks
	Options6      []Option6
	RelayOptions6 []Option6 // added by the relay agent
}

// Option6 is a DHCPv6 option.
type Option6 struct {
	Code uint16
	Data string
}

func (c *Client) isIPv6() bool {
	return slices.Contains([]Kind{Address6, Prefix6, Both6, Inform6}, c.Kind)
}

// hardware returns the hardware address of the n-th client.
func (c *Client) hardware(n int) [6]byte {
	if mac, err := net.ParseMAC(c.Hardware); err == nil && len(mac) == 6 {
		return [6]byte(mac)
	}
	return [6]byte{2, 0x67, 0xfc, 0, byte(n >> 8), byte(n)}
}

// The options and message types that this package uses.
const (
	optRequested, optLease, optOverload, optServer = 50, 51, 52, 54
	optAsks, optMaxSize, optVendor, optClientID    = 55, 57, 60, 61
	optUser, optRelay, optFirmware                 = 77, 82, 93

	typeDiscover, typeOffer, typeRequest, typeACK, typeNAK, typeInform = 1, 2, 3, 5, 6, 8
)

// everything returns all options that a client can request.
func everything() []byte {
	var out []byte
	for code := 1; code < 255; code++ {
		if code < optRequested || code > optMaxSize {
			out = append(out, byte(code))
		}
	}
	return out
}

// draft builds a message from the n-th client to the given server.
func (c *Client) draft(n int, kind byte, server netip.Addr) *conformance.Draft {
	d := conformance.NewDraft(kind, c.hardware(n))
	d.XID = 0x68<<24 | uint32(kind)<<16 | uint32(n)
	copy(d.File[:], c.File)
	if c.Has != "" {
		d.CIAddr = netip.MustParseAddr(c.Has)
		d.Src = netip.AddrPortFrom(d.CIAddr, 68)
	}
	if c.Relay != "" {
		d.GIAddr, d.Hops = netip.MustParseAddr(c.Relay), 1
		d.Src, d.Dst = netip.AddrPortFrom(d.GIAddr, 67), netip.AddrPortFrom(server, 67)
	}
	for _, o := range c.options(kind) {
		for piece := range slices.Chunk(o.Data, 255) { // RFC 3396
			d.Options = append(append(d.Options, o.Code, byte(len(piece))), piece...)
		}
	}
	return d
}

// options returns the options for a message of the given type.
func (c *Client) options(kind byte) []conformance.Option {
	var out []conformance.Option
	add := func(code byte, data string) {
		if data != "" {
			out = append(out, conformance.Option{Code: code, Data: []byte(data)})
		}
	}
	add(optClientID, c.ClientID)
	add(optVendor, c.Vendor)
	add(optUser, c.User)
	add(optFirmware, c.Firmware)
	if c.Lease > 0 {
		add(optLease, string(binary.BigEndian.AppendUint32(nil, c.Lease)))
	}
	if kind != 0 {
		add(optMaxSize, "\x05\xdc")
		asks := c.Asks
		if asks == nil {
			asks = everything()
		}
		add(optAsks, string(asks))
	}
	out = append(out, c.Options...)
	add(optRelay, c.Info)
	return out
}

// ask appends an option that holds an address.
func ask(d *conformance.Draft, code byte, a netip.Addr) {
	d.Options = append(append(d.Options, code, 4), a.AsSlice()...)
}
