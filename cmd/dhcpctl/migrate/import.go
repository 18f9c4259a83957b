// Package migrate has the commands of dhcpctl for a move from another DHCP server: import copies its
// configuration and leases, sync follows its files, and rehearse compares its answers with ours.
//
// # Imports and edits
//
// An import is not based on the account's last file if the operator has edited that file. If neither the base
// revision nor the current revision is an unedited import, import --apply treats every change as the loss of
// an edit, because the text before the edits is not stored. Added reservations are exempt if the old server's
// files have changed. If no stored revision is from an import, only the rules of "config apply" hold, because
// a script may replace its own file with a first import. A text from sync counts as edited, because it has
// the settings of the site file. dhcpctl makes this check, because the node cannot distinguish an import from
// a file whose author has reverted the edits.
//
// # Leases
//
// The leases go in before the configuration, because nodes answer on a link as soon as it has a subnet.
// Closing the pools after each import instead would make a site without a lease file wait for two lease
// times. dhcpctl sends four pages of leases at a time, which fills batches and leaves room for clients.
//
// # Sync
//
// "dhcpctl sync" runs on the provisioning host, so the nodes need no OMAPI, and accept its files during an
// upgrade, too. The decoder reads the site file on top of the converted configuration. So the merge knows
// every key and every spelling of an option, and each problem has its line in the site file. The merge
// compares subnets by prefix, shared networks by name, and options by code. A subnet that is only in the site
// file is added, even if its prefix is merely mistyped.
//
// Only Warewulf has been tested as a complete system. The tests use the templates of Cobbler, Warewulf,
// Bifrost and Metal3, the example file of FAI, xCAT's generator for Kea, and the OMAPI statements of Foreman
// and xCAT. The test files for Ironic are modelled on its source code.
//
// The base revision for concurrent edits is the last revision that equalled the files. The account's last
// file counts only if sync has written it, because a person may use the same account. A run finds that
// revision by its comment, or in the state folder if the run had nothing to apply. So a run that is killed
// leaves nothing to repair.
//
// A run takes nothing away while the kernel knows a writer of a file. A longer wait would still be a guess.
// A run removes hosts only if two readings of the files lack the same hosts, and if the files were not
// written for a second after the first reading. The files of the command line stay open during that second,
// so a generator that renames complete files is never waited for.
//
// A lease that loses its reservation never causes a refusal, because deleting a running host is daily work.
// So only a run that a person reads asks for the forecast.
//
// A run tells the cluster its interval, as the key every of an inventory does. The cluster does not infer the
// interval from the runs, because a hook that runs often for an hour would look like a timer that has then
// stopped. The unit asks systemd whether its timer is active, because hooks start the same unit.
//
// "dhcpctl sync schedule" writes drop-ins instead of whole units, so that an upgrade of the package can still
// change the limits of the service.
//
// This package is a shell.
package migrate

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"port67/cmd/dhcpctl/configchange"
	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/internal/cli"
	"port67/internal/humanize"
	"port67/internal/readtext"
	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	"port67/ops/importer/microsoft"
	"port67/ops/importer/syncguard"
	adminv1 "port67/proto/admin/v1"
	"port67/server/dhcp/classify"
	"port67/storage/config"
)

const (
	// importPage is the number of leases that are sent in one call.
	importPage = 500
	// reservationPage is the number of reservations that are requested in one call.
	reservationPage = 5000
	// importCalls is the number of concurrent calls. A node prepares some calls while it commits the others.
	importCalls = 4
)

// leasesHelp is the paragraph on the order of the steps in the help of each import.
const leasesHelp = `Import the leases before you apply the configuration, because the nodes answer clients as
soon as they have a subnet. With --apply, the command keeps this order itself. To move one
VLAN at a time, name its prefixes with --subnet. You can repeat the import. The exit code
is 1 if the cluster refuses a running lease, or if --subnet matches no lease.`

// ImportNoun returns the commands that import from other servers. importCSV is the verb for spreadsheets,
// which belongs with the reservations and their sources.
func ImportNoun(inv *invocation.Invocation, importCSV *cobra.Command) *cobra.Command {
	return cli.Noun("import", "Import from another DHCP server or a spreadsheet",
		`Import the configuration, reservations and leases of another DHCP server, or
reservations from a spreadsheet. docs/operations contains a guide for each server,
including the steps for the switchover.`,
		importKea(inv), importISC(inv),
		importMicrosoft(inv), importDnsmasq(inv), importCSV)
}

