package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"port67/server/rehearsal"
	"port67/server/rehearsal/expectation"
	"port67/storage/configfile"
)

// The expectations from the captures of real servers are short, hold for the import, and notice a change.
func TestRehearse_WriteExpectations(t *testing.T) {
	dir := t.TempDir()
	t.Chdir("testdata/rehearse")
	dhcpctl := func(line string) (string, string, int) {
		var out, errs bytes.Buffer
		code := run(strings.Fields(line), terminal{out: &out, err: &errs, getenv: func(string) string { return "" }})
		return out.String(), errs.String(), code
	}
	for _, c := range []struct{ source, args, wrote, old, changed, want string }{
		{
			"isc dhcpd.conf", "--from dhcpd.conf dhcpd.pcap.gz", "1 reserved device and 2 kinds of client",
			"pxe.0", "pxe.1", "boot-file-name: pxe.1",
		},
		{
			"kea kea4.conf kea6.conf", "--from kea4.conf --from kea6.conf --server-duid kea6.duid kea.pcap.gz",
			"0 reserved devices and 2 kinds", "length: 56", "length: 60", "length: 60",
		},
	} {
		name := filepath.Join(dir, c.source[:3])
		line := "rehearse " + c.args + " --write-expectations " + name
		if _, errs, code := dhcpctl(line); code != 0 || !strings.Contains(errs, c.wrote) {
			t.Fatalf("%s: got exit code %d and %q, want 0 and %q", line, code, errs, c.wrote)
		}
		if _, errs, code := dhcpctl(line); code != exitRefused || !strings.Contains(errs, "exists") {
			t.Errorf("%s: got exit code %d and %q for an existing file, want a refusal", line, code, errs)
		}
		src, _ := os.ReadFile(name)
		imported, _, _ := dhcpctl("import " + c.source)
		for text, want := range map[string]string{imported: "", strings.Replace(imported, c.old, c.changed, 1): c.want} {
			conf, _ := configfile.Decode("dhcp.yaml", []byte(text))
			stage, err := rehearsal.NewStage(conf, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			file, problems := expectation.Read(name, src, stage.View().Config())
			if file == nil {
				t.Fatal(problems)
			}
			got := ""
			for _, d := range file.Check(stage) {
				got += d.Got
			}
			if got != want {
				t.Errorf("%s: got differences %q, want %q, from\n%s", c.source, got, want, src)
			}
		}
	}
}
