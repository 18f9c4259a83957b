package main

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// oldDeviceHelp explains the flags of oldDevice.
const oldDeviceHelp = `An address or a prefix stays booked for its old device, even after a release.
--old-device-gone states that this device is off or was reinstalled. Its lease is then
deleted as by lease delete --force. If the device has no IPv6 address, it is enough that it
has taken its new IPv4 address. A DHCPv6 client keeps its old address next to the new one.
If the statement is wrong, two devices may use one address. --yes does not imply
--old-device-gone.

With --old-device-gone, the exit code is 5 if an address or a prefix that the command
reserves stays booked for another client. The reservation is stored nevertheless.`

// familiesHelp explains when an update applies to both IP versions of a device.
const familiesHelp = `An --address in another subnet moves only this reservation there. A network card can
have a reservation in each IP version. A new --hardware applies to both reservations if
they share the name given as KEY, or if you give --old-device-gone. It also applies to
both if KEY is the card's hardware address, unless only one of the reservations is in the
configuration file. With --subnet, only one reservation changes.

With a new --hardware, --old-device-gone refers to the old card, and frees only that
card's leases. If --old-device-gone is your only change, it refers to the client that
blocks the reserved address: give that address as KEY. If the same old card holds the
address in the other IP version, that address is freed too. After a reinstallation with a
new DUID, give the IPv6 address as KEY.`

// oldDevice holds the flags which state that the old device of a reserved address is gone.
type oldDevice struct {
	gone    bool
	without []string
}

// flags adds the flags to c.
func (o *oldDevice) flags(c *cobra.Command) {
	c.Long += "\n\n" + oldDeviceHelp
	c.Flags().BoolVar(&o.gone, "old-device-gone", false,
		"delete the lease that blocks a reserved address; its device must no longer use the address")
	withoutNodeFlag(c.Flags(), &o.without)
}

func withoutNodeFlag(f *pflag.FlagSet, names *[]string) {
	f.StringSliceVar(names, "without-node", nil, "free the address without the node `NAME`, which is not "+
		"responding; the old device must stay off until the printed time; may be repeated")
}

// checkDeclaration asks for the confirmation that --without-node needs. A dry run finds the leases that the
// question names.
func checkDeclaration(inv *invocation.Invocation, c *cobra.Command, o oldDevice,
	dryRun func() (*adminv1.FreedAddresses, error),
) error {
	if !o.gone && len(o.without) > 0 {
		return cli.Usagef(c, "%s: --without-node requires --old-device-gone", c.CommandPath())
	}
	if len(o.without) == 0 {
		return nil
	}
	freed, err := dryRun()
	if err != nil || len(freed.GetAddresses()) == 0 {
		return err
	}
	var questions []string
	for _, x := range freed.GetAddresses() {
		questions = append(questions, offQuestion(o.without, x.GetAddress(), x.GetHolder(), x.GetUntilTime()))
	}
	return inv.Confirm(c, "%s", strings.Join(questions, "\n"))
}

// stated makes a change after checkDeclaration and the other checks. They all share one dry run.
func stated[R interface {
	GetFreed() *adminv1.FreedAddresses
}](inv *invocation.Invocation, c *cobra.Command, o oldDevice,
	change func(dry bool) (R, error), checks ...func(dryRun func() (R, error)) error,
) (none R, err error) {
	dryRun := sync.OnceValues(func() (R, error) { return change(true) })
	for _, check := range checks {
		if err := check(dryRun); err != nil {
			return none, err
		}
	}
	err = checkDeclaration(inv, c, o, func() (*adminv1.FreedAddresses, error) {
		resp, err := dryRun()
		return resp.GetFreed(), err
	})
	if err != nil {
		return none, err
	}
	if inv.DryRun {
		return dryRun()
	}
	return change(false)
}

// updateMatching sends an update. A key that matches a reservation in each IP version is refused as
// ambiguous, and only then means both. So a script can change the two reservations one after the other.
func updateMatching(inv *invocation.Invocation, c *cobra.Command, req *adminv1.UpdateReservationRequest,
) (*adminv1.UpdateReservationResponse, error) {
	send := func() (*adminv1.UpdateReservationResponse, error) {
		return inv.APIWithin(c, waitEdit).UpdateReservation(c.Context(), req)
	}
	address, _ := config.ParseAddress(strings.TrimSpace(req.GetKey()))
	mayBeAmbiguous := !address.IsValid() && req.GetSubnet() == "" && !req.GetBothFamilies()
	resp, err := send()
	if !mayBeAmbiguous || status.Code(err) != codes.InvalidArgument {
		return resp, err
	}
	req.BothFamilies = true
	return send()
}

