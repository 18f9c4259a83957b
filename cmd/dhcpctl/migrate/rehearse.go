package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/readtext"
	"port67/internal/textfile"
	"port67/ops/capture"
	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/ops/rehearse"
	"port67/server/admin/devicetable"
	"port67/server/dhcp/classify"
	"port67/server/rehearsal"
	"port67/server/rehearsal/expectation"
	"port67/storage/config"
	"port67/storage/configfile"
)

// rehearseJob holds the inputs of one rehearsal.
type rehearseJob struct {
	inputs readtext.Set // reads the files of the old server

	from, leases, captures, servers []string
	duids                           []string
	config, reservations, mclt      string
	resolve, local                  bool
	expect                          expectationFile

	files      []*os.File
	readers    []*capture.Reader
	bootNotes  []string
	size, read int64 // of the captures, in bytes; size is negative if it is unknown
}

// RehearseCommand returns the command that forecasts a migration.
func RehearseCommand(inv *invocation.Invocation) *cobra.Command {
	var j rehearseJob
	c := &cobra.Command{
		Use:   "rehearse [CAPTURE...]",
		Short: "Show which clients would notice a migration",
		Long: `Show which clients would get another address, other settings or no answer after a
migration from Kea, ISC dhcpd, dnsmasq or Windows. The command needs no cluster and no
root, and sends nothing.

It imports the old server's files, replays the clients' messages from a packet capture,
and compares each answer with the old server's answer. Differences are grouped by cause,
each with an example, the place in the old configuration, and the remedy. -o wide also
lists the clients of each group, and the harmless differences.

Record the capture on the old server, for at least half a lease time:

  ` + strings.NewReplacer(" 'udp", " \\\n    'udp", " or (", "\n     or (").Replace(capture.Command) + `

Without a capture, only the addresses of the leases and reservations are checked. A lease
file may be copied before, during or after the capture. The first line of the report
counts each client once, under the client's most serious difference.

With -o json, the field cause is an outcome, such as exhausted, or one of these keywords:
outside_pools, class_mismatch, reserved, reserved_for_other, held_by_other, not_set,
other_value, unsupported, served, no_lease, other_link, unknown_start, server_duid,
omitted and edited.

Exit codes: 0 no client would notice; 4 some clients would notice, or could not be
checked; 1 and 2 as usual.`,
		Example: `  dhcpctl rehearse --from dhcpd.conf --leases dhcpd.leases --capture day.pcap
  dhcpctl rehearse --from dhcpd.conf --leases dhcpd.leases --config dhcp.yaml --capture day.pcap*
  dhcpctl rehearse --from kea-dhcp4.conf --leases kea-leases4.csv`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			j.captures = append(j.captures, args...)
			return runRehearsal(inv, c, &j)
		},
	}
	f := c.Flags()
	f.StringArrayVar(&j.from, "from", nil, "configuration file of the old server; for IPv4 and IPv6 give the "+
		"flag twice")
	f.StringArrayVar(&j.leases, "leases", nil, "lease file of the old server; may be repeated")
	f.StringArrayVar(&j.captures, "capture", nil, "pcap or pcapng file, also with gzip, or - for standard "+
		"input; may be repeated")
	f.StringVar(&j.config, "config", "", "rehearse this Port67 configuration instead of the imported one")
	f.StringVar(&j.reservations, "reservations", "", "with --config: table of the reservations outside the "+
		"configuration file")
	f.StringVar(&j.mclt, "mclt", "", "MCLT of the old failover pair, such as 1h, if its files do not have it")
	f.StringArrayVar(&j.servers, "old-server", nil, "address of an old server, if it is not recognized "+
		"correctly; may be repeated")
	f.StringArrayVar(&j.duids, "server-duid", nil, "Kea, ISC dhcpd: file with the DUID of the old DHCPv6 server")
	f.BoolVar(&j.resolve, "resolve", false, "ISC dhcpd: look up host names that are used instead of addresses")
	f.BoolVar(&j.local, "local", false, "dnsmasq: read addresses and netmasks from this host")
	f.StringVar(&j.expect.name, "write-expectations", "", "write the old server's answers to this new file, "+
		"for port67d check --expect")
	return c
}

