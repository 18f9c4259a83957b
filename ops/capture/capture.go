// Package capture writes the DHCP messages that nodes have received and sent to a pcapng file, for Wireshark
// and similar tools. It also reads the DHCP messages of pcap and pcapng files.
//
// A node sees UDP datagrams, not frames. So the IP and UDP headers in the file are rebuilt from the addresses
// and ports, with checksums. Other information about a message is stored in packet comments.
//
// Captures are read without a library: "pcapgo" imports the decoders of all protocols, which would add about
// 6 MB to dhcpctl, and it does not reassemble IPv6 fragments.
//
// This package is a codec.
package capture

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"net/netip"
	"slices"
	"time"

	"port67/internal/ippacket"
	adminv1 "port67/proto/admin/v1"
)

// Writer writes one capture file.
type Writer struct {
	to         io.Writer
	interfaces []*stream
	began      time.Time
}

// Source is an interface of a node. The interface name is empty for messages that were sent by the routing
// table.
type Source struct{ Node, Interface string }

// stream is the state of the capture of one source.
type stream struct {
	Source
	last              time.Time
	received, dropped uint64
}

// NewWriter starts a file with the sources that are known so far. More sources can appear later.
func NewWriter(w io.Writer, program string, sources []Source, began time.Time) (*Writer, error) {
	out := &Writer{to: w, began: began}
	file := newBlock(blockSection).number(byteOrder).
		number(1).                                     // version 1.0
		number(math.MaxUint32).number(math.MaxUint32). // of unknown length
		option(optionProgram, []byte(program)).whole()
	for _, s := range sources {
		file = append(file, out.describe(s)...)
	}
	_, err := w.Write(file)
	return out, err
}

// describe returns the block that describes a new interface.
func (w *Writer) describe(s Source) []byte {
	w.interfaces = append(w.interfaces, &stream{Source: s})
	return newBlock(blockInterface).number(linkRaw).number(0). // packets of any length
									option(optionName, []byte(s.Node+":"+cmp.Or(s.Interface, "any"))).
									option(optionResolution, []byte{nanoseconds}).whole()
}

// Write adds a message of a node.
func (w *Writer) Write(node string, m *adminv1.CapturedMessage) error {
	packet, err := packetOf(m)
	if err != nil {
		return err
	}
	var blocks []byte
	source := Source{node, m.GetInterface()}
	i := slices.IndexFunc(w.interfaces, func(s *stream) bool { return s.Source == source })
	if i < 0 {
		i, blocks = len(w.interfaces), w.describe(source)
	}
	s := w.interfaces[i]
	before := s.dropped // This can exceed the count in m, if a Queue has reordered the messages.
	s.dropped = max(before, m.GetDropped())
	s.received++
	s.last = m.GetTime().AsTime()
	direction := uint32(directionInbound)
	if m.GetSent() {
		direction = directionOutbound
	}
	b := newBlock(blockPacket).number(uint32(i)).moment(s.last).number(uint32(len(packet))).
		number(uint32(len(packet))).octets(packet)
	if m.GetOutcome() != "" {
		b.option(optionComment, fmt.Appendf(nil, "%s: %s: %s", node, m.GetOutcome(), m.GetOutcomeMeaning()))
	}
	b.option(optionFlags, new(block).number(direction).b).counter(optionDropCount, s.dropped-before)
	_, err = w.to.Write(append(blocks, b.whole()...))
	return err
}

// Close ends the file with the numbers of captured and dropped messages for each interface. It does not close
// the underlying writer.
func (w *Writer) Close() error {
	var blocks []byte
	for i, s := range w.interfaces {
		blocks = append(blocks, newBlock(blockStatistics).number(uint32(i)).moment(s.last).
			time(optionBegin, w.began).time(optionLast, s.last).counter(optionReceived, s.received+s.dropped).
			counter(optionDropped, s.dropped).whole()...)
	}
	_, err := w.to.Write(blocks)
	return err
}

// packetOf rebuilds the IPv4 or IPv6 packet that carried a message.
func packetOf(m *adminv1.CapturedMessage) ([]byte, error) {
	src, err := netip.ParseAddrPort(m.GetSource())
	if err != nil {
		return nil, err
	}
	dst, err := netip.ParseAddrPort(m.GetDestination())
	if err != nil {
		return nil, err
	}
	if src.Addr().Is4() != dst.Addr().Is4() || len(m.GetPayload()) > math.MaxUint16-28 {
		return nil, errors.New("no datagram")
	}
	return ippacket.Append(nil, src, dst, m.GetPayload()), nil
}
