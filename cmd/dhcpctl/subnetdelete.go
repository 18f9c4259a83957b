package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// subnetDelete returns the command that removes a subnet.
func subnetDelete(inv *invocation.Invocation) *cobra.Command {
	var e configchange.Flags
	var withRecords bool
	c := &cobra.Command{
		Use:   "delete SUBNET",
		Short: "Delete a subnet",
		Long: `Remove a subnet from the configuration, and show the same preview as dhcpctl config apply.
SUBNET is a prefix or a name. Leases stay until their bookings end.

The subnet's reservations outside the configuration file stay, and apply again if the
subnet returns. --with-reservations deletes them after a confirmation, except those that
belong to a reservation source. config rollback does not restore them.`,
		Example: "  dhcpctl subnet delete 10.68.0.0/24 --dry-run",
		Args:    cli.Exactly("SUBNET"),
		RunE: func(c *cobra.Command, args []string) error {
			if withRecords {
				if err := alsoDeleteRecords(inv, c, &e, args[0]); err != nil {
					return err
				}
			}
			req := &adminv1.DraftSubnetRequest{Prefix: args[0], Delete: true}
			return editSubnets(inv, c, &e, configchange.Words("subnet "+args[0]+" deleted"), req)
		},
	}
	c.Flags().BoolVar(&withRecords, "with-reservations", false,
		"also delete the subnet's reservations outside the configuration file")
	e.AddTo(c.Flags())
	return inv.Asks(c)
}

// alsoDeleteRecords makes e delete the records of a subnet with the subnet. It checks their deletion first,
// and deletes them last, so that a refusal of either step changes nothing.
func alsoDeleteRecords(inv *invocation.Invocation, c *cobra.Command, e *configchange.Flags, subnet string,
) error {
	listed, err := allReservations(inv, c, subnet, "")
	if err != nil {
		return err
	}
	var changes []*adminv1.ReservationChange
	for _, r := range listed.GetReservations() {
		if r.GetNumber() != 0 && r.GetSource() == "" {
			seen := &adminv1.Reservation{Number: r.GetNumber(), RecordRevision: r.GetRecordRevision()}
			changes = append(changes, &adminv1.ReservationChange{Reservation: seen, Delete: true})
		}
	}
	name := "subnet " + subnet
	e.Around = func(apply func() (configchange.Response, error), dry bool) (configchange.Response, error) {
		if len(changes) > 0 {
			records := output.Count(uint64(len(changes)), "reservation") + " outside the file"
			fmt.Fprintf(inv.Err, "note: this command also deletes %s instead of leaving any without a subnet; "+
				"a rollback does not restore reservations outside the file\n", records)
			if err := inv.Confirm(c, "Delete %s and %s?", name, records); err != nil {
				return nil, err
			}
		}
		if err := sendDeletions(inv, c, changes, true); err != nil {
			return nil, fmt.Errorf("nothing was deleted: %w", err)
		}
		resp, err := apply()
		if err != nil || dry {
			return resp, err
		}
		if err := deleteRemaining(inv, c, changes); err != nil {
			return nil, fmt.Errorf("%s is deleted, but dhcpctl status names reservations that remain: %w", name, err)
		}
		return resp, nil
	}
	return nil
}

// deleteRemaining sends the deletions whose records still exist. A record that has gone since the check would
// make the node refuse all other deletions.
func deleteRemaining(inv *invocation.Invocation, c *cobra.Command, deletions []*adminv1.ReservationChange,
) error {
	if len(deletions) == 0 {
		return nil
	}
	listed, err := allReservations(inv, c, "", "")
	if err != nil {
		return err
	}
	exists := make(map[uint64]bool)
	for _, r := range listed.GetReservations() {
		exists[r.GetNumber()] = true
	}
	deletions = slices.DeleteFunc(deletions, func(d *adminv1.ReservationChange) bool {
		return !exists[d.GetReservation().GetNumber()]
	})
	return sendDeletions(inv, c, deletions, false)
}

// sendDeletions deletes records. With dry, it only checks the deletions.
func sendDeletions(inv *invocation.Invocation, c *cobra.Command, deletions []*adminv1.ReservationChange,
	dry bool,
) error {
	for some := range slices.Chunk(deletions, reservationPage) {
		resp, err := inv.APIWithin(c, waitEdit).ChangeReservations(c.Context(),
			&adminv1.ChangeReservationsRequest{Changes: some, ValidateOnly: dry})
		if err != nil {
			return err
		}
		if problems := resp.GetProblems(); len(problems) > 0 {
			return errors.New(problems[0].GetText())
		}
	}
	return nil
}
