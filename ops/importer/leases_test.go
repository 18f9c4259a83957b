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

// The file of a server that died long ago looks fresh, but it loses against its partner's file.
func TestCountFromNewest_Pair(t *testing.T) {
	const now = 1_800_000_000
	dead := []Lease{row(1, 1, now-86400)}
	alive := []Lease{row(1, 2, now-600), row(2, 3, now)}
	for _, files := range [][][]Lease{{dead, alive}, {alive, dead}} {
		var pair Leases
		for _, rows := range files {
			for _, l := range rows {
				pair.Add(l)
			}
			pair.CountFromNewest(now)
			pair.Another(now)
		}
		if got := pair.All()[0]; got.Key() != alive[0].Key() || got.Left(now) != 3600 {
			t.Errorf("got %v with %d s left, want %v with 3600 s", got.Key(), got.Left(now), alive[0].Key())
		}
	}
}
