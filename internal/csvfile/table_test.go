package csvfile

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"
)

func TestScanner(t *testing.T) {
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
		for _, r := range split(c.text, c.separator) {
			got = append(got, string(rune('0'+r.Number))+":"+strings.ReplaceAll(strings.Join(r.Cells, "|"), "\n", " "))
		}
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDecodeText_Windows1252(t *testing.T) {
	text, err := DecodeText([]byte("name;x\r\nB\xfcro 3;\x80\r\n"))
	if words := text.UTF8(text.Raw); err != nil || words != "name;x\nBüro 3;€\n" || text.Guessed != "Büro" {
		t.Errorf("got %q, %q, %v", words, text.Guessed, err)
	}
	if text, err := DecodeText([]byte("name;Büro")); err != nil || text.Guessed != "" {
		t.Errorf("UTF-8: guessed %q, %v", text.Guessed, err)
	}
	for _, file := range []string{"name;Büro\nx;B\xfcro", "name;\x81", "name;x\x00\x00"} {
		if text, err := DecodeText([]byte(file)); err != nil || !text.Garbled {
			t.Errorf("%q: got %+v, %v, want a garbled text", file, text, err)
		}
	}
	if _, err := DecodeText([]byte("PK\x03\x04\x00\x00\xff")); err == nil {
		t.Error("a ZIP archive was read as text")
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
		f.Add("x;"+s, "a;'"+s+";"+s+"\n"+s)
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		a, b = strings.ToValidUTF8(strings.ReplaceAll(a, "\x00", ""), ""), strings.ToValidUTF8(strings.ReplaceAll(b, "\x00", ""), "")
		var file bytes.Buffer
		if err := Write(&file, [][]string{{"first", "second"}, {a, b, "end"}}); err != nil {
			t.Fatal(err)
		}
		text, err := DecodeText(file.Bytes())
		if err != nil || text.Garbled || text.Guessed != "" {
			t.Fatalf("%q: got %+v, %v", file.String(), text, err)
		}
		rows := split(text.Raw, ',')
		if len(rows) != 2 || len(rows[1].Cells) != 3 {
			t.Fatalf("%q, %q: written as %q, read as %v", a, b, file.String(), rows)
		}
		for i, want := range []string{Cell(a), Cell(b)} {
			cell := rows[1].Cells[i]
			for part := range strings.FieldsFuncSeq(cell, func(r rune) bool { return strings.ContainsRune(";\t\n", r) }) {
				if strings.IndexAny(strings.TrimLeft(part, `" `), "=+-@") == 0 {
					t.Errorf("%q contains a formula", cell)
				}
			}
			if got := Unguard(cell); got != want {
				t.Errorf("wrote %q, read %q", want, got)
			}
		}
		for _, separator := range Separators {
			if rows := split(a, separator); slices.ContainsFunc(rows, func(r Row) bool { return r.Number < 1 || len(r.Cells) == 0 }) {
				t.Errorf("%q: %v", a, rows)
			}
		}
	})
}

// split returns the rows of a text.
func split(words string, separator rune) (rows []Row) {
	s := Scanner{Rest: words, Separator: separator, Most: math.MaxInt}
	for s.Next() {
		rows = append(rows, Row{Number: s.Number, Cells: slices.Clone(s.Cells)})
	}
	return rows
}
