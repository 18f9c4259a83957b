//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/text/encoding/unicode"

	"port67/cluster/logcodec"
	"port67/cmd/dhcpctl/invocation"
	"port67/internal/feature"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/members"
	"port67/server/dhcp4"
	"port67/storage"
	"port67/storage/lease"
	"port67/test/doctest"
)

func TestMain(m *testing.M) {
	flag.Bool("update", false, "rewrite docs/dhcpctl.md and the outputs in the scripts")
	time.Local = time.UTC // The expected output has times.
	testscript.Main(m, map[string]func(){"dhcpctl": main})
}

// clusterKey is the key of the cluster in a script's environment.
type clusterKey struct{}

// testKey is the key of the test in a script's environment.
type testKey struct{}

// TestScripts runs commands as a user would type them. Every script has a three-node cluster with the sample
// configuration at DHCPCTL_SOCKET, and the newest feature level in NEWEST. These script commands are
// available in addition to the standard ones:
//
//	lose          the cluster loses its quorum
//	heal          the cluster regains its quorum
//	fail ERROR    the next change fails with unknown, overloaded or noleader
//	upgrade NODE  the node reports support for the next feature level
//	part [NODE]   the node's state differs from the other nodes'; without NODE: all states match again
//	older [NODE]  the node has just started with the previous release; without NODE: undo this
//	newest        the cluster gets the newest feature level
//	gap SPAN      the duration SPAN passes, and then the node's journal restarts
//	own           n1 owns all buckets
//	busy          the audit log is filled to its limit
//	forget        the node keeps no journal
//	ipv6          the cluster also gets IPv6 subnets and leases
//	port          an InfiniBand port with a vendor class gets 10.68.0.12
//	store FILE    a colleague has applied the configuration in FILE, without the checks for new texts
//	zones         client names are written into zones on DNS servers
//	exits N CMD…  runs dhcpctl and expects exit code N
//	follow RE [FILE]  runs the dhcpctl command that matches RE in the output of the last exits, and answers
//	              yes; if the command ends with < FILE, it reads that file instead
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata",
		RequireExplicitExec: true,
		UpdateScripts:       updating(),
		Setup:               setup,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"lose":    func(ts *testscript.TestScript, _ bool, _ []string) { clusterOf(ts).Lose(storage.ErrNoLeader) },
			"heal":    func(ts *testscript.TestScript, _ bool, _ []string) { clusterOf(ts).Lose(nil) },
			"restore": func(ts *testscript.TestScript, _ bool, _ []string) { clusterOf(ts).Restore() },
			"fail":    fail,
			"upgrade": upgrade,
			"older": func(ts *testscript.TestScript, _ bool, args []string) {
				clusterOf(ts).SetBack(strings.Join(args, ""))
			},
			"part": func(ts *testscript.TestScript, _ bool, args []string) {
				clusterOf(ts).Part(strings.Join(args, ""))
			},
			"exits":   exits,
			"cat":     concatenate,
			"replace": replace,
			"utf16":   saveAsUTF16,
			"follow":  follow,
			"own":     own,
			"busy":    busy,
			"port":    bindPort,
			"forget":  func(ts *testscript.TestScript, _ bool, _ []string) { clusterOf(ts).Forget() },
			"ipv6":    func(ts *testscript.TestScript, _ bool, _ []string) { ts.Check(clusterOf(ts).AddIPv6()) },
			"zones":   func(ts *testscript.TestScript, _ bool, _ []string) { ts.Check(clusterOf(ts).AddZones()) },
			"newest": func(ts *testscript.TestScript, _ bool, _ []string) {
				admintest.Raise(ts.Value(testKey{}).(testing.TB), clusterOf(ts), storage.Level)
			},
			"store": func(ts *testscript.TestScript, _ bool, args []string) {
				admintest.ApplyAsColleague(ts.Value(testKey{}).(testing.TB), clusterOf(ts), ts.ReadFile(args[0]))
			},
			"gap": func(ts *testscript.TestScript, _ bool, args []string) {
				d, err := time.ParseDuration(strings.Join(args, ""))
				ts.Check(err)
				clusterOf(ts).Gap(d)
			},
		},
	})
}

