package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"port67/storage/history"
)

// after reads the records after a place: events as INDEX.ORDINAL@WALL, and gaps as (FROM,TO].
func (w *world) after(p Place) (string, Place) {
	w.t.Helper()
	var out []string
	for {
		records, next, err := w.After(p)
		if err != nil {
			w.t.Fatal(err)
		}
		for _, r := range records {
			if r.Gap != nil {
				out = append(out, fmt.Sprintf("(%d,%d]", r.Gap.From, r.Index))
			} else {
				out = append(out, fmt.Sprintf("%d.%d@%d", r.Index, r.Ordinal, r.Wall))
			}
		}
		if next == p {
			return strings.Join(out, " "), p
		}
		p = next
	}
}

// TestAfter: reading from the beginning, while the journal grows, and from the middle of an entry after a
// restart.
func TestAfter(t *testing.T) {
	w := newWorld(t)
	w.bind(10, 1000, 5, 6, 7)
	got, p := w.after(Place{})
	if want := "10.0@50000 10.1@50000 10.2@50000"; got != want {
		t.Errorf("from the beginning %q, want %q", got, want)
	}
	w.bind(11, 1000, 5)
	w.Restored(500, 1000)
	w.bind(501, 1000, 6)
	if got, _ := w.after(p); got != "11.0@50000 (11,500] 501.0@50000" {
		t.Errorf("as it grows %q", got)
	}
	_ = w.Close()
	w.start()
	for _, c := range []struct {
		at   history.Position
		want string
	}{
		{history.Position{Index: 10, Ordinal: 1}, "10.2@50000 11.0@50000 (11,500] 501.0@50000"},
		{history.Position{Index: 200}, "(200,500] 501.0@50000"},
		{history.Position{Index: 500}, "501.0@50000"},
		{history.Position{Index: 501}, ""},
	} {
		if got, _ := w.after(PlaceAfter(c.at, 50_000)); got != c.want {
			t.Errorf("behind %v: %q, want %q", c.at, got, c.want)
		}
	}
	if _, _, err := (*Journal)(nil).After(Place{}); !errors.Is(err, ErrOff) {
		t.Errorf("without a journal: %v, want ErrOff", err)
	}
}

// TestAfter_WhatWasGivenUpIsAGap: a reader that was too slow, in this process or an earlier one, gets a gap.
func TestAfter_WhatWasGivenUpIsAGap(t *testing.T) {
	w := newWorld(t)
	w.max = 1
	_ = w.Close()
	w.start() // This journal keeps only its newest segment.
	w.bind(1, 1000, 1)
	_, slow := w.after(Place{})
	index := uint64(1)
	for w.store.Segments()[0].First.Index == 1 || len(w.store.Segments()) > 1 {
		index++
		w.bind(index, 1000, 1, 2, 3, 4, 5, 6, 7, 8)
		if err := w.store.Flush(false); err != nil {
			t.Fatal(err)
		}
	}
	first := w.store.Segments()[0].First.Index
	want := fmt.Sprintf("(1,%d] %d.0@50000 %d.1@50000", first-1, first, first)
	for name, p := range map[string]Place{"slow": slow, "late": PlaceAfter(history.Position{Index: 1}, 50_000)} {
		if got, _ := w.after(p); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %.80s, want %s", name, got, want)
		}
	}
}

// TestAfter_DamageIsAGap: reading continues with the next segment.
func TestAfter_DamageIsAGap(t *testing.T) {
	w := newWorld(t)
	w.bind(10, 1000, 5)
	w.bind(11, 1000, 5)
	_ = w.Close() // The next frame begins a segment.
	paths, err := filepath.Glob(filepath.Join(w.folder.Path("journal"), "*.seg"))
	if err != nil || len(paths) != 1 {
		t.Fatal(paths, err)
	}
	b, err := os.ReadFile(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)-1] ^= 1
	if err := os.WriteFile(paths[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
	w.bind(15, 1000, 5)
	if got, _ := w.after(Place{}); got != "10.0@50000 (10,14] 15.0@50000" {
		t.Errorf("around the damage: %q", got)
	}
}
