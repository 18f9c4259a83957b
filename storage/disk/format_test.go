package disk

import (
	"os"
	"strings"
	"testing"
)

// The format locks out releases that cannot read the folder, and a refused release changes nothing.
func TestFolder_FormatsAreRaisedAndRefused(t *testing.T) {
	f := create(t, t.TempDir())
	if err := f.Seal(); err != nil {
		t.Fatal(err)
	}
	for _, format := range []uint32{2, 3, 1} {
		if err := f.Raise(format); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	before := tree(t, f.Dir())
	if _, err := Open(f.Dir(), 2); err == nil || !strings.Contains(err.Error(), "format 3, but this release reads only formats up to 2") {
		t.Errorf("Open = %v, want both formats named", err)
	}
	if after := tree(t, f.Dir()); before != after {
		t.Errorf("refused, and changed\n%s\nto\n%s", before, after)
	}
	opened, err := Open(f.Dir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	for _, text := range []string{"port67 data 00\n", "port67 data x\n", ""} {
		if err := os.WriteFile(f.Path("format"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(f.Dir(), 3); err == nil || !strings.Contains(err.Error(), "unknown format") ||
			!strings.Contains(err.Error(), "copy it from another node") {
			t.Errorf("format %q: %v", text, err)
		}
	}
}

// A joining node learns the format while it creates its folder. An incomplete folder does not belong to a
// node yet.
func TestRaise_BeforeSeal(t *testing.T) {
	f, err := Create(t.TempDir(), 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Raise(2); err != nil {
		t.Fatal(err)
	}
	if f.Has(formatFile) {
		t.Error("complete before Seal")
	}
	if err := f.Seal(); err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if format, err := f.format(); err != nil || format != 2 {
		t.Errorf("format = %d, %v, want 2", format, err)
	}
}