// bindPort implements the script command port.
func bindPort(ts *testscript.TestScript, _ bool, _ []string) {
	client := storage.Client{
		Key: lease.MellanoxKey("\x00\x02\xc9\x03\x00\xa1\xb2\xc3"), HType: lease.HTypeInfiniBand,
		RelayInfo: "\x01\x06ib-1/7",
	}
	results := clusterOf(ts).Apply(storage.Bind{
		Client: client, Link: "10.68.0.0/24", Addr: netip.MustParseAddr("10.68.0.12"), Mode: storage.Selecting,
		VendorClass: "=PXEClient:Arch:00007",
	})
	if r := results[0]; r.Refusal != storage.Granted {
		ts.Fatalf("refused: %s", r.Detail)
	}
}

// scriptLevel returns the feature level at which a script begins. A script that begins at an older level
// checks the behaviour of that level or an upgrade, and can go on with the command newest.
func scriptLevel(script string) uint32 {
	older := map[string]uint32{
		"blocklists":         feature.PrefixBlocks - 1,
		"import":             feature.Notes - 1,
		"import-csv":         feature.Records - 1,
		"import-guids":       feature.GUIDs - 1,
		"import-names":       feature.SentNames - 1,
		"import-unfinalized": feature.LeasesFirst - 1,
		"name":               feature.Zones - 1,
		"others":             feature.Records - 1,
		"parts":              feature.Parts - 1,
		"reservation_record": feature.AddedHosts - 1,
		"source":             feature.Sources - 1,
		"sync-levels":        feature.GUIDs - 1,
		"upgrade":            feature.First,
	}
	return cmp.Or(older[script], storage.Level)
}

// setup starts a server for one script.
func setup(env *testscript.Env) error {
	t := env.T().(testing.TB)
	env.Setenv("USER", admintest.User())
	socket := filepath.Join(env.WorkDir, "admin.sock")
	cluster := admintest.SampleAt(t, scriptLevel(path.Base(t.Name())))
	stop, err := serve(socket, cluster)
	if err != nil {
		return err
	}
	env.Defer(stop)
	env.Values[clusterKey{}] = cluster
	env.Values[testKey{}] = t
	env.Setenv("DHCPCTL_SOCKET", socket)
	env.Setenv("TZ", "UTC")
	env.Setenv("NEWEST", fmt.Sprint(storage.Level))
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	env.Setenv("RECIPIENT", key.Recipient().String())
	return os.WriteFile(filepath.Join(env.WorkDir, "identity"), []byte(key.String()), 0o600)
}

// serve runs a server for a cluster on a socket until stop is called.
func serve(socket string, cluster *admintest.Cluster) (stop func(), err error) {
	cluster.Encode = logcodec.Encode
	server, err := admin.NewServer(admintest.Answers{
		Foreign: func() []server.ForeignServer {
			if _, err := os.Stat(filepath.Join(filepath.Dir(socket), "foreign.txt")); err != nil {
				return nil // Only the script about them has other servers, because they are a critical problem.
			}
			return foreignServers()
		},
		LastMessages: cluster.LastMessages,
		Traffic: func() []members.Traffic {
			return []members.Traffic{{Type: "discover", Outcome: "offered", Messages: 7}, {Type: "request", Outcome: "renewed"}}
		},
	}.Fill(admin.Options{Cluster: cluster, Socket: socket}))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		_ = server.Run(ctx) // If the server fails, its script fails too.
		close(done)
	}()
	return func() {
		cancel()
		<-done
	}, nil
}

// clusterOf returns the cluster of a script.
func clusterOf(ts *testscript.TestScript) *admintest.Cluster {
	return ts.Value(clusterKey{}).(*admintest.Cluster)
}

// fail makes the next change fail with the given error.
func fail(ts *testscript.TestScript, _ bool, args []string) {
	errs := map[string]error{
		"unknown": storage.ErrUnknown, "overloaded": storage.ErrOverloaded, "noleader": storage.ErrNoLeader,
	}
	if len(args) != 1 || errs[args[0]] == nil {
		ts.Fatalf("usage: fail unknown|overloaded|noleader")
	}
	clusterOf(ts).Fail(errs[args[0]])
}

// foreignServers returns the other DHCP servers that the scripts' node has detected.
func foreignServers() []server.ForeignServer {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	return []server.ForeignServer{
		{
			Addr: netip.MustParseAddr("10.67.0.9"), Source: netip.MustParseAddr("10.67.0.9"), Interface: "eth0",
			Hardware: "\x02\x67\x00\x00\x00\x99", Said: dhcp4.OfferMsg, Offered: netip.MustParseAddr("192.168.1.100"),
			Heard: 3, Named: 1, First: at, Last: at,
		},
		{Addr: netip.MustParseAddr("10.67.0.5"), Interface: "eth0", Heard: 7, First: at, Last: at, Known: true},
		{Addr: netip.MustParseAddr("10.67.0.77"), Interface: "eth1", Named: 1, First: at, Last: at},
	}
}

