package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// blockNoun returns the commands for blocked devices. They are not verbs of device, because that command
// takes any word as the name of a device.
func (t *tool) blockNoun() *cobra.Command {
	return noun("block", "Block devices, list them, and unblock them",
		"A blocked device gets no answer from any node. Each block is a class in the configuration.",
		t.blockAdd(), t.blockList(), t.blockDelete())
}

// blockAdd returns the command that keeps a device from being answered.
func (t *tool) blockAdd() *cobra.Command {
	req := &adminv1.DraftDeviceBlockRequest{}
	c := t.blockCommand(req, "blocked", &cobra.Command{
		Use:   "add NAME",
		Short: "Block a device, so that it gets no address",
		Long: `Block a device, so that no node answers it, even if it has a reservation. The command adds
a class to the configuration, and shows the same preview as dhcpctl config apply.

NAME is a hardware address in any notation, duid: followed by a DUID, or the whole name
or the address of a known device. To change the reason, block the device again.

The device can use a running lease until the lease ends. If you keep the configuration in
a file elsewhere, add the class to that file too: the command prints it.`,
		Example: "  dhcpctl block add 02-67-00-00-0A-BC --reason 'unknown router in room 12'",
	})
	c.Flags().StringVar(&req.Reason, "reason", "", "why the device is blocked, shown by block list")
	return c
}

// blockDelete returns the command that removes a block.
func (t *tool) blockDelete() *cobra.Command {
	return t.blockCommand(&adminv1.DraftDeviceBlockRequest{Unblock: true}, "unblocked", &cobra.Command{
		Use:   "delete NAME",
		Short: "Remove the block of a device",
		Long: `Remove the class that dhcpctl block add has added to the configuration. NAME is as in
that command, or the CLASS that dhcpctl block list -o wide shows.`,
		Example: "  dhcpctl block delete 02:67:00:00:0a:bc",
	})
}

// blockCommand makes c apply the draft that req asks for. done is the word for its result.
func (t *tool) blockCommand(req *adminv1.DraftDeviceBlockRequest, done string, c *cobra.Command,
) *cobra.Command {
	var e edit
	c.Args = exactly("NAME")
	c.RunE = func(c *cobra.Command, args []string) error {
		req.Device = args[0]
		draft, err := call(t, c, waitLong, adminv1.NewDeviceServiceClient,
			adminv1.DeviceServiceClient.DraftDeviceBlock, req)
		if err != nil {
			return err
		}
		for _, note := range draft.GetNotes() {
			fmt.Fprintf(t.err, "note: %s\n", note)
		}
		name, source := "device "+draft.GetBlock().GetKey(), e.basedOn(c, draft)
		e.comment = cmp.Or(e.comment, draft.GetComment())
		return t.replaceConfigAs(c, &e, name, source, name+" "+done)
	}
	e.flags(c.Flags())
	return t.asks(c)
}

// blockList returns the command that lists the blocked devices.
func (t *tool) blockList() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the blocked devices",
		Long: `List the devices that dhcpctl block add or the console has blocked, with the reasons.
dhcpctl audit list shows who has blocked a device, and when. The command needs no quorum.`,
		Example: "  dhcpctl block list",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all := &adminv1.ListDeviceBlocksResponse{}
			err := pages(func(token string) (string, error) {
				page, err := call(t, c, waitDefault, adminv1.NewDeviceServiceClient,
					adminv1.DeviceServiceClient.ListDeviceBlocks,
					&adminv1.ListDeviceBlocksRequest{PageSize: leasePage, PageToken: token})
				all.Blocks = append(all.Blocks, page.GetBlocks()...)
				return page.GetNextPageToken(), err
			})
			if err != nil {
				return err
			}
			return t.show(all, func(wide bool) error {
				table := columns{names: []string{"NAME", "HARDWARE", "DUID", "+CLASS", "REASON"}}
				for _, b := range all.GetBlocks() {
					table.add(orNone(b.GetName()), orNone(strings.Join(b.GetHardwareAddresses(), ",")),
						orNone(strings.Join(b.GetDuids(), ",")), b.GetClass(), orNone(b.GetReason()))
				}
				return t.list(&table, wide, "no blocked devices")
			})
		},
	}
}
