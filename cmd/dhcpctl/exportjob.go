package main

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/ops/exporter"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/config"
)

// exportHelp is the part of the help text that is the same for all servers.
const exportHelp = `

A lease ends at the time from which the cluster would give its address to another client.
So released and declined addresses are exported too, and so are leases in their grace
period. Remove the subnets from the configuration first, so that no node grants a lease
after the export. Do not export a subnet that the old server already serves, because its
own leases are newer. The exit code is 1 if the format cannot hold a running lease; the
other leases are written nevertheless.`

// exportJob is an export of leases to another DHCP server.
type exportJob struct {
	inv      *invocation.Invocation
	out      string   // --out
	only     []string // --subnet
	ipv6     bool     // --ipv6
	separate bool     // the server has one file for each IP version

	leases      []exporter.Lease
	subnets     []*config.CompiledSubnet // the configured subnets, and then the removed subnets of leases
	serverDUIDs [][]byte
	report      exporter.Report
	skipped     exporter.Reasons // running leases that the flags exclude, perhaps by mistake
}

// command completes the command leases of one server. write writes j.leases in the server's format.
func (j *exportJob) command(c *cobra.Command, write func(io.Writer) error) *cobra.Command {
	c.Use = "leases"
	c.Long += exportHelp
	c.Args = cli.Exactly()
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := j.read(c); err != nil {
			return err
		}
		selected := len(j.leases)
		if err := j.save(write); err != nil {
			return err
		}
		return j.summarize(selected)
	}
	c.Flags().StringVar(&j.out, "out", "", "write to this new file (default: standard output)")
	c.Flags().StringSliceVar(&j.only, "subnet", nil,
		"only addresses in this prefix, and the prefixes that its subnets delegate; can be repeated")
	return j.inv.Reads(c)
}

// separateFamilies adds --ipv6 for a server whose DHCPv6 program has its own lease file.
func (j *exportJob) separateFamilies(c *cobra.Command, program string) {
	j.separate = true
	c.Flags().BoolVar(&j.ipv6, "ipv6", false, "export the IPv6 addresses and delegated prefixes, for "+program)
}

// read fetches the running leases that the flags select.
func (j *exportJob) read(c *cobra.Command) error {
	only, err := j.parseSubnets(c)
	if err != nil {
		return err
	}
	all, err := allLeases(j.inv, c, &adminv1.ListLeasesRequest{Stale: j.inv.Stale}, 0)
	if err != nil {
		return err
	}
	now := time.Now().Unix()
	ended := func(l *adminv1.Lease) bool { return !exporter.Running(l, now) }
	running := slices.DeleteFunc(all.GetLeases(), ended)
	leases := make([]exporter.Lease, len(running))
	for i, l := range running {
		if leases[i], err = exporter.LeaseOf(l); err != nil {
			return err
		}
	}
	if err := j.findSubnets(c, leases); err != nil {
		return err
	}
	j.leases = leases[:0]
	for i := range leases {
		if j.selects(&leases[i], running[i], only) {
			j.leases = append(j.leases, leases[i])
		}
	}
	for _, text := range j.only {
		if !only.used[netip.MustParsePrefix(text)] {
			fmt.Fprintf(j.inv.Err, "warning: --subnet %s has no running lease\n", text)
		}
	}
	return nil
}

// selects reports whether the flags select l, and notes what the operator must know about l.
func (j *exportJob) selects(l *exporter.Lease, listed *adminv1.Lease, only *prefixSet) bool {
	served := listed.GetSubnet() != ""
	switch {
	case j.separate && l.Addr.Is6() && !j.ipv6:
		j.skipped.Add(l, "IPv6 needs a second export, with --ipv6")
		return false
	case j.separate && l.Addr.Is4() && j.ipv6:
		return false
	case len(j.only) > 0 && !only.selects(l):
		if !served {
			j.skipped.Add(l, "outside --subnet, and not served by the cluster: another server must have them")
		}
		return false
	}
	if served {
		j.report.Notes.Add(l, "in subnets that the cluster still serves, so the file lacks any later lease")
	}
	if listed.GetFromBackup() {
		j.report.Notes.Add(l, "restored from a backup, so the file lacks the leases that were granted after it")
	}
	return true
}

// save calls write with standard output, or with the new file of --out. It leaves no incomplete file.
func (j *exportJob) save(write func(io.Writer) error) error {
	if j.out == "" {
		return write(output.Raw(j.inv.Out))
	}
	f, err := os.OpenFile(j.out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%w: remove it, or choose another name", err)
	}
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Close()); err != nil {
		return errors.Join(err, os.Remove(j.out))
	}
	return nil
}

// summarize prints the counts, and returns an error if the export lacks one of the selected leases.
func (j *exportJob) summarize(selected int) error {
	left := j.report.LeftOut.Total()
	fmt.Fprintln(j.inv.Err, output.Count(uint64(selected)-left, "lease"), "exported")
	list := func(format string, reasons exporter.Reasons) {
		for _, r := range reasons {
			fmt.Fprintf(j.inv.Err, format, output.Count(r.Count, "lease"), r.First, r.Why)
		}
	}
	list("note: %s, such as %s: %s\n", j.report.Notes)
	list("warning: %s left out, such as %s: %s\n", slices.Concat(j.skipped, j.report.LeftOut))
	if j.inv.Stale {
		fmt.Fprintln(j.inv.Err, "warning: with --stale, the file lacks the leases that this node has not received")
	}
	if left > 0 {
		return fmt.Errorf("the export lacks %s: make sure that no server gives these addresses to other clients",
			output.Count(left, "running lease"))
	}
	return nil
}