// importJob holds the inputs, options and results of one import.
type importJob struct {
	tests   *classify.Memo // checks the tests of classes
	edit    configchange.Flags
	server  string // name of the old server, for messages
	command string // name of the subcommand of import
	// translate converts a configuration file of the old server. readLeases adds the leases from a lease file.
	translate  func(name string, src []byte) (*kea.Imported, error)
	readLeases func(name string, to *importer.Leases) error
	host       syncguard.Host // provides the files, folders and names to which the configuration refers
	files      *readtext.Set  // reads the input files
	site       importer.Site
	// limit is the limit for the configuration file.
	limit readtext.Limit

	config, out string
	// devices is the CSV file to which reservations are written, or empty if they become part of the
	// configuration. records are the reservations for that file.
	devices            string
	records            []*adminv1.Reservation
	beside             []string // configuration files of the old server's other daemons
	leases             []string
	apply, strict, all bool
	duids              []string // files with the DUID of the old server
	hosts              []string // lease files of which only the hosts are imported
	resolve, local     bool
	stableNames        bool // see isc.Sources
	refusesEmpty       bool // an empty input file is taken for one that is being written
	// at is the time at which lease files are read, if that is not the present.
	at time.Time
	// imports is set if the leases go to a cluster. A rehearsal keeps their times, which match its capture.
	imports bool
	// subnets are the values of subnetFlags, to which the import of leases is limited.
	subnetFlags []string
	subnets     []namedSubnet

	report  importer.Report
	made    *config.Config   // the converted configuration
	planned *config.Compiled // made, if leases are imported with it
	source  string           // the text of made
	nothing error            // why made would assign no addresses; nil if it would assign some
	leaseCounts
}

// now returns the time at which lease files are read, in seconds since 1970.
func (k *importJob) now() int64 {
	if k.at.IsZero() {
		return time.Now().Unix()
	}
	return k.at.Unix()
}

// readSources returns all configuration files, beginning with the given one, and the files with DUIDs.
func (k *importJob) readSources(name string, src []byte) (files, duids []importer.File, err error) {
	all := []importer.File{{Name: name, Text: src}}
	for i, file := range slices.Concat(k.beside, k.duids) {
		limit := k.limit
		if i >= len(k.beside) {
			limit = readtext.Records // dhcpd has its DUID in its lease file.
		}
		text, err := k.readInput(file, limit)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, importer.File{Name: file, Text: text})
	}
	n := 1 + len(k.beside)
	return all[:n:n], all[n:], nil
}

// thisHost returns the access to the files and the resolver of this machine.
func (k *importJob) thisHost() syncguard.Host {
	return syncguard.Host{Open: k.files.Include, List: k.files.List, Lookup: lookup}
}

// newJob returns an import from a server, without the functions that convert its files.
func newJob(server, command string) *importJob {
	k := &importJob{server: server, command: command, files: new(readtext.Set), limit: readtext.Foreign}
	k.host = k.thisHost()
	k.tests = classify.NewMemo(nil)
	return k
}

// keaJob returns an import from Kea.
func keaJob() *importJob {
	k := newJob("Kea", "kea")
	k.limit = readtext.Document // The importer reads no more.
	k.readLeases = readMemfile
	k.translate = func(name string, src []byte) (*kea.Imported, error) {
		files, duids, err := k.readSources(name, src)
		if err != nil {
			return nil, err
		}
		from := kea.Sources{Files: files, ServerDUIDs: duids, Open: k.host.Open, Site: k.site}
		return kea.ImportFrom(from, k.tests.Accept)
	}
	return k
}

// importKea returns the command that imports from Kea.
func importKea(inv *invocation.Invocation) *cobra.Command {
	k := keaJob()
	c := importCommand(inv, k, &cobra.Command{
		Use:   "kea [FILE] [FILE] [FILE]",
		Short: "Import from Kea",
		Long: `Convert a Kea configuration. FILE is the configuration file of kea-dhcp4 or kea-dhcp6.
If you run both servers, give both files, because the cluster has one configuration for
IPv4 and IPv6, and --apply replaces the whole configuration. If Kea updates the DNS,
also give the configuration file of kea-dhcp-ddns.

By default the result is printed. --out writes the result to a file, and --apply applies
it to the cluster at once. A report shows what was changed or could not be imported,
with the line, the reason and any remedy. If a class cannot be imported, the pools that
depend on it are left out, so that their addresses do not go to the wrong clients.

--leases imports the leases, so that clients keep their addresses. Stop Kea first. Give
the lease file of Kea's memfile backend; its cleanup files (.completed, .2, .1) are also
read.

` + leasesHelp + `

DHCPv6 clients renew with the server whose DUID they know. --server-duid imports Kea's
DUID, so that the cluster answers these renewals. Otherwise the clients get no answer
until they rebind.`,
		Example: `  dhcpctl import kea /etc/kea/kea-dhcp4.conf --out dhcp.yaml
  dhcpctl import kea /etc/kea/kea-dhcp4.conf --apply --leases /var/lib/kea/kea-leases4.csv
  dhcpctl import kea --leases /var/lib/kea/kea-leases4.csv
  dhcpctl import kea /etc/kea/kea-dhcp4.conf /etc/kea/kea-dhcp6.conf --out dhcp.yaml \
    --server-duid /var/lib/kea/kea-dhcp6-serverid`,
	})
	c.Args = cli.Between(0, "FILE", "FILE", "FILE")
	k.keaFlags(c.Flags())
	return c
}

