package auditvalues

import (
	"net/netip"
	"slices"
	"strconv"

	"port67/internal/humanize"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/lease"
	"port67/storage/receiver"
	"port67/storage/zone"
)

// hidden and hiddenNew stand for a secret, and for a secret that replaces another.
const (
	hidden    = "(secret)"
	hiddenNew = "(new secret)"
)

// value is one field of an object. An empty text means that the field is not set.
type value struct {
	name, text string
	secret     bool // the text is only compared
}

// only returns values if their object exists, and otherwise nil.
func only(exists bool, values []value) []value {
	if !exists {
		return nil
	}
	return values
}

// add lists the fields that differ between two versions of an object. nil means that the object does not
// exist. Otherwise both lists have the same fields.
func add(d *access.Diff, name string, before, after []value) {
	if fields := differing(before, after); len(fields) > 0 {
		d.Add(access.DiffObject{Name: name, Kind: kindOf(before != nil, after != nil), Fields: fields})
	}
}

func kindOf(existed, exists bool) string {
	switch {
	case !existed:
		return access.Added
	case !exists:
		return access.Removed
	}
	return access.Changed
}

// differing returns the fields that differ, without their secrets. Each list is nil or has all fields.
func differing(before, after []value) (fields []access.DiffField) {
	for i := range max(len(before), len(after)) {
		var was, is, either value
		if before != nil {
			was = before[i]
			either = was
		}
		if after != nil {
			is = after[i]
			either = is
		}
		f := access.DiffField{Name: either.name, Before: was.text, After: is.text}
		switch {
		case was.text == is.text:
			continue
		case !either.secret:
		case was.text == "":
			f.After = hidden
		case is.text == "":
			f.Before = hidden
		default:
			f.Before = hidden
			f.After = hiddenNew
		}
		fields = append(fields, f)
	}
	return fields
}

func yesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Switch lists the change of a field that is on or off.
func Switch(d *access.Diff, object, field string, before, after bool) {
	add(d, object, []value{{name: field, text: yesOrNo(before)}}, []value{{name: field, text: yesOrNo(after)}})
}

func accountValues(a *access.Account) []value {
	subnets := "all"
	if len(a.Subnets) > 0 {
		subnets = humanize.Commas(a.Subnets, netip.Prefix.String)
	}
	return []value{
		{name: "role", text: a.Role.String()},
		{name: "subnets", text: subnets},
		{name: "parts", text: humanize.Commas(a.Parts, config.NameOfPart)},
		{name: "disabled", text: yesOrNo(a.Disabled)},
		{name: "password", text: a.Password, secret: true},
	}
}

func tokenValues(t *access.Token) []value {
	kind := "token"
	if t.Session {
		kind = "login"
	} else if t.IsCertificate() {
		kind = "certificate"
	}
	return []value{
		{name: "account", text: t.Account},
		{name: "name", text: t.Name},
		{name: "role", text: t.Role.String()},
		{name: "kind", text: kind},
		{name: "valid for", text: config.FormatSeconds(lease.Seconds(t.Expires - t.Created))},
	}
}

func zoneKeyValues(k *zone.Key) []value {
	return []value{
		{name: "algorithm", text: k.Algorithm},
		{name: "secret", text: string(k.Secret), secret: true},
		{name: "principal", text: k.Principal},
		{name: "kdc", text: k.KDC},
	}
}

// receiverKeyValues treats the authority as a secret, because no method of the API returns it.
func receiverKeyValues(k *receiver.Key) []value {
	quoted := func(secret []byte) string { return strconv.Quote(string(secret)) }
	return []value{
		{name: "secret", text: humanize.Commas(k.Secrets, quoted), secret: true},
		{name: "authorization", text: k.Authorization, secret: true},
		{name: "authority", text: string(k.Authority), secret: true},
	}
}

func sourceKeyValues(k *storage.SourceKey) []value {
	return []value{
		{name: "origin", text: k.Origin},
		{name: "authorization", text: k.Authorization, secret: true},
		{name: "authority", text: k.Authority, secret: true},
	}
}

func leaseName(l *lease.Lease) string {
	name := "lease " + lease.FormatUnit(l.Addr, l.Bits)
	if l.Client.IsClient() {
		name += " of " + l.Client.String()
	}
	return name
}

func leaseValues(l *lease.Lease, now lease.Instant) []value {
	return []value{{name: "status", text: l.StatusAt(now).String()}, {name: "hostname", text: l.Hostname}}
}

// DeletedLease lists a lease that is deleted at the instant now.
func DeletedLease(d *access.Diff, l *lease.Lease, now lease.Instant) {
	add(d, leaseName(l), leaseValues(l, now), nil)
}

// ImportedLease lists a lease that was imported.
func ImportedLease(d *access.Diff, c *storage.TakeLease) {
	if d.Full() {
		d.Omitted++
		return
	}
	add(d, leaseName(&lease.Lease{Addr: c.Addr, Bits: c.Bits, Client: c.Client.Key}), nil, []value{
		{name: "hostname", text: c.Client.Hostname},
		{name: "remaining time", text: config.FormatSeconds(c.Left)},
	})
}

// byKind sorts changed objects before added and removed objects, so that they survive a cut.
func byKind(objects []access.DiffObject) {
	order := []string{access.Changed, access.Removed, access.Added}
	slices.SortStableFunc(objects, func(a, b access.DiffObject) int {
		return slices.Index(order, a.Kind) - slices.Index(order, b.Kind)
	})
}
