package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	adminv1 "port67/proto/admin/v1"
)

// leaseClearDeclined returns the command that ends quarantines.
func (t *tool) leaseClearDeclined() *cobra.Command {
	var all, force bool
	c := &cobra.Command{
		Use:   "clear-declined [ADDRESS]",
		Short: "Put declined addresses back into service",
		Long: `End the quarantine of a declined address, or of all declined addresses with --all. An
address is usually declined because another device uses it, so find that device first.
If a probe has found the device's hardware address, dhcpctl lease list --status declined
shows it.

An address that a client has declined is still booked for that client, usually for twice
the lease time. Other clients get it only after that. --force ends these bookings too, like
dhcpctl lease delete --force. Use it only if no device uses the addresses, including
addresses that you have quarantined yourself. All nodes must be running.`,
		Example: `  dhcpctl lease list --status declined
  dhcpctl lease clear-declined 10.67.1.5
  dhcpctl lease clear-declined --all --force`,
		Args: between(0, "ADDRESS"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			address := strings.Join(args, "")
			switch {
			case all == (len(args) == 1):
				return usagef(c, "%s: either ADDRESS or --all is required", c.CommandPath())
			case force:
				err = t.confirm(c, "Free %s at once? If a device still uses one, two devices can have the same address.",
					cmp.Or(address, "all declined addresses"))
			case all:
				err = t.confirm(c, "Put all declined addresses back into service?")
			}
			if err != nil {
				return err
			}
			resp, err := call(t, c, waitLong, adminv1.NewLeaseServiceClient, adminv1.LeaseServiceClient.ClearDeclined,
				&adminv1.ClearDeclinedRequest{Address: address, ValidateOnly: t.dryRun, Force: force})
			if err != nil {
				return err
			}
			return t.report(resp, "%s", describeCleared(resp, cmp.Or(address, "--all")))
		},
	}
	c.Flags().BoolVar(&all, "all", false, "put all declined addresses back into service")
	c.Flags().BoolVar(&force, "force", false, "also end the bookings, so that the addresses are free at once")
	return t.asks(c)
}

// describeCleared says which addresses were cleared, and when they are free. argument selects them in a
// command.
func describeCleared(resp *adminv1.ClearDeclinedResponse, argument string) string {
	words := "no address is declined"
	if cleared := resp.GetAddresses(); resp.GetBooked() == 0 && len(cleared) > 0 {
		return "back in service: " + joinList(cleared)
	} else if len(cleared) > 0 {
		words = "quarantine ended: " + joinList(cleared)
	}
	if resp.GetBooked() == 0 {
		return words
	}
	first, last := resp.GetFirstFreeTime(), resp.GetLastFreeTime()
	when := "free for other clients between " + clock(first) + " and " + clock(last)
	if last == nil {
		when = "some of them permanently"
	} else if first.GetSeconds() == last.GetSeconds() {
		when = "free for other clients at " + clock(last)
	}
	return fmt.Sprintf("%s\nstill booked for the clients that declined: %d, %s\n"+
		"if no device uses them, free them now: dhcpctl lease clear-declined %s --force", words,
		resp.GetBooked(), when, argument)
}
