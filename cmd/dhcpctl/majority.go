package main

import (
	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"port67/client/failover"
)

// oneNode is the annotation of a command that is about the node to which dhcpctl is connected.
const oneNode = "one-node"

// aboutOneNode marks a command that uses the first server that answers, with or without a quorum. If the
// command accepts an argument, that argument names the node, and any server can answer.
func aboutOneNode(c *cobra.Command) *cobra.Command { return annotate(c, oneNode) }

// staysWithFirst reports whether a command line uses the first server that answers.
func (t *tool) staysWithFirst(c *cobra.Command) bool {
	return t.stale || c.Flags().Changed("node") || c.Annotations[oneNode] != "" && c.Flags().NArg() == 0
}

// preference returns the options with which the connection of a command prefers a node with a quorum. The
// other nodes get links of their own, so that their errors do not appear in messages about the first.
func (t *tool) preference(c *cobra.Command) []grpc.DialOption {
	if t.staysWithFirst(c) {
		return nil
	}
	l := t.link
	return failover.Prefer(failover.Options{
		Servers: l.servers,
		Dial:    func(server string) (*grpc.ClientConn, error) { return l.at(server).connect() },
	})
}
