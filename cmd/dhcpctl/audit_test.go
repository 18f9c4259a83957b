package main

import (
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/access"
)

// chainedExport returns a record without values, and then three records with values.
func chainedExport() []*adminv1.AuditRecord {
	records := []*adminv1.AuditRecord{{Number: 1}, {Number: 2}, {Number: 3}, {Number: 4}}
	var previous [32]byte
	for _, r := range records[1:] {
		r.Diff = &adminv1.AuditDiff{Restricted: r.GetNumber() == 3, Objects: []*adminv1.AuditObject{
			{Name: "account ada", Fields: []*adminv1.FieldChange{{Field: "role", Before: "viewer", After: "editor"}}},
		}}
		d := valuesOf(r.GetDiff())
		link := access.ChainLink{Stored: access.Stored{Text: d.Encode(), Restricted: r.GetDiff().GetRestricted()}}
		link.Chain(previous, hashOf(r.GetHash()))
		digest := link.Digest()
		r.Diff.Digest = hex.EncodeToString(digest[:])
		r.Diff.Previous = hex.EncodeToString(previous[:])
		r.Diff.Hash = hex.EncodeToString(link.Hash[:])
		previous = link.Hash
	}
	return records
}

func TestVerifyValues(t *testing.T) {
	type export = []*adminv1.AuditRecord
	withhold := func(r *adminv1.AuditRecord) {
		r.Diff.Objects = nil
		r.Diff.Withheld = true
	}
	for _, c := range []struct {
		name   string
		change func(export)
		want   string
	}{
		{"unchanged", func(export) {}, ""},
		{"another value", func(e export) { e[3].Diff.Objects[0].Fields[0].After = "viewer" }, "error: the old and new values of record 4"},
		{"another count", func(e export) { e[1].Diff.Omitted = 1 }, "error: the old and new values of record 2"},
		{"values of another record", func(e export) { e[3].Diff = e[1].GetDiff() }, "error: the old and new values of record 4"},
		{"removed", func(e export) { e[2].Diff = nil }, "error: record 3 lacks"},
		{"begun by an old program", func(e export) { e[1].Diff = nil }, "Up to record 2"},
		{"exported by a viewer", func(e export) { withhold(e[2]) }, "Records whose values only an administrator can export: 1"},
		{"withheld although public", func(e export) { withhold(e[1]) }, "error: the old and new values of record 2"},
	} {
		records := chainedExport()
		c.change(records)
		remarks, err := verifyValues(records, make([]access.Record, len(records)))
		got := strings.Join(remarks, " ")
		if err != nil {
			got = "error: " + err.Error()
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// A file that was continued across a restore has records that the restored trail lacks.
func TestVerifyValues_AcrossARestore(t *testing.T) {
	var saved access.Trail
	saved.Add(access.Record{Outcome: "granted"})
	lost := access.NewTrail(slices.Clone(saved.Records()))
	lost.Add(access.Record{Diff: access.ChainLink{Stored: access.Stored{Text: (&access.Diff{Salt: "s"}).Encode()}}})
	saved.AddRestore(500, access.Record{})
	stored := append(lost.Records(), saved.Last())
	link, digest := stored[1].Diff, stored[1].Diff.Digest()
	remarks, err := verifyValues([]*adminv1.AuditRecord{
		{Number: 1},
		{Number: 2, Hash: hex.EncodeToString(stored[1].Hash[:]), Diff: &adminv1.AuditDiff{
			Salt: "s", Digest: hex.EncodeToString(digest[:]), Hash: hex.EncodeToString(link.Hash[:]),
		}},
		{Number: 500},
	}, stored)
	if err != nil || len(remarks) != 1 || !strings.HasPrefix(remarks[0], "Records 2 to 2 were lost in a restore") {
		t.Errorf("got %q, %v, want a remark about the lost record", remarks, err)
	}
}
