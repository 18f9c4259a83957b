package isc_test

import (
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

var update = flag.Bool("update", false, "rewrite the expectations in the archives")

// TestImport runs the archives in testdata. Each has a dhcpd configuration for one or both protocols with its
// included files, and the expected configuration (dhcp.yaml) and report (report).
func TestImport(t *testing.T) {
	for _, name := range archives(t) {
		a, err := txtar.ParseFile(name)
		if err != nil {
			t.Fatal(err)
		}
		sources := isc.Sources{Open: from(a), Leases: make(map[string][]byte)}
		for _, f := range a.Files {
			switch f.Name {
			case "dhcpd.conf", "dhcpd6.conf":
				sources.Files = append(sources.Files, importer.File{Name: f.Name, Text: f.Data})
			case "dhcpd.leases", "dhcpd6.leases":
				sources.Leases[f.Name] = f.Data
			}
		}
		out, err := isc.ImportFrom(sources, classify.Check)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		text, err := configfile.Encode(out.Config)
		if err != nil {
			t.Errorf("%s: the configuration cannot be written: %v", name, err)
		}
		report := out.Report.Text(importer.Imported, importer.Changed, importer.Omitted)
		for part, got := range map[string]string{"dhcp.yaml": string(text), "report": report} {
			f := file(a, part)
			if diff := cmp.Diff(string(f.Data), got); diff != "" && !*update {
				t.Errorf("%s: %s: want (-), got (+):\n%s", name, part, diff)
			}
			f.Data = []byte(got)
		}
		if !*update {
			continue
		}
		if err := os.WriteFile(name, txtar.Format(a), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func archives(t testing.TB) []string {
	t.Helper()
	names, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(names) == 0 {
		t.Fatalf("no archives: %v", err)
	}
	return names
}

// file returns a file of an archive.
func file(a *txtar.Archive, name string) *txtar.File {
	i := slices.IndexFunc(a.Files, func(f txtar.File) bool { return f.Name == name })
	return &a.Files[i]
}

// from opens the files of an archive.
func from(a *txtar.Archive) func(string) ([]byte, error) {
	return func(name string) ([]byte, error) {
		for _, f := range a.Files {
			if f.Name == name {
				return f.Data, nil
			}
		}
		return nil, errors.New("no such file")
	}
}

func TestImport_NoConfiguration(t *testing.T) {
	for src, want := range map[string]string{
		"subnet 10.0.0.0 netmask 255.0.0.0 {\n range 10.0.0.1 10.0.0.2;": "dhcpd.conf:2:26: the file ends before " +
			"the block of subnet 10.0.0.0 is closed: a } is missing",
		"authoritative\nsubnet": `dhcpd.conf:1:1: "authoritative" is not terminated: a semicolon is missing`,
		"pool { range 1 2 }":    `dhcpd.conf:1:8: "range" is not terminated: a semicolon is missing`,
		"authoritative;\n}":     "dhcpd.conf:2:1: unmatched }: remove it, or add the missing { before it",
		"ab\x00;":               "dhcpd.conf:1:3: NUL character: this is not a text file",
		`filename "x;`:          "dhcpd.conf:1:10: unterminated string: close the quotes",
		`include "x";`: `dhcpd.conf:1:1: include "x": no such file; the file is not next to the ` +
			"configuration either: copy it there",
		`include "dhcpd.conf";`: `dhcpd.conf:1:1: include "dhcpd.conf": more than 64 levels or 64 MiB: does the file include itself?`,
	} {
		open := func(name string) ([]byte, error) {
			if name == "dhcpd.conf" {
				return []byte(src), nil
			}
			return nil, errors.New("no such file")
		}
		if _, err := isc.Import("dhcpd.conf", []byte(src), open); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", src, err, want)
		}
	}
}

func FuzzImport(f *testing.F) {
	for _, name := range archives(f) {
		a, err := txtar.ParseFile(name)
		if err != nil {
			f.Fatal(err)
		}
		for _, f2 := range a.Files {
			if strings.HasSuffix(f2.Name, ".conf") {
				f.Add(f2.Data)
			}
		}
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		out, err := isc.Import("dhcpd.conf", src, func(string) ([]byte, error) { return src, nil })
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

// TestImportFrom_Lookup checks that names are resolved on request, as in dhcpd. A list gets all addresses of
// a name, and a single value gets the first.
func TestImportFrom_Lookup(t *testing.T) {
	const src = `subnet 10.67.0.0 netmask 255.255.0.0 {
  range 10.67.1.0 10.67.1.99;
  option domain-name-servers ns.example.org, 10.67.0.55;
  next-server ns.example.org;
  option log-servers gone.example.org;
  host printer { hardware ethernet 02:67:00:00:00:01; fixed-address printer.example.org; }
}`
	names := map[string][]netip.Addr{
		"ns.example.org":      {netip.MustParseAddr("10.67.0.53"), netip.MustParseAddr("10.67.0.54")},
		"printer.example.org": {netip.MustParseAddr("10.67.0.9")},
	}
	lookup := func(name string) ([]netip.Addr, error) {
		if a := names[name]; a != nil {
			return a, nil
		}
		return nil, errors.New("no such host")
	}
	out, err := isc.ImportFrom(isc.Sources{
		Files: []importer.File{{Name: "dhcpd.conf", Text: []byte(src)}}, Lookup: lookup,
	}, classify.Accept)
	if err != nil {
		t.Fatal(err)
	}
	text, err := configfile.Encode(out.Config)
	left := out.Report.Text(importer.Omitted)
	for _, want := range []string{
		"domain-name-servers: [10.67.0.53, 10.67.0.54, 10.67.0.55]", "next-server: 10.67.0.53", "address: 10.67.0.9",
	} {
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%v, without %s:\n%s", err, want, text)
		}
	}
	if !strings.Contains(left, "cannot resolve gone.example.org: no such host") || out.Report.Count(importer.Omitted) != 1 {
		t.Errorf("not imported:\n%s", left)
	}
}

// TestImport_ManySubclasses checks that a class keeps all its members if they do not fit into one test, and
// that the pool that excludes them is kept.
func TestImport_ManySubclasses(t *testing.T) {
	var src strings.Builder
	src.WriteString(`class "barred" { match hardware; }` + "\n")
	for i := range 1000 {
		fmt.Fprintf(&src, "subclass \"barred\" 1:02:67:00:00:%x:%x;\n", i>>8, i&255)
	}
	src.WriteString("subnet 10.67.0.0 netmask 255.255.0.0 { pool { deny members of \"barred\"; range 10.67.1.0 10.67.1.9; } }")
	out, err := isc.Import("dhcpd.conf", []byte(src.String()), nil, classify.Accept)
	if err != nil {
		t.Fatal(err)
	}
	pools := out.Config.Subnets[0].Pools
	if n := out.Report.Count(importer.Omitted); n > 0 || len(pools) != 1 || !slices.Equal(pools[0].Classes, []string{"not-barred"}) {
		t.Errorf("pools %+v\n%s", pools, out.Report.Text(importer.Omitted))
	}
}

// dhcpd reads bytes, so a file may contain Latin-1, and clients get the bytes of a string as they are.
func TestImport_Latin1(t *testing.T) {
	out, err := isc.Import("dhcpd.conf", []byte("# K\xf6ln\noption root-path \"/k\xf6ln\";\nk\xf6ln;"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if o := out.Config.Options; len(o) != 1 || string(o[0].Data) != "/k\xf6ln" {
		t.Errorf("got the options %v, want root-path with its five bytes", o)
	}
	if report := out.Report.Text(importer.Omitted); !utf8.ValidString(report) {
		t.Errorf("got the report %q, want UTF-8", report)
	}
}

// TestImport_FormattedOctets checks that a comparison with the text of binary-to-ascii becomes a comparison
// with the octets that produce the text.
func TestImport_FormattedOctets(t *testing.T) {
	const mac, id = `binary-to-ascii(16, 8, ":", hardware)`, `option agent.remote-id`
	for test, same := range map[string]string{
		`"1:a:0" = (` + mac + `)`:                                    `hardware = 1:a:0`,
		mac + ` = "1:0a"`:                                            `"a" = "b"`,
		`ucase(` + mac + `) != "1:AB"`:                               `hardware != 1:ab`,
		`substring(` + mac + `, 0, 6) = "1:0:c2"`:                    `substring(hardware, 0, 3) = 1:0:c2`,
		`substring(` + mac + `, 2, 4) = "0:c:"`:                      `substring(hardware, 0, 3) = 1:0:c`,
		`substring(` + mac + `, 0, 9) = "1:2"`:                       `hardware = 1:2`,
		`binary-to-ascii(10, 16, "", suffix(` + id + `, 2)) = "300"`: `suffix(` + id + `, 2) = 1:2c`,
		`binary-to-ascii(10, 8, "", ` + id + `) = "12"`:              id + ` = 1:2 or ` + id + ` = "\014"`,
	} {
		out, err := isc.Import("dhcpd.conf",
			[]byte(`class "got" { match if `+test+`; } class "want" { match if `+same+`; }`), nil, classify.Accept)
		if err != nil {
			t.Fatal(err)
		}
		if c := out.Config.Classes; len(c) != 2 || c[0].Test != c[1].Test {
			t.Errorf("%s: want the test of %s:\n%s", test, same, out.Report.Text(importer.Changed, importer.Omitted))
		}
	}
}

// The limit of a class applies to each subclass. A long list of subclasses shares one template for this.
func TestImport_LimitOfManySubclasses(t *testing.T) {
	var src strings.Builder
	src.WriteString(`class "public" { match option agent.remote-id; lease limit 4; }`)
	for i := range 200 {
		fmt.Fprintf(&src, "subclass \"public\" 2:67:0:0:0:%x;\n", i)
	}
	out, err := isc.Import("dhcpd.conf", []byte(src.String()), nil, classify.Accept)
	if err != nil {
		t.Fatal(err)
	}
	all := out.Config.Classes
	if c := all[len(all)-1]; len(all) > 20 || c.Name != "public" || c.Limit != 4 ||
		!strings.Contains(c.Template, `member("public-part-1")`) {
		t.Errorf("got %d classes, of which the last is %+v; want a few, and a template for the listed", len(all), c)
	}
}

// The heading counts the classes of the file, not those that are generated for conditions.
func TestImport_HeadingCountsDeclaredClasses(t *testing.T) {
	out, err := isc.Import("dhcpd.conf", []byte(`class "phones" { match if exists user-class; }
		class "odd" { match if gethostname() = "a"; }
		subnet 192.0.2.0 netmask 255.255.255.0 { if exists host-name { filename "menu"; } }
		host a { hardware ethernet 02:67:00:00:00:03; deny booting; }`), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := out.Report.Heading(); !strings.Contains(got, " 1 of 2 classes") || len(out.Config.Classes) != 3 {
		t.Errorf("%q for %d classes, want 1 of 2 classes, and 2 generated ones", got, len(out.Config.Classes))
	}
}
