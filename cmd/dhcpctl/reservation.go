package main

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/server/admin/reservationapi"
	"port67/storage/lease"
)

const (
	// reservationPage is the number of reservations that are requested per page.
	reservationPage = 5000
	// waitEdit is the timeout for an edit. It is long because the node parses the whole configuration again.
	waitEdit = 2 * time.Minute
)

// reservationNoun returns the commands for reservations.
func reservationNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("reservation", "Show and change reservations",
		`Show and change reservations, which give an address or settings to one client.

By default, reservations that you add with these commands are stored separately from the
configuration file, so config apply does not change them. Each of these reservations can
have a name, a note and labels.

Reservations that are in the configuration file stay there, and these commands edit them
in the file's text. A new reservation is written to the file if you give
--expect-revision, or if it needs a feature that only the file supports, such as a
class, a prefix, RARP or the subnet global. The reservation is then marked keep: on, so
config apply does not remove it either. Each edit of the file creates a new revision of
the configuration. Adding a reservation with --comment creates a revision even if the
reservation is stored outside the file, but a rollback does not remove that reservation.`,
		reservationList(inv), reservationAdd(inv), reservationUpdate(inv), reservationDelete(inv))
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
		func(text string) error {
			name, value, ok := strings.Cut(text, "=")
			if ok {
				r.Options = append(r.Options, &adminv1.Option{Name: name, Value: value})
			} else if text != "" {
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
func reservationList(inv *invocation.Invocation) *cobra.Command {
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
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := allReservations(inv, c, subnet, search)
			if err != nil {
				return err
			}
			all.Reservations = slices.DeleteFunc(all.Reservations, func(r *adminv1.Reservation) bool {
				return outside && r.GetNumber() == 0
			})
			if inv.Format == invocation.FormatCSV {
				return devicetable.Write(inv.Out, all.GetReservations())
			}
			return inv.Show(all, func(wide bool) error {
				defer warnOfBlocks(inv, all.GetReservations())
				return reservationTable(inv, all.GetReservations(), wide)
			})
		},
	}
	c.Flags().StringVar(&subnet, "subnet", "",
		"only reservations in this subnet; global: those that belong to no subnet")
	c.Flags().StringVar(&search, "search", "", "only reservations that contain this text")
	c.Flags().BoolVar(&outside, "outside-file", false, "only reservations outside the configuration file")
	return inv.Reads(invocation.Tabular(c))
}