// upgrade upgrades a node to the next release.
func upgrade(ts *testscript.TestScript, _ bool, args []string) {
	if len(args) != 1 || !clusterOf(ts).Upgrade(args[0]) {
		ts.Fatalf("usage: upgrade NODE")
	}
}

// concatenate writes the other files into the first file.
func concatenate(ts *testscript.TestScript, _ bool, args []string) {
	var all strings.Builder
	for _, name := range args[1:] {
		all.WriteString(ts.ReadFile(name))
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(all.String()), 0o600))
}

// replace replaces texts in a file, one pair of arguments after the other.
func replace(ts *testscript.TestScript, _ bool, args []string) {
	text := ts.ReadFile(args[0])
	for pair := range slices.Chunk(args[1:], 2) {
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(text), 0o600))
}

// own gives all buckets to n1.
func own(ts *testscript.TestScript, _ bool, _ []string) {
	all := storage.SetBuckets{Epoch: 1}
	for i := range all.Owners {
		all.Owners[i] = admintest.Self
	}
	if r := clusterOf(ts).Apply(all)[0]; r.Refusal != storage.Granted {
		ts.Fatalf("buckets refused: %s", r.Detail)
	}
}

// busy fills the audit log.
func busy(ts *testscript.TestScript, _ bool, _ []string) {
	changes := make([]storage.Command, 10_000)
	for i := range changes {
		changes[i] = storage.Audited{Command: storage.Tick{}}
	}
	clusterOf(ts).Apply(changes...)
}

// exits runs dhcpctl in this process and checks its exit code. It saves the output in the files out and err
// for later script commands.
func exits(ts *testscript.TestScript, _ bool, args []string) {
	var out, errs bytes.Buffer
	var in string
	if len(args) > 2 && strings.HasPrefix(args[1], "answer=") {
		in = strings.TrimPrefix(args[1], "answer=") + "\n"
		args = append(args[:1:1], args[2:]...)
	}
	if len(args) < 1 {
		ts.Fatalf("usage: exits N [answer=TEXT] ARGUMENT…")
	}
	code := run(resolve(ts, args[1:]), invocation.Terminal{
		In: strings.NewReader(in), Out: &out, Err: &errs, Getenv: ts.Getenv, Interactive: in != "",
		Sleep: func(context.Context, time.Duration) bool { return rewriteMeanwhile(ts) },
	})
	ts.Check(os.WriteFile(ts.MkAbs("out"), out.Bytes(), 0o600))
	ts.Check(os.WriteFile(ts.MkAbs("err"), errs.Bytes(), 0o600))
	ts.Logf("exit %d\n[stdout]\n%s[stderr]\n%s", code, out.String(), errs.String())
	if args[0] != string(rune('0'+code)) {
		ts.Fatalf("exit code %d, want %s", code, args[0])
	}
}

// rewriteMeanwhile stands in for a wait. It overwrites the file NAME with the first of the files
// NAME.meanwhile-N, and removes that file.
func rewriteMeanwhile(ts *testscript.TestScript) bool {
	next, err := filepath.Glob(ts.MkAbs("*.meanwhile-*"))
	ts.Check(err)
	if len(next) == 0 {
		return true
	}
	name := strings.TrimSuffix(next[0], filepath.Ext(next[0]))
	before, err := os.Stat(name)
	ts.Check(err)
	concatenate(ts, false, []string{name, next[0]})
	ts.Check(os.Chtimes(name, time.Time{}, before.ModTime().Add(time.Second)))
	ts.Check(os.Remove(next[0]))
	return true
}

// follow runs a command that dhcpctl has printed as a remedy, exactly as printed.
func follow(ts *testscript.TestScript, _ bool, args []string) {
	printed := ts.ReadFile("out") + ts.ReadFile("err")
	words := strings.Fields(regexp.MustCompile(args[0]).FindString(printed))
	if len(words) < 2 || words[0] != "dhcpctl" {
		ts.Fatalf("no command %q in:\n%s", args, printed)
	}
	if i := slices.Index(words, "<"); i >= 0 && len(args) == 2 {
		ts.Check(ts.Exec("sh", "-c", strings.Join(words[:i], " ")+" <"+args[1]))
		return
	}
	exits(ts, false, append([]string{"0", "answer=y"}, words[1:]...))
}

