package storage

import (
	"net/netip"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
)

// movedLaptop returns a world in which client 1 got 10.67.0.10 and, ten seconds later, 10.67.0.11.
func movedLaptop(t *testing.T, level uint32) *world {
	domain := "example.org"
	w := newWorldAt(t, level, office(func(c *config.Config) { c.DDNS.Domain = &domain }))
	for _, a := range []string{"10.67.0.10", "10.67.0.11"} {
		b := selecting(1, a)
		b.Client.Hostname = "laptop"
		w.must(b)
		w.after(10, Tick{})
	}
	return w
}

func TestClaimName(t *testing.T) {
	for name, c := range map[string]struct {
		level   uint32
		change  func(*Extend)
		unnamed bool // the client has since asked for no name
		want    Refusal
	}{
		"a boot":             {Level, func(*Extend) {}, false, Granted},
		"at its first level": {feature.NameClaims, func(*Extend) {}, false, Granted},
		"a clock ahead":      {Level, func(c *Extend) { c.Booted += 3600 }, false, Granted},
		"no name wanted":     {Level, func(*Extend) {}, true, Granted},
		"before the move":    {Level, func(c *Extend) { c.Booted -= 15 }, false, NotYours},
		"another client":     {Level, func(c *Extend) { c.Key = client(2).Key }, false, NotHolder},
		"an earlier level":   {feature.NameClaims - 1, func(*Extend) {}, false, WrongLevel},
	} {
		w := movedLaptop(t, c.level)
		if c.unnamed {
			b := bindIn(Renewing, 1, "10.67.0.10")
			b.Client.Unnamed = true
			w.must(b)
		}
		want := w.lease("10.67.0.10")
		if want.Moved != (c.level >= feature.NameClaims && !c.unnamed) {
			t.Errorf("%s: the former lease is %+v", name, want)
		}
		claim := Extend{Addr: want.Addr, Key: want.Client, Booted: w.s.clock}
		c.change(&claim)
		if c.want == Granted {
			want.Claimed = w.s.clock
			want.Unnamed = c.unnamed
			want.Moved = false
		}
		refusal := w.after(0, claim).Refusal
		if got := w.restored().lease("10.67.0.10"); refusal != c.want || got != want {
			t.Errorf("%s: got %v and %+v, want %v and %+v", name, refusal, got, c.want, want)
		}
		if other := w.lease("10.67.0.11"); other.Unnamed == want.Unnamed {
			t.Errorf("%s: unnamed is %t at both addresses", name, want.Unnamed)
		}
	}
}

// A DHCPv6 renewal also asks for a replacement. Logs of level 8 must replay unchanged.
func TestBind_ARenewalOfAnIAUnnamesNothing(t *testing.T) {
	domain := "example.org"
	for level, want := range map[uint32]bool{
		feature.NameClaims - 1: true, feature.NameClaims: false, Level: false,
	} {
		w := newWorldAt(t, level, office(func(c *config.Config) {
			c.DDNS.Domain = &domain
			for _, text := range []string{"2001:db8:67::/64", "2001:db8:68::/64"} {
				p := netip.MustParsePrefix(text)
				pool := config.Pool{Range: config.AddrRange{First: p.Addr().Next(), Last: addr(p.Addr().String() + "ff")}}
				c.Subnets = append(c.Subnets, config.Subnet{Prefix: p, Pools: []config.Pool{pool}})
			}
		}))
		bind := func(mode Mode, a string) Bind {
			b := rapid6(host(1), a, 0)
			b.Mode = mode
			b.Link = ""
			b.Client.Hostname = "laptop"
			return b
		}
		w.must(bind(Selecting, "2001:db8:67::5"))
		w.after(10, bind(Selecting, "2001:db8:68::6"))
		w.after(10, Batch{Commands: []Command{bind(Renewing, "2001:db8:67::5"), bind(Rapid, "2001:db8:67::5")}})
		if got := w.lease("2001:db8:68::6").Unnamed; got != want {
			t.Errorf("level %d: the other address is unnamed: %t, want %t", level, got, want)
		}
	}
}
