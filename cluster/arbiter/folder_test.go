package arbiter

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantSwap(t *testing.T, a Arbiter, cluster, from, to, want string) {
	t.Helper()
	if got, err := a.Swap(t.Context(), cluster, from, to); got != want || err != nil {
		t.Fatalf("cluster %s swaps %q for %q: got %q, %v, want %q", cluster, from, to, got, err, want)
	}
}

// folderWith returns a folder with empty files.
func folderWith(t *testing.T, names ...string) Folder {
	dir := t.TempDir()
	for _, name := range names {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must(t, create(filepath.Join(dir, name)))
	}
	return Folder(dir)
}

func TestFolder_Swaps(t *testing.T) {
	f := folderWith(t, ".DS_Store", ".nfs0001", "c.value.t (copy)", "c.value.", "c.value.t.bak", "cc.value.other")
	for _, step := range [][3]string{
		{"t", "t-a", ""}, // An empty folder lets nobody win.
		{"", "", ""},
		{"", "t", "t"},
		{"", "u", "t"},
		{"t", "t", "t"},
		{"x", "x", "t"},
		{"x", "y", "t"},
		{"t", "t-a", "t-a"},
		{"t", "t-a", "t-a"},
		{"t", "t-b", "t-a"},
		{"t-a", "u", "u"},
		{"t", "t-b", "u"},
	} {
		wantSwap(t, f, "c", step[0], step[1], step[2])
	}
	wantSwap(t, f, "cc", "x", "y", "other")
	if names, _ := filepath.Glob(string(f) + "/*"); len(names) != 8 {
		t.Errorf("got %q, want the six other files, the value and the spare file", names)
	}
}

func TestFolder_IsNeverCreated(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "share")
	_, err := Folder(missing).Swap(t.Context(), "c", "", "t")
	if _, after := os.Stat(missing); !errors.Is(err, fs.ErrNotExist) || after == nil {
		t.Errorf("got the error %v, and then %v, want that the folder is and stays missing", err, after)
	}
}

func TestFolder_RefusesOtherValues(t *testing.T) {
	for _, args := range [][3]string{{"", "", "t"}, {"c/d", "", "t"}, {"c", "", "a.b"}, {"c", "t", ""}} {
		if got, err := folderWith(t).Swap(t.Context(), args[0], args[1], args[2]); err == nil {
			t.Errorf("%q: got %q, want an error", args, got)
		}
	}
}

// Node a has ended after it announced its bid, and before it renamed the ticket.
func TestFolder_InterruptedSwap(t *testing.T) {
	for _, step := range [][3]string{{"t", "t-b", "t-a"}, {"t", "t-a", "t-a"}, {"t-a", "u", "u"}} {
		f := folderWith(t, "c.value.t", "c.next.t/t-a", "c.next.t/.DS_Store")
		wantSwap(t, f, "c", step[0], step[1], step[2])
		wantSwap(t, f, "c", "t", "t-b", step[2])
	}
}

// A bid that is announced after the ticket has been replaced wins nothing.
func TestFolder_LateBid(t *testing.T) {
	wantSwap(t, folderWith(t, "c.value.t-a", "c.next.t/t-b"), "c", "t", "t-b", "t-a")
}

// Two leaders have both stored a first ticket.
func TestFolder_TwoValues(t *testing.T) {
	f := folderWith(t, "c.value.s", "c.value.t")
	wantSwap(t, f, "c", "t", "t-a", "t-a")
	wantSwap(t, f, "c", "t", "t-b", "t-a")
}

// Each ticket has one winner, although a check runs next to the bids.
func TestFolder_Race(t *testing.T) {
	f, stored := folderWith(t), ""
	for range 100 {
		ticket := NewTicket()
		wantSwap(t, f, "c", stored, ticket, ticket)
		var got [2]string
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = f.Swap(t.Context(), "c", ticket, ticket) })
		for node := range got {
			wg.Go(func() {
				for try := 0; got[node] == "" && try < 10; try++ { // A node repeats after an error.
					got[node], _ = f.Swap(t.Context(), "c", ticket, fmt.Sprint(ticket, "-", node))
				}
			})
		}
		wg.Wait()
		if stored = got[0]; stored != got[1] || !strings.HasPrefix(stored, ticket+"-") {
			t.Fatalf("ticket %s: the nodes got %q, want the same bid", ticket, got)
		}
	}
}
