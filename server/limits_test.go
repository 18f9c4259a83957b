package server

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/storagetest"
	"strings"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv6"
)

// Only a limited number of REQUESTs for addresses that were never offered reach the log. These REQUESTs do
// not delay clients that have an offer or a lease (W-053).
func TestServe4_W_053_StrangersDoNotFillTheLog(t *testing.T) {
	s, server := newSite(t)
	xid := 0
	hear := func(line string) outcome.Outcome {
		xid++
		payload, in := parseScript(t, strings.Fields(fmt.Sprintf("%s xid=%d", line, xid)))
		return server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
	}
	if o := hear("DISCOVER cid=01"); o != outcome.Offered {
		t.Fatalf("DISCOVER ended as %v", o)
	}
	_, offered := s.reply(1)
	before, dropped := s.alone.Index, 0
	burst := int(config.DefaultLimits().Strangers.Burst)
	for i := range burst + 50 {
		if hear(fmt.Sprintf("REQUEST ip=10.67.1.9 cid=%08x", i+100)) == outcome.RateLimited {
			dropped++
		}
	}
	if n := int(s.alone.Index - before); n != burst || dropped != 50 {
		t.Errorf("%d REQUESTs of strangers reached the log and %d were dropped, want %d and 50", n, dropped, burst)
	}
	if o := hear("REQUEST sid=10.67.0.2 cid=01 ip=" + offered.String()); o != outcome.Acknowledged {
		t.Errorf("what was offered ended as %v", o)
	}
	if o := hear("REQUEST sid=10.67.0.2 cid=01 ip=" + offered.String()); o != outcome.Acknowledged {
		t.Errorf("the same once more ended as %v", o)
	}
	if o := hear("REQUEST cid=01 ip=" + offered.String()); o != outcome.Renewed && o != outcome.Acknowledged {
		t.Errorf("the holder that reboots ended as %v", o)
	}
	if o := hear("REQUEST sid=10.67.0.2 cid=02 ip=10.67.1.77"); o != outcome.RateLimited {
		t.Errorf("one that selects what it was not offered ended as %v", o)
	}
}

// The limit for REQUESTs of unknown clients also applies to dynamic BOOTP, and to DISCOVERs that need the log
// because this node's share is offered or used up (W-053).
func TestServe4_W_053_OffersThroughTheLogAreLimited(t *testing.T) {
	s, server := newSite(t)
	others := storage.SetBuckets{Epoch: 2} // All buckets except one belong to another node.
	for i := range others.Owners {
		others.Owners[i] = "n2"
	}
	others.Owners[1] = "n1"
	var limited config.Config
	s.Read(func(v storage.View) { limited = *v.Config().Config })
	limited.Limits.Strangers = &config.Rate{PerSecond: 20, Burst: 20}
	limited.BOOTP.Dynamic = new(true)
	for _, cmd := range []storage.Command{
		storage.PutNode{Node: storagetest.Member("n2", "10.67.0.3")}, others,
		storage.SetConfig{Expected: 1, Config: &limited, Author: "test"},
	} {
		if r, _ := s.Propose(t.Context(), cmd); r.Refusal != storage.Granted {
			t.Fatalf("scene: %T refused: %d %s", cmd, r.Refusal, r.Detail)
		}
	}
	before, xid, ended := s.alone.Index, 0, map[outcome.Outcome]int{}
	hear := func(line string) outcome.Outcome {
		xid++
		payload, in := parseScript(t, strings.Fields(fmt.Sprintf("%s secs=10 xid=%d", line, xid)))
		return server.Serve4(t.Context(), Datagram{Payload: payload, Ingress: in, Heard: s.Now()})
	}
	for i := range 50 {
		ended[hear(fmt.Sprintf("DISCOVER cid=%08x", i+100))]++
	}
	if n := int(s.alone.Index - before); n != 20 || ended[outcome.RateLimited] != 28 || ended[outcome.Offered] != 22 {
		t.Errorf("%d DISCOVERs reached the log, %v; want 20, 2 offered from this node's part, 28 limited", n, ended)
	}
	if o := hear("BOOTP client=1"); o != outcome.RateLimited {
		t.Errorf("a BOOTP client without a reservation ended as %v", o)
	}
}

