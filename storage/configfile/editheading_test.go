package configfile

import (
	"strings"
	"testing"
)

// The heading names the revision of a text. It occurs exactly once, and is not part of the text.
func TestHeading(t *testing.T) {
	of := Origin{Revision: 12, Wall: 1_800_000_000}
	const line = "# Revision 12 of the configuration, written 2027-01-15T08:00:00Z by ada?\n"
	const text = "# ours\nt1: 40%\n"
	shown := WithHeading(text, of, "ada\n")
	if shown != line+text || WithHeading(shown, of, "ada\n") != shown {
		t.Errorf("got\n%s", shown)
	}
	for from, want := range map[string]Origin{
		shown:                                        of,
		"---\n\n# a\n" + line + text:                 of,
		"t2: 80%\n" + shown + line:                   of,
		strings.ReplaceAll(shown, "\n", "\r\n"):      of,
		"# Revision 7 of the configuration\n" + text: {Revision: 7},
		"# Revision 7 of the configuration, as ada wants it\n" + text: {Revision: 7},
	} {
		rest, got, ok := CutHeading(from)
		if !ok || got != want || strings.Contains(rest, "# Revision") || !strings.Contains(rest, "# ours") {
			t.Errorf("%q: got %+v, %v, %q", from, got, ok, rest)
		}
	}
	for _, none := range []string{text, "", "# Revision control\n", "# Revision 7\n", "a: |\n  " + line} {
		if rest, _, ok := CutHeading(none); ok || rest != none {
			t.Errorf("%q: got %q, %v", none, rest, ok)
		}
	}
}

func TestNearest(t *testing.T) {
	const head = "subnets:\n  - prefix: 10.67.0.0/16\n    reservations:\n"
	const a, b, c = "      - {hardware: a}\n", "      - {hardware: b}\n", "      - {hardware: c}\n"
	const imported = ImportedBegins + "kea from kea.conf\n"
	earlier := []string{head + a, head + a + b, head + a, "t1: 40%\n", imported + head + a}
	for text, want := range map[string]int{
		head + a: 2, head + a + b: 1, head + a + b + c: 1, head: 2, "t2: 40%\n": -1, "subnets:\n": -1, "": -1,
		imported + head + c: 4, ImportedBegins + "isc from dhcpd.conf\n" + head + a: -1,
		strings.ReplaceAll(head+a+b, "\n", "\r\n"): 1,
	} {
		if got := Nearest(text, earlier); got != want {
			t.Errorf("%q: got %d, want %d", text, got, want)
		}
	}
}
