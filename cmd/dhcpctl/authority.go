package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// nodeRenewCertificate returns the command that gives a node a new certificate.
func nodeRenewCertificate(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:   "renew-certificate NODE",
		Short: "Give a node a new key and certificate",
		Long: `Give a running node a new key and a new certificate from the cluster's authority, without
a restart. Nodes also do this automatically before their certificates expire. The former
certificate is not revoked: if it has leaked, see docs/security.md.`,
		Example: "  dhcpctl node renew-certificate n2",
		Args:    cli.Exactly("NODE"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.APIWithin(c, invocation.WaitLong).RenewCertificate(c.Context(),
				&adminv1.RenewCertificateRequest{Node: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			until := ""
			if end := resp.GetExpireTime(); end != nil {
				until = ", valid until " + output.Clock(end)
			}
			return inv.Report(resp, "node %s has a new certificate%s", resp.GetNodeName(), until)
		},
	})
}

// authorityNoun returns the commands for the cluster's certificate authority.
func authorityNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("authority", "Show and replace the certificate authority",
		`Show the cluster's certificate authority, and replace it while the cluster serves clients.
docs/security.md has the procedure.`,
		authorityShow(inv), authorityAdd(inv), authorityRetire(inv))
}

func authorityShow(inv *invocation.Invocation) *cobra.Command {
	return &cobra.Command{
		Use:   "show",
		Short: "Print the certificates of the trusted authorities",
		Long: `Print the certificates of the authorities that the cluster trusts, for use as ca.crt.
Their status and fingerprints are printed on standard error.`,
		Example: "  dhcpctl cluster authority show > ca.new",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.API(c).GetAuthorities(c.Context(), &adminv1.GetAuthoritiesRequest{})
			if err != nil {
				return err
			}
			return inv.Show(resp, func(bool) error {
				for _, a := range resp.GetAuthorities() {
					fmt.Fprintf(inv.Err, "%s authority: SHA-256 %s\n", a.GetStatus(), a.GetFingerprint())
					if _, err := fmt.Fprint(inv.Out, a.GetCertificate()); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
}

func authorityAdd(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:   "add",
		Short: "Begin to replace the authority",
		Long: `Create a new authority, which the cluster trusts in addition to the old one. All contexts
and certificates keep working. From now on, ca.crt contains both authorities, and the new
authority signs the certificates of accounts. Every member must be running.`,
		Example: "  dhcpctl cluster authority add",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			resp, err := inv.APIWithin(c, invocation.WaitLong).AddAuthority(c.Context(),
				&adminv1.AddAuthorityRequest{ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp,
				"all nodes trust the old and the new authority; distribute the new ca.crt and new "+
					"client certificates, then run dhcpctl cluster authority retire")
		},
	})
}

func authorityRetire(inv *invocation.Invocation) *cobra.Command {
	return inv.Asks(&cobra.Command{
		Use:   "retire",
		Short: "Finish the replacement, and refuse the old authority",
		Long: `Give every node a certificate from the new authority, and then refuse all certificates of
the old authority, including admin.crt. Programs that have only the old ca.crt can no longer
connect, and join tokens become invalid. Every member must be running. If the command is
interrupted, run it again.`,
		Example: "  dhcpctl cluster authority retire",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			err := inv.Confirm(c, "The old ca.crt, admin.crt and all client certificates of the old authority will "+
				"stop working. Are you sure?")
			if err != nil {
				return err
			}
			resp, err := inv.APIWithin(c, invocation.WaitLong).RetireAuthority(c.Context(),
				&adminv1.RetireAuthorityRequest{ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			return inv.Report(resp, "all nodes trust only the newest authority; create a full backup now")
		},
	})
}
