package configs

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/internal/storage/standing"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/reservation"
)

// aloneWarnings states the price of without-quorum where next turns it on, and names the addresses that wait
// because next ends their reservations (safety.md §3, rule 7).
func (s *Service) aloneWarnings(old *config.Compiled, next *config.Config) (out []string) {
	for i := range next.Subnets {
		sub, was := &next.Subnets[i], false
		if old != nil {
			before, ok := old.Subnet(sub.Prefix)
			was = ok && before.WithoutQuorum.Reservations
		}
		if sub.WithoutQuorum.Reservations && !was {
			out = append(out, fmt.Sprintf("subnet %v: with without-quorum, no other device gets the address of "+
				"a changed reservation for as long as any node is down", sub.Prefix))
		}
	}
	if old == nil || !old.Config.ServesAlone() {
		return out
	}
	ended, span := s.endedPromises(next)
	switch len(ended) {
	case 0:
		return out
	case 1:
		return append(out, fmt.Sprintf("another device can get %v only %s", ended[0], s.WaitWords(span)))
	}
	return append(out, fmt.Sprintf("other devices can get %v and %d more reserved addresses only %s", ended[0],
		len(ended)-1, s.WaitWords(span)))
}

// DeviceRecord returns the address and the identifiers of the device of r as a record in a subnet.
func DeviceRecord(subnet netip.Prefix, r *config.Reservation) reservation.Record {
	record := reservation.Record{Subnet: subnet, Hardware: r.Hardware, ClientID: r.ClientID, DUID: r.DUID}
	record.Address = r.Address
	return record
}

// newDevices returns the reservations in the subnets of next that before does not have. Global reservations
// are left out, because they never outrank a reservation in a subnet.
func newDevices(before *config.Compiled, next *config.Config) (out []reservation.Record) {
	for i := range next.Subnets {
		sub, existed := before.Subnet(next.Subnets[i].Prefix)
		for j := 0; existed && j < len(next.Subnets[i].Reservations); j++ {
			r := &next.Subnets[i].Reservations[j]
			if was, ok := sub.ReservationAt(r.Address); !ok || !was.SameClient(r) {
				out = append(out, DeviceRecord(sub.Prefix, r))
			}
		}
	}
	return out
}

// endedPromises returns the addresses whose promises next ends, and the longest lease of these promises. It
// reads copies, so that the log does not wait.
func (s *Service) endedPromises(next *config.Config) (ended []netip.Addr, span lease.Seconds) {
	var old *config.Config
	var addresses []netip.Addr
	after, _ := config.Compile(next) // next is valid.
	var records *reservation.Book
	var waits standing.Waits
	s.Cluster.Read(func(v storage.View) {
		old, addresses, records = v.Config().Config, v.ReservedAddresses(), v.Reservations().Copy()
		waits = v.Waits()
	})
	before, problems := config.Compile(old)
	if len(problems) > 0 {
		return nil, 0
	}
	before, after = before.Beside(records), after.Beside(records)
	for r := range records.All(0) {
		addresses = append(addresses, r.Address)
	}
	for _, a := range addresses {
		p := before.Standing(a)
		if p.Grantees = nil; waits.Begin(a, p, after.Standing(a)) { // Another first grantee keeps nobody waiting.
			ended, span = append(ended, a), max(span, p.Lease)
		}
	}
	added := newDevices(before, next)
	s.Cluster.Read(func(v storage.View) {
		for _, w := range v.Outranked(added) {
			ended, span = append(ended, w.Addr), max(span, w.Lease)
		}
	})
	slices.SortFunc(ended, netip.Addr.Compare)
	return slices.Compact(ended), span
}
