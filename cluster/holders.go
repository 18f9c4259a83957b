package cluster

import (
	"slices"

	"port67/cluster/policy"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/membership/condition"
)

// keepServiceAddresses exchanges buckets in a new table so that no service address leaves a node that still
// serves. A node that returns has not proven that it can serve the clients of that address.
func keepServiceAddresses(v storage.View, next *[lease.Buckets]storage.NodeID) {
	if v.Config() == nil || !v.Config().HasServiceAddresses() {
		return
	}
	var kept lease.BucketSet
	for _, s := range v.Config().Subnets() {
		holder, ok := v.ServiceHolder(s.ServiceAddress)
		if !ok {
			continue
		}
		b := lease.AddrBucket(s.ServiceAddress)
		for other := 0; other < len(next) && next[b] != holder && !kept.Has(b); other++ {
			if next[other] == holder && !kept.Has(uint8(other)) {
				next[b], next[other] = holder, next[b]
			}
		}
		kept.Add(b)
	}
}

// tryOtherHolders moves service addresses from members that should not hold them to members that may. It
// exchanges the bucket of an address for a bucket without one, so each member keeps its share of the clients.
// owners is the table of v.
func tryOtherHolders(v storage.View, members []policy.Member, owners *[lease.Buckets]storage.NodeID) {
	mayHold := func(m policy.Member) bool { return condition.Of(m.Findings, m.Trouble).MayHold() }
	isDoubted := func(m policy.Member) bool { return !mayHold(m) && slices.Contains(owners[:], m.ID) }
	if v.Config() == nil || !slices.ContainsFunc(members, isDoubted) {
		return
	}
	var subnets [lease.Buckets][]*config.CompiledSubnet // by the bucket of their service address
	for _, s := range v.Config().Subnets() {
		if s.ServiceAddress.IsValid() {
			b := lease.AddrBucket(s.ServiceAddress)
			subnets[b] = append(subnets[b], s)
		}
	}
	// suits reports whether a member may hold the address of s.
	suits := func(id storage.NodeID, s *config.CompiledSubnet) bool {
		return slices.ContainsFunc(members, func(m policy.Member) bool {
			return m.ID == id && mayHold(m) && slices.ContainsFunc(m.Addresses, s.Prefix.Contains)
		})
	}
	for b, sharing := range subnets {
		// A bucket stays with an owner that suits one of its addresses. Otherwise it could move endlessly.
		settled := slices.ContainsFunc(sharing, func(s *config.CompiledSubnet) bool { return suits(owners[b], s) })
		i := slices.IndexFunc(sharing, func(s *config.CompiledSubnet) bool {
			holder, held := v.ServiceHolder(s.ServiceAddress)
			return held && !suits(holder, s)
		})
		for spare := 0; i >= 0 && !settled && spare < len(owners); spare++ {
			if subnets[spare] == nil && suits(owners[spare], sharing[i]) {
				owners[b], owners[spare] = owners[spare], owners[b]
				break
			}
		}
	}
}
