package textfile

import (
	"bytes"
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
	if got, err := Lenient([]byte("\ufeffhost B\xfcro\r\n")); got != "host B\xfcro\n" {
		t.Errorf("got %q, %v", got, err)
	}
	// A crash can leave NUL characters anywhere in a lease file.
	for _, file := range []string{"\x00\x00lease", "lease\x00\x00", "\ufffd"} {
		if got, err := Lenient([]byte(file)); got != file {
			t.Errorf("%q: got %q, %v", file, got, err)
		}
	}
}

func TestUTF16WithoutMark_IsRefusedByName(t *testing.T) {
	const want = "line 1, column 1: the file seems to be UTF-16 without a byte-order mark: save the file as UTF-8"
	for _, file := range []string{"a\x00b\x00", "\x00a\x00b"} {
		for name, read := range map[string]func([]byte) (string, error){
			"Decode": Decode, "DecodeAny": DecodeAny, "Lenient": Lenient,
			"Lines": func(b []byte) (string, error) {
				return "", Lines(bytes.NewReader(b), func(string) error { return nil })
			},
		} {
			if got, err := read([]byte(file)); err == nil || err.Error() != want {
				t.Errorf("%s(%q): got %q, %v, want %q", name, file, got, err, want)
			}
		}
	}
}

// Half a character is refused wherever the buffers of the library end.
func TestDecode_TruncatedUTF16(t *testing.T) {
	for _, n := range []int{0, 1, 2046, 2047, 2048, 4095, 4096, 10000} {
		file := "\xff\xfe" + strings.Repeat("\x41\x4e", n) + "\xfd\xff"
		if got, err := Decode([]byte(file)); got != strings.Repeat("\u4e41", n)+"\ufffd" {
			t.Errorf("%d characters and U+FFFD: got %d bytes, %v", n, len(got), err)
		}
		if _, err := Decode([]byte(file + "a")); err == nil {
			t.Errorf("%d characters: half a character was accepted", n)
		}
	}
}

// Lines yields the same text as Lenient, in lines.
func TestLines(t *testing.T) {
	for _, file := range []string{"", "a", "\ufeffa\r\nb\rc\n\xfc", "\xff\xfea\x00\r\x00\n\x00b\x00c"} {
		var got []string
		err := Lines(strings.NewReader(file), func(line string) error {
			got = append(got, line)
			return nil
		})
		whole, _ := Lenient([]byte(file))
		if want := slices.Collect(strings.Lines(whole)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v, want %q", file, got, err, want)
		}
	}
}

// Texts that earlier releases accepted in other character sets are read as Latin-1, byte by byte.
func TestLegibleLatin1(t *testing.T) {
	for stored, want := range map[string]string{
		"# B\xfcro, B\u00fcro, \ufffd": "# Büro, Büro, \ufffd", "\ufeff# a": "# a", "plain": "plain",
		"\x80": "\u0080",
	} {
		if got := LegibleLatin1(stored); got != want {
			t.Errorf("%q: got %q", stored, got)
		}
	}
}

func TestLegible(t *testing.T) {
	const comment, want = "# \x93B\xfcro\x94, Büro, 5 \x80, \x81", "# “Büro”, Büro, 5 €, \u0081"
	if got := Legible(comment); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
