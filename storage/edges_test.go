package storage

import (
	"net/netip"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
	"port67/storage/lease"
)

const wide = "10.67.0.0/16"

// aroundEdges is a configuration whose first pool has two edges, and whose second pool has none.
func aroundEdges() *config.Config {
	return &config.Config{Subnets: []config.Subnet{{
		Prefix:     netip.MustParsePrefix(wide),
		Allocation: config.AllocationLowest,
		Pools: []config.Pool{
			{Range: span("10.67.4.255", "10.67.5.1")}, {Range: span("10.67.9.7", "10.67.9.7")},
		},
	}}}
}

func TestChoose_V4_103_EdgesComeLast(t *testing.T) {
	for level, want := range map[uint32]string{
		feature.EdgesLast - 1: "10.67.4.255 10.67.5.0 10.67.5.1 10.67.9.7",
		Level:                 "10.67.5.1 10.67.9.7 10.67.5.0 10.67.4.255",
	} {
		w := newWorldAt(t, level, aroundEdges())
		var got []string
		for n := range byte(4) {
			got = append(got, w.must(Bind{Client: client(n + 1), Link: wide, Mode: Rapid}).Lease.Addr.String())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("level %d: got %v, want %s", level, got, want)
		}
	}
}

// A node whose share has only edges must look at the shares of the other nodes first.
func TestChoose_EdgesAreInNoShare(t *testing.T) {
	v := newWorld(t, aroundEdges()).view()
	share := lease.EdgeBuckets()
	if a, r := v.Suitable(client(1), wide, netip.Addr{}, &share, nil); r != Exhausted {
		t.Errorf("got %v, %v from the share, want no address", a, r)
	}
	pool := v.Config().Subnets()[0].Pools[0]
	if a, ok := v.FreeIn(pool, netip.Addr{}, &share, nil); ok {
		t.Errorf("%v would be probed in advance, want no address", a)
	}
	if a, _ := v.FreeIn(pool, netip.Addr{}, nil, nil); a != addr("10.67.4.255") {
		t.Errorf("the first free address is %v, want 10.67.4.255", a)
	}
}

func TestChoose_AClientKeepsItsEdge(t *testing.T) {
	w := newWorld(t, aroundEdges())
	edge := addr("10.67.5.0")
	if got := w.must(Bind{Client: client(1), Link: wide, Addr: edge, Mode: Rapid}).Lease.Addr; got != edge {
		t.Fatalf("a request for %v got %v", edge, got)
	}
	for _, pause := range []lease.Seconds{1, 86_400} {
		if got := w.after(pause, Bind{Client: client(1), Link: wide, Mode: Rapid}).Lease.Addr; got != edge {
			t.Errorf("after %d s: got %v, want %v", pause, got, edge)
		}
	}
}

func TestChoose_V4_107_AnIgnoredEdgeGivesWay(t *testing.T) {
	w := newWorld(t, aroundEdges())
	w.must(Offer{Client: client(1), Link: wide})
	w.must(Bind{Client: client(2), Link: wide, Mode: Rapid})
	edge := addr("10.67.5.0")
	again := Offer{Client: client(3), Link: wide, Wish: edge}
	for range 2 {
		if got := w.must(again).Lease.Addr; got != edge {
			t.Fatalf("without another free address: got %v, want %v", got, edge)
		}
	}
	if got, want := w.after(OfferHold, again).Lease.Addr, addr("10.67.5.1"); got != want {
		t.Errorf("after the end of the offer to another client: got %v, want %v", got, want)
	}
}
