package exchange

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/dhcp4"
	"port67/storage/lease"
)

func TestInflight(t *testing.T) {
	f := NewInProgress(2)
	x := dhcp.Exchange{Client: 1, XID: 1, Kind: dhcp4.Request.Kind()}
	other := x
	other.Kind = dhcp4.Discover.Kind()
	third := x
	third.Relay = netip.MustParseAddr("10.68.0.1")
	for _, c := range []struct {
		name string
		x    dhcp.Exchange
		want outcome.Outcome
	}{
		{
			"first",
			x, 0}, {"the same", x, outcome.Duplicate}, {"another type", other, 0},
		{"W-048 another relay, and no room", third, outcome.Overloaded},
	} {
		if got := f.Enter(c.x); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
	f.Leave(x)
	if got := f.Enter(third); got != 0 {
		t.Errorf("after one left: %v, want room", got)
	}
}

func client(i int) Client {
	return Client{Key: lease.ClientIDKey(fmt.Appendf(nil, "client %d", i)), Link: "10.67.0.0/24"}
}

func address(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 67, byte(i >> 8), byte(i)}) }

func TestOffers_V4_106_HeldForOneClientForAWhile(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	o := NewOffers(10)
	if !o.Hold(client(1), dhcp.Offer{Addr: address(1)}, false, now) {
		t.Fatal("a free address cannot be held")
	}
	if o.Hold(client(2), dhcp.Offer{Addr: address(1)}, false, now.Add(holdFor-1)) {
		t.Error("one address is on offer to two clients")
	}
	if h, ok := o.At(now.Add(holdFor-1), dhcp.Exchange{}).Of(client(1).Key, client(1).Link); !ok || h.Addr != address(1) {
		t.Errorf("V4-107 on offer to client 1: %v %v, want %v", h.Addr, ok, address(1))
	}
	if k, _, ok := o.At(now.Add(holdFor-1), dhcp.Exchange{}).To(address(1)); !ok || k != client(1).Key {
		t.Errorf("on offer to %v %v, want client 1", k, ok)
	}
	later := now.Add(holdFor)
	if _, ok := o.At(later, dhcp.Exchange{}).Of(client(1).Key, client(1).Link); ok {
		t.Error("the hold does not end")
	}
	if _, _, ok := o.At(later, dhcp.Exchange{}).To(address(1)); ok {
		t.Error("the address is held without end")
	}
	if !o.Hold(client(2), dhcp.Offer{Addr: address(1)}, false, later) {
		t.Error("the address cannot be held after the first hold ended")
	}
	o.Drop(client(2), dhcp.Exchange{})
	if _, _, ok := o.At(later, dhcp.Exchange{}).To(address(1)); ok {
		t.Error("V4-122 a dropped hold stays")
	}
}

func TestOffers_AnotherAddressReplacesTheFirst(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	o := NewOffers(10)
	o.Hold(client(1), dhcp.Offer{Addr: address(1)}, false, now)
	o.Hold(client(1), dhcp.Offer{Addr: address(2)}, false, now)
	if _, _, ok := o.At(now, dhcp.Exchange{}).To(address(1)); ok {
		t.Error("a client holds two addresses of a link")
	}
	if !o.Hold(client(2), dhcp.Offer{Addr: address(1)}, false, now) {
		t.Error("what the client left is not free")
	}
}

func TestOffers_BoundedUnderAFlood(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	o := NewOffers(100)
	for i := range 10_000 {
		if !o.Hold(client(i), dhcp.Offer{Addr: address(i)}, false, now) {
			t.Fatalf("client %d gets no offer", i)
		}
		o.Hold(client(9_999_999), dhcp.Offer{Addr: address(60_000)}, false, now) // renewed all the time, so that it stays
	}
	for i := range 10_000 {
		_, ok := o.byAddr[address(i)]
		if held := o.At(now, dhcp.Exchange{}).Held().Has(address(i)); held != ok {
			t.Fatalf("%v: passed over %t, on offer %t", address(i), held, ok)
		}
	}
	if len(o.byClient) > 100 || len(o.byAddr) != len(o.byClient) || len(o.queue) > 200 {
		t.Errorf("%d clients, %d addresses, %d in the queue; want no more than 100", len(o.byClient),
			len(o.byAddr), len(o.queue))
	}
	if _, ok := o.At(now, dhcp.Exchange{}).Of(client(9_999).Key, client(9_999).Link); !ok {
		t.Error("the newest offer was forgotten")
	}
	if _, _, ok := o.At(now, dhcp.Exchange{}).To(address(60_000)); !ok {
		t.Error("an offer that was renewed a moment ago was taken for an old one")
	}
}

