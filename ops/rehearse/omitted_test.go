package rehearse

import (
	"os"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
)

// The importer decides whether an omission concerns clients, whichever words the entry has.
func TestReadOmissions_WordsDoNotMatter(t *testing.T) {
	const site = "port=0\ndhcp-option=3\ndhcp-range=10.67.0.100,10.67.0.199,255.255.255.0\n"
	open := func(string) ([]byte, error) { return nil, os.ErrNotExist }
	for line, want := range map[string]bool{
		"": false, "cache-size=9": false, "dhcp-script=/bin/true": false, "dhcp-alternate-port": true,
		"conf-file=failover.conf": true, "dhcp-boot=a.0,,ddns.example.org": true,
	} {
		in, err := dnsmasq.Import("conf", []byte(site+line), dnsmasq.Sources{Open: open})
		if err != nil {
			t.Fatal(err)
		}
		if got := ReadOmissions(open, &in.Report) != nil; got != want {
			t.Errorf("%q concerns clients: got %v, want %v\n%s", line, got, want, in.Report.Text(importer.Omitted))
		}
	}
}
