package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/configfile"
)

// subnetDelete returns the command that removes a subnet and its reservations.
func (t *tool) subnetDelete() *cobra.Command {
	var e edit
	c := &cobra.Command{
		Use:   "delete SUBNET",
		Short: "Delete a subnet with its reservations",
		Long: `Remove a subnet from the configuration, and show the same preview as dhcpctl config apply.
SUBNET is a prefix or a name. Leases stay until their bookings end.

After a confirmation, the subnet's reservations outside the configuration file are deleted
too, except those of a source. config rollback does not restore them: to keep a copy, save
dhcpctl reservation list --subnet SUBNET -o csv.`,
		Example: "  dhcpctl subnet delete 10.68.0.0/24 --dry-run",
		Args:    exactly("SUBNET"),
		RunE:    func(c *cobra.Command, args []string) error { return t.deleteSubnet(c, &e, args[0]) },
	}
	e.flags(c.Flags())
	return t.asks(c)
}

// deleteSubnet deletes the records last, so that a refused configuration loses none.
func (t *tool) deleteSubnet(c *cobra.Command, e *edit, subnet string) error {
	draft, err := call(t, c, waitEdit, adminv1.NewSubnetServiceClient, adminv1.SubnetServiceClient.DraftSubnet,
		&adminv1.DraftSubnetRequest{Prefix: subnet, Delete: true})
	if err != nil {
		return err
	}
	listed, err := t.allReservations(c, subnet, "")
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
	name, source := "subnet "+subnet, e.basedOn(c, draft)
	diff := &adminv1.DiffConfigRequest{Source: source, Name: name, ExpectedRevision: e.revision(c)}
	return t.replace(c, e, diff, func(expected *uint64, dry bool) (revisionResponse, error) {
		if len(changes) > 0 {
			records := count(uint64(len(changes)), "reservation") + " outside the file"
			fmt.Fprintf(t.err, "note: this command also deletes %s\n", records)
			if err := t.confirm(c, "Delete %s and %s?", name, records); err != nil {
				return nil, err
			}
		}
		resp, err := call(t, c, waitFor(source), adminv1.NewConfigServiceClient,
			adminv1.ConfigServiceClient.ApplyConfig, &adminv1.ApplyConfigRequest{
				Source: source, Name: name, Comment: e.comment, ExpectedRevision: expected, ValidateOnly: dry,
				Overwrite: true, // replace has already asked for confirmation.
			})
		if err != nil || dry {
			return resp, err
		}
		if err := t.deleteRemaining(c, changes); err != nil {
			return nil, fmt.Errorf("%s is deleted, but dhcpctl status names reservations that remain: %w", name, err)
		}
		return resp, nil
	}, name+" deleted")
}

// deleteRemaining sends the deletions whose records still exist. The node has already deleted the records
// that the configuration repeated.
func (t *tool) deleteRemaining(c *cobra.Command, deletions []*adminv1.ReservationChange) error {
	if len(deletions) == 0 {
		return nil
	}
	listed, err := t.allReservations(c, "", "")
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
	for some := range slices.Chunk(deletions, reservationPage) {
		_, err := call(t, c, waitEdit, adminv1.NewReservationServiceClient,
			adminv1.ReservationServiceClient.ChangeReservations, &adminv1.ChangeReservationsRequest{Changes: some})
		if err != nil {
			return err
		}
	}
	return nil
}

// draftResponse is a changed text of the configuration, with the revision on which it is based.
type draftResponse interface {
	GetSource() string
	GetRevision() uint64
}

// basedOn returns the text of a draft to apply, and makes e expect the draft's revision.
func (e *edit) basedOn(c *cobra.Command, draft draftResponse) string {
	if e.revision(c) == nil { // The text would undo a change in the meantime.
		e.expected, c.Flag("expect-revision").Changed = draft.GetRevision(), true
	}
	// Without the heading, the text would count as the account's file.
	return configfile.WithHeading(draft.GetSource(), configfile.Origin{Revision: draft.GetRevision()}, "")
}
