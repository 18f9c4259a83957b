package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"port67/cmd/internal/cli"
	"port67/test/doctest"
)

// An input that is empty, repeated, misspelt or misplaced is refused, unless it has an effect.
func TestInputs_AreNotDropped(t *testing.T) {
	found, err := doctest.Program{Tree: rootCommand, Execute: cli.Execute}.DroppedInputs()
	if err != nil {
		t.Fatal(err)
	}
	intended := doctest.Exceptions{
		"* --admin-names: empty":    "an empty list overrides the list in the node file",
		"* --sign-in-scopes: empty": "an empty list requests no scope besides openid",
	}
	for _, wrong := range intended.Judge(found) {
		t.Error(wrong)
	}
}

// A flag that describes a restore does not found an empty cluster, and a data folder needs no key.
func TestInit_FlagsOfARestore(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	lines := [][]string{{"--restore", dir, "--identity", "key"}, {"--restore", dir, "--passphrase-file", "phrase"}}
	settings := runCommand().Flags()
	initCommand().Flags().VisitAll(func(f *pflag.Flag) {
		if settings.Lookup(f.Name) == nil && f.Name != "config" && f.Name != "restore" {
			value, _ := doctest.Values(f)
			lines = append(lines, []string{"--" + f.Name + "=" + value})
		}
	})
	for _, line := range lines {
		var out bytes.Buffer
		args := append([]string{"init", "--name=n1", "--data", data, "--peer-listen=127.0.0.1:6701"}, line...)
		code := execute(t.Context(), args, &out, &out)
		if _, err := os.Stat(data); code != exitUsage || err == nil || !strings.Contains(out.String(), "requires") {
			t.Fatalf("%q: exit code %d, want %d and no data folder (%v):\n%s", line, code, exitUsage, err, &out)
		}
	}
}
