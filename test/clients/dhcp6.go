package clients

import (
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
)

// NewMessage6 returns a message of a client. It names the server only if its type must (RFC 9915 §16).
func NewMessage6(kind dhcpv6.MessageType, xid dhcpv6.TransactionID, client, server dhcpv6.DUID,
) *dhcpv6.Message {
	m := &dhcpv6.Message{MessageType: kind, TransactionID: xid}
	m.AddOption(dhcpv6.OptClientID(client))
	switch kind {
	case dhcpv6.MessageTypeRequest, dhcpv6.MessageTypeRenew, dhcpv6.MessageTypeRelease,
		dhcpv6.MessageTypeDecline:
		m.AddOption(dhcpv6.OptServerID(server))
	}
	return m
}

// Parse6 parses a datagram, and unwraps the client's message from any relay messages.
func Parse6(b []byte) (*dhcpv6.Message, error) {
	m, err := dhcpv6.FromBytes(b)
	if err != nil {
		return nil, err
	}
	return m.GetInnerMessage()
}

// IA is an identity association in a reply.
type IA struct {
	Router bool // it is an IA_PD, not an IA_NA
	ID     [4]byte
	Status iana.StatusCode // Success if the IA has no status
	T1, T2 time.Duration
	Leases []Lease
}

// Lease is a delegated prefix, or an address as a prefix of 128 bits, with its lifetimes.
type Lease struct {
	Unit             netip.Prefix
	Preferred, Valid time.Duration
}

// Granted returns the units whose valid lifetime is not 0.
func (a *IA) Granted() (out []netip.Prefix) {
	for _, l := range a.Leases {
		if l.Valid > 0 {
			out = append(out, l.Unit)
		}
	}
	return out
}

// IAsOf returns the IAs of a message, first those for addresses.
func IAsOf(m *dhcpv6.Message) (out []IA) {
	code := func(s *dhcpv6.OptStatusCode) iana.StatusCode {
		if s == nil {
			return iana.StatusSuccess
		}
		return s.StatusCode
	}
	for _, o := range m.Options.IANA() {
		ia := IA{ID: o.IaId, Status: code(o.Options.Status()), T1: o.T1, T2: o.T2}
		for _, l := range o.Options.Addresses() {
			a, _ := netip.AddrFromSlice(l.IPv6Addr)
			ia.Leases = append(ia.Leases, Lease{netip.PrefixFrom(a, 128), l.PreferredLifetime, l.ValidLifetime})
		}
		out = append(out, ia)
	}
	for _, o := range m.Options.IAPD() {
		ia := IA{Router: true, ID: o.IaId, Status: code(o.Options.Status()), T1: o.T1, T2: o.T2}
		for _, l := range o.Options.Prefixes() {
			a, _ := netip.AddrFromSlice(l.Prefix.IP)
			bits, _ := l.Prefix.Mask.Size()
			ia.Leases = append(ia.Leases, Lease{netip.PrefixFrom(a, bits), l.PreferredLifetime, l.ValidLifetime})
		}
		out = append(out, ia)
	}
	return out
}

// OptionIA returns an IA_NA or, for a router, an IA_PD that names units.
func OptionIA(router bool, id [4]byte, units ...netip.Prefix) dhcpv6.Option {
	if !router {
		out := &dhcpv6.OptIANA{IaId: id}
		for _, u := range units {
			out.Options.Add(&dhcpv6.OptIAAddress{IPv6Addr: u.Addr().AsSlice()})
		}
		return out
	}
	out := &dhcpv6.OptIAPD{IaId: id}
	for _, u := range units {
		out.Options.Add(&dhcpv6.OptIAPrefix{
			Prefix: &net.IPNet{IP: u.Addr().AsSlice(), Mask: net.CIDRMask(u.Bits(), 128)},
		})
	}
	return out
}

// Path6 is a path by which DHCPv6 messages reach the servers.
type Path6 struct {
	Conn *net.UDPConn
	To   []*net.UDPAddr
	// Link is the relay agent's address on its clients' link. It is invalid for a host on the servers' link.
	Link netip.Addr
	// InTurn sends each message to the next address in To, instead of to all of them.
	InTurn bool
	sent   atomic.Uint32
}

// AllServers6 returns the multicast address of all servers on the link with that zone.
func AllServers6(zone string) []*net.UDPAddr {
	return []*net.UDPAddr{{IP: dhcpv6.AllDHCPRelayAgentsAndServers, Port: dhcpv6.DefaultServerPort, Zone: zone}}
}

// Send sends a message of client n, whose link-local address is derived from n.
func (p *Path6) Send(n uint32, m *dhcpv6.Message) error {
	payload := m.ToBytes()
	if p.Link.IsValid() {
		peer := net.IP{0xfe, 0x80, 9: 0x67, byte(n >> 24), 0xff, 0xfe, byte(n >> 16), byte(n >> 8), byte(n)}
		relayed, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, p.Link.AsSlice(), peer)
		if err != nil {
			return err
		}
		payload = relayed.ToBytes()
	}
	to := p.To
	if p.InTurn {
		i := int(p.sent.Add(1)) % len(to)
		to = to[i : i+1]
	}
	var errs []error
	for _, server := range to {
		_, err := p.Conn.WriteToUDP(payload, server)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
