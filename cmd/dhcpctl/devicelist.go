package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	adminv1 "port67/proto/admin/v1"
)

// deviceStates lists the values of --state.
const deviceStates = "without-address, with-address, inactive or never-seen"

// deviceList returns the command that lists devices.
func (t *tool) deviceList() *cobra.Command {
	req := &adminv1.ListDevicesRequest{}
	var states []string
	var limit int
	var reserved, random bool
	c := &cobra.Command{
		Use:   "list",
		Short: "List devices, with or without an address",
		Long: `List each device that has a lease, a reservation or a remembered message. STATE is one of:

  without address  it has asked in the last ten minutes, and got none; the reason follows
  with address     it has a bound lease
  inactive         it needs no address now
  never seen       it has a reservation, but no node knows a message from it

MANUFACTURER comes from the IEEE's registry. A hardware address that is marked (random)
has no manufacturer, and may change. The command needs no quorum.

If --limit cuts the table short, and some devices are inactive, the default order is
by state. In JSON and YAML, the default order is always by name.`,
		Example: "  dhcpctl device list --state without-address\n" +
			"  dhcpctl device list --subnet 10.67.0.0/16 --sort last-time --reverse",
		Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			for _, word := range states {
				n := adminv1.DeviceState_value["DEVICE_STATE_"+strings.ToUpper(strings.ReplaceAll(word, "-", "_"))]
				if n == 0 {
					return usagef(c, "--state %s: must be %s", word, deviceStates)
				}
				req.States = append(req.States, adminv1.DeviceState(n))
			}
			if limit < 0 {
				return usagef(c, "--limit %d: must not be negative", limit)
			}
			if req.OrderBy = strings.ReplaceAll(req.GetOrderBy(), "-", "_"); c.Flag("reverse").Changed {
				req.OrderBy += " desc"
			}
			if c.Flag("reserved").Changed {
				req.Reserved = proto.Bool(reserved)
			}
			if c.Flag("random").Changed {
				req.RandomHardware = proto.Bool(random)
			}
			return t.showDevices(c, req, limit)
		},
	}
	f := c.Flags()
	f.StringVar(&req.Search, "search", "", "only devices with this in a name, address, manufacturer or label")
	f.StringVar(&req.Subnet, "subnet", "", "only devices in this subnet")
	f.StringSliceVar(&states, "state", nil, "only devices in this state: "+deviceStates)
	f.BoolVar(&reserved, "reserved", false, "only reserved devices; --reserved=false: only the others")
	f.BoolVar(&random, "random", false, "only random hardware addresses; --random=false: only the others")
	f.StringVar(&req.OrderBy, "sort", "name", "name, address, subnet, manufacturer, last-time or state")
	f.Bool("reverse", false, "reverse the order")
	f.IntVar(&limit, "limit", 0, "show at most this many devices (default all)")
	return c
}

// showDevices prints up to limit devices. Inactive devices displace no running device from a table, unless
// the user has chosen the order.
func (t *tool) showDevices(c *cobra.Command, req *adminv1.ListDevicesRequest, limit int) error {
	all, err := t.allDevices(c, req, limit)
	if err != nil {
		return err
	}
	return t.show(all, func(wide bool) error {
		chosen := c.Flag("sort").Changed || c.Flag("reverse").Changed
		if !chosen && all.GetNextPageToken() != "" && all.GetTotals().GetInactive() > 0 {
			req.OrderBy, req.PageToken = "state", ""
			if all, err = t.allDevices(c, req, limit); err != nil {
				return err
			}
		}
		return t.deviceTable(all, wide)
	})
}

// allDevices fetches all pages of a list, up to limit devices; 0 means no limit.
func (t *tool) allDevices(c *cobra.Command, req *adminv1.ListDevicesRequest, limit int,
) (*adminv1.ListDevicesResponse, error) {
	var devices []*adminv1.ListedDevice
	for {
		if req.PageSize = leasePage; limit > 0 {
			req.PageSize = int32(min(leasePage, limit-len(devices)))
		}
		page, err := call(t, c, waitDefault, adminv1.NewDeviceServiceClient,
			adminv1.DeviceServiceClient.ListDevices, req)
		if err != nil {
			return nil, err
		}
		devices, req.PageToken = append(devices, page.GetDevices()...), page.GetNextPageToken()
		if page.Devices = devices; req.GetPageToken() == "" || limit > 0 && len(devices) >= limit {
			return page, nil
		}
	}
}

