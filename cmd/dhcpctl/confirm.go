package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
)

// clusterRecoveryConfirm returns the command that releases what a restore has withheld.
func clusterRecoveryConfirm(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.ConfirmRestoreRequest{}
	c := inv.Asks(&cobra.Command{
		Use:   "confirm",
		Short: "Release the credentials or labels that a restore has withheld",
		Long: `Release the credentials or reservation labels that a restore has withheld. They are
withheld because they may have been withdrawn after the backup. With --dry-run, the
command only lists them.

With --credentials, the passwords and tokens of the restored accounts work again,
and so does single sign-on to their accounts. First disable the accounts and revoke the
tokens that were withdrawn after the backup. --credentials works only on the local socket.

With --labels, boot scripts and options use the labels of all restored reservations again.
First repeat the changes of labels since the backup, because an old label can cause a
machine to be reinstalled.`,
		Example: `  dhcpctl cluster recovery confirm --credentials --labels --dry-run
  dhcpctl cluster recovery confirm --credentials`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if !req.GetCredentials() && !req.GetLabels() {
				return cli.Usagef(c, "nothing to confirm: add --credentials, --labels or both")
			}
			return confirmRestore(inv, c, req)
		},
	})
	c.Flags().BoolVar(&req.Credentials, "credentials", false, "confirm the credentials of all accounts")
	c.Flags().BoolVar(&req.Labels, "labels", false, "confirm the labels of all reservations")
	return c
}

// confirmRestore asks about what waits, and then confirms it.
func confirmRestore(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ConfirmRestoreRequest) error {
	confirm := func(validateOnly bool) (*adminv1.ConfirmRestoreResponse, error) {
		req.ValidateOnly = validateOnly
		return inv.API(c).ConfirmRestore(c.Context(), req)
	}
	resp, err := confirm(true)
	if err != nil {
		return err
	}
	if waiting := describeWaiting(resp); waiting != "" {
		err = inv.Confirm(c, "These may have been withdrawn after the backup:%s\nAre all of them still valid?",
			waiting)
	}
	if err == nil && !inv.DryRun {
		resp, err = confirm(false)
	}
	if err != nil {
		return err
	}
	switch waiting := describeWaiting(resp); {
	case waiting == "":
		return inv.Report(resp, "nothing waits for this confirmation")
	case inv.DryRun:
		return inv.Report(resp, "these would be confirmed:%s", waiting)
	default:
		return inv.Report(resp, "confirmed:%s", waiting)
	}
}

// describeWaiting lists the content of r. Each item begins a new line.
func describeWaiting(r *adminv1.ConfirmRestoreResponse) (text string) {
	for _, account := range r.GetCredentials() {
		text += "\n  " + account
	}
	for _, machine := range r.GetMachines() {
		text += "\n  the labels of " + machine
	}
	if more := int(r.GetMachineCount()) - len(r.GetMachines()); more > 0 {
		text += fmt.Sprintf("\n  the labels of %d more machines", more)
	}
	return text
}
