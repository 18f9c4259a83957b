package output

import (
	"strings"
	"testing"
)

func TestOutput_TextAddsNoRow(t *testing.T) {
	const name = "till\nprinter\t1\u2028\r"
	table := Table{Columns: []string{"NAME", "STATE"}}
	table.Add(name, "inactive")
	var got strings.Builder
	if err := table.Print(&got, false); err != nil {
		t.Fatal(err)
	}
	if _, row, _ := strings.Cut(got.String(), "\n"); row != `till\u000aprinter\u00091\u2028\u000d  inactive`+"\n" {
		t.Errorf("got %q, want one row", got.String())
	}
	got.Reset()
	p := Pairs{{"name", "till\nstate  good"}}
	if err := p.Print(&got); err != nil || got.String() != "name  till\n      state  good\n" {
		t.Errorf("got %q, %v; want the second line below the first", got.String(), err)
	}
}
