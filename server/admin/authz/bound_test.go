package authz

import (
	"net"
	"net/netip"
	"testing"
)

// arrivals is a listener that returns one connection from each of these addresses, and then fails.
type arrivals struct {
	net.Listener
	from []netip.Addr
}

func (a *arrivals) Accept() (net.Conn, error) {
	if len(a.from) == 0 {
		return nil, net.ErrClosed
	}
	next := a.from[0]
	a.from = a.from[1:]
	return arrival{from: next}, nil
}

type arrival struct {
	net.Conn
	from netip.Addr
}

func (a arrival) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(a.from, 50000))
}

func (arrival) Close() error { return nil }

func TestBound(t *testing.T) {
	line := &arrivals{}
	l := Bound(line)
	// admitted opens 200 connections from each address, and returns those that are accepted.
	admitted := func(from ...string) (in []net.Conn) {
		for _, a := range from {
			for range 200 {
				line.from = append(line.from, netip.MustParseAddr(a))
			}
		}
		for {
			c, err := l.Accept()
			if err != nil {
				return in
			}
			in = append(in, c)
		}
	}
	first := admitted("10.67.0.9")
	if len(first) != perSourceMax {
		t.Errorf("%d connections of one address, want %d", len(first), perSourceMax)
	}
	if n := len(admitted("2001:db8::1", "2001:db8::2")); n != perSourceMax {
		t.Errorf("%d connections of one network, want %d", n, perSourceMax)
	}
	if n := len(admitted("10.67.0.10", "10.67.0.11", "10.67.0.12")); n != heldMax-2*perSourceMax {
		t.Errorf("%d more of others, want %d in all", n, heldMax)
	}
	for range 2 { // Closing a connection twice frees only one slot.
		if err := first[0].Close(); err != nil {
			t.Error(err)
		}
	}
	if n := len(admitted("10.67.0.12")); n != 1 {
		t.Errorf("%d connections took the place of one", n)
	}
}
