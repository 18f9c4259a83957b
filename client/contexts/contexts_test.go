package contexts

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// Saved contexts can be read back, and only by their owner. The error for an invalid file names the file and
// a remedy.
func TestFile(t *testing.T) {
	dir := t.TempDir()
	getenv := func(name string) string { return map[string]string{"HOME": dir}[name] }
	if f, err := Read(getenv); err != nil || len(f.Contexts) > 0 {
		t.Errorf("without a file: %v, %v", f, err)
	}
	want := File{Current: "lab", Contexts: []Context{
		{Name: "lab", Servers: []string{"n1.example.org:6702"}, CA: "/ca.crt", Token: "/token"},
	}}
	if err := want.Write(getenv); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(getenv); err != nil || !reflect.DeepEqual(got, want) || got.Find("lab") != 0 || got.Find("x") >= 0 {
		t.Errorf("read %v, %v, want %v", got, err, want)
	}
	path := filepath.Join(dir, ".config", "port67", "contexts.yaml")
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v, want mode 0600", info, err)
	}
	if err := os.WriteFile(path, []byte("contexts: [{nam: lab}]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(getenv); err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "correct the file") {
		t.Errorf("a damaged file: %v", err)
	}
	if _, err := Read(func(string) string { return "" }); !errors.Is(err, ErrNoHome) {
		t.Errorf("without a home: %v", err)
	}
}
