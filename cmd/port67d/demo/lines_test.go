package demo

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

// connected returns a line, and both sides of a connection over it.
func connected(t *testing.T) (*Line, [2]net.Conn) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	port, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer port.Close()
	l, err := OpenLine(t.Context(), "", port.Addr().String())
	must(err)
	addr, err := l.To(t.Context(), 1)
	must(err)
	caller, err := net.Dial("tcp", addr)
	must(err)
	called, err := port.Accept()
	must(err)
	t.Cleanup(func() { caller.Close(); called.Close() })
	return l, [2]net.Conn{caller, called}
}

func read(c net.Conn, within time.Duration) error {
	c.SetReadDeadline(time.Now().Add(within))
	_, err := c.Read(make([]byte, 1))
	return err
}

// A cut line is silent in both directions, and a short cut loses nothing.
func TestLine_Cut(t *testing.T) {
	l, sides := connected(t)
	l.SetCut(true)
	for i, c := range sides {
		sides[1-i].Write([]byte{1})
		if err := read(c, 50*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("side %d of a cut line: got %v, want a timeout", i, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := l.To(ctx, 0); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a new connection over a cut line: got %v, want a timeout", err)
	}
	l.SetCut(false)
	for i, c := range sides {
		if err := read(c, time.Minute); err != nil {
			t.Errorf("side %d of a mended line: %v", i, err)
		}
	}
	l.SetCut(true)
	if err := read(sides[0], time.Minute); !errors.Is(err, io.EOF) {
		t.Errorf("after a long cut: got %v, want the end of the connection", err)
	}
}

func TestLine_Stopped(t *testing.T) {
	l, sides := connected(t)
	l.SetStopped(0, true)
	if err := read(sides[1], time.Minute); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want the end of the connection", err)
	}
	for end := range 2 {
		if _, err := l.To(t.Context(), end); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("a new connection to end %d: got %v, want a refusal", end, err)
		}
	}
}