func TestOffers_V4_101_WhatIsTheClientsCountsForMore(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	o := NewOffers(10)
	o.Hold(client(1), dhcp.Offer{Addr: address(1)}, false, now)
	if !o.Hold(client(2), dhcp.Offer{Addr: address(1)}, true, now) {
		t.Fatal("a client waits for the hold of another on its own address")
	}
	if k, _, _ := o.At(now, dhcp.Exchange{}).To(address(1)); k != client(2).Key {
		t.Errorf("on offer to %v, want client 2", k)
	}
	if _, ok := o.At(now, dhcp.Exchange{}).Of(client(1).Key, client(1).Link); ok {
		t.Error("one address is on offer to two clients")
	}
}

func TestOffers_Held_EndsWithTheHold(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	o := NewOffers(10)
	for i := range 3 {
		o.Hold(client(i), dhcp.Offer{Addr: address(i)}, false, now.Add(time.Duration(i)*time.Second))
	}
	lent := o.At(now.Add(holdFor), dhcp.Exchange{}).Held()
	if lent.Has(address(0)) || !lent.Has(address(1)) || !lent.Has(address(2)) {
		t.Error("after the first hold ended: not the other two are passed over")
	}
	o.Drop(client(1), dhcp.Exchange{})
	if !lent.Has(address(1)) {
		t.Error("what was lent changes")
	}
	if o.At(now, dhcp.Exchange{}).Held().Has(address(1)) {
		t.Error("a hold that was dropped is passed over")
	}
	if o.At(now.Add(-time.Hour), dhcp.Exchange{}).Held().Has(address(2)) {
		t.Error("after the clock was set back an hour, holds last an hour longer")
	}
}

// An idle node is notified of all offers of the other nodes, and drops them when they expire.
func TestOffers_OfOtherNodes_EndWithoutBeingLookedAt(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	o := NewOffers(100)
	for i := range 1000 {
		x := dhcp.Exchange{Client: uint64(i + 1), XID: uint32(i), Kind: dhcp4.Discover.Kind()}
		o.OfferedElsewhere(x, address(i), now)
		if i%2 == 0 {
			x.Kind = dhcp4.Request.Kind()
			o.AnsweredElsewhere(x, 0, now)
		}
		now = now.Add(time.Second)
	}
	// Half of the offers wait for two minutes for clients that never send a REQUEST.
	if r := &o.others; len(r.byName) > 65 || len(r.byAddr) != len(r.byName) || len(r.offered)+len(r.answered) > 125 ||
		len(r.unread) > noticesMost {
		t.Errorf("%d offers at %d addresses are kept, %d and %d in the queues", len(r.byName), len(r.byAddr),
			len(r.offered), len(r.answered))
	}
	if held := o.At(now, dhcp.Exchange{}).Held(); held.Has(address(998)) == false || held.Has(address(990)) || held.Has(address(879)) {
		t.Error("want on hold what was answered 2 s ago, not 10 s, nor what was offered 121 s ago")
	}
}

// Several nodes can offer different addresses to one client, and the client may accept any of them.
func TestOffers_SeveralNodesOfferToOneClient(t *testing.T) {
	offers, now := NewOffers(10), time.Unix(1_000_000, 0)
	_, _, x := said("c", 1)
	addrs := []netip.Addr{netip.MustParseAddr("10.67.0.7"), netip.MustParseAddr("10.67.0.8")}
	for _, a := range addrs {
		offers.OfferedElsewhere(x, a, now)
	}
	for i, a := range addrs {
		if offers.Hold(client(i), dhcp.Offer{Addr: a}, false, now) {
			t.Errorf("%v was offered to a second client", a)
		}
	}
	offers.AnsweredElsewhere(x, 0, now)
	for i, a := range addrs {
		if !offers.Hold(client(i), dhcp.Offer{Addr: a}, false, now.Add(answeredFor)) {
			t.Errorf("%v is still held after the answer to the REQUEST", a)
		}
	}
}
