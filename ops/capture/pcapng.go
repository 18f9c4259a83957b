package capture

import (
	"encoding/binary"
	"time"
)

// The pcapng blocks and options that this package writes (draft-ietf-opsawg-pcapng). All are little-endian,
// and padded to a multiple of four octets.
const (
	blockSection    = 0x0A0D0D0A
	blockInterface  = 1
	blockStatistics = 5
	blockPacket     = 6

	byteOrder = 0x1A2B3C4D
	// linkRaw is the link type for IPv4 and IPv6 packets without a link-layer header. The first octet has the
	// IP version.
	linkRaw = 101

	optionEnd         = 0
	optionComment     = 1
	optionProgram     = 4 // of a section
	optionName        = 2 // of an interface
	optionResolution  = 9
	optionFlags       = 2 // of a packet
	optionDropCount   = 4
	optionBegin       = 2 // of statistics
	optionLast        = 3
	optionReceived    = 4
	optionDropped     = 5
	nanoseconds       = 9 // as a power of ten
	directionInbound  = 1
	directionOutbound = 2
)

// block is a block that is being written.
type block struct{ b []byte }

func newBlock(kind uint32) *block {
	return new(block).number(kind).number(0) // The length is filled in later.
}

func (k *block) number(n uint32) *block {
	k.b = binary.LittleEndian.AppendUint32(k.b, n)
	return k
}

// moment appends a time in its two halves, the upper one first.
func (k *block) moment(t time.Time) *block {
	ns := uint64(t.UnixNano())
	return k.number(uint32(ns >> 32)).number(uint32(ns))
}

func (k *block) octets(b []byte) *block {
	k.b = append(k.b, b...)
	for len(k.b)%4 != 0 {
		k.b = append(k.b, 0)
	}
	return k
}

func (k *block) option(code uint16, value []byte) *block {
	k.b = binary.LittleEndian.AppendUint16(k.b, code)
	k.b = binary.LittleEndian.AppendUint16(k.b, uint16(len(value)))
	return k.octets(value)
}

func (k *block) counter(code uint16, n uint64) *block {
	return k.option(code, binary.LittleEndian.AppendUint64(nil, n))
}

// time appends an option with a time.
func (k *block) time(code uint16, t time.Time) *block {
	return k.option(code, new(block).moment(t).b)
}

// whole returns the finished block, with its length at both ends.
func (k *block) whole() []byte {
	length := uint32(len(k.b) + 8) // with optionEnd and the length
	binary.LittleEndian.PutUint32(k.b[4:], length)
	return k.number(optionEnd).number(length).b
}
