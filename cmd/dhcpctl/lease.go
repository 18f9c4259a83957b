package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
	"port67/storage/lease"
)

// leasePage is the number of leases that are requested per page.
const leasePage = 5000

// leaseNoun returns the commands for leases.
func leaseNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("lease", "Show, release, reserve and renew leases",
		`Show and change leases, and show their history. Times are in the local time zone.
docs/operations/leases.md explains status, booking and lease time.`,
		leaseList(inv), leaseShow(inv), leaseHistory(inv), leaseReserve(inv), leaseRelease(inv), leaseDelete(inv),
		leaseQuarantine(inv), leaseClearDeclined(inv), leaseRenew(inv), leaseWatch(inv))
}

// leaseList returns the command that lists leases.
func leaseList(inv *invocation.Invocation) *cobra.Command {
	var subnet, search, client, family string
	var words []string
	var limit int
	c := &cobra.Command{
		Use:   "list",
		Short: "List leases",
		Long: `List leases sorted by address, IPv4 before IPv6. A prefix that is delegated to a router
is shown with its length, as in 2001:db8:1000:ab00::/56. LEASE-ENDS is the time at
which the lease ends for the client, unless the client renews it. BOOKED-UNTIL is the
time until which the cluster keeps the address for the client; this is usually later.
REUSABLE is the time from which another client can get the address. For released and
declined addresses, a note below the list explains how to free them earlier.

If a client renews within its booking, only the node that answers knows of the renewal.
If that node is down or has forgotten the renewal, LEASE-ENDS can be earlier than the
real end. A lease never ends after BOOKED-UNTIL. A client that has moved without
releasing its old address has two bound leases.

--search finds text in the address, client, hardware address, host name, circuit ID,
remote ID and vendor class. --status is offered, bound, released, expired or declined,
and can be repeated. --client finds the leases of one machine by its hardware address,
the GUID of its InfiniBand port, its DUID, or its value in the CLIENT column of -o wide.
A hardware address also finds the IPv6 leases in which it is recorded.

dhcpctl import csv turns the output of -o csv into reservations.`,
		Example: `  dhcpctl lease list --subnet 10.67.0.0/16 --status bound
  dhcpctl lease list --client 02:67:00:00:00:05
  dhcpctl lease list --search printer -o wide`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			statuses, err := parseStatuses(c, words)
			if err != nil {
				return err
			}
			if limit < 0 {
				return cli.Usagef(c, "--limit %d: must not be negative", limit)
			}
			version, err := parseFamily(c, family)
			if err != nil {
				return err
			}
			req := &adminv1.ListLeasesRequest{
				Subnet: subnet, Statuses: statuses, Search: search, Stale: inv.Stale, Client: client,
				Family: version,
			}
			all, err := allLeases(inv, c, req, limit)
			if err != nil {
				return err
			}
			if inv.Format == invocation.FormatCSV {
				return writeLeaseTable(inv.Out, all.GetLeases())
			}
			return inv.Show(all, func(wide bool) error { return leaseTable(inv, all, wide) })
		},
	}
	c.Flags().StringVar(&subnet, "subnet", "",
		"only addresses in this subnet or prefix, and the prefixes that the subnet delegates")
	c.Flags().StringVar(&client, "client", "", "only leases of this machine or client")
	familyFlag(c, &family)
	c.Flags().StringSliceVar(&words, "status", nil, "only leases with this status")
	c.Flags().StringVar(&search, "search", "", "only leases that contain this text")
	c.Flags().IntVar(&limit, "limit", 0, "show at most this many leases (default all)")
	return inv.Reads(invocation.Tabular(c))
}

// families are the values of --family. They never change.
var families = map[string]adminv1.AddressFamily{
	"": adminv1.AddressFamily_ADDRESS_FAMILY_UNSPECIFIED, "ipv4": adminv1.AddressFamily_ADDRESS_FAMILY_IPV4,
	"ipv6": adminv1.AddressFamily_ADDRESS_FAMILY_IPV6,
}

func familyFlag(c *cobra.Command, to *string) {
	c.Flags().StringVar(to, "family", "", "only leases of this address family: ipv4 or ipv6")
}

