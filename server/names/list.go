package names

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"port67/internal/storage/fit"
	"port67/storage/config"
	"port67/storage/lease"
)

// Leases iterates in ascending order over the leases starting at an address, as they were when the Basis was
// created.
type Leases func(from netip.Addr) iter.Seq[lease.Lease]

// at returns the lease of a, and whether there is one.
func (leases Leases) at(a netip.Addr) (found lease.Lease, ok bool) {
	leases(a)(func(l lease.Lease) bool {
		found, ok = l, l.Addr == a
		return false
	})
	return found, ok
}

// In returns the names in a client domain, with their addresses.
func (s *Basis) In(domain string, leases Leases) iter.Seq2[string, netip.Addr] {
	return func(yield func(string, netip.Addr) bool) {
		fixed := make(map[string]bool)
		for _, name := range s.config.ReservedNames() {
			fixed[name] = domainOf(name) == domain
		}
		for _, n := range s.nodes {
			fixed[config.FirstLabel(n.Name)+"."+domain] = true
		}
		for _, name := range slices.Sorted(maps.Keys(fixed)) {
			for _, a := range s.fixed(name) {
				if fixed[name] && !yield(name, a) {
					return
				}
			}
		}
		var claims []claim
		for l := range leases(netip.Addr{}) {
			if !s.counts(&l) {
				continue
			}
			name := s.claimed(&l, leases.at)
			free := !fixed[name] || len(s.config.ReservedName(name)) > 0 && !slices.Contains(s.fixed(name), l.Addr)
			if free && domainOf(name) == domain {
				claims = append(claims, claimOf(name, &l))
			}
		}
		slices.SortStableFunc(claims, func(a, b claim) int { return cmp.Compare(a.name, b.name) })
		for len(claims) > 0 {
			n := 1
			for n < len(claims) && claims[n].name == claims[0].name {
				n++
			}
			for _, a := range s.winners(claims[:min(n, sameNameMax)]) {
				if !yield(claims[0].name, a) {
					return
				}
			}
			claims = claims[n:]
		}
	}
}

// domainOf returns the domain of a client's name.
func domainOf(name string) string {
	_, domain, _ := strings.Cut(name, ".")
	return domain
}

// Of returns the names of the addresses in part.
func (s *Basis) Of(part netip.Prefix, leases Leases) iter.Seq2[string, netip.Addr] {
	return func(yield func(string, netip.Addr) bool) {
		silent := make(map[netip.Addr]bool) // Addresses that can have a name without a lease.
		for _, a := range fit.ReservedIn(s.config, s.records, part) {
			silent[a] = true
		}
		for _, n := range s.nodes {
			for _, a := range n.Addresses {
				silent[a] = true
			}
		}
		for l := range leases(part.Addr()) {
			if !part.Contains(l.Addr) {
				break
			}
			delete(silent, l.Addr)
			if name := s.nameOf(l.Addr, &l, leases.at); name != "" && !yield(name, l.Addr) {
				return
			}
		}
		for _, a := range slices.SortedFunc(maps.Keys(silent), netip.Addr.Compare) {
			name := s.nameOf(a, &lease.Lease{}, leases.at)
			if part.Contains(a) && name != "" && !yield(name, a) {
				return
			}
		}
	}
}
