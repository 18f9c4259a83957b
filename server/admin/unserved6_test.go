package admin_test

import (
	"encoding/binary"
	"net/netip"
	"strings"
	"testing"
	"time"

	"port67/server"
	"port67/server/admin/admintest"
	"port67/server/dhcp/outcome"
	"port67/storage"
)

// campus6 has a link without a prefix pool, and a link with only two prefixes.
const campus6 = campus + `  - {prefix: 2001:db8:70::/64, name: homes, pools: [2001:db8:70::/64]}
  - {prefix: 2001:db8:71::/64, name: shops, pools: [{range: 2001:db8:2000::/55, length: 56}]}
`

const solicit, request6 = 1, 3

func option6(code uint16, data string) string {
	return string(binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, code), uint16(len(data)))) + data
}

// The options of DHCPv6 messages. All IAs have the IAID 0.
var (
	iaNA, iaPD = option6(3, strings.Repeat("\x00", 12)), option6(25, strings.Repeat("\x00", 12))
	iaTA       = option6(4, "\x00\x00\x00\x00")
)

// relayed6 returns a DHCPv6 message of client 02:67:00:00:00:N from a relay agent.
func relayed6(n byte, relay string, kind, xid byte, options string) []byte {
	return []byte("\x0c\x00" + string(netip.MustParseAddr(relay).AsSlice()) +
		string(netip.MustParseAddr("fe80::1").AsSlice()) + option6(79, "\x00\x01"+admintest.Client(n, "").CHAddr) +
		option6(9, string([]byte{kind, 0, 0, xid})+option6(1, string(admintest.DUID(n)))+options))
}

// serverID6 returns the option that names the cluster.
func serverID6(c *admintest.Cluster) (option string) {
	c.Read(func(v storage.View) { option = option6(2, string(v.ServerDUID())) })
	return option
}

func (s *relaySite) send6(n byte, relay string, kind byte, options string, want outcome.Outcome) {
	s.t.Helper()
	s.xid++
	in := new(admintest.Explainer).Served()[0]
	in.Src, in.Dst = netip.AddrPortFrom(netip.MustParseAddr(relay), 547), netip.MustParseAddr("2001:db8:67::2")
	got := s.server.Serve6(s.t.Context(), s.admit(server.Datagram{
		Payload: relayed6(n, relay, kind, s.xid, options), Ingress: in, Heard: s.Now(),
	}))
	if got != want {
		s.t.Fatalf("client %d behind %s: %v, want %v", n, relay, got, want)
	}
}

func (s *relaySite) wantFinding(text string, alarms int) {
	s.t.Helper()
	found, got := s.look()
	if len(found) != 1 || !strings.Contains(found[0].GetText(), text) || len(got) != alarms {
		s.t.Errorf("findings %v, alarms %v, want one finding with %q, and %d alarms", found, got, text, alarms)
	}
}

func TestUnserved6_AdvertisesThatDoNotArrive(t *testing.T) {
	t.Parallel()
	s := newRelaySite(t)
	s.configure(campus6)
	s.record()
	for _, s.ago = range []time.Duration{60 * time.Second, 48 * time.Second, 32 * time.Second} {
		for n := range byte(10) {
			s.send6(n, "2001:db8:70::1", solicit, iaNA, outcome.Offered)
		}
	}
	s.wantLost("relay agent 2001:db8:70::1 for homes")
	for n := range byte(10) {
		s.send6(n, "2001:db8:70::1", request6, iaNA+serverID6(s.Cluster), outcome.Acknowledged)
	}
	s.ago -= 10 * time.Second
	s.wantQuiet("the clients have accepted")
}

// A router without a prefix is found, whether or not it gets an address. Only a full pool raises an alarm.
func TestUnserved6_RoutersWithoutPrefix(t *testing.T) {
	t.Parallel()
	const noPool = "through 2001:db8:70::1 (homes): it wants a delegated prefix, but the link has no prefix pool"
	for name, ask := range map[string]func(*relaySite){
		"only a prefix": func(s *relaySite) {
			for n := range byte(3) {
				s.wantQuiet("stray messages")
				s.send6(n, "2001:db8:70::1", solicit, iaPD, outcome.NoOpenPoolTold)
			}
		},
		"an address and a prefix": func(s *relaySite) {
			s.send6(2, "2001:db8:70::1", solicit, iaNA+iaPD, outcome.Offered)
			s.wantQuiet("a stray message")
			s.send6(2, "2001:db8:70::1", request6, iaNA+iaPD+serverID6(s.Cluster), outcome.Acknowledged)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newRelaySite(t)
			s.configure(campus6)
			ask(s)
			s.wantFinding(noPool, 1)
			s.configure(strings.Replace(campus6, "[2001:db8:70::/64]", "[2001:db8:70::/64, {range: 2001:db8:1000::/48, length: 56}]", 1))
			s.wantQuiet("after the remedy")
		})
	}
	s := newRelaySite(t)
	s.configure(campus6)
	for n := range byte(2) {
		s.send6(n, "2001:db8:71::1", request6, iaPD+serverID6(s.Cluster), outcome.Acknowledged)
	}
	s.send6(2, "2001:db8:71::1", solicit, iaNA+iaPD, outcome.ExhaustedTold)
	s.wantFinding("through 2001:db8:71::1 (shops): no free prefix", 1)
}
