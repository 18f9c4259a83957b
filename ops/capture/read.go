package capture

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"net/netip"
	"slices"
	"strings"
	"time"

	"port67/internal/fifomap"
)

// Command is the tcpdump command that captures whole DHCP messages of both protocols, with their fragments.
// The last term admits the replies with the label protocolAll. "ether proto 3" would test an LLC header.
const Command = "tcpdump -i any -s 0 -w day.pcap " +
	"'udp port 67 or udp port 68 or udp port 547 or ip[6:2] & 0x1fff != 0 or ip6[6] = 44 " +
	"or (outbound and not (ip or ip6 or arp or ether proto 0x8100))'"

const (
	// recordMax is the size in bytes of the largest packet or block that is read. Larger ones are skipped.
	recordMax = 1 << 17
	// interfacesMax is the maximum number of interfaces in one section of a pcapng file.
	interfacesMax = 1 << 16

	magicMicro, magicNano = 0xA1B2C3D4, 0xA1B23C4D // of pcap files
	blockOldPacket        = 2
	blockSimplePacket     = 3
	optionOffset          = 14 // of an interface
)

// Datagram is a DHCP message in a capture.
type Datagram struct {
	Time     time.Time
	Src, Dst netip.AddrPort
	// Segment is equal for datagrams on the same interface and VLAN, as far as the file records them.
	Segment uint64
	// Frame is the Ethernet source address, or empty if the file has none.
	Frame []byte
	// Payload is the UDP payload. Like Frame, it is valid until the next datagram is read.
	Payload []byte
}

// Reader reads the DHCP messages of one pcap or pcapng file, which may be compressed with gzip. Its memory is
// bounded.
type Reader struct {
	Name string
	// CutOff is set if the file ends inside a packet. Fragmented is the number of messages of which fragments
	// are missing.
	CutOff     bool
	Fragmented int

	from       *bufio.Reader
	order      binary.ByteOrder
	ng         bool
	interfaces []sourceFormat
	fragments  *fifomap.Map[fragmentKey, *assembly]
	packets    int
	current    Datagram
}

// sourceFormat describes the packets of one interface.
type sourceFormat struct {
	link      uint32
	perSecond uint64 // units of a time stamp
	offset    int64  // seconds to add
}

// NewReader reads the header of a capture. name is the file's name for messages.
func NewReader(name string, from io.Reader) (*Reader, error) {
	r := &Reader{
		Name: name, from: bufio.NewReaderSize(from, recordMax),
		fragments: fifomap.NewMap[fragmentKey, *assembly](assembliesMax),
	}
	head, err := r.from.Peek(24)
	if len(head) >= 2 && head[0] == 0x1f && head[1] == 0x8b {
		plain, bad := gzip.NewReader(r.from)
		if bad != nil {
			return nil, fmt.Errorf("%s: %w", name, bad)
		}
		r.from = bufio.NewReaderSize(plain, recordMax)
		head, err = r.from.Peek(24)
	}
	if err != nil && !ends(err) {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for _, r.order = range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if err != nil {
			break
		}
		switch magic := r.order.Uint32(head); magic {
		case blockSection:
			r.ng = true
			return r, nil
		case magicMicro, magicNano:
			r.interfaces = []sourceFormat{{link: r.order.Uint32(head[20:]) & 0xffff, perSecond: 1e6}}
			if magic == magicNano {
				r.interfaces[0].perSecond = 1e9
			}
			_, err = r.from.Discard(24)
			return r, err
		}
	}
	head, _ = r.from.Peek(512)
	if packer := packerOf(string(head)); packer != "" {
		return nil, fmt.Errorf("%s is packed with %s: unpack it, because only gzip is read directly", name, packer)
	}
	return nil, fmt.Errorf("%s is not a pcap or pcapng file: record one with %s", name, Command)
}

// packerOf returns the compressor or archiver of a file that begins with head, or "".
func packerOf(head string) string {
	for _, p := range [...]struct {
		name, magic string
		at          int
	}{
		{"zstd", "\x28\xb5\x2f\xfd", 0}, {"zstd", "\x50\x2a\x4d\x18", 0}, {"xz", "\xfd7zXZ\x00", 0},
		{"bzip2", "BZh", 0}, {"lz4", "\x04\x22\x4d\x18", 0}, {"lzma", "\x5d\x00\x00", 0}, {"lzip", "LZIP", 0},
		{"lzop", "\x89LZO", 0}, {"compress", "\x1f\x9d", 0}, {"zip", "PK\x03\x04", 0},
		{"7z", "7z\xbc\xaf\x27\x1c", 0}, {"rar", "Rar!", 0}, {"tar", "ustar", 257},
	} {
		if strings.HasPrefix(head[min(p.at, len(head)):], p.magic) {
			return p.name
		}
	}
	return ""
}

// ends reports whether err means that the file has no more data.
func ends(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }

// Next returns the next DHCP message, or io.EOF at the end of the file. It returns an error if the snap
// length has cut a message, because the rest of such a capture would be misleading.
func (r *Reader) Next() (*Datagram, error) {
	for {
		if _, err := r.from.Peek(1); errors.Is(err, io.EOF) {
			return nil, io.EOF
		}
		read := r.record
		if r.ng {
			read = r.block
		}
		switch found, err := read(); {
		case ends(err):
			r.CutOff = true
			return nil, io.EOF
		case err != nil:
			return nil, fmt.Errorf("%s: packet %d: %w", r.Name, r.packets, err)
		case found:
			return &r.current, nil
		}
	}
}

// errDamaged is the error for impossible lengths and references.
var errDamaged = errors.New("the file is damaged: copy it again in binary mode, or repair it with pcapfix")

