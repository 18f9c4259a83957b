package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// relayNoun returns the commands for relay agents.
func relayNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("relay", "Show which nodes receive the messages of each relay agent",
		"Show which nodes receive the messages of each relay agent and of each "+
			"link.", relayList(inv), relayForget(inv))
}

// relayForget returns the command that removes a relay agent from the list.
func relayForget(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:   "forget ADDRESS",
		Short: "Forget a relay agent that is gone",
		Long: `Make the nodes forget a relay agent, for example an agent that was retired, or was used
only in a test. Otherwise they remember it for seven days. Clients are not affected,
and the next message of the agent adds it again.

For DHCPv6, give a link address or a source address. The nodes forget all agents with
that address.`,
		Example: "  dhcpctl relay forget 10.70.0.1",
		Args:    cli.Exactly("ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).ForgetRelay(c.Context(),
				&adminv1.ForgetRelayRequest{Address: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "relay agent %s forgotten", args[0])
		},
	})
}

// relayList returns the command that lists the relay agents.
func relayList(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the relay agents, and the nodes that receive their messages",
		Long: `List the relay agents that have forwarded a broadcast in the last seven days, and the
links to which nodes are attached. Agents that forward the same messages share a row.
A DHCPv6 agent is listed by its link address, or by its source address if several rows
have the same link address.

HEARD BY lists the nodes that receive the messages, or would receive them through an
anycast or service address. A node with a question mark has no evidence yet, for example
because it has started after the last message. The command works without a quorum.

With -o wide, PROVEN lists the nodes whose replies are known to reach the clients, and
CONFIRMED is the time at which the last new client got an address.`,
		Example: "  dhcpctl relay list",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all := &adminv1.ListRelaysResponse{}
			for page := (&adminv1.ListRelaysRequest{}); ; {
				resp, err := inv.API(c).ListRelays(c.Context(), page)
				if err != nil {
					return err
				}
				all.Relays = append(all.Relays, resp.GetRelays()...)
				if page.PageToken = resp.GetNextPageToken(); page.GetPageToken() == "" {
					return inv.Show(all, func(wide bool) error { return relayTable(inv, all.GetRelays(), wide) })
				}
			}
		},
	}
}

// relayTable prints relay agents as a table.
func relayTable(inv *invocation.Invocation, relays []*adminv1.Relay, wide bool) error {
	table := output.Table{Columns: []string{"RELAY AGENT", "SUBNETS", "HEARD BY", "LAST MESSAGE", "+MISSED BY",
		"PROBLEM", "+PROVEN", "+CONFIRMED"}}
	for _, r := range relays {
		ways, nodes, last, problem := slices.Clone(r.GetAddresses()), slices.Clone(r.GetHeardBy()), output.None,
			output.None
		if r.GetDirect() {
			ways = append(ways, "direct")
		}
		for _, name := range r.GetUnproven() {
			nodes = append(nodes, name+"?")
		}
		if r.GetLastMessage() != nil {
			last = humanize.Duration(r.GetLastMessage().AsDuration().Truncate(time.Second)) + " ago"
		}
		if r.GetProblem() != "" {
			problem = r.GetProblem() + "; " + r.GetRemedy()
		}
		confirmed := output.None
		if r.GetConfirmTime() != nil {
			confirmed = output.Clock(r.GetConfirmTime())
		}
		table.Add(output.Join(ways), output.Join(r.GetSubnets()), output.OrNone(output.Join(nodes)), last,
			output.OrNone(output.Join(r.GetMissedBy())), problem, output.OrNone(output.Join(r.GetProven())), confirmed)
	}
	return table.Print(inv.Out, wide)
}

// markTexts puts text: before the circuit IDs and remote IDs of r that resemble hex digits, if a lease has
// exactly that text. JSON and CSV show such a text without the prefix.
func markTexts(inv *invocation.Invocation, c *cobra.Command, r *adminv1.Reservation) {
	mark := func(values []string, of func(*adminv1.Lease) string) {
		for i, v := range values {
			marked := config.FormatRelayValue(v)
			if marked == v || strings.HasPrefix(v, "text:") {
				continue
			}
			// After an error the value stays hex, and the command itself reports a lasting error.
			found, _ := inv.API(c).ListLeases(c.Context(), &adminv1.ListLeasesRequest{Search: v, Stale: true})
			if slices.ContainsFunc(found.GetLeases(), func(l *adminv1.Lease) bool { return of(l) == v }) {
				values[i] = marked
				fmt.Fprintf(inv.Err, "%s is read as %s, because a relay agent sends that text\n", v, marked)
			}
		}
	}
	mark(r.GetCircuitId(), (*adminv1.Lease).GetCircuitId)
	mark(r.GetRemoteId(), (*adminv1.Lease).GetRemoteId)
}
