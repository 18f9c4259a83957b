package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// consoleCommand returns the command that creates a login link for the web console.
func consoleCommand(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "console [ACCOUNT]",
		Short: "Print a one-time login link for the web console",
		Long: `Print a link that opens the node's web console and logs you in. The link works once,
within ten minutes. Anybody who has the link can use it, so do not share it.

Without ACCOUNT, the link is for the account named console, which is an administrator
without a password. That account is created if it does not exist.

The link and its login are valid only as long as your own account is, and never have more
rights than your account has. These limits do not apply to a link that you create over the
local socket.

Without a quorum, nobody can log in to an account. In that case, run the command as root
on a node, without ACCOUNT: the link then opens a read-only view of that node for four
hours.`,
		Example: `  dhcpctl console
  dhcpctl console ada`,
		Args: cli.Between(0, "ACCOUNT"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.CreateLoginLinkRequest{}
			if len(args) > 0 {
				req.Account = args[0]
			}
			resp, err := inv.API(c).CreateLoginLink(c.Context(), req)
			if err != nil {
				return err
			}
			return inv.Show(resp, func(bool) error {
				effect := "logs you in as " + resp.GetAccount()
				if resp.GetReadOnly() {
					fmt.Fprintln(inv.Err, "This node reaches no leader, so nobody can log in to an account.")
					effect = "opens a read-only view of this node"
				}
				fmt.Fprintf(inv.Err, "Open this link. It %s and works once, until %s:\n", effect,
					resp.GetExpireTime().AsTime().Local().Format(time.TimeOnly))
				_, err := fmt.Fprintln(inv.Out, resp.GetUrl())
				return err
			})
		},
	}
}
