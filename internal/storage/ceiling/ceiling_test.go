package ceiling

import (
	"net/netip"
	"testing"

	"port67/storage/lease"
)

func span(first, last string, usual lease.Seconds) Span {
	r := lease.Range{First: netip.MustParseAddr(first), Last: netip.MustParseAddr(last)}
	return Span{r, Ceiling{Usual: usual}}
}

func TestTable_At(t *testing.T) {
	const elsewhere = 9
	table := NewTable([]Span{
		span("2001:db8::5", "2001:db8::6", 3),
		span("10.67.0.0", "10.67.0.9", 1),
		span("255.255.255.0", "255.255.255.255", 4),
		span("2001:db8::", "2001:db8::ff", 2),
		span("2001:db8::f0", "2001:db8::ff", 1),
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
