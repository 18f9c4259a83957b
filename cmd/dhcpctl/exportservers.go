package main

import (
	"cmp"
	"io"
	"net/netip"
	"slices"
	"uuid"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/internal/readtext"
	"port67/ops/exporter"
	"port67/ops/importer/kea"
	"port67/server/dhcp/classify"
	"port67/storage/config"
)

// exportISC returns the command that exports leases to ISC dhcpd.
func exportISC(inv *invocation.Invocation) *cobra.Command {
	j := &exportJob{inv: inv}
	c := j.command(&cobra.Command{
		Short: "Export the leases in the format of ISC dhcpd",
		Long: `Export the leases as records for the lease file of ISC dhcpd. Stop dhcpd, and append the
records to its file. For a failover pair, append them to the files of both servers.`,
		Example: `  dhcpctl export isc leases --out back.leases
  dhcpctl export isc leases --ipv6 --subnet 2001:db8:67::/64 --out back6.leases`,
	}, func(w io.Writer) error {
		if j.ipv6 {
			return exporter.WriteISC6(w, j.leases, &j.report)
		}
		return exporter.WriteISC4(w, j.leases, &j.report)
	})
	j.separateFamilies(c, "dhcpd -6")
	return c
}

// exportDnsmasq returns the command that exports leases to dnsmasq.
func exportDnsmasq(inv *invocation.Invocation) *cobra.Command {
	j := &exportJob{inv: inv}
	return j.command(&cobra.Command{
		Short: "Export the leases in the format of dnsmasq",
		Long: `Export the IPv4 and IPv6 addresses as a lease file of dnsmasq. The duid line has the first
of the server-duids, or else a new DUID. dnsmasq does not start if its file has more
leases than dhcp-lease-max, which is 1000 by default.`,
		Example: "  dhcpctl export dnsmasq leases --subnet 10.67.0.0/16 --out back.dnsmasq",
	}, func(w io.Writer) error {
		id := uuid.New()
		duid := append([]byte{0, 4}, id[:]...) // a DUID-UUID (RFC 6355)
		if len(j.serverDUIDs) > 0 {
			duid = j.serverDUIDs[0]
		}
		return exporter.WriteDnsmasq(w, j.leases, duid, &j.report)
	})
}

// exportMicrosoft returns the command that exports leases to a Windows DHCP server.
func exportMicrosoft(inv *invocation.Invocation) *cobra.Command {
	j := &exportJob{inv: inv}
	return j.command(&cobra.Command{
		Short: "Export the leases as a table for Add-DhcpServerv4Lease",
		Long: `Export the IPv4 leases as a CSV file whose columns are parameters of the PowerShell cmdlet
Add-DhcpServerv4Lease. The times are in UTC.`,
		Example: "  dhcpctl export microsoft leases --subnet 10.67.0.0/16 --out back.csv",
	}, func(w io.Writer) error { return exporter.WriteWindows(w, j.leases, &j.report) })
}

// exportKea returns the command that exports leases to Kea.
func exportKea(inv *invocation.Invocation) *cobra.Command {
	j := &exportJob{inv: inv}
	var ids string
	c := j.command(&cobra.Command{
		Short: "Export the leases in Kea's format",
		Long: `Export the leases as a CSV file for Kea's memfile backend.

Kea identifies subnets by ID. The export uses the kea-id of each subnet, or the IDs in
the Kea configuration file that you give with --ids. That file must have the subnets of all
exported leases. Subnets that have no ID are numbered in ascending order, and Kea then
needs the setting "sanity-checks": {"lease-checks": "fix"}. That setting does not correct
delegated prefixes, so their subnets need IDs.`,
		Example: `  dhcpctl export kea leases --ids kea-dhcp4.conf --out kea-leases4.csv
  dhcpctl export kea leases --ipv6 > kea-leases6.csv`,
	}, func(w io.Writer) error {
		if err := j.setKeaIDs(ids); err != nil {
			return err
		}
		if j.ipv6 {
			return exporter.WriteKea6(w, j.leases)
		}
		return exporter.WriteKea4(w, j.leases)
	})
	j.separateFamilies(c, "kea-dhcp6")
	c.Flags().StringVar(&ids, "ids", "", "Kea configuration file from which to read the subnet IDs")
	return c
}

// setKeaIDs gives each lease the ID of its subnet. The IDs come from a Kea configuration file if one is
// given, and otherwise from the cluster's configuration.
func (j *exportJob) setKeaIDs(file string) error {
	known := make(map[netip.Prefix]uint32)
	subnets := j.subnets
	if file != "" {
		in, err := readKeaConfig(file)
		if err != nil {
			return err
		}
		conf, _ := config.Compile(in.Config) // Import has validated it.
		known, subnets = in.SubnetIDs, conf.Subnets()
		j.keepSubnetsOf(conf, known, file)
	}
	for _, s := range subnets {
		if s.KeaID != 0 {
			known[s.Prefix] = s.KeaID
		}
	}
	numbers := numberSubnets(subnets, known, j.ipv6)
	for i := range j.leases {
		l := &j.leases[i]
		l.SubnetID = numbers[l.Subnet]
		if known[l.Subnet] == 0 {
			j.report.Notes.Add(l, `in subnets without an ID, so Kea needs "lease-checks": "fix"`)
		}
	}
	return nil
}

// readKeaConfig imports a Kea configuration file.
func readKeaConfig(file string) (*kea.Imported, error) {
	var files readtext.Set
	defer files.Reset()
	b, err := files.Named(file, readtext.Foreign)
	if err != nil {
		return nil, err
	}
	in, err := kea.Import(file, b, files.Include, classify.Accept)
	return in, cmp.Or(files.Refusal(), err)
}

// keepSubnetsOf moves each lease to its subnet in Kea's configuration, and drops the leases that have none.
func (j *exportJob) keepSubnetsOf(conf *config.Compiled, ids map[netip.Prefix]uint32, file string) {
	kept := j.leases[:0]
	for _, l := range j.leases {
		if s, ok := conf.SubnetOf(l.Addr); ok {
			l.Subnet = s.Home().Prefix
		} else if ids[l.Subnet] == 0 {
			j.report.LeftOut.Add(&l, "in no subnet of "+file+": add the subnet there, or name the others with "+
				"--subnet")
			continue
		}
		kept = append(kept, l)
	}
	j.leases = kept
}

// numberSubnets returns an ID for each subnet of one IP version, and last for the invalid prefix of leases
// without a subnet. Subnets without a known ID get the lowest free numbers.
func numberSubnets(subnets []*config.CompiledSubnet, known map[netip.Prefix]uint32, ipv6 bool,
) map[netip.Prefix]uint32 {
	out, taken := make(map[netip.Prefix]uint32), map[uint32]bool{0: true}
	for p, id := range known {
		if p.Addr().Is6() == ipv6 {
			out[p], taken[id] = id, true
		}
	}
	var prefixes []netip.Prefix
	for _, s := range subnets {
		if s.Prefix.Addr().Is6() == ipv6 {
			prefixes = append(prefixes, s.Prefix)
		}
	}
	next := uint32(0)
	for _, p := range slices.Concat(prefixes, []netip.Prefix{{}}) {
		if out[p] != 0 {
			continue
		}
		for taken[next] {
			next++
		}
		out[p], taken[next] = next, true
	}
	return out
}
