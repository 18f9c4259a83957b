package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// deviceEvents is the number of events that dhcpctl device shows.
const deviceEvents = 10

// deviceCommand returns the command that shows what the console's device page shows.
func (t *tool) deviceCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "device NAME",
		Short: "List devices, or show whether a device has an address, and why not",
		Long: `Show whether a device has an address, and why not. The first line describes the last
message that any node has received from the device, and its outcome. Then come the
boot files that it has requested, its leases and reservations, what it would get now,
the problems that affect it, and its last events. If another machine uses the same
address, the output begins with both machines and the remedy.

NAME is a host name, the name as the device has sent it, an address, a hardware address
in any notation, a client identifier, a DUID, a circuit ID or a remote ID, or a part of
one. If several devices match, they are listed. But if they match exactly, and only one
of them has an address, waits for one, or has a reservation, that device is shown.
If NAME is also a command, put -- first.
The command needs no quorum. It fails if no device matches.`,
		Example: "  dhcpctl device printer\n  dhcpctl device 02:67:00:00:00:09\n  dhcpctl device 10.67.1.5 -o json",
		Args:    exactly("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := t.findDevices(c, args[0])
			if err != nil {
				return err
			}
			return t.show(resp, func(wide bool) error {
				if key := resp.GetPresentKey(); key != "" {
					fmt.Fprintln(t.err, "former devices also match: -o json includes them")
					if resp, err = t.findDevices(c, key); err != nil {
						return err
					}
				}
				t.sharedLines(resp.GetDevices(), args[0])
				if len(resp.GetDevices()) > 1 {
					return t.deviceChoice(resp)
				}
				return t.devicePage(c, resp.GetDevices()[0], resp.GetMissingNodes(), wide)
			})
		},
	}
	c.AddCommand(t.deviceList(), t.deviceReserve())
	return c
}

// findDevices returns the devices that match a text. It fails if there are none.
func (t *tool) findDevices(c *cobra.Command, text string) (*adminv1.FindDevicesResponse, error) {
	resp, err := call(t, c, waitDefault, adminv1.NewDeviceServiceClient,
		adminv1.DeviceServiceClient.FindDevices, &adminv1.FindDevicesRequest{Search: text})
	if err == nil && len(resp.GetDevices()) == 0 {
		return nil, fmt.Errorf("device %s: no lease, reservation or remembered message matches: give the "+
			"hardware address of the device, as on its label", text)
	}
	return resp, err
}

// sharedLines prints each address that one of the devices shares with another machine, and the remedy. The
// address that was asked for comes first.
func (t *tool) sharedLines(devices []*adminv1.Device, asked string) {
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
	fmt.Fprint(t.out, strings.Join(lines, ""))
}

// lastMessageLine prints the summary of a client's last message, if there is one.
func (t *tool) lastMessageLine(m *adminv1.LastMessage) {
	if m != nil {
		fmt.Fprintf(t.out, "%s\n\n", m.GetSummary())
	}
}

// deviceChoice lists the devices that match a search.
func (t *tool) deviceChoice(resp *adminv1.FindDevicesResponse) error {
	table := columns{names: []string{"DEVICE", "HOSTNAME", "ADDRESSES", "LAST-MESSAGE", "+NAME"}}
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
		table.add(d.GetKey(), orNone(cmp.Or(d.GetSentName(), d.GetHostname())),
			orNone(strings.Join(addresses, ",")), orNone(firstMessage(d).GetSummary()), orNone(d.GetName()))
	}
	err := table.print(t.out, t.format == "wide")
	if resp.GetMore() {
		fmt.Fprintln(t.err, "more devices match: give a more specific text, such as a hardware address")
	}
	fmt.Fprintln(t.err, "to see one device, repeat the command with its value in the column DEVICE")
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
func (t *tool) devicePage(c *cobra.Command, d *adminv1.Device, missing []string, wide bool) error {
	for _, m := range d.GetLastMessages() {
		fmt.Fprintln(t.out, m.GetSummary())
	}
	last := firstMessage(d)
	if last == nil {
		fmt.Fprintln(t.out, "No node remembers a message from this device")
	}
	if story := d.GetBootStory(); story != "" {
		fmt.Fprintln(t.out, story)
	}
	fmt.Fprintln(t.out)
	var p pairs
	bound := boundLeases(d)
	for _, l := range bound {
		p.add("address", fmt.Sprintf("%s, lease ends %s, booked until %s", l.GetAddress(), leaseEnd(l),
			leaseUntil(l)))
	}
	if len(bound) == 0 {
		p.add("address", "none")
	}
	if b := d.GetBlock(); b != nil {
		p.add("blocked", cmp.Or(b.GetReason(), "yes"))
	}
	for _, advice := range d.GetAdvice() {
		p.add("what to do", advice)
	}
	p.add("turn", last.GetTurn())
	if d.GetName() != d.GetHostname() && d.GetName() != d.GetSentName() {
		p.add("name", d.GetName())
	}
	p.add("sent name", d.GetSentName())
	p.add("hostname", d.GetHostname())
	p.add("hardware", d.GetHardwareAddress())
	p.add("manufacturer", d.GetManufacturer())
	p.add("DUID", d.GetDuid())
	p.add("client", d.GetClient())
	p.add("vendor class", last.GetVendorClass())
	p.add("circuit id", relayValue(last.GetCircuitId()))
	p.add("remote id", relayValue(last.GetRemoteId()))
	t.addProblems(c, &p, addForecasts(&p, d))
	p.add("not included", strings.Join(missing, "; "))
	if err := p.print(t.out); err != nil {
		return err
	}
	return t.deviceTables(c, d, wide)
}

