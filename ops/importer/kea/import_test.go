package kea_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/storage/config"
	"port67/storage/configfile"
)

var update = flag.Bool("update", false, "rewrite the expectations in the archives")

// TestImport runs the archives in testdata. Each has a Kea configuration with its included files, optionally
// files for kea-dhcp6 (kea6.conf), kea-dhcp-ddns (ddns.conf) and the server DUID (serverid), and the expected
// configuration (dhcp.yaml) and report (report).
func TestImport(t *testing.T) {
	names, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(names) == 0 {
		t.Fatalf("no archives: %v", err)
	}
	for _, name := range names {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".txtar"), func(t *testing.T) {
			a, err := txtar.ParseFile(name)
			if err != nil {
				t.Fatal(err)
			}
			files := map[string][]byte{}
			for _, f := range a.Files {
				files[f.Name] = f.Data
			}
			got := map[string]string{}
			sources := kea.Sources{Files: []importer.File{{Name: "kea.conf", Text: files["kea.conf"]}}, Open: from(files)}
			if six := files["kea6.conf"]; six != nil {
				sources.Files = append(sources.Files, importer.File{Name: "kea6.conf", Text: six})
			}
			if ddns := files["ddns.conf"]; ddns != nil {
				sources.Files = append(sources.Files, importer.File{Name: "ddns.conf", Text: ddns})
			}
			if duid := files["serverid"]; duid != nil {
				sources.ServerDUIDs = []importer.File{{Name: "serverid", Text: duid}}
			}
			out, err := kea.ImportFrom(sources)
			if err != nil {
				got["error"] = err.Error() + "\n"
			} else {
				text, err := configfile.Encode(out.Config)
				if err != nil {
					t.Errorf("the configuration cannot be written: %v", err)
				}
				got["dhcp.yaml"] = string(text)
				got["report"] = out.Report.Text(importer.Imported, importer.Changed, importer.Omitted)
			}
			checkArchive(t, name, a, got)
		})
	}
}

