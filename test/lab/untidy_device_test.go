//go:build lab

package lab

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"

	"port67/test/clients"
)

// clientStack has the habits of a DHCP client program. All times are in seconds.
type clientStack struct {
	discovers, requests []int // the wait after each transmission
	pause               int   // between a failed attempt and the next attempt
	zeroSecs            bool
	options             []dhcpv4.Option
}

// desktopStack follows RFC 2131 §4.1.
func desktopStack() clientStack {
	return clientStack{discovers: []int{4, 8, 16, 32}, requests: []int{4, 8, 16}}
}

func udhcpcStack() clientStack {
	return clientStack{discovers: []int{3, 3, 3}, requests: []int{3, 3, 3}, pause: 20}
}

func lwIPStack() clientStack {
	return clientStack{discovers: []int{2, 4, 8, 16, 32, 60}, requests: []int{2, 4, 8, 16, 32}, zeroSecs: true}
}

func pxeStack() clientStack {
	return desktopStack().with(dhcpv4.OptClassIdentifier("PXEClient:Arch:00007:UNDI:003016"),
		dhcpv4.OptClientArch(iana.EFI_X86_64))
}

// dhcp6Stack follows RFC 9915 §7.6.
func dhcp6Stack() clientStack {
	return clientStack{discovers: []int{1, 2, 4, 8, 16, 32, 64, 128}, requests: []int{1, 2, 4, 8, 16, 30, 30}}
}

func (c clientStack) with(options ...dhcpv4.Option) clientStack {
	c.options = slices.Concat(c.options, options)
	return c
}

// scripted is a device behind the relay agent of a VLAN. It never renews, because its lease outlasts the test.
type scripted struct {
	clientStack
	vlan   *vlan
	number uint32
	// misses reports whether the device loses or ignores the reply to a transmission, counted from 0. It may be nil.
	misses func(ack bool, try int) bool
	// rejects reports whether the device starts again after an ACK. It may be nil.
	rejects func(ack *dhcpv4.DHCPv4) bool

	began time.Time
	bound atomic.Bool
}

func (d *scripted) hardware() net.HardwareAddr {
	return binary.BigEndian.AppendUint32([]byte{2, 0x67}, d.number)
}

// boot asks until the device has an address.
func (d *scripted) boot() {
	d.bound.Store(false)
	d.began = time.Now()
	for !d.attempt() {
		d.vlan.rest(d.pause)
	}
	d.bound.Store(true)
}

// attempt reports whether one series of transmissions has got an address.
func (d *scripted) attempt() bool {
	if d.vlan.six {
		offer := d.ask6(dhcpv6.MessageTypeSolicit, d.discovers, clients.OptionIA(false, [4]byte{3: 1}))
		return offer != nil && d.ask6(dhcpv6.MessageTypeRequest, d.requests, leased6(offer)...) != nil
	}
	offer := d.discover()
	if offer == nil {
		return false
	}
	ack := d.ask4(d.answer(dhcpv4.MessageTypeRequest, offer), d.requests)
	if ack == nil || ack.MessageType() != dhcpv4.MessageTypeAck {
		d.vlan.rest(1)
		return false
	}
	return d.rejects == nil || !d.rejects(ack)
}

// discover returns an offer, or nil.
func (d *scripted) discover() *dhcpv4.DHCPv4 {
	return d.ask4(d.message(dhcpv4.MessageTypeDiscover), d.discovers)
}

func (d *scripted) message(kind dhcpv4.MessageType) *dhcpv4.DHCPv4 {
	m, err := dhcpv4.New(dhcpv4.WithHwAddr(d.hardware()), dhcpv4.WithMessageType(kind),
		dhcpv4.WithRequestedOptions(dhcpv4.OptionSubnetMask, dhcpv4.OptionRouter))
	d.vlan.must(err)
	for _, o := range d.options {
		m.UpdateOption(o)
	}
	return m
}

// answer returns a message that names the address and the server of a reply.
func (d *scripted) answer(kind dhcpv4.MessageType, reply *dhcpv4.DHCPv4) *dhcpv4.DHCPv4 {
	m := d.message(kind)
	m.TransactionID = reply.TransactionID
	m.UpdateOption(dhcpv4.OptRequestedIPAddress(reply.YourIPAddr))
	m.UpdateOption(dhcpv4.OptServerIdentifier(reply.ServerIdentifier()))
	return m
}

// stepOf pairs a DISCOVER with its offers, and a REQUEST with its ACK or NAK.
func stepOf(m *dhcpv4.DHCPv4) any {
	kind := m.MessageType()
	return [2]any{m.TransactionID, kind == dhcpv4.MessageTypeDiscover || kind == dhcpv4.MessageTypeOffer}
}

func (d *scripted) ask4(m *dhcpv4.DHCPv4, waits []int) *dhcpv4.DHCPv4 {
	send := func() {
		if !d.zeroSecs {
			m.NumSeconds = uint16(time.Since(d.began).Seconds())
		}
		d.vlan.forward(m)
	}
	s := d.vlan.site
	return retransmit(s.ctx, &s.inbox4, m, waits, send, func(_ *dhcpv4.DHCPv4, try int) bool {
		return d.misses == nil || !d.misses(m.MessageType() == dhcpv4.MessageTypeRequest, try)
	})
}

// ask6 ignores replies without an address (RFC 9915 §18.2.9).
func (d *scripted) ask6(kind dhcpv6.MessageType, waits []int, options ...dhcpv6.Option) *dhcpv6.Message {
	m := &dhcpv6.Message{MessageType: kind}
	rand.Read(m.TransactionID[:])
	m.AddOption(dhcpv6.OptClientID(&dhcpv6.DUIDLL{HWType: iana.HWTypeEthernet, LinkLayerAddr: d.hardware()}))
	for _, o := range options {
		m.AddOption(o)
	}
	s, began := d.vlan.site, time.Now()
	path := clients.Path6{Conn: s.agent6, Link: netip.MustParseAddr(d.vlan.expand("$1"))}
	for _, n := range s.Nodes() {
		node := netip.MustParsePrefix(addr6(n.Addr + "/16")).Addr()
		path.To = append(path.To, &net.UDPAddr{IP: node.AsSlice(), Port: dhcpv6.DefaultServerPort})
	}
	send := func() {
		m.UpdateOption(dhcpv6.OptElapsedTime(time.Since(began)))
		d.vlan.must(path.Send(d.number, m))
	}
	return retransmit(s.ctx, &s.inbox6, m, waits, send, func(reply *dhcpv6.Message, try int) bool {
		if ias := clients.IAsOf(reply); len(ias) == 0 || len(ias[0].Granted()) == 0 {
			return false
		}
		return d.misses == nil || !d.misses(kind == dhcpv6.MessageTypeRequest, try)
	})
}

// retransmit sends m once for each wait, and returns the first reply that the client accepts, or nil.
func retransmit[M any](ctx context.Context, inbox *clients.Inbox[*M], m *M, waits []int, send func(),
	accepts func(reply *M, try int) bool,
) *M {
	for try, seconds := range waits {
		next := time.Now().Add(time.Duration(seconds) * time.Second)
		reply := inbox.Ask(ctx, m, func(sent int) time.Duration {
			if sent == 0 {
				send()
			}
			return time.Until(next)
		})
		if reply != nil && accepts(reply, try) {
			return reply
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Until(next)):
		}
	}
	return nil
}