// allReservations returns all pages of a list.
func allReservations(inv *invocation.Invocation, c *cobra.Command, subnet, search string,
) (*adminv1.ListReservationsResponse, error) {
	all := &adminv1.ListReservationsResponse{}
	for {
		page, err := inv.API(c).ListReservations(c.Context(), &adminv1.ListReservationsRequest{
			PageSize: reservationPage, PageToken: all.GetNextPageToken(), Subnet: subnet,
			Search: search, Stale: inv.Stale,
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
func reservationTable(inv *invocation.Invocation, rs []*adminv1.Reservation, wide bool) error {
	table := output.Table{Columns: []string{
		"ADDRESS", "CLIENT", "HOSTNAME", "SUBNET", "+NAME", "+NOTE", "+LABELS", "+OPTIONS", "+SOURCE",
	}}
	labels := reservationapi.Named("labels")
	for _, r := range rs {
		var options []string
		for _, o := range slices.Concat(r.GetOptions(), r.GetOptions6()) {
			options = append(options, nameOr(o.GetName(), fmt.Sprint(o.GetCode()))+"="+o.GetValue())
		}
		table.Add(output.OrNone(describeReserved(r)), strings.Join(identifiersOf(r), ", "),
			output.OrNone(r.GetHostname()), r.GetSubnet(), output.OrNone(r.GetName()), output.OrNone(r.GetNote()),
			output.OrNone(output.Join(labels.Values(r))),
			output.OrNone(output.Join(options)), output.OrNone(r.GetSource()))
	}
	return inv.List(&table, wide, "no reservations")
}

// reservationName describes a reservation in a message.
func reservationName(r *adminv1.Reservation) string {
	client := strings.Join(identifiersOf(r), ", ")
	if describeReserved(r) == "" && r.GetSubnet() == "" { // a refused row of a table
		return output.OrNone(client)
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

// readable returns an option 82 value of a reservation, which the API has in hex digits, as text if possible.
func readable(digits string) string {
	octets, err := hex.DecodeString(digits)
	if shown := lease.OctetsText(string(octets)); err == nil && !strings.HasPrefix(shown, "hex:") {
		return relayValue(shown)
	}
	return digits
}

// identifiersOf returns the client identifiers of a reservation, in the notation of KEY.
func identifiersOf(r *adminv1.Reservation) []string {
	words := slices.Clone(r.GetHardware())
	for _, kind := range []struct {
		name   string
		values []string
	}{
		{"id:", r.GetClientId()},
		{"circuit-id:", humanize.Each(r.GetCircuitId(), readable)},
		{"remote-id:", humanize.Each(r.GetRemoteId(), readable)},
		{"relay-id:", humanize.Each(r.GetRelayId(), readable)},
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
func reservationAdd(inv *invocation.Invocation) *cobra.Command {
	r := &adminv1.Reservation{}
	var e configchange.Flags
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
from the pools of --subnet, and the output shows the address. If you give --hostname,
--option or --comment, you must add --address next to let the cluster choose an address.
The cluster does not choose addresses for reservations that are written to the
configuration file.`,
		Example: "  dhcpctl reservation add --subnet 10.67.0.0/16 --hardware 02:67:00:00:00:01 --name Printer\n" +
			"  dhcpctl reservation add --address 10.67.0.100 --hardware 02:67:00:00:00:01\n" +
			"  dhcpctl reservation add --address 10.67.0.105 --circuit-id 0004000a --remote-id text:switch-7\n" +
			"  dhcpctl reservation add --address 2001:db8:67::100 --client-id duid:00030001026700000001",
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if len(identifiersOf(r)) == 0 {
				return cli.Usagef(c, "%s: --hardware, --client-id, --circuit-id, --remote-id, --relay-id or "+
					"--class is required", c.CommandPath())
			}
			return addReservation(inv, c, &e, old, r)
		},
	}
	reservationFlags(c.Flags(), r)
	cli.AllowEmpty(c.Flags(), "address", "hostname", "name", "note", "label", "option")
	e.AddTo(c.Flags())
	old.flags(c)
	return inv.Asks(c)
}

// addReservation adds a reservation and prints the result.
func addReservation(inv *invocation.Invocation, c *cobra.Command, e *configchange.Flags, old oldDevice,
	r *adminv1.Reservation) error {
	markTexts(inv, c, r)
	req := &adminv1.CreateReservationRequest{
		Reservation: r, Comment: e.Comment, ExpectedRevision: e.Expected(c),
		OldDeviceGone: old.gone, WithoutNodes: old.without,
	}
	if r.GetAddress() == nextAddress {
		r.Address, req.ChooseAddress = "", true
	} else if r.GetAddress()+r.GetHostname() == "" && r.GetSubnet() != "" && !c.Flags().Changed("address") {
		req.ChooseAddress = true
		hasOptions := len(r.GetOptions())+len(r.GetOptions6()) > 0
		if hasOptions || e.Comment != "" || reservationapi.WhyInFile(req) != "" {
			req.ChooseAddress = false // Such a reservation gets an address only with --address next.
		}
	}
	resp, err := stated(inv, c, old, func(dry bool) (*adminv1.CreateReservationResponse, error) {
		req.ValidateOnly = dry
		return inv.APIWithin(c, waitEdit).CreateReservation(c.Context(), req)
	})
	if err != nil {
		return err
	}
	warn(inv, resp.GetWarnings())
	text := e.DescribeRevision(c, resp.GetReservation(), resp.GetRevision())
	if e.Comment != "" && resp.GetRevision() != 0 { // A comment creates a revision for a record, too.
		text = fmt.Sprintf(", revision %d", resp.GetRevision())
	}
	if why := resp.GetFileReason(); inv.DryRun && why != "" {
		text += "\nThe reservation goes into the configuration file, because " + why + "."
	} else if inv.DryRun && resp.GetReservation().GetNumber() != 0 {
		text += "\nThe reservation is stored outside the configuration file, because nothing requires the file."
	}
	text += describeFreed(resp.GetFreed(), !inv.DryRun)
	err = inv.Report(resp, "reservation %s added%s", reservationName(resp.GetReservation()), text)
	if err != nil {
		return err
	}
	return checkFreed(inv, old.gone, blocksOf(resp.GetReservation()))
}

// nextAddress is the value of --address that lets the cluster choose the address.
const nextAddress = "next"

// keyHelp explains the argument KEY.
const keyHelp = `KEY identifies the reservation by the name of its device, its address, a hardware
address, id:HEX for a client identifier, or a value preceded by duid:, circuit-id:,
remote-id:, relay-id: or class:.`

// rarpWarning is printed for a change that may end an answer to RARP.
const rarpWarning = "a device that got its address by RARP may still use it, because RARP has no leases: " +
	"switch the device off before another client can get the address"

// reservationUpdate returns the command that changes a reservation.
func reservationUpdate(inv *invocation.Invocation) *cobra.Command {
	r := &adminv1.Reservation{}
	var e configchange.Flags
	var old oldDevice
	var unlabel []string
	c := &cobra.Command{
		Use:   "update KEY",
		Short: "Change a reservation",
		Long: `Change a reservation. Only the fields for which you give a flag are changed. An empty
value clears a field. --label replaces all labels, and --option all options. The command
asks for confirmation if that removes a label or an option.

` + familiesHelp + "\n\n" + keyHelp,
		Example: "  dhcpctl reservation update 10.67.0.100 --hardware 02:67:00:00:00:02 --old-device-gone",
		Args:    cli.Exactly("KEY"),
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
				if _, isSet := r.GetLabels()[key]; isSet || strings.Contains(key, "=") {
					return cli.Usagef(c, "--remove-label %s: give only the key of a label that --label does not set", key)
				}
				paths = append(paths, "labels."+key)
			}
			if len(paths) == 0 && !old.gone {
				return cli.Usagef(c, "%s: nothing to change: give at least one of --%s", c.CommandPath(),
					strings.Join(flags, ", --"))
			}
			dropEmpty(r)
			markTexts(inv, c, r)
			return updateReservation(inv, c, &e, old, &adminv1.UpdateReservationRequest{
				Key: args[0], Subnet: r.GetSubnet(), Reservation: r, UpdateMask: &fieldmaskpb.FieldMask{Paths: paths},
				Comment: e.Comment, OldDeviceGone: old.gone, WithoutNodes: old.without,
				BothFamilies: r.GetSubnet() == "" && old.gone,
			})
		},
	}
	reservationFlags(c.Flags(), r)
	cli.AllowEmpty(c.Flags(), "option")
	for _, f := range reservationapi.Fields() {
		if _, isSwitch := f.In(r).(*bool); !isSwitch {
			cli.AllowEmpty(c.Flags(), flagOf(f))
		}
	}
	c.Flags().StringArrayVar(&unlabel, "remove-label", nil, "key of a label to remove; may be repeated")
	e.AddTo(c.Flags())
	old.flags(c)
	return inv.Asks(c)
}

// updateReservation changes a reservation and prints the result.
func updateReservation(inv *invocation.Invocation, c *cobra.Command, e *configchange.Flags, old oldDevice,
	req *adminv1.UpdateReservationRequest,
) error {
	update := func(dry bool) (*adminv1.UpdateReservationResponse, error) {
		req.ValidateOnly = dry
		if dry == inv.DryRun { // A refusal may have to write a new revision, which a dry run cannot.
			req.ExpectedRevision = e.Expected(c)
		}
		return updateMatching(inv, c, req)
	}
	confirm := func(dryRun func() (*adminv1.UpdateReservationResponse, error)) error {
		return confirmLosses(inv, c, req, dryRun)
	}
	resp, err := stated(inv, c, old, update, confirm)
	if err != nil {
		return err
	}
	if err := reportUpdate(inv, c, e, req, resp); err != nil {
		return err
	}
	return checkFreed(inv, old.gone, blocksOf(resp.GetReservation(), resp.GetOtherFamily()))
}

// reportUpdate prints the result of an update.
func reportUpdate(inv *invocation.Invocation, c *cobra.Command, e *configchange.Flags,
	req *adminv1.UpdateReservationRequest, resp *adminv1.UpdateReservationResponse,
) error {
	warn(inv, resp.GetWarnings())
	r, freed := resp.GetReservation(), describeFreed(resp.GetFreed(), !inv.DryRun)
	if len(req.GetUpdateMask().GetPaths()) == 0 {
		return inv.Report(resp, "%s", strings.TrimSpace(freed))
	}
	moves := c.Flags().Changed("address") || c.Flags().Changed("hardware")
	if r.GetRarp() && moves || !r.GetRarp() && c.Flags().Changed("rarp") {
		warn(inv, []string{rarpWarning})
	}
	remindOfFile(inv, r)
	text := e.DescribeRevision(c, r, resp.GetRevision())
	if twin := resp.GetOtherFamily(); twin != nil && c.Flags().Changed("hardware") {
		text += "\nreservation " + reservationName(twin) + " updated"
		if r.GetNumber() != 0 {
			remindOfFile(inv, twin)
		}
	}
	return inv.Report(resp, "reservation %s updated%s%s", reservationName(r), text, freed)
}

// reservationDelete returns the command that deletes a reservation.
func reservationDelete(inv *invocation.Invocation) *cobra.Command {
	var subnet string
	var e configchange.Flags
	c := &cobra.Command{
		Use:   "delete KEY",
		Short: "Delete a reservation",
		Long: `Delete a reservation. The client's lease is not deleted, but the client can renew it
only if the address is in a pool that the client may use.

` + keyHelp,
		Example: "  dhcpctl reservation delete 10.67.0.100\n  dhcpctl reservation delete 02:67:00:00:00:01 --yes",
		Args:    cli.Exactly("KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.DeleteReservationRequest{
				Key: args[0], Subnet: subnet, Comment: e.Comment, ValidateOnly: true,
			}
			if inv.DryRun { // Otherwise the deletion checks the revision, because a dry run cannot write a new one.
				req.ExpectedRevision = e.Expected(c)
			}
			resp, err := inv.APIWithin(c, waitEdit).DeleteReservation(c.Context(), req)
			if err != nil {
				return err
			}
			warn(inv, resp.GetWarnings())
			if resp.GetReservation().GetRarp() {
				warn(inv, []string{rarpWarning})
			}
			if err := inv.Confirm(c, "Delete the reservation %s?",
				reservationName(resp.GetReservation())); err != nil {
				return err
			}
			if !inv.DryRun {
				req.ExpectedRevision = e.Expected(c)
				if inv.Interactive && !inv.Yes && req.ExpectedRevision == nil && resp.GetReservation().GetNumber() == 0 {
					req.ExpectedRevision = &resp.Revision // By now, the key may refer to another reservation.
				}
				req.ValidateOnly = false
				resp, err = inv.APIWithin(c, waitEdit).DeleteReservation(c.Context(), req)
				if err != nil {
					return err
				}
			}
			remindOfFile(inv, resp.GetReservation())
			return inv.Report(resp, "reservation %s deleted%s", reservationName(resp.GetReservation()),
				e.DescribeRevision(c, resp.GetReservation(), resp.GetRevision()))
		},
	}
	c.Flags().StringVar(&subnet, "subnet", "",
		"subnet of the reservation; required if KEY matches in several subnets")
	e.AddTo(c.Flags())
	return inv.Asks(c)
}

// remindOfFile prints a note if the next config apply could undo a change of r.
func remindOfFile(inv *invocation.Invocation, r *adminv1.Reservation) {
	if r.GetNumber() == 0 && !inv.DryRun {
		fmt.Fprintln(inv.Err, "note: this change is made in the configuration file; if you keep a copy of "+
			"that file, change the copy too")
	}
}
