package main

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"port67/cmd/dhcpctl/invocation"
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/readtext"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/access"
	"port67/storage/lease"
)

// auditNoun returns the commands for the audit log.
func auditNoun(inv *invocation.Invocation) *cobra.Command {
	return cli.Noun("audit", "Show who changed what, and verify exported audit records",
		`Show who changed what, and verify exported audit records. The cluster keeps the newest
10,000 records. For a longer history, export the records regularly.`,
		auditList(inv), auditShow(inv), auditExport(inv), auditVerify(inv))
}

func auditList(inv *invocation.Invocation) *cobra.Command {
	var limit int32
	req := &adminv1.ListAuditRequest{}
	c := &cobra.Command{
		Use: "list", Short: "List the latest changes", Long: "List the latest changes, newest first.",
		Example: "  dhcpctl audit list\n  dhcpctl audit list --user ada --search 10.67.0.100", Args: cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if limit < 1 {
				return cli.Usagef(c, "--limit %d: must be at least 1", limit)
			}
			req.Stale = inv.Stale
			all := &adminv1.ListAuditResponse{}
			err := invocation.Pages(func(token string) (string, error) {
				req.PageToken = token
				req.PageSize = limit - int32(len(all.GetRecords()))
				page, err := inv.API(c).ListAudit(c.Context(), req)
				all.Records, all.NextPageToken = append(all.GetRecords(), page.GetRecords()...), page.GetNextPageToken()
				if len(all.GetRecords()) >= int(limit) {
					return "", err
				}
				return all.GetNextPageToken(), err
			})
			if err != nil {
				return err
			}
			return inv.Show(all, func(wide bool) error {
				table := output.Table{Columns: []string{
					"NUMBER", "TIME", "USER", "+ROLE", "FROM", "METHOD", "SUBJECT", "OUTCOME", "+REVISION",
					"+CHANGE", "+VALUES",
				}}
				for _, r := range all.GetRecords() {
					table.Add(fmt.Sprint(r.GetNumber()), output.Clock(r.GetTime()), output.OrNone(r.GetAuthor()),
						roleWord(r.GetRole()), r.GetSource(), r.GetMethod(), auditSubject(r), r.GetOutcome(), r.GetRevision(),
						output.OrNone(r.GetDescription()), describeValues(r.GetDiff()))
				}
				return table.Print(inv.Out, wide)
			})
		},
	}
	c.Flags().Int32Var(&limit, "limit", 50, "show at most this many records")
	c.Flags().StringVar(&req.Author, "user", "", "only changes by this user, also through login links")
	c.Flags().StringVar(&req.Search, "search", "",
		"only records that contain this text, or that are about a subnet with this text in its name")
	return inv.Reads(c)
}

// auditSubject returns the SUBJECT column. The subject of a reservation, an account or the configuration
// does not say what happened, so the column continues in the words of the console's history.
func auditSubject(r *adminv1.AuditRecord) string {
	switch changes := r.GetChanges(); {
	case len(changes) > 1:
		return r.GetSubject() + ": " + changes[0] + "; …"
	case len(changes) == 1:
		return r.GetSubject() + ": " + changes[0]
	case strings.HasPrefix(r.GetMethod(), "ReservationService/") && r.GetOutcome() == "granted",
		r.GetMethod() == "Cluster/AutomaticTakeOver":
		return cmp.Or(r.GetDescription(), r.GetSubject())
	case r.GetMethod() == "AccessService/UpdateAccount" && len(r.GetDiff().GetObjects()) > 0:
		return describeValues(r.GetDiff())
	}
	return output.OrNone(r.GetSubject())
}

// revisionChanges returns the CHANGES column of a revision. Unless wide is set, it names only the first two
// changes.
func revisionChanges(r *adminv1.Revision, wide bool) string {
	named := r.GetChanges()
	if !wide {
		named = named[:min(len(named), 2)]
	}
	text := strings.Join(named, "; ")
	if rest := int(r.GetChangeCount()) - len(named); rest > 0 {
		text += fmt.Sprintf("; %d more", rest)
	}
	return output.OrNone(text)
}

