package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// nodeNoun returns the commands for individual nodes.
func (t *tool) nodeNoun() *cobra.Command {
	return noun("node", "Show nodes, and drain them for maintenance",
		"Show nodes, and drain them for maintenance. To add or remove nodes, see dhcpctl cluster.",
		t.nodeList(), t.nodeShow(), t.nodeDrain(), t.nodeUndrain(), t.nodeRenewCertificate(),
		t.nodeRestart(), t.nodeForeignServers())
}

// nodeList returns the command that lists the nodes.
func (t *tool) nodeList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the nodes",
		Long:    "List the nodes, as seen by one of them. The command works without a quorum.",
		Example: "  dhcpctl node list -o wide",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
				adminv1.ClusterServiceClient.ListNodes, &adminv1.ListNodesRequest{})
			if err != nil {
				return err
			}
			return t.show(resp, func(wide bool) error { return t.nodeTable(resp.GetNodes(), wide) })
		},
	}
}

// nodeTable prints nodes as a table.
func (t *tool) nodeTable(nodes []*adminv1.Node, wide bool) error {
	table := columns{names: []string{
		"NODE", "ROLE", "STATUS", "LAG", "ANSWERED", "SEEN", "+VERSION", "+PEER", "+ADMIN", "+ADDRESSES", "+ID",
		"+BUCKETS", "+ROOM",
	}}
	var total uint64
	for _, n := range nodes {
		total += n.GetAnswered()
	}
	for _, n := range nodes {
		table.add(nodeName(n), enumWord(n.GetRole(), "NODE_ROLE_"), nodeStatus(n), n.GetLag(),
			answeredShare(n, total), nodeSeen(n), orNone(n.GetVersion()), orNone(n.GetPeerAddress()),
			orNone(n.GetAdminAddress()), orNone(joinList(n.GetAddresses())), n.GetId(), n.GetBuckets(),
			orNone(n.GetRoom()))
	}
	return table.print(t.out, wide)
}

// answeredShare returns a node's share of the total leases that the nodes have granted or renewed recently.
func answeredShare(n *adminv1.Node, total uint64) string {
	if n.Answered == nil || total == 0 {
		return none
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
	return shortSpan(seen.Truncate(time.Second)) + " ago"
}

// enumWord turns NODE_ROLE_LEADER into leader.
func enumWord(e fmt.Stringer, prefix string) string {
	return strings.ToLower(strings.TrimPrefix(e.String(), prefix))
}

// nodeShow returns the command that shows one node.
func (t *tool) nodeShow() *cobra.Command {
	return aboutOneNode(&cobra.Command{
		Use:     "show [NODE]",
		Short:   "Show one node",
		Long:    "Show one node by name or ID. Without NODE, show the node that dhcpctl is connected to.",
		Example: "  dhcpctl node show n2",
		Args:    between(0, "NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
				adminv1.ClusterServiceClient.GetNode, &adminv1.GetNodeRequest{Node: strings.Join(args, "")})
			if err != nil {
				return err
			}
			n := resp.GetNode()
			return t.show(n, func(bool) error {
				var p pairs
				p.add("node", n.GetName())
				p.add("id", n.GetId())
				if n.GetRoom() != "" {
					p.add("room", n.GetRoom())
				}
				p.add("role", enumWord(n.GetRole(), "NODE_ROLE_"))
				p.add("status", nodeStatus(n))
				p.add("seen", nodeSeen(n))
				p.add("lag", fmt.Sprint(n.GetLag()))
				if n.Answered != nil {
					p.add("answered", fmt.Sprintf("%d in the last 10 minutes", n.GetAnswered()))
				}
				p.add("buckets", fmt.Sprint(n.GetBuckets()))
				p.add("version", n.GetVersion())
				p.add("feature level", fmt.Sprint(n.GetLevel()))
				p.add("peer address", n.GetPeerAddress())
				p.add("admin address", n.GetAdminAddress())
				p.add("addresses", joinList(n.GetAddresses()))
				return p.print(t.out)
			})
		},
	})
}