// checkArchive compares the results with the files of an archive, or updates the files.
func checkArchive(t *testing.T, name string, a *txtar.Archive, got map[string]string) {
	t.Helper()
	changed := false
	for i := range a.Files {
		f := &a.Files[i]
		want := string(f.Data)
		if f.Name != "dhcp.yaml" && f.Name != "report" && f.Name != "error" {
			continue
		}
		if diff := cmp.Diff(want, got[f.Name]); diff != "" && !*update {
			t.Errorf("%s: want (-), got (+):\n%s", f.Name, diff)
		} else if diff != "" {
			f.Data, changed = []byte(got[f.Name]), true
		}
		delete(got, f.Name)
	}
	if got["error"] != "" {
		t.Errorf("unexpected error: %s", got["error"])
	}
	if changed {
		if err := os.WriteFile(name, txtar.Format(a), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// from opens the files of an archive.
func from(files map[string][]byte) importer.Open {
	return func(name string) ([]byte, error) {
		if b, ok := files[name]; ok {
			return b, nil
		}
		return nil, errors.New("no such file")
	}
}

// load imports a configuration from a string, and checks that the result is valid.
func load(t *testing.T, src string) *kea.Imported {
	t.Helper()
	out, err := kea.Import("kea.conf", []byte(src), from(nil))
	if err != nil {
		t.Fatalf("%v in:\n%s", err, src)
	}
	if problems := out.Config.Validate(); len(problems) > 0 {
		t.Errorf("invalid: %v", problems)
	}
	return out
}

// find returns the entries about an element.
func find(r *importer.Report, element string) []importer.Entry {
	var out []importer.Entry
	for _, e := range r.Entries {
		if e.Element == element {
			out = append(out, e)
		}
	}
	return out
}

// TestImport_NoConfiguration checks that invalid input is refused, with a position and a remedy.
func TestImport_NoConfiguration(t *testing.T) {
	deep := strings.Repeat(`{"a":`, 70)
	for src, want := range map[string]string{
		``:                             `kea.conf:1:1: expected a value, found the end of the file`,
		`[1]`:                          `kea.conf:1:1: the file begins with a list`,
		`{"Control-agent": {}}`:        `another Kea daemon`,
		`{"a": 1}`:                     `contains neither Dhcp4 nor Dhcp6`,
		"{\n  \"Dhcp4\" {}}":           `kea.conf:2:11: found '{', expected a colon`,
		`{"Dhcp4": {}`:                 `the file ends without the '}' that closes line 1`,
		`{"Dhcp4": {} "x": 1}`:         `is a comma missing on the previous line?`,
		`{"Dhcp4": {}} {}`:             `after the end`,
		`{"Dhcp4": {"a": yes}}`:        `"yes" is not a string`,
		`{"Dhcp4": {"a": "\q"}}`:       `invalid escape in a string`,
		"{\"Dhcp4\": {\"a\": \"b\n}":   `close the quotes on the same line`,
		`{/* "Dhcp4": {}}`:             `close it with */`,
		`{"Dhcp4": <?include "x"?>}`:   `include "x": no such file; tried x: copy the file`,
		`{"Dhcp4": <?embed "x"?>}`:     `invalid include`,
		deep:                           `nested more than 64 levels deep`,
		`[{"result": 1, "text": "x"}]`: `this Kea response contains no configuration (x): save the response to config-get`,
	} {
		_, err := kea.Import("kea.conf", []byte(src), from(nil))
		var syntax *importer.SyntaxError
		if !errors.As(err, &syntax) || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", src, err, want)
		}
	}
}

// TestImport_Checks checks that elements rejected by an additional Check are omitted, like those that
// Validate rejects.
func TestImport_Checks(t *testing.T) {
	noSecond := func(c *config.Config) []config.Problem {
		if len(c.Subnets) < 2 {
			return nil
		}
		return []config.Problem{{Path: "subnets[1].pools[0]", Text: "one too many"}, {Path: "subnets[1]", Text: "so is this"}}
	}
	out, err := kea.Import("kea.conf", []byte(`{"Dhcp4": {"subnet4": [ {"subnet": "192.0.2.0/24"},
		{"subnet": "192.0.3.0/24", "pools": [ {"pool": "192.0.3.9"} ]} ]}}`), from(nil), noSecond)
	if err != nil || len(out.Config.Subnets) != 1 {
		t.Fatalf("%v, %v", out, err)
	}
	if e := find(&out.Report, "Dhcp4.subnet4[1]"); len(e) != 1 || e[0].Verdict != importer.Omitted {
		t.Errorf("report: %v", out.Report.Entries)
	}
}

// TestImport_IncludesThatIncludeThemselves checks that include cycles and long include chains are refused.
func TestImport_IncludesThatIncludeThemselves(t *testing.T) {
	chain := map[string][]byte{"a": []byte(`<?include "b"?>`), "b": []byte(`<?include "a"?>`)}
	for i := range 20 {
		chain[fmt.Sprint(i)] = []byte(fmt.Sprintf(`<?include "%d"?>`, i+1))
	}
	for first, want := range map[string]string{"a": "includes itself", "0": "more than 10 levels deep"} {
		_, err := kea.Import("kea.conf", []byte(`{"Dhcp4": <?include "`+first+`"?>}`), from(chain))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", first, err, want)
		}
	}
}

func FuzzImport(f *testing.F) {
	names, _ := filepath.Glob("testdata/*.txtar")
	for _, name := range names {
		a, err := txtar.ParseFile(name)
		if err != nil {
			f.Fatal(err)
		}
		for _, file := range a.Files {
			if file.Name == "kea.conf" {
				f.Add(file.Data)
			}
		}
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		out, err := kea.Import("kea.conf", src, from(map[string][]byte{"x": src}))
		if err != nil {
			return
		}
		if problems := out.Config.Validate(); len(problems) > 0 {
			t.Errorf("invalid: %v", problems)
		}
		if _, err := configfile.Encode(out.Config); err != nil {
			t.Error(err)
		}
	})
}

