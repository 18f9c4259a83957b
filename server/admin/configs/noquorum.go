package configs

import (
	"fmt"
	"net/netip"
	"slices"

	"port67/server/admin/api"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// noQuorumWarnings states the price of without-quorum where next turns it on, and names the addresses that
// wait because next ends their reservations (safety.md §3, rule 7).
func (s *Service) noQuorumWarnings(p *planned) (out []string) {
	old, next := p.old, p.next.Config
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
	if old == nil || !old.Config.ServesWithoutQuorum() && !waits {
		return out
	}
	return append(out, s.pinnedWarnings(p)...)
}

// pinnedWarnings names the addresses whose pins p ends, or whose clients it separates.
func (s *Service) pinnedWarnings(p *planned) []string {
	var addresses []netip.Addr
	s.Cluster.Read(func(v storage.View) { addresses = v.ReservedAddresses() })
	for at := range p.records.Spots(reservation.Cursor{}) {
		addresses = append(addresses, at.Addr)
	}
	changed := map[*config.Link]bool{}
	for _, l := range crosscheck.ChangedLinks(p.old, p.next) {
		changed[l] = true
	}
	addresses = slices.DeleteFunc(addresses, func(a netip.Addr) bool { // The log examines no others either.
		sub, ok := p.old.SubnetOf(a)
		return !ok || !changed[sub.Link]
	})
	s.Cluster.Read(func(v storage.View) {
		for _, w := range v.Waits().All() {
			addresses = append(addresses, w.Addr)
		}
	})
	slices.SortFunc(addresses, netip.Addr.Compare)
	var e api.Effects
	s.AddEffects(&e, p.next, slices.Compact(addresses))
	if e.Refusal != "" {
		return []string{willRefuse + e.Refusal}
	}
	return s.EffectWarnings(e)
}
