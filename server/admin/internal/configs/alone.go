package configs

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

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
	var waits bool
	s.Cluster.Read(func(v storage.View) { waits = len(v.Waits().All()) > 0 })
	if old == nil || !old.Config.ServesAlone() && !waits {
		return out
	}
	return append(out, s.promiseWarnings(next)...)
}

// promiseWarnings names the addresses whose promises next ends, or whose clients it separates. It reads a few
// addresses at a time, so that the log does not wait.
func (s *Service) promiseWarnings(next *config.Config) []string {
	const batch = 100
	var addresses, separated []netip.Addr
	var records *reservation.Book
	s.Cluster.Read(func(v storage.View) {
		addresses, records = v.ReservedAddresses(), v.Reservations().Copy()
		for _, w := range v.Waits().All() {
			addresses = append(addresses, w.Addr)
		}
	})
	for r := range records.All(0) {
		addresses = append(addresses, r.Address)
	}
	slices.SortFunc(addresses, netip.Addr.Compare)
	after, _ := config.Compile(next) // next is valid.
	after.Beside(records)
	var ended api.Waiting
	var refusal string
	for some := range slices.Chunk(slices.Compact(addresses), batch) {
		s.Cluster.Read(func(v storage.View) {
			for _, a := range some {
				e := v.EffectOf(after, a)
				refusal = cmp.Or(refusal, e.Refusal)
				if ended.Add(a, e.Wait); e.Separates {
					separated = append(separated, a)
				}
			}
		})
	}
	if refusal != "" {
		return []string{"the cluster will refuse this configuration, because " + refusal}
	}
	return append(s.WaitWarnings(ended), s.SeparationWarnings(separated)...)
}
