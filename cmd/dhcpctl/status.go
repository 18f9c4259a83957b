package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/diag/checks"
)

// problemsShownMax is the number of problems that a status shows without -o wide, so that it fits on a
// screen.
const problemsShownMax = 6

// statusCommand returns the command that says whether anything is wrong.
func statusCommand(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show whether anything is wrong, and what to do first",
		Long: `Show the nodes' verdict on the cluster's health, the failures that the cluster survives,
the number of devices with and without an address, and the problems with the most urgent
first. The command works on any node. It also works without a quorum, and then shows when
the first client can lose its address.

A problem that follows from another problem is indented below it. -o wide shows all
problems, each with its details and its remedy. That flag also shows what clients would
notice after each possible failure. If the verdict is OK, it adds when a new client last
got an address.

The exit code is 0 whatever the verdict is; monitoring systems use dhcpctl check cluster.`,
		Example: "  dhcpctl status\n  dhcpctl status -o json | jq -r .problems.severity", Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			st, err := judgedStatus(inv, c)
			if err != nil {
				return err
			}
			return inv.Show(st, func(wide bool) error { return printStatus(inv, c, st, wide) })
		},
	}
}

// fullStatus fetches the status with the problems of the whole cluster.
func fullStatus(inv *invocation.Invocation, c *cobra.Command) (*adminv1.GetStatusResponse, error) {
	return inv.API(c).GetStatus(c.Context(), &adminv1.GetStatusRequest{AllNodes: true})
}

// judgedStatus is like fullStatus, but fails if the status has no verdict, which would otherwise read as OK.
func judgedStatus(inv *invocation.Invocation, c *cobra.Command) (*adminv1.GetStatusResponse, error) {
	st, err := fullStatus(inv, c)
	if err == nil && st.GetProblems() == nil {
		return nil, errors.New("the node's status has no verdict: ask another node, or use the dhcpctl of the " +
			"node's release")
	}
	return st, err
}

// printStatus prints the first screen.
func printStatus(inv *invocation.Invocation, c *cobra.Command, st *adminv1.GetStatusResponse, wide bool,
) error {
	list := st.GetProblems()
	verdict := list.GetVerdict()
	if wide {
		verdict += confirmationOf(list)
	}
	fmt.Fprintf(inv.Out, "%v: %s\n\n", levelOf(list.GetSeverity()), verdict)
	var p output.Pairs
	p.Add("nodes", fmt.Sprintf("%d of %d running; leader: %s; answered by %s", runningNodes(st),
		len(st.GetNodes()), cmp.Or(st.GetLeaderName(), "none known"), nameOr(st.GetNodeName(), st.GetNodeId())))
	if st.GetArbiter().GetReady() { // The sentence begins with the usual label.
		p.Add("cluster", st.GetQuorumMargin())
	} else {
		p.Add("survives", st.GetQuorumMargin())
	}
	addTakeOver(&p, st)
	addAddressLoss(&p, st)
	if wide {
		addLosses(&p, st)
	}
	if d := st.GetDevices(); d != nil {
		p.Add("devices", describeDevices(inv, c, d))
	}
	if err := p.Print(inv.Out); err != nil {
		return err
	}
	if all := list.GetAlarms(); len(all) > 0 {
		fmt.Fprintln(inv.Out)
		if err := printProblems(inv, all, wide); err != nil {
			return err
		}
	}
	if text := checks.WayBack(st); text != "" {
		fmt.Fprintln(inv.Out, "\nThe quorum is lost: "+text)
	}
	_, err := fmt.Fprintln(inv.Err, "\nEarlier problems: dhcpctl alarm history")
	return err
}

// addAddressLoss adds the time at which the first client can lose its address, if the quorum is lost.
func addAddressLoss(p *output.Pairs, st *adminv1.GetStatusResponse) {
	text := st.GetAddressLoss()
	if at := st.GetAddressLossTime(); at != nil {
		text = "from about " + output.Clock(at) + "; " + text
	}
	if text != "" {
		p.Add("clients", "first loss of an address: "+text)
	}
}

// describeDevices returns the numbers of dhcpctl device list. The status only counts leases, of which a
// device may have several, so they appear only if the list is not available.
func describeDevices(inv *invocation.Invocation, c *cobra.Command, d *adminv1.DeviceCounts) string {
	list, err := inv.API(c).ListDevices(c.Context(), &adminv1.ListDevicesRequest{PageSize: 1})
	if err != nil {
		return fmt.Sprintf("%s leases; %s waiting for an address",
			humanize.Count(int(d.GetWithIpv4()+d.GetWithIpv6())), humanize.Count(int(d.GetWaiting())))
	}
	totals := list.GetTotals()
	return fmt.Sprintf("%s with an address; %s waiting for one",
		humanize.Count(int(totals.GetWithAddress())), humanize.Count(int(totals.GetWithoutAddress())))
}

// confirmationOf returns the clause that says on which evidence a green verdict rests.
func confirmationOf(list *adminv1.ListAlarmsResponse) string {
	if list.GetConfirmation() == "" || levelOf(list.GetSeverity()) != levelOK {
		return ""
	}
	return "; " + list.GetConfirmation()
}

// printProblems prints a line for each problem. The first problem also has its details and its remedy.
func printProblems(inv *invocation.Invocation, all []*adminv1.Alarm, wide bool) error {
	var p output.Pairs
	for i, a := range all {
		if i == problemsShownMax && !wide {
			p.Add("", fmt.Sprintf("and %d more: dhcpctl alarm list", len(all)-i))
			break
		}
		var facts []string
		if a.DeviceCount != nil {
			facts = append(facts, output.Count(uint64(a.GetDeviceCount()), "device"))
		}
		if a.GetAge() != nil {
			facts = append(facts, "for "+alarmAge(a))
		}
		line, indent := a.GetTitle(), ""
		if len(facts) > 0 {
			line += " (" + strings.Join(facts, ", ") + ")"
		}
		if a.GetCause() != "" {
			indent = "  "
		}
		p.Add(severityWord(a), indent+line)
		if i == 0 && a.GetMute() == nil || wide {
			if a.GetDetails() != a.GetTitle() {
				p.Add("", indent+a.GetDetails())
			}
			p.Add("", indent+"→ "+a.GetRemedy())
			if a.GetPage() != "" {
				p.Add("", indent+"see docs/"+a.GetPage())
			}
		}
	}
	return p.Print(inv.Out)
}

func runningNodes(st *adminv1.GetStatusResponse) (n int) {
	for _, node := range st.GetNodes() {
		if node.GetAlive() {
			n++
		}
	}
	return n
}
