package shortage

import (
	"net/netip"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/storagetest"
)

// A link has a shortage exactly when some clients can get no address from the pools that are open to them.
func TestOnLink(t *testing.T) {
	const now = config.Moment(2_000_000_000)
	second := func(change func(first, second *config.Pool)) func(*config.Config) {
		return func(c *config.Config) {
			c.Classes = []config.Class{{Name: "phones", Test: "true"}}
			s := &c.Subnets[0]
			s.Pools = append(s.Pools, config.Pool{Range: config.AddrRange{First: address(10), Last: address(19)}})
			change(&s.Pools[0], &s.Pools[1])
		}
	}
	fill := func(a *storagetest.NoQuorum) {
		for n := range byte(4) {
			c := client(n)
			c.Classes = []string{config.Unknown, "phones"}
			must(t, a, storage.Bind{Client: c, Link: prefix, Addr: address(n), Mode: storage.Selecting})
		}
	}
	const firstFull = "none of the 4 addresses of the pool 10.67.0.10-10.67.0.13 in 10.67.0.0/24 is free"
	for name, c := range map[string]struct {
		change func(*config.Config)
		then   func(*storagetest.NoQuorum)
		want   string
	}{
		"another pool is open":          {second(func(_, _ *config.Pool) {}), fill, ""},
		"a class can use another pool":  {second(func(p, _ *config.Pool) { p.Classes = []string{"phones"} }), fill, ""},
		"the free pool is for a class":  {second(func(_, p *config.Pool) { p.Classes = []string{"phones"} }), fill, firstFull},
		"the free pool has closed":      {second(func(_, p *config.Pool) { p.Until = now - 1 }), fill, firstFull},
		"the free pool closes later":    {second(func(_, p *config.Pool) { p.Until = now + 1 }), fill, ""},
		"the free pool is not open yet": {second(func(_, p *config.Pool) { p.From = now + 1 }), fill, firstFull},
		"the pool of a class is full": {second(func(p, q *config.Pool) {
			p.Classes, q.Classes = []string{"phones"}, []string{"not-phones"}
		}), fill, firstFull},
		"only a node's address is left": {func(c *config.Config) {
			c.Subnets[0].Pools[0].Range.First = netip.MustParseAddr("10.67.0.2")
			c.Subnets[0].Exclude = []config.AddrRange{{First: netip.MustParseAddr("10.67.0.3"), Last: netip.MustParseAddr("10.67.0.9")}}
		}, fill, "none of the 4 addresses of 10.67.0.0/24 is free"},
		"all are reserved": {func(c *config.Config) {
			for n := range byte(4) {
				c.Subnets[0].Reservations = append(c.Subnets[0].Reservations,
					config.Reservation{Hardware: [][]byte{[]byte(client(n).CHAddr)}, Address: address(n)})
			}
		}, func(*storagetest.NoQuorum) {}, "are reserved or excluded"},
		"recovery": {nil, func(a *storagetest.NoQuorum) {
			a.State.Revive(storage.Found{ClusterID: "restored", Node: storagetest.Member("n1", "10.67.0.2")}, 0)
		}, "while the cluster recovers"},
	} {
		a := site(t, c.change)
		c.then(a)
		a.Read(func(v storage.View) {
			var got []string
			for _, s := range OnLink(v, v.Config().Links[0], now) {
				got = append(got, s.What()+" → "+s.Remedy())
			}
			if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)) {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}

// Offers that are not in the log make a pool full only if they cover all free addresses.
func TestOf_OffersOfNodes(t *testing.T) {
	site(t, nil).Read(func(v storage.View) {
		var offered *lease.Space
		for n := range byte(4) {
			offered = offered.With(address(n))
			if s := Of(v, v.Config().Links[0], Client{Offered: offered}); s.Lacks() != (n == 3) {
				t.Errorf("%d offers: %s", n+1, s.What())
			}
		}
	})
}