func auditShow(inv *invocation.Invocation) *cobra.Command {
	return inv.Reads(&cobra.Command{
		Use: "show NUMBER", Short: "Show one change, with its old and new values",
		Long: `Show one change, by its number in dhcpctl audit list, with its old and new values. The
values of a large change are cut at 8 KiB. The command also lists all reservations that
the change affected, provided that the node's history still contains the change.`,
		Example: "  dhcpctl audit show 8812", Args: cli.Exactly("NUMBER"),
		RunE: func(c *cobra.Command, args []string) error {
			n, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return cli.Usagef(c, "%q is not the number of an audit record: see dhcpctl audit list", args[0])
			}
			resp, err := inv.APIWithin(c, invocation.WaitLong).GetAuditRecord(c.Context(),
				&adminv1.GetAuditRecordRequest{Number: n, Stale: inv.Stale})
			if err != nil {
				return err
			}
			return inv.Show(resp, func(wide bool) error {
				r := resp.GetRecord()
				var p output.Pairs
				p.Add("time", output.Clock(r.GetTime()))
				p.Add("change", r.GetDescription())
				p.Add("user", r.GetAuthor())
				p.Add("from", r.GetSource())
				p.Add("method", r.GetMethod())
				p.Add("subject", r.GetSubject())
				p.Add("outcome", r.GetOutcome())
				if err := p.Print(inv.Out); err != nil {
					return err
				}
				if err := printValues(inv, r.GetDiff(), wide); err != nil || len(resp.GetReservations()) == 0 {
					return err
				}
				fmt.Fprintln(inv.Out)
				table := output.Table{Columns: []string{"RESERVATION", "CHANGE", "ADDRESS", "HOSTNAME"}}
				for _, e := range resp.GetReservations() {
					table.Add(e.GetNumber(), enumWord(e.GetKind(), "RESERVATION_EVENT_KIND_"), output.OrNone(e.GetAddress()),
						output.OrNone(e.GetHostname()))
				}
				return table.Print(inv.Out, wide)
			})
		},
	})
}

func auditExport(inv *invocation.Invocation) *cobra.Command {
	req := &adminv1.ExportAuditRequest{}
	c := &cobra.Command{
		Use: "export", Short: "Export the audit records as JSON",
		Long: `Write the audit records as JSON, one record per line, oldest first. To append new
records to an earlier export, give the number of its last record with --after.`,
		Example: "  dhcpctl audit export > audit.json\n  dhcpctl audit export --after 8812 >> audit.json",
		Args:    cli.Exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			inv.Format = "json"
			return eachRecord(inv, c, req, func(r *adminv1.AuditRecord) error { return inv.ShowOne(r, nil) })
		},
	}
	c.Flags().Uint64Var(&req.After, "after", 0, "export only records after this record number")
	return c
}

