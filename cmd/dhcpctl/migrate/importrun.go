package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/readtext"
	"port67/internal/textfile"
	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/ops/importer/kea"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/storage/config"
	"port67/storage/configfile"
)

// importCommand sets up c as an import command for k, with the flags that all imports share.
func importCommand(inv *invocation.Invocation, k *importJob, c *cobra.Command) *cobra.Command {
	k.imports = true
	c.Args = cli.Between(0, "FILE")
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			k.config = args[0]
		}
		if len(args) > 1 {
			k.beside = args[1:]
		}
		return runImport(inv, c, k)
	}
	f := c.Flags()
	f.StringArrayVar(&k.leases, "leases", nil, "import the leases of "+k.server+" from this file; "+
		"for a failover pair give the flag twice, with the file of each server")
	f.StringSliceVar(&k.subnetFlags, "subnet", nil, "import only the leases in this subnet or prefix; "+
		"may be repeated")
	f.StringVar(&k.out, "out", "", "write the configuration to this new file")
	f.BoolVar(&k.apply, "apply", false, "apply the configuration to the cluster")
	f.BoolVar(&k.strict, "strict", false,
		"fail if anything cannot be imported; change nothing if the files cannot be fully converted")
	f.BoolVar(&k.all, "all", false, "also report what was imported without changes")
	k.edit.AddTo(f)
	return inv.Asks(c)
}

// importGarbage is the percentage by which the heap may grow between garbage collections during an import. It
// is below Go's default, because an import holds all leases in memory.
const importGarbage = 40

// checkFlags refuses the flags that would have no effect, or a harmful one.
func (k *importJob) checkFlags(c *cobra.Command) error {
	if k.config == "" && len(k.leases) == 0 {
		return cli.Usagef(c, "%s: FILE or --leases is required", c.CommandPath())
	}
	if k.config == "" && (k.apply || k.out+k.devices != "") {
		return cli.Usagef(c, "%s: --apply, --out and --reservations require FILE", c.CommandPath())
	}
	for _, flag := range []string{"hosts", "server-duid", "comment", "expect-revision"} {
		if k.config == "" && c.Flags().Changed(flag) {
			return cli.Usagef(c, "%s: --%s requires FILE", c.CommandPath(), flag)
		}
	}
	if len(k.subnetFlags) > 0 && len(k.leases) == 0 {
		return cli.Usagef(c, "%s: --subnet requires --leases", c.CommandPath())
	}
	if len(k.subnetFlags) > 0 && k.apply {
		return cli.Usagef(c, "%s: --subnet cannot be used with --apply, which would serve the other subnets "+
			"without their leases: import the leases, and then apply a file that has only the moved subnets",
			c.CommandPath())
	}
	return nil
}

// runImport runs the import, and prints the report.
func runImport(inv *invocation.Invocation, c *cobra.Command, k *importJob) error {
	if err := k.checkFlags(c); err != nil {
		return err
	}
	if inv.OwnsProcess {
		defer debug.SetGCPercent(debug.SetGCPercent(importGarbage))
	}
	defer k.files.Reset()
	var leases importer.Leases
	if err := k.read(inv, c, &leases); err != nil {
		return err
	}
	if k.config == "" && k.command == "isc" {
		if err := reportLostHosts(inv, c, k); err != nil {
			return err
		}
	}
	refused := k.strict && k.report.Count(importer.Omitted) > 0
	if !refused && k.nothing == nil {
		if err := applyImport(inv, c, k, &leases); err != nil {
			return err
		}
	}
	if err := reportImport(inv, k); err != nil {
		return err
	}
	if k.nothing != nil {
		return k.nothing
	}
	if refused {
		fmt.Fprintln(inv.Err, "nothing was written or applied (--strict)")
	}
	k.adviseOnLeases(inv)
	if k.risksDuplicates() || k.strict && k.report.Count(importer.Omitted)+k.uncovered > 0 {
		return invocation.Exit(invocation.ExitRefused)
	}
	return nil
}

// read reads the configuration and the leases.
func (k *importJob) read(inv *invocation.Invocation, c *cobra.Command, leases *importer.Leases) error {
	if k.config != "" {
		if err := k.readConfig(inv, c); err != nil {
			return err
		}
		if len(k.leases) > 0 {
			k.planned, _ = config.Compile(k.made) // The importer has validated it.
		}
	}
	if err := k.resolveSubnets(inv, c); err != nil {
		return err
	}
	if err := k.readLeaseFiles(leases); err != nil {
		return err
	}
	k.dropOtherSubnets(&leases.Report)
	k.report.Add(&leases.Report)
	for _, e := range leases.Report.Entries {
		if e.Verdict == importer.Omitted {
			k.report.Had(importer.LeaseKind, importer.Place{File: e.File, Line: e.Line}, false)
		}
	}
	return nil
}

// readLeaseFiles reads the leases of all servers.
func (k *importJob) readLeaseFiles(leases *importer.Leases) error {
	for _, name := range k.leases {
		if err := k.readLeases(name, leases); err != nil {
			return err
		}
		if k.imports {
			leases.CountFromNewest(k.now())
		}
		if len(k.leases) > 1 {
			leases.Another(k.now())
		}
	}
	return nil
}

