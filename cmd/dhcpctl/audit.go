package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
	"port67/storage/access"
	"port67/storage/lease"
)

// auditNoun returns the commands for the audit log.
func (t *tool) auditNoun() *cobra.Command {
	return noun("audit", "Show who changed what, and verify exported audit records",
		`Show who changed what, and verify exported audit records. The cluster keeps the newest
10,000 records. For a longer history, export the records regularly.`,
		t.auditList(), t.auditShow(), t.auditExport(), t.auditVerify())
}

func (t *tool) auditList() *cobra.Command {
	var limit int32
	req := &adminv1.ListAuditRequest{}
	c := &cobra.Command{
		Use: "list", Short: "List the latest changes", Long: "List the latest changes, newest first.",
		Example: "  dhcpctl audit list\n  dhcpctl audit list --user ada --search 10.67.0.100", Args: exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			if limit < 1 {
				return usagef(c, "--limit %d: must be at least 1", limit)
			}
			req.Stale = t.stale
			all := &adminv1.ListAuditResponse{}
			err := pages(func(token string) (string, error) {
				req.PageToken = token
				req.PageSize = limit - int32(len(all.GetRecords()))
				page, err := call(t, c, waitDefault, adminv1.NewAccessServiceClient,
					adminv1.AccessServiceClient.ListAudit, req)
				all.Records, all.NextPageToken = append(all.GetRecords(), page.GetRecords()...), page.GetNextPageToken()
				if len(all.GetRecords()) >= int(limit) {
					return "", err
				}
				return all.GetNextPageToken(), err
			})
			if err != nil {
				return err
			}
			return t.show(all, func(wide bool) error {
				table := columns{names: []string{
					"NUMBER", "TIME", "USER", "+ROLE", "FROM", "METHOD", "SUBJECT", "OUTCOME", "+REVISION",
					"+CHANGE", "+VALUES",
				}}
				for _, r := range all.GetRecords() {
					table.add(r.GetNumber(), clock(r.GetTime()), orNone(r.GetAuthor()), roleWord(r.GetRole()), r.GetSource(),
						r.GetMethod(), auditSubject(r), r.GetOutcome(), r.GetRevision(),
						orNone(r.GetDescription()), describeValues(r.GetDiff()))
				}
				return table.print(t.out, wide)
			})
		},
	}
	c.Flags().Int32Var(&limit, "limit", 50, "show at most this many records")
	c.Flags().StringVar(&req.Author, "user", "", "only changes by this user, also through login links")
	c.Flags().StringVar(&req.Search, "search", "", "only records that contain this text")
	return t.reads(c)
}

// auditSubject returns the SUBJECT column. The subject of a reservation, an account or the configuration
// does not say what happened, so the column continues in the words of the console's history.
func auditSubject(r *adminv1.AuditRecord) string {
	switch changes := r.GetChanges(); {
	case len(changes) > 1:
		return r.GetSubject() + ": " + changes[0] + "; …"
	case len(changes) == 1:
		return r.GetSubject() + ": " + changes[0]
	case strings.HasPrefix(r.GetMethod(), "ReservationService/") && r.GetOutcome() == "granted":
		return cmp.Or(r.GetDescription(), r.GetSubject())
	case r.GetMethod() == "AccessService/UpdateAccount" && len(r.GetDiff().GetObjects()) > 0:
		return describeValues(r.GetDiff())
	}
	return orNone(r.GetSubject())
}

// revisionChanges returns the CHANGES column of a revision. Unless wide is set, it names only the first two
// changes.
func revisionChanges(r *adminv1.Revision, wide bool) string {
	named := r.GetChanges()
	if !wide {
		named = named[:min(len(named), 2)]
	}
	words := strings.Join(named, "; ")
	if rest := int(r.GetChangeCount()) - len(named); rest > 0 {
		words += fmt.Sprintf("; %d more", rest)
	}
	return orNone(words)
}

func (t *tool) auditShow() *cobra.Command {
	return t.reads(&cobra.Command{
		Use: "show NUMBER", Short: "Show one change, with its old and new values",
		Long: `Show one change, by its number in dhcpctl audit list, with its old and new values. The
values of a large change are cut at 8 KiB. The command also lists all reservations that
the change affected, provided that the node's history still contains the change.`,
		Example: "  dhcpctl audit show 8812", Args: exactly("NUMBER"),
		RunE: func(c *cobra.Command, args []string) error {
			n, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return usagef(c, "%q is not the number of an audit record: see dhcpctl audit list", args[0])
			}
			resp, err := call(t, c, waitLong, adminv1.NewAccessServiceClient,
				adminv1.AccessServiceClient.GetAuditRecord, &adminv1.GetAuditRecordRequest{Number: n, Stale: t.stale})
			if err != nil {
				return err
			}
			return t.show(resp, func(wide bool) error {
				r := resp.GetRecord()
				var p pairs
				p.add("time", clock(r.GetTime()))
				p.add("change", r.GetDescription())
				p.add("user", r.GetAuthor())
				p.add("from", r.GetSource())
				p.add("method", r.GetMethod())
				p.add("subject", r.GetSubject())
				p.add("outcome", r.GetOutcome())
				if err := p.print(t.out); err != nil {
					return err
				}
				if err := t.printValues(r.GetDiff(), wide); err != nil || len(resp.GetReservations()) == 0 {
					return err
				}
				fmt.Fprintln(t.out)
				table := columns{names: []string{"RESERVATION", "CHANGE", "ADDRESS", "HOSTNAME"}}
				for _, e := range resp.GetReservations() {
					table.add(e.GetNumber(), enumWord(e.GetKind(), "RESERVATION_EVENT_KIND_"), orNone(e.GetAddress()),
						orNone(e.GetHostname()))
				}
				return table.print(t.out, wide)
			})
		},
	})
}

