package invocation

import (
	"net/netip"

	"github.com/spf13/cobra"

	"port67/cmd/internal/cli"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
)

// Subnet fetches the configured subnet with that prefix or name.
func (inv *Invocation) Subnet(c *cobra.Command, text string) (*adminv1.GetSubnetResponse, error) {
	return inv.API(c).GetSubnet(c.Context(), &adminv1.GetSubnetRequest{Prefix: text, Stale: inv.Stale})
}

// SubnetPrefix reads a value of --subnet: any prefix, or the name of a configured subnet. Only a name needs
// the cluster, which also explains a text that is neither.
func (inv *Invocation) SubnetPrefix(c *cobra.Command, text string) (netip.Prefix, error) {
	text = textfile.Trim(text)
	if p, err := netip.ParsePrefix(text); err == nil {
		if p != p.Masked() {
			return p, cli.Usagef(c, "--subnet %s: has host bits set: did you mean %s", p, p.Masked())
		}
		return p, nil
	}
	resp, err := inv.Subnet(c, text)
	if err != nil {
		return netip.Prefix{}, err
	}
	return netip.ParsePrefix(resp.GetSubnet().GetPrefix())
}
