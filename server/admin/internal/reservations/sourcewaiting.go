package reservations

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// waitingDevices names the first devices of a source whose reserved address is booked for another client.
func (s *Service) waitingDevices(source string) (lines []string) {
	var book *reservation.Book
	s.Cluster.Read(func(v storage.View) { book = v.Reservations().Copy() })
	var first []lease.Lease
	count := 0
	for spots := range slices.Chunk(slices.Collect(book.Spots(reservation.Cursor{})), plannedAtOnce) {
		s.Cluster.Read(func(v storage.View) {
			for _, at := range spots {
				l, has := v.Lease(at.Addr)
				if !has || l.FreeFrom() <= v.Clock() {
					continue
				}
				if r, _ := book.Get(at.Number); r.Source == source && isOthers(v.Config(), &l, &r) {
					if count++; count <= problemsNoted {
						first = append(first, l)
					}
				}
			}
		})
	}
	for _, l := range first {
		r, _ := book.At(l.Addr)
		until, why := "permanently", "kept for "+cmp.Or(lease.HardwareWords([]byte(l.CHAddr)), l.Client.String())
		if l.FreeFrom() != lease.Never {
			until = "until " + s.Wall(l.FreeFrom()).AsTime().Format(time.DateTime) + " UTC"
		}
		if l.Status == lease.Declined {
			why = "declined"
		}
		lines = append(lines, fmt.Sprintf("%s waits for %v, which is %s %s: see dhcpctl device %[2]v",
			cmp.Or(oneLine(r.Name, problemLen), r.Hostname, "a device"), l.Addr, why, until))
	}
	if count > len(first) {
		lines = append(lines, fmt.Sprintf("and %d more devices wait for their addresses", count-len(first)))
	}
	return lines
}

// isOthers reports whether a lease keeps the device of a record from its address.
func isOthers(c *config.Compiled, l *lease.Lease, r *reservation.Record) bool {
	sub, ok := c.SubnetOf(l.Addr)
	if !ok || r.Address != l.Addr {
		return false
	}
	holder := c.Holder(l)
	own, _ := sub.Link.ReservationFor(&holder)
	return l.Status == lease.Declined || own == nil || own.Address != l.Addr
}