// readConfig converts the configuration file, and renders the result.
func (k *importJob) readConfig(inv *invocation.Invocation, c *cobra.Command) error {
	if err := k.convertConfig(); err != nil {
		return err
	}
	if k.apply {
		if err := k.fitLevel(inv, c, importer.Omitted); err != nil {
			return err
		}
	}
	return k.write()
}

// readInput reads a file that the command line names for the conversion.
func (k *importJob) readInput(name string, limit readtext.Limit) ([]byte, error) {
	b, err := k.files.Named(name, limit)
	if err == nil && k.refusesEmpty && len(bytes.TrimSpace(b)) == 0 {
		return nil, fmt.Errorf("%s:1: the file is empty: let the provisioning system write it again", name)
	}
	return b, err
}

// openAgain opens a lease file that is read more than once, so it keeps the content of a pipe.
func (k *importJob) openAgain(name string) (io.ReadCloser, error) {
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		return readtext.Open(name, readtext.Records)
	}
	b, err := k.readAgain(name)
	return io.NopCloser(bytes.NewReader(b)), err
}

// readAgain returns the content of a file that the import may have read before.
func (k *importJob) readAgain(name string) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		return readtext.Bytes(name, readtext.Records)
	}
	return k.files.Named(name, readtext.Records)
}

// convertConfig converts the configuration file. If the file belongs to a different kind of server, the error
// names that server.
func (k *importJob) convertConfig() error {
	b, err := k.readInput(k.config, k.limit)
	if err != nil {
		return err
	}
	text, _ := textfile.Lenient(b) // The importer reports a file that is not text.
	if whose := k.describeOtherServer(configfile.RecognizeStructured(text)); whose != "" {
		return fmt.Errorf("%s: %s", k.config, whose)
	}
	in, err := k.translate(k.config, b)
	if refusal := k.files.Refusal(); refusal != nil {
		return refusal
	}
	if err != nil {
		if whose := k.wrongServerHint(b, text); whose != "" {
			return fmt.Errorf("%s: %s (%w)", k.config, whose, err)
		}
		return err
	}
	checkBootFolder(in)
	k.report = in.Report
	if k.nothing = checkNotEmpty(k.config, in.Config, &k.report); k.nothing != nil {
		if whose := k.wrongServerHint(b, text); whose != "" {
			k.nothing = fmt.Errorf("%s: %s", k.config, whose)
		}
	}
	if k.devices != "" {
		k.records = devicetable.Take(in.Config, in.Reserved)
	}
	k.made = in.Config
	return nil
}

// write renders the converted configuration as text.
func (k *importJob) write() (err error) {
	if k.source, err = k.render(k.made); err != nil {
		return err
	}
	return k.checkLength()
}

// render returns the text of c, with the heading of an import.
func (k *importJob) render(c *config.Config) (string, error) {
	source, err := configfile.Encode(c)
	if err != nil {
		return "", err
	}
	files := filepath.Base(k.config)
	for _, file := range k.beside {
		files += " and " + filepath.Base(file)
	}
	body := k.report.Annotate(string(source))
	return fmt.Sprintf("%s%s from %s. Its report lists what was changed or not imported.\n%s%s\n%s",
		configfile.ImportedBegins, k.command, files, checksumBegins, checksumOf(body), body), nil
}

// checkLength returns an error if the nodes would not accept a text as long as k.source.
func (k *importJob) checkLength() error {
	if len(k.source) > configfile.SourceLenMax {
		return fmt.Errorf("%s: the converted configuration has %d bytes, and the limit is %d: split it", k.config,
			len(k.source), configfile.SourceLenMax)
	}
	return nil
}

// wrongServerHint returns a message if the file is the configuration of a different server, with the command
// to use instead. It returns "" if the file may belong to the server that the user named.
func (k *importJob) wrongServerHint(file []byte, text string) string {
	if whose := k.describeOtherServer(configfile.Recognize(text)); whose != "" {
		return whose
	}
	if c, problems := configfile.Decode(k.config, file); len(problems) == 0 && len(c.Subnets) > 0 {
		return "this is already a Port67 configuration: apply it with dhcpctl config apply FILE"
	}
	return ""
}

// describeOtherServer returns the hint for a recognized file, or "" if it belongs to the server that the user
// named.
func (k *importJob) describeOtherServer(product, command string) string {
	if command == "" || command == k.command {
		return ""
	}
	return "a configuration of " + product + ": import it with dhcpctl import " + command + " FILE"
}

// readWholeFile returns a readLeases function that reads the whole file into memory.
func (k *importJob) readWholeFile(read func(name string, src []byte, now int64, to *importer.Leases) error,
) func(string, *importer.Leases) error {
	return func(name string, to *importer.Leases) error {
		src, err := k.readAgain(name)
		if err != nil {
			return err
		}
		return read(name, src, k.now(), to)
	}
}

