package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// checkOnlyFile checks that path is a private file with that content, and that its folder has no other file.
func checkOnlyFile(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Fatalf("got %q, %v, want %q", got, err, want)
	}
	if info, _ := os.Stat(path); info.Mode() != 0o600 {
		t.Errorf("got the mode %v, want 0600", info.Mode())
	}
	if all, _ := os.ReadDir(filepath.Dir(path)); len(all) != 1 {
		t.Errorf("got the files %v, want one", all)
	}
}

func TestReplace_WholeOrNotAtAll(t *testing.T) {
	for _, o := range []Options{{}, {Concurrent: true}, {NoSync: true}} {
		path := filepath.Join(t.TempDir(), "file")
		for _, content := range []string{"a long first version", "short"} {
			if err := Write(path, []byte(content), o); err != nil {
				t.Fatal(err)
			}
			checkOnlyFile(t, path, content)
		}
		full := errors.New("the disk is full")
		err := Replace(path, o, func(f *os.File) error {
			_, _ = f.WriteString("half")
			return full
		})
		if !errors.Is(err, full) {
			t.Errorf("%+v: got %v, want %v", o, err, full)
		}
		checkOnlyFile(t, path, "short")
	}
}

func TestWrite_ReusesTheFileOfACrash(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path+TempSuffix, []byte("left by a crash"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Write(path, []byte("new"), Options{}); err != nil {
		t.Fatal(err)
	}
	checkOnlyFile(t, path, "new")
}

func TestReplace_ConcurrentWritersDoNotMix(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	o := Options{Concurrent: true}
	err := Replace(path, o, func(f *os.File) error {
		_, err := f.WriteString("slow")
		return errors.Join(err, Write(path, []byte("a quick writer"), o))
	})
	if err != nil {
		t.Fatal(err)
	}
	checkOnlyFile(t, path, "slow")
}