// resolve makes the script's file names absolute, because this process has a different working directory.
func resolve(ts *testscript.TestScript, args []string) []string {
	out := make([]string, len(args))
	for i, a := range args {
		out[i] = a
		switch filepath.Ext(a) {
		case ".txt", ".json", ".yaml", ".crt", ".key", ".conf", ".csv", ".xml", ".leases", ".hex":
			out[i] = ts.MkAbs(a)
		}
	}
	return out
}

// updating reports whether golden files should be rewritten.
func updating() bool { return flag.Lookup("update").Value.String() == "true" }

// commandTree returns all commands, with an empty environment.
func commandTree() *cobra.Command {
	return rootCommand(invocation.New(invocation.Terminal{Getenv: func(string) string { return "" }}, version()))
}

// Every command has a long help text and an example, and every flag has a description.
func TestHelp_Complete(t *testing.T) {
	doctest.Every(commandTree(), func(c *cobra.Command) {
		if c.Short == "" || c.Long == "" {
			t.Errorf("%s: no help text", c.CommandPath())
		}
		if !c.HasSubCommands() && c.Example == "" {
			t.Errorf("%s: no example", c.CommandPath())
		}
		for line := range strings.Lines(c.Long + "\n" + c.Example) {
			if len(line) > 100 {
				t.Errorf("%s: a line of %d bytes does not fit a terminal: %s", c.CommandPath(), len(line), line)
			}
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Usage == "" {
				t.Errorf("%s --%s: no text", c.CommandPath(), f.Name)
			}
		})
	})
}

// Every command that changes something has --dry-run, and every command that asks for confirmation has --yes.
func TestFlags_OfWhatChanges(t *testing.T) {
	shows := []string{"list", "show", "history", "watch", "status", "validate", "diff", "version", "completion",
		"explain", "leases", "dhcpctl export csv", "foreign-servers", "capture", "verify", "restore", "export", "create", "probe", "doctor",
		"top", "events", "wait", "load", "check", "test", "pools", "cluster", "console", "device", "rehearse", "login", "logout", "schema"} // export kea leases, check pools
	asks := []string{
		"dhcpctl cluster remove", "dhcpctl cluster advance-time", "dhcpctl cluster recovery end", "dhcpctl cluster upgrade finalize",
		"dhcpctl cluster take-over", "dhcpctl cluster authority retire", "dhcpctl lease delete", "dhcpctl lease clear-declined",
		"dhcpctl reservation delete", "dhcpctl config apply", "dhcpctl config edit", "dhcpctl config rollback",
		"dhcpctl import kea", "dhcpctl import isc", "dhcpctl import microsoft", "dhcpctl import dnsmasq", "dhcpctl import csv", "dhcpctl user delete", "dhcpctl probe", "dhcpctl load",
		"dhcpctl cluster forget-old", "dhcpctl subnet add", "dhcpctl subnet delete", "dhcpctl reservation add", "dhcpctl reservation update",
		"dhcpctl block add", "dhcpctl block delete", "dhcpctl cluster recovery confirm",
		"dhcpctl config delete", "dhcpctl subnet update",
	}
	doctest.Every(commandTree(), func(c *cobra.Command) {
		if c.HasSubCommands() {
			return
		}
		dry, yes := c.Flags().Lookup("dry-run") != nil, c.Flags().Lookup("yes") != nil
		if want := !slices.Contains(shows, c.Name()) && !slices.Contains(shows, c.CommandPath()); dry != want {
			t.Errorf("%s: has --dry-run: %t, want %t", c.CommandPath(), dry, want)
		}
		if want := slices.Contains(asks, c.CommandPath()); yes != want {
			t.Errorf("%s: has --yes: %t, want %t", c.CommandPath(), yes, want)
		}
		if c.InheritedFlags().Lookup("output") == nil {
			t.Errorf("%s: has no --output", c.CommandPath())
		}
	})
}

// saveAsUTF16 saves a file again as PowerShell does: utf16 FILE.
func saveAsUTF16(ts *testscript.TestScript, _ bool, args []string) {
	encoder := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()
	file, err := encoder.String(strings.ReplaceAll(ts.ReadFile(args[0]), "\n", "\r\n"))
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(file), 0o600))
}