// take returns the next n bytes, which are valid until the next read. It skips them and returns nil if they
// are too many.
func (r *Reader) take(n uint32) (b []byte, err error) {
	if n > 1<<27 {
		return nil, errDamaged
	}
	if n <= recordMax {
		if b, err = r.from.Peek(int(n)); err != nil {
			return nil, err
		}
	}
	_, err = r.from.Discard(int(n))
	return b, err
}

// record reads one packet of a pcap file, and reports whether it completes a DHCP message.
func (r *Reader) record() (bool, error) {
	r.packets++
	head, err := r.take(16)
	if err != nil {
		return false, err
	}
	stamp := uint64(r.order.Uint32(head))*r.interfaces[0].perSecond + uint64(r.order.Uint32(head[4:]))
	length := r.order.Uint32(head[12:])
	b, err := r.take(r.order.Uint32(head[8:]))
	if b == nil {
		return false, err
	}
	return r.packet(0, stamp, b, length)
}

// block reads one block of a pcapng file, and reports whether it completes a DHCP message.
func (r *Reader) block() (bool, error) {
	head, err := r.from.Peek(12)
	if err != nil {
		return false, err
	}
	kind := r.order.Uint32(head)
	if kind == blockSection {
		if r.order, r.interfaces = binary.LittleEndian, nil; r.order.Uint32(head[8:]) != byteOrder {
			r.order = binary.BigEndian
		}
	}
	length := r.order.Uint32(head[4:])
	if length < 12 || length%4 != 0 {
		return false, errDamaged
	}
	b, err := r.take(length)
	if b == nil {
		return false, err
	}
	switch b = b[8 : len(b)-4]; kind {
	case blockInterface:
		return false, r.describe(b)
	case blockSimplePacket:
		return false, errors.New("the packets have no times: record the capture with " + Command)
	case blockPacket, blockOldPacket:
		if r.packets++; len(b) < 20 || uint64(r.order.Uint32(b[12:])) > uint64(len(b)-20) {
			return false, errDamaged
		}
		source := r.order.Uint32(b)
		if kind == blockOldPacket {
			source = uint32(r.order.Uint16(b))
		}
		stamp := uint64(r.order.Uint32(b[4:]))<<32 | uint64(r.order.Uint32(b[8:]))
		return r.packet(source, stamp, b[20:20+r.order.Uint32(b[12:])], r.order.Uint32(b[16:]))
	}
	return false, nil
}

// describe reads the block of an interface.
func (r *Reader) describe(b []byte) error {
	if len(b) < 8 || len(r.interfaces) == interfacesMax {
		return errDamaged
	}
	f := sourceFormat{link: uint32(r.order.Uint16(b)), perSecond: 1e6}
	for b = b[8:]; len(b) >= 4; {
		code, n := r.order.Uint16(b), int(r.order.Uint16(b[2:]))
		if 4+n > len(b) {
			break
		}
		switch {
		case code == optionResolution && n == 1 && b[4] >= 0x80:
			f.perSecond = 1 << min(b[4]&0x7f, 63)
		case code == optionResolution && n == 1:
			f.perSecond = 1
			for range min(b[4], 19) {
				f.perSecond *= 10
			}
		case code == optionOffset && n == 8:
			f.offset = int64(r.order.Uint64(b[4:]))
		}
		b = b[min(len(b), 4+(n+3)&^3):]
	}
	r.interfaces = append(r.interfaces, f)
	return nil
}

// packet decodes the captured part b of a packet of the given length.
func (r *Reader) packet(source uint32, stamp uint64, b []byte, length uint32) (bool, error) {
	if uint64(source) >= uint64(len(r.interfaces)) {
		return false, errDamaged
	}
	f := &r.interfaces[source]
	hi, lo := bits.Mul64(stamp%f.perSecond, 1e9)
	nanos, _ := bits.Div64(hi, lo, f.perSecond)
	r.current = Datagram{
		Time: time.Unix(int64(stamp/f.perSecond)+f.offset, int64(nanos)), Segment: uint64(source) << 48,
	}
	ip, known := r.current.link(f.link, b)
	if !known && !r.ng { // A pcapng file may have other interfaces that are useful.
		return false, fmt.Errorf("link type %d is not supported: record the capture with %s", f.link, Command)
	}
	found, short := r.network(ip)
	if short && uint32(len(b)) < length {
		return false, fmt.Errorf("only %d of %d bytes were captured, because the snap length is too short: "+
			"record the capture with %s", len(b), length, Command)
	}
	return found, nil
}

// Merged reads several captures as one, in the order of time. So the files may be rotated parts of one
// capture in any order, or simultaneous captures of two servers.
type Merged struct {
	waiting []*Reader // sorted by the time of their current datagram
	taken   bool      // the current datagram of the first reader was returned
}

// Merge reads the first message of each capture.
func Merge(all []*Reader) (*Merged, error) {
	m := &Merged{}
	for _, r := range all {
		if err := m.enter(r); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// enter reads the next message of r, and inserts r at its place unless r has ended.
func (m *Merged) enter(r *Reader) error {
	d, err := r.Next()
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return err
	}
	i := 0
	for i < len(m.waiting) && m.waiting[i].current.Time.Before(d.Time) {
		i++
	}
	m.waiting = slices.Insert(m.waiting, i, r)
	return nil
}

// Next is like Reader.Next.
func (m *Merged) Next() (*Datagram, error) {
	if m.taken {
		r := m.waiting[0]
		m.waiting, m.taken = slices.Delete(m.waiting, 0, 1), false
		if err := m.enter(r); err != nil {
			return nil, err
		}
	}
	if len(m.waiting) == 0 {
		return nil, io.EOF
	}
	m.taken = true
	return &m.waiting[0].current, nil
}
