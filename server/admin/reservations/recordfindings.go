package reservations

import (
	"fmt"
	"maps"
	"slices"

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/api"
	"port67/server/admin/devicetable"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/config/crosscheck"
	"port67/storage/reservation"
)

// Findings describes stored records that a table could not give today.
func Findings(read func(func(storage.View))) []*adminv1.Impairment {
	var conf *config.Compiled
	var book *reservation.Book
	if read(func(v storage.View) { conf, book = v.Config(), v.Reservations().Copy() }); conf == nil {
		return nil
	}
	conflicts := append(reservedRouters(conf, book), overruled(conf, book)...)
	secrets := secretLabels(conf, book)
	return slices.Concat(conflicts[:min(len(conflicts), problemsNoted)],
		secrets[:min(len(secrets), problemsNoted)])
}

// reservedRouters describes the records whose addresses the configuration needs for another purpose.
func reservedRouters(conf *config.Compiled, book *reservation.Book) (out []*adminv1.Impairment) {
	for _, c := range crosscheck.Clashes(conf, book) {
		if !c.InFile {
			out = append(out, &adminv1.Impairment{
				Subject: c.Addr.String(), Text: "is " + c.Use + ", and is reserved for a device",
				Remedy: "correct or delete the reservation or, if it is for that router, move it into the " +
					"configuration file",
			})
		}
	}
	return out
}

// overruled describes the first records that may not work. Records without a subnet have an alarm instead.
func overruled(conf *config.Compiled, book *reservation.Book) (out []*adminv1.Impairment) {
	for r := range book.From(reservation.Cursor{}) {
		if loss := crosscheck.LossOf(conf, book, &r); loss > crosscheck.NoSubnet && len(out) < problemsNoted {
			var name api.RecordList
			name.Add(&r)
			out = append(out, &adminv1.Impairment{
				Subject: "the reservation " + name.String(), Text: loss.String(), Remedy: "correct or delete it",
			})
		}
	}
	return out
}

// secretLabels describes the labels whose keys suggest a secret, or whose values have a URL with a password,
// unless the configuration names them.
func secretLabels(conf *config.Compiled, book *reservation.Book) (out []*adminv1.Impairment) {
	wanted := UsedLabels(conf)
	for _, s := range conf.Config.Sources {
		for _, text := range s.Columns {
			if c, _ := config.ParseColumn(text); c.Field == config.LabelColumn { // The configuration is valid.
				wanted = append(wanted, c.Key, c.Heading)
			}
		}
	}
	counts, inURL := make(map[string]int), make(map[string]int)
	for r := range book.All(0) {
		for _, l := range r.Labels {
			if l.Value != "" {
				counts[l.Key]++
			}
			if len(l.Value) <= devicetable.CellMax && devicetable.WithoutPasswords(l.Value) != l.Value {
				inURL[l.Key]++
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		if len(key) > devicetable.HeadingMax || !devicetable.IsSecret(key) {
			counts[key] = inURL[key]
		}
		if counts[key] > 0 && !slices.Contains(wanted, key) {
			out = append(out, &adminv1.Impairment{
				Subject: fmt.Sprintf("the label %q", key),
				Text: fmt.Sprintf("may hold a secret, which every account can read; reservations that have it: %d",
					counts[key]),
				Remedy: "change the secrets, because backups contain them too. To remove the label, save dhcpctl " +
					"reservation list -o csv, empty its column, and import the file; a source removes it by itself",
			})
		}
	}
	return out
}
