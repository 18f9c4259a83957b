package main

import (
	"fmt"
	"slices"
	"sync"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/status"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// nodeForeignServers returns the command that lists other DHCP servers.
func nodeForeignServers(inv *invocation.Invocation) *cobra.Command {
	var node string
	c := &cobra.Command{
		Use:   "foreign-servers",
		Short: "List other DHCP servers on the links of the nodes",
		Long: `List other (rogue) DHCPv4 servers that the nodes have detected on their links in the last
24 hours. A server has a row for each node that has noticed it. STATUS is one of:

  heard   the node receives replies from the server
  stray   the node has received only one or two replies, which raise no alarm
  named   only clients have mentioned the server
  known   the server is listed under known-servers in the configuration`,
		Example: "  dhcpctl node foreign-servers",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := switchToNode(inv, c, node); err != nil {
				return err
			}
			resp, err := foreignServersOf(inv, c, "")
			if err == nil && node == "" {
				err = addForeignServersOfOthers(inv, c, resp)
			}
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error { return foreignTable(resp).Print(inv.Out, wide) })
		},
	}
	c.Flags().StringVar(&node, "node", "", "ask only this node")
	return invocation.AboutOneNode(c)
}

// foreignServersOf returns what one node has noticed. An empty name stands for the connected node.
func foreignServersOf(inv *invocation.Invocation, c *cobra.Command, node string,
) (*adminv1.ListForeignServersResponse, error) {
	return inv.API(c).ListForeignServers(c.Context(), &adminv1.ListForeignServersRequest{Node: node})
}

// addForeignServersOfOthers adds what the other nodes have noticed to resp. It warns of each node that does
// not answer.
func addForeignServersOfOthers(inv *invocation.Invocation, c *cobra.Command,
	resp *adminv1.ListForeignServersResponse,
) error {
	list, err := inv.API(c).ListNodes(c.Context(), &adminv1.ListNodesRequest{})
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(list.GetNodes(), (*adminv1.Node).GetSelf)
	answers, errs := make([]*adminv1.ListForeignServersResponse, len(others)), make([]error, len(others))
	var asked sync.WaitGroup
	for i, n := range others {
		asked.Go(func() { answers[i], errs[i] = foreignServersOf(inv, c, n.GetId()) })
	}
	asked.Wait()
	for i, answer := range answers {
		if errs[i] != nil {
			warn(inv, []string{fmt.Sprintf("the list lacks what %s has noticed: %s", others[i].GetName(),
				status.Convert(errs[i]).Message())})
		}
		resp.Servers = append(resp.Servers, answer.GetServers()...)
	}
	return nil
}

func foreignTable(resp *adminv1.ListForeignServersResponse) *output.Table {
	table := &output.Table{Columns: []string{
		"SERVER", "INTERFACE", "HARDWARE", "STATUS", "HEARD", "NAMED", "LAST", "NODE", "+SOURCE", "+SAID",
		"+OFFERED",
	}}
	for _, f := range resp.GetServers() {
		table.Add(f.GetAddress(), f.GetInterface(), output.OrNone(f.GetHardwareAddress()), foreignStatus(f),
			f.GetHeard(), f.GetNamed(), output.Clock(f.GetLastSeen()), f.GetNode(),
			output.OrNone(f.GetSource()), output.OrNone(f.GetLastReply()), output.OrNone(f.GetOfferedAddress()))
	}
	return table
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
