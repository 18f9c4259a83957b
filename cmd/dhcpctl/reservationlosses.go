package main

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"port67/cmd/dhcpctl/invocation"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// confirmLosses asks for confirmation if --label or --option would remove labels or options that the command
// does not name. No rollback restores them in a reservation outside the configuration file.
func confirmLosses(inv *invocation.Invocation, c *cobra.Command, req *adminv1.UpdateReservationRequest,
) error {
	given := req.GetReservation()
	setsLabels := len(given.GetLabels()) > 0
	setsOptions := len(optionsOf(given)) > 0
	if inv.Yes || inv.DryRun || !setsLabels && !setsOptions {
		return nil
	}
	trial := proto.CloneOf(req)
	trial.ValidateOnly = true
	resp, err := updateMatching(inv, c, trial)
	if err != nil {
		return err
	}
	before := resp.GetPrevious()
	after := resp.GetReservation()
	var lost []string
	for _, key := range slices.Sorted(maps.Keys(before.GetLabels())) {
		_, stays := after.GetLabels()[key]
		if setsLabels && !stays && !slices.Contains(req.GetUpdateMask().GetPaths(), "labels."+key) {
			lost = append(lost, "the label "+key)
		}
	}
	for _, name := range optionsOf(before) {
		if setsOptions && !slices.Contains(optionsOf(after), name) {
			lost = append(lost, "the option "+name)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	return inv.Confirm(c, "--label replaces all labels, and --option all options. Remove %s?",
		humanize.List(lost, "and"))
}

// optionsOf returns the names of the options of r, or the codes of those without a name.
func optionsOf(r *adminv1.Reservation) []string {
	return humanize.Each(slices.Concat(r.GetOptions(), r.GetOptions6()), func(o *adminv1.Option) string {
		return cmp.Or(o.GetName(), strconv.Itoa(int(o.GetCode())))
	})
}
