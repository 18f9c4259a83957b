package tftp

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// tries is the number of timeouts after which a client counts as gone.
	tries = 9
	// unprovenMax is the number of octets that one request can cause before the client acknowledges anything,
	// because the source of the request may be forged.
	unprovenMax = 2 * (header + BlockDefault)
	// readAhead is the minimum number of bytes that are read from a file at once.
	readAhead = 32 << 10
)

// ErrDeclined is the result of a transfer that the client did not want: it asked only for the size, or it
// chose another server after a broadcast.
var ErrDeclined = errors.New("the machine declined the transfer")

// The other results of a transfer that the client does not complete.
var (
	errUnanswered = errors.New("the machine acknowledged nothing: " +
		"check that firewalls allow TFTP's data ports, or set boot.tftp-single-port")
	errSilent    = errors.New("the machine stopped responding")
	errCancelled = errors.New("the machine cancelled the transfer")
)

// sender sends one file.
type sender struct {
	terms
	wire  wire
	pace  func(octets int) error
	again *atomic.Bool // the client has repeated its request since the last packet

	acked  uint16 // the last block that is acknowledged; block 0 follows block 65,535
	proven bool   // the client has acknowledged something
	spent  int    // the octets sent since the last request, while proven is false
	// smooth is true if the previous window was sent once, and acknowledged completely.
	smooth bool
	// The window begins with blocks of the previous window: overlap of them are sent again, or onItsWay are not.
	overlap, onItsWay int
}

// run sends the accepted options and the content.
func (s *sender) run(content io.Reader, size int64) error {
	if s.accepted != nil {
		s.acked-- // The options are acknowledged as block 0.
		_, err := s.deliver(1, len(s.accepted), func(int) ([]byte, error) { return s.accepted, nil })
		if err != nil {
			return err
		}
	}
	span := s.window * s.block
	file := bufio.NewReaderSize(content, span+int(min(size, readAhead)))
	packet := append(make([]byte, 0, header+s.block), 0, opData)
	for {
		data, err := file.Peek(span)
		blocks, ends := s.window, errors.Is(err, io.EOF)
		if ends {
			blocks = len(data)/s.block + 1 // The last block is short, and may be empty.
		} else if err != nil {
			return err
		}
		n, err := s.deliver(blocks, header+len(data), func(i int) ([]byte, error) {
			packet = binary.BigEndian.AppendUint16(packet[:2], s.acked+1+uint16(i))
			packet = append(packet, data[i*s.block:min((i+1)*s.block, len(data))]...)
			return packet, s.pace(len(packet))
		})
		if err != nil || ends && n == blocks {
			return err
		}
		_, _ = file.Discard(n * s.block) // The bytes are in the buffer.
	}
}

// deliver sends a window of blocks until the client acknowledges some of them, and returns their number.
//
// The next window begins after the acknowledged block (RFC 7440 §4). If the client then acknowledges exactly
// the blocks that were sent again, it had them already. The rest is then on its way and is not sent again,
// because otherwise all later windows would overlap too.
func (s *sender) deliver(blocks, octets int, packet func(i int) ([]byte, error)) (int, error) {
	for try := range tries {
		s.spent += octets
		var last []byte
		for i := s.onItsWay; i < blocks && (s.proven || s.spent <= unprovenMax); i++ {
			b, err := packet(i)
			if err != nil {
				return 0, err
			}
			s.again.Store(false)
			if last = b; i < blocks-1 {
				s.wire.send(b)
			}
		}
		n, err := s.await(last, blocks)
		s.smooth, s.onItsWay = try == 0 && n == blocks, 0
		switch {
		case n > 0:
			if s.acked, s.proven = s.acked+uint16(n), true; n == s.overlap {
				s.onItsWay = blocks - n
			}
			s.overlap = blocks - n - s.onItsWay
			return n, nil
		case err != nil:
			return 0, err
		case s.again.Load() && s.proven: // The machine has restarted, and uses the same port.
			return 0, errCancelled
		case s.again.Load():
			s.spent = 0
		}
	}
	return 0, s.gone()
}

// await sends the last packet of a window, unless it is nil. It returns the number of blocks that the client
// acknowledges, or 0 if they must be sent again.
//
// A repeated acknowledgement causes no packet, because each later block would then be sent twice (RFC 1123
// §4.2.3.1). The exception is a window, whose client reports the loss of the first block in this way. That
// report counts only after a smooth window, because UEFI answers each surplus block in the same way.
func (s *sender) await(last []byte, blocks int) (int, error) {
	for deadline := time.Now().Add(s.timeout); ; last = nil {
		b, err := s.wire.exchange(last, deadline)
		switch op := operation(b); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return 0, nil
		case errors.Is(err, syscall.ECONNREFUSED):
			return 0, s.gone()
		case err != nil:
			return 0, err
		case op == opError && !s.proven:
			return 0, ErrDeclined
		case op == opError:
			return 0, errCancelled
		case op == opAck && len(b) >= header:
			if n := int(binary.BigEndian.Uint16(b[2:]) - s.acked); n <= blocks && (n > 0 || blocks > 1 && s.smooth) {
				return n, nil
			}
		}
	}
}

// gone returns the result for a client that does not respond.
func (s *sender) gone() error {
	if s.proven {
		return errSilent
	}
	return errUnanswered
}