// eachRecord requests audit records from a node and calls f for each record.
func eachRecord(inv *invocation.Invocation, c *cobra.Command, req *adminv1.ExportAuditRequest,
	f func(*adminv1.AuditRecord) error,
) error {
	ctx, cancel := inv.Deadline(c, invocation.WaitLong)
	defer cancel()
	stream, err := inv.API(c).ExportAudit(ctx, req)
	for err == nil {
		var resp *adminv1.ExportAuditResponse
		if resp, err = stream.Recv(); err == nil {
			err = f(resp.GetRecord())
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func auditVerify(inv *invocation.Invocation) *cobra.Command {
	var offline, online bool
	c := &cobra.Command{
		Use: "verify FILE", Short: "Verify exported audit records",
		Long: `Verify that no record of an export was changed, removed or inserted. Records that were
cut off at the beginning or the end of the file are not detected, so check the record
numbers in the output.

By default, no node is contacted. A file that was completely rewritten is then detected
only if you compare its last hashes with those that you have stored elsewhere. With
--cluster, the last record must also match the cluster's copy. A flag that names a
cluster, such as --server or --context, has the same effect.

If the cluster was restored from a backup, the file may have records that the backup
lacked. These records are accepted if the file also contains the last record of the
backup.`,
		Example: "  dhcpctl audit verify audit.json --cluster", Args: cli.Exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			if offline && online {
				return cli.Usagef(c, "--offline and --cluster cannot be used together")
			}
			exported, err := readRecords(args[0])
			if err != nil {
				return err
			}
			var records []access.Record
			for _, m := range exported {
				records = append(records, storedRecord(m))
			}
			if n := access.Verify(records); n != 0 {
				return errBrokenChain(args[0], records, n)
			}
			remarks, err := verifyValues(exported, records)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			last := exported[len(exported)-1]
			named := slices.ContainsFunc([]string{"server", "socket", "context"}, c.Flags().Changed)
			if online || named && !offline {
				if err := verifyInCluster(inv, c, args[0], last); err != nil {
					return err
				}
			}
			if m := last.GetDiff(); m != nil {
				remarks = append(remarks, "The last hash of the old and new values is "+m.GetHash()+".")
			}
			_, err = fmt.Fprintf(inv.Out, "records %d to %d are unchanged; the last hash is %x\n",
				records[0].Number, last.GetNumber(), hashOf(last.GetHash()))
			for _, remark := range remarks {
				fmt.Fprintln(inv.Err, remark)
			}
			return err
		},
	}
	c.Flags().BoolVar(&offline, "offline", false, "check only the file, even if a flag names a cluster")
	c.Flags().BoolVar(&online, "cluster", false, "also compare the last record with the cluster's copy")
	return c
}

// errBrokenChain returns the error for a file whose record n does not fit.
func errBrokenChain(file string, records []access.Record, n uint64) error {
	if slices.ContainsFunc(records, func(r access.Record) bool { return r.Number == n && r.IsRestore() }) {
		return fmt.Errorf("%s: record %d is a restore, and does not match the last record of its backup: one of "+
			"the two was changed or removed, or the file begins after the backup; if so, put the earlier export "+
			"in front of it", file, n)
	}
	return fmt.Errorf("%s: record %d does not match the preceding record: one of the two was changed, or "+
		"records between them were removed", file, n)
}

// verifyInCluster checks that the last record of a file matches the cluster's record with the same number.
func verifyInCluster(inv *invocation.Invocation, c *cobra.Command, file string, last *adminv1.AuditRecord,
) error {
	same := false
	req := &adminv1.ExportAuditRequest{After: last.GetNumber() - 1}
	err := eachRecord(inv, c, req, func(r *adminv1.AuditRecord) error {
		if r.GetNumber() != last.GetNumber() || hashOf(r.GetHash()) != hashOf(last.GetHash()) {
			return nil
		}
		same = last.GetDiff() == nil || last.GetDiff().GetHash() == r.GetDiff().GetHash()
		if last.GetDiff() == nil && r.GetDiff() != nil {
			fmt.Fprintln(inv.Err, lacksValues(last.GetNumber()))
		}
		return nil
	})
	switch {
	case status.Code(err) == codes.FailedPrecondition:
		return fmt.Errorf("%s: the cluster no longer has record %d: use --offline to check "+
			"only the file", file, last.GetNumber())
	case err == nil && !same:
		return fmt.Errorf("%s: record %d differs from the cluster's copy: the file was rewritten, is from "+
			"another cluster, or has records that a restore has lost",
			file, last.GetNumber())
	}
	return err
}

// readRecords reads the audit records from an exported file.
func readRecords(name string) ([]*adminv1.AuditRecord, error) {
	file, err := readtext.Open(name, readtext.Records)
	if err != nil {
		return nil, err
	}
	defer file.Close() // The file is only read.
	var records []*adminv1.AuditRecord
	err = textfile.Lines(file, func(line string) error { // PowerShell saves the output of ssh as UTF-16.
		var m adminv1.AuditRecord
		if err := protojson.Unmarshal([]byte(line), &m); err != nil {
			return fmt.Errorf("%s:%d: not a record written by dhcpctl audit export: %w", name, len(records)+1, err)
		}
		records = append(records, &m)
		return nil
	})
	if _, notText := errors.AsType[*textfile.Error](err); notText {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err != nil {
		return nil, err
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("%s: the file contains no records", name)
	}
	return records, nil
}

// storedRecord converts an exported record, without its values.
func storedRecord(m *adminv1.AuditRecord) access.Record {
	return access.Record{
		Number: m.GetNumber(), Outcome: m.GetOutcome(), Revision: m.GetRevision(), At: lease.Instant(m.GetClock()),
		Origin: access.Origin{
			Author: m.GetAuthor(), Role: access.Role(m.GetRole()), Source: m.GetSource(), Method: m.GetMethod(),
			Subject: m.GetSubject(), Wall: m.GetTime().GetSeconds(),
		},
		Previous: hashOf(m.GetPrevious()), Hash: hashOf(m.GetHash()),
	}
}

// valuesOf converts the values of an audit record. m may be nil.
func valuesOf(m *adminv1.AuditDiff) access.Diff {
	d := access.Diff{Salt: m.GetSalt(), Omitted: int(m.GetOmitted())}
	for _, o := range m.GetObjects() {
		object := access.DiffObject{Name: o.GetName(), Kind: o.GetKind()}
		for _, f := range o.GetFields() {
			field := access.DiffField{Name: f.GetField(), Before: f.GetBefore(), After: f.GetAfter()}
			object.Fields = append(object.Fields, field)
		}
		d.Objects = append(d.Objects, object)
	}
	return d
}

// describeValues returns the VALUES column, which describes the first objects of a record.
func describeValues(m *adminv1.AuditDiff) string {
	const named = 2
	if m.GetWithheld() {
		return "only for administrators"
	}
	d := valuesOf(m)
	var parts []string
	for _, o := range d.Objects[:min(len(d.Objects), named)] {
		parts = append(parts, o.Describe())
	}
	if rest := len(d.Objects) - len(parts) + d.Omitted; rest > 0 {
		parts = append(parts, fmt.Sprintf("%d more", rest))
	}
	return output.OrNone(strings.Join(parts, "; "))
}

// printValues prints the old and new values of a record, if it has any.
func printValues(inv *invocation.Invocation, m *adminv1.AuditDiff, wide bool) error {
	if m.GetWithheld() {
		_, err := fmt.Fprintln(inv.Out, "\nOnly administrators can read the old and new values.")
		return err
	}
	if len(m.GetObjects()) == 0 {
		return nil
	}
	table := output.Table{Columns: []string{"OBJECT", "CHANGE", "FIELD", "OLD", "NEW"}}
	for _, o := range m.GetObjects() {
		fields := o.GetFields()
		if len(fields) == 0 {
			fields = []*adminv1.FieldChange{{}}
		}
		for _, f := range fields {
			table.Add(o.GetName(), o.GetKind(), output.OrNone(f.GetField()), output.OrNone(f.GetBefore()),
				output.OrNone(f.GetAfter()))
		}
	}
	fmt.Fprintln(inv.Out)
	if err := table.Print(inv.Out, wide); err != nil || m.GetOmitted() == 0 {
		return err
	}
	_, err := fmt.Fprintf(inv.Out, "The record is cut at %d KiB. Objects that are missing or incomplete: %d.\n",
		access.DiffLenMax>>10, m.GetOmitted())
	return err
}

// hashOf parses a hash of an export. An invalid hash fails verification later.
func hashOf(text string) (hash [sha256.Size]byte) {
	b, _ := hex.DecodeString(text)
	copy(hash[:], b)
	return hash
}

// verifyValues checks the chain of the values in an export, whose records have been verified. It returns
// remarks about values that the file lacks.
func verifyValues(records []*adminv1.AuditRecord, stored []access.Record) (remarks []string, _ error) {
	withheld := 0
	for i, r := range records {
		var before *adminv1.AuditDiff
		preceding := access.Preceding(stored, i)
		if preceding >= 0 {
			before = records[preceding].GetDiff()
		}
		if preceding < i-1 {
			remarks = append(remarks, fmt.Sprintf("Records %d to %d were lost in a restore. Nothing proves that "+
				"the file has the last of the lost records.", stored[preceding+1].Number, stored[i-1].Number))
		}
		m := r.GetDiff()
		switch {
		case m == nil && before == nil:
			continue
		case m == nil:
			return nil, fmt.Errorf("record %d lacks its old and new values: they were removed, or the record was "+
				"exported by dhcpctl 1.0.0 or earlier", r.GetNumber())
		case !intact(r) || before != nil && m.GetPrevious() != before.GetHash():
			return nil, fmt.Errorf("the old and new values of record %d were changed", r.GetNumber())
		case before == nil && i > 0 && hashOf(m.GetPrevious()) != [sha256.Size]byte{}:
			remarks = append(remarks, lacksValues(records[i-1].GetNumber()))
		}
		if m.GetWithheld() {
			withheld++
		}
	}
	if withheld > 0 {
		remarks = append(remarks,
			fmt.Sprintf("Records whose values only an administrator can export: %d.", withheld))
	}
	return remarks, nil
}

// lacksValues returns the remark for a file without the values that the cluster has stored up to a record.
func lacksValues(last uint64) string {
	return fmt.Sprintf("Up to record %d, the file lacks the old and new values: they were removed, or these "+
		"records were exported by dhcpctl 1.0.0 or earlier.", last)
}

// intact reports whether the values of r match their hashes.
func intact(r *adminv1.AuditRecord) bool {
	m := r.GetDiff()
	d := valuesOf(m)
	stored, digest := access.Stored{Text: d.Encode()}, hashOf(m.GetDigest())
	matches := stored.Digest() == digest
	if m.GetWithheld() {
		matches = m.GetRestricted() && stored.Text == ""
	}
	sum := access.DiffSum(hashOf(m.GetPrevious()), hashOf(r.GetHash()), digest, m.GetRestricted())
	return matches && sum == hashOf(m.GetHash())
}
