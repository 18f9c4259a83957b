package lint

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// The methods of the generic trees would otherwise be compiled again in half of all packages. See
// storage/lease/roots.go.
func TestBuild_OnlyPackageLeaseCompilesItsTrees(t *testing.T) {
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps",
		"-f", "{{.ImportPath}} {{.Export}}", module+"/storage/backup")
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.HasPrefix(path, module+"/") {
			continue
		}
		compiled, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, tree := range []string{"block", "region"} {
			got := bytes.Contains(compiled, []byte("storage/lease.(*"+tree+"["))
			if want := path == module+"/storage/lease"; got != want {
				t.Errorf("%s contains the methods of lease.%s: got %t, want %t", path, tree, got, want)
			}
		}
	}
}
