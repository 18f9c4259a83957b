package migrate

import (
	"net/netip"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	"port67/internal/textfile"
	"port67/ops/importer"
	adminv1 "port67/proto/admin/v1"
)

// namedSubnet is a value of --subnet: its prefix, followed by those of its pools of delegated prefixes.
type namedSubnet []netip.Prefix

// resolveSubnets reads the values of --subnet.
func (k *importJob) resolveSubnets(inv *invocation.Invocation, c *cobra.Command) error {
	switch {
	case len(k.subnetFlags) == 0:
		return nil
	case len(k.leases) == 0:
		return cli.Usagef(c, "%s: --subnet requires --leases", c.CommandPath())
	case k.apply:
		return cli.Usagef(c, "%s: --subnet cannot be used with --apply, which would serve the other subnets "+
			"without their leases: import the leases, and then apply a file that has only the moved subnets",
			c.CommandPath())
	}
	for _, text := range k.subnetFlags {
		named, err := resolveSubnet(inv, c, textfile.Trim(text))
		if err != nil {
			return err
		}
		k.subnets = append(k.subnets, named)
	}
	return nil
}

// resolveSubnet reads a prefix, or the name of one of the cluster's subnets. Only the cluster knows which
// delegated prefixes belong to an IPv6 subnet, because lease files do not say.
func resolveSubnet(inv *invocation.Invocation, c *cobra.Command, text string) (namedSubnet, error) {
	p, err := netip.ParsePrefix(text)
	switch {
	case err == nil && p != p.Masked():
		return nil, cli.Usagef(c, "--subnet: %s has host bits set: did you mean %s", p, p.Masked())
	case p.Addr().Is4():
		return namedSubnet{p}, nil
	}
	resp, err := invocation.Call(inv, c, adminv1.NewSubnetServiceClient, adminv1.SubnetServiceClient.GetSubnet,
		&adminv1.GetSubnetRequest{Prefix: text})
	if p.IsValid() && status.Code(err) == codes.NotFound {
		return namedSubnet{p}, nil
	}
	if err != nil {
		return nil, err
	}
	p, _ = netip.ParsePrefix(resp.GetSubnet().GetPrefix()) // The node has formatted both prefixes.
	named := namedSubnet{p}
	for _, pool := range resp.GetSubnet().GetPools() {
		if pool.GetLength() > 0 {
			p, _ = netip.ParsePrefix(pool.GetRange())
			named = append(named, p)
		}
	}
	return named, nil
}

// contains reports whether a is in the subnet, or in one of its pools.
func (n namedSubnet) contains(a netip.Addr) bool {
	return slices.ContainsFunc(n, func(p netip.Prefix) bool { return p.Contains(a) })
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
	namesIPv6 := slices.ContainsFunc(k.subnets, func(n namedSubnet) bool { return n[0].Addr().Is6() })
	selected := all[:0]
	for _, l := range all {
		if !k.isElsewhere(l.Addr) {
			selected = append(selected, l)
			continue
		}
		k.elsewhere++
		if namesIPv6 && l.Bits > 0 {
			k.delegated++
		}
	}
	for _, n := range k.subnets {
		if !slices.ContainsFunc(selected, func(l importer.Lease) bool { return n.contains(l.Addr) }) {
			at := importer.Place{File: k.leases[0], Line: 1, Column: 1, Element: "--subnet " + n[0].String()}
			k.report.Say(at, importer.Omitted, "no lease is in this prefix", "check the prefix and the file")
		}
	}
	return selected
}
