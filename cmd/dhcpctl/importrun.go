package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	"port67/internal/textfile"
	"port67/ops/importer"
	"port67/ops/importer/kea"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/storage/config"
	"port67/storage/configfile"
)

// importCommand sets up c as an import command for k, with the flags that all imports share.
func (t *tool) importCommand(k *importJob, c *cobra.Command) *cobra.Command {
	c.Args = between(0, "FILE")
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			k.config = args[0]
		}
		if len(args) > 1 {
			k.beside = args[1:]
		}
		return t.runImport(c, k)
	}
	f := c.Flags()
	f.StringArrayVar(&k.leases, "leases", nil, "import the leases of "+k.server+" from this file; "+
		"for a failover pair give the flag twice, with the file of each server")
	f.StringVar(&k.out, "out", "", "write the configuration to this new file")
	f.BoolVar(&k.apply, "apply", false, "apply the configuration to the cluster")
	f.BoolVar(&k.strict, "strict", false,
		"fail if anything cannot be imported; change nothing if the files cannot be fully converted")
	f.BoolVar(&k.all, "all", false, "also report what was imported without changes")
	k.flags(f)
	return t.asks(c)
}

// importGarbage is the percentage by which the heap may grow between garbage collections during an import. It
// is below Go's default, because an import holds all leases in memory.
const importGarbage = 40

// runImport runs the import, and prints the report.
func (t *tool) runImport(c *cobra.Command, k *importJob) error {
	if k.config == "" && len(k.leases) == 0 {
		return usagef(c, "%s: FILE or --leases is required", c.CommandPath())
	}
	if k.config == "" && (k.apply || k.out+k.devices != "") {
		return usagef(c, "%s: --apply, --out and --reservations require FILE", c.CommandPath())
	}
	if k.config == "" && len(k.hosts) > 0 {
		return usagef(c, "%s: --hosts requires FILE", c.CommandPath())
	}
	if t.ownsProcess {
		defer debug.SetGCPercent(debug.SetGCPercent(importGarbage))
	}
	var leases kea.Leases
	if err := k.read(&leases); err != nil {
		return err
	}
	if k.config == "" && k.command == "isc" {
		if err := t.reportLostHosts(c, k); err != nil {
			return err
		}
	}
	refused := k.strict && k.report.Count(importer.Omitted) > 0
	if !refused && k.nothing == nil {
		if err := t.applyImport(c, k, &leases); err != nil {
			return err
		}
	}
	if err := t.reportImport(k); err != nil {
		return err
	}
	if k.nothing != nil {
		return k.nothing
	}
	if refused {
		fmt.Fprintln(t.err, "nothing was written or applied (--strict)")
	}
	if k.strict && k.report.Count(importer.Omitted) > 0 {
		return &doneError{exitRefused}
	}
	return nil
}

// read reads the configuration and the leases.
func (k *importJob) read(leases *kea.Leases) error {
	if k.config != "" {
		if err := k.readConfig(); err != nil {
			return err
		}
	}
	if err := k.readLeaseFiles(leases); err != nil {
		return err
	}
	k.report.Add(&leases.Report)
	for _, e := range leases.Report.Entries {
		if e.Verdict == importer.Omitted {
			k.report.Had(importer.Lease, importer.Place{File: e.File, Line: e.Line}, false)
		}
	}
	if ahead := time.Until(time.Unix(leases.LastHeard(), 0)); ahead > clockError {
		return fmt.Errorf("%s: a client was last served %s in the future: the clock of the host that wrote the "+
			"file is ahead of this host's clock, so the leases would expire too early or too late; correct this "+
			"host's clock",
			strings.Join(k.leases, ", "), shortSpan(ahead.Truncate(time.Second)))
	}
	return nil
}

// readLeaseFiles reads the leases of all servers.
func (k *importJob) readLeaseFiles(leases *kea.Leases) error {
	for _, name := range k.leases {
		if err := k.readLeases(name, leases); err != nil {
			return err
		}
		if len(k.leases) > 1 {
			leases.Another(k.now())
		}
	}
	return nil
}

