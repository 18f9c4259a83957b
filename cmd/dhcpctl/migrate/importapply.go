package migrate

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/ops/importer"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// closedClass is a class without clients. A subnet that admits only this class assigns no address.
const closedClass = "closed-until-the-leases-are-imported"

// applyWithLeases shows the preview of the converted configuration, asks if necessary, imports the leases,
// and applies the configuration last.
func applyWithLeases(inv *invocation.Invocation, c *cobra.Command, k *importJob, leases *importer.Leases,
) error {
	if !inv.Yes {
		k.edit.Amend = func(d *adminv1.DiffConfigResponse) error { return addUndoneEdits(inv, c, k, d) }
	}
	if len(k.leases) > 0 {
		k.edit.Before = func(revision uint64) (uint64, error) {
			if err := importLeases(inv, c, k, k.selectLeases(inv, leases)); err != nil {
				return 0, err
			}
			return importEarlyLeases(inv, c, k, revision)
		}
	}
	return configchange.Apply(inv, c, &k.edit, k.revisionName(), k.source)
}

// revisionName returns the name of the converted configuration in messages.
func (k *importJob) revisionName() string { return filepath.Base(k.config) + " of " + k.server }

// importEarlyLeases imports the leases that a cluster below feature.LeasesFirst has refused for want of a
// subnet. It first replaces revision with the converted configuration, in which their subnets are closed. It
// returns the revision that it has left.
func importEarlyLeases(inv *invocation.Invocation, c *cobra.Command, k *importJob, revision uint64,
) (uint64, error) {
	early := k.early
	if len(early) == 0 || inv.DryRun {
		for i := range early {
			k.noteStored(&early[i], nil)
		}
		return revision, nil
	}
	closed := make(map[netip.Prefix]bool)
	for i := range early {
		sub, _ := k.planned.SubnetOf(early[i].Addr)
		closed[sub.Home().Prefix] = true
	}
	source, err := k.render(withClosedSubnets(k.made, closed))
	if err != nil {
		return 0, err
	}
	resp, err := inv.APIWithin(c, configchange.Timeout(source)).ApplyConfig(c.Context(),
		&adminv1.ApplyConfigRequest{
			Source:           source,
			Name:             k.revisionName(),
			Comment:          "the new subnets are closed until their leases are imported",
			ExpectedRevision: &revision,
			Interactive:      inv.Interactive,
			Overwrite:        true, // The user has agreed to the same changes.
		})
	if err != nil {
		return 0, err
	}
	if err := importLeases(inv, c, k, early); err != nil {
		fmt.Fprintln(inv.Err, "until then, the new subnets assign no addresses")
		return 0, err
	}
	return resp.GetRevision(), nil
}

// withClosedSubnets returns a copy of c in which some subnets assign no address, and send no DHCPNAK.
func withClosedSubnets(c *config.Config, closed map[netip.Prefix]bool) *config.Config {
	out := *c
	out.Classes = append(slices.Clip(c.Classes), config.Class{Name: closedClass, Test: "false"})
	out.Subnets = slices.Clone(c.Subnets)
	for i := range out.Subnets {
		sub := &out.Subnets[i]
		if !closed[sub.Prefix] {
			continue
		}
		sub.Classes = []string{closedClass}
		if sub.Prefix.Addr().Is4() {
			sub.Authoritative = new(false)
		}
	}
	return &out
}
