package sim

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/storage/backup"
	"port67/test/bulk"
)

var (
	restoreSeeds = flag.Uint64("restores", 100, "number of worlds for TestRestores_P1")
	restoreFrom  = flag.Uint64("restores-from", 1, "seed of the first world of TestRestores_P1")
	restoreAll   = flag.Bool("restores-all", false, "TestRestores_P1 goes on after a failure")
)

// TestRestores_P1 runs worlds in which every third fault is a restore. Each kind of restore must occur.
func TestRestores_P1(t *testing.T) {
	var tally Tally
	for seed := *restoreFrom; seed < *restoreFrom+bulk.Size(*restoreSeeds, 4) && (*restoreAll || !t.Failed()); seed++ {
		o := Options{Seed: seed, Restores: true, Devices: 4 + int(seed%8), Nodes: 1 + int(seed%2)*2}
		o.Pool, o.Lasts = 2+int(seed%3), 6*time.Minute
		if *verbose {
			o.Verbose = func(line string) { t.Log(line) }
		}
		v := play(o, *verbose)
		if tally.Add(&v); len(v.Failures) > 0 {
			restores := v.Faults[fromBackup] + v.Faults[fromChanges] + v.Faults[fromUntil] + v.Faults[fromFolder]
			t.Errorf("after %d restores: %s\nto see the world: -run Restores_P1 -restores-from %d -restores 1 -lines",
				restores, v.Failures[0], seed)
		}
	}
	for _, kind := range []string{
		fromBackup, fromChanges, fromUntil, fromFolder, withGap, withTail, withDelay, withOldConfig, withLateClient,
	} {
		t.Logf("%-32s %d", kind, tally.Faults[kind])
		if tally.Faults[kind] == 0 && tally.Worlds >= 100 {
			t.Errorf("%q does not occur in %d worlds", kind, tally.Worlds)
		}
	}
}

// Running routers keep prefixes that the restored cluster is not sure of, and routers that boot get none.
func TestRestores_P1_Routers(t *testing.T) {
	var tally Tally
	for seed := range bulk.Size[uint64](100, 2) {
		v := Run(Options{Seed: seed + 1, Aim: "routers"})
		report(t, &v)
		tally.Add(&v)
	}
	for _, kind := range []string{withRebinding, withStaleBoot} {
		if tally.Faults[kind] == 0 && tally.Worlds >= 100 {
			t.Errorf("%q does not occur in %d worlds", kind, tally.Worlds)
		}
	}
}

// played lists the ways to restore that the product has: the flags of port67d init, the options of
// backup.Restore, and the files that read a state or prepare it for a new cluster. Each has the kind of restore
// that plays it, or the reason why it decides no address.
var played = map[string]string{
	"--restore":         fromBackup + ", " + fromChanges + ", " + fromFolder,
	"--until":           fromUntil,
	"--config":          "an entry of the new log, like the fault \"new configuration\"",
	"--identity":        "only decrypts",
	"--passphrase-file": "only decrypts",

	"RestoreOptions.Until":  fromUntil,
	"RestoreOptions.Keys":   "only decrypts",
	"RestoreOptions.Decode": "always logcodec.Decode",
	"RestoreOptions.Watch":  "only shows progress",

	"storage/backup/read.go":     fromBackup,
	"storage/backup/restore.go":  fromChanges + ", " + fromUntil,
	"cluster/salvage/salvage.go": fromFolder,
	"cluster/found.go":           "cluster.prepare",
	"cluster/forward.go":         "prepares only a configuration",
	"cluster/newhistory.go":      "changes only numbers and credentials; test/stories plays it on real nodes",
	"cluster/noquorum.go":        "the copy of a node without a quorum, as in alone.go",
	"cluster/replica.go":         "a node's own snapshot, as in node.restore",
}

// TestRestores_EveryKindIsPlayed fails if the product gains or loses a way to restore.
func TestRestores_EveryKindIsPlayed(t *testing.T) {
	var ways []string
	for _, f := range reflect.VisibleFields(reflect.TypeFor[backup.RestoreOptions]()) {
		if len(f.Index) == 1 {
			ways = append(ways, "RestoreOptions."+f.Name)
		}
	}
	restores := regexp.MustCompile(`storage\.Restore\(|\.(Foresee\w*|Prepare|NoteUncommitted|RevertBooking)\(|[^r]\.Revive\(`)
	initCommand := regexp.MustCompile(`(?s)\nfunc initCommand\(.*?\n}\n`)
	flags := regexp.MustCompile(`Flags\(\)\.\w+\([^"]*"([^"]+)"`)
	for _, dir := range []string{"cluster", "cmd", "server", "storage"} {
		err := filepath.WalkDir(filepath.Join("../..", dir), func(path string, _ os.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.Contains(path, "test") {
				return err
			}
			code, err := os.ReadFile(path)
			if name := strings.TrimPrefix(path, "../../"); restores.Match(code) && filepath.Dir(name) != "storage" {
				ways = append(ways, name)
			}
			for _, m := range flags.FindAllSubmatch(initCommand.Find(code), -1) {
				ways = append(ways, "--"+string(m[1]))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(ways)
	if want := slices.Sorted(maps.Keys(played)); !slices.Equal(ways, want) {
		t.Errorf("the product restores by\n%q, and the simulator plays\n%q: play the new way in restore.go, and "+
			"list it in played", ways, want)
	}
}
