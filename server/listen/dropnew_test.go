package listen

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// The kernel runs the filters, on a socket of the loopback.
func TestClose_DropsOnlyWhatBeginsAnExchange(t *testing.T) {
	four := func(options ...byte) []byte {
		return slices.Concat(make([]byte, 236), []byte{99, 130, 83, 99}, options)
	}
	relayed := func(others int, inner ...byte) []byte {
		return slices.Concat([]byte{12}, make([]byte, 33), slices.Repeat([]byte{0, 18, 0, 3, 1, 1, 1}, others),
			[]byte{0, 9, 0, byte(len(inner))}, inner)
	}
	for name, c := range map[string]struct {
		dhcp6   bool
		message []byte
		passes  bool
	}{
		"DISCOVER":         {false, four(53, 1, 1, 255), false},
		"REQUEST":          {false, four(53, 1, 3, 255), true},
		"BOOTP":            {false, make([]byte, 236), true},
		"direct SOLICIT":   {true, []byte{1, 0, 0, 1}, false},
		"direct RENEW":     {true, []byte{5, 0, 0, 1}, true},
		"relayed SOLICIT":  {true, relayed(0, 1, 0, 0, 1), false},
		"after 7 options":  {true, relayed(7, 1, 0, 0, 1), false},
		"relayed REQUEST":  {true, relayed(2, 3, 0, 0, 1), true},
		"after 8 options":  {true, relayed(8, 3, 0, 0, 1), true},
		"two relay agents": {true, relayed(1, relayed(0, 3, 0, 0, 1)...), true},
	} {
		conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.MustParseAddrPort("127.0.0.1:0")))
		if err != nil {
			t.Fatal(err)
		}
		raw, _ := conn.SyscallConn()
		if err := quietControl(raw, func(fd int) error { return dropNewExchanges(fd, c.dhcp6) }); err != nil {
			t.Fatal(err)
		}
		last := []byte{0}
		for _, m := range [][]byte{c.message, last} {
			_, _ = conn.WriteTo(m, conn.LocalAddr())
		}
		_ = conn.SetReadDeadline(time.Now().Add(10 * time.Second))
		if n, err := conn.Read(make([]byte, 1500)); err != nil || (n != len(last)) != c.passes {
			t.Errorf("%s: read %d octets, %v; want passes = %t", name, n, err, c.passes)
		}
		_ = conn.Close()
	}
}
