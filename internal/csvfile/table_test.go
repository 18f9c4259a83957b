package csvfile

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func TestSplit(t *testing.T) {
	for name, c := range map[string]struct {
		text      string
		separator rune
		want      string // NUMBER:CELL|CELL, one row per line
	}{
		"plain":                 {"a,b\nc,d\n", ',', "1:a|b\n2:c|d"},
		"no end of line":        {"a,b", ',', "1:a|b"},
		"blanks, empty rows":    {" a , b \n\n,\nc,", ',', "1:a|b\n4:c|"},
		"quotes":                {`"a,b", "c ""d"""` + "\n", ',', `1:a,b|c "d"`},
		"a line in a cell":      {"\"a\nb\",c\nd,e", ',', "1:a b|c\n2:d|e"},
		"a quote within":        {"5\" disk;x\ny;z", ';', "1:5\" disk|x\n2:y|z"},
		"a word in quotes":      {"\"A\" wing\tx\ny\tz", '\t', "1:\"A\" wing|x\n2:y|z"},
		"a quote without end":   {"\"a;b\nc;\"d\"\ne;f", ';', "1:\"a|b\n2:c|d\n3:e|f"},
		"a quote until the end": {"\"a;b\nc;d", ';', "1:\"a|b\n2:c|d"},
	} {
		var got []string
		for _, r := range Split(c.text, c.separator, 0) {
			got = append(got, string(rune('0'+r.Number))+":"+strings.ReplaceAll(strings.Join(r.Cells, "|"), "\n", " "))
		}
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDecode_Windows1252(t *testing.T) {
	words, guessed, err := Decode([]byte("name;x\r\nB\xfcro 3;\x80\r\n"))
	if err != nil || words != "name;x\nBüro 3;€\n" || guessed != "Büro" {
		t.Errorf("got %q, %q, %v", words, guessed, err)
	}
	if _, guessed, err := Decode([]byte("name;Büro")); err != nil || guessed != "" {
		t.Errorf("UTF-8: guessed %q, %v", guessed, err)
	}
	if words, _, err := Decode([]byte("name;Büro\nx;B\xfcro")); err == nil {
		t.Errorf("damaged UTF-8 was read as %q", words)
	}
	if _, _, err := Decode([]byte("PK\x03\x04\x00\x00\xff")); err == nil {
		t.Error("octets with NULs were read as text")
	}
}

func TestNamed(t *testing.T) {
	for line, want := range map[string]rune{"sep=;\na;b": ';', "\"sep=|\"\na;b": '|', "SEP=\t\na;b": '\t', "a;b\nc": 0, "sep=\na": 0} {
		if got, rest := Named(line); got != want || want != 0 && rest != "a;b" {
			t.Errorf("%q: got %q, %q, want %q", line, got, rest, want)
		}
	}
}

func TestLetter(t *testing.T) {
	for i, want := range map[int]string{0: "A", 25: "Z", 26: "AA", 701: "ZZ", 702: "AAA"} {
		if got := Letter(i); got != want {
			t.Errorf("column %d: got %s, want %s", i, got, want)
		}
	}
}

// Any text can be written and read back, and no spreadsheet treats it as a formula.
func FuzzWrite(f *testing.F) {
	for _, s := range []string{"=1+1", "'=1", "''-a", "\t=x", "a\r\nb", "\"", "Büro, \"A\"", " @x ", "sep=;"} {
		f.Add(s, "x")
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		a, b = strings.ToValidUTF8(strings.ReplaceAll(a, "\x00", ""), ""), strings.ToValidUTF8(strings.ReplaceAll(b, "\x00", ""), "")
		var file bytes.Buffer
		if err := Write(&file, [][]string{{"first", "second"}, {a, b, "end"}}); err != nil {
			t.Fatal(err)
		}
		words, _, err := Decode(file.Bytes())
		if err != nil {
			t.Fatal(err)
		}
		rows := Split(words, ',', 0)
		if len(rows) != 2 || len(rows[1].Cells) != 3 {
			t.Fatalf("%q, %q: written as %q, read as %v", a, b, file.String(), rows)
		}
		for i, want := range []string{Cell(a), Cell(b)} {
			cell := rows[1].Cells[i]
			if strings.IndexAny(cell, formula) == 0 {
				t.Errorf("%q is a formula", cell)
			}
			if got := Unguard(cell); got != want {
				t.Errorf("wrote %q, read %q", want, got)
			}
		}
		for _, separator := range Separators {
			if rows := Split(a, separator, 0); slices.ContainsFunc(rows, func(r Row) bool { return r.Number < 1 || len(r.Cells) == 0 }) {
				t.Errorf("%q: %v", a, rows)
			}
		}
	})
}
