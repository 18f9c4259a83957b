package sim

import (
	"net/netip"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"port67/server/dhcp"
)

// quirks are a device's deviations from the RFCs, and its choices where they allow several.
type quirks struct {
	hasty     bool // counts its lease from the ACK, not from its REQUEST
	deaf      bool // ignores NAKs
	liar      bool // keeps using an address that it has released or declined
	overstays bool // keeps renewing its address after the lease has expired
	inventive bool // requests addresses that were not offered, from unknown servers
	swapped   bool // sends secs with swapped octets
	firmware  bool // boots over the network, so firmware and operating system take turns
	bootp     bool // supports only BOOTP
	flickers  bool // sends its identifier only in DISCOVER, or only in the other messages
	terse     bool // omits its identifier only when it renews or rebinds
	restless  bool // reboots as soon as it has an address

	invented []netip.Addr // the addresses that an inventive device has made up
}

// drawQuirks draws the quirks of a device. Each world excludes some quirks.
func (c *cluster) drawQuirks() (t quirks) {
	for i, trait := range []*bool{
		&t.hasty, &t.deaf, &t.liar, &t.overstays, &t.inventive, &t.swapped, &t.firmware, &t.bootp,
		&t.flickers, &t.restless,
	} {
		*trait = c.quirkSet>>i&1 == 1 && c.w.oneIn(4)
	}
	t.bootp = t.bootp && c.w.oneIn(2)
	t.terse = t.swapped && !t.flickers // A draw of its own would change the world of every seed.
	t.liar = t.liar && !c.trusting
	return t
}

// invent makes a device ask for an address that it never had.
func (d *device) invent() phase {
	d.addr = d.site.nth(d.c.w.chance.IntN(d.c.o.Pool + 1))
	d.invented = append(d.invented, d.addr)
	if d.c.w.oneIn(2) {
		return []phase{selecting, rebooting}[d.c.w.chance.IntN(2)]
	}
	d.server = netip.AddrFrom4([4]byte{192, 0, 2, 1})
	if d.c.w.oneIn(2) {
		d.server = d.c.anyNode().addr
	}
	return requesting
}

// oddXID is the first octet of the xid of messages whose answers no client waits for.
const oddXID = 0xff

// oddMessage is a message that no correct client sends, and how it arrives.
type oddMessage struct {
	m       *dhcpv4.DHCPv4
	payload []byte // sent instead of m
	in      dhcp.Ingress
}

