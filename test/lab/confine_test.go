//go:build lab

package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A confined client sees its own changes to /etc, /var/lib, /run and the host name, and the machine does not.
func TestConfined(t *testing.T) {
	r := newBareRig(t, Options{Nodes: 1, Members: -1})
	name := filepath.Base(r.Dir())
	files := []string{"/etc/" + name, "/var/lib/" + name, "/run/" + name}
	out, err := r.Node(1).execConfined(t.Context(), append([]string{"sh", "-ec",
		`grep -q ^root: /etc/passwd; touch "$@"; readlink /proc/self/ns/uts`, "sh"}, files...)...)
	r.must(err)
	for _, file := range files {
		if err := os.Remove(file); !os.IsNotExist(err) {
			t.Errorf("the client has created %s on the machine", file)
		}
	}
	own, err := os.Readlink("/proc/self/ns/uts")
	r.must(err)
	if strings.TrimSpace(out) == own {
		t.Errorf("the client shares the host name of the machine: both are in %s", own)
	}
}
