package clients

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// This file fetches files over TFTP as firmware does.

// TFTP holds the options of a request.
type TFTP struct {
	Block, Window int           // 0 omits the option
	RoundTrip     time.Duration // the time by which each packet is delayed
}

// Get writes a file to w. Like UEFI, it answers every unexpected block with an acknowledgement.
func (o TFTP) Get(c *net.UDPConn, server netip.AddrPort, name string, w io.Writer) error {
	out, in := fmt.Appendf(nil, "\x00\x01%s\x00octet\x00", name), make([]byte, 1<<16)
	if o.Block > 0 {
		out = fmt.Appendf(out, "blksize\x00%d\x00", o.Block)
	}
	if o.Window > 0 {
		out = fmt.Appendf(out, "windowsize\x00%d\x00", o.Window)
	}
	terms := map[string]int{"blksize": 512, "windowsize": 1}
	last, begun, ended := uint16(0), false, false
	for silent := 0; silent < 10; {
		if o.RoundTrip > 0 { // The runtime's timers are too coarse.
			for left := unix.NsecToTimespec(int64(o.RoundTrip)); unix.Nanosleep(&left, &left) != nil; {
				continue
			}
		}
		if _, err := c.WriteToUDPAddrPort(out, server); err != nil || ended {
			return err
		}
		_ = c.SetReadDeadline(time.Now().Add(2 * time.Second)) // After an error, reading fails too.
		for got := 0; got < terms["windowsize"] && !ended; got++ {
			n, from, err := c.ReadFromUDPAddrPort(in)
			if err != nil {
				silent++
				break
			}
			if begun && from != server {
				return fmt.Errorf("a second transfer from %v", from)
			}
			if server, begun, silent = from, true, 0; in[1] == 5 {
				return errors.New(string(in[4 : n-1]))
			} else if in[1] == 6 {
				for words := strings.Split(string(in[2:n]), "\x00"); len(words) > 2; words = words[2:] {
					terms[words[0]], _ = strconv.Atoi(words[1])
				}
				break
			} else if binary.BigEndian.Uint16(in[2:]) != last+1 {
				break
			}
			if _, err := w.Write(in[4:n]); err != nil {
				return err
			}
			last, ended = last+1, n-4 < terms["blksize"]
		}
		if begun {
			out = binary.BigEndian.AppendUint16(append(out[:0], 0, 4), last)
		}
	}
	return fmt.Errorf("no answer after block %d", last)
}
