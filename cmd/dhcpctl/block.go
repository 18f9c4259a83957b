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
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// blockNoun returns the commands for blocked devices. They are not verbs of device, because that command
// takes any word as the name of a device.
func blockNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("block", "Block devices, list them, and unblock them",
		"A blocked device gets no answer from any node. Each block is a class in the configuration.",
		blockAdd(inv), blockList(inv), blockDelete(inv))
}

// blockAdd returns the command that keeps devices from being answered.
func blockAdd(inv *invocation.Invocation) *cobra.Command {
	var e configchange.Flags
	var reason, from string
	c := &cobra.Command{
		Use:   "add [NAME]",
		Short: "Block a device, so that it gets no address",
		Long: `Block a device, so that no node answers it, even if it has a reservation. The command adds
a class to the configuration, and shows the same preview as dhcpctl config apply.

NAME is a hardware address in any notation, duid: followed by a DUID, or the whole name
or the address of a known device. A vendor prefix such as 'b8:27:eb:*' blocks all hardware
addresses that begin with it. To change the reason, block the device again.

--from blocks the hardware addresses and vendor prefixes of a table in one revision. The
table has the columns hardware and reason. A row without a reason gets that of --reason,
and existing blocks stay as they are. If any row is wrong, nothing changes.

The device can use its current lease until the lease ends. Applying a file that lacks the
block's class does not remove the block, unless you had copied that class into your file.`,
		Example: `  dhcpctl block add 02-67-00-00-0A-BC --reason 'unknown router in room 12'
  dhcpctl block add 'b8:27:eb:*' --reason 'Raspberry Pi'
  dhcpctl block add --from barred.csv`,
		Args: func(c *cobra.Command, args []string) error {
			if from != "" {
				return cli.Exactly()(c, args)
			}
			return cli.Exactly("NAME")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if from != "" {
				return blockTable(inv, c, &e, from, reason)
			}
			return blockOne(inv, c, &e, &adminv1.DraftDeviceBlockRequest{Device: args[0], Reason: reason}, "blocked")
		},
	}
	e.AddTo(c.Flags())
	c.Flags().StringVar(&reason, "reason", "", "why the device is blocked, shown by block list")
	c.Flags().StringVar(&from, "from", "", "block the devices in this CSV `FILE` instead of NAME; - is "+
		"standard input")
	cli.AllowEmpty(c.Flags(), "reason")
	return inv.Asks(c)
}

// blockDelete returns the command that removes a block.
func blockDelete(inv *invocation.Invocation) *cobra.Command {
	var e configchange.Flags
	c := &cobra.Command{
		Use:   "delete NAME",
		Short: "Remove the block of a device",
		Long: `Remove the class that dhcpctl block add has added to the configuration. NAME is as in
that command, or the CLASS that dhcpctl block list -o wide shows.`,
		Example: "  dhcpctl block delete 02:67:00:00:0a:bc",
		Args:    cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			return blockOne(inv, c, &e, &adminv1.DraftDeviceBlockRequest{Device: args[0], Unblock: true}, "unblocked")
		},
	}
	e.AddTo(c.Flags())
	return inv.Asks(c)
}

// blockOne blocks or unblocks one device or vendor prefix. done is the word for the result.
func blockOne(inv *invocation.Invocation, c *cobra.Command, e *configchange.Flags,
	req *adminv1.DraftDeviceBlockRequest, done string,
) error {
	draft, err := draftBlocks(inv, c, req)
	if err != nil {
		return err
	}
	name := "device " + draft.GetBlock().GetKey()
	if prefix := draft.GetBlock().GetHardwarePrefix(); prefix != "" {
		name = "vendor prefix " + prefix
	}
	return applyBlocks(inv, c, e, req, draft, name, name+" "+done)
}

// blockTable blocks the devices in a file.
func blockTable(inv *invocation.Invocation, c *cobra.Command, e *configchange.Flags, file, reason string,
) error {
	table, err := readFile(inv, file)
	if err != nil {
		return err
	}
	if len(table) == 0 {
		return fmt.Errorf("%s: the file is empty: add one row for each device", file)
	}
	req := &adminv1.DraftDeviceBlockRequest{Table: table, Reason: reason}
	draft, err := draftBlocks(inv, c, req)
	if err != nil {
		return err
	}
	return applyBlocks(inv, c, e, req, draft, "the configuration",
		describeBlocks(draft.GetAddedBlocks())+" blocked")
}

// describeBlocks counts the devices and the vendor prefixes of blocks.
func describeBlocks(blocks []*adminv1.DeviceBlock) string {
	prefixes := 0
	for _, b := range blocks {
		if b.GetHardwarePrefix() != "" {
			prefixes++
		}
	}
	var parts []string
	if n := len(blocks) - prefixes; n > 0 || prefixes == 0 {
		parts = append(parts, humanize.Count(n)+humanize.Plural(n, " device", " devices"))
	}
	if prefixes > 0 {
		parts = append(parts, humanize.Count(prefixes)+" vendor "+humanize.Plural(prefixes, "prefix", "prefixes"))
	}
	return humanize.List(parts, "and")
}

func draftBlocks(inv *invocation.Invocation, c *cobra.Command, req *adminv1.DraftDeviceBlockRequest,
) (*adminv1.DraftDeviceBlockResponse, error) {
	return inv.APIWithin(c, invocation.WaitLong).DraftDeviceBlock(c.Context(), req)
}

// applyBlocks prints the notes of a draft, and lets the node make its request as an edit. name is for errors.
func applyBlocks(inv *invocation.Invocation, c *cobra.Command, e *configchange.Flags,
	req *adminv1.DraftDeviceBlockRequest, draft *adminv1.DraftDeviceBlockResponse, name, result string,
) error {
	for _, note := range draft.GetNotes() {
		fmt.Fprintf(inv.Err, "note: %s\n", note)
	}
	e.Comment = cmp.Or(e.Comment, draft.GetComment())
	edit := &adminv1.ConfigEdit{Kind: &adminv1.ConfigEdit_Block{Block: &adminv1.BlockEdit{
		Device:  req.GetDevice(),
		Reason:  req.GetReason(),
		Unblock: req.GetUnblock(),
		Table:   req.GetTable(),
	}}}
	return configchange.Edit(inv, c, e, name, []*adminv1.ConfigEdit{edit}, configchange.Words(result),
		func() (configchange.Draft, error) { return draft, nil })
}

// blockList returns the command that lists the blocked devices.
func blockList(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the blocked devices",
		Long: `List the blocked devices and vendor prefixes, with the reasons.
dhcpctl audit list shows who has blocked a device, and when. The command needs no quorum.`,
		Example: "  dhcpctl block list",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all := &adminv1.ListDeviceBlocksResponse{}
			err := invocation.Pages(func(token string) (string, error) {
				page, err := inv.API(c).ListDeviceBlocks(c.Context(),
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
					hardware := cmp.Or(b.GetHardwarePrefix(), strings.Join(b.GetHardwareAddresses(), ","))
					table.Add(output.OrNone(b.GetName()), output.OrNone(hardware),
						output.OrNone(strings.Join(b.GetDuids(), ",")), b.GetClass(), output.OrNone(b.GetReason()))
				}
				return inv.List(&table, wide, "no blocked devices")
			})
		},
	}
}
