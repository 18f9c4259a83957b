package wire4

import (
	"encoding/binary"
	"errors"
)

const (
	// frameLen is the size in octets of the length prefix of each message on a connection (RFC 6926 §6.1).
	frameLen = 2
	// FrameMax is the maximum length of a message received on a connection. It equals the limit for
	// datagrams.
	FrameMax = 4096
)

// ErrFrame means that a message on a connection is shorter than a header or longer than FrameMax. The
// connection is unusable, because the start of the next message is unknown.
var ErrFrame = errors.New("the length of a message on the connection is not between 236 and 4096 octets")

// AppendFrame appends message to buf with its length prefix. message must not exceed 65,535 octets.
func AppendFrame(buf, message []byte) []byte {
	return append(binary.BigEndian.AppendUint16(buf, uint16(len(message))), message...)
}

// CutFrame splits b, the data received on a connection so far, into the first message and the rest. message
// is nil while it is incomplete. Both results alias b. The only error is ErrFrame.
func CutFrame(b []byte) (message, rest []byte, err error) {
	if len(b) < frameLen {
		return nil, b, nil
	}
	n := int(binary.BigEndian.Uint16(b))
	switch {
	case n < headerLen || n > FrameMax:
		return nil, b, ErrFrame
	case len(b) < frameLen+n:
		return nil, b, nil
	}
	return b[frameLen : frameLen+n], b[frameLen+n:], nil
}
