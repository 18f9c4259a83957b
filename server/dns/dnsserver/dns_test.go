package dnsserver

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"port67/internal/rawudp"
)

// UDP and TCP are served on the node's addresses while there are names. If the port is in use on one address,
// the others are still served.
func TestListener(t *testing.T) {
	taken, err := net.ListenPacket("udp", "127.0.67.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := netip.MustParseAddrPort(taken.LocalAddr().String()).Port()
	var wanted atomic.Bool
	wanted.Store(true)
	l := New(Options{
		Answer: func(message []byte, from netip.Addr) []byte {
			if len(message) == 0 {
				return nil
			}
			return append([]byte("udp "), message...)
		},
		Answers: func(message []byte, from netip.Addr) (iter.Seq[[]byte], bool) {
			return slices.Values([][]byte{[]byte("tcp "), message, []byte(from.String())}), false
		},
		Wanted: wanted.Load,
		Addresses: func() []netip.Addr {
			return []netip.Addr{netip.MustParseAddr("127.0.67.1"), netip.MustParseAddr("127.0.67.2")}
		},
		Port: port, Look: time.Millisecond,
	})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.67.2"), port).String()

	ask(t, "tcp", at, []byte("\x00\x05hello"), []byte("\x00\x04tcp \x00\x05hello\x00\x09127.0.0.1"))
	ask(t, "udp", at, []byte("hello"), []byte("udp hello"))

	wanted.Store(false)
	for began := time.Now(); ; <-time.After(time.Millisecond) {
		conn, err := net.Dial("tcp", at)
		if err != nil {
			break
		}
		conn.Close()
		if time.Since(began) > 10*time.Second {
			t.Fatal("the port stays open when there are no names any more")
		}
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// ask sends a message twice over one socket, and expects the same answer twice.
func ask(t *testing.T, network, at string, message, want []byte) {
	t.Helper()
	var conn net.Conn
	for began := time.Now(); ; <-time.After(time.Millisecond) {
		var err error
		if conn, err = net.Dial(network, at); err == nil {
			break
		}
		if time.Since(began) > 10*time.Second {
			t.Fatal(err)
		}
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	for range 2 {
		if _, err := conn.Write(message); err != nil {
			t.Fatal(err)
		}
		got := make([]byte, len(want))
		if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", network, got, err, want)
		}
	}
}

// A message that gets no answer closes only its own connection.
func TestListener_NoAnswer(t *testing.T) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := New(Options{
		Answers: func(message []byte, _ netip.Addr) (iter.Seq[[]byte], bool) {
			var replies [][]byte
			if len(message) > 0 {
				replies = append(replies, message)
			}
			return slices.Values(replies), false
		},
		Patience: time.Hour, // No connection is closed because it is idle.
	})
	s := &sockets{tcp: tcp}
	s.all.Go(func() { l.connections(t.Context(), s) })
	t.Cleanup(s.all.Wait)
	defer tcp.Close()
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", tcp.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
		return conn
	}
	other, unanswered := dial(), dial()

	if _, err := unanswered.Write(binary.BigEndian.AppendUint16(nil, 0)); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(unanswered); err != nil || len(got) > 0 {
		t.Errorf("without an answer: got %q, %v, want a closed connection", got, err)
	}

	const message = "\x00\x05hello"
	if _, err := io.WriteString(other, message); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(message))
	if _, err := io.ReadFull(other, got); err != nil || string(got) != message {
		t.Errorf("on the other connection: got %q, %v, want %q", got, err, message)
	}
}

// A late reply to a link-local address needs the zone.
func TestSenderOf_KeepsTheZone(t *testing.T) {
	for want, d := range map[string]rawudp.Datagram{
		"[fe80::1%7]:53":   {From: netip.MustParseAddrPort("[fe80::1]:53"), Zone: 7},
		"[2001:db8::1]:53": {From: netip.MustParseAddrPort("[2001:db8::1]:53")},
	} {
		if got := senderOf(d).String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// A datagram is read whole however long it is, and is answered in both versions of IP.
func TestListener_LongQuery(t *testing.T) {
	for _, at := range []string{"127.0.0.1:0", "[::1]:0"} {
		l := New(Options{Answer: func(message []byte, from netip.Addr) []byte {
			return fmt.Appendf(nil, "%d from %v", len(message), from)
		}})
		local := netip.MustParseAddrPort(at)
		s, err := l.listen(t.Context(), local)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.close)
		want := fmt.Append(nil, "9000 from ", local.Addr())
		ask(t, "udp", s.udp.LocalAddr().String(), make([]byte, 9000), want)
	}
}