// runRehearsal runs the rehearsal, and prints the report.
func runRehearsal(inv *invocation.Invocation, c *cobra.Command, j *rehearseJob) error {
	o, err := j.options(c)
	if err != nil {
		return err
	}
	defer j.inputs.Reset()
	k, err := j.importJob(inv, c)
	if err != nil {
		return err
	}
	defer j.close()
	all, first, err := j.open(inv.In)
	if err != nil {
		return err
	}
	if first != nil {
		k.at = first.Time
	}
	var leases importer.Leases
	if err := k.readLeaseFiles(&leases); err != nil {
		return err
	}
	o.Imported, o.Leases, o.TellsRemainder = k.made, leases.All(), k.command == "isc"
	if k.command == "isc" && !o.Pair.Paired {
		o.Pair = rehearse.ReadPair(&k.report, j.leases, k.readAgain)
	}
	o.SkipsReserved = k.command == "isc"
	o.WritesNoLeases = slices.ContainsFunc(k.report.Entries, func(e importer.Entry) bool {
		return e.Why == importer.NoLeaseFile
	})
	o.Sources = rehearse.ReadOmissions(k.readAgain, &k.report, &leases.Report)
	if o.Config, err = j.edited(); err != nil {
		return err
	}
	if err := j.expect.observe(&o); err != nil {
		return err
	}
	move, err := rehearse.New(o)
	if err != nil {
		return err
	}
	if err := playCapture(inv, j, move, all, first); err != nil {
		return err
	}
	result, err := move.Finish()
	if errors.Is(err, rehearse.ErrNothingCompared) {
		if len(result.Others) > 0 {
			return fmt.Errorf("%w: the answers are from %s, with addresses that are not in %s: check --from, or "+
				"name the server with --old-server", err, output.Join(result.Others), k.config)
		}
		return fmt.Errorf("%w: record both directions on the old server with %s", err, capture.Command)
	}
	if err != nil {
		return err
	}
	if err := j.expect.write(inv.Err, result, o.Now); err != nil {
		return err
	}
	j.bootNotes = bootNotes(move.Config, &k.report)
	return reportRehearsal(inv, j, k, result, &leases.Report)
}

// options validates the flags, and returns the options that they set.
func (j *rehearseJob) options(c *cobra.Command) (o rehearse.Options, err error) {
	o.Now = time.Now()
	switch {
	case len(j.from) == 0:
		return o, cli.Usagef(c, "%s: --from is required: name the old server's configuration file", c.CommandPath())
	case j.reservations != "" && j.config == "":
		return o, cli.Usagef(c, "--reservations needs --config, because the import already has all reservations")
	case j.mclt != "":
		o.Pair.Paired = true
		if o.Pair.MCLT, err = config.ParseSeconds(j.mclt); err != nil {
			return o, cli.Usagef(c, "--mclt: %v", err)
		}
	}
	for _, s := range j.servers {
		a, err := netip.ParseAddr(s)
		if err != nil {
			return o, cli.Usagef(c, "--old-server: %q is not an IP address: use the form 10.67.0.2", s)
		}
		o.Servers = append(o.Servers, a.WithZone(""))
	}
	var host dnsmasq.Sources
	if j.local {
		err = addInterfaces(&host)
	}
	for _, i := range host.Interfaces {
		for _, a := range i.Addrs {
			p, _ := netip.ParsePrefix(a) // An invalid address matches no message.
			o.Interfaces = append(o.Interfaces, rehearse.Interface{Name: i.Name, Addr: p.Addr()})
		}
	}
	return o, err
}

// importJob recognizes the old server, and converts its configuration.
func (j *rehearseJob) importJob(inv *invocation.Invocation, c *cobra.Command) (*importJob, error) {
	b, err := j.inputs.Named(j.from[0], readtext.Records) // An export of Windows may contain the leases.
	if err != nil {
		return nil, err
	}
	text, err := textfile.Lenient(b)
	if err != nil {
		return nil, importer.NotText(j.from[0], err)
	}
	_, command := configfile.Recognize(text)
	ofKea, ofISC := keaJob(), iscJob()
	jobs := []*importJob{ofKea, ofISC, microsoftJob(), dnsmasqJob()}
	i := slices.IndexFunc(jobs, func(k *importJob) bool { return k.command == command })
	if i < 0 && strings.Contains(string(b), "subnet6 ") {
		i = slices.Index(jobs, ofISC)
	}
	if i < 0 {
		return nil, fmt.Errorf("%s is not a configuration of Kea, ISC dhcpd, dnsmasq or Windows: give the old "+
			"server's file with --from, and a Port67 configuration with --config", j.from[0])
	}
	k := jobs[i]
	if len(j.from) > 1 && k != ofKea && k != ofISC {
		return nil, fmt.Errorf("%s: %s has only one configuration file: give --from once", j.from[1], k.server)
	}
	k.config, k.beside, k.leases, k.resolve, k.local = j.from[0], j.from[1:], j.leases, j.resolve, j.local
	k.duids = j.duids
	k.files = &j.inputs
	k.host = k.thisHost()
	if err := k.readConfig(inv, c); err != nil {
		return nil, err
	}
	if j.config != "" {
		return k, nil
	}
	return k, k.nothing
}

// edited returns the configuration of --config with the table of --reservations, or nil.
func (j *rehearseJob) edited() (*config.Config, error) {
	if j.config == "" {
		return nil, nil
	}
	b, err := readtext.Bytes(j.config, readtext.Document)
	if err != nil {
		return nil, err
	}
	c, problems := configfile.Decode(j.config, b, classify.Accept)
	var all []error
	for _, p := range problems {
		all = append(all, errors.New(p.String()))
	}
	if len(all) > 0 || j.reservations == "" {
		return c, errors.Join(all...)
	}
	if b, err = readtext.Bytes(j.reservations, readtext.Document); err != nil {
		return nil, err
	}
	return c, devicetable.Put(c, j.reservations, b)
}

