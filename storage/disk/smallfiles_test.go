package disk

import (
	"bytes"
	"os"
	"testing"
)

func TestUpdateFile_OverwritesOnlyTheLastSector(t *testing.T) {
	f := &Folder{dir: t.TempDir()}
	update := func(content []byte) os.FileInfo {
		t.Helper()
		if err := f.UpdateFile("a", content); err != nil {
			t.Fatal(err)
		}
		if got, err := f.ReadFile("a"); !bytes.Equal(got, content) {
			t.Fatalf("got %v, %v, want %v", got, err, content)
		}
		info, err := os.Stat(f.Path("a"))
		if err != nil {
			t.Fatal(err)
		}
		return info
	}
	const size = 520
	for at, want := range map[int]bool{0: false, 511: false, 512: true, 519: true, 520: false} {
		before := update(make([]byte, size))
		next := make([]byte, max(size, at+1))
		next[at] = 1
		if got := os.SameFile(before, update(next)); got != want {
			t.Errorf("a change at byte %d: overwritten: %t, want %t", at, got, want)
		}
	}
}
