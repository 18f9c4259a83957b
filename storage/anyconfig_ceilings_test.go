package storage

import (
	"fmt"
	"net/netip"
	"testing"

	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// classCombinations returns every combination of the classes that have settings in a drawnFile.
func classCombinations() [][]string {
	all := [][]string{nil}
	for _, class := range []string{"a", "b", config.Known} {
		for _, without := range all {
			all = append(all, append([]string{class}, without...))
		}
	}
	return all
}

// reservationsOn returns the reservations that a client on the link can have, and nil for a client without one.
func reservationsOn(c *config.Compiled, link *config.Link) []*config.CompiledReservation {
	all := []*config.CompiledReservation{nil}
	s := &State{config: c, level: Level, leases: lease.NewTable()}
	for card := cardsPerLink; card < (drawnLinks+1)*cardsPerLink; card++ {
		for _, identity := range identitiesOf(card) {
			if q := s.clientOn(&identity, link); q.reservation != nil {
				all = append(all, q.reservation)
			}
		}
	}
	return all
}

// identitiesOf returns clients that each match other reservations of a card.
func identitiesOf(card int) (all []Client) {
	plugged := pluggedClient(card)
	for _, key := range []lease.Key{plugged.Key, clientIDOf(card), host(byte(card)).Key} {
		device := client(byte(card))
		device.Key = key
		all = append(all, device)
	}
	stranger := client(99)
	stranger.Classes = plugged.Classes
	all = append(all, stranger)
	stranger.RelayInfo = plugged.RelayInfo
	return append(all, stranger)
}

// checkCeiling compares the ceiling of address a with the settings that clients get for it.
func checkCeiling(c *config.Compiled, sub *config.CompiledSubnet, pool *config.CompiledPool, a netip.Addr,
	reservations []*config.CompiledReservation,
) error {
	limit := c.Ceilings.At(a)
	for _, r := range reservations {
		for _, classes := range classCombinations() {
			e := c.EffectiveFor(sub, pool, r, classes)
			for _, asked := range []lease.Seconds{0, 1, 7200, lease.Infinite} {
				if told := e.LeaseTime(asked); told > limit.For(asked) {
					return fmt.Errorf("%v has the ceiling %+v, but a client of %v that asks for %d s gets %d s", a,
						limit, classes, asked, told)
				}
			}
			needed := config.Ceiling{KeepsExpiry: e.KeepExpiry}
			if pool != nil && e.BOOTP.Dynamic {
				needed.BOOTP = e.BOOTP.Lease
			}
			if a.Is4() && limit.Max(needed) != limit {
				return fmt.Errorf("%v has the ceiling %+v, but a client of %v needs %+v", a, limit, classes, needed)
			}
		}
	}
	return nil
}

// A ceiling that is too low is safe, but shortens a lease. So no ceiling may ever have to act.
func TestAnyConfig_CeilingsShortenNoLease(t *testing.T) {
	valid := 0
	for _, seed := range seedsToPlay() {
		f := drawnFile{seed: seed}
		text := f.text()
		file, _ := configfile.Decode("dhcp.yaml", []byte(text))
		if file == nil {
			continue
		}
		valid++
		c, _ := config.Compile(file)
		for _, link := range c.Links {
			reservations := reservationsOn(c, link)
			for _, sub := range link.Subnets {
				check := func(pool *config.CompiledPool, a netip.Addr) {
					if err := checkCeiling(c, sub, pool, a, reservations); err != nil {
						t.Fatalf("seed %d: %v\n%s", seed, err, text)
					}
				}
				check(nil, rangeOf(sub).Last)
				for _, pool := range sub.Pools {
					check(pool, pool.Range.First)
					check(nil, pool.Range.Last) // A reserved address inherits nothing from its pool.
				}
			}
		}
	}
	if valid == 0 {
		t.Error("no file was valid")
	}
}
