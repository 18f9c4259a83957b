package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/server/admin/reservationapi"
)

const (
	// reservationPage is the number of reservations that are requested per page.
	reservationPage = 5000
	// waitEdit is the timeout for an edit. It is long because the node parses the whole configuration again.
	waitEdit = 2 * time.Minute
)

// reservationNoun returns the commands for reservations.
func (t *tool) reservationNoun() *cobra.Command {
	return noun("reservation", "Show and change reservations",
		`Show and change reservations, which give an address or settings to one client.

By default, reservations that you add with these commands are stored separately from the
configuration file, so config apply does not change them. Each of these reservations can
have a name, a note and labels.

Reservations that are in the configuration file stay there, and these commands edit them
in the file's text. A new reservation is written to the file if you give
--expect-revision, or if it needs a feature that only the file supports, such as a
class, a prefix, RARP or the subnet global. It then gets the key keep, so config apply
does not remove it either. Each edit of the file creates a new revision of the
configuration. An addition with --comment also creates a revision, but a rollback does
not remove a reservation that is outside the file.`,
		t.reservationList(), t.reservationAdd(), t.reservationUpdate(), t.reservationDelete())
}

// edit holds the flags that all configuration edits share.
type edit struct {
	comment  string
	expected uint64
	// amend, if not nil, completes the preview of a new text before the user is asked.
	amend func(*adminv1.DiffConfigResponse) error
}

// flags adds the flags of an edit.
func (e *edit) flags(f *pflag.FlagSet) {
	f.StringVar(&e.comment, "comment", "", "reason for the change, shown by config history or audit list")
	f.Uint64Var(&e.expected, "expect-revision", 0, "fail if the configuration is not at this revision")
}

// revision returns the expected revision, nil if the user gave none.
func (e *edit) revision(c *cobra.Command) *uint64 {
	if !c.Flags().Changed("expect-revision") {
		return nil
	}
	return &e.expected
}

// reservationFlags adds a flag for each field of a reservation. The flags write to r.
func reservationFlags(flags *pflag.FlagSet, r *adminv1.Reservation) {
	const repeatable = "; may be repeated"
	hints := map[string]string{
		"address": "; next lets the cluster choose a free address", "prefix": "; requires --subnet",
		"client_id": "; or duid:DUID", "class": "; CLASS or TEMPLATE:VALUE",
		"rarp": "; --rarp=false turns this off",
	}
	flags.StringVar(&r.Subnet, "subnet", "",
		"subnet of the reservation, or global; required if neither --address nor KEY determines it")
	for _, f := range reservationapi.Fields() {
		help := strings.ToLower(f.Help[:1]) + strings.ReplaceAll(f.Help[1:], "`", "") + hints[f.Name]
		switch v := f.In(r).(type) {
		case *string:
			flags.StringVar(v, flagOf(f), "", help)
		case *bool:
			flags.BoolVar(v, flagOf(f), false, help)
		case *[]string:
			flags.StringArrayVar(v, flagOf(f), nil, help+repeatable)
		case *map[string]string:
			flags.StringToStringVar(v, flagOf(f), nil, help+repeatable)
			flag := flags.Lookup(flagOf(f))
			flag.Value = clearable{flag.Value}
		}
	}
	optionFlag(flags, r)
}

// optionFlag adds --option, which writes to r.
func optionFlag(flags *pflag.FlagSet, r *adminv1.Reservation) {
	flags.Func("option", "DHCP option as `NAME=VALUE`, such as ntp-servers=10.67.0.1,10.67.0.2; may be repeated",
		func(words string) error {
			name, value, ok := strings.Cut(words, "=")
			if ok {
				r.Options = append(r.Options, &adminv1.Option{Name: name, Value: value})
			} else if words != "" {
				return errors.New("the value is missing: use the form NAME=VALUE")
			}
			return nil
		})
}

// clearable is a flag for labels that also accepts an empty value, which adds no label.
type clearable struct{ pflag.Value }

// Set implements pflag.Value.
func (c clearable) Set(value string) error {
	if value == "" {
		return nil
	}
	return c.Value.Set(value)
}