// countingReader adds the number of bytes that were read to a sum.
type countingReader struct {
	io.Reader
	sum *int64
}

// Read implements io.Reader.
func (r countingReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	*r.sum += int64(n)
	return n, err
}

// open opens the captures, and returns them with their first message. Both are nil if there is no capture.
func (j *rehearseJob) open(stdin io.Reader) (*capture.Merged, *capture.Datagram, error) {
	if len(j.captures) == 0 {
		return nil, nil, nil
	}
	known := true
	for _, name := range j.captures {
		from := stdin
		if name == "-" {
			name, known = "standard input", false
		} else {
			f, err := os.Open(name)
			if err != nil {
				return nil, nil, err
			}
			j.files, from = append(j.files, f), f
			info, err := f.Stat()
			if known = known && err == nil && info.Mode().IsRegular(); known {
				j.size += info.Size()
			}
		}
		r, err := capture.NewReader(name, countingReader{from, &j.read})
		if err != nil {
			return nil, nil, err
		}
		j.readers = append(j.readers, r)
	}
	if !known {
		j.size = -1
	}
	all, err := capture.Merge(j.readers)
	if err != nil {
		return nil, nil, err
	}
	first, err := all.Next()
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("%s: the capture has no DHCP message: record it on the old server with %s",
			output.Join(j.captures), capture.Command)
	}
	return all, first, err
}

func (j *rehearseJob) close() {
	for _, f := range j.files {
		_ = f.Close() // It was only read.
	}
}

// playCapture adds d and the following messages to the rehearsal.
func playCapture(inv *invocation.Invocation, j *rehearseJob, move *rehearse.Move, all *capture.Merged,
	d *capture.Datagram,
) error {
	line := inv.Progress()
	defer line.End()
	for n := 0; d != nil; n++ {
		if n%5000 == 0 {
			if text := rehearsal.Counted(n, "message", "messages"); j.size < 0 {
				line.Text(text)
			} else {
				line.Bar(j.read, j.size, text)
			}
		}
		err := move.Add(d)
		if err == nil {
			d, err = all.Next()
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	return nil
}

// expectationFile is the file of rehearse --write-expectations. Without a name, its methods do nothing.
type expectationFile struct {
	name    string
	traffic *expectation.Traffic
}

// observe makes the rehearsal collect its clients. It checks the file's place first, because a capture can
// take long to play.
func (f *expectationFile) observe(o *rehearse.Options) error {
	if f.name == "" {
		return nil
	}
	if _, err := os.Lstat(f.name); err == nil {
		return fmt.Errorf("%s exists, and may have expectations that were written by hand: remove it, or choose "+
			"another name", f.name)
	}
	if _, err := os.Stat(filepath.Dir(f.name)); err != nil {
		return fmt.Errorf("%s: its folder does not exist: create the folder, or choose another name", f.name)
	}
	f.traffic = expectation.NewTraffic(o.Imported, o.Config)
	o.Observe = f.traffic.Observe
	return nil
}

// write writes the file, and tells its numbers on log.
func (f *expectationFile) write(log io.Writer, r *rehearse.Result, now time.Time) error {
	if f.name == "" {
		return nil
	}
	w, err := f.traffic.Write(&r.Tally, cmp.Or(r.Last, now))
	if err != nil {
		return err
	}
	if w.Devices+w.Kinds+w.Differences == 0 {
		return fmt.Errorf("%s was not written, because no answer or reservation is known: add --capture", f.name)
	}
	out, err := os.OpenFile(f.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = out.WriteString(w.Text)
	if err := errors.Join(err, out.Close()); err != nil {
		return err
	}
	fmt.Fprintf(log, "%s: wrote expectations for %s and %s.\n", f.name,
		rehearsal.Counted(w.Devices, "reserved device", "reserved devices"),
		rehearsal.Counted(w.Kinds, "kind of client", "kinds of client"))
	if w.Differences > 0 {
		fmt.Fprintf(log, "%s until the configuration is corrected.\n",
			rehearsal.Counted(w.Differences, "more expectation fails", "more expectations fail"))
	}
	for _, s := range r.Statements {
		w.Untested += s.Example + " is " + s.Keyword + "\n"
	}
	for line := range strings.Lines(w.Untested) {
		fmt.Fprint(log, "warning: only a rehearsal can test this difference: ", line)
	}
	if w.LeftOut > 0 {
		fmt.Fprintf(log, "%s left out, because the answer depends on more than the file can describe.\n",
			rehearsal.Counted(w.LeftOut, "client is", "clients are"))
	}
	return nil
}