// TestImport_Hooks checks that the report names the replacement for a hook library.
func TestImport_Hooks(t *testing.T) {
	for library, want := range map[string]string{
		"legal_log": "lease-log: {folder: ", "rbac": "dhcpctl user add ", "run_script": "dhcpctl events",
	} {
		out := load(t, `{"Dhcp4": {"hooks-libraries": [{"library": "/x/libdhcp_`+library+`.so"}]}}`)
		if text := out.Report.Text(importer.Omitted); !strings.Contains(text, want) {
			t.Errorf("%s: the report does not say %q:\n%s", library, want, text)
		}
	}
}

// TestImport_PingCheck checks that the hook is converted to ICMP probes, globally and in subnets that
// override it.
func TestImport_PingCheck(t *testing.T) {
	out := load(t, `{"Dhcp4": {"hooks-libraries": [{"library": "/x/libdhcp_ping_check.so", "parameters": {
		"min-ping-requests": 2, "reply-timeout": 900, "ping-cltt-secs": 60, "ping-channel-threads": 0}}],
		"subnet4": [
			{"subnet": "192.0.2.0/25", "pools": [{"pool": "192.0.2.10-192.0.2.20"}]},
			{"subnet": "192.0.2.128/25", "pools": [{"pool": "192.0.2.150-192.0.2.160"}],
				"user-context": {"floor": 2, "ping-check": {"enable-ping-check": false, "reply-timeout": 250}}}]}}`)
	c := out.Config
	if p := c.Settings.Probe; p.ICMP == nil || !*p.ICMP || p.ARP != nil || p.TimeoutMillis != 500 {
		t.Errorf("global probing %+v", p)
	}
	if p := c.Subnets[0].Probe; p.ICMP != nil {
		t.Errorf("the first subnet: %+v, want nothing of its own", p)
	}
	if p := c.Subnets[1].Probe; p.ICMP == nil || *p.ICMP || p.TimeoutMillis != 250 {
		t.Errorf("the second subnet: %+v", p)
	}
	text := out.Report.Text(importer.Imported, importer.Changed, importer.Omitted)
	for _, want := range []string{"converted to probe", "only one echo request is sent", "changed to 500 ms", "user-context.floor: not imported"} {
		if !strings.Contains(text, want) {
			t.Errorf("the report does not say %q:\n%s", want, text)
		}
	}
}

// TestImport_ManyFaults checks that many invalid options are removed without losing their subnet or its pool.
func TestImport_ManyFaults(t *testing.T) {
	var b strings.Builder
	b.WriteString(`{"Dhcp4": {"client-classes": [`)
	for i := range 200 {
		fmt.Fprintf(&b, `{"name": "c%d", "test": "option[60].hex == 'c%d'"},`, i, i)
	}
	b.WriteString(`], "subnet4": [{"subnet": "10.67.0.0/24", "option-data": [`)
	for i := range 200 {
		fmt.Fprintf(&b, `{"name": "broadcast-address", "data": "10.67.0.%d", "client-classes": ["c%d"]},`, i, i)
	}
	b.WriteString(`], "pools": [{"pool": "10.67.0.10-10.67.0.19"}]}]}}`)
	out := load(t, b.String())
	if n := len(out.Config.Subnets); n != 1 || len(out.Config.Subnets[0].Pools) != 1 {
		t.Errorf("%d subnets: %s", n, out.Report.Text(importer.Omitted))
	}
}

