package tftp

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// The operations (RFC 1350 §5, RFC 2347).
const opRead, opWrite, opData, opAck, opError, opOptions = 1, 2, 3, 4, 5, 6

// The error packets. They are short and fixed, so they neither amplify a request nor reveal a reason.
const (
	aborted  = "\x00\x05\x00\x00transfer aborted\x00"
	notFound = "\x00\x05\x00\x01file not found\x00"
	readOnly = "\x00\x05\x00\x02read only\x00"
	illegal  = "\x00\x05\x00\x04illegal request\x00"
)

const (
	// header is the number of octets before the data of a block.
	header = 4
	// BlockDefault is the size of a block unless the client asks for another size. blockMin and BlockMax limit
	// that size (RFC 2348).
	blockMin, BlockDefault, BlockMax = 8, 512, 65464
	// windowMax and windowBytesMax limit a window, which is sent in one burst and kept in memory.
	windowMax, windowBytesMax = 64, 96 << 10
	// timeoutMax is the longest timeout that is accepted, because an abandoned transfer lasts several timeouts.
	timeoutMax = 10 * time.Second
)

// request is a read request.
type request struct {
	name     string
	netascii bool
	options  []string // names in lower case, each followed by its value
}

// operation returns the operation of a packet, or 0.
func operation(b []byte) uint16 {
	if len(b) < 2 {
		return 0
	}
	return binary.BigEndian.Uint16(b)
}

// parse parses a read or write request, or returns the error packet that refuses it. It ignores an incomplete
// option, because some boot ROMs pad their requests.
func parse(b []byte) (r request, refusal string) {
	if operation(b) != opRead {
		return r, readOnly
	}
	words := strings.Split(string(b[2:]), "\x00")
	if words = words[:len(words)-1]; len(words) < 2 {
		return r, illegal
	}
	for i := 1; i < len(words); i++ {
		words[i] = strings.ToLower(words[i])
	}
	if words[1] != "octet" && words[1] != "netascii" {
		return r, illegal
	}
	return request{name: words[0], netascii: words[1] == "netascii", options: words[2 : len(words)&^1]}, ""
}

// terms holds the parameters of a transfer.
type terms struct {
	block, window int
	timeout       time.Duration
	accepted      []byte // the option acknowledgement; nil if no option is accepted
}

// negotiate returns the terms for a file of a size, with at most this block size and window. It omits options
// that are unknown, invalid or repeated (RFC 2347, RFC 2348, RFC 2349, RFC 7440).
func (r *request) negotiate(size int64, block, window int) terms {
	t := terms{block: BlockDefault, window: 1, timeout: time.Second}
	asked := map[string]int64{}
	var names []string
	for i := 0; i < len(r.options); i += 2 {
		n, err := strconv.ParseUint(r.options[i+1], 10, 63)
		if _, repeated := asked[r.options[i]]; err == nil && !repeated {
			asked[r.options[i]], names = int64(n), append(names, r.options[i])
		}
	}
	if n := asked["blksize"]; n >= blockMin {
		t.block = int(min(n, int64(max(block, blockMin)), BlockMax))
	}
	for _, name := range names {
		n := asked[name]
		switch {
		case name == "blksize" && n >= blockMin:
			n = int64(t.block)
		case name == "windowsize" && n > 0:
			n = min(n, int64(min(window, windowBytesMax/t.block)))
			t.window = int(n)
		case name == "timeout" && n > 0 && n <= int64(timeoutMax/time.Second):
			t.timeout = time.Duration(n) * time.Second
		case name == "tsize" && size > 0 && !r.netascii: // curl refuses 0, and netascii changes the size.
			n = size
		default:
			continue
		}
		if t.accepted == nil {
			t.accepted = []byte{0, opOptions}
		}
		t.accepted = fmt.Appendf(t.accepted, "%s\x00%d\x00", name, n)
	}
	return t
}

// netascii reads a text with CR LF for each LF, and CR NUL for each CR (RFC 764).
type netascii struct {
	text io.Reader
	rest []byte
}

// Read implements io.Reader.
func (a *netascii) Read(b []byte) (int, error) {
	if len(a.rest) == 0 {
		n, err := io.ReadAtLeast(a.text, b, 1)
		if err != nil {
			return 0, err
		}
		a.rest = bytes.ReplaceAll(b[:n], []byte("\r"), []byte("\r\x00"))
		a.rest = bytes.ReplaceAll(a.rest, []byte("\n"), []byte("\r\n"))
	}
	n := copy(b, a.rest)
	a.rest = a.rest[n:]
	return n, nil
}