// flagOf returns the name of the flag for a field.
func flagOf(f reservationapi.Field) string {
	return strings.NewReplacer("_", "-", "labels", "label").Replace(f.Name)
}

// dropEmpty removes the empty values from the lists of r, because an empty flag clears a list.
func dropEmpty(r *adminv1.Reservation) {
	for _, f := range reservationapi.Fields() {
		if list, ok := f.In(r).(*[]string); ok {
			*list = slices.DeleteFunc(*list, func(v string) bool { return v == "" })
		}
	}
}

// reservationList returns the command that lists reservations.
func (t *tool) reservationList() *cobra.Command {
	var outside bool
	var subnet, search string
	c := &cobra.Command{
		Use:   "list",
		Short: "List reservations",
		Long: `List reservations: first those in the configuration file, then the others, each group
ordered by subnet and address. For a spreadsheet, -o csv prints a table that dhcpctl
import csv can read back.`,
		Example: `  dhcpctl reservation list --subnet 10.67.0.0/16
  dhcpctl reservation list --search printer
  dhcpctl reservation list -o csv > devices.csv`,
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := t.allReservations(c, subnet, search)
			if err != nil {
				return err
			}
			all.Reservations = slices.DeleteFunc(all.Reservations, func(r *adminv1.Reservation) bool {
				return outside && r.GetNumber() == 0
			})
			if t.format == formatCSV {
				return devicetable.Write(t.out, all.GetReservations())
			}
			return t.show(all, func(wide bool) error {
				defer t.warnOfBlocks(all.GetReservations())
				return t.reservationTable(all.GetReservations(), wide)
			})
		},
	}
	c.Flags().StringVar(&subnet, "subnet", "",
		"only reservations in this subnet; global: those that belong to no subnet")
	c.Flags().StringVar(&search, "search", "", "only reservations that contain this text")
	c.Flags().BoolVar(&outside, "outside-file", false, "only reservations outside the configuration file")
	return t.reads(tabular(c))
}

// allReservations returns all pages of a list.
func (t *tool) allReservations(c *cobra.Command, subnet, search string,
) (*adminv1.ListReservationsResponse, error) {
	all := &adminv1.ListReservationsResponse{}
	for {
		page, err := call(t, c, waitDefault, adminv1.NewReservationServiceClient,
			adminv1.ReservationServiceClient.ListReservations, &adminv1.ListReservationsRequest{
				PageSize: reservationPage, PageToken: all.GetNextPageToken(), Subnet: subnet,
				Search: search, Stale: t.stale,
			})
		if err != nil {
			return nil, err
		}
		all.Reservations = append(all.Reservations, page.GetReservations()...)
		all.Revision, all.NextPageToken = page.GetRevision(), page.GetNextPageToken()
		if all.NextPageToken == "" {
			return all, nil
		}
	}
}

// reservationTable prints reservations as a table.
func (t *tool) reservationTable(rs []*adminv1.Reservation, wide bool) error {
	table := columns{names: []string{
		"ADDRESS", "CLIENT", "HOSTNAME", "SUBNET", "+NAME", "+NOTE", "+LABELS", "+OPTIONS", "+SOURCE",
	}}
	labels := reservationapi.Named("labels")
	for _, r := range rs {
		var options []string
		for _, o := range slices.Concat(r.GetOptions(), r.GetOptions6()) {
			options = append(options, nameOr(o.GetName(), fmt.Sprint(o.GetCode()))+"="+o.GetValue())
		}
		table.add(orNone(describeReserved(r)), strings.Join(identifiersOf(r), ", "), orNone(r.GetHostname()),
			r.GetSubnet(), orNone(r.GetName()), orNone(r.GetNote()), orNone(joinList(labels.Values(r))),
			orNone(joinList(options)), orNone(r.GetSource()))
	}
	return t.list(&table, wide, "no reservations")
}

