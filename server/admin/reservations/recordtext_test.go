package reservations

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/storage"
	"port67/storage/access"
	"port67/storage/config"
	"port67/storage/reservation"
)

// The subject in the audit trail and the console's history names the reservations and their changes.
func TestRecordsSubject(t *testing.T) {
	printer := reservation.Record{
		Number: 7, Subnet: netip.MustParsePrefix("10.67.0.0/16"), Address: netip.MustParseAddr("10.67.0.100"),
		Hardware: [][]byte{{2, 0x67, 0, 0, 0, 1}}, Hostname: "printer-3",
	}
	book := reservation.NewBook()
	book.Put(printer)
	unnamed, chosen, renamed, moved := printer, printer, printer, printer
	unnamed.Number, unnamed.Hostname = 0, ""
	chosen.Number, chosen.Address = 0, netip.Addr{}
	renamed.Hostname, renamed.Note = "printer-4", "second floor"
	moved.Address = netip.MustParseAddr("10.67.0.101")
	routed := printer
	routed.Options = [][]byte{{0, 3, 0, 10, 67, 0, 254}}
	for want, changes := range map[string][]storage.ReservationChange{
		"reservation 10.67.0.100 for 02:67:00:00:00:01":    {{Record: unnamed}},
		"reservation in 10.67.0.0/16 for printer-3":        {{Record: chosen, Choose: true}},
		"reservation 10.67.0.100 for printer-3":            {{Record: reservation.Record{Number: 7}, Delete: true}},
		"reservation 10.67.0.100 for printer-3: as it was": {{Record: printer}},
		"reservation 10.67.0.100 for printer-3: hostname printer-4 instead of printer-3, " +
			"note second floor instead of none": {{Record: renamed}},
		"reservation 10.67.0.100 for printer-3: address 10.67.0.101 instead of 10.67.0.100": {{Record: moved}},
		"reservation 10.67.0.100 for printer-3: option routers 10.67.0.254 instead of none": {{Record: routed}},
		"3 reservations: 2 new (02:67:00:00:00:01, printer-3), 1 deleted (printer-3)": {
			{Record: unnamed}, {Record: chosen, Choose: true}, {Record: reservation.Record{Number: 7}, Delete: true},
		},
		"8 reservations: 8 new (printer-3, printer-3, printer-3, printer-3, printer-3, printer-3 and 2 more)": slices.Repeat(
			[]storage.ReservationChange{{Record: chosen}}, 8),
	} {
		if got := recordsSubject(new(config.Config), book, changes); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// A subject fits into the audit trail without truncation, for any number of reservations and any names.
func TestRecordsSubject_Bounded(t *testing.T) {
	book, long := reservation.NewBook(), strings.Repeat("ü", 100)
	book.Put(reservation.Record{Number: 7, Subnet: netip.MustParsePrefix("10.67.0.0/16"), Name: long})
	var changes []storage.ReservationChange
	for i := range storage.ReservationChangesMax {
		change := storage.ReservationChange{Delete: i%3 == 0}
		if change.Record.Name = long; i%3 < 2 {
			change.Record.Number = 7
		}
		changes = append(changes, change)
	}
	var trail access.Trail
	for n := 2; n <= len(changes); n *= 10 {
		said := recordsSubject(new(config.Config), book, changes[:n])
		trail.Add(access.Record{Origin: access.Origin{Subject: said}})
		if kept := trail.Last().Subject; kept != said || !strings.HasSuffix(kept, ")") {
			t.Errorf("of %q the trail keeps %q", said, kept)
		}
	}
}