// TestImport_TooMany checks that a configuration beyond a limit is refused as a whole.
func TestImport_TooMany(t *testing.T) {
	var b strings.Builder
	b.WriteString(`{"Dhcp4": {"subnet4": [`)
	for i := range 16500 {
		fmt.Fprintf(&b, `{"subnet": "10.%d.%d.0/24"},`, i>>8, i&255)
	}
	b.WriteString(`]}}`)
	_, err := kea.Import("kea.conf", []byte(b.String()), nil)
	const want = "kea.conf: the result is too large for one configuration (16500 subnets: at most 16384): divide"
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

// TestImport_Comments checks that comments are appended to the corresponding lines.
func TestImport_Comments(t *testing.T) {
	out := load(t, `{"Dhcp4": {"subnet4": [{"subnet": "10.67.0.0/24", "comment": "floor 3",
		"pools": [{"pool": "10.67.0.10-10.67.0.19", "user-context": {"comment": "guests", "vlan": 7}}],
		"reservations": [{"hw-address": "02:67:00:00:00:01", "ip-address": "10.67.0.5", "comment": "the printer"}]}]}}`)
	text, err := configfile.Encode(out.Config)
	if err != nil {
		t.Fatal(err)
	}
	got := out.Report.Annotate(string(text))
	for _, want := range []string{
		"prefix: 10.67.0.0/24  # floor 3\n", "range: 10.67.0.10-10.67.0.19  # guests; vlan: 7\n",
		"address: 10.67.0.5  # the printer\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
}

// A class without a test that no reservation assigns has no members, so its negation matches all clients.
// This does not hold if a hook library might assign clients to the class.
func TestClasses_NobodyIsIn(t *testing.T) {
	const rest = `"client-classes": [{"name": "a"}, {"name": "b", "test": "not member('a')"}],
		"subnet4": [{"id": 1, "subnet": "10.67.0.0/16", "pools": [{"pool": "10.67.1.0/24", "client-class": "b"}]}]}}`
	if c := load(t, `{"Dhcp4": {`+rest).Config; len(c.Classes) != 2 || len(c.Subnets[0].Pools) != 1 {
		t.Errorf("classes %v, pools %v: want two and one", c.Classes, c.Subnets[0].Pools)
	}
	hooked := load(t, `{"Dhcp4": {"hooks-libraries": [{"library": "/x/libdhcp_radius.so"}], `+rest).Config
	if len(hooked.Classes) != 0 || len(hooked.Subnets[0].Pools) != 0 {
		t.Errorf("with a hook library: classes %v, pools %v: want none", hooked.Classes, hooked.Subnets[0].Pools)
	}
}

// A duplicate subnet ID, which Kea would reject, is not imported. 0 means no ID.
func TestImport_SubnetIDs(t *testing.T) {
	const file = `{"Dhcp4": {"subnet4": [{"id": 5, "subnet": "10.67.0.0/24"}, {"id": 5, "subnet": "10.67.1.0/24"},
		{"id": 0, "subnet": "10.67.2.0/24"}, {"subnet": "10.67.3.0/24"}]}}`
	in, err := kea.Import("kea.conf", []byte(file), os.ReadFile)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []uint32{5, 0, 0, 0} {
		if got := in.Config.Subnets[i].KeaID; got != want {
			t.Errorf("subnet %d: got %d, want %d", i, got, want)
		}
	}
	if said := fmt.Sprint(in.Report.Entries); !strings.Contains(said, "another subnet also has the ID 5") {
		t.Errorf("got %s, want the second ID 5 to be omitted", said)
	}
}

// Kea reads bytes, so a file may contain Latin-1. Our file and the report are UTF-8.
func TestImport_Latin1(t *testing.T) {
	out := load(t, "// K\xf6ln\n"+`{"Dhcp4": {"subnet4": [{"subnet": "10.67.0.0/24", "comment": "K`+"\xf6"+`ln"}]}}`)
	const want = "prefix: 10.67.0.0/24  # Köln\n"
	if got := out.Report.Annotate("prefix: 10.67.0.0/24\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