// oddities are the kinds of odd messages.
var oddities = []func(d *device, o *oddMessage){
	func(_ *device, o *oddMessage) { o.payload = []byte("no DHCP message") },
	func(_ *device, o *oddMessage) { o.m.HopCount = 17 },
	func(_ *device, o *oddMessage) { o.m.ClientHWAddr = nil; o.m.Options.Del(dhcpv4.OptionClientIdentifier) },
	func(_ *device, o *oddMessage) { o.m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeOffer)) },
	func(d *device, o *oddMessage) { // An INFORM, from its link or from another.
		o.m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeInform))
		o.m.ClientIPAddr = d.c.sites[d.c.w.chance.IntN(len(d.c.sites))].nth(200).AsSlice()
		o.relay(d.site.giaddr)
	},
	func(d *device, o *oddMessage) { // A RELEASE that comes from elsewhere.
		o.m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeRelease))
		o.m.ClientIPAddr = d.site.nth(0).AsSlice()
		o.in.Src = netip.AddrPortFrom(d.site.nth(1), 68)
	},
	func(d *device, o *oddMessage) { // From a link that is not configured.
		if o.relay(netip.AddrFrom4([4]byte{10, 99, 0, 1})); d.c.w.oneIn(2) {
			o.m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeRequest))
			o.m.UpdateOption(dhcpv4.OptRequestedIPAddress([]byte{10, 99, 0, 9}))
		}
	},
	func(d *device, o *oddMessage) { // A REQUEST for any address of the pool.
		o.m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeRequest))
		o.m.UpdateOption(dhcpv4.OptServerIdentifier(o.in.Local.AsSlice()))
		o.m.UpdateOption(dhcpv4.OptRequestedIPAddress(d.site.nth(d.c.w.chance.IntN(d.c.o.Pool)).AsSlice()))
		o.relay(d.site.giaddr)
	},
	func(d *device, o *oddMessage) { // A LEASEQUERY by address, by hardware address or by both, relayed or not.
		o.m.UpdateOption(dhcpv4.OptMessageType(10))
		if d.c.w.oneIn(2) {
			o.m.ClientIPAddr = d.site.nth(0).AsSlice()
			if d.c.w.oneIn(2) {
				o.m.ClientHWAddr = nil
			}
		}
		o.m.Options.Del(dhcpv4.OptionClientIdentifier)
		o.relay(d.site.giaddr)
	},
	func(_ *device, o *oddMessage) { o.m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeRequest)) },
	func(_ *device, o *oddMessage) { // For another server.
		o.m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeRequest))
		o.m.UpdateOption(dhcpv4.OptServerIdentifier([]byte{192, 0, 2, 1}))
		o.m.UpdateOption(dhcpv4.OptRequestedIPAddress([]byte{192, 0, 2, 9}))
	},
	func(d *device, o *oddMessage) { // A DECLINE of another client's address.
		o.m.UpdateOption(dhcpv4.OptMessageType(dhcpv4.MessageTypeDecline))
		o.m.UpdateOption(dhcpv4.OptRequestedIPAddress(d.site.nth(d.c.w.chance.IntN(d.c.o.Pool)).AsSlice()))
		o.relay(d.site.giaddr)
	},
	func(d *device, o *oddMessage) { // Options that only relay agents may add.
		o.m.UpdateOption(dhcpv4.OptRelayAgentInfo(dhcpv4.OptGeneric(dhcpv4.GenericOptionCode(1), circuit(d.id))))
	},
	func(_ *device, o *oddMessage) {
		o.in.Local, o.in.Dst = netip.Addr{}, netip.AddrFrom4([4]byte{255, 255, 255, 255})
	},
	func(d *device, o *oddMessage) { // A device that can work without IPv4, or with a link-local address.
		o.m.UpdateOption(dhcpv4.OptParameterRequestList(dhcpv4.GenericOptionCode(108)))
		o.m.UpdateOption(dhcpv4.OptGeneric(dhcpv4.GenericOptionCode(116), []byte{1}))
		o.relay(d.site.giaddr)
	},
	func(d *device, o *oddMessage) { // BOOTP: an unknown boot file, or a message that is too short.
		o.m.Options = dhcpv4.Options{}
		o.m.BootFileName = "unknown"
		o.relay(d.site.giaddr)
		if d.c.w.oneIn(2) {
			o.payload = o.m.ToBytes()[:240]
		}
	},
}

// relay sends the message through a relay agent.
func (o *oddMessage) relay(giaddr netip.Addr) {
	if giaddr.IsValid() {
		o.m.GatewayIPAddr, o.m.HopCount = giaddr.AsSlice(), 1
		o.in.Src = netip.AddrPortFrom(giaddr, 67)
	}
}

// misbehave sends some odd messages of one kind to one node.
func (d *device) misbehave() {
	d.mocked = true
	n, kind := d.c.anyNode(), oddities[d.c.w.chance.IntN(len(oddities))]
	for range 1 + d.c.w.chance.IntN(8) {
		o := oddMessage{m: d.message(dhcpv4.MessageTypeDiscover), in: n.ingress()}
		o.m.TransactionID = [4]byte{oddXID, byte(d.c.w.chance.Uint32()), 0, 1}
		o.in.Src, o.in.Dst = netip.AddrPortFrom(netip.IPv4Unspecified(), 68), n.addr
		kind(d, &o)
		if o.payload == nil {
			o.payload = o.m.ToBytes()
		}
		d.c.net.pass(outside, n.index, func() { n.hear(o.payload, o.in) })
	}
}

// fleeting reports whether the device often releases its address soon after the ACK, and restarts at once.
func (d *device) fleeting() bool { return d.restless && d.c.trusting }