// parseFamily reads the value of --family.
func parseFamily(c *cobra.Command, word string) (adminv1.AddressFamily, error) {
	f, ok := families[strings.ToLower(word)]
	if !ok {
		return f, cli.Usagef(c, "--family %s: must be ipv4 or ipv6", word)
	}
	return f, nil
}

// leaseStatuses returns the values of --status.
func leaseStatuses() []string {
	return []string{"offered", "bound", "released", "expired", "declined"}
}

// parseStatuses reads the values of --status.
func parseStatuses(c *cobra.Command, words []string) ([]adminv1.LeaseStatus, error) {
	var statuses []adminv1.LeaseStatus
	for _, w := range words {
		n, ok := adminv1.LeaseStatus_value["LEASE_STATUS_"+strings.ToUpper(w)]
		if !ok || n == 0 {
			return nil, cli.Usagef(c, "--status %s: must be one of %s", w, output.Join(leaseStatuses()))
		}
		statuses = append(statuses, adminv1.LeaseStatus(n))
	}
	return statuses, nil
}

// allLeases fetches all pages of a list, up to limit leases; 0 means no limit.
func allLeases(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ListLeasesRequest, limit int,
) (*adminv1.ListLeasesResponse, error) {
	all := &adminv1.ListLeasesResponse{}
	for {
		req.PageSize = leasePage
		if limit > 0 {
			req.PageSize = int32(min(leasePage, limit-len(all.Leases)))
		}
		page, err := inv.API(c).ListLeases(c.Context(), req)
		if err != nil {
			return nil, err
		}
		all.Leases = append(all.Leases, page.GetLeases()...)
		all.NextPageToken = page.GetNextPageToken()
		if all.NextPageToken == "" || limit > 0 && len(all.Leases) >= limit {
			return all, nil
		}
		req.PageToken = all.NextPageToken
		req.Stale = true // The first page was up to date; later ones need not wait for the leader again.
	}
}

// leaseTable prints leases as a table.
func leaseTable(inv *invocation.Invocation, all *adminv1.ListLeasesResponse, wide bool) error {
	if len(all.GetLeases()) == 0 {
		fmt.Fprintln(inv.Err, "no leases")
		return nil
	}
	table := output.Table{Columns: []string{
		"ADDRESS", "STATUS", "HARDWARE", "HOSTNAME", "BOOKED-UNTIL", "+CLIENT", "+SINCE", "+LAST", "+LEASE",
		"REUSABLE", "+CIRCUIT", "+REMOTE", "+RESERVED", "LEASE-ENDS", "+NAME", "+VENDOR-CLASS",
	}}
	for _, l := range all.GetLeases() {
		status := enumWord(l.GetStatus(), "LEASE_STATUS_")
		if l.GetFromBackup() {
			status += "*"
		}
		table.Add(l.GetAddress(), status, hardwareOf(l),
			output.OrNone(l.GetHostname()), output.LeaseUntil(l), output.OrNone(l.GetClient()),
			output.OrNone(output.Clock(l.GetStartTime())),
			output.OrNone(output.Clock(l.GetLastTime())), output.SpanOrInfinite(l.GetLeaseTime()),
			output.OrNone(output.Clock(l.GetReusableTime())),
			output.OrNone(relayValue(l.GetCircuitId())), output.OrNone(relayValue(l.GetRemoteId())),
			yesNo(l.GetReserved()), leaseEnd(l), output.OrNone(output.DeviceName(l)),
			output.OrNone(l.GetVendorClass()))
	}
	if err := table.Print(inv.Out, wide); err != nil {
		return err
	}
	if all.GetNextPageToken() != "" {
		fmt.Fprintln(inv.Err, "there are more leases: use a higher --limit")
	}
	keptNotes(inv, all.GetLeases())
	return nil
}

// hardwareOf returns a client's hardware address or GUID for display, or the identifier of a DHCPv6 client
// that has neither.
func hardwareOf(l *adminv1.Lease) string {
	card := cmp.Or(l.GetHardwareAddress(), l.GetGuid())
	if card == "" && l.Iaid != nil {
		return l.GetClient()
	}
	return output.OrNone(card)
}

// fromBackup describes a lease that the restored cluster has not granted itself.
const fromBackup = "from the backup, not renewed yet"

