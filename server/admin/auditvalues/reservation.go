package auditvalues

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/devicetable"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/reservation"
)

// addRecords adds the changes of reservations outside the configuration. It only counts those that do not fit
// into d, so the cost does not grow with the size of an import.
func addRecords(d *access.Diff, conf *config.Config, book *reservation.Book,
	changes []storage.ReservationChange,
) {
	for i := range changes {
		if d.Full() {
			d.Omitted += len(changes) - i
			return
		}
		c := &changes[i]
		old, had := book.Get(c.Record.Number)
		next, named := &c.Record, &c.Record
		if c.Delete {
			next = new(reservation.Record)
		}
		if had {
			named = &old
		}
		before, after := Messages(&old, next)
		fields := differing(recordValues(&old, before), recordValues(next, after))
		fields = append(fields, Settings(conf, &old, next)...)
		if c.Choose && !c.Delete && !next.Address.IsValid() {
			fields = withChosen(fields)
		}
		if len(fields) > 0 {
			d.Add(access.DiffObject{Name: recordName(named), Kind: kindOf(had, !c.Delete), Fields: fields})
		}
	}
}

// withChosen returns fields with an address that Apply fills in.
func withChosen(fields []access.DiffField) []access.DiffField {
	if len(fields) == 0 || fields[0].Name != string(reservation.FieldAddress) {
		fields = slices.Insert(fields, 0, access.DiffField{Name: string(reservation.FieldAddress)})
	}
	fields[0].Chosen = true
	return fields
}

func recordName(r *reservation.Record) string {
	if r.Address.IsValid() {
		return "reservation " + r.Address.String()
	}
	return strings.TrimSuffix("reservation in "+r.Subnet.String()+" for "+cmp.Or(r.Hostname, r.Name), " for ")
}

// Messages converts two versions of a record, and hides the labels that look like secrets. Such a label can
// be removed from the record, but never from the audit trail.
func Messages(old, next *reservation.Record) (before, after *adminv1.Reservation) {
	before = reservationapi.Message(old)
	after = reservationapi.Message(next)
	for key, is := range after.GetLabels() {
		mark := hidden
		if was, had := before.GetLabels()[key]; had && was != is {
			mark = hiddenNew
		}
		after.Labels[key] = withoutSecret(key, is, mark)
	}
	for key, was := range before.GetLabels() {
		before.Labels[key] = withoutSecret(key, was, hidden)
	}
	return before, after
}

// withoutSecret returns the value of a label, with mark instead of its secret.
func withoutSecret(key, text, mark string) string {
	if text != "" && devicetable.IsSecret(key) {
		return mark
	}
	if plain := devicetable.WithoutPasswords(text); plain != text {
		return plain + " " + mark
	}
	return text
}

// recordValues returns the fields of r that a spreadsheet has, with the address first, and the owner of r. m
// is r as Messages returns it.
func recordValues(r *reservation.Record, m *adminv1.Reservation) (values []value) {
	for _, f := range reservationapi.Columns() {
		list := slices.Clone(f.Values(m))
		for i, one := range list {
			if f.Kind == reservationapi.Labels && strings.ContainsAny(one, `,"`) { // One label must not read as two.
				list[i] = strconv.Quote(one)
			}
		}
		values = append(values, value{name: f.Name, text: strings.Join(list, ", ")})
	}
	managed := ""
	if len(r.Extras) > 0 && r.Source == "" {
		managed = "yes"
	}
	return append(values, value{name: "source", text: r.Source}, value{name: "managed", text: managed})
}

// Settings returns the options and the other settings that differ between two records, in the words of the
// configuration conf.
func Settings(conf *config.Config, before, after *reservation.Record) []access.DiffField {
	if conf == nil || len(before.Options)+len(before.Extras)+len(after.Options)+len(after.Extras) == 0 {
		return nil
	}
	alone := func(r *reservation.Record) *config.Config {
		settings := reservation.Record{Subnet: r.Subnet, Options: r.Options, Extras: r.Extras}
		settings.DUID = [][]byte{{0}} // Reservations are compared if they have the same client.
		return &config.Config{
			OptionDefinitions: conf.OptionDefinitions,
			OptionSpaces:      conf.OptionSpaces,
			Reservations:      []config.Reservation{*config.FromRecord(&settings)},
		}
	}
	var fields []access.DiffField
	for _, o := range configObjects(alone(before), alone(after)) {
		fields = append(fields, o.Fields...)
	}
	return fields
}