// deviceTable prints devices as a table.
func (t *tool) deviceTable(all *adminv1.ListDevicesResponse, wide bool) error {
	table := columns{names: []string{
		"NAME", "ADDRESSES", "SUBNET", "HARDWARE", "MANUFACTURER", "SEEN", "+RESERVED", "+LABELS", "STATE",
	}}
	for _, d := range all.GetDevices() {
		state := strings.ReplaceAll(enumWord(d.GetState(), "DEVICE_STATE_"), "_", " ")
		if d.GetReason() != "" {
			state += ": " + d.GetReason()
		}
		for _, x := range d.GetBlocked() {
			if x.GetOtherAddress() != "" {
				state = strings.Replace(state, "with address", "wrong address", 1)
			}
			state += "; the reserved " + x.GetAddress() + " is blocked"
		}
		if d.GetBlock() != nil {
			state += "; the device is blocked"
		}
		seen, manufacturer := "never", d.GetManufacturer()
		if d.GetLastTime() != nil {
			seen = ago(time.Since(d.GetLastTime().AsTime()))
		}
		if d.GetRandomHardware() {
			manufacturer = "(random)"
		}
		var labels []string
		for _, key := range slices.Sorted(maps.Keys(d.GetLabels())) {
			labels = append(labels, key+"="+d.GetLabels()[key])
		}
		table.add(orNone(d.GetName()), orNone(strings.Join(d.GetAddresses(), ",")),
			orNone(cmp.Or(d.GetSubnetName(), d.GetSubnet())), d.GetKey(), orNone(manufacturer), seen,
			yesNo(d.GetReserved()), orNone(joinList(labels)), state)
	}
	err := t.list(&table, wide, "no devices")
	if all.GetNextPageToken() != "" {
		fmt.Fprintln(t.err, "there are more devices: use a higher --limit")
	}
	for _, node := range all.GetMissingNodes() {
		fmt.Fprintf(t.err, "node %s, so devices without an address may be missing\n", node)
	}
	return err
}

// ago formats the age of an event.
func ago(d time.Duration) string {
	if d < time.Minute {
		return shortSpan(max(0, d).Truncate(time.Second)) + " ago"
	}
	return roughSpan(d) + " ago"
}

// deviceReserve returns the command that reserves and labels several devices.
func (t *tool) deviceReserve() *cobra.Command {
	req := &adminv1.ReserveDevicesRequest{}
	c := &cobra.Command{
		Use:   "reserve NAME...",
		Short: "Reserve or label several devices at once",
		Long: `Give each device a reservation, unless it has one, and add labels to these reservations.
A device keeps its address. A device without an address gets a free one of its subnet.
NAME is the whole name, the address or the hardware address of a device.`,
		Example: "  dhcpctl device reserve printer 02:67:00:00:00:09 --label floor=2",
		Args: func(c *cobra.Command, args []string) error {
			return exactly("NAME")(c, args[:min(len(args), 1)])
		},
		RunE: func(c *cobra.Command, args []string) error {
			req.Devices, req.ValidateOnly = args, t.dryRun
			resp, err := call(t, c, waitLong, adminv1.NewDeviceServiceClient,
				adminv1.DeviceServiceClient.ReserveDevices, req)
			if err != nil {
				return err
			}
			t.warn(resp.GetWarnings())
			lines := count(uint64(len(resp.GetReservations())), "reservation") + " added or changed"
			for _, r := range resp.GetReservations() {
				lines += "\n  " + strings.TrimSpace(reservationName(r)+" "+oneLine(r.GetName()))
			}
			return t.report(resp, "%s", lines)
		},
	}
	c.Flags().StringToStringVar(&req.Labels, "label", nil, "label, as in rack=b12; may be repeated")
	return t.changes(c)
}
