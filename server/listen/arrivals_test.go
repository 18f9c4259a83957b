package listen

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A packet that the kernel drops for its own defects must not count against the firewall.
func TestDatagramIn(t *testing.T) {
	payload := strings.Repeat("request ", 30)
	for _, ends := range [][2]string{{"10.70.0.1:67", "10.67.0.2:67"}, {"[fe80::1]:546", "[ff02::1:2]:547"}} {
		f := frame{src: netip.MustParseAddrPort(ends[0]), dst: netip.MustParseAddrPort(ends[1]), payload: []byte(payload)}
		packet := f.appendTo(nil)[etherLen:]
		if src, dst, got := datagramIn(append(packet, 0, 0), false); src != f.src || dst != f.dst.Addr() || string(got) != payload {
			t.Errorf("got %v, %v and %q, want %v", src, dst, got, ends)
		}
		for n := range packet {
			if _, _, got := datagramIn(packet[:n], true); got != nil {
				t.Errorf("%v: the first %d octets are accepted", ends, n)
			}
		}
		damaged := slices.Clone(packet)
		damaged[len(damaged)-1]++
		if _, _, got := datagramIn(damaged, false); got != nil {
			t.Errorf("%v: a wrong checksum is accepted", ends)
		}
		if _, _, got := datagramIn(damaged, true); got == nil {
			t.Errorf("%v: a packet whose checksum is left to the network card is refused", ends)
		}
	}
}

func TestWatchArrivals_ReadsNothingInAStorm(t *testing.T) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	socket, sender := os.NewFile(uintptr(pair[0]), "arrivals"), os.NewFile(uintptr(pair[1]), "sender")
	t.Cleanup(func() { _, _ = socket.Close(), sender.Close() })
	if _, err := sender.WriteString("request"); err != nil {
		t.Fatal(err)
	}
	l := &Listener{links: new(links)}
	l.overflowed.Store(time.Now().UnixNano())
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	l.watchArrivals(ctx, socket)
	if _, _, err := unix.Recvfrom(pair[0], make([]byte, 16), unix.MSG_DONTWAIT); err != nil {
		t.Errorf("the request was read: %v", err)
	}
}

func TestHold_AnExpiredAddressIsNoFirewall(t *testing.T) {
	for age, wantCalm := range map[time.Duration]bool{renewEvery: true, 5 * time.Second: false} {
		l := &Listener{holdings: map[netip.Addr]*serviceAddress{{}: {renewed: time.Now().Add(-age)}}}
		l.noteExpired()
		if calm := l.untilCalm() <= 0; calm != wantCalm {
			t.Errorf("%v after the last renewal: arrivals count: %t, want %t", age, calm, wantCalm)
		}
	}
}
