package dnsserver

import (
	"net"
	"net/netip"
	"testing"
	"time"
)

// A secondary server is notified once of each change. If it does not have the zone, it gets no notices for a
// while.
func TestNotifier(t *testing.T) {
	conn, err := net.ListenPacket("udp", "127.0.67.3:0")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	heard := make(chan string, 10)
	go func() {
		b := make([]byte, 100)
		for {
			size, from, err := conn.ReadFrom(b)
			if err != nil {
				return
			}
			heard <- string(b[4:size])
			if string(b[4:size]) == "other" {
				b[3] = 9 // not authoritative
			}
			_, _ = conn.WriteTo(b[:size], from)
		}
	}()
	at := netip.MustParseAddrPort(conn.LocalAddr().String())
	notice := func(zone string, serial uint32) Notice {
		return Notice{Zone: zone, Serial: serial, Message: append([]byte{0, 67, 0, 0}, zone...), To: []netip.AddrPort{at}, Pause: time.Second}
	}
	var zones []Notice
	n := NewNotifier(func() []Notice { return zones })
	now := time.Now()
	for _, c := range []struct {
		what  string
		after time.Duration
		zones []Notice
		want  int
	}{
		{"the first look", 0, []Notice{notice("mine", 1), notice("other", 1)}, 2},
		{"nothing changed", 2 * time.Second, []Notice{notice("mine", 1), notice("other", 1)}, 0},
		{"a change", 0, []Notice{notice("mine", 2), notice("other", 2)}, 1},
		{"another one, too soon", 0, []Notice{notice("mine", 3), notice("other", 2)}, 0},
		{"a second later", time.Second, []Notice{notice("mine", 3), notice("other", 2)}, 1},
		{"later", notifyBackoff, []Notice{notice("mine", 3), notice("other", 2)}, 1},
		{"another node leads", 0, nil, 0},
		{"this one leads again", 0, []Notice{notice("mine", 3)}, 1},
	} {
		now, zones = now.Add(c.after), c.zones
		n.look(t.Context(), now)
		if got := len(heard); got != c.want {
			t.Errorf("%s: told %d times, want %d", c.what, got, c.want)
		}
		for range len(heard) {
			<-heard
		}
	}
}
