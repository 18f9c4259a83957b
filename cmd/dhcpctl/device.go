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

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// deviceEvents is the number of events that dhcpctl device shows.
const deviceEvents = 10

// deviceCommand returns the command that shows what the console's device page shows.
func deviceCommand(inv *invocation.Invocation) *cobra.Command {
	c := &cobra.Command{
		Use:   "device NAME",
		Short: "List devices, or show whether a device has an address, and why not",
		Long: `Show whether a device has an address, and why not. The first line describes the last
message that any node has received from the device, and its outcome. Then come the boot
files that the device has requested, its leases and reservations, what it would get now,
the problems that affect it, and its last events. If another machine uses the same
address, the output begins with both machines and the remedy.

NAME is all or part of one of these: a host name, the name as the device has sent it, an
address, a hardware address in any notation, a client identifier, a DUID, a circuit ID or
a remote ID. If several devices match, they are listed. But if only one of the exact
matches has an address, waits for one or has a reservation, that device is shown instead
of the list. If NAME is also the name of a subcommand, put -- before it. The command
needs no quorum. It fails if no device matches.`,
		Example: "  dhcpctl device printer\n  dhcpctl device 02:67:00:00:00:09\n  dhcpctl device 10.67.1.5 -o json",
		Args:    cli.Exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := findDevices(inv, c, args[0])
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error {
				if key := resp.GetPresentKey(); key != "" {
					fmt.Fprintln(inv.Err, "former devices also match: -o json includes them")
					if resp, err = findDevices(inv, c, key); err != nil {
						return err
					}
				}
				sharedLines(inv, resp.GetDevices(), args[0])
				if len(resp.GetDevices()) > 1 {
					return deviceChoice(inv, resp)
				}
				return devicePage(inv, c, resp.GetDevices()[0], resp.GetMissingNodes(), wide)
			})
		},
	}
	c.AddCommand(deviceList(inv), deviceReserve(inv))
	return c
}

// findDevices returns the devices that match a text. It fails if there are none.
func findDevices(inv *invocation.Invocation, c *cobra.Command, text string,
) (*adminv1.FindDevicesResponse, error) {
	resp, err := inv.API(c).FindDevices(c.Context(), &adminv1.FindDevicesRequest{Search: text})
	if err == nil && len(resp.GetDevices()) == 0 {
		return nil, fmt.Errorf("device %s: no lease, reservation or remembered message matches: give the "+
			"hardware address of the device, as on its label", text)
	}
	return resp, err
}

// sharedLines prints each address that one of the devices shares with another machine, and the remedy. The
// address that was asked for comes first.
func sharedLines(inv *invocation.Invocation, devices []*adminv1.Device, asked string) {
	var lines []string
	for _, d := range devices {
		for _, s := range d.GetSharedAddresses() {
			switch line := fmt.Sprintf("%s\n→ %s\n\n", s.GetText(), s.GetRemedy()); {
			case slices.Contains(lines, line):
			case s.GetAddress() == asked:
				lines = slices.Insert(lines, 0, line)
			default:
				lines = append(lines, line)
			}
		}
	}
	fmt.Fprint(inv.Out, strings.Join(lines, ""))
}

// lastMessageLine prints the summary of a client's last message, if there is one.
func lastMessageLine(inv *invocation.Invocation, m *adminv1.LastMessage) {
	if m != nil {
		fmt.Fprintf(inv.Out, "%s\n\n", m.GetSummary())
	}
}

// deviceChoice lists the devices that match a search.
func deviceChoice(inv *invocation.Invocation, resp *adminv1.FindDevicesResponse) error {
	table := output.Table{Columns: []string{"DEVICE", "HOSTNAME", "ADDRESSES", "LAST-MESSAGE", "+NAME"}}
	var leased, others []*adminv1.Device
	for _, d := range resp.GetDevices() {
		if len(boundLeases(d)) > 0 {
			leased = append(leased, d)
		} else {
			others = append(others, d)
		}
	}
	for _, d := range slices.Concat(leased, others) {
		var addresses []string
		for _, l := range boundLeases(d) {
			addresses = append(addresses, l.GetAddress())
		}
		table.Add(d.GetKey(), output.OrNone(cmp.Or(d.GetSentName(), d.GetHostname())),
			output.OrNone(strings.Join(addresses, ",")), output.OrNone(firstMessage(d).GetSummary()),
			output.OrNone(d.GetName()))
	}
	err := table.Print(inv.Out, inv.Format == "wide")
	if resp.GetMore() {
		fmt.Fprintln(inv.Err, "more devices match: give a more specific text, such as a hardware address")
	}
	fmt.Fprintln(inv.Err, "to see one device, repeat the command with its value in the column DEVICE")
	return err
}

