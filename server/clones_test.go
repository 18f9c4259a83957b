package server

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"

	"port67/server/dhcp/outcome"
)

// TestServe4_V4_085_W_040_Alarm: clones are counted, and logged at most once per minute. Clients without an
// identifier never count as clones.
func TestServe4_V4_085_W_040_Alarm(t *testing.T) {
	s, server := newSite(t)
	var log bytes.Buffer
	server.log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	hear := func(n int, cid string) {
		payload, in := parseScript(t, strings.Fields(fmt.Sprintf("DISCOVER xid=%d client=%d %s", n, n%2, cid)))
		server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
	}
	for n := range 7 {
		hear(n, "cid=0badc10e")
		hear(100+n, "")
	}
	if got := s.cloned.Load(); got != 5 {
		t.Errorf("counted %d times, want 5", got)
	}
	if n := strings.Count(log.String(), "id:0badc10e"); n != 1 || strings.Count(log.String(), "several machines") != 1 {
		t.Errorf("the log names the client %d times, want once:\n%s", n, log.String())
	}
	if got := outcome.ClonedClient.String(); got != "cloned_client" {
		t.Errorf("counted as %q", got)
	}
}

// A clone that starts long after the first gets the address of the first, and declines it.
func TestServe4_V4_085_AlarmOfDecline(t *testing.T) {
	s, server := newSite(t)
	hear := func(words string) {
		payload, in := parseScript(t, strings.Fields(words+" cid=0badc10e"))
		server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
	}
	hear("DISCOVER xid=1 client=1")
	s.alone.Pass(time.Hour)
	hear("DISCOVER xid=2 client=2")
	if got := s.cloned.Load(); got != 0 {
		t.Errorf("counted %d times before anything was declined", got)
	}
	hear("DECLINE xid=3 client=2 ip=10.67.1.1 sid=10.67.0.2")
	if got := s.cloned.Load(); got != 1 {
		t.Errorf("counted %d times, want 1", got)
	}
}

// A clone that has a reservation does not share its address with the other clone.
func TestServe6_P18_ClonesWithALeaseEach(t *testing.T) {
	s := newSite6(t, `
subnets: [{prefix: "2001:db8:67::/64", pools: ["2001:db8:67::a-2001:db8:67::f"],
  reservations: [{hardware: "02:67:00:00:00:01", address: "2001:db8:67::100"}]}]`)
	for _, n := range []byte{1, 2, 1, 2} {
		s.in.Hardware = string([]byte{2, 0x67, 0, 0, 0, n})
		s.in.Src = netip.AddrPortFrom(netip.AddrFrom16([16]byte{0xfe, 0x80, 15: n}), 546)
		s.bind(1, na(1))
	}
	if seen := s.server.SeenShared(); len(seen) != 0 {
		t.Errorf("got %v, want no shared address", seen)
	}
}

// Copies of a virtual machine have the same DUID and IAID. A machine with one DUID and several cards has an
// IA for each card, or has each card on a separate link.
func TestServe6_W_040_Alarm(t *testing.T) {
	for _, tt := range []struct {
		name   string
		global string
		iaids  [2]byte
		want   int64
	}{
		{"clones", "", [2]byte{1, 1}, 1},
		{"one machine with two cards", "", [2]byte{1, 2}, 0},
		{"clones that are told apart", "identity: {match: distinct-by-mac}\n", [2]byte{1, 1}, 0},
	} {
		s := newSite6(t, tt.global+strings.TrimSpace(floor6))
		var log bytes.Buffer
		s.server.log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		for n := range 3 {
			s.in.Src = netip.MustParseAddrPort([]string{"[fe80::67:ff:fe00:8]:546", "[fe80::67:ff:fe00:9]:546"}[n%2])
			s.say(message(dhcpv6.MessageTypeSolicit, 1, na(tt.iaids[n%2])))
		}
		if got := s.cloned.Load(); got != tt.want || strings.Count(log.String(), "several machines") != int(tt.want) {
			t.Errorf("%s: counted %d times, want %d:\n%s", tt.name, got, tt.want, log.String())
		}
	}
}

func TestServe6_W_040_AlarmOfDecline(t *testing.T) {
	s := newSite6(t, floor6)
	had, server := s.bind(1, na(1))
	s.alone.Pass(time.Hour)
	s.in.Src = netip.MustParseAddrPort("[fe80::67:ff:fe00:9]:546")
	if got, _ := s.bind(1, na(1)); got[0] != had[0] {
		t.Fatalf("the clone gets %v, not %v", got, had)
	}
	s.say(message(dhcpv6.MessageTypeDecline, 1, server, na(1, had...)))
	if got := s.cloned.Load(); got != 1 {
		t.Errorf("counted %d times, want 1", got)
	}
	if seen := s.server.SeenShared(); len(seen) != 1 || seen[0].Machines[0].LinkLocal != s.in.Src.Addr() ||
		seen[0].Machines[1].LinkLocal == s.in.Src.Addr() {
		t.Errorf("the node has seen %+v, want one address with two link-local addresses", seen)
	}
}
