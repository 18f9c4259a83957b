package dhcp6

import (
	"encoding/binary"
	"hash/fnv"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/feature"
	"port67/server/dhcp"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/option/opt6"
)

// A system that sends the same messages as the IPv6 stack of UEFI counts as firmware until it renews. A node
// that has not applied the lease of UEFI's boot code yet takes the stack for a system, and the next stage of
// the boot then gets no reserved address.

// htypeEthernet is the hardware type of Ethernet (RFC 826).
const htypeEthernet = 1

// The sub-options of DHCPv4 option 82 in which a DHCPv6 client's place is stored, and their maximum length.
// Reservations, quotas and classes use them for both protocols.
const (
	circuitID    = lease.SubOptionCircuitID
	remoteID     = lease.SubOptionRemoteID
	subscriberID = 6
	relayID      = lease.SubOptionRelayID
	subOptionMax = 255
)

// key returns the key that identifies an IA.
func (q *Query) key(ia *IA) lease.Key {
	if ia.Kind == IAPD {
		return lease.PrefixesKey(ia.IAID, q.ClientID)
	}
	return lease.AddressesKey(ia.IAID, q.ClientID)
}

// hardwareOf returns the client's hardware address, from a relay agent (RFC 6939), from the frame's source,
// or from the client's link-local address. It does not use the DUID, which may be based on another network
// card: see config.Compiled.HardwareInDUID.
func hardwareOf(q *Query, in *dhcp.Ingress) (htype uint8, hardware string) {
	for i := len(q.Relays) - 1; i >= 0; i-- {
		if b, ok := q.Relays[i].Option(opt6.LinkLayer); ok && len(b) > 2 && b[0] == 0 && lease.Identifies(b[2:]) {
			return b[1], string(b[2:])
		}
	}
	if len(q.Relays) == 0 {
		if lease.Identifies(in.Hardware) {
			return htypeEthernet, in.Hardware
		}
		return FromInterfaceID(in.Src.Addr())
	}
	return FromInterfaceID(q.Relays[len(q.Relays)-1].Peer)
}

// Origin returns the client's hardware address and its place, as a decision about q would determine them.
func (q *Query) Origin(in *dhcp.Ingress) (hardware, relayInfo string) {
	_, hardware = hardwareOf(q, in)
	return hardware, q.relayInfo()
}

// FromInterfaceID returns the Ethernet address that a link-local address is derived from (RFC 4291, appendix
// A).
func FromInterfaceID(a netip.Addr) (htype uint8, hardware string) {
	b := a.As16()
	hw := [...]byte{b[8] ^ 2, b[9], b[10], b[13], b[14], b[15]}
	if !a.IsLinkLocalUnicast() || b[11] != 0xff || b[12] != 0xfe || !lease.Identifies(hw[:]) {
		return 0, ""
	}
	return htypeEthernet, string(hw[:])
}

// relayInfo returns the client's place in the form of DHCPv4 option 82. Each value comes from the relay agent
// nearest to the client that supplies it. A remote ID is returned without its enterprise number.
func (q *Query) relayInfo() string {
	var out []byte
	for _, o := range [...]struct {
		code  uint16
		skip  int
		under uint8
	}{
		{opt6.InterfaceID, 0, circuitID}, {opt6.RemoteID, 4, remoteID}, {opt6.SubscriberID, 0, subscriberID},
		{opt6.RelayID, 0, relayID},
	} {
		for i := len(q.Relays) - 1; i >= 0; i-- {
			b, ok := q.Relays[i].Option(o.code)
			if !ok || len(b) <= o.skip {
				continue
			}
			if b = b[o.skip:]; len(b) <= subOptionMax {
				out = append(append(out, o.under, byte(len(b))), b...)
			}
			break
		}
	}
	return string(out)
}

// recall determines the place of a client that sends a unicast to this node. No relay agent reports the
// place, and the frame may come from a router, so recall uses the values stored in the client's lease, if it
// still has one.
func (c *chooser) recall() {
	from := c.ingress.Src.Addr()
	if !from.IsLinkLocalUnicast() && !slices.ContainsFunc(c.ingress.Prefixes6, func(p netip.Prefix) bool {
		return p.Contains(from)
	}) {
		c.htype, c.hardware = 0, ""
	}
	for i := range c.query.IAs {
		for _, l := range c.view.Held(c.query.key(&c.query.IAs[i])) {
			if l.FreeFrom() <= c.view.Clock() {
				continue
			}
			if c.relayInfo = l.RelayInfo; c.hardware == "" {
				c.htype, c.hardware = l.HType, l.CHAddr
			}
			return
		}
	}
}

// Path returns the value by which nodes identify the chain of relay agents, or 0.0.0.0 if there is none.
func (q *Query) Path() netip.Addr {
	if len(q.Relays) == 0 {
		return netip.IPv4Unspecified()
	}
	h := fnv.New32a()
	for i := range q.Relays {
		link, peer := q.Relays[i].Link.As16(), q.Relays[i].Peer.As16()
		_, _ = h.Write(link[:]) // never an error
		if i > 0 {
			_, _ = h.Write(peer[:]) // The client's own address is left out.
		}
	}
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, h.Sum32()|1)))
}

// Firmware reports whether the client boots over the network (RFC 5970 §3.3).
func (q *Query) Firmware() bool {
	_, boots := q.Option(opt6.Architecture)
	return boots
}

