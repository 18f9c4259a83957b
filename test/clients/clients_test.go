package clients

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
)

// A client gets only the reply of its own exchange, and a datagram that cannot be parsed is reported. The
// socket sends to itself, so each message is its own reply.
func TestInbox(t *testing.T) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	unreadable := make(chan error, 1)
	x := Inbox[*dhcpv6.Message]{
		Parse: Parse6, Exchange: func(m *dhcpv6.Message) any { return m.TransactionID },
		Unreadable: func(err error) { unreadable <- err },
	}
	go x.Receive(conn)
	self := conn.LocalAddr().(*net.UDPAddr)
	path := Path6{Conn: conn, To: []*net.UDPAddr{self}, Link: netip.MustParseAddr("2001:db8:67::1")}
	message := func(xid byte) *dhcpv6.Message {
		return NewMessage6(dhcpv6.MessageTypeSolicit, dhcpv6.TransactionID{xid}, &dhcpv6.DUIDEN{}, nil)
	}
	reply := x.Ask(t.Context(), message(2), func(tries int) time.Duration {
		if tries == 0 {
			return time.Nanosecond // The first message is lost.
		}
		_, _ = conn.WriteToUDP([]byte{1}, self)
		for xid := range byte(3) {
			if err := path.Send(7, message(xid)); err != nil {
				t.Fatal(err)
			}
		}
		return time.Minute
	})
	if reply.TransactionID[0] != 2 || len(unreadable) != 1 {
		t.Errorf("got %v and %d unreadable datagrams, want transaction 2 and 1", reply, len(unreadable))
	}
	if reply := x.Ask(t.Context(), message(3), func(int) time.Duration { return 0 }); reply != nil {
		t.Errorf("got %v after giving up, want nil", reply)
	}
}
