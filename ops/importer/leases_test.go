package importer

import (
	"net/netip"
	"testing"

	"port67/storage/lease"
)

// row returns a lease of an hour for card n at 10.67.1.host, whose client was served at heard.
func row(host, n byte, heard int64) Lease {
	l := Lease{Addr: netip.AddrFrom4([4]byte{10, 67, 1, host}), CHAddr: []byte{2, 0x67, 0, 0, 0, n}}
	l.SetTimes(heard, heard+3600)
	return l
}

func TestCountFromNewest(t *testing.T) {
	const now, old = 1_800_000_000, 1_700_000_000
	guessed := row(2, 2, now)
	guessed.Guessed = true
	ended := row(2, 2, old)
	ended.Ended = true
	for _, tt := range []struct {
		name string
		rows []Lease
		want []lease.Seconds
	}{
		{"our clock is ahead", []Lease{row(1, 1, old-600), row(2, 2, old), row(3, 3, old-4000)},
			[]lease.Seconds{3000, 3600, 0}},
		{"our clock is behind", []Lease{row(1, 1, now+7200)}, []lease.Seconds{3600}},
		{"one entry is in the future", []Lease{row(1, 1, now-600), row(2, 2, now+86400)},
			[]lease.Seconds{3000, 3600}},
		{"a guess is not the newest entry", []Lease{row(1, 1, now-600), guessed}, []lease.Seconds{3600, 4200}},
		{"only guesses", []Lease{guessed}, []lease.Seconds{3600}},
		{"an ended lease stays so", []Lease{row(1, 1, old-600), ended}, []lease.Seconds{3000, 0}},
	} {
		var file Leases
		for _, l := range tt.rows {
			file.Add(l)
		}
		file.CountFromNewest(now)
		for i, l := range file.All() {
			if got := l.Left(now); got != tt.want[i] {
				t.Errorf("%s: %v has %d s left, want %d", tt.name, l.Addr, got, tt.want[i])
			}
		}
	}
}

// The file of a server that died a day ago looks fresh. Its leases stay booked only where its partner knows
// nothing later.
func TestCountFromNewest_Pair(t *testing.T) {
	const now, then = 1_800_000_000, 1_800_000_000 - 86400
	freed := row(3, 3, then+3600)
	freed.Ended = true
	dead := []Lease{row(1, 1, then), row(2, 2, then), row(3, 3, then), row(4, 4, then), row(5, 5, then)}
	alive := []Lease{row(1, 9, now-600), freed, row(4, 4, then), row(6, 2, now)}
	want := []lease.Seconds{3000, 0, 0, 0, 3600, 3600}
	for _, files := range [][][]Lease{{dead, alive}, {alive, dead}} {
		var pair Leases
		for _, rows := range files {
			for _, l := range rows {
				pair.Add(l)
			}
			pair.CountFromNewest(now)
			pair.Another(now)
		}
		for i, l := range pair.All() {
			if got := l.Left(now); got != want[i] {
				t.Errorf("%v has %d s left, want %d", l.Addr, got, want[i])
			}
		}
		if len(pair.Report.Entries) > 0 {
			t.Errorf("got the report %v, want no conflict", pair.Report.Entries)
		}
	}
}

// A partner that has not seen a reserved device shows a row without times and without a name.
func TestAnother_KnownAgeBeatsGuessedAge(t *testing.T) {
	const now = 1_800_000_000
	known, guessed := row(1, 1, now-600), row(1, 1, now)
	known.Hostname = "printer"
	guessed.Guessed = true
	for _, files := range [][]Lease{{known, guessed}, {guessed, known}} {
		var pair Leases
		for _, l := range files {
			pair.Add(l)
			pair.Another(now)
		}
		if got := pair.All()[0]; got.Hostname != "printer" || got.Left(now) != 3600 {
			t.Errorf("got %q with %d s left, want printer with 3600 s", got.Hostname, got.Left(now))
		}
	}
}
