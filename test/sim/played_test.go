package sim

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/storage"
	"port67/storage/config"
	"port67/test/bulk"
)

// playedWorlds is the maximum number of worlds in the sample. The test stops as soon as it has seen everything.
const playedWorlds = 1500

// TestWorlds_PlayEveryCommandAndSetting checks that every kind of command, every field of a command and every
// key of the configuration is granted in some world with a value other than its default, unless harmless
// gives the reason why it cannot affect who holds an address.
func TestWorlds_PlayEveryCommandAndSetting(t *testing.T) {
	bulk.Postpone(t)
	// The sync.Pools of a server keep its world alive for two collections, so the heap would keep doubling.
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 30))
	played := census{}
	for _, kind := range commandKinds(t) {
		played.note(kind, false)
	}
	played.config(&config.Config{})
	worlds := 0
	for ; worlds < playedWorlds && len(played.missing()) > 0; worlds++ {
		// Small worlds with frequent faults are quick, and draw the same commands and settings as other worlds.
		o := Options{Seed: uint64(worlds + 1), Nodes: 3, Devices: 6, Lasts: 3 * time.Minute}
		o.faultPace, o.committed = 2*time.Second, played.command
		if worlds%5 == 4 { // Other worlds rarely have two clones on a link with a free address.
			o.Aim = "copies"
			o.Pool = 4
		}
		if worlds%25 == 7 { // In other worlds, the log rarely offers an address that is in use.
			o = Options{Seed: o.Seed, Aim: "squatters", committed: played.command}
		}
		if v := play(o, false); len(v.Failures) > 0 {
			t.Errorf("world %d of the sample: %s", o.Seed, v.Failures[0])
		}
		if worlds%50 == 49 {
			t.Logf("after %d worlds, still missing: %v", worlds+1, played.missing())
		}
	}
	t.Logf("%d commands, fields and keys; %d worlds", len(played), worlds)
	for _, name := range played.missing() {
		t.Errorf("%s is not played in %d worlds: play it, or add it to harmless with the reason", name, worlds)
	}
	for _, h := range harmless {
		for pattern := range strings.FieldsSeq(h.names) {
			if !slices.ContainsFunc(slices.Collect(maps.Keys(played)), func(n string) bool { return covers(pattern, n) }) {
				t.Errorf("harmless names %s, which does not exist", pattern)
			}
		}
	}
}

func TestWorlds_ASourceMovesPromises(t *testing.T) {
	const name = "ChangeReservations.Changes.Record.Source"
	played := census{}
	for seed := uint64(1); seed <= 30 && !played[name]; seed++ {
		play(Options{Seed: seed, Aim: "alone", committed: played.command}, false)
	}
	if !played[name] {
		t.Error("no change by a source was granted")
	}
}

// TestCensus_ReportsUnplayed checks that neither a refused command nor a default value counts as played.
func TestCensus_ReportsUnplayed(t *testing.T) {
	played := census{}
	played.command(storage.DeleteLease{Force: true}, &storage.Result{Refusal: storage.NoSuchLease})
	played.command(storage.DeleteLease{Bits: 56}, &storage.Result{})
	played.command(storage.SetConfig{Config: &config.Config{Renewals: config.RenewalsLocal}}, &storage.Result{})
	for name, want := range map[string]bool{
		"DeleteLease.Force": true, "DeleteLease.Bits": false, "file:renewals": true, "reservation:one-device": true,
	} {
		if got := slices.Contains(played.missing(), name); got != want {
			t.Errorf("%s is missing: got %v, want %v", name, got, want)
		}
	}
}

// census has the names of commands (Bind), of their fields (Bind.Client.Key) and of keys (subnet:exclude), and
// whether each was played.
type census map[string]bool

func (c census) note(name string, played bool) { c[name] = c[name] || played }

// covers reports whether pattern is name, or encloses it.
func covers(pattern, name string) bool {
	return name == pattern || strings.HasPrefix(name, pattern+".")
}

