package blocklist

import (
	"slices"
	"testing"

	"port67/storage/config"
)

func TestParsePrefix(t *testing.T) {
	for words, want := range map[string]string{
		"b8:27:eb:*":          "b8:27:eb:*",
		"B8-27-EB-*-*-*":      "b8:27:eb:*",
		"b827.eb*":            "b8:27:eb:*",
		"001C*":               "00:1c:*",
		"01:1c:23:20:af:*":    "01:1c:23:20:af:*",
		"*":                   "",
		"b8:27:e*":            "",
		"b8:*:eb":             "",
		"02:67:00:00:00:01:*": "",
	} {
		got := ""
		if id, err := ParsePrefix(words); err == nil {
			got = id.String()
		}
		if got != want || !IsPattern(words) {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}

func TestRead_OnlyTheFormsOfTest(t *testing.T) {
	for test, want := range map[string]bool{
		"pkt.hardware.startsWith('b8:27:eb:') // Pi":                          true,
		"pkt.hardware == '02:67:00:00:00:01' || hex(pkt6.duid) == '00030001'": true,
		"pkt.hardware.startsWith('b8:27:eb')":                                 false,
		"pkt.hardware.startsWith(':')":                                        false,
		"pkt.hardware == ''":                                                  false,
		"pkt.hardware.startsWith('b8:') && pkt.relayed":                       false,
		"pkt.hardware.startsWith('b8:') || pkt.hardware.startsWith('b9:')":    false,
	} {
		if got := Is(&config.Class{Name: Prefix + "x", Test: test, Ignore: true}); got != want {
			t.Errorf("%s: got %v, want %v", test, got, want)
		}
	}
}

func FuzzPrefix(f *testing.F) {
	f.Add("B8-27-EB-*-*-*", "it's // a\n|| true")
	f.Fuzz(func(t *testing.T, words, reason string) {
		id, err := ParsePrefix(words)
		if err != nil {
			return
		}
		reason = CleanReason(reason)
		c := &config.Config{Classes: []config.Class{Names{}.NewClass(id, reason)}}
		if ids, got := Read(&c.Classes[0]); !slices.Equal(ids, []Identifier{id}) || got != reason {
			t.Errorf("got %v and %q, want %v and %q", ids, got, id, reason)
		}
		if !HasAny(c, OfCard((id.Value + "\x00\x00\x00\x00\x00")[:6])) {
			t.Errorf("%v does not block its first card", id)
		}
	})
}