// keptNotes explains why unused addresses are not yet available to other clients, and how to free them.
func keptNotes(inv *invocation.Invocation, leases []*adminv1.Lease) {
	kept, restored := map[adminv1.LeaseStatus]int{}, 0
	for _, l := range leases {
		if l.GetFromBackup() {
			restored++
		}
		if l.GetReusableTime().AsTime().After(time.Now()) {
			kept[l.GetStatus()]++
		}
	}
	if restored > 0 {
		fmt.Fprintf(inv.Err, "%d marked *: %s; kept for their clients until REUSABLE\n", restored, fromBackup)
	}
	if n := kept[adminv1.LeaseStatus_LEASE_STATUS_RELEASED]; n > 0 {
		fmt.Fprintf(inv.Err, "%d released: kept for the last client until REUSABLE; with early-reuse: on in the "+
			"subnet, later leases are free as soon as they are released\n", n)
	}
	if n := kept[adminv1.LeaseStatus_LEASE_STATUS_DECLINED]; n > 0 {
		fmt.Fprintf(inv.Err, "%d declined: found in use, or quarantined by an operator; out of service until "+
			"REUSABLE; dhcpctl lease clear-declined ends the quarantine, and decline.quarantine sets its "+
			"duration\n", n)
	}
}

// leaseEnd formats the time at which a lease ends for its client.
func leaseEnd(l *adminv1.Lease) string {
	if l.GetEndTime() == nil && l.GetLeaseTime() == nil && l.GetPermanent() &&
		l.GetStatus() == adminv1.LeaseStatus_LEASE_STATUS_BOUND {
		return "never"
	}
	return output.OrNone(output.Clock(l.GetEndTime()))
}

// yesNo formats a boolean as yes or no.
func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// leaseShow returns the command that shows one lease.
func leaseShow(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use:   "show ADDRESS",
		Short: "Show the lease of an address",
		Long: `Show the lease of an address: which client has it, or had it last, and until when. The
output begins with the last message of that client, if a node remembers one. For an
address in a delegated prefix, the router that has the prefix is shown. ADDRESS can also
be the name or the hardware address of a device.`,
		Example: "  dhcpctl lease show 10.67.1.5\n  dhcpctl lease show 2001:db8:1000:ab17::1",
		Args:    cli.Exactly("ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).GetLease(c.Context(),
				&adminv1.GetLeaseRequest{Address: args[0], Stale: inv.Stale})
			if err != nil {
				return err
			}
			fields := output.FieldsOf(resp.GetLease().ProtoReflect())
			if last := resp.GetLastMessage(); last != nil {
				fields = append(fields, output.Field{Name: "last_message", Value: output.FieldsOf(last.ProtoReflect())})
			}
			return inv.ShowFields(fields, func(bool) error {
				lastMessageLine(inv, resp.GetLastMessage())
				return leasePairs(inv, resp.GetLease())
			})
		},
	})
}

// getLease fetches one lease.
func getLease(inv *invocation.Invocation, c *cobra.Command, address string,
) (*adminv1.GetLeaseResponse, error) {
	return inv.API(c).GetLease(c.Context(), &adminv1.GetLeaseRequest{Address: address, Stale: inv.Stale})
}

// leasePairs prints a lease in human-readable form.
func leasePairs(inv *invocation.Invocation, l *adminv1.Lease) error {
	var p output.Pairs
	p.Add("address", l.GetAddress())
	status := enumWord(l.GetStatus(), "LEASE_STATUS_")
	if l.GetFromBackup() {
		status += " (" + fromBackup + ")"
	}
	p.Add("status", status)
	p.Add("client", l.GetClient())
	p.Add("hardware", l.GetHardwareAddress())
	p.Add("GUID", l.GetGuid())
	p.Add("DUID", l.GetDuid())
	if output.DeviceName(l) != l.GetHostname() {
		p.Add("name", output.DeviceName(l))
	}
	p.Add("hostname", l.GetHostname())
	p.Add("subnet", output.OrNone(l.GetSubnet()))
	p.Add("reserved", yesNo(l.GetReserved()))
	p.Add("since", output.Clock(l.GetStartTime()))
	p.Add("last message", output.Clock(l.GetLastTime()))
	p.Add("lease time", output.SpanOrInfinite(l.GetLeaseTime()))
	p.Add("lease ends", leaseEnd(l))
	p.Add("booked until", output.LeaseUntil(l))
	p.Add("reusable from", output.Clock(l.GetReusableTime()))
	p.Add("vendor class", l.GetVendorClass())
	p.Add("circuit id", relayValue(l.GetCircuitId()))
	p.Add("remote id", relayValue(l.GetRemoteId()))
	return p.Print(inv.Out)
}

