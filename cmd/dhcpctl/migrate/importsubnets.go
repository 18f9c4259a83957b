package migrate

import (
	"net/netip"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/ops/importer"
)

// namedSubnet is a value of --subnet.
type namedSubnet struct {
	prefix netip.Prefix
	// pools are the pools of delegated prefixes. poolsUnknown is set for an IPv6 prefix that is no subnet of a
	// known configuration, because lease files do not say to which subnet a delegated prefix belongs.
	pools        []netip.Prefix
	poolsUnknown bool
}

// resolveSubnets reads the values of --subnet.
func (k *importJob) resolveSubnets(inv *invocation.Invocation, c *cobra.Command) error {
	for _, text := range k.subnetFlags {
		named, err := k.resolveSubnet(inv, c, text)
		if err != nil {
			return err
		}
		k.subnets = append(k.subnets, named)
	}
	return nil
}

// resolveSubnet reads one value, and finds its pools of delegated prefixes.
func (k *importJob) resolveSubnet(inv *invocation.Invocation, c *cobra.Command, text string,
) (named namedSubnet, err error) {
	if named.prefix, err = inv.SubnetPrefix(c, text); err != nil || named.prefix.Addr().Is4() {
		return named, err
	}
	if sub, ok := k.planned.SubnetOf(named.prefix.Addr()); ok && sub.Prefix == named.prefix {
		for _, pool := range sub.Delegating() {
			named.pools = append(named.pools, pool.Prefix)
		}
		return named, nil
	}
	resp, err := inv.Subnet(c, named.prefix.String())
	if status.Code(err) == codes.NotFound {
		named.poolsUnknown = true
		return named, nil
	}
	for _, pool := range resp.GetSubnet().GetPools() {
		if p, _ := netip.ParsePrefix(pool.GetRange()); pool.GetLength() > 0 { // The node has formatted it.
			named.pools = append(named.pools, p)
		}
	}
	return named, err
}

// contains reports whether a is in the subnet, or in one of its pools.
func (n namedSubnet) contains(a netip.Addr) bool {
	hasAddress := func(p netip.Prefix) bool { return p.Contains(a) }
	return hasAddress(n.prefix) || slices.ContainsFunc(n.pools, hasAddress)
}

// isElsewhere reports whether --subnet excludes address a.
func (k *importJob) isElsewhere(a netip.Addr) bool {
	return len(k.subnets) > 0 && a.IsValid() &&
		!slices.ContainsFunc(k.subnets, func(n namedSubnet) bool { return n.contains(a) })
}

// dropOtherSubnets removes the entries about leases that --subnet excludes from a report.
func (k *importJob) dropOtherSubnets(r *importer.Report) {
	r.Entries = slices.DeleteFunc(r.Entries, func(e importer.Entry) bool { return k.isElsewhere(e.Addr) })
}

// selectSubnets removes the leases that --subnet excludes. It reports each subnet that has no lease, because
// its prefix may be mistyped.
func (k *importJob) selectSubnets(all []importer.Lease) []importer.Lease {
	now, routers := k.now(), 0
	selected := all[:0]
	for _, l := range all {
		if !k.isElsewhere(l.Addr) {
			selected = append(selected, l)
			continue
		}
		k.elsewhere++
		if l.Bits > 0 && l.Running(now) {
			routers++
		}
	}
	namesPool := slices.ContainsFunc(selected, func(l importer.Lease) bool { return l.Bits > 0 })
	if !namesPool && slices.ContainsFunc(k.subnets, func(n namedSubnet) bool { return n.poolsUnknown }) {
		k.unplaced = routers
	}
	for _, n := range k.subnets {
		if !slices.ContainsFunc(selected, func(l importer.Lease) bool { return n.contains(l.Addr) }) {
			at := importer.Place{File: k.leases[0], Line: 1, Column: 1, Element: "--subnet " + n.prefix.String()}
			k.report.Say(at, importer.Omitted, "no lease is in this prefix", "check the prefix and the file")
		}
	}
	return selected
}
