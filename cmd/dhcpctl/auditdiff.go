package main

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/storage/access"
)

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
	return orNone(strings.Join(parts, "; "))
}

// printValues prints the old and new values of a record, if it has any.
func (t *tool) printValues(m *adminv1.AuditDiff, wide bool) error {
	if m.GetWithheld() {
		_, err := fmt.Fprintln(t.out, "\nOnly administrators can read the old and new values.")
		return err
	}
	if len(m.GetObjects()) == 0 {
		return nil
	}
	table := columns{names: []string{"OBJECT", "CHANGE", "FIELD", "OLD", "NEW"}}
	for _, o := range m.GetObjects() {
		fields := o.GetFields()
		if len(fields) == 0 {
			fields = []*adminv1.FieldChange{{}}
		}
		for _, f := range fields {
			table.add(o.GetName(), o.GetKind(), orNone(f.GetField()), orNone(f.GetBefore()), orNone(f.GetAfter()))
		}
	}
	fmt.Fprintln(t.out)
	if err := table.print(t.out, wide); err != nil || m.GetOmitted() == 0 {
		return err
	}
	_, err := fmt.Fprintf(t.out, "The record is cut at %d KiB. Objects that are missing or incomplete: %d.\n",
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
func verifyValues(records []*adminv1.AuditRecord) (remarks []string, _ error) {
	var before *adminv1.AuditDiff
	withheld := 0
	for i, r := range records {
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
		before = m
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
