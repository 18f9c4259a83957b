package textfile

import (
	"slices"
	"strings"
	"testing"
)

func TestDecode(t *testing.T) {
	const want = "name: Büro\nnext: 1\n"
	units := func(big bool) string {
		var b strings.Builder
		for _, r := range want {
			hi, lo := byte(r>>8), byte(r)
			if !big {
				hi, lo = lo, hi
			}
			b.Write([]byte{hi, lo})
		}
		return b.String()
	}
	for name, file := range map[string]string{
		"UTF-8":                 want,
		"byte-order mark":       "\ufeff" + want,
		"Windows":               "\ufeff" + strings.ReplaceAll(want, "\n", "\r\n"),
		"old Mac":               strings.ReplaceAll(want, "\n", "\r"),
		"UTF-16 LE":             "\xff\xfe" + units(false),
		"UTF-16 BE":             "\xfe\xff" + units(true),
		"UTF-16 LE, no mark":    units(false),
		"UTF-16 BE, no mark":    units(true),
		"PowerShell's Out-File": "\xff\xfe" + strings.ReplaceAll(units(false), "\n\x00", "\r\x00\n\x00"),
	} {
		if got, err := Decode([]byte(file)); err != nil || got != want {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestDecode_RefusesWithItsPlace(t *testing.T) {
	for file, want := range map[string]string{
		"# a\nä: B\xfcro\n": "line 2, column 5: byte 0xfc is not valid UTF-8 (ü in Latin-1): save the file as UTF-8",
		"a: \x93x\x94":      "line 1, column 4: byte 0x93 is not valid UTF-8: save the file as UTF-8",
		"lease {\x00\x00":   "line 1, column 8: NUL character: this is not a text file",
		"\xff\xfea\x00b":    "line 1, column 2: byte 0xff is not valid UTF-8 (ÿ in Latin-1): save the file as UTF-8",
	} {
		if got, err := Decode([]byte(file)); err == nil || err.Error() != want {
			t.Errorf("%q: got %q, %v, want %q", file, got, err, want)
		}
	}
	if got, err := Decode([]byte("a: \ufffd")); err != nil || got != "a: \ufffd" {
		t.Errorf("the replacement character itself: got %q, %v", got, err)
	}
}

func TestLenient_KeepsWhatClientsSent(t *testing.T) {
	if got := Lenient([]byte("\ufeffhost B\xfcro\r\n")); got != "host B\xfcro\n" {
		t.Errorf("got %q", got)
	}
}

// Lines yields the same text as Lenient, in lines.
func TestLines(t *testing.T) {
	for _, file := range []string{"", "a", "\ufeffa\r\nb\rc\n\xfc", "\xff\xfea\x00\r\x00\n\x00b\x00"} {
		var got []string
		err := Lines(strings.NewReader(file), func(line string) error {
			got = append(got, line)
			return nil
		})
		if want := slices.Collect(strings.Lines(Lenient([]byte(file)))); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v, want %q", file, got, err, want)
		}
	}
}

// Texts that earlier releases accepted in other character sets are read as Latin-1, byte by byte.
func TestLegible(t *testing.T) {
	for stored, want := range map[string]string{
		"# B\xfcro, B\u00fcro, \ufffd": "# Büro, Büro, \ufffd", "\ufeff# a": "# a", "plain": "plain",
	} {
		if got := Legible(stored); got != want {
			t.Errorf("%q: got %q", stored, got)
		}
	}
}
