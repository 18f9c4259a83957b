package lastseen

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"slices"
	"time"

	"port67/server/dhcp/outcome"
	"port67/server/dhcp/turn"
)

// The encoding begins with header. Each record consists of its length (2 bytes), its CRC-32 (4 bytes) and
// these fields, each with its length in front (2 bytes): the time, the outcome, the interface, the link, the
// compact message, and the turn, which release 0.5.0 does not write. Readers ignore further fields. The
// outcome is its keyword, because the numbers differ between releases.
const (
	header        = "port67 last messages 1\n"
	recordHeadLen = 6
	fieldsLen     = 6
)

// ErrDamaged means that encoded messages are cut off or damaged, or have the format of a later release.
var ErrDamaged = errors.New("damaged, or written by a later release")

// encode writes messages to w, with their times relative to base.
func encode(w io.Writer, messages iter.Seq[*Message], base time.Time) error {
	out := bufio.NewWriterSize(w, 64<<10)
	_, _ = out.WriteString(header) // Flush returns the first error.
	var b, compact []byte
	for m := range messages {
		var millis [8]byte
		binary.BigEndian.PutUint64(millis[:], uint64(m.Time.UnixMilli()-base.UnixMilli()))
		compact = m.appendCompact(compact[:0])
		b = appendField(append(b[:0], make([]byte, recordHeadLen)...), millis[:])
		b = appendField(appendField(appendField(b, m.Outcome.String()), m.Interface), m.Link)
		b = appendField(appendField(b, compact), []byte{byte(m.Turn)})
		binary.BigEndian.PutUint16(b, uint16(len(b)-recordHeadLen))
		binary.BigEndian.PutUint32(b[2:], crc32.ChecksumIEEE(b[recordHeadLen:]))
		_, _ = out.Write(b)
	}
	return out.Flush()
}

func appendField[T string | []byte](b []byte, field T) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(field))), field...)
}

// decode passes the messages in r to f, up to the first damaged record. f must not keep the Message. An
// outcome that this release does not know becomes 0.
func decode(r io.Reader, base time.Time, f func(*Message)) error {
	in := bufio.NewReader(r)
	b := make([]byte, len(header))
	if _, err := io.ReadFull(in, b); err != nil || string(b) != header {
		return ErrDamaged
	}
	outcomes := map[string]outcome.Outcome{}
	for _, o := range outcome.All() {
		outcomes[o.String()] = o
	}
	var m Message
	var head [recordHeadLen]byte
	for {
		if _, err := io.ReadFull(in, head[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return ErrDamaged
		}
		size := int(binary.BigEndian.Uint16(head[:]))
		b = slices.Grow(b[:0], size)[:size]
		_, err := io.ReadFull(in, b)
		fields, ok := split(b)
		if err != nil || crc32.ChecksumIEEE(b) != binary.BigEndian.Uint32(head[2:]) || !ok || len(fields[0]) != 8 ||
			!m.expand(fields[4]) {
			return ErrDamaged
		}
		m.Time = time.UnixMilli(base.UnixMilli() + int64(binary.BigEndian.Uint64(fields[0])))
		m.Outcome, m.Interface, m.Link = outcomes[string(fields[1])], string(fields[2]), string(fields[3])
		if m.Turn = 0; len(fields[5]) == 1 {
			m.Turn = turn.Reason(fields[5][0])
		}
		f(&m)
	}
}

// split returns the fields of a record, and reports whether all but the last are present.
func split(b []byte) (fields [fieldsLen][]byte, ok bool) {
	for i := range fields {
		if len(b) < 2 || len(b)-2 < int(binary.BigEndian.Uint16(b)) {
			return fields, i == fieldsLen-1
		}
		end := 2 + int(binary.BigEndian.Uint16(b))
		fields[i], b = b[2:end], b[end:]
	}
	return fields, true
}

// Encode encodes messages for another node. It writes their ages at now instead of their times, so that the
// system clocks of the nodes may differ.
func Encode(messages []Message, now time.Time) []byte {
	var b bytes.Buffer
	_ = encode(&b, func(yield func(*Message) bool) { // A Buffer returns no error.
		for i := 0; i < len(messages) && yield(&messages[i]); i++ {
		}
	}, now)
	return b.Bytes()
}

// Decode reverses Encode. The error is ErrDamaged.
func Decode(b []byte, now time.Time) (messages []Message, err error) {
	err = decode(bytes.NewReader(b), now, func(m *Message) {
		messages = append(messages, *m)
		messages[len(messages)-1].Payload = slices.Clone(m.Payload)
	})
	return messages, err
}

// Save writes all messages to w. The last messages follow the earlier ones, so that Load supersedes those.
func (s *Store) Save(w io.Writer) error {
	return encode(w, func(yield func(*Message) bool) {
		s.in(earlier)(yield) // encode never stops early.
		s.All()(yield)
	}, time.UnixMilli(0))
}

// Load records the messages that Save has written. After ErrDamaged, the messages in front of the damage are
// recorded.
func (s *Store) Load(r io.Reader) error {
	defer s.sortLists()
	var p Parser
	return decode(r, time.UnixMilli(0), func(m *Message) {
		if c, ok := p.parse(m); ok && m.Outcome != 0 {
			s.record(c, m, true)
		}
	})
}