// reservationName describes a reservation in a message.
func reservationName(r *adminv1.Reservation) string {
	client := strings.Join(identifiersOf(r), ", ")
	if describeReserved(r) == "" && r.GetSubnet() == "" { // a refused row of a table
		return orNone(client)
	} else if describeReserved(r) == "" {
		return client + " in " + r.GetSubnet()
	} else if client == "" {
		return describeReserved(r)
	}
	return describeReserved(r) + " for " + client
}

// describeReserved returns the reserved address, prefix or both; empty if there is neither.
func describeReserved(r *adminv1.Reservation) string {
	return strings.Trim(r.GetAddress()+", "+r.GetPrefix(), ", ")
}

// identifiersOf returns the client identifiers of a reservation, in the notation of KEY.
func identifiersOf(r *adminv1.Reservation) []string {
	words := slices.Clone(r.GetHardware())
	for _, kind := range []struct {
		name   string
		values []string
	}{
		{"id:", r.GetClientId()},
		{"circuit-id:", r.GetCircuitId()},
		{"remote-id:", r.GetRemoteId()},
		{"relay-id:", r.GetRelayId()},
		{"class:", r.GetClass()},
	} {
		for _, v := range kind.values {
			if strings.HasPrefix(v, reservationapi.DUIDMark) {
				words = append(words, v)
				continue
			}
			words = append(words, kind.name+v)
		}
	}
	return words
}

// reservationAdd returns the command that adds a reservation.
func (t *tool) reservationAdd() *cobra.Command {
	r := &adminv1.Reservation{}
	var e edit
	var old oldDevice
	c := &cobra.Command{
		Use:   "add",
		Short: "Add a reservation",
		Long: `Add a reservation for one of these:

  a device   --hardware, --client-id: any of the values identifies the client
  a place    --circuit-id, --remote-id, --relay-id: all given flags must match
  a class    --class

If another client currently has the address, the reservation usually takes effect only
when that client's booking ends. Without --address, the cluster chooses an unused address
from the pools of --subnet, and the output shows the address. With --hostname, --option or
--comment, it chooses one only if you give --address next. The cluster does not choose
addresses for reservations that are written to the configuration file.`,
		Example: "  dhcpctl reservation add --subnet 10.67.0.0/16 --hardware 02:67:00:00:00:01 --name Printer\n" +
			"  dhcpctl reservation add --address 10.67.0.100 --hardware 02:67:00:00:00:01\n" +
			"  dhcpctl reservation add --address 10.67.0.105 --circuit-id 0004000a --remote-id text:switch-7\n" +
			"  dhcpctl reservation add --address 2001:db8:67::100 --client-id duid:00030001026700000001",
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if dropEmpty(r); len(identifiersOf(r)) == 0 {
				return usagef(c, "%s: --hardware, --client-id, --circuit-id, --remote-id, --relay-id or "+
					"--class is required", c.CommandPath())
			}
			return t.addReservation(c, &e, old, r)
		},
	}
	reservationFlags(c.Flags(), r)
	e.flags(c.Flags())
	old.flags(c)
	return t.asks(c)
}

// addReservation adds a reservation and prints the result.
func (t *tool) addReservation(c *cobra.Command, e *edit, old oldDevice, r *adminv1.Reservation) error {
	t.markTexts(c, r)
	req := &adminv1.CreateReservationRequest{
		Reservation: r, Comment: e.comment, ExpectedRevision: e.revision(c),
		OldDeviceGone: old.gone, WithoutNodes: old.without,
	}
	if r.GetAddress() == nextAddress {
		r.Address, req.ChooseAddress = "", true
	} else if r.GetAddress()+r.GetHostname() == "" && r.GetSubnet() != "" && !c.Flags().Changed("address") {
		req.ChooseAddress = true
		hasOptions := len(r.GetOptions())+len(r.GetOptions6()) > 0
		if hasOptions || e.comment != "" || reservationapi.WhyInFile(req) != "" {
			req.ChooseAddress = false // Such a reservation gets an address only with --address next.
		}
	}
	resp, err := stated(t, c, old, func(dry bool) (*adminv1.CreateReservationResponse, error) {
		req.ValidateOnly = dry
		return call(t, c, waitEdit, adminv1.NewReservationServiceClient,
			adminv1.ReservationServiceClient.CreateReservation, req)
	})
	if err != nil {
		return err
	}
	t.warn(resp.GetWarnings())
	words := e.describeRevision(c, resp.GetReservation(), resp.GetRevision())
	if e.comment != "" && resp.GetRevision() != 0 { // A comment creates a revision for a record, too.
		words = fmt.Sprintf(", revision %d", resp.GetRevision())
	}
	if why := resp.GetFileReason(); t.dryRun && why != "" {
		words += "\nThe reservation goes into the configuration file, because " + why + "."
	} else if t.dryRun && resp.GetReservation().GetNumber() != 0 {
		words += "\nThe reservation is stored outside the configuration file, because nothing requires the file."
	}
	words += describeFreed(resp.GetFreed(), !t.dryRun)
	return t.report(resp, "reservation %s added%s", reservationName(resp.GetReservation()), words)
}