// offQuestion asks for the declaration that frees an address without some nodes.
func offQuestion(nodes []string, address, holder string, until *timestamppb.Timestamp) string {
	return fmt.Sprintf("Node %s may still give %s to %s. Will that device stay %s?", strings.Join(nodes, ", "),
		address, holder, offUntil(until))
}

func offUntil(until *timestamppb.Timestamp) string {
	if until == nil {
		return "off permanently"
	}
	return "off until " + output.Clock(until)
}

// describeFreed returns the lines about deleted leases, each after a line break.
func describeFreed(freed *adminv1.FreedAddresses, applied bool) string {
	verb := "to delete"
	if applied {
		verb = "deleted"
	}
	if freed != nil && len(freed.GetAddresses()) == 0 {
		return "\nno lease " + verb
	}
	var words strings.Builder
	for _, x := range freed.GetAddresses() {
		fmt.Fprintf(&words, "\nlease %s of %s %s", x.GetAddress(), x.GetHolder(), verb)
		if len(x.GetMissingNodes()) > 0 {
			words.WriteString("; keep that device " + offUntil(x.GetUntilTime()))
		}
		if other := x.GetOtherAddress(); other != "" {
			words.WriteString("; the reserved device has " + other + " until you restart it")
		}
	}
	return words.String()
}

// blocksOf returns the blocks of the addresses and prefixes of some reservations, which may be nil.
func blocksOf(list ...*adminv1.Reservation) (blocks []*adminv1.BlockedAddress) {
	for _, r := range list {
		for x := r.GetBlocked(); x != nil; x = x.GetBlockedPrefix() {
			blocks = append(blocks, x)
		}
	}
	return blocks
}

// blocksOfChanges returns the blocks of the rows that an import adds or changes. If the node has omitted some
// of these rows, it returns all blocks.
func blocksOfChanges(resp *adminv1.ImportReservationsResponse) []*adminv1.BlockedAddress {
	changed := map[string]bool{}
	omitted := resp.GetAdded() + resp.GetChanged()
	for _, r := range resp.GetRows() {
		isChange := r.GetResult() == adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_ADDED ||
			r.GetResult() == adminv1.ImportedRowResult_IMPORTED_ROW_RESULT_CHANGED
		if isChange && !r.GetWaits() {
			changed[r.GetReservation().GetAddress()] = true
			omitted--
		}
	}
	return slices.DeleteFunc(slices.Clone(resp.GetBlocked()), func(x *adminv1.BlockedAddress) bool {
		return omitted <= 0 && !changed[x.GetAddress()]
	})
}

// checkFreed ends a command with ExitStillBooked if its declaration has left one of blocks booked. The
// command has printed its result.
func checkFreed(inv *invocation.Invocation, gone bool, blocks []*adminv1.BlockedAddress) error {
	booked := slices.DeleteFunc(blocks, func(x *adminv1.BlockedAddress) bool {
		return x.GetCause() != adminv1.BlockCause_BLOCK_CAUSE_BOOKED
	})
	if !gone || len(booked) == 0 {
		return nil
	}
	format := "dhcpctl: the reservation is stored, but %s stays booked for %s"
	if inv.DryRun {
		format = "dhcpctl: the reservation would be stored, but %s would stay booked for %s"
	}
	line := fmt.Sprintf(format, booked[0].GetAddress(), booked[0].GetHolder())
	if len(booked) > 1 {
		line += fmt.Sprintf(" (and %d more)", len(booked)-1)
	}
	fmt.Fprintln(inv.Err, line)
	return invocation.Exit(invocation.ExitStillBooked)
}

// warnOfBlocks prints a warning for the first reservations whose addresses are blocked.
func warnOfBlocks(inv *invocation.Invocation, list []*adminv1.Reservation) {
	const shown = 10
	var lines []string
	for _, x := range blocksOf(list...) {
		if x.GetCause() != adminv1.BlockCause_BLOCK_CAUSE_BEING_FREED {
			lines = append(lines, output.DescribeBlock(x))
		}
	}
	if more := len(lines) - shown; more > 0 {
		lines = append(lines[:shown], fmt.Sprintf("and %d more; -o json lists all", more))
	}
	warn(inv, lines)
}