// nodeForeignServers returns the command that lists other DHCP servers.
func (t *tool) nodeForeignServers() *cobra.Command {
	var node string
	c := &cobra.Command{
		Use:   "foreign-servers",
		Short: "List other DHCP servers on the links of a node",
		Long: `List other (rogue) DHCPv4 servers that a node has detected on its links in the last 24
hours. STATUS is one of:

  heard   the node receives replies from the server
  stray   the node has received only one or two replies, which raise no alarm
  named   only clients have mentioned the server
  known   the server is listed under known-servers in the configuration

Each node knows only its own links: ask the other nodes with --node.`,
		Example: "  dhcpctl node foreign-servers",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := t.switchToNode(c, node); err != nil {
				return err
			}
			resp, err := call(t, c, waitDefault, adminv1.NewClusterServiceClient,
				adminv1.ClusterServiceClient.ListForeignServers, &adminv1.ListForeignServersRequest{})
			if err != nil {
				return err
			}
			return t.show(resp, func(wide bool) error {
				table := columns{names: []string{
					"SERVER", "INTERFACE", "HARDWARE", "STATUS", "HEARD", "NAMED", "LAST", "+SOURCE", "+SAID", "+OFFERED",
				}}
				for _, f := range resp.GetServers() {
					table.add(f.GetAddress(), f.GetInterface(), orNone(f.GetHardwareAddress()), foreignStatus(f),
						f.GetHeard(), f.GetNamed(), clock(f.GetLastSeen()),
						orNone(f.GetSource()), orNone(f.GetLastReply()), orNone(f.GetOfferedAddress()))
				}
				return table.print(t.out, wide)
			})
		},
	}
	c.Flags().StringVar(&node, "node", "", "ask this node (default: the node that dhcpctl is connected to)")
	return aboutOneNode(c)
}

// foreignStatus returns the STATUS column for another DHCP server.
func foreignStatus(f *adminv1.ForeignServer) string {
	switch {
	case f.GetKnown():
		return "known"
	case f.GetStray():
		return "stray"
	case f.GetHeard() > 0:
		return "heard"
	}
	return "named"
}

// nodeDrain returns the command that takes a node out of service.
func (t *tool) nodeDrain() *cobra.Command {
	return t.changes(&cobra.Command{
		Use:   "drain NODE",
		Short: "Move the clients of a node to the other nodes",
		Long: `Move the clients of a node to the other nodes, for maintenance. If the node is the
leader, another node becomes the leader. The node remains a member and keeps its vote.
To let the node serve clients again, use dhcpctl node undrain.

You need not drain a node before you stop or restart port67d, because the node drains
itself.`,
		Example: "  dhcpctl node drain n3",
		Args:    exactly("NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := call(t, c, waitLong, adminv1.NewClusterServiceClient,
				adminv1.ClusterServiceClient.DrainNode, &adminv1.DrainNodeRequest{Node: args[0], ValidateOnly: t.dryRun})
			if err != nil {
				return err
			}
			t.warn(resp.GetWarnings())
			return t.report(resp, "node %s drained", resp.GetNode().GetName())
		},
	})
}

// nodeUndrain returns the command that puts a node back into service.
func (t *tool) nodeUndrain() *cobra.Command {
	return t.changes(&cobra.Command{
		Use:     "undrain NODE",
		Short:   "Let a drained node serve clients again",
		Long:    "Let a drained node serve its share of the clients again.",
		Example: "  dhcpctl node undrain n3",
		Args:    exactly("NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := call(t, c, waitLong, adminv1.NewClusterServiceClient,
				adminv1.ClusterServiceClient.UndrainNode,
				&adminv1.UndrainNodeRequest{Node: args[0], ValidateOnly: t.dryRun})
			if err != nil {
				return err
			}
			return t.report(resp, "node %s is serving again", resp.GetNode().GetName())
		},
	})
}
