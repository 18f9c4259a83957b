package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// blockNoun returns the commands for blocked devices. They are not verbs of device, because that command
// takes any word as the name of a device.
func blockNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("block", "Block devices, list them, and unblock them",
		"A blocked device gets no answer from any node. Each block is a class in the configuration.",
		blockAdd(inv), blockList(inv), blockDelete(inv))
}

// blockAdd returns the command that keeps a device from being answered.
func blockAdd(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.DraftDeviceBlockRequest{}
	c := blockCommand(inv, req, "blocked", &cobra.Command{
		Use:   "add NAME",
		Short: "Block a device, so that it gets no address",
		Long: `Block a device, so that no node answers it, even if it has a reservation. The command adds
a class to the configuration, and shows the same preview as dhcpctl config apply.

NAME is a hardware address in any notation, duid: followed by a DUID, or the whole name
or the address of a known device. To change the reason, block the device again.

The device can use its current lease until the lease ends. Applying a file that lacks the
block's class does not remove the block, unless you had copied that class into your file.`,
		Example: "  dhcpctl block add 02-67-00-00-0A-BC --reason 'unknown router in room 12'",
	})
	c.Flags().StringVar(&req.Reason, "reason", "", "why the device is blocked, shown by block list")
	cli.AllowEmpty(c.Flags(), "reason")
	return c
}

// blockDelete returns the command that removes a block.
func blockDelete(inv *invocation.Invocation) *cobra.Command {
	return blockCommand(inv, &adminv1.DraftDeviceBlockRequest{Unblock: true}, "unblocked", &cobra.Command{
		Use:   "delete NAME",
		Short: "Remove the block of a device",
		Long: `Remove the class that dhcpctl block add has added to the configuration. NAME is as in
that command, or the CLASS that dhcpctl block list -o wide shows.`,
		Example: "  dhcpctl block delete 02:67:00:00:0a:bc",
	})
}

// blockCommand makes c apply the draft that req asks for. done is the word for its result.
func blockCommand(inv *invocation.Invocation, req *adminv1.DraftDeviceBlockRequest, done string,
	c *cobra.Command,
) *cobra.Command {
	var e configchange.Flags
	c.Args = cli.Exactly("NAME")
	c.RunE = func(c *cobra.Command, args []string) error {
		req.Device = args[0]
		draft, err := invocation.CallWithin(inv, c, invocation.WaitLong, adminv1.NewDeviceServiceClient,
			adminv1.DeviceServiceClient.DraftDeviceBlock, req)
		if err != nil {
			return err
		}
		for _, note := range draft.GetNotes() {
			fmt.Fprintf(inv.Err, "note: %s\n", note)
		}
		name, source := "device "+draft.GetBlock().GetKey(), e.BasedOn(c, draft)
		e.Comment = cmp.Or(e.Comment, draft.GetComment())
		return configchange.ApplyAs(inv, c, &e, name, source, name+" "+done)
	}
	e.AddTo(c.Flags())
	return inv.Asks(c)
}

// blockList returns the command that lists the blocked devices.
func blockList(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the blocked devices",
		Long: `List the devices that dhcpctl block add or the console has blocked, with the reasons.
dhcpctl audit list shows who has blocked a device, and when. The command needs no quorum.`,
		Example: "  dhcpctl block list",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all := &adminv1.ListDeviceBlocksResponse{}
			err := invocation.Pages(func(token string) (string, error) {
				page, err := invocation.Call(inv, c, adminv1.NewDeviceServiceClient,
					adminv1.DeviceServiceClient.ListDeviceBlocks,
					&adminv1.ListDeviceBlocksRequest{PageSize: leasePage, PageToken: token})
				all.Blocks = append(all.Blocks, page.GetBlocks()...)
				return page.GetNextPageToken(), err
			})
			if err != nil {
				return err
			}
			return inv.Show(all, func(wide bool) error {
				table := output.Table{Columns: []string{"NAME", "HARDWARE", "DUID", "+CLASS", "REASON"}}
				for _, b := range all.GetBlocks() {
					table.Add(output.OrNone(b.GetName()), output.OrNone(strings.Join(b.GetHardwareAddresses(), ",")),
						output.OrNone(strings.Join(b.GetDuids(), ",")), b.GetClass(), output.OrNone(b.GetReason()))
				}
				return inv.List(&table, wide, "no blocked devices")
			})
		},
	}
}