func firstMessage(d *adminv1.Device) *adminv1.LastMessage {
	if len(d.GetLastMessages()) == 0 {
		return nil
	}
	return d.GetLastMessages()[0]
}

func boundLeases(d *adminv1.Device) []*adminv1.Lease {
	return slices.DeleteFunc(slices.Clone(d.GetLeases()), func(l *adminv1.Lease) bool {
		return l.GetStatus() != adminv1.LeaseStatus_LEASE_STATUS_BOUND
	})
}

// devicePage prints one device. missing lists the nodes whose messages are unknown.
func devicePage(inv *invocation.Invocation, c *cobra.Command, d *adminv1.Device, missing []string, wide bool,
) error {
	for _, m := range d.GetLastMessages() {
		fmt.Fprintln(inv.Out, m.GetSummary())
	}
	last := firstMessage(d)
	if last == nil {
		fmt.Fprintln(inv.Out, "No node remembers a message from this device")
	}
	if story := d.GetBootStory(); story != "" {
		fmt.Fprintln(inv.Out, story)
	}
	fmt.Fprintln(inv.Out)
	var p output.Pairs
	bound := boundLeases(d)
	for _, l := range bound {
		ends := "ends"
		if end := l.GetEndTime(); end != nil && end.AsTime().Before(time.Now()) {
			ends = "ended"
		}
		p.Add("address", fmt.Sprintf("%s, lease %s %s, booked until %s", l.GetAddress(), ends, leaseEnd(l),
			output.LeaseUntil(l)))
	}
	if len(bound) == 0 {
		p.Add("address", "none")
	}
	if b := d.GetBlock(); b != nil {
		p.Add("blocked", cmp.Or(b.GetReason(), "yes"))
		p.Add("blocked prefix", b.GetHardwarePrefix())
	}
	for _, advice := range d.GetAdvice() {
		p.Add("what to do", advice)
	}
	p.Add("turn", last.GetTurn())
	if d.GetName() != d.GetHostname() && d.GetName() != d.GetSentName() {
		p.Add("name", d.GetName())
	}
	p.Add("sent name", d.GetSentName())
	p.Add("hostname", d.GetHostname())
	p.Add("hardware", d.GetHardwareAddress())
	p.Add("manufacturer", d.GetManufacturer())
	p.Add("DUID", d.GetDuid())
	p.Add("client", d.GetClient())
	class := last.GetVendorClass()
	for _, l := range d.GetLeases() {
		class = cmp.Or(class, l.GetVendorClass())
	}
	p.Add("vendor class", class)
	p.Add("circuit id", relayValue(last.GetCircuitId()))
	p.Add("remote id", relayValue(last.GetRemoteId()))
	addProblems(inv, c, &p, addForecasts(&p, d))
	p.Add("not included", strings.Join(missing, "; "))
	if err := p.Print(inv.Out); err != nil {
		return err
	}
	return deviceTables(inv, c, d, wide)
}

// addForecasts adds what the device would get now in each IP version that it uses, and returns its subnets.
func addForecasts(p *output.Pairs, d *adminv1.Device) (subnets []string) {
	for _, f := range d.GetForecasts() {
		subnets = append(subnets, f.GetSubnet())
		switch x := f.GetExplanation(); {
		case f.GetGuessed():
		case f.GetError() != "":
			p.Add("would get now", "unknown: "+f.GetError())
		case x == nil:
		case x.GetAddress() != "":
			p.Add("would get now", x.GetReply()+" of "+describeAssigned(x))
			p.Add("boot file", x.GetBootFile())
		case x.GetOutcome() == x.GetLastMessage().GetOutcome():
			p.Add("would get now", "nothing, for the same reason")
		default:
			p.Add("would get now", "nothing: "+x.GetOutcomeMeaning())
		}
	}
	return subnets
}

