package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"
)

func TestBar_FitsAndIsDrawnWhenItChanges(t *testing.T) {
	var out bytes.Buffer
	l := &Progress{to: &out}
	for done := range int64(1001) {
		l.Bar(done, 1000, "checked")
	}
	l.End()
	lines := strings.Split(out.String(), "\r\x1b[K")
	if want := 1 + 101 + 1; len(lines) != want { // The first and the last element are empty.
		t.Errorf("drawn %d times, want %d", len(lines), want)
	}
	if want := "[###############               ]  50 %  checked"; lines[51] != want {
		t.Errorf("half of it is %q, want %q", lines[51], want)
	}
	if last := lines[len(lines)-1]; last != "" {
		t.Errorf("%q stays", last)
	}
}

func TestOn_ShowsNothingInAPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	l := NewProgress(w)
	l.Bar(1, 2, "checked")
	l.End()
	_ = w.Close()
	var got bytes.Buffer
	if _, err := got.ReadFrom(r); err != nil || got.Len() > 0 {
		t.Errorf("a pipe got %q, %v", got.String(), err)
	}
}