// readConfig converts the configuration file, and renders the result.
func (k *importJob) readConfig() error {
	if err := k.convertConfig(); err != nil {
		return err
	}
	return k.write()
}

// readInput reads a file that the command line names for the conversion.
func (k *importJob) readInput(name string) ([]byte, error) {
	b, err := os.ReadFile(name)
	if err == nil && k.refusesEmpty && len(bytes.TrimSpace(b)) == 0 {
		return nil, fmt.Errorf("%s:1: the file is empty: let the provisioning system write it again", name)
	}
	return b, err
}

// convertConfig converts the configuration file. If the file belongs to a different kind of server, the error
// names that server.
func (k *importJob) convertConfig() error {
	b, err := k.readInput(k.config)
	if err != nil {
		return err
	}
	in, err := k.translate(k.config, b)
	if err != nil {
		if whose := k.wrongServerHint(b); whose != "" {
			return fmt.Errorf("%s: %s (%w)", k.config, whose, err)
		}
		return err
	}
	checkBootFolder(in)
	k.report = in.Report
	if k.nothing = checkNotEmpty(k.config, in.Config, &k.report); k.nothing != nil {
		if whose := k.wrongServerHint(b); whose != "" {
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
func (k *importJob) write() error {
	source, err := configfile.Encode(k.made)
	if err != nil {
		return err
	}
	files := filepath.Base(k.config)
	for _, file := range k.beside {
		files += " and " + filepath.Base(file)
	}
	body := k.report.Annotate(string(source))
	k.source = fmt.Sprintf("%s%s from %s. Its report lists what was changed or not imported.\n%s%s\n%s",
		configfile.ImportedBegins, k.command, files, checksumBegins, checksumOf(body), body)
	return k.checkLength()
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
func (k *importJob) wrongServerHint(file []byte) string {
	product, command := configfile.Recognize(textfile.Lenient(file))
	if command != "" && command != k.command {
		return "a configuration of " + product + ": import it with dhcpctl import " + command + " FILE"
	}
	if c, problems := configfile.Decode(k.config, file); len(problems) == 0 && len(c.Subnets) > 0 {
		return "this is already a Port67 configuration: apply it with dhcpctl config apply FILE"
	}
	return ""
}

// readWholeFile returns a readLeases function that reads the whole file into memory.
func readWholeFile(read func(name string, src []byte, to *kea.Leases) error) func(string, *kea.Leases) error {
	return func(name string, to *kea.Leases) error {
		src, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return read(name, src, to)
	}
}

// readMemfile reads Kea's lease file, and the files that Kea's lease file cleanup has left next to it.
func readMemfile(memfile string, to *kea.Leases) error {
	exists := func(name string) bool { _, err := os.Stat(name); return err == nil }
	for _, name := range kea.LeaseFiles(memfile, exists) {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		err = to.Read(name, f)
		_ = f.Close() // It was only read.
		if err != nil {
			return err
		}
	}
	return nil
}

// applyImport writes the output files, applies the configuration and imports the leases, as the flags
// request.
func (t *tool) applyImport(c *cobra.Command, k *importJob, leases *kea.Leases) error {
	if k.devices != "" && !t.dryRun {
		var file strings.Builder
		if err := devicetable.Write(&file, k.records); err != nil {
			return err
		}
		if err := writeNew(k.devices, file.String()); err != nil {
			return err
		}
		fmt.Fprintf(t.err, "%s written to %s: import them with dhcpctl import csv %s --apply after you have "+
			"applied the configuration\n", count(uint64(len(k.records)), "reservation"), k.devices, k.devices)
	}
	if k.out != "" && !t.dryRun {
		if err := writeNew(k.out, k.source); err != nil {
			return err
		}
	}
	if k.apply {
		if !t.yes {
			k.amend = func(d *adminv1.DiffConfigResponse) error { return t.addUndoneEdits(c, k.source, d) }
		}
		name := filepath.Base(k.config) + " of " + k.server
		if err := t.replaceConfig(c, &k.edit, name, k.source); err != nil {
			return err
		}
	}
	if len(k.leases) > 0 {
		return t.importLeases(c, k, leases)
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

// importLeases sends the leases to the cluster in batches of importPage. Refused leases are added to the
// report. It empties leases.
func (t *tool) importLeases(c *cobra.Command, k *importJob, leases *kea.Leases) error {
	client, err := t.leases(c)
	if err != nil {
		return err
	}
	all, named := leases.All(), leases.InDNS()
	*leases = kea.Leases{} // This frees the second copy of all leases.
	if t.ownsProcess {
		runtime.GC()
		debug.SetGCPercent(100) // Garbage may use that memory, until runImport restores the setting.
	}
	line := t.line()
	var calls []*importCall
	for sent, done := 0, 0; done < sent || sent < len(all) && err == nil; calls = calls[1:] {
		for len(calls) < importCalls && sent < len(all) && err == nil {
			page := all[sent:min(sent+importPage, len(all))]
			calls = append(calls, t.sendLeases(c, client, page))
			sent += len(page)
		}
		err = cmp.Or(err, k.await(calls[0]))
		done += len(calls[0].page)
		if err == nil {
			line.Bar(int64(done), int64(len(all)), fmt.Sprintf("%d of %s", done, count(uint64(len(all)), "lease")))
		}
	}
	line.End()
	if err != nil {
		fmt.Fprintf(t.err, "%d of %d leases were imported before this error; you can run the command again\n",
			k.takes, len(all))
		return err
	}
	if named > 0 {
		fmt.Fprintf(t.err, "%s had a name in the DNS. The cluster writes these names again if ddns-zones lists "+
			"their zones\n",
			count(uint64(named), "lease"))
	}
	return nil
}

// importCall is a running call that imports a page of leases.
type importCall struct {
	page  []kea.Lease
	ended sync.WaitGroup
	resp  *adminv1.ImportLeasesResponse
	err   error
}

// sendLeases starts the import of a page.
func (t *tool) sendLeases(c *cobra.Command, client adminv1.LeaseServiceClient, page []kea.Lease) *importCall {
	req := &adminv1.ImportLeasesRequest{ValidateOnly: t.dryRun}
	now := time.Now().Unix()
	for i := range page {
		req.Leases = append(req.Leases, importedLease(&page[i], now))
	}
	call := &importCall{page: page}
	call.ended.Go(func() {
		ctx, cancel := t.deadline(c, waitLong)
		defer cancel()
		call.resp, call.err = client.ImportLeases(ctx, req)
	})
	return call
}

// await waits for the end of a call, and adds its results to the report.
func (k *importJob) await(call *importCall) error {
	call.ended.Wait()
	for i, r := range call.resp.GetResults() {
		l := &call.page[i]
		k.report.Had(importer.Lease, importer.Place{File: l.File, Line: l.Line}, r.GetTaken())
		if r.GetTaken() {
			k.takes++
			continue
		}
		k.report.Entries = append(k.report.Entries, importer.Entry{
			File: l.File, Line: l.Line, Column: 1, Element: "lease " + r.GetAddress(),
			Verdict: importer.Omitted, Why: r.GetReason(), Todo: "see dhcpctl lease show " + r.GetAddress(),
		})
	}
	return call.err
}

// importedLease converts a lease to its API form. now is in seconds since 1970.
func importedLease(l *kea.Lease, now int64) *adminv1.ImportedLease {
	out := &adminv1.ImportedLease{
		Address: l.Unit(), HardwareAddress: config.FormatHardware(l.CHAddr), Hostname: l.Hostname,
		Declined: l.Declined, RelayAgentInfo: l.RelayInfo,
		Age: durationpb.New(time.Duration(l.Age(now)) * time.Second),
	}
	if key := l.Key(); key != "" {
		out.Client = key.String()
	}
	if !l.Endless() {
		out.Remaining = durationpb.New(time.Duration(l.Left(now)) * time.Second)
		out.LeaseTime = durationpb.New(time.Duration(l.Lifetime) * time.Second)
	}
	return out
}
