package config

import (
	"net/netip"
	"testing"

	"port67/storage/lease"
)

func ceilingSpan(first, last string, usual lease.Seconds) CeilingSpan {
	r := lease.Range{First: netip.MustParseAddr(first), Last: netip.MustParseAddr(last)}
	return CeilingSpan{r, Ceiling{Usual: usual}}
}

func TestTable_At(t *testing.T) {
	const elsewhere = 9
	table := NewCeilingTable([]CeilingSpan{
		ceilingSpan("2001:db8::5", "2001:db8::6", 3),
		ceilingSpan("10.67.0.0", "10.67.0.9", 1),
		ceilingSpan("255.255.255.0", "255.255.255.255", 4),
		ceilingSpan("2001:db8::", "2001:db8::ff", 2),
		ceilingSpan("2001:db8::f0", "2001:db8::ff", 1),
	}, Ceiling{Usual: elsewhere})
	for a, want := range map[string]lease.Seconds{
		"10.66.255.255":   elsewhere,
		"10.67.0.0":       1,
		"10.67.0.9":       1,
		"10.67.0.10":      elsewhere,
		"255.255.255.255": 4,
		"::":              elsewhere,
		"2001:db8::4":     2,
		"2001:db8::5":     3,
		"2001:db8::6":     3,
		"2001:db8::7":     2,
		"2001:db8::ff":    2,
		"2001:db8::100":   elsewhere,
	} {
		if got := table.At(netip.MustParseAddr(a)).Usual; got != want {
			t.Errorf("%s: got %d, want %d", a, got, want)
		}
	}
}
