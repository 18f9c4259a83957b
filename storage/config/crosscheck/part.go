package crosscheck

import (
	"iter"
	"net/netip"
	"sort"

	"port67/storage/config"
	"port67/storage/reservation"
)

// Overlapping returns the part of c.Subnets that overlaps p, in O(log n). The caller must not change the
// slice.
func Overlapping(c *config.Compiled, p netip.Prefix) []*config.CompiledSubnet {
	all := c.Subnets()
	after := func(a netip.Addr) int {
		return sort.Search(len(all), func(i int) bool { return a.Less(all[i].Prefix.Addr()) })
	}
	first := after(p.Addr())
	if first > 0 && all[first-1].Prefix.Overlaps(p) {
		first--
	}
	return all[first:after(config.LastAddr(p))]
}

// ReservedIn returns the addresses in p that the configuration or a record reserves, in no order. An address
// can occur twice. The log may advance during the call.
func ReservedIn(c *config.Compiled, records *reservation.Book, p netip.Prefix) (out []netip.Addr) {
	add := func(list []config.Reservation) {
		for i := range list {
			if p.Contains(list[i].Address) {
				out = append(out, list[i].Address)
			}
		}
	}
	add(c.Config.Reservations)
	for _, sub := range Overlapping(c, p) {
		add(sub.Reservations)
	}
	for at := range SpotsIn(records, p) {
		out = append(out, at.Addr)
	}
	return out
}

// SpotsIn returns the positions in p at which a record reserves the address.
func SpotsIn(records *reservation.Book, p netip.Prefix) iter.Seq[reservation.Cursor] {
	return func(yield func(reservation.Cursor) bool) {
		for at := range records.Spots(reservation.Cursor{Addr: p.Addr()}) {
			if !p.Contains(at.Addr) || records.Has(at.Addr) && !yield(at) {
				return
			}
		}
	}
}