func (k *importJob) keaFlags(f *pflag.FlagSet) {
	f.StringArrayVar(&k.duids, "server-duid", nil, "import the DUID of kea-dhcp6 from this file, "+
		kea.ServerDUIDFile+"; for a failover pair give the flag twice, with the file of each server")
}

// iscJob returns an import from ISC dhcpd.
func iscJob() *importJob {
	k := newJob("ISC dhcpd", "isc")
	k.limit = readtext.Document // The importer reads no more.
	k.readLeases = k.readISCLeases
	k.translate = func(name string, src []byte) (*kea.Imported, error) {
		files, duids, err := k.readSources(name, src)
		if err != nil {
			return nil, err
		}
		from := isc.Sources{Files: files, ServerDUIDs: duids, Open: k.host.Open, Leases: make(map[string][]byte)}
		from.StableNames = k.stableNames
		from.Site = k.site
		if k.resolve {
			from.Lookup = k.host.Lookup
		}
		for _, file := range slices.Concat(k.leases, k.hosts) {
			kept, err := k.readInput(file, readtext.Records)
			if err != nil {
				return nil, err
			}
			if len(kept) > 0 { // A new dhcpd has an empty file.
				from.Leases[file] = kept
			}
		}
		return isc.ImportFrom(from, k.tests.Accept)
	}
	return k
}

// importISC returns the command that imports from ISC dhcpd.
func importISC(inv *invocation.Invocation) *cobra.Command {
	k := iscJob()
	c := importCommand(inv, k, &cobra.Command{
		Use:   "isc [FILE] [FILE]",
		Short: "Import from ISC dhcpd",
		Long: `Convert an ISC dhcpd configuration. FILE is the configuration file of dhcpd. If a second
dhcpd runs for DHCPv6, also give its file, because the cluster has one configuration for
IPv4 and IPv6, and --apply replaces the whole configuration.

By default the result is printed. --out writes the result to a file, and --apply applies
it to the cluster at once. A report shows what was changed or could not be imported,
with the line, the reason and any remedy. If Port67 cannot tell which clients may use a
pool, the pool is left out, so that its addresses do not go to the wrong clients.

By default, host names that are used instead of addresses are left out. With --resolve,
they are looked up once, during the import. Hosts that dhcpd stores in its lease file
become reservations if you give --hosts or --leases together with FILE.

--leases imports the leases, so that clients keep their addresses. Stop dhcpd first.

` + leasesHelp + `

DHCPv6 clients renew with the server whose DUID they know. --server-duid imports dhcpd's
DUID, so that the cluster answers these renewals. Otherwise the clients get no answer
until they rebind.`,
		Example: `  dhcpctl import isc /etc/dhcp/dhcpd.conf --out dhcp.yaml
  dhcpctl import isc /etc/dhcp/dhcpd.conf /etc/dhcp/dhcpd6.conf --out dhcp.yaml \
    --server-duid /var/lib/dhcp/dhcpd6.leases
  dhcpctl import isc /etc/dhcp/dhcpd.conf --apply --leases /var/lib/dhcp/dhcpd.leases
  dhcpctl import isc --leases /var/lib/dhcp/dhcpd.leases --subnet 10.67.0.0/16`,
	})
	c.Args = cli.Between(0, "FILE", "FILE")
	k.iscFlags(c.Flags())
	return c
}

func (k *importJob) iscFlags(f *pflag.FlagSet) {
	f.StringArrayVar(&k.duids, "server-duid", nil, "import the DUID of dhcpd -6 from its lease file")
	f.StringArrayVar(&k.hosts, "hosts", nil, "import the hosts from this lease file, but not its leases")
	f.BoolVar(&k.resolve, "resolve", false, "look up host names that are used instead of addresses")
}

// readISCLeases reads a lease file of dhcpd record by record.
func (k *importJob) readISCLeases(name string, to *importer.Leases) error {
	f, err := k.openAgain(name)
	if err != nil {
		return err
	}
	defer f.Close() // The file is only read.
	return isc.ReadLeases(name, f, to)
}

// lookup resolves a name on this host, and returns its addresses in sorted order.
func lookup(name string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(context.Background(), invocation.WaitDefault)
	defer cancel()
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	for i := range found {
		found[i] = found[i].Unmap()
	}
	slices.SortFunc(found, netip.Addr.Compare)
	return slices.Compact(found), err
}

