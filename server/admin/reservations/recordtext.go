package reservations

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/auditvalues"
	"port67/server/admin/reservationapi"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/history"
	"port67/storage/reservation"
)

const (
	// namedMax is the maximum number of reservations that a subject names, and namedLen is the maximum length
	// of each name in bytes. They keep the subject within the audit trail's limit for a text.
	namedMax = 6
	namedLen = 20
)

// recordsSubject returns the audit subject for changes to records, such as "reservation 10.67.0.100 for
// printer-3" or "9 reservations: 8 new (printer-1, printer-2, printer-3 and 5 more), 1 deleted (fax)". The
// console's history also shows the subject. GetAuditRecord returns the reservations that it does not name.
func recordsSubject(conf *config.Config, book *reservation.Book, changes []storage.ReservationChange) string {
	if len(changes) == 1 {
		return recordSubject(conf, book, &changes[0])
	}
	var kinds [3][]*storage.ReservationChange
	several := 0
	for i := range changes {
		kind := 1
		switch c := &changes[i]; {
		case c.Delete:
			kind = 2
		case c.Record.Number == 0:
			kind = 0
		}
		if len(kinds[kind]) == 0 {
			several++
		}
		kinds[kind] = append(kinds[kind], &changes[i])
	}
	var parts []string
	for kind, what := range [...]string{"new", "changed", "deleted"} {
		list := kinds[kind]
		if len(list) == 0 {
			continue
		}
		var names []string
		for _, c := range list[:min(len(list), namedMax/several)] {
			r, had := book.Get(c.Record.Number)
			if !had {
				r = c.Record
			}
			names = append(names, shortened(displayName(&r)))
		}
		more := ""
		if n := len(list) - len(names); n > 0 {
			more = fmt.Sprintf(" and %d more", n)
		}
		parts = append(parts, fmt.Sprintf("%d %s (%s%s)", len(list), what, strings.Join(names, ", "), more))
	}
	return fmt.Sprintf("%d reservations: %s", len(changes), strings.Join(parts, ", "))
}

// displayName returns a readable name for a reservation.
func displayName(r *reservation.Record) string {
	return cmp.Or(r.Hostname, r.Name, describeClient(reservationapi.Message(r)), "nobody")
}

// shortened truncates a name to namedLen bytes.
func shortened(name string) string {
	if len(name) <= namedLen {
		return name
	}
	return humanize.Abbreviate(name, namedLen-len("…"))
}

// recordSubject names the record that a change affects, and the fields that change.
func recordSubject(conf *config.Config, book *reservation.Book, c *storage.ReservationChange) string {
	before, had := book.Get(c.Record.Number)
	r := &c.Record
	if had {
		r = &before
	}
	where := "in " + r.Subnet.String()
	if r.Address.IsValid() {
		where = r.Address.String()
	}
	text := "reservation " + where + " for " + displayName(r)
	if !had || c.Delete {
		return text
	}
	changes := differing(auditvalues.Messages(r, &c.Record))
	stored := []storage.ReservationChange{*c}
	keepOptions(book, stored)
	for _, f := range auditvalues.Settings(conf, r, &stored[0].Record) {
		changes = append(changes, instead(f.Name, f.Before, f.After))
	}
	if len(changes) == 0 && r.Subnet != c.Record.Subnet {
		changes = append(changes, instead("subnet", r.Subnet.String(), c.Record.Subnet.String()))
	}
	if len(changes) == 0 && r.Source != c.Record.Source {
		changes = append(changes, instead("source", r.Source, c.Record.Source))
	}
	return text + ": " + cmp.Or(strings.Join(changes, ", "), "as it was")
}

// instead describes the change of a field.
func instead(field, was, is string) string {
	return fmt.Sprintf("%s %s instead of %s", field, cmp.Or(is, "none"), cmp.Or(was, "none"))
}

// conf returns the configuration in force, or nil if there is none.
func (s *Service) conf() *config.Config {
	if compiled, _ := s.inForce(); compiled != nil {
		return compiled.Config
	}
	return nil
}

// describeClient returns the client identifiers of a reservation as text.
func describeClient(r *adminv1.Reservation) string {
	return strings.Join(slices.Concat(r.GetHardware(), r.GetClientId(), r.GetCircuitId(), r.GetRemoteId(),
		r.GetRelayId()), " ")
}

// differing describes each field that differs, as in "hostname printer-4 instead of printer-3". All
// identifiers count as the field client.
func differing(was, is *adminv1.Reservation) (out []string) {
	names := []string{"address", "client", "hostname", "name", "labels", "note"}
	for _, f := range reservationapi.Fields() {
		if !f.Client && !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	}
	for _, name := range names {
		f := reservationapi.Named(name)
		words := func(r *adminv1.Reservation) string {
			switch {
			case name == "client":
				return describeClient(r)
			case f.Kind == reservationapi.Switch:
				return fmt.Sprint(len(f.Values(r)) > 0)
			}
			return strings.Join(f.Values(r), " ")
		}
		if was, is := words(was), words(is); was != is {
			out = append(out, instead(name, was, is))
		}
	}
	return out
}

// EventOf converts a change to a reservation outside the configuration file into an API event.
func EventOf(e *history.Entry) *adminv1.ReservationEvent {
	out := &adminv1.ReservationEvent{
		Kind:   adminv1.ReservationEventKind(e.What - history.ReservationCreated + 1),
		Number: e.Number, Hostname: strings.ToValidUTF8(e.Hostname, ""), Author: e.Author,
	}
	if e.Addr.IsValid() {
		out.Address = e.Addr.String()
	}
	return out
}
