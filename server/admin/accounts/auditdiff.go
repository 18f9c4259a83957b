package accounts

import (
	"context"
	"encoding/hex"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/storage/access"
)

// managesAccounts reports whether the caller may list and change accounts and tokens.
func managesAccounts(ctx context.Context) bool {
	c := api.CallerOf(ctx)
	return c.Role == access.Administrator && len(c.Subnets) == 0
}

// readable returns the values of r that the caller may read.
func readable(ctx context.Context, r *access.Record) access.Diff {
	if r.Diff.Restricted && !managesAccounts(ctx) {
		return access.Diff{}
	}
	return r.Diff.Decode()
}

// diffOf converts the values of r for the caller. It returns nil for a record from before the first values.
func diffOf(ctx context.Context, r *access.Record) *adminv1.AuditDiff {
	if !r.Diff.Chained() {
		return nil
	}
	d, digest := readable(ctx, r), r.Diff.Digest()
	out := &adminv1.AuditDiff{
		Omitted:    uint32(d.Omitted),
		Restricted: r.Diff.Restricted,
		Withheld:   r.Diff.Restricted && !managesAccounts(ctx),
		Salt:       d.Salt,
		Digest:     hex.EncodeToString(digest[:]),
		Previous:   hex.EncodeToString(r.Diff.Previous[:]),
		Hash:       hex.EncodeToString(r.Diff.Hash[:]),
	}
	for _, o := range d.Objects {
		object := &adminv1.AuditObject{Name: o.Name, Kind: o.Kind}
		for _, f := range o.Fields {
			field := &adminv1.FieldChange{Field: f.Name, Before: f.Before, After: f.After}
			object.Fields = append(object.Fields, field)
		}
		out.Objects = append(out.Objects, object)
	}
	return out
}

// textsOf returns the names and values in d, for a search.
func textsOf(d *adminv1.AuditDiff) (texts []string) {
	for _, o := range d.GetObjects() {
		texts = append(texts, o.GetName())
		for _, f := range o.GetFields() {
			texts = append(texts, f.GetField(), f.GetBefore(), f.GetAfter())
		}
	}
	return texts
}
