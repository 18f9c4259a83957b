package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// consoleCommand returns the command that creates a login link for the web console.
func (t *tool) consoleCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "console [ACCOUNT]",
		Short: "Print a one-time login link for the web console",
		Long: `Print a link that opens the node's web console and logs you in. The link works once,
within ten minutes. Anybody who has the link can use it, so do not share it.

Without ACCOUNT, the link is for the account named console, which is an administrator
without a password. That account is created if it does not exist.`,
		Example: `  dhcpctl console
  dhcpctl console ada`,
		Args: between(0, "ACCOUNT"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.CreateLoginLinkRequest{}
			if len(args) > 0 {
				req.Account = args[0]
			}
			resp, err := call(t, c, waitDefault, adminv1.NewAccessServiceClient,
				adminv1.AccessServiceClient.CreateLoginLink, req)
			if err != nil {
				return err
			}
			return t.show(resp, func(bool) error {
				fmt.Fprintf(t.err, "Open this link. It logs you in as %s and works once, until %s:\n", resp.GetAccount(),
					resp.GetExpireTime().AsTime().Local().Format(time.TimeOnly))
				_, err := fmt.Fprintln(t.out, resp.GetUrl())
				return err
			})
		},
	}
}
