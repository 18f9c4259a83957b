package dnsmasq_test

import (
	"errors"
	"flag"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

var update = flag.Bool("update", false, "rewrite the expectations in the archives")

// expected is the number of files at the end of an archive that hold the expected configuration and report.
const expected = 2

// TestImport runs the archives in testdata: a dnsmasq.conf, the files that it refers to, and the expected
// results.
func TestImport(t *testing.T) {
	archives, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(archives) == 0 {
		t.Fatal(archives, err)
	}
	for _, name := range archives {
		t.Run(filepath.Base(name), func(t *testing.T) { play(t, name) })
	}
}

func play(t *testing.T, archive string) {
	a, err := txtar.ParseFile(archive)
	if err != nil {
		t.Fatal(err)
	}
	in := a.Files[:len(a.Files)-expected]
	out, err := dnsmasq.Import(in[0].Name, in[0].Data, sources(in), classify.Accept)
	if err != nil {
		t.Fatal(err)
	}
	text, err := configfile.Encode(out.Config)
	if err != nil {
		t.Fatal(err)
	}
	report := out.Report.Heading() + "\n" + out.Report.Text(importer.Imported, importer.Changed, importer.Omitted)
	for i, got := range []string{string(text), report} {
		f := &a.Files[len(in)+i]
		if diff := cmp.Diff(string(f.Data), got); diff != "" && !*update {
			t.Errorf("%s: want (-), got (+):\n%s", f.Name, diff)
		}
		f.Data = []byte(got)
	}
	if *update {
		if err := os.WriteFile(archive, txtar.Format(a), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// sources returns the files of an archive. The file named addresses lists the addresses of the host, each
// with an optional INTERFACE= before it.
func sources(files []txtar.File) dnsmasq.Sources {
	var addrs []string
	for _, f := range files {
		if f.Name == "addresses" {
			addrs = strings.Fields(string(f.Data))
		}
	}
	var interfaces []dnsmasq.Interface
	for i := range addrs {
		name, addr, named := strings.Cut(addrs[i], "=")
		if !named {
			continue
		}
		if len(interfaces) == 0 || interfaces[len(interfaces)-1].Name != name {
			interfaces = append(interfaces, dnsmasq.Interface{Name: name})
		}
		last := &interfaces[len(interfaces)-1]
		addrs[i], last.Addrs = addr, append(last.Addrs, addr)
	}
	return dnsmasq.Sources{
		Addrs: addrs, Interfaces: interfaces,
		Open: func(name string) ([]byte, error) {
			for _, f := range files {
				if f.Name == name {
					return f.Data, nil
				}
			}
			return nil, errors.New("absent")
		},
		List: func(dir string) ([]string, error) {
			var out []string
			for _, f := range files {
				if path.Dir(f.Name) == strings.TrimSuffix(dir, "/") {
					out = append(out, path.Base(f.Name))
				}
			}
			if len(out) == 0 {
				return nil, errors.New("absent")
			}
			return out, nil
		},
	}
}

func FuzzImport(f *testing.F) {
	archives, err := filepath.Glob("testdata/*.txtar")
	if err != nil {
		f.Fatal(err)
	}
	for _, name := range archives {
		a, err := txtar.ParseFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(a.Files[0].Data)
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		out, err := dnsmasq.Import("dnsmasq.conf", src, sources(nil))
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

// Debian's service also reads the files of dnsmasq.d that a conf-dir line skips.
func TestImport_FileThatConfDirSkips(t *testing.T) {
	for marker, want := range map[string]int{"etc/debian_version": 1, "etc/hostname": 0} {
		files := []txtar.File{{Name: marker}, {Name: "etc/dnsmasq.d/nas", Data: []byte("dhcp-host=2:0:0:0:0:1,nas")}}
		out, err := dnsmasq.Import("etc/dnsmasq.conf", []byte("conf-dir=etc/dnsmasq.d,*.conf\n"+
			"dhcp-range=10.67.0.10,10.67.0.99"), sources(files))
		if err != nil {
			t.Fatal(err)
		}
		text := out.Report.Text(importer.Omitted)
		if got := len(out.Config.Reservations); got != want || strings.Contains(text, "skips") != (want == 0) {
			t.Errorf("with %s: got %d reservations and\n%swant %d, or else a report", marker, got, text, want)
		}
	}
}

func TestImport_OpenWrt(t *testing.T) {
	_, err := dnsmasq.Import("dhcp", []byte("config dhcp 'guest'\n\toption start '20'\n"), sources(nil))
	if err == nil || !strings.Contains(err.Error(), "/var/etc/dnsmasq.conf.") {
		t.Errorf("got %v, want the name of the generated file", err)
	}
}

// dnsmasq 2.90 accepts these lines.
func TestImport_NoClaimOfRefusal(t *testing.T) {
	out, err := dnsmasq.Import("f", []byte("dhcp-range=::ffff:10.67.0.1,static\ndhcp-host=one,two\n"+
		"dhcp-userclass=set:any,\ndhcp-option=option:ROUTER,10.67.0.1\n"), sources(nil))
	if err != nil {
		t.Fatal(err)
	}
	if text := out.Report.Text(importer.Omitted); strings.Contains(text, "reject") ||
		strings.Contains(text, "f:3:") || strings.Contains(text, "f:4:") {
		t.Errorf("got\n%swant lines 3 and 4 imported, and no claim that dnsmasq rejects a line", text)
	}
}

// dnsmasq refuses these lines, and their surplus words would change their meaning.
func TestImport_SurplusWords(t *testing.T) {
	for line, want := range map[string]bool{
		"dhcp-authoritative=no": true, "tag-if=set:a,b": true, "dhcp-authoritative": false, "port=0": false,
	} {
		out, err := dnsmasq.Import("f", []byte("dhcp-boot=a\n"+line), dnsmasq.Sources{})
		if err != nil {
			t.Fatal(err)
		}
		if got := out.Report.Text(importer.Omitted); strings.Contains(got, ": surplus words: ") != want {
			t.Errorf("%s: got %q, want surplus words: %v", line, got, want)
		}
	}
}

// dnsmasq sends a DHCPv6 client the name of its host line unasked, with the domain of its address.
func TestImport_Names6(t *testing.T) {
	const host, all = "dhcp-host=02:67:00:00:00:01,[2001:db8::5],web\n", "domain=example.org\n"
	for lines, want := range map[string]string{
		host:       "web",
		host + all: "web.example.org",
		host + "domain=a.example.org,2001:db8::/120\n" + all:          "web.a.example.org",
		host + "domain=a.example.org,2001:db8::1,2001:db8::5\n" + all: "web.a.example.org",
		host + "domain=a.example.org,2001:db8::6,2001:db8::9\n" + all: "web.example.org",
		"dhcp-host=02:67:00:00:00:01,[2001:db8::5]\n" + all:           "",
	} {
		src := []byte("dhcp-range=2001:db8::100,2001:db8::1ff\n" + lines)
		out, err := dnsmasq.Import("dnsmasq.conf", src, sources(nil), classify.Accept)
		if err != nil {
			t.Fatal(err)
		}
		got, sent := out.Config.Subnets[0].Reservations[0].Hostname, out.Config.AlwaysSend6
		if got != want || slices.Contains(sent, 39) != (want != "") {
			t.Errorf("%sgot %q and always-send6: %v, want %q", lines, got, sent, want)
		}
	}
}

func TestImport_HostWithOnlyANameInIPv6(t *testing.T) {
	const src = "dhcp-range=2001:db8::100,2001:db8::1ff\ndomain=example.org\ndhcp-host=02:67:00:00:00:01,web\n"
	out, err := dnsmasq.Import("dnsmasq.conf", []byte(src), sources(nil), classify.Accept)
	if err != nil {
		t.Fatal(err)
	}
	if got := out.Config.Reservations; len(got) != 1 || got[0].Hostname != "web.example.org" {
		t.Errorf("got %+v, want a reservation for web.example.org\n%s", got, out.Report.Text(importer.Omitted))
	}
}
