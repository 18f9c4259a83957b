package node

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"port67/server/listen"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// The node has four /128 addresses. They are leased to its own card, to another card, to an unknown card, and
// to no client.
func TestNotLeased(t *testing.T) {
	const own, other = "\x02\x67\x00\x00\x00\x01", "\x02\x67\x00\x00\x00\x02"
	at := func(n int) netip.Addr { return netip.MustParseAddr(fmt.Sprint("2001:db8::", n)) }
	site := storagetest.New()
	if err := errors.Join(
		site.Found("test", storagetest.Member("n1", "10.67.0.2")),
		site.Must(storage.SetConfig{Config: &config.Config{Subnets: []config.Subnet{{
			Prefix: netip.MustParsePrefix("2001:db8::/64"),
			Pools:  []config.Pool{{Range: config.AddrRange{First: at(1), Last: at(9)}}},
		}}}}),
	); err != nil {
		t.Fatal(err)
	}
	static := listen.FurtherAddress{Static: true, Card: own}
	single := map[netip.Addr]listen.FurtherAddress{at(4): static}
	for i, card := range []string{own, other, ""} {
		single[at(i+1)] = static
		c := storage.Client{Key: lease.AddressesKey(1, []byte{0, 4, byte(i)}), HType: 1, CHAddr: card}
		if err := site.Must(storage.Bind{Client: c, Addr: at(i + 1), Mode: storage.Selecting}); err != nil {
			t.Fatal(err)
		}
	}
	const want = "[2001:db8::2 2001:db8::4]"
	if got := fmt.Sprint(notLeased(storage.ViewOf(site.State), single)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	// An address with a lifetime may be the lease of any card. It matters only in a pool, like an IPv4 address.
	dynamic := listen.FurtherAddress{Card: own}
	further := map[netip.Addr]listen.FurtherAddress{
		at(2): dynamic, at(5): dynamic, at(99): dynamic, at(98): static, netip.MustParseAddr("10.67.1.1"): static,
	}
	if got := fmt.Sprint(notLeased(storage.ViewOf(site.State), further)); got != "[2001:db8::5 2001:db8::98]" {
		t.Errorf("got %s, want [2001:db8::5 2001:db8::98]", got)
	}
	site.Pass(24 * time.Hour)
	later := storage.Client{Key: lease.AddressesKey(1, []byte{0, 4, 9})}
	if err := site.Must(storage.Bind{Client: later, Addr: at(9), Mode: storage.Selecting}); err != nil {
		t.Fatal(err)
	}
	if got := notLeased(storage.ViewOf(site.State), single); len(got) != len(single) {
		t.Errorf("after the leases have ended: got %v, want all %d addresses", got, len(single))
	}
}