// missing returns the names that are neither played nor harmless.
func (c census) missing() (names []string) {
	var excused []string
	for _, h := range harmless {
		excused = append(excused, strings.Fields(h.names)...)
	}
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if !c[name] && !slices.ContainsFunc(excused, func(pattern string) bool { return covers(pattern, name) }) {
			names = append(names, name)
		}
	}
	return names
}

// commandKinds returns the names of the types that implement storage.Command. Reflection cannot list them.
func commandKinds(t *testing.T) (kinds []string) {
	t.Helper()
	files, err := filepath.Glob("../../storage/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == "command" {
				kinds = append(kinds, f.Recv.List[0].Type.(*ast.Ident).Name)
			}
		}
	}
	if !slices.Contains(kinds, "Bind") {
		t.Fatalf("got the commands %v, want all commands of package storage", kinds)
	}
	return kinds
}

// command counts a command if it was granted.
func (c census) command(command storage.Command, r *storage.Result) {
	if r.Refusal != storage.Granted {
		return
	}
	kind := reflect.TypeOf(command).Name()
	c.fields(kind, reflect.ValueOf(command))
	c.note(kind, true)
	switch command := command.(type) {
	case storage.Batch:
		for i := range r.Parts {
			c.command(command.Commands[i], &r.Parts[i])
		}
	case storage.SetConfig:
		c.config(command.Config)
	}
}

// fields counts v, and the exported fields of the structs in it.
func (c census) fields(name string, v reflect.Value) {
	c.note(name, !v.IsZero() && (v.Kind() != reflect.Slice || v.Len() > 0))
	switch {
	case v.Kind() == reflect.Struct:
		if v.NumField() == 0 {
			delete(c, name) // It has no other value.
		}
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				c.fields(name+"."+f.Name, v.Field(i))
			}
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		c.fields(name, reflect.Zero(v.Type().Elem()))
		for i := range v.Len() {
			c.fields(name, v.Index(i))
		}
	}
}

// config counts the keys of a configuration. A table that it does not know counts as one unplayed key.
func (c census) config(conf *config.Config) {
	tables := config.Keys()
	for f := range reflect.TypeOf(tables).Fields() {
		c.note("table:"+f.Name, slices.Contains([]string{
			"Settings", "File", "Class", "SharedNetwork", "Subnet", "Pool", "Reservation", "ByClass", "Relay",
		}, f.Name))
	}
	countKeys(c, "file", tables.File, []config.Config{*conf})
	countKeys(c, "class", tables.Class, conf.Classes)
	countKeys(c, "shared-network", tables.SharedNetwork, conf.SharedNetworks)
	countKeys(c, "subnet", tables.Subnet, conf.Subnets)
	countKeys(c, "relay", tables.Relay, conf.Relays)
	countKeys(c, "reservation", tables.Reservation, conf.Reservations)
	countKeys(c, "pool", tables.Pool, nil)
	for i := range conf.Subnets {
		countKeys(c, "pool", tables.Pool, conf.Subnets[i].Pools)
		countKeys(c, "reservation", tables.Reservation, conf.Subnets[i].Reservations)
	}
}

// countKeys counts the keys of mappings. An inherited setting has one name for all levels.
func countKeys[H any](c census, table string, keys []config.Entry[H], mappings []H) {
	for _, k := range keys {
		if k.Inherited == nil {
			c.note(table+":"+k.Name, false)
		}
		for i := range mappings {
			switch h := &mappings[i]; {
			case k.Inherited != nil:
				s := k.Inherited(h)
				countKeys(c, "setting", config.Keys().Settings, []config.Settings{*s})
				if s.ByClass != nil || table == "file" {
					countKeys(c, "by-class", config.Keys().ByClass, s.ByClass)
				}
			case k.Said(h):
				c.note(table+":"+k.Name, k.Write == nil || k.Write(h) != k.Default)
			}
		}
	}
}

// In this world, the proposal of a node without a quorum fails at once. The node must still answer last.
func TestWorlds_P10_FallbackAfterAQuickFailure(t *testing.T) {
	o := Options{Seed: 1407, Nodes: 3, Devices: 6, Lasts: 3 * time.Minute, faultPace: 2 * time.Second}
	if v := play(o, false); len(v.Failures) > 0 {
		t.Error(v.Failures[0])
	}
}
