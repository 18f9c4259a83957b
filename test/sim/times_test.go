package sim

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/test/bulk"
)

func TestWorlds_GrantOwnLeaseTimes(t *testing.T) {
	bulk.Postpone(t)
	const want = 3 * 2 // pools, classes and reservations, in both families
	granted := map[string]bool{}
	var conf *config.Config
	var note func(storage.Command, *storage.Result)
	note = func(command storage.Command, r *storage.Result) {
		if r.Refusal != storage.Granted {
			return
		}
		switch c := command.(type) {
		case storage.SetConfig:
			conf = c.Config
		case storage.Batch:
			for i := range r.Parts {
				note(c.Commands[i], &r.Parts[i])
			}
		case storage.Bind:
			level := levelOfTime(conf, &c, r)
			if level != "" && r.Lease.Addr.Is6() {
				granted[level+" in DHCPv6"] = true
			} else if level != "" {
				granted[level+" in DHCPv4"] = true
			}
		}
	}
	for seed := uint64(1); seed <= 300 && len(granted) < want; seed++ {
		play(Options{Seed: seed, Nodes: 1, Devices: 6, Pool: 8, Lasts: time.Minute, committed: note}, false)
	}
	if len(granted) < want {
		t.Errorf("got only the lease times of %q, want %d kinds", slices.Sorted(maps.Keys(granted)), want)
	}
}

// levelOfTime returns whether a pool, a class or a reservation is the only source of a granted lease time. It
// returns "" for other grants.
func levelOfTime(conf *config.Config, b *storage.Bind, r *storage.Result) string {
	var levels []string
	consider := func(level string, applies bool, s *config.Settings) {
		if applies && s.Lease.Default != nil && *s.Lease.Default == r.AckedTime {
			levels = append(levels, level)
		}
	}
	consider("", true, &conf.Settings)
	for _, class := range conf.Classes {
		consider("a class", slices.Contains(b.Client.Classes, class.Name), &class.Settings)
	}
	for _, s := range conf.Subnets {
		for _, pool := range s.Pools {
			consider("a pool", pool.Range.Contains(r.Lease.Addr), &pool.Settings)
		}
		for _, res := range s.Reservations {
			consider("a reservation", res.Address == r.Lease.Addr, &res.Settings)
		}
	}
	if len(levels) != 1 {
		return ""
	}
	return levels[0]
}

func TestLongestDefault(t *testing.T) {
	lasting := func(told lease.Seconds) config.Settings {
		return config.Settings{Lease: config.LeaseTimes{Default: &told}}
	}
	inPool := netip.MustParseAddr("10.67.1.0")
	for _, test := range []struct {
		name               string
		address            netip.Addr
		reserved           bool
		class, reservation lease.Seconds
		want               lease.Seconds
	}{
		{"a pool", inPool, false, 1, 1, 20},
		{"a reserved address in the pool", inPool, true, 1, 1, 30},
		{"outside the pool", inPool.Next(), false, 1, 1, 30},
		{"a longer class", inPool, false, 40, 1, 40},
		{"a longer reservation", inPool, false, 1, 50, 50},
		{"a reservation on another link", netip.MustParseAddr("10.68.1.0"), false, 1, 50, 10},
	} {
		conf := &config.Config{
			Settings: lasting(10),
			Classes:  []config.Class{{Settings: lasting(test.class)}},
			Subnets: []config.Subnet{{
				Prefix:       netip.PrefixFrom(inPool, 24),
				Settings:     lasting(30),
				Pools:        []config.Pool{{Range: config.AddrRange{First: inPool, Last: inPool}, Settings: lasting(20)}},
				Reservations: []config.Reservation{{Settings: lasting(test.reservation)}},
			}},
		}
		if got := longestDefault(conf, test.address, test.reserved); got != test.want {
			t.Errorf("%s: got %d s, want %d s", test.name, got, test.want)
		}
	}
}
