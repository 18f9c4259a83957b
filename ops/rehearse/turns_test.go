package rehearse

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/ops/capture"
	"port67/server/dhcp6"
	"port67/server/dhcp6/wire6"
	"port67/storage/configfile"
)

// siteOf rehearses a configuration as it is imported. change may be nil.
func siteOf(t *testing.T, yaml string, change func(*Options)) *site {
	t.Helper()
	c, problems := configfile.Decode("old", []byte(yaml))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	o := Options{Imported: c, Now: time.Unix(began, 0)}
	if change != nil {
		change(&o)
	}
	m, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return &site{t: t, Move: m, now: o.Now, server: "10.67.0.2", relay: "10.67.0.1", seconds: 3600}
}

// causes ends the rehearsal, and returns the keyword and the remedy of each difference.
func (s *site) causes() string {
	s.t.Helper()
	r, err := s.Finish()
	if err != nil {
		s.t.Fatal(err)
	}
	got := strings.Repeat("unjudged", r.Unchecked)
	groups, _ := r.Groups()
	for _, g := range groups {
		got += g.Keyword + ": " + g.Remedy
	}
	return got
}

// request6 adds a relayed REQUEST of a card, and the old server's REPLY with address a.
func (s *site) request6(duid string, card int, iaid byte, firmware bool, a string) {
	s.pass(time.Millisecond)
	lifetimes := []byte{0, 0, 14, 16, 0, 0, 14, 16}
	ia := wire6.AppendOption([]byte{3: iaid, 11: 0}, 5, append(addr(a).AsSlice(), lifetimes...))
	for _, kind := range []dhcp6.MessageType{dhcp6.Request, dhcp6.Reply} {
		b := wire6.AppendOption([]byte{byte(kind), 0, 0, byte(s.xid)}, 1, []byte("\x00\x02"+duid))
		b = wire6.AppendOption(wire6.AppendOption(b, 2, []byte("\x00\x02elder")), 3, ia)
		if kind == dhcp6.Request {
			if firmware {
				b = wire6.AppendOption(b, 61, []byte{0, 7})
			}
			relay := slices.Concat([]byte{12, 0}, addr("fd67::1").AsSlice(), addr("fe80::1").AsSlice())
			b = wire6.AppendOption(wire6.AppendOption(relay, 79, append([]byte{0, 1}, hardware(card)...)), 9, b)
		}
		at := netip.MustParseAddrPort("[fd67::2]:547")
		if err := s.Add(&capture.Datagram{Time: s.now, Src: at, Dst: at, Payload: b}); err != nil {
			s.t.Fatal(err)
		}
	}
}

const turnsYAML = `lease: {default: 1h}
options: {domain-name-servers: [10.67.0.53]}
server-duids: ["00:02:65:6c:64:65:72"]
subnets:
- prefix: 10.67.0.0/16
  pools: [10.67.1.1-10.67.1.3]
  reservations: [{circuit-id: port7, address: 10.67.0.7}]
- prefix: fd67::/64
  reservations:
  - {hardware: "02:67:00:00:00:01", address: "fd67::11"}
  - {duid: "00:02:73:65:72:76:65:72", address: "fd67::12"}
`

func TestMove_IdentitiesOfADeviceStartInTurn(t *testing.T) {
	netboot := func(s *site, n int, a string, more []byte) {
		s.sent = append(opt(60, "PXEClient"), more...)
		s.boot(n, a)
		s.sent = append(opt(61, "system "+a), more...)
		s.boot(n, a)
	}
	one := func(s *site) { netboot(s, 1, "10.67.1.1", nil) }
	two := func(s *site) { one(s); netboot(s, 2, "10.67.1.2", nil) }
	place := func(s *site) { netboot(s, 1, "10.67.0.7", opt(82, "\x01\x05port7")) }
	duids := func(s *site) {
		s.request6("uefi", 1, 9, true, "fd67::11")
		s.request6("linux", 1, 1, false, "fd67::11")
	}
	cards := func(second int) func(*site) {
		return func(s *site) {
			s.request6("server", 2, 1, false, "fd67::12")
			s.request6("server", second, 2, false, "fd67::12")
		}
	}
	set := func(identity string) string { return turnsYAML + "identity: {" + identity + "}" }
	noPlace := func(yaml string) string { return strings.Replace(yaml, "  reservations: [{circuit", "#", 1) }
	for _, c := range []struct {
		name, yaml string
		traffic    func(*site)
		want       string // a part of the remedy
	}{
		{"a pool with room", noPlace(turnsYAML), one, ""},
		{"a pool with room for one firmware", noPlace(turnsYAML), two, "cid-then-mac"},
		{"cid-then-mac", noPlace(set("match: cid-then-mac")), two, ""},
		{"a place", turnsYAML, place, "one-device"},
		{"one-device", strings.Replace(turnsYAML, "port7,", "port7, one-device: on,", 1), place, ""},
		{"two DUIDs", noPlace(turnsYAML), duids, "card-handover"},
		{"card-handover", noPlace(set("card-handover: on")), duids, ""},
		{"two cards", noPlace(turnsYAML), cards(3), "each card"},
		{"two systems on one card", noPlace(turnsYAML), cards(2), ""},
	} {
		for _, dhcpd := range []bool{false, true} {
			s := siteOf(t, c.yaml, func(o *Options) { o.SkipsReserved = dhcpd })
			c.traffic(s)
			if got := s.causes(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) ||
				strings.Contains(got, "unjudged") {
				t.Errorf("%s, dhcpd %v: got %q, want %q", c.name, dhcpd, got, c.want)
			}
		}
	}
}

func TestMove_ServerThatWritesNoLeases(t *testing.T) {
	s := siteOf(t, siteYAML, func(o *Options) { o.WritesNoLeases = true })
	s.boot(1, "10.67.1.1")
	s.boot(0x63, "10.67.0.99")
	if got := s.causes(); !strings.HasPrefix(got, "no_lease") || strings.Count(got, ": ") != 1 {
		t.Errorf("got %q, want only no_lease", got)
	}
}

func TestMove_ImportWithoutTheServerDUID(t *testing.T) {
	s := siteOf(t, strings.Replace(turnsYAML, "server-duids", "#", 1), nil)
	s.request6("linux", 1, 1, false, "fd67::11")
	if got, want := s.causes(), "server_duid: Add 00:02:65:6c:64:65:72"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMove_ClassOfAnInterface(t *testing.T) {
	yaml := strings.Replace(siteYAML, `pkt.raw("vendor-class-identifier") == b"cam"`, `pkt.interface == "lan7"`, 1)
	s := siteOf(t, yaml, func(o *Options) {
		o.Interfaces = []Interface{{"wan", addr("10.68.0.2")}, {"lan7", addr("10.67.0.2")}}
	})
	s.camera(1, "10.67.2.1")
	s.told = opt(67, "cam.bin")
	s.renew(2, "10.67.2.2")
	s.want("2 clients: 2 keep their address and settings.")
}