// addProblems adds the findings about the device's subnets, and the problems of the whole cluster. It omits
// the findings about sources, because the device's advice names the sources that concern the device.
func addProblems(inv *invocation.Invocation, c *cobra.Command, p *output.Pairs, subnets []string) {
	resp, err := inv.API(c).ListFindings(c.Context(),
		&adminv1.ListFindingsRequest{OnlyAlarms: true, AlarmSubnets: subnets})
	if err != nil {
		p.Add("problems", "unknown: "+inv.Link.DescribeError(err))
	}
	sources, _ := inv.API(c).ListSources(c.Context(), &adminv1.ListSourcesRequest{Stale: true})
	for _, f := range resp.GetFindings() {
		if slices.ContainsFunc(sources.GetSources(), func(s *adminv1.Source) bool {
			return s.GetTrouble() != "" && s.GetRemedy() == f.GetRemedy() // A remedy names its source.
		}) {
			continue
		}
		here := slices.ContainsFunc(f.GetSubnets(), func(s string) bool { return slices.Contains(subnets, s) })
		if here && f.GetVerdict() != adminv1.Verdict_VERDICT_OK ||
			len(f.GetSubnets()) == 0 && f.GetVerdict() == adminv1.Verdict_VERDICT_PROBLEM {
			p.Add(enumWord(f.GetVerdict(), "VERDICT_"), f.GetText())
		}
	}
}

// deviceTables prints the leases, the reservations and the last events of a device.
func deviceTables(inv *invocation.Invocation, c *cobra.Command, d *adminv1.Device, wide bool) error {
	if len(d.GetLeases()) > 0 {
		fmt.Fprintln(inv.Out)
		if err := leaseTable(inv, &adminv1.ListLeasesResponse{Leases: d.GetLeases()}, wide); err != nil {
			return err
		}
	}
	if len(d.GetReservations()) > 0 {
		fmt.Fprintln(inv.Out)
		if err := reservationTable(inv, d.GetReservations(), wide); err != nil {
			return err
		}
	}
	// The call fails if the node keeps no history, or if the device is only a reservation for a place.
	past, _ := inv.API(c).ListLeaseHistory(c.Context(),
		&adminv1.ListLeaseHistoryRequest{Client: d.GetKey(), PageSize: deviceEvents})
	if len(past.GetEvents()) == 0 {
		return nil
	}
	fmt.Fprintln(inv.Out)
	past.NextPageToken = "" // This command has no --limit.
	return historyTable(inv, past, wide)
}

// deviceStates lists the values of --state.
const deviceStates = "without-address, with-address, inactive or never-seen"

