package main

import (
	"os"
	"path/filepath"
	"testing"

	"port67/cluster"
	"port67/storage"
)

// A restore must be able to learn the newer lease times of a part, or its pools would open too early.
func TestInit_ARestoreTakesTheTextOfAPart(t *testing.T) {
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "dhcp.yaml")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	create := func(old *storage.State, names ...string) *storage.State {
		first, err := readFirstConfig(old, names...)
		if err != nil {
			t.Fatal(err)
		}
		folder := filepath.Join(t.TempDir(), "data")
		info := cluster.NodeInfo{Name: "n1", PeerListen: "127.0.0.1:1"}
		if _, err := cluster.Revive(folder, info, first, old); err != nil {
			t.Fatal(err)
		}
		read, err := cluster.ReadFolder(folder)
		if err != nil {
			t.Fatal(err)
		}
		return read.State
	}
	const main, before, after = "lease: 1h\n", "part: bmc\nlease: 8h\n", "part: bmc\nlease: 48h\n"
	restored := storage.ViewOf(create(create(nil, file(main), file(before)), file(after)))
	for part, want := range map[string]string{"": main, "bmc": after} {
		if got := restored.Part(part).Current().Source; got != want {
			t.Errorf("part %q: got %q, want %q", part, got, want)
		}
	}
}
