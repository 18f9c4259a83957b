package configs

import (
	"fmt"
	"net/netip"

	"port67/internal/storage/standing"
	"port67/server/admin/internal/api"
	"port67/storage"
	"port67/storage/config"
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
	return append(out, s.promiseWarnings(next)...)
}

// promiseWarnings names the addresses whose promises next ends, or whose clients it separates. It compares
// the reservations in copies, so that the log waits only while the leases are read.
func (s *Service) promiseWarnings(next *config.Config) []string {
	var ended api.Waiting
	var refusal string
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
		return nil
	}
	before, after = before.Beside(records), after.Beside(records)
	for r := range records.All(0) {
		addresses = append(addresses, r.Address)
	}
	for _, a := range addresses {
		was := before.Standing(a)
		if was.Grantees = nil; waits.Begin(a, was, after.Standing(a)) { // Another first card bars no client.
			ended.Add(a, was.Lease)
		}
	}
	added := before.NewDevices(after)
	s.Cluster.Read(func(v storage.View) {
		refusal = v.WhySplit(added, after)
		for _, w := range v.Outranked(added) {
			ended.Add(w.Addr, w.Lease)
		}
	})
	if refusal != "" {
		return []string{"the cluster will refuse this configuration, because " + refusal}
	}
	return append(s.WaitWarnings(ended), s.SeparationWarnings(added)...)
}