func (t *tool) auditExport() *cobra.Command {
	req := &adminv1.ExportAuditRequest{}
	c := &cobra.Command{
		Use: "export", Short: "Export the audit records as JSON",
		Long: `Write the audit records as JSON, one record per line, oldest first. To append new
records to an earlier export, give the number of its last record with --after.`,
		Example: "  dhcpctl audit export > audit.json\n  dhcpctl audit export --after 8812 >> audit.json",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			t.format = "json"
			return t.eachRecord(c, req, func(r *adminv1.AuditRecord) error { return t.showOne(r, nil) })
		},
	}
	c.Flags().Uint64Var(&req.After, "after", 0, "export only records after this record number")
	return c
}

// eachRecord requests audit records from a node and calls f for each record.
func (t *tool) eachRecord(c *cobra.Command, req *adminv1.ExportAuditRequest,
	f func(*adminv1.AuditRecord) error,
) error {
	conn, err := t.dial(c)
	if err != nil {
		return err
	}
	ctx, cancel := t.deadline(c, waitLong)
	defer cancel()
	stream, err := adminv1.NewAccessServiceClient(conn).ExportAudit(ctx, req)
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

func (t *tool) auditVerify() *cobra.Command {
	var offline bool
	c := &cobra.Command{
		Use: "verify FILE", Short: "Verify exported audit records",
		Long: `Verify that no record of an export was changed, removed or inserted, and that the last
record matches the cluster's copy. Records that were cut off at the beginning or the end
of the file are not detected, so check the record numbers in the output.

With --offline, no node is contacted. A file that was completely rewritten is then
detected only if you compare its last hashes with those that you have stored elsewhere.`,
		Example: "  dhcpctl audit verify audit.json", Args: exactly("FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			exported, err := readRecords(args[0])
			if err != nil {
				return err
			}
			var records []access.Record
			for _, m := range exported {
				records = append(records, storedRecord(m))
			}
			if n := access.Verify(records); n != 0 {
				return fmt.Errorf("%s: record %d does not match the preceding record: one of the two was changed, or "+
					"records between them were removed", args[0], n)
			}
			remarks, err := verifyValues(exported)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			last := exported[len(exported)-1]
			if !offline {
				if err := t.verifyInCluster(c, args[0], last); err != nil {
					return err
				}
			}
			if m := last.GetDiff(); m != nil {
				remarks = append(remarks, "The last hash of the old and new values is "+m.GetHash()+".")
			}
			_, err = fmt.Fprintf(t.out, "records %d to %d are unchanged; the last hash is %x\n",
				records[0].Number, last.GetNumber(), hashOf(last.GetHash()))
			for _, remark := range remarks {
				fmt.Fprintln(t.err, remark)
			}
			return err
		},
	}
	c.Flags().BoolVar(&offline, "offline", false, "check only the file, without contacting a node")
	return c
}

// verifyInCluster checks that the last record of a file matches the cluster's record with the same number.
func (t *tool) verifyInCluster(c *cobra.Command, file string, last *adminv1.AuditRecord) error {
	same := false
	req := &adminv1.ExportAuditRequest{After: last.GetNumber() - 1}
	err := t.eachRecord(c, req, func(r *adminv1.AuditRecord) error {
		if r.GetNumber() != last.GetNumber() || hashOf(r.GetHash()) != hashOf(last.GetHash()) {
			return nil
		}
		same = last.GetDiff() == nil || last.GetDiff().GetHash() == r.GetDiff().GetHash()
		if last.GetDiff() == nil && r.GetDiff() != nil {
			fmt.Fprintln(t.err, lacksValues(last.GetNumber()))
		}
		return nil
	})
	switch {
	case status.Code(err) == codes.FailedPrecondition:
		return fmt.Errorf("%s: the cluster no longer has record %d: add --offline to check "+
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
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var records []*adminv1.AuditRecord
	for line := range strings.Lines(textfile.Lenient(b)) { // PowerShell saves the output of ssh as UTF-16.
		var m adminv1.AuditRecord
		if err := protojson.Unmarshal([]byte(line), &m); err != nil {
			return nil, fmt.Errorf("%s:%d: not a record written by dhcpctl audit export: %w", name,
				len(records)+1, err)
		}
		records = append(records, &m)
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
