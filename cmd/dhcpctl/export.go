package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	"port67/internal/apijson"
	"port67/internal/csvfile"
	adminv1 "port67/proto/admin/v1"
)

// exportNoun returns the commands that export data to other servers and programs.
func exportNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("export", "Export leases to another DHCP server or to a spreadsheet",
		`Export leases to another DHCP server or to a spreadsheet. To read the leases or the
configuration in your own programs, use dhcpctl lease list -o json or dhcpctl config show.`,
		exportCSV(inv),
		cli.Noun("kea", "Export to Kea", "Export to Kea.", exportKea(inv)),
		cli.Noun("isc", "Export to ISC dhcpd", "Export to ISC dhcpd.", exportISC(inv)),
		cli.Noun("dnsmasq", "Export to dnsmasq", "Export to dnsmasq.", exportDnsmasq(inv)),
		cli.Noun("microsoft", "Export to a Windows DHCP server", "Export to a Windows DHCP server.",
			exportMicrosoft(inv)))
}

// exportCSV returns the command that exports leases for a spreadsheet.
func exportCSV(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use:   "csv",
		Short: "Export the leases as CSV",
		Long: `Export the leases as CSV, for a spreadsheet. The columns are the fields of lease list -o
json, except blocked_address.`,
		Example: "  dhcpctl export csv > leases.csv",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := allLeases(inv, c, &adminv1.ListLeasesRequest{Stale: inv.Stale}, 0)
			if err != nil {
				return err
			}
			return writeLeaseTable(inv.Out, all.GetLeases())
		},
	})
}

// leaseColumns are the columns of an export, which are fields of the API's Lease message. Programs read these
// files, so a new column goes to the end.
const leaseColumns = "address status client hardware_address hostname subnet reserved start_time last_time " +
	"lease_time booked_time reusable_time permanent circuit_id remote_id relay_agent_info duid iaid " +
	"from_backup end_time reservation_name device_name vendor_class guid"

// writeLeaseTable writes leases as CSV.
func writeLeaseTable(w io.Writer, leases []*adminv1.Lease) error {
	fields := (&adminv1.Lease{}).ProtoReflect().Descriptor().Fields()
	names := strings.Fields(leaseColumns)
	rows := [][]string{names}
	for _, l := range leases {
		m := l.ProtoReflect()
		row := make([]string, len(names))
		for i, name := range names {
			if fd := fields.ByTextName(name); !fd.HasPresence() || m.Has(fd) {
				row[i] = fmt.Sprint(apijson.Plain(fd, m.Get(fd)))
			}
		}
		rows = append(rows, row)
	}
	return csvfile.Write(w, rows)
}
