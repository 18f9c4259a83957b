package table6

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/gopacket/gopacket"
	"github.com/gopacket/gopacket/layers"
	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/test/conformance"
	"port67/test/lab"
)

// Wire is the clients' end of a link: one packet socket that simulates all clients and all relay agents. It
// answers neighbour solicitations for their addresses (RFC 4861).
type Wire struct {
	*conformance.Tap
	ours bool
	id   dhcpv6.DUID

	mu      sync.Mutex
	waiting map[dhcpv6.TransactionID]chan parseResult
	homes   map[netip.Addr][6]byte // the hardware address for each IP address
}

// parseResult is a reply, or the error from parsing it.
type parseResult struct {
	reply *Reply
	err   error
}

// OpenWire opens the clients' end on eth0 of end, towards another server than Port67 on eth0 of at.
func OpenWire(end, at *lab.Host) (*Wire, error) {
	tap, err := conformance.OpenTap(end, at)
	if err != nil {
		return nil, err
	}
	w := &Wire{Tap: tap, waiting: map[dhcpv6.TransactionID]chan parseResult{}, homes: map[netip.Addr][6]byte{}}
	go w.Frames(w.sort)
	return w, nil
}

// NewWire is like OpenWire, but waits until the server answers. ours means that the server is Port67.
func NewWire(ctx context.Context, end, at *lab.Host, ours bool) (*Wire, error) {
	w, err := OpenWire(end, at)
	if err != nil {
		return nil, err
	}
	w.ours = ours
	if err = w.Attract(ctx, at, relayAddr); err == nil {
		err = lab.Poll(ctx, "a REPLY", 30*time.Second, func(context.Context) (err error) {
			w.id, err = whoAreYou(w)
			return err
		})
	}
	if err != nil {
		_ = w.Close() // The first error is more important.
		return nil, err
	}
	return w, nil
}

// Server implements Subject.
func (w *Wire) Server() dhcpv6.DUID { return w.id }

// Pass implements Subject. It does nothing, because the wire uses real time.
func (w *Wire) Pass(time.Duration) {}

// Ours implements Subject.
func (w *Wire) Ours() bool { return w.ours }

// Hear implements Subject.
func (w *Wire) Hear(d *Draft, silence bool) (*Reply, error) {
	src, dst := d.Hardware, w.ServerMAC
	if d.Src.Addr() == relayAddr {
		src = w.MAC
	}
	if d.Dst.IsMulticast() {
		group := d.Dst.As16()
		dst = [6]byte{0x33, 0x33, group[12], group[13], group[14], group[15]} // RFC 2464 §7
	}
	ip := header(d.Src.Addr(), d.Dst, layers.IPProtocolUDP)
	udp := &layers.UDP{SrcPort: layers.UDPPort(d.Src.Port()), DstPort: serverPort}
	if err := udp.SetNetworkLayerForChecksum(ip); err != nil {
		return nil, err
	}
	came := make(chan parseResult, 8)
	w.mu.Lock()
	w.waiting[d.Message.TransactionID] = came
	w.homes[d.Src.Addr()] = src
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		delete(w.waiting, d.Message.TransactionID)
		w.mu.Unlock()
	}()
	if err := w.write(src, dst, ip, udp, gopacket.Payload(d.payload())); err != nil {
		return nil, err
	}
	h := conformance.Await(w.Tap, came, silence)
	return h.reply, h.err
}

// header returns the IPv6 header of a packet.
func header(src, dst netip.Addr, next layers.IPProtocol) *layers.IPv6 {
	return &layers.IPv6{Version: 6, HopLimit: 255, NextHeader: next, SrcIP: ipOf(src), DstIP: ipOf(dst)}
}

