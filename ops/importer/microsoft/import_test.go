package microsoft_test

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"port67/ops/importer"
	"port67/ops/importer/microsoft"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

var update = flag.Bool("update", false, "rewrite the expectations in the archive")

const archive = "testdata/export.txtar"

// TestImport runs the archives in testdata: an export, and the expected configuration and report.
func TestImport(t *testing.T) {
	archives, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(archives) < 2 {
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
	out, err := microsoft.Import("dhcp.xml", a.Files[0].Data, classify.Check)
	if err != nil {
		t.Fatal(err)
	}
	text, err := configfile.Encode(out.Config)
	if err != nil {
		t.Fatal(err)
	}
	report := out.Report.Text(importer.Imported, importer.Changed, importer.Omitted)
	for i, got := range []string{out.Report.Annotate(string(text)), out.Report.Heading() + "\n" + report} {
		f := &a.Files[i+1]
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

func TestImport_NoExport(t *testing.T) {
	for src, want := range map[string]string{
		"": "f:1:1: the file contains no DHCPServer with IPv4: create an export with Export-DhcpServer -File dhcp.xml",
		"<DHCPServer>\n</x>": "f:2:5: XML syntax error on line 2: element <DHCPServer> closed by </x>: was the file written by " +
			"Export-DhcpServer?",
	} {
		if _, err := microsoft.Import("f", []byte(src)); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", src, err, want)
		}
	}
}

func FuzzImport(f *testing.F) {
	a, err := txtar.ParseFile(archive)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(a.Files[0].Data)
	f.Fuzz(func(t *testing.T, src []byte) {
		out, err := microsoft.Import("dhcp.xml", src)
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