// nextAddress is the value of --address that lets the cluster choose the address.
const nextAddress = "next"

// describeRevision returns ", revision N" if r is in the configuration file or the user expected a revision,
// and "" otherwise.
func (e *edit) describeRevision(c *cobra.Command, r *adminv1.Reservation, revision uint64) string {
	if revision == 0 || r.GetNumber() != 0 && e.revision(c) == nil {
		return ""
	}
	return fmt.Sprintf(", revision %d", revision)
}

// keyHelp explains the argument KEY.
const keyHelp = `KEY identifies the reservation by the name of its device, its address, a hardware
address, id:HEX for a client identifier, or a value preceded by duid:, circuit-id:,
remote-id:, relay-id: or class:.`

// rarpWarning is printed for a change that may end an answer to RARP.
const rarpWarning = "a device that got its address by RARP may still use it, because RARP has no leases: " +
	"switch the device off before another client can get the address"

// reservationUpdate returns the command that changes a reservation.
func (t *tool) reservationUpdate() *cobra.Command {
	r := &adminv1.Reservation{}
	var e edit
	var old oldDevice
	var unlabel []string
	c := &cobra.Command{
		Use:   "update KEY",
		Short: "Change a reservation",
		Long: `Change a reservation. Only the fields for which you give a flag are changed. An empty
value clears a field. --label replaces all labels, and --option all options.

` + familiesHelp + "\n\n" + keyHelp,
		Example: "  dhcpctl reservation update 10.67.0.100 --hardware 02:67:00:00:00:02 --old-device-gone",
		Args:    exactly("KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			var paths, flags []string
			for _, f := range reservationapi.Fields() {
				if flags = append(flags, flagOf(f)); c.Flags().Changed(flagOf(f)) {
					paths = append(paths, f.Name)
				}
			}
			if flags = append(flags, "option"); c.Flags().Changed("option") {
				paths = append(paths, "options")
			}
			for _, key := range unlabel {
				paths = append(paths, "labels."+key)
			}
			if len(paths) == 0 && !old.gone {
				return usagef(c, "%s: nothing to change: give at least one of --%s", c.CommandPath(),
					strings.Join(flags, ", --"))
			}
			dropEmpty(r)
			t.markTexts(c, r)
			return t.updateReservation(c, &e, old, &adminv1.UpdateReservationRequest{
				Key: args[0], Subnet: r.GetSubnet(), Reservation: r, UpdateMask: &fieldmaskpb.FieldMask{Paths: paths},
				Comment: e.comment, OldDeviceGone: old.gone, WithoutNodes: old.without,
				BothFamilies: r.GetSubnet() == "" && old.gone,
			})
		},
	}
	reservationFlags(c.Flags(), r)
	c.Flags().StringArrayVar(&unlabel, "remove-label", nil, "key of a label to remove; may be repeated")
	e.flags(c.Flags())
	old.flags(c)
	return t.asks(c)
}

