package change

import (
	"iter"

	"port67/storage/config"
	"port67/storage/reservation"
)

// TouchedRecords returns the records in address order. It omits records that apply only on the untouched
// links of old, without reading them.
func TouchedRecords(old *config.Compiled, all *reservation.Book, untouched map[*config.Link]bool,
) iter.Seq[reservation.Record] {
	if len(untouched) == 0 {
		return all.From(reservation.Cursor{})
	}
	return func(yield func(reservation.Record) bool) {
		var sub *config.CompiledSubnet
		for at := range all.Spots(reservation.Cursor{}) {
			if sub == nil || !sub.Prefix.Contains(at.Addr) { // Nested subnets are joined.
				sub, _ = old.SubnetOf(at.Addr)
			}
			// A record without an address is at the start of its prefix, which may contain further subnets.
			if sub != nil && untouched[sub.Link] && at.Addr != sub.Prefix.Addr() {
				continue
			}
			if r, ok := all.Get(at.Number); ok && !yield(r) {
				return
			}
		}
	}
}
