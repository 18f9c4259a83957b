package config

import (
	"testing"
)

// FuzzWords passes arbitrary text to the parsers of durations, percentages, rates, times and ranges. Every
// accepted value must survive formatting and parsing again.
func FuzzWords(f *testing.F) {
	for _, s := range []string{
		"1h30m", "infinite", "12.5%", "2", "10/s burst 20", "off", "2026-12-24 18:00", "2026-12-24T18:00:00Z",
		"10.67.0.10-10.67.0.99", "10.67.0.0/24", "10.67.0.1",
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		reads(t, s, ParseSeconds, FormatSeconds)
		reads(t, s, ParsePermille, Permille.String)
		reads(t, s, ParseRate, Rate.String)
		reads(t, s, ParseMoment, Moment.String)
		reads(t, s, ParseAddrRange, AddrRange.String)
		_, _ = ParseFactor(s)
		_, _ = ParseRequester(s)
	})
}

func reads[V comparable](t *testing.T, s string, parse func(string) (V, error), format func(V) string) {
	t.Helper()
	v, err := parse(s)
	if err != nil {
		return
	}
	if again, err := parse(format(v)); err != nil || again != v {
		t.Errorf("%q is %v, written as %q, and that is %v, %v", s, v, format(v), again, err)
	}
}