// readMemfile reads Kea's lease file, and the files that Kea's lease file cleanup has left next to it.
func readMemfile(memfile string, to *importer.Leases) error {
	exists := func(name string) bool { _, err := os.Stat(name); return err == nil }
	for _, name := range kea.LeaseFiles(memfile, exists) {
		if err := readtext.CheckStored(name); err != nil && name != memfile {
			return err
		}
		f, err := readtext.Open(name, readtext.Records)
		if err != nil {
			return err
		}
		err = kea.ReadLeases(name, f, to)
		_ = f.Close() // It was only read.
		if err != nil {
			return err
		}
	}
	return nil
}

// applyImport writes the output files, imports the leases and applies the configuration, as the flags
// request.
func applyImport(inv *invocation.Invocation, c *cobra.Command, k *importJob, leases *importer.Leases) error {
	if err := cli.CheckNew(k.devices, k.out); err != nil {
		return err
	}
	if k.devices != "" && !inv.DryRun {
		var file strings.Builder
		if err := devicetable.Write(&file, k.records); err != nil {
			return err
		}
		if err := writeNew(k.devices, file.String()); err != nil {
			return err
		}
		fmt.Fprintf(inv.Err, "%s written to %s: import them with dhcpctl import csv %s --apply after you have "+
			"applied the configuration\n", output.Count(uint64(len(k.records)), "reservation"), k.devices, k.devices)
	}
	if k.out != "" && !inv.DryRun {
		if err := writeNew(k.out, k.source); err != nil {
			return err
		}
	}
	switch {
	case k.apply:
		return applyWithLeases(inv, c, k, leases)
	case len(k.leases) > 0:
		return importLeases(inv, c, k, k.selectLeases(inv, leases))
	}
	return nil
}

// writeNew writes a new file, and fails if the file already exists.
func writeNew(name, text string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%s: the file already exists: remove it, or choose another name", name)
	}
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, text)
	return errors.Join(err, f.Close())
}

// checkBootFolder reports the private files in the folder of a TFTP server that the nodes replace, because
// the nodes refuse them. It reports nothing if the folder is on another host.
func checkBootFolder(in *kea.Imported) {
	if in.BootFolder == nil {
		return
	}
	var private []string
	folder := os.DirFS(in.BootFolder.Text)
	_ = fs.WalkDir(folder, ".", func(name string, _ fs.DirEntry, _ error) error { // The function never fails.
		info, err := fs.Stat(folder, name)
		if name != "." && err == nil && (info.IsDir() && info.Mode()&0o001 == 0 ||
			!info.IsDir() && info.Mode()&0o004 == 0) {
			private = append(private, path.Join(in.BootFolder.Text, name))
		}
		return nil
	})
	if len(private) > 0 {
		in.Report.SayFor(importer.ForBootFiles, in.BootFolder.Place, importer.Omitted,
			fmt.Sprintf("the nodes refuse %s that not everybody can read, such as %s",
				output.Count(uint64(len(private)), "path"), private[0]),
			"let everybody read the files that machines need, and move the others out of the folder")
	}
}

// bootNotes returns sentences on the delivery of boot files, which no DHCP answer shows. c is the rehearsed
// configuration.
func bootNotes(c *config.Config, r *importer.Report) (notes []string) {
	for _, g := range slices.Concat(r.Groups(importer.Omitted), r.Groups(importer.Changed)) {
		if e := g.Entries[0]; e.Concern == importer.ForBootFiles {
			notes = append(notes, fmt.Sprintf("Boot files, as imported from %s:%d: %s.", e.File, e.Line, e.Reason()))
		}
	}
	if compiled, _ := config.Compile(c); compiled != nil && compiled.Boots {
		notes = append(notes, "Machines will load boot files from the nodes, which a rehearsal does not try. "+
			"Before the migration, set boot.folder on each node, and check the files with dhcpctl doctor.")
	}
	return notes
}

// reportLostHosts reports the hosts in the lease files of ISC dhcpd for which the cluster has no reservation.
// An import of leases alone cannot add them, because their settings depend on dhcpd's configuration.
func reportLostHosts(inv *invocation.Invocation, c *cobra.Command, k *importJob) error {
	var hosts []isc.Host
	for _, name := range k.leases {
		f, err := k.openAgain(name)
		if err != nil {
			return err
		}
		found, err := isc.ReadHosts(name, f)
		if _ = f.Close(); err != nil { // The file was only read.
			return err
		}
		hosts = append(hosts, found...)
	}
	reserved := make(map[string]bool)
	req := &adminv1.ListReservationsRequest{PageSize: reservationPage}
	for more := len(hosts) > 0; more; more = req.PageToken != "" {
		page, err := inv.API(c).ListReservations(c.Context(), req)
		if err != nil {
			return err
		}
		for _, r := range page.GetReservations() {
			for _, hardware := range r.GetHardware() {
				reserved[hardware] = true
			}
		}
		req.PageToken = page.GetNextPageToken()
	}
	for _, h := range hosts {
		if reserved[config.FormatHardware(h.Hardware)] {
			continue
		}
		k.report.Lose(importer.Reservation, h.Place, "the cluster has no reservation for this host of the lease "+
			"file", "import the configuration again with --hosts "+h.File+", and apply it")
	}
	return nil
}
