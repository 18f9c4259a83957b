package invocation

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"port67/client/failover"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

const (
	// WaitDefault is the timeout for calls that need one round trip.
	WaitDefault = 15 * time.Second
	// WaitLong is the timeout for slow calls, such as those that drain or remove nodes.
	WaitLong = 40 * time.Second
)

// Dial returns the connection to a node, and creates it on the first call.
func (inv *Invocation) Dial(c *cobra.Command) (*grpc.ClientConn, error) {
	if inv.conn != nil {
		return inv.conn, nil
	}
	if err := inv.chooseLink(c); err != nil {
		return nil, err
	}
	conn, err := inv.Link.Connect(inv.preference(c)...)
	inv.conn = conn
	return conn, err
}

// chooseLink combines the flags, the environment and the context in inv.Link, and validates the result.
func (inv *Invocation) chooseLink(c *cobra.Command) error {
	if err := inv.CheckVariables(c); err != nil {
		return err
	}
	if err := inv.applyContext(c); err != nil {
		return err
	}
	if f := c.Flags(); f.Changed("socket") {
		if f.Changed("server") {
			return cli.Usagef(c, "--socket and --server cannot be used together")
		}
		inv.Link.Servers = nil // Ignore the servers from the environment.
	}
	return cmp.Or(inv.Link.checkServers(c), inv.Link.checkCredentials(c))
}

// Disconnect closes the connection, if there is one. The next call connects again.
func (inv *Invocation) Disconnect() {
	if inv.conn != nil {
		_ = inv.conn.Close() // No call is pending.
		inv.conn = nil
	}
}

// SwitchTo sends all further calls over another link.
func (inv *Invocation) SwitchTo(l *Link) error {
	conn, err := l.Connect()
	if err != nil {
		return err
	}
	inv.Disconnect()
	inv.conn = conn
	inv.Link = l
	return nil
}

// Status fetches the cluster status as the connected node sees it.
func (inv *Invocation) Status(c *cobra.Command) (*adminv1.GetStatusResponse, error) {
	return inv.API(c).GetStatus(c.Context(), &adminv1.GetStatusRequest{})
}

// Pages fetches all pages of a list. It passes the token of each page to the next call of ask.
func Pages(ask func(token string) (next string, err error)) error {
	for token := ""; ; {
		next, err := ask(token)
		if err != nil || next == "" {
			return err
		}
		token = next
	}
}

// Deadline returns the context of one call. Its timeout is --timeout, or def if the flag is not set.
func (inv *Invocation) Deadline(c *cobra.Command, def time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.Context(), inv.timeoutOr(def))
}

// timeoutOr returns --timeout, or def if the flag is not set.
func (inv *Invocation) timeoutOr(def time.Duration) time.Duration {
	if inv.Timeout > 0 {
		return inv.Timeout
	}
	return def
}

// oneNode is the annotation of a command that is about the node to which dhcpctl is connected.
const oneNode = "one-node"

// AboutOneNode marks a command that uses the first server that answers, with or without a quorum. If the
// command accepts an argument, that argument names the node, and any server can answer.
func AboutOneNode(c *cobra.Command) *cobra.Command { return annotate(c, oneNode) }

// staysWithFirst reports whether a command line uses the first server that answers.
func (inv *Invocation) staysWithFirst(c *cobra.Command) bool {
	return inv.Stale || c.Flags().Changed("node") || c.Annotations[oneNode] != "" && c.Flags().NArg() == 0
}

// preference returns the options with which the connection of a command prefers a node with a quorum. The
// other nodes get links of their own, so that their errors do not appear in messages about the first.
func (inv *Invocation) preference(c *cobra.Command) []grpc.DialOption {
	if inv.staysWithFirst(c) {
		return nil
	}
	l := inv.Link
	return failover.Prefer(failover.Options{
		Servers: l.Servers,
		Dial:    func(server string) (*grpc.ClientConn, error) { return l.At(server).Connect() },
	})
}
