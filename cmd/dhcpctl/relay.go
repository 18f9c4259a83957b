package main

import (
	"slices"
	"time"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// relayNoun returns the commands for relay agents.
func (t *tool) relayNoun() *cobra.Command {
	return noun("relay", "Show which nodes receive the messages of each relay agent",
		"Show which nodes receive the messages of each relay agent and of each "+
			"link.", t.relayList(), t.relayForget())
}

// relayForget returns the command that removes a relay agent from the list.
func (t *tool) relayForget() *cobra.Command {
	return t.changes(&cobra.Command{
		Use:   "forget ADDRESS",
		Short: "Forget a relay agent that is gone",
		Long: `Make the nodes forget a relay agent, for example one that was given up, or that
only a test has used. Otherwise they remember it for seven days. Clients are not affected,
and the next message of the agent adds it again.`,
		Example: "  dhcpctl relay forget 10.70.0.1",
		Args:    exactly("ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
				adminv1.ClusterServiceClient.ForgetRelay,
				&adminv1.ForgetRelayRequest{Address: args[0], ValidateOnly: t.dryRun})
			if err != nil {
				return err
			}
			return t.report(resp, "relay agent %s forgotten", args[0])
		},
	})
}

// relayList returns the command that lists the relay agents.
func (t *tool) relayList() *cobra.Command {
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
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all := &adminv1.ListRelaysResponse{}
			for page := (&adminv1.ListRelaysRequest{}); ; {
				resp, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
					adminv1.ClusterServiceClient.ListRelays, page)
				if err != nil {
					return err
				}
				all.Relays = append(all.Relays, resp.GetRelays()...)
				if page.PageToken = resp.GetNextPageToken(); page.GetPageToken() == "" {
					return t.show(all, func(wide bool) error { return t.relayTable(all.GetRelays(), wide) })
				}
			}
		},
	}
}

// relayTable prints relay agents as a table.
func (t *tool) relayTable(relays []*adminv1.Relay, wide bool) error {
	table := columns{names: []string{"RELAY AGENT", "SUBNETS", "HEARD BY", "LAST MESSAGE", "+MISSED BY",
		"PROBLEM", "+PROVEN", "+CONFIRMED"}}
	for _, r := range relays {
		ways, nodes, last, problem := slices.Clone(r.GetAddresses()), slices.Clone(r.GetHeardBy()), none, none
		if r.GetDirect() {
			ways = append(ways, "direct")
		}
		for _, name := range r.GetUnproven() {
			nodes = append(nodes, name+"?")
		}
		if r.GetLastMessage() != nil {
			last = shortSpan(r.GetLastMessage().AsDuration().Truncate(time.Second)) + " ago"
		}
		if r.GetProblem() != "" {
			problem = r.GetProblem() + "; " + r.GetRemedy()
		}
		confirmed := none
		if r.GetConfirmTime() != nil {
			confirmed = clock(r.GetConfirmTime())
		}
		table.add(joinList(ways), joinList(r.GetSubnets()), orNone(joinList(nodes)), last,
			orNone(joinList(r.GetMissedBy())), problem, orNone(joinList(r.GetProven())), confirmed)
	}
	return table.print(t.out, wide)
}