// leaseRelease returns the command that releases a lease.
func leaseRelease(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:   "release ADDRESS",
		Short: "Release a lease, as its client would",
		Long: `Release a lease, as if its client had released it. The cluster still keeps the address
for this client until the booking and the grace period end, unless early-reuse is on. To
free the address at once, use dhcpctl lease delete --force. ADDRESS can also be a
delegated prefix.`,
		Example: "  dhcpctl lease release 10.67.1.5\n  dhcpctl lease release 2001:db8:1000:ab00::/56",
		Args:    cli.Exactly("ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			req := &adminv1.ReleaseLeaseRequest{Address: args[0], ValidateOnly: inv.DryRun}
			resp, err := inv.API(c).ReleaseLease(c.Context(), req)
			if err != nil {
				return err
			}
			return inv.Report(resp, "lease %s of %s released; other clients can get the address from %s", args[0],
				output.LeaseOwner(resp.GetLease()), output.OrNone(output.Clock(resp.GetLease().GetReusableTime())))
		},
	})
}

// leaseDelete returns the command that deletes a lease.
func leaseDelete(inv *invocation.Invocation) *cobra.Command {
	var force bool
	var without []string
	c := &cobra.Command{
		Use:   "delete ADDRESS",
		Short: "Delete a lease",
		Long: `Delete a lease whose booking, grace period and quarantine have ended. With --force,
delete the lease even earlier, so that another client can get the address at once. Use
--force only if the device is off. Otherwise two devices may use the same address.
ADDRESS can also be a delegated prefix.

While a booking lasts, every node may renew the lease, even without a quorum. So --force
first releases the lease, and deletes it when every node has confirmed the release. The
command is refused while a node is not responding, unless an administrator names that
node with --without-node. The device must then stay off until the time that the command
prints, because that node may still give the address to the device. In subnets with
without-quorum, every node must always confirm.`,
		Example: "  dhcpctl lease delete 10.67.1.5\n  dhcpctl lease delete 10.67.1.5 --force",
		Args:    cli.Exactly("ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			found, err := getLease(inv, c, args[0])
			if err != nil {
				return err
			}
			l := found.GetLease()
			question := "Delete the lease of " + args[0] + "?"
			if l.GetClient() != "" {
				question += " Its last client was " + output.LeaseOwner(l) + "."
			}
			if force {
				question = "Delete the lease of " + args[0] + "? Is " + output.LeaseOwner(l) +
					" off, so that nobody uses it?"
			}
			duty := ""
			if len(without) > 0 {
				if !force {
					return cli.Usagef(c, "%s: --without-node requires --force", c.CommandPath())
				}
				question = offQuestion(without, l.GetAddress(), output.LeaseOwner(l), l.GetReusableTime())
				duty = "; keep that device " + offUntil(l.GetReusableTime())
			}
			if err := inv.Confirm(c, "%s", question); err != nil {
				return err
			}
			resp, err := inv.API(c).DeleteLease(c.Context(), &adminv1.DeleteLeaseRequest{
				Address: args[0], Force: force, ValidateOnly: inv.DryRun, WithoutNodes: without,
				ExpectedClient: cmp.Or(l.GetClient(), lease.NoClient),
			})
			if err != nil {
				return err
			}
			return inv.Report(resp, "lease %s of %s deleted%s", args[0], output.LeaseOwner(resp.GetLease()), duty)
		},
	}
	c.Flags().BoolVar(&force, "force", false, "delete the lease even if the address is still booked; the "+
		"device must be off")
	withoutNodeFlag(c.Flags(), &without)
	return inv.Asks(c)
}