// The warning names the sender, the subnet, and the responsible setting with its value.
func TestLimited_NamesSubnetAndSetting(t *testing.T) {
	s, server := newSite(t)
	var log strings.Builder
	server.log = slog.New(slog.NewTextHandler(&log, nil))
	s.Read(func(v storage.View) { server.limits.Follow(v.Config()) })
	for _, after := range []time.Duration{0, time.Second} {
		d := Datagram{Heard: s.Now().Add(after)}
		g := dhcp.PacketSummary{Relay: netip.MustParseAddr("10.67.1.1"), Client: []byte{0, 0, 0, 0, 0, 7}}
		server.limited(outcome.LimitClient, 7, &d, &g)
	}
	for _, want := range []string{
		`most="client 000000000007 at relay agent 10.67.1.1" subnet=10.67.0.0/16 `, "dropped=2 ",
		`setting="limits.per-client: 1/s burst 5"`, "raise limits.per-client",
	} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("%q does not say %s", &log, want)
		}
	}
}

// Only a limited number of REQUESTs from forged machines reach the log, whatever they ask for. The warning
// names the relay agent by its address on their link (W-053).
func TestServe6_W_053_StrangersDoNotFillTheLog(t *testing.T) {
	s := newSite6(t, "limits: {strangers: 1/s burst 20}\n"+floor6)
	var log strings.Builder
	s.server.log = slog.New(slog.NewTextHandler(&log, nil))
	id := s.say(message(dhcpv6.MessageTypeSolicit, 1, &dhcpv6.OptIANA{})).Options.ServerID()
	before, ended := s.alone.Index, map[outcome.Outcome]int{}
	for i := range byte(50) {
		m := message(dhcpv6.MessageTypeRequest, 100+i, dhcpv6.OptServerID(id), &dhcpv6.OptIANA{}, &dhcpv6.OptIAPD{})
		relayed, err := dhcpv6.EncapsulateRelay(m, dhcpv6.MessageTypeRelayForward, net.ParseIP("2001:db8:67::1"),
			net.ParseIP("fe80::67"))
		if err != nil {
			t.Fatal(err)
		}
		heard := s.Now().Add((time.Duration(i) - 49) * 50 * time.Millisecond)
		ended[s.server.Serve6(t.Context(), Datagram{Payload: relayed.ToBytes(), Ingress: s.in, Heard: heard})]++
	}
	if n := int(s.alone.Index - before); n < 20 || n > 23 || ended[outcome.RateLimited] != 50-n {
		t.Errorf("%d REQUESTs of strangers reached the log, want 20 and one for each second: %v", n, ended)
	}
	if want := `limit=stranger most="relay agent 2001:db8:67::1" subnet=2001:db8:67::/64`; !strings.Contains(log.String(), want) {
		t.Errorf("%q does not say %s", &log, want)
	}
}

// The same limits apply over IPv6: per client by DUID, per circuit by interface-id, and for direct clients by
// interface. Only the first limit applies to renewals (W-053).
func TestAdmit_W_053_IPv6(t *testing.T) {
	const router = "\x20\x01\x0d\xb8\x00\x67\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01"
	limits := config.DefaultLimits()
	message := func(kind byte, duid int) string {
		return string(kind) + "\x00\x00\x01\x00\x01\x00\x06\x00\x04" + fmt.Sprintf("%04x", duid)
	}
	relayed := func(m string) string {
		return "\x0c\x00" + router + router + "\x00\x12\x00\x01x\x00\x09\x00" + string(byte(len(m))) + m
	}
	for name, test := range map[string]struct {
		message func(n int) string
		burst   uint32 // 0: all pass
	}{
		"one client":                {func(int) string { return message(5, 1) }, uint32(limits.PerClient.Burst)},
		"one circuit":               {func(n int) string { return relayed(message(1, n)) }, uint32(limits.DiscoverPerCircuit.Burst)},
		"direct clients":            {func(n int) string { return message(1, n) }, uint32(limits.DiscoverPerInterface.Burst)},
		"renewals behind a circuit": {func(n int) string { return relayed(message(5, n)) }, 0},
	} {
		s, server := newSite(t)
		in := dhcp.Ingress{
			IfIndex: 2, Src: netip.MustParseAddrPort("[fe80::5]:546"), Dst: netip.MustParseAddr("ff02::1:2"),
		}
		passed, sent := uint32(0), test.burst+100
		for n := range sent {
			if server.Admit(Datagram{Payload: []byte(test.message(int(n))), Ingress: in, Heard: s.Now()}) {
				passed++
			}
		}
		if want := cmp.Or(test.burst, sent); passed != want {
			t.Errorf("%s: %d of %d messages passed, want %d", name, passed, sent, want)
		}
	}
}
