package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"port67/cluster/arbiter"
	"port67/cmd/port67d/node"
)

func TestNodeFile_ArbiterIsRefused(t *testing.T) {
	for value, want := range map[string]string{
		"{folder: /mnt/a, command: /bin/a}": "a node has one arbiter",
		"{folder: share}":                   "not an absolute path",
		"{command: arbiter-dns}":            "not an absolute path",
		`{folder: ""}`:                      "not an absolute path",
		"{command: }":                       "no value",
		"{}":                                "no value",
		"":                                  "expected keys",
		"/mnt/a":                            "expected keys",
	} {
		file := writeFile(t, "node.yaml", "name: n1\npeer: {listen: '127.0.0.1:6701'}\narbiter: "+value+"\n")
		if _, err := (settingsSource{file: file}).load(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("arbiter: %s: got %v, want %q", value, err, want)
		}
	}
}

// The check warns of an arbiter that fails, and keeps the ticket of a running pair.
func TestCheck_Arbiter(t *testing.T) {
	s := node.Settings{Data: t.TempDir(), ArbiterFolder: filepath.Join(t.TempDir(), "share")}
	must(t, os.WriteFile(filepath.Join(s.Data, "cluster-id"), []byte("c1"), 0o600))
	var out bytes.Buffer
	_ = checkStart(t.Context(), &out, s) // The other settings are incomplete.
	if want := "warning: arbiter: open " + s.ArbiterFolder + ": no such file"; !strings.Contains(out.String(), want) {
		t.Errorf("without the folder: got %q, want %q", &out, want)
	}
	must(t, os.Mkdir(s.ArbiterFolder, 0o700))
	pair := arbiter.NewClient(s.Arbiter(), "c1")
	_, err := pair.Swap(t.Context(), "", "ticket")
	must(t, err)
	must(t, checkArbiter(t.Context(), &s))
	stored, err := pair.Read(t.Context())
	must(t, err)
	wantEqual(t, "the value after the check", stored, "ticket")
}

func TestSandboxOf(t *testing.T) {
	got := sandboxOf("[Service]\nExecStart=/bin/a\nUser=port67\nRuntimeDirectory=port67\nRemoveIPC=yes\n" +
		"#ProtectHome=no\nProtectSystem=strict\n\n[Service]\nReadWritePaths = /a\\\n/b\n")
	want := []string{"--property=User=port67", "--property=ProtectSystem=strict", "--property=ReadWritePaths=/a /b"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLacksShell(t *testing.T) {
	image, host := fstest.MapFS{"usr/bin/port67d": {}}, fstest.MapFS{"bin/sh": {}}
	command := &node.Settings{ArbiterCommand: "/a"}
	wantEqual(t, "a command in the image", lacksShell(command, image), true)
	wantEqual(t, "a command on a host", lacksShell(command, host), false)
	wantEqual(t, "a folder in the image", lacksShell(&node.Settings{ArbiterFolder: "/a"}, image), false)
}