// updateReservation changes a reservation and prints the result.
func (t *tool) updateReservation(c *cobra.Command, e *edit, old oldDevice,
	req *adminv1.UpdateReservationRequest,
) error {
	resp, err := stated(t, c, old, func(dry bool) (*adminv1.UpdateReservationResponse, error) {
		req.ValidateOnly = dry
		if dry == t.dryRun { // A refusal may have to write a new revision, which a dry run cannot.
			req.ExpectedRevision = e.revision(c)
		}
		return t.updateMatching(c, req)
	})
	if err != nil {
		return err
	}
	t.warn(resp.GetWarnings())
	r, freed := resp.GetReservation(), describeFreed(resp.GetFreed(), !t.dryRun)
	if len(req.GetUpdateMask().GetPaths()) == 0 {
		return t.report(resp, "%s", strings.TrimSpace(freed))
	}
	moves := c.Flags().Changed("address") || c.Flags().Changed("hardware")
	if r.GetRarp() && moves || !r.GetRarp() && c.Flags().Changed("rarp") {
		t.warn([]string{rarpWarning})
	}
	t.remindOfFile(r)
	words := e.describeRevision(c, r, resp.GetRevision())
	if twin := resp.GetOtherFamily(); twin != nil && c.Flags().Changed("hardware") {
		words += "\nreservation " + reservationName(twin) + " updated"
		if r.GetNumber() != 0 {
			t.remindOfFile(twin)
		}
	}
	return t.report(resp, "reservation %s updated%s%s", reservationName(r), words, freed)
}

// reservationDelete returns the command that deletes a reservation.
func (t *tool) reservationDelete() *cobra.Command {
	var subnet string
	var e edit
	c := &cobra.Command{
		Use:   "delete KEY",
		Short: "Delete a reservation",
		Long: `Delete a reservation. The client's lease is not deleted, but the client can renew it
only if the address is in a pool that the client may use.

` + keyHelp,
		Example: "  dhcpctl reservation delete 10.67.0.100\n  dhcpctl reservation delete 02:67:00:00:00:01 --yes",
		Args:    exactly("KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.DeleteReservationRequest{
				Key: args[0], Subnet: subnet, Comment: e.comment, ValidateOnly: true,
			}
			if t.dryRun { // Otherwise the deletion checks the revision, because a dry run cannot write a new one.
				req.ExpectedRevision = e.revision(c)
			}
			resp, err := call(t, c, waitEdit, adminv1.NewReservationServiceClient,
				adminv1.ReservationServiceClient.DeleteReservation, req)
			if err != nil {
				return err
			}
			if t.warn(resp.GetWarnings()); resp.GetReservation().GetRarp() {
				t.warn([]string{rarpWarning})
			}
			if err := t.confirm(c, "Delete the reservation %s?", reservationName(resp.GetReservation())); err != nil {
				return err
			}
			if !t.dryRun {
				req.ExpectedRevision = e.revision(c)
				if t.interactive && !t.yes && req.ExpectedRevision == nil && resp.GetReservation().GetNumber() == 0 {
					req.ExpectedRevision = &resp.Revision // By now, the key may refer to another reservation.
				}
				req.ValidateOnly = false
				resp, err = call(t, c, waitEdit, adminv1.NewReservationServiceClient,
					adminv1.ReservationServiceClient.DeleteReservation, req)
				if err != nil {
					return err
				}
			}
			t.remindOfFile(resp.GetReservation())
			return t.report(resp, "reservation %s deleted%s", reservationName(resp.GetReservation()),
				e.describeRevision(c, resp.GetReservation(), resp.GetRevision()))
		},
	}
	c.Flags().StringVar(&subnet, "subnet", "",
		"subnet of the reservation; required if KEY matches in several subnets")
	e.flags(c.Flags())
	return t.asks(c)
}

// remindOfFile prints a note if the next config apply could undo a change of r.
func (t *tool) remindOfFile(r *adminv1.Reservation) {
	if r.GetNumber() == 0 && !t.dryRun {
		fmt.Fprintln(t.err, "note: this change is made in the configuration file; if you keep a copy of "+
			"that file, change the copy too")
	}
}