// leaseQuarantine returns the command that takes an address out of service.
func leaseQuarantine(inv *invocation.Invocation) *cobra.Command {
	return inv.Changes(&cobra.Command{
		Use:   "quarantine ADDRESS",
		Short: "Take an address out of service",
		Long: `Take an address out of service, as if a client had found it in use by another device.
Use this command if you know that a device uses the address without a lease. If the
address is leased to a client, the client loses the address when it renews. An IPv6
address can be quarantined only while it is bound.

The setting decline.quarantine determines how long the quarantine lasts. To end the
quarantine earlier, use dhcpctl lease clear-declined.

Within one hour, probes and this command together take at most 10% of a pool's addresses
out of service, or four addresses if that is more. This limit concerns only free
addresses. To block more addresses, exclude them from the pool.`,
		Example: "  dhcpctl lease quarantine 10.67.1.9",
		Args:    cli.Exactly("ADDRESS"),
		RunE: func(c *cobra.Command, args []string) error {
			resp, err := inv.API(c).QuarantineLease(c.Context(),
				&adminv1.QuarantineLeaseRequest{Address: args[0], ValidateOnly: inv.DryRun})
			if err != nil {
				return err
			}
			until := output.OrNone(output.Clock(resp.GetLease().GetReusableTime()))
			return inv.Report(resp, "%s out of service until %s", args[0], until)
		},
	})
}

// relayValue returns a circuit ID or remote ID as it can be typed into a reservation.
func relayValue(shown string) string { return config.FormatRelayValue(shown) }

// leaseClearDeclined returns the command that ends quarantines.
func leaseClearDeclined(inv *invocation.Invocation) *cobra.Command {
	var all, force bool
	c := &cobra.Command{
		Use:   "clear-declined [ADDRESS]",
		Short: "Put declined addresses back into service",
		Long: `End the quarantine of a declined address, or of all declined addresses with --all. An
address is usually declined because another device uses it, so find that device first.
If a probe has found the device's hardware address, dhcpctl lease list --status declined
shows it.

An address that a client has declined is still booked for that client, usually for twice
the lease time. Other clients get the address only after that booking has ended. --force
ends these bookings too, like dhcpctl lease delete --force. Use it only if no device uses
the addresses, including addresses that you have quarantined yourself. All nodes must be
running.`,
		Example: `  dhcpctl lease list --status declined
  dhcpctl lease clear-declined 10.67.1.5
  dhcpctl lease clear-declined --all --force`,
		Args: cli.Between(0, "ADDRESS"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			address := strings.Join(args, "")
			switch {
			case all == (len(args) == 1):
				return cli.Usagef(c, "%s: either ADDRESS or --all is required", c.CommandPath())
			case force:
				err = inv.Confirm(c,
					"Free %s at once? If a device still uses one, two devices can have the same address.",
					cmp.Or(address, "all declined addresses"))
			case all:
				err = inv.Confirm(c, "Put all declined addresses back into service?")
			}
			if err != nil {
				return err
			}
			resp, err := inv.APIWithin(c, invocation.WaitLong).ClearDeclined(c.Context(),
				&adminv1.ClearDeclinedRequest{Address: address, ValidateOnly: inv.DryRun, Force: force})
			if err != nil {
				return err
			}
			return inv.Report(resp, "%s", describeCleared(resp, cmp.Or(address, "--all")))
		},
	}
	c.Flags().BoolVar(&all, "all", false, "put all declined addresses back into service")
	c.Flags().BoolVar(&force, "force", false, "also end the bookings, so that the addresses are free at once")
	return inv.Asks(c)
}

// describeCleared says which addresses were cleared, and when they are free. argument selects them in a
// command.
func describeCleared(resp *adminv1.ClearDeclinedResponse, argument string) string {
	text := "no address is declined"
	if cleared := resp.GetAddresses(); resp.GetBooked() == 0 && len(cleared) > 0 {
		return "back in service: " + output.Join(cleared)
	} else if len(cleared) > 0 {
		text = "quarantine ended: " + output.Join(cleared)
	}
	if resp.GetBooked() == 0 {
		return text
	}
	first, last := resp.GetFirstFreeTime(), resp.GetLastFreeTime()
	when := "free for other clients between " + output.Clock(first) + " and " + output.Clock(last)
	if last == nil {
		when = "some of them permanently"
	} else if first.GetSeconds() == last.GetSeconds() {
		when = "free for other clients at " + output.Clock(last)
	}
	return fmt.Sprintf("%s\nstill booked for the clients that declined: %d, %s\n"+
		"if no device uses them, free them now: dhcpctl lease clear-declined %s --force", text,
		resp.GetBooked(), when, argument)
}
