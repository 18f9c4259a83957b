package syncguard

import (
	"bytes"
	"errors"
	"slices"

	"port67/storage/config"
	"port67/storage/config/blocklist"
)

// SameOrder reports whether two configurations, between which a node finds no changes, also have the same
// order wherever it decides between settings, such as in classes. It modifies both configurations.
func SameOrder(now, next *config.Config) (bool, error) {
	inNext := blocklist.NamesIn(next)
	now.Classes = slices.DeleteFunc(now.Classes, func(k config.Class) bool { // The nodes keep these blocks.
		return blocklist.Is(&k) && !inNext[k.Name]
	})
	a, errNow := withSortedHosts(now).Marshal()
	b, errNext := withSortedHosts(next).Marshal()
	return bytes.Equal(a, b), errors.Join(errNow, errNext)
}

// withSortedHosts sorts the subnets and the reservations of c, and removes the reservations that commands
// have added.
func withSortedHosts(c *config.Config) *config.Config {
	sorted := func(list []config.Reservation) []config.Reservation {
		list = slices.DeleteFunc(list, func(r config.Reservation) bool { return r.Keep })
		slices.SortFunc(list, func(a, b config.Reservation) int { return slices.Compare(a.Names(), b.Names()) })
		return list
	}
	c.Reservations = sorted(c.Reservations)
	for i := range c.Subnets {
		c.Subnets[i].Reservations = sorted(c.Subnets[i].Reservations)
	}
	slices.SortFunc(c.Subnets, func(a, b config.Subnet) int { return a.Prefix.Compare(b.Prefix) })
	return c
}