// addForecasts adds what the device would get now in each IP version that it uses, and returns its subnets.
func addForecasts(p *pairs, d *adminv1.Device) (subnets []string) {
	for _, f := range d.GetForecasts() {
		subnets = append(subnets, f.GetSubnet())
		switch x := f.GetExplanation(); {
		case f.GetGuessed():
		case f.GetError() != "":
			p.add("would get now", "unknown: "+f.GetError())
		case x == nil:
		case x.GetAddress() != "":
			p.add("would get now", x.GetReply()+" of "+x.GetAddress())
			p.add("boot file", x.GetBootFile())
		case x.GetOutcome() == x.GetLastMessage().GetOutcome():
			p.add("would get now", "nothing, for the same reason")
		default:
			p.add("would get now", "nothing: "+x.GetOutcomeMeaning())
		}
	}
	return subnets
}

// addProblems adds the findings about the device's subnets, and the problems of the whole cluster. It omits
// the findings about sources, because the device's advice names the sources that concern the device.
func (t *tool) addProblems(c *cobra.Command, p *pairs, subnets []string) {
	resp, err := call(t, c, waitDefault, adminv1.NewDoctorServiceClient,
		adminv1.DoctorServiceClient.ListFindings,
		&adminv1.ListFindingsRequest{OnlyAlarms: true, AlarmSubnets: subnets})
	if err != nil {
		p.add("problems", "unknown: "+t.link.describeError(err))
	}
	sources, _ := call(t, c, waitDefault, adminv1.NewSourceServiceClient,
		adminv1.SourceServiceClient.ListSources, &adminv1.ListSourcesRequest{Stale: true})
	for _, f := range resp.GetFindings() {
		if slices.ContainsFunc(sources.GetSources(), func(s *adminv1.Source) bool {
			return s.GetTrouble() != "" && s.GetRemedy() == f.GetRemedy() // A remedy names its source.
		}) {
			continue
		}
		here := slices.ContainsFunc(f.GetSubnets(), func(s string) bool { return slices.Contains(subnets, s) })
		if here && f.GetVerdict() != adminv1.Verdict_VERDICT_OK ||
			len(f.GetSubnets()) == 0 && f.GetVerdict() == adminv1.Verdict_VERDICT_PROBLEM {
			p.add(enumWord(f.GetVerdict(), "VERDICT_"), f.GetText())
		}
	}
}

// deviceTables prints the leases, the reservations and the last events of a device.
func (t *tool) deviceTables(c *cobra.Command, d *adminv1.Device, wide bool) error {
	if len(d.GetLeases()) > 0 {
		fmt.Fprintln(t.out)
		if err := t.leaseTable(&adminv1.ListLeasesResponse{Leases: d.GetLeases()}, wide); err != nil {
			return err
		}
	}
	if len(d.GetReservations()) > 0 {
		fmt.Fprintln(t.out)
		if err := t.reservationTable(d.GetReservations(), wide); err != nil {
			return err
		}
	}
	// The call fails if the node keeps no history, or if the device is only a reservation for a place.
	past, _ := call(t, c, waitDefault, adminv1.NewLeaseServiceClient,
		adminv1.LeaseServiceClient.ListLeaseHistory,
		&adminv1.ListLeaseHistoryRequest{Client: d.GetKey(), PageSize: deviceEvents})
	if len(past.GetEvents()) == 0 {
		return nil
	}
	fmt.Fprintln(t.out)
	past.NextPageToken = "" // This command has no --limit.
	return t.historyTable(past, wide)
}