// write sends a packet on the link.
func (w *Wire) write(src, dst [6]byte, packet ...gopacket.SerializableLayer) error {
	b := gopacket.NewSerializeBuffer()
	eth := &layers.Ethernet{SrcMAC: src[:], DstMAC: dst[:], EthernetType: layers.EthernetTypeIPv6}
	err := gopacket.SerializeLayers(b, gopacket.SerializeOptions{FixLengths: true, ComputeChecksums: true},
		append([]gopacket.SerializableLayer{eth}, packet...)...)
	if err != nil {
		return err
	}
	return w.Send(b.Bytes())
}

// sort delivers a reply to the step that waits for it, and answers neighbour solicitations.
func (w *Wire) sort(frame []byte, _ bool) {
	p := gopacket.NewPacket(frame, layers.LayerTypeEthernet, gopacket.Default)
	ip, ok := p.NetworkLayer().(*layers.IPv6)
	if !ok {
		return
	}
	if s, ok := p.Layer(layers.LayerTypeICMPv6NeighborSolicitation).(*layers.ICMPv6NeighborSolicitation); ok {
		w.advertise(ip.SrcIP, s.TargetAddress)
		return
	}
	udp, ok := p.TransportLayer().(*layers.UDP)
	if !ok || udp.SrcPort != serverPort {
		return
	}
	r, err := decode(udp.Payload, addrPort(ip.SrcIP, udp.SrcPort), addrPort(ip.DstIP, udp.DstPort))
	id := transaction(udp.Payload)
	w.mu.Lock()
	defer w.mu.Unlock()
	select {
	case w.waiting[id] <- parseResult{r, err}:
	default: // No step waits for the reply.
	}
}

// transaction returns the transaction ID of the message b, or of the inner message if b is a relay message.
// It also works for messages that cannot be parsed.
func transaction(b []byte) (id dhcpv6.TransactionID) {
	for len(b) > 34 && dhcpv6.MessageType(b[0]) == dhcpv6.MessageTypeRelayReply {
		b = b[34:]
		for len(b) > 4 && dhcpv6.OptionCode(binary.BigEndian.Uint16(b)) != dhcpv6.OptionRelayMsg {
			b = b[min(len(b), 4+int(binary.BigEndian.Uint16(b[2:]))):]
		}
		b = b[min(len(b), 4):]
	}
	if len(b) >= 4 {
		copy(id[:], b[1:])
	}
	return id
}

func addrPort(ip net.IP, port layers.UDPPort) netip.AddrPort {
	a, _ := netip.AddrFromSlice(ip)
	return netip.AddrPortFrom(a, uint16(port))
}

// advertise answers the server's neighbour solicitation for a client.
func (w *Wire) advertise(to, target net.IP) {
	a, _ := netip.AddrFromSlice(target)
	asks, _ := netip.AddrFromSlice(to)
	w.mu.Lock()
	hw, ok := w.homes[a]
	w.mu.Unlock()
	if !ok || asks.IsUnspecified() {
		return
	}
	ip := header(a, asks, layers.IPProtocolICMPv6)
	icmp := &layers.ICMPv6{TypeCode: layers.CreateICMPv6TypeCode(layers.ICMPv6TypeNeighborAdvertisement, 0)}
	if err := icmp.SetNetworkLayerForChecksum(ip); err != nil {
		return
	}
	const solicitedOverride = 0x60
	// If the advertisement is lost, the server asks again.
	_ = w.write(hw, w.ServerMAC, ip, icmp, &layers.ICMPv6NeighborAdvertisement{
		Flags: solicitedOverride, TargetAddress: target,
		Options: layers.ICMPv6Options{{Type: layers.ICMPv6OptTargetAddress, Data: hw[:]}},
	})
}

// PlayAll plays the table to the server, and returns the result of each vector.
func (w *Wire) PlayAll(ctx context.Context, table []Vector) []conformance.Verdict {
	return conformance.PlayAll(ctx, len(table), func(i int) (conformance.Question, bool) {
		return table[i].Question, table[i].declines()
	}, func(i int) ([]string, error) { return table[i].Play(i, w) }, w.ours)
}
