package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// nodeNoun returns the commands for individual nodes.
func nodeNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("node", "Show nodes, and drain them for maintenance",
		"Show nodes, and drain them for maintenance. To add or remove nodes, see dhcpctl cluster.",
		nodeList(inv), nodeShow(inv), nodeDrain(inv), nodeUndrain(inv), nodeRenewCertificate(inv),
		nodeRestart(inv), nodeForeignServers(inv))
}

// nodeList returns the command that lists the nodes.
func nodeList(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the nodes",
		Long:    "List the nodes, as seen by one of them. The command works without a quorum.",
		Example: "  dhcpctl node list -o wide",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.API(c).ListNodes(c.Context(), &adminv1.ListNodesRequest{})
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error { return nodeTable(inv, resp.GetNodes(), wide) })
		},
	}
}

// nodeTable prints nodes as a table.
func nodeTable(inv *invocation.Invocation, nodes []*adminv1.Node, wide bool) error {
	table := output.Table{Columns: []string{
		"NODE", "ROLE", "STATUS", "LAG", "ANSWERED", "SEEN", "+VERSION", "+PEER", "+ADMIN", "+ADDRESSES", "+ID",
		"+BUCKETS", "+ROOM",
	}}
	var total uint64
	for _, n := range nodes {
		total += n.GetAnswered()
	}
	for _, n := range nodes {
		table.Add(nodeName(n), enumWord(n.GetRole(), "NODE_ROLE_"), nodeStatus(n), n.GetLag(),
			answeredShare(n, total), nodeSeen(n), output.OrNone(n.GetVersion()), output.OrNone(n.GetPeerAddress()),
			output.OrNone(n.GetAdminAddress()), output.OrNone(output.Join(n.GetAddresses())), n.GetId(),
			n.GetBuckets(), output.OrNone(n.GetRoom()))
	}
	return table.Print(inv.Out, wide)
}

// answeredShare returns a node's share of the total leases that the nodes have granted or renewed recently.
func answeredShare(n *adminv1.Node, total uint64) string {
	if n.Answered == nil || total == 0 {
		return output.None
	}
	return fmt.Sprintf("%d%%", (100*n.GetAnswered()+total/2)/total)
}

// nodeName returns a node's name, marked with * if dhcpctl is connected to that node.
func nodeName(n *adminv1.Node) string {
	if n.GetSelf() {
		return nameOr(n.GetName(), n.GetId()) + " *"
	}
	return nameOr(n.GetName(), n.GetId())
}

// nodeStatus describes whether a node is serving clients.
func nodeStatus(n *adminv1.Node) string {
	var words []string
	if n.GetWitness() {
		words = append(words, "witness")
	} else if n.GetDrained() {
		words = append(words, "drained")
	}
	switch {
	case !n.GetAlive():
		words = append(words, "not responding")
	case n.GetTrouble() == "" && !n.GetDrained():
		words = append(words, "serving")
	}
	if n.GetTrouble() != "" {
		words = append(words, "trouble: "+n.GetTrouble())
	}
	return strings.Join(words, ", ")
}

// nodeSeen formats the time since the last contact with a node.
func nodeSeen(n *adminv1.Node) string {
	seen := n.GetLastSeen().AsDuration()
	switch {
	case n.GetSelf() || n.GetAlive() && seen < time.Second:
		return "now"
	case seen <= 0:
		return "never"
	}
	return humanize.Duration(seen.Truncate(time.Second)) + " ago"
}

// enumWord turns NODE_ROLE_LEADER into leader.
func enumWord(e fmt.Stringer, prefix string) string {
	return strings.ToLower(strings.TrimPrefix(e.String(), prefix))
}

// nodeShow returns the command that shows one node.
func nodeShow(inv *invocation.Invocation) *cobra.Command {
	return invocation.AboutOneNode(&cobra.Command{
		Use:     "show [NODE]",
		Short:   "Show one node",
		Long:    "Show one node by name or ID. Without NODE, show the node that dhcpctl is connected to.",
		Example: "  dhcpctl node show n2",
		Args:    cli.Between(0, "NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).GetNode(c.Context(), &adminv1.GetNodeRequest{Node: strings.Join(args, "")})
			if err != nil {
				return err
			}
			n := resp.GetNode()
			return inv.Show(n, func(bool) error {
				var p output.Pairs
				p.Add("node", n.GetName())
				p.Add("id", n.GetId())
				if n.GetRoom() != "" {
					p.Add("room", n.GetRoom())
				}
				p.Add("role", enumWord(n.GetRole(), "NODE_ROLE_"))
				p.Add("status", nodeStatus(n))
				p.Add("seen", nodeSeen(n))
				p.Add("lag", fmt.Sprint(n.GetLag()))
				if n.Answered != nil {
					p.Add("answered", fmt.Sprintf("%d in the last 10 minutes", n.GetAnswered()))
				}
				p.Add("buckets", fmt.Sprint(n.GetBuckets()))
				p.Add("version", n.GetVersion())
				p.Add("feature level", fmt.Sprint(n.GetLevel()))
				p.Add("peer address", n.GetPeerAddress())
				p.Add("admin address", n.GetAdminAddress())
				p.Add("addresses", output.Join(n.GetAddresses()))
				return p.Print(inv.Out)
			})
		},
	})
}

// nodeDrain returns the command that takes a node out of service.
func nodeDrain(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:   "drain NODE",
		Short: "Move the clients of a node to the other nodes",
		Long: `Move the clients of a node to the other nodes, for maintenance. If the node is the
leader, another node becomes the leader. The node remains a member and keeps its vote.
To let the node serve clients again, use dhcpctl node undrain.

You need not drain a node before you stop or restart port67d, because the node drains
itself.`,
		Example: "  dhcpctl node drain n3",
		Args:    cli.Exactly("NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.APIWithin(c, invocation.WaitLong).DrainNode(c.Context(),
				&adminv1.DrainNodeRequest{Node: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			warn(inv, resp.GetWarnings())
			return inv.Report(resp, "node %s drained", resp.GetNode().GetName())
		},
	})
}

// nodeUndrain returns the command that puts a node back into service.
func nodeUndrain(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:     "undrain NODE",
		Short:   "Let a drained node serve clients again",
		Long:    "Let a drained node serve its share of the clients again.",
		Example: "  dhcpctl node undrain n3",
		Args:    cli.Exactly("NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.APIWithin(c, invocation.WaitLong).UndrainNode(c.Context(),
				&adminv1.UndrainNodeRequest{Node: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "node %s is serving again", resp.GetNode().GetName())
		},
	})
}
