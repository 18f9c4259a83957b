package main

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// confirmLosses asks for confirmation if --label or --option would remove labels or options that the command
// does not name. No rollback restores them in a reservation outside the configuration file. A dry run only
// warns.
func confirmLosses(inv *invocation.Invocation, c *cobra.Command, req *adminv1.UpdateReservationRequest,
	dryRun func() (*adminv1.UpdateReservationResponse, error),
) error {
	replaces := c.Flags().Changed("label") || c.Flags().Changed("option")
	if !replaces || inv.Yes && !inv.DryRun {
		return nil
	}
	resp, err := dryRun()
	if err != nil {
		return err
	}
	lost := lossesOf(resp.GetPrevious(), resp.GetReservation(), req.GetUpdateMask().GetPaths())
	if len(lost) == 0 {
		return nil
	}
	if inv.DryRun {
		warn(inv, []string{"this update removes " + humanize.List(lost, "and")})
	}
	return inv.Confirm(c, "--label replaces all labels, and --option all options. Remove %s?",
		humanize.List(lost, "and"))
}

// lossesOf names the labels and options that only before has, except the labels that paths names.
func lossesOf(before, after *adminv1.Reservation, paths []string) (lost []string) {
	for _, key := range slices.Sorted(maps.Keys(before.GetLabels())) {
		if _, stays := after.GetLabels()[key]; !stays && !slices.Contains(paths, "labels."+key) {
			lost = append(lost, "the label "+key)
		}
	}
	for _, name := range optionsOf(before) {
		if !slices.Contains(optionsOf(after), name) {
			lost = append(lost, "the option "+name)
		}
	}
	return lost
}

// optionsOf returns the names of the options of r, or the codes of those without a name.
func optionsOf(r *adminv1.Reservation) []string {
	return humanize.Each(slices.Concat(r.GetOptions(), r.GetOptions6()), func(o *adminv1.Option) string {
		return cmp.Or(o.GetName(), strconv.Itoa(int(o.GetCode())))
	})
}