// microsoftJob returns an import from a Windows DHCP server.
func microsoftJob() *importJob {
	k := newJob("Windows", "microsoft")
	k.limit = readtext.Records // An export may contain the leases.
	k.readLeases = k.readWholeFile(microsoft.ReadLeases)
	k.translate = func(name string, src []byte) (*kea.Imported, error) {
		return microsoft.Import(name, src, k.tests.Accept)
	}
	return k
}

// importMicrosoft returns the command that imports from a Windows DHCP server.
func importMicrosoft(inv *invocation.Invocation) *cobra.Command {
	k := microsoftJob()
	c := importCommand(inv, k, &cobra.Command{
		Use:   "microsoft [FILE]",
		Short: "Import from Windows DHCP Server",
		Long: `Convert the configuration of a Windows DHCP server. FILE is the export that you create
on that server with the PowerShell command Export-DhcpServer -File dhcp.xml.

By default the result is printed. --out writes the result to a file, and --apply applies
it to the cluster at once. A report shows what was changed or could not be imported,
with the line, the reason and any remedy.

--reservations writes the reservations to a CSV file, with their names and descriptions.
Import that file with dhcpctl import csv, right after you have applied the configuration.
Without this flag, the reservations become part of the configuration, which keeps their
host names but not their descriptions.

--leases imports the leases, so that clients keep their addresses. First stop the
Windows server from answering; docs/operations/migrate-windows.md explains how to do
this and how to export the leases.

` + leasesHelp,
		Example: `  dhcpctl import microsoft dhcp.xml --out dhcp.yaml --reservations devices.csv
  dhcpctl import microsoft dhcp.xml --apply --leases leases.csv
  dhcpctl import microsoft --leases leases.csv`,
	})
	c.Flags().StringVar(&k.devices, "reservations", "", "write the reservations to this new CSV file instead "+
		"of into the configuration")
	return c
}

// dnsmasqJob returns an import from dnsmasq.
func dnsmasqJob() *importJob {
	k := newJob("dnsmasq", "dnsmasq")
	k.readLeases = k.readWholeFile(dnsmasq.ReadLeases)
	k.translate = func(name string, src []byte) (*kea.Imported, error) {
		from := dnsmasq.Sources{Open: k.host.Open, List: k.host.List, Site: k.site, Refusal: k.files.Refusal}
		if k.local {
			if err := addInterfaces(&from); err != nil {
				return nil, err
			}
		}
		return dnsmasq.Import(name, src, from, k.tests.Accept)
	}
	return k
}

// addInterfaces adds the interfaces of this host and their addresses.
func addInterfaces(to *dnsmasq.Sources) error {
	list, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, i := range list {
		addrs, err := i.Addrs()
		if err != nil {
			return err
		}
		own := dnsmasq.Interface{Name: i.Name, Addrs: humanize.Each(addrs, net.Addr.String)}
		to.Interfaces, to.Addrs = append(to.Interfaces, own), append(to.Addrs, own.Addrs...)
	}
	return nil
}

// importDnsmasq returns the command that imports from dnsmasq.
func importDnsmasq(inv *invocation.Invocation) *cobra.Command {
	k := dnsmasqJob()
	c := importCommand(inv, k, &cobra.Command{
		Use:   "dnsmasq [FILE]",
		Short: "Import from dnsmasq",
		Long: `Convert a dnsmasq configuration. FILE is the configuration file of dnsmasq; the files
that it includes are also read. The settings of dnsmasq's own DNS server are not
imported. With enable-tftp, the nodes become the boot servers (next-server: node),
unless dnsmasq selects the files by machine, interface or owner.

By default the result is printed. --out writes the result to a file, and --apply applies
it to the cluster at once. A report shows what was changed or could not be imported,
with the line, the reason and any remedy.

By default dnsmasq gives clients its own address as router and DNS server, and reads
netmasks from its interfaces. To import these values, run the command with --local on
the dnsmasq host. Otherwise add them to the result yourself.

--leases imports the leases, so that clients keep their addresses. Before you import the
leases, remove all dhcp-range lines from the dnsmasq configuration and restart dnsmasq.

` + leasesHelp,
		Example: `  dhcpctl import dnsmasq /etc/dnsmasq.conf --local --out dhcp.yaml
  dhcpctl import dnsmasq /etc/dnsmasq.conf --local --apply --leases /var/lib/misc/dnsmasq.leases
  dhcpctl import dnsmasq --leases /var/lib/misc/dnsmasq.leases`,
	})
	k.dnsmasqFlags(c.Flags())
	return c
}

func (k *importJob) dnsmasqFlags(f *pflag.FlagSet) {
	f.BoolVar(&k.local, "local", false,
		"read addresses and netmasks from this host, which must be the dnsmasq host")
}
