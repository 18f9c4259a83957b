package dhcp6

import (
	"net/netip"
	"slices"
	"testing"

	"port67/storage/option/opt6"
)

// V6-090 … V6-094: each relay agent gets back its own options, and the options that it asks for.
func TestQuery_ReplyRelays(t *testing.T) {
	var q Query
	if q.ReplyRelays(new(Scratch)) != nil {
		t.Error("a message that came through no relay agent goes back through one")
	}
	link, peer := netip.MustParseAddr("2001:db8:67::1"), netip.MustParseAddr("fe80::9")
	q.Relays = append(q.Relays, Relay{Hops: 1, Link: netip.IPv6Unspecified(), Peer: link})
	q.AddRelayOption(Option{opt6.InterfaceID, []byte("port 7")})
	q.AddRelayOption(Option{37, []byte("remote")})
	q.Relays = append(q.Relays, Relay{Link: link, Peer: peer})
	q.AddRelayOption(Option{37, []byte("remote")})
	q.AddRelayOption(Option{opt6.RelayPort, []byte{2, 35}})
	q.AddRelayOption(Option{38, []byte("subscriber")})
	q.AddRelayOption(Option{opt6.ERO, []byte{0, 37, 0, 99}})
	got := q.ReplyRelays(new(Scratch))
	if len(got) != 2 || got[0].Hops != 1 || got[0].Peer != link || got[1].Link != link || got[1].Peer != peer {
		t.Fatalf("V6-090: the way back is %+v", got)
	}
	for i, want := range [][]uint16{{opt6.InterfaceID}, {37, opt6.RelayPort}} {
		var codes []uint16
		for _, o := range got[i].Options {
			codes = append(codes, o.Code)
		}
		if !slices.Equal(codes, want) {
			t.Errorf("V6-092, V6-093: relay agent %d gets options %v back, want %v", i, codes, want)
		}
	}
}

// Each IA keeps its own leases while other IAs are added or removed.
func TestQuery_AddLease(t *testing.T) {
	var q Query
	add := func(iaid uint32, leases ...uint32) {
		q.IAs = append(q.IAs, IA{Kind: IANA, IAID: iaid})
		for _, valid := range leases {
			q.AddLease(Lease{Valid: valid})
		}
	}
	add(1, 10, 11)
	add(2, 20)
	q.DropIA()
	add(3)
	add(4, 40, 41, 42)
	for i, want := range [][]uint32{{10, 11}, nil, {40, 41, 42}} {
		var got []uint32
		for _, l := range q.IAs[i].Leases {
			got = append(got, l.Valid)
		}
		if !slices.Equal(got, want) {
			t.Errorf("IA %d has %v, want %v", q.IAs[i].IAID, got, want)
		}
	}
}
