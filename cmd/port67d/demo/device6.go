package demo

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/internal/wallclock"
)

const (
	// retransmit6 is the time after which a DHCPv6 client repeats a message without an answer.
	retransmit6 = 2 * time.Second
	// tries6 is the number of times that a DHCPv6 client sends a message.
	tries6 = 3
	// renewal6 is the renewal interval of a DHCPv6 client. Like residentRenewal, it is far below T1.
	renewal6 = 45 * time.Second
)

// device6 is the DHCPv6 client of a resident, with its relay agent. It requests an address and, if it is a
// router, a prefix.
type device6 struct {
	hardware net.HardwareAddr
	name     string
	router   bool
	relay    netip.Addr
	send     func(from netip.Addr, payload []byte)
	answers  chan *dhcpv6.Message
}

// run obtains leases and renews them until ctx ends. It starts again if a renewal fails.
func (d *device6) run(ctx context.Context) {
	for {
		var reply *dhcpv6.Message
		if offer := d.exchange(ctx, dhcpv6.MessageTypeSolicit, nil); hasLease(offer) {
			reply = d.exchange(ctx, dhcpv6.MessageTypeRequest, offer)
		}
		for hasLease(reply) && wallclock.Sleep(ctx, renewal6) {
			reply = d.exchange(ctx, dhcpv6.MessageTypeRenew, reply)
		}
		if !wallclock.Sleep(ctx, residentRenewal) {
			return
		}
	}
}

// hasLease reports whether an answer contains a valid address. m may be nil.
func hasLease(m *dhcpv6.Message) bool {
	if m == nil || m.Options.OneIANA() == nil {
		return false
	}
	address := m.Options.OneIANA().Options.OneAddress()
	return address != nil && address.ValidLifetime > 0
}

// exchange sends a message for the leases in last, and returns the first answer, or nil. last is nil for a
// Solicit.
func (d *device6) exchange(ctx context.Context, kind dhcpv6.MessageType, last *dhcpv6.Message,
) *dhcpv6.Message {
	m, err := dhcpv6.NewMessage(dhcpv6.WithFQDN(0, d.name))
	if err != nil {
		return nil
	}
	m.MessageType = kind
	m.AddOption(dhcpv6.OptClientID(&dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: d.hardware}))
	m.AddOption(dhcpv6.OptElapsedTime(0))
	m.AddOption(dhcpv6.OptRequestedOption(dhcpv6.OptionDNSRecursiveNameServer))
	m.Options.Options = append(m.Options.Options, d.wishes(last)...)
	payload := d.forward(m)
	for range tries6 {
		d.send(d.relay, payload)
		if answer := d.await(ctx, m.TransactionID); answer != nil {
			return answer
		}
	}
	return nil
}

// wishes returns the server and the identity associations in last, or empty associations if last is nil.
func (d *device6) wishes(last *dhcpv6.Message) dhcpv6.Options {
	if last != nil {
		all := last.GetOption(dhcpv6.OptionServerID)
		all = append(all, last.GetOption(dhcpv6.OptionIANA)...)
		return append(all, last.GetOption(dhcpv6.OptionIAPD)...)
	}
	iaid := [4]byte{3: 1}
	all := dhcpv6.Options{&dhcpv6.OptIANA{IaId: iaid}}
	if d.router {
		all.Add(&dhcpv6.OptIAPD{IaId: iaid})
	}
	return all
}

// forward returns m as the relay agent forwards it.
func (d *device6) forward(m *dhcpv6.Message) []byte {
	linkLocal := [16]byte{0xfe, 0x80}
	copy(linkLocal[10:], d.hardware)
	r := dhcpv6.RelayMessage{
		MessageType: dhcpv6.MessageTypeRelayForward,
		LinkAddr:    d.relay.AsSlice(),
		PeerAddr:    linkLocal[:],
	}
	r.AddOption(dhcpv6.OptClientLinkLayerAddress(iana.HWTypeEthernet, d.hardware))
	r.AddOption(dhcpv6.OptRelayMessage(m))
	return r.ToBytes()
}

// await returns the first answer in a transaction, or nil after retransmit6.
func (d *device6) await(ctx context.Context, xid dhcpv6.TransactionID) *dhcpv6.Message {
	ctx, cancel := context.WithTimeout(ctx, retransmit6)
	defer cancel()
	for {
		select {
		case <-ctx.Done():
			return nil
		case m := <-d.answers:
			if m.TransactionID == xid {
				return m
			}
		}
	}
}

// send6 passes the message of a relay agent to all nodes.
func (s *Site) send6(from netip.Addr, payload []byte) {
	for i := range s.links {
		if l := s.links[i].Load(); l != nil {
			l.Receive(netip.AddrPortFrom(from, serverPort6), l.own6, slices.Clone(payload))
		}
	}
}

// deliver6 passes the answer of a node to its device. It does not keep payload.
func (s *Site) deliver6(payload []byte) {
	outer, err := dhcpv6.RelayMessageFromBytes(slices.Clone(payload))
	if err != nil {
		return
	}
	m, err := outer.GetInnerMessage()
	if err != nil {
		return
	}
	for _, d := range s.devices6 {
		if bytes.HasSuffix(outer.PeerAddr, d.hardware) {
			select {
			case d.answers <- m:
			default: // The device repeats its message.
			}
		}
	}
}