// deviceList returns the command that lists devices.
func deviceList(inv *invocation.Invocation) *cobra.Command {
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
by state. In JSON and YAML, the default order is always by name.

A device has one name: the name of its reservation, or else its reserved host name, or
else the name that it has sent. While the node that answered the device is stopped, a
name that the device has sent is shown as it was converted for the DNS.`,
		Example: "  dhcpctl device list --state without-address\n" +
			"  dhcpctl device list --subnet 10.67.0.0/16 --sort last-time --reverse",
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			for _, word := range states {
				n := adminv1.DeviceState_value["DEVICE_STATE_"+strings.ToUpper(strings.ReplaceAll(word, "-", "_"))]
				if n == 0 {
					return cli.Usagef(c, "--state %s: must be %s", word, deviceStates)
				}
				req.States = append(req.States, adminv1.DeviceState(n))
			}
			if limit < 0 {
				return cli.Usagef(c, "--limit %d: must not be negative", limit)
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
			return showDevices(inv, c, req, limit)
		},
	}
	f := c.Flags()
	f.StringVar(&req.Search, "search", "",
		"only devices with this in a name, address, manufacturer, label, circuit or vendor class")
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
func showDevices(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ListDevicesRequest, limit int,
) error {
	all, err := allDevices(inv, c, req, limit)
	if err != nil {
		return err
	}
	return inv.Show(all, func(wide bool) error {
		chosen := c.Flag("sort").Changed || c.Flag("reverse").Changed
		if !chosen && all.GetNextPageToken() != "" && all.GetTotals().GetInactive() > 0 {
			req.OrderBy, req.PageToken = "state", ""
			if all, err = allDevices(inv, c, req, limit); err != nil {
				return err
			}
		}
		return deviceTable(inv, all, wide)
	})
}

// allDevices fetches all pages of a list, up to limit devices; 0 means no limit.
func allDevices(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ListDevicesRequest, limit int,
) (*adminv1.ListDevicesResponse, error) {
	var devices []*adminv1.ListedDevice
	for {
		if req.PageSize = leasePage; limit > 0 {
			req.PageSize = int32(min(leasePage, limit-len(devices)))
		}
		page, err := inv.API(c).ListDevices(c.Context(), req)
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
func deviceTable(inv *invocation.Invocation, all *adminv1.ListDevicesResponse, wide bool) error {
	table := output.Table{Columns: []string{
		"NAME", "ADDRESSES", "SUBNET", "HARDWARE", "MANUFACTURER", "SEEN", "+RESERVED", "+LABELS", "STATE",
		"+CIRCUIT", "+VENDOR-CLASS",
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
		table.Add(output.OrNone(d.GetName()), output.OrNone(strings.Join(d.GetAddresses(), ",")),
			output.OrNone(cmp.Or(d.GetSubnetName(), d.GetSubnet())), d.GetKey(), output.OrNone(manufacturer), seen,
			yesNo(d.GetReserved()), output.OrNone(output.Join(labels)), state,
			output.OrNone(relayValue(d.GetCircuitId())), output.OrNone(d.GetVendorClass()))
	}
	err := inv.List(&table, wide, "no devices")
	if all.GetNextPageToken() != "" {
		fmt.Fprintln(inv.Err, "there are more devices: use a higher --limit")
	}
	for _, node := range all.GetMissingNodes() {
		fmt.Fprintf(inv.Err, "node %s, so devices without an address may be missing\n", node)
	}
	return err
}

// ago formats the age of an event.
func ago(d time.Duration) string {
	if d < time.Minute {
		return humanize.Duration(max(0, d).Truncate(time.Second)) + " ago"
	}
	return humanize.DurationInTwoUnits(d) + " ago"
}

// deviceReserve returns the command that reserves and labels several devices.
func deviceReserve(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.ReserveDevicesRequest{}
	c := &cobra.Command{
		Use:   "reserve NAME...",
		Short: "Reserve or label several devices at once",
		Long: `Give each device a reservation, unless it has one, and add labels to these reservations.
A device keeps its address. A device without an address gets a free one of its subnet.
NAME is the whole name, the address or the hardware address of a device.

If a value contains a comma, put double quotes around the whole label, as in
--label '"dn=ou=lab,dc=example"'.`,
		Example: "  dhcpctl device reserve printer 02:67:00:00:00:09 --label floor=2",
		Args: func(c *cobra.Command, args []string) error {
			return cli.Exactly("NAME")(c, args[:min(len(args), 1)])
		},
		RunE: func(c *cobra.Command, args []string) error {
			req.Devices, req.ValidateOnly = args, inv.DryRun
			resp, err := inv.APIWithin(c, invocation.WaitLong).ReserveDevices(c.Context(), req)
			if err != nil {
				return err
			}
			warn(inv, resp.GetWarnings())
			lines := output.Count(uint64(len(resp.GetReservations())), "reservation") + " added or changed"
			for _, r := range resp.GetReservations() {
				lines += "\n  " + strings.TrimSpace(reservationName(r)+" "+output.OneLine(r.GetName()))
			}
			return inv.Report(resp, "%s", lines)
		},
	}
	c.Flags().StringToStringVar(&req.Labels, "label", nil, "label, as in rack=b12; may be repeated")
	return inv.Changes(c)
}
