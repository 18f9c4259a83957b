package names

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"port67/storage/config"
	"port67/storage/config/crosscheck"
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

// within returns the leases in parts, which must be ascending and must not overlap.
func (leases Leases) within(parts []netip.Prefix) iter.Seq[lease.Lease] {
	return func(yield func(lease.Lease) bool) {
		for _, part := range parts {
			for l := range leases(part.Addr()) {
				if !part.Contains(l.Addr) {
					break
				}
				if !yield(l) {
					return
				}
			}
		}
	}
}

// partsOf returns ascending prefixes that do not overlap, and that contain all addresses of a client domain.
// They include delegation pools, because the leases of a removed subnet can remain in such a pool.
func (s *Basis) partsOf(domain string) (parts []netip.Prefix) {
	var all []netip.Prefix
	add := func(sub *config.CompiledSubnet) {
		if sub.Effective.NameDomain == domain {
			all = append(all, sub.Prefix)
		}
	}
	for _, sub := range s.config.Subnets() {
		add(sub)
		for _, pool := range sub.Delegating() {
			add(pool)
		}
	}
	slices.SortFunc(all, netip.Prefix.Compare)
	for _, p := range all {
		if len(parts) == 0 || !parts[len(parts)-1].Overlaps(p) {
			parts = append(parts, p)
		}
	}
	return parts
}

// hostnamesIn returns the host names of the reservations in parts, whether these reservations apply or not.
func (s *Basis) hostnamesIn(parts []netip.Prefix) (out []string) {
	global := s.config.Config.Reservations
	for i := range global {
		_, found := slices.BinarySearchFunc(parts, global[i].Address, func(p netip.Prefix, a netip.Addr) int {
			if p.Contains(a) {
				return 0
			}
			return p.Addr().Compare(a)
		})
		if found {
			out = append(out, global[i].AllHostnames()...)
		}
	}
	for _, part := range parts {
		for _, sub := range crosscheck.Overlapping(s.config, part) {
			for _, r := range sub.Reserved {
				out = append(out, r.AllHostnames()...)
			}
		}
		for at := range crosscheck.SpotsIn(s.records, part) {
			if r, _ := s.records.At(at.Addr); r.Hostname != "" {
				out = append(out, r.Hostname)
			}
		}
	}
	return out
}

// In returns the names in a client domain, with their addresses. It reads only the leases and the records of
// the domain's subnets.
func (s *Basis) In(domain string, leases Leases) iter.Seq2[string, netip.Addr] {
	return func(yield func(string, netip.Addr) bool) {
		parts := s.partsOf(domain)
		fixed := make(map[string]bool) // true for the names of nodes and for reserved names
		for _, hostname := range s.hostnamesIn(parts) {
			fixed[config.FirstLabel(hostname)+"."+domain] = false
		}
		for _, n := range s.nodes {
			fixed[config.FirstLabel(n.Name)+"."+domain] = true
		}
		for _, name := range slices.Sorted(maps.Keys(fixed)) {
			for _, a := range s.fixed(name) {
				fixed[name] = true
				if !yield(name, a) {
					return
				}
			}
		}
		var claims []claim
		for l := range leases.within(parts) {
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
		for _, a := range crosscheck.ReservedIn(s.config, s.records, part) {
			silent[a] = true
		}
		for _, n := range s.nodes {
			for _, a := range n.Addresses {
				silent[a] = true
			}
		}
		for l := range leases.within([]netip.Prefix{part}) {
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
