package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"net/netip"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/apijson"
	"port67/internal/csvfile"
	"port67/internal/readtext"
	"port67/ops/importer"
	"port67/ops/importer/kea"
	adminv1 "port67/proto/admin/v1"
	"port67/server/dhcp/classify"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/lease"
)

// exportNoun returns the commands that export data to other servers and programs.
func exportNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("export", "Export leases to Kea or to a spreadsheet",
		`Export leases to Kea or to a spreadsheet. To read the leases or the configuration in
your own programs, use dhcpctl lease list -o json or dhcpctl config show.`,
		exportCSV(inv), cli.Noun("kea", "Export to Kea DHCPv4",
			"Export to Kea DHCPv4.", exportKeaLeases(inv)))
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

// exportKeaLeases returns the command that exports leases as a Kea memfile.
func exportKeaLeases(inv *invocation.Invocation) *cobra.Command {
	var out, ids string
	c := &cobra.Command{
		Use:   "leases",
		Short: "Export the leases in Kea's format",
		Long: `Export the leases as a CSV file for Kea's memfile backend, to migrate back to Kea or to
another server. In the file, bound and released leases expire when their booking ends,
and declined leases expire when their address becomes reusable. Offers, expired leases,
IPv6 leases and leases in subnets without an ID are left out.

Kea identifies subnets by ID. The export uses the kea-id of each subnet, or the IDs in
the Kea configuration file that you give with --ids. Without --ids, subnets that have no
kea-id are numbered in ascending order, and Kea needs the setting
"sanity-checks": {"lease-checks": "fix"}.`,
		Example: `  dhcpctl export kea leases --ids kea-dhcp4.conf --out kea-leases4.csv
  dhcpctl export kea leases > kea-leases4.csv`,
		Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			numbers, err := subnetIDs(inv, c, ids)
			if err != nil {
				return err
			}
			all, err := allLeases(inv, c, &adminv1.ListLeasesRequest{Stale: inv.Stale}, 0)
			if err != nil {
				return err
			}
			return writeExport(inv, out, all.GetLeases(), numbers)
		},
	}
	c.Flags().StringVar(&out, "out", "", "write to this new file (default: standard output)")
	c.Flags().StringVar(&ids, "ids", "", "Kea configuration file from which to read the subnet IDs")
	return inv.Reads(c)
}

// subnetIDs returns the Kea IDs of the subnets. They come from a Kea configuration file if one is given, and
// otherwise from the active configuration.
func subnetIDs(inv *invocation.Invocation, c *cobra.Command, file string) (map[string]uint32, error) {
	out := make(map[string]uint32)
	if file != "" {
		var files readtext.Set
		defer files.Reset()
		b, err := files.Named(file, readtext.Foreign)
		if err != nil {
			return nil, err
		}
		in, err := kea.Import(file, b, files.Include, classify.Accept)
		if err := cmp.Or(files.Refusal(), err); err != nil {
			return nil, err
		}
		for p, id := range in.SubnetIDs {
			out[p.String()] = id
		}
		return out, nil
	}
	r, err := configchange.Revision(inv, c, 0)
	if err != nil {
		return nil, err
	}
	conf, problems := configfile.Decode("the active configuration", []byte(r.GetSource()))
	if conf == nil {
		return nil, fmt.Errorf("%s: the node runs a newer release than this dhcpctl; use the dhcpctl of "+
			"that release",
			problems[0])
	}
	compiled, _ := config.Compile(conf) // Decode has validated it.
	return numberSubnets(compiled.Subnets()), nil
}

// numberSubnets returns the kea-id of each IPv4 subnet. Subnets without a kea-id get the lowest free numbers.
func numberSubnets(subnets []*config.CompiledSubnet) map[string]uint32 {
	out, taken := make(map[string]uint32), map[uint32]bool{0: true}
	for _, s := range subnets {
		if s.Prefix.Addr().Is4() {
			out[s.Prefix.String()], taken[s.KeaID] = s.KeaID, true
		}
	}
	next := uint32(0)
	for _, s := range subnets {
		if s.KeaID == 0 && s.Prefix.Addr().Is4() {
			for taken[next] {
				next++
			}
			out[s.Prefix.String()], taken[next] = next, true
		}
	}
	return out
}

// writeExport writes leases to a file, or to standard output.
func writeExport(inv *invocation.Invocation, name string, leases []*adminv1.Lease, ids map[string]uint32,
) error {
	w := output.Raw(inv.Out)
	if name != "" {
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return fmt.Errorf("%w: remove it, or choose another name", err)
		}
		defer f.Close() // Write errors are reported by Flush.
		w = f
	}
	out := kea.NewLeaseWriter(w)
	var written, left uint64
	for _, l := range leases {
		k, ok := keaLease(l, ids)
		if !ok {
			left++
			continue
		}
		out.Write(k)
		written++
	}
	if err := out.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(inv.Err, "%s exported, %d left out: offers, expired leases, IPv6 leases, and leases in subnets "+
		"without an ID\n", output.Count(written, "lease"), left)
	return nil
}

// keaLease converts a lease to Kea's form, and returns false if Kea cannot use it. The lifetime runs from the
// client's last message to the end of the booking, so that Kea keeps the address for the whole booking.
func keaLease(l *adminv1.Lease, ids map[string]uint32) (*importer.Lease, bool) {
	a, err := netip.ParseAddr(l.GetAddress())
	id, numbered := ids[l.GetSubnet()]
	if err != nil || !a.Is4() || !numbered {
		return nil, false
	}
	out := &importer.Lease{
		Addr: a, SubnetID: id, Hostname: l.GetHostname(), RelayInfo: l.GetRelayAgentInfo(),
		Expire: l.GetBookedTime().GetSeconds(),
	}
	switch l.GetStatus() {
	case adminv1.LeaseStatus_LEASE_STATUS_BOUND, adminv1.LeaseStatus_LEASE_STATUS_RELEASED:
	case adminv1.LeaseStatus_LEASE_STATUS_DECLINED:
		out.Declined, out.Expire = true, l.GetReusableTime().GetSeconds()
	default:
		return nil, false
	}
	if !out.Declined {
		out.CHAddr, _ = configfile.ParseHardware(l.GetHardwareAddress()) // An empty address stays empty.
		key, err := lease.ParseKey(l.GetClient())
		if err != nil {
			return nil, false
		}
		if _, hw, ok := key.Hardware(); ok {
			out.CHAddr = hw
		} else {
			out.ClientID = key.Identifier()
		}
	}
	heard := l.GetLastTime().GetSeconds()
	if l.GetPermanent() {
		out.Lifetime, out.Expire = math.MaxUint32, heard+math.MaxUint32
		return out, true
	}
	out.Lifetime = uint32(min(max(out.Expire-heard, 1), math.MaxUint32-1))
	return out, true
}