// isStack reports whether the IA with key k is the IPv6 stack of UEFI, whose boot code has asked first.
// The stack does not identify itself. But it has the DUID and the card of a lease that firmware still holds,
// and it sends no name and requests only DNS servers (design/clients.md#firmware-handover). A renewal never
// counts, so a system that looks the same does not keep the mark.
func (c *chooser) isStack(k lease.Key) bool {
	const onlyDNSServers = "\x00\x17"
	if requested, _ := c.query.Option(opt6.ORO); string(requested) != onlyDNSServers || len(c.query.IAs) != 1 {
		return false
	}
	if _, named := c.query.Option(opt6.FQDN); named || k.IsForPrefixes() {
		return false
	}
	if c.query.Type != Solicit && c.query.Type != Request {
		return false
	}
	return slices.ContainsFunc(c.view.Held(k.Device()), func(l lease.Lease) bool {
		return l.Firmware && l.Status == lease.Bound && l.Booked > c.view.Clock() && l.CHAddr == c.hardware
	})
}

// revealsFirmware reports whether the log must learn that the holder of address a is firmware, because client
// is its boot code.
func (c *chooser) revealsFirmware(client *storage.Client, a netip.Addr) bool {
	if !client.Firmware || !client.Succeeds {
		return false
	}
	l, _ := c.view.Lease(a)
	return l.Terms == lease.Firm && c.view.Revocable(&l) // Only a provisional lease is both.
}

// VendorClass returns the complete classes that follow the enterprise number in the vendor class option,
// separated by commas (RFC 9915 §21.16).
func (q *Query) VendorClass() string {
	data, _ := q.Option(opt6.VendorClass)
	var room [lease.VendorClassMax]byte
	all := room[:0]
	data = data[min(4, len(data)):]
	for separator := ""; len(data) >= 2; separator = ", " {
		end := 2 + int(binary.BigEndian.Uint16(data))
		if end > len(data) {
			break
		}
		all = append(append(all, separator...), data[2:end]...)
		data = data[end:]
	}
	return string(all)
}

// vendorClass returns the client's vendor class for a command that books an address.
func (c *chooser) vendorClass() string {
	if c.view.Level() < feature.VendorClasses {
		return ""
	}
	return lease.VendorClassOf(c.query.VendorClass())
}

// client returns the description of an IA for commands.
func (c *chooser) client(k lease.Key) storage.Client {
	return storage.Client{
		Key: k, HType: c.htype, CHAddr: c.hardware, Hostname: c.Config.OwnName(c.query.Hostname()),
		Classes: c.Classes, RelayInfo: c.relayInfo, Unnamed: c.query.Unnamed(), Succeeds: c.succeeds(k),
		Firmware: c.query.Firmware() || c.isStack(k),
	}
}

// succeeds reports whether the IA with key k may take over its reserved lease from another IA of its network
// card (V6-040). It must be the only IA of its kind in the message, because IAs of one message run at the
// same time. In a RENEW or REBIND it must name a reserved lease, so that a running client is not moved.
func (c *chooser) succeeds(k lease.Key) bool {
	if c.view.Level() < feature.Clients || c.hardware == "" || c.Classes[0] != config.Known {
		return false
	}
	n, wants := 0, c.query.Type == Solicit || c.query.Type == Request
	for i := range c.query.IAs {
		if ia := &c.query.IAs[i]; (ia.Kind == IAPD) == k.IsForPrefixes() {
			n++
			wants = wants || slices.ContainsFunc(ia.Leases, func(l Lease) bool { return c.reserved(l.Addr) })
		}
	}
	return n == 1 && wants
}

// Unnamed reports whether the client wants no name in the DNS: see dhcp4.
func (q *Query) Unnamed() bool {
	sent, _ := q.Option(opt6.FQDN)
	return len(sent) > 0 && sent[0]&(fqdnNoUpdates|fqdnServer) == fqdnNoUpdates
}

// Hostname returns the name that the client sent (RFC 4704).
func (q *Query) Hostname() string {
	b, _ := q.Option(opt6.FQDN)
	if len(b) < 2 {
		return ""
	}
	return dhcp.CleanHostname(nameIn(b[1:]))
}

// SentName returns the octets of the name in option 39. Unlike Hostname, it accepts any plain text.
func (q *Query) SentName() string {
	b, _ := q.Option(opt6.FQDN)
	if len(b) < 2 {
		return ""
	}
	name, ok := dhcp.HostnameFromLabels(b[1:])
	if !ok && b[1] >= ' ' { // A lower octet is the length of a damaged label.
		name, _, _ = strings.Cut(string(b[1:]), "\x00")
	}
	return name
}

// nameIn returns the name in option 39, or "" if there is none. Some devices send plain text, as in a DHCPv4
// host name, instead of DNS labels.
func nameIn(b []byte) string {
	name, ok := dhcp.HostnameFromLabels(b)
	if !ok && strings.EqualFold(dhcp.CleanHostname(string(b)), string(b)) {
		name = string(b)
	}
	return name
}

// Machine returns the key by which the nodes identify the sender of q. A client without a DUID may still ask
// for options; its key is empty, so only the transaction ID identifies it.
func Machine(q *Query) lease.Key {
	if q.ClientID == nil {
		return ""
	}
	return lease.DUIDKey(q.ClientID)
}

// RelayPort reports whether the relay agent nearest to this server wants the reply on its source port
// (RFC 8357).
func (q *Query) RelayPort() bool {
	if len(q.Relays) == 0 {
		return false
	}
	_, ok := q.Relays[0].Option(opt6.RelayPort)
	return ok
}
