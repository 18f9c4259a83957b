package wire4

import (
	"net/netip"
	"port67/server/dhcp"
	"port67/server/dhcp4"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestLook(t *testing.T) {
	header := make([]byte, headerLen)
	header[opAt], header[hTypeAt], header[hLenAt] = bootRequest, 1, 6
	copy(header[giAddrAt:], []byte{10, 67, 0, 1})
	copy(header[chAddrAt:], []byte{2, 0x67, 0, 0, 0, 1})
	with := func(options ...byte) []byte {
		return append(append(append([]byte(nil), header...), magicCookie...), options...)
	}
	relay, hardware := netip.MustParseAddr("10.67.0.1"), []byte{2, 0x67, 0, 0, 0, 1}
	long := with()
	long[hLenAt] = 255
	for name, tt := range map[string]struct {
		in   []byte
		want dhcp.PacketSummary
	}{
		"nothing": {nil, dhcp.PacketSummary{Relay: netip.IPv4Unspecified()}},
		"bootp":   {header, dhcp.PacketSummary{Relay: relay, Client: hardware, Hardware: hardware}},
		"discover": {
			with(53, 1, 1, 0, 0, 82, 7, 2, 1, 'x', 1, 2, 'p', '7', 255, 61, 1, 9),
			dhcp.PacketSummary{Kind: dhcp4.Discover.Kind(), Purpose: dhcp.Discover, Relay: relay, Client: hardware, Hardware: hardware, Circuit: []byte("p7")},
		},
		"client identifier":  {with(61, 2, 0, 'a', 53, 1, 3, 255), dhcp.PacketSummary{Kind: dhcp4.Request.Kind(), Purpose: dhcp.Request, Relay: relay, Client: []byte("\x00a"), Hardware: hardware}},
		"hardware too long":  {long, dhcp.PacketSummary{Relay: relay, Client: long[chAddrAt : chAddrAt+16], Hardware: long[chAddrAt : chAddrAt+16]}},
		"option cut off":     {with(53, 1, 1, 61, 9, 1), dhcp.PacketSummary{Kind: dhcp4.Discover.Kind(), Purpose: dhcp.Discover, Relay: relay, Client: hardware, Hardware: hardware}},
		"sub-option cut off": {with(82, 3, 1, 9, 'p', 53, 1, 1), dhcp.PacketSummary{Kind: dhcp4.Discover.Kind(), Purpose: dhcp.Discover, Relay: relay, Client: hardware, Hardware: hardware}},
		"empty values":       {with(53, 0, 61, 0, 82, 0), dhcp.PacketSummary{Relay: relay, Client: hardware, Hardware: hardware}},
	} {
		got := Look(tt.in)
		if d := cmp.Diff(tt.want, got, cmpopts.EquateComparable(netip.Addr{}), cmpopts.EquateEmpty()); d != "" {
			t.Errorf("%s: -want +got\n%s", name, d)
		}
	}
}

func FuzzLook(f *testing.F) {
	f.Add(make([]byte, 300))
	f.Add(append(append([]byte{1, 1, 6}, make([]byte, headerLen-3)...), magicCookie+"\x35\x01\x01\x3d\x02ab\xff"...))
	f.Fuzz(func(t *testing.T, b []byte) {
		Look(b)
		var skimmed dhcp4.Query
		parsed, err := Parse(b)
		if !Skim(&skimmed, b) || err != nil || parsed.Broken > 0 {
			return
		}
		got, _ := skimmed.ClientKey()
		if want, _ := parsed.ClientKey(); got != want || skimmed.Type != parsed.Type || skimmed.XID != parsed.XID {
			t.Errorf("Skim finds type %d of client %v, Parse type %d of %v", skimmed.Type, got, parsed.Type, want)
		}
	})
}
