package problems

import (
	"cmp"

	"port67/internal/server/boot"
	adminv1 "port67/proto/admin/v1"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/reservation"
)

// refusedValuesMax is the number of examples after which RefusedValues stops.
const refusedValuesMax = 5

// RefusedValues describes reservations with a value that a boot script refuses. Of the reservations whose
// values differ only in letters and digits, it checks the first, because filling in all scripts could take
// seconds.
func (fi *Finder) RefusedValues() (out []*adminv1.Impairment) {
	var conf *config.Compiled
	var book *reservation.Book
	fi.Cluster.Read(func(v storage.View) {
		if conf = v.Config(); conf != nil && len(conf.Config.BootScripts) > 0 {
			book = v.Reservations().Copy()
		}
	})
	if book == nil {
		return nil
	}
	seen := map[string]bool{}
	for r := range book.From(reservation.Cursor{}) {
		key := shape(r.Hostname) + "\x00" + shape(r.Name)
		for _, l := range r.Labels {
			key += "\x00" + l.Key + "=" + shape(l.Value)
		}
		if seen[key] {
			continue
		}
		seen[key] = true
		for _, why := range boot.RefusedValues(conf, &r) {
			device := cmp.Or(r.Hostname, r.Address.String())
			out = append(out, &adminv1.Impairment{
				Kind: impairedBoot, Subject: device, Text: "cannot get " + why,
				Remedy: "correct the reservation, and others with such a value; dhcpctl device " + device + " shows it",
			})
			if len(out) == refusedValuesMax {
				return out
			}
		}
	}
	return out
}

// shape returns text with an x in the place of each run of ASCII letters and digits.
func shape(text string) string {
	var out []byte
	for _, c := range []byte(text) {
		if c|' ' >= 'a' && c|' ' <= 'z' || c >= '0' && c <= '9' {
			c = 'x'
		}
		if c != 'x' || len(out) == 0 || out[len(out)-1] != 'x' {
			out = append(out, c)
		}
	}
	return string(out)
}
