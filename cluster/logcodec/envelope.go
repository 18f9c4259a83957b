package logcodec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"port67/storage"
)

// The envelope of everything this package writes, most significant octet first:
//
//	octets  0– 2  "p67"
//	octet   3     what is inside
//	octet   4     version of the envelope
//	octet   5     flags, none defined
//	octets  6– 7  feature level that a reader needs
//	octets  8–11  length of the payload
//	octets 12–15  CRC-32C of octets 0–11 and the payload
//	octets 16–    payload, protobuf
const (
	headerLen = 16
	version   = 1
)

// ErrCorrupt means that data is truncated, altered or in a different format. A log is not read beyond such
// data, and a message from another node is dropped.
var ErrCorrupt = errors.New("log entry is corrupt")

// UnknownKindError means that the data is intact, but a newer release wrote it in a form that this release
// does not know. A node that finds such data in its log stops, because its state would differ from the
// others'.
type UnknownKindError struct {
	What  string // the unknown element, as a noun phrase
	Level uint32 // the feature level that a reader needs; 0 if not specified
}

// Error names the remedy: the release to install.
func (e *UnknownKindError) Error() string {
	need := "a newer release"
	if e.Level > storage.Level {
		need = fmt.Sprintf("a release of feature level %d or higher", e.Level)
	}
	return fmt.Sprintf("%s: needs %s, but this release supports only level %d; install the release that the "+
		"other nodes run",
		e.What, need, storage.Level)
}

// content is the type of an envelope's payload.
type content byte

const (
	entryContent   content = 'e'
	commandContent content = 'c'
	resultContent  content = 'r'
)

func magic() []byte { return []byte("p67") }

func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }

// seal fills in the header of b, whose first headerLen octets were left free for it.
func seal(b []byte, c content, level uint32) {
	copy(b, magic())
	b[3] = byte(c)
	b[4] = version
	b[5] = 0
	binary.BigEndian.PutUint16(b[6:], uint16(level))
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-headerLen))
	binary.BigEndian.PutUint32(b[12:], sum(b))
}

func sum(b []byte) uint32 {
	return crc32.Update(crc32.Checksum(b[:12], castagnoli()), castagnoli(), b[headerLen:])
}

// open checks the envelope, and returns the payload, which is a part of b, and the level that its writer
// requires.
//
// The checksum has the same position in every version, so it distinguishes damage from a newer version. If
// the checksum is correct, the error is an *UnknownKindError.
func open(b []byte, c content) (payload []byte, level uint32, err error) {
	switch {
	case len(b) < headerLen:
		return nil, 0, fmt.Errorf("%w: %d bytes, but the header alone has %d", ErrCorrupt, len(b), headerLen)
	case !bytes.Equal(b[:3], magic()):
		return nil, 0, fmt.Errorf("%w: begins with %x, not %x", ErrCorrupt, b[:3], magic())
	case uint64(binary.BigEndian.Uint32(b[8:])) != uint64(len(b)-headerLen):
		return nil, 0, fmt.Errorf("%w: payload of %d bytes, but the header says %d",
			ErrCorrupt, len(b)-headerLen, binary.BigEndian.Uint32(b[8:]))
	case sum(b) != binary.BigEndian.Uint32(b[12:]):
		return nil, 0, fmt.Errorf("%w: checksum %08x, but the header says %08x",
			ErrCorrupt, sum(b), binary.BigEndian.Uint32(b[12:]))
	}
	level = uint32(binary.BigEndian.Uint16(b[6:]))
	switch {
	case b[4] != version:
		return nil, level, &UnknownKindError{fmt.Sprintf("envelope of version %d", b[4]), level}
	case b[5] != 0:
		return nil, level, &UnknownKindError{fmt.Sprintf("envelope with flags %#02x", b[5]), level}
	case level > storage.Level:
		return nil, level, &UnknownKindError{fmt.Sprintf("entry of feature level %d", level), level}
	case content(b[3]) != c:
		return nil, level, fmt.Errorf("%w: contains %q instead of %q", ErrCorrupt, b[3], byte(c))
	}
	return b[headerLen:], level, nil
}
