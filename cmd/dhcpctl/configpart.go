package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// partsNamed is the maximum number of parts that a sentence names.
const partsNamed = 5

// partFlag adds the flag that selects one text of the configuration.
func partFlag(c *cobra.Command, part *string) {
	c.Flags().StringVar(part, "part", "", "this part of the configuration (default: the main text)")
}

// describeParts returns words such as "the parts bmc and lab". The main text counts as a part.
func describeParts(names []string) string {
	switch {
	case len(names) > partsNamed:
		return output.Count(uint64(len(names)), "part")
	case len(names) == 1:
		return "part " + names[0]
	}
	return "the parts " + humanize.List(names, "and")
}

// filesAreActive returns the result of applying files.
func filesAreActive(name string) configchange.Result {
	return func(d *adminv1.DiffConfigResponse) (what, more string) {
		parts := d.GetParts()
		if len(parts) > 0 && !slices.Equal(parts, []string{config.MainPart}) {
			return describeParts(parts) + humanize.Plural(len(parts), " is", " are") + " active", ""
		}
		if others := d.GetOtherParts(); len(others) > 0 {
			more = describeParts(others) + humanize.Plural(len(others), " is", " are") + " unchanged"
		}
		return name + " is active", more
	}
}

// configList returns the command that lists the parts.
func configList(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use:   "list",
		Short: "List the parts of the configuration",
		Long: `List the main text and the named parts of the configuration, each with its last revision.
To create a part, apply a file that has the key part.`,
		Example: "  dhcpctl config list",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.API(c).ListConfigParts(c.Context(), &adminv1.ListConfigPartsRequest{Stale: inv.Stale})
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error {
				table := output.Table{Columns: []string{"PART", "SUBNETS", "REVISION", "AUTHOR", "+TIME", "+COMMENT"}}
				for _, p := range resp.GetParts() {
					r := p.GetRevision()
					table.Add(p.GetName(), p.GetSubnetCount(), r.GetRevision(), output.OrNone(r.GetAuthor()),
						output.Clock(r.GetCreateTime()), output.OrNone(r.GetComment()))
				}
				return inv.List(&table, wide, "no configuration yet")
			})
		},
	})
}

// configDelete returns the command that removes a part.
func configDelete(inv *invocation.Invocation) *cobra.Command {
	var e configchange.Flags
	var part string
	c := &cobra.Command{
		Use:   "delete --part NAME",
		Short: "Delete a part of the configuration",
		Long: `Remove a part with its subnets and classes, and show the same preview as dhcpctl config
apply. Leases stay until their bookings end, and reservations outside the configuration
file stay too. dhcpctl config rollback --part NAME restores the part.`,
		Example: "  dhcpctl config delete --part lab --dry-run",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if config.PartNamed(part) == "" {
				return cli.Usagef(c, "%s: --part is required, and cannot be the main text", c.CommandPath())
			}
			name := "part " + part
			return configchange.Change(inv, c, &e, &adminv1.DiffConfigRequest{Name: name, DeleteParts: []string{part}},
				configchange.Words(name+" deleted"))
		},
	}
	c.Flags().StringVar(&part, "part", "", "part to delete")
	e.AddTo(c.Flags())
	return inv.Asks(c)
}

// noteOtherParts tells the reader of one text that the configuration has more.
func noteOtherParts(inv *invocation.Invocation, resp *adminv1.GetConfigResponse) {
	if others := humanize.Each(resp.GetParts(), (*adminv1.Revision).GetPart); len(others) > 0 {
		fmt.Fprintf(inv.Err, "note: the configuration also has %s: see dhcpctl config list, and add --part\n",
			describeParts(others))
	}
}
