package dnsmasq_test

import (
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/dnsmasq"
)

func TestImport_OneDeviceInTwoLines(t *testing.T) {
	for line, want := range map[string]bool{
		",ignore\ndhcp-host=id:01:02:67:00:00:00:07,10.5.0.7":          true,
		",ignore\ndhcp-host=id:00:03:00:01:02:67:00:00:00:07,10.5.0.7": true,
		",ignore\ndhcp-host=id:01:02:67:00:00:00:08,10.5.0.7":          false,
		"\ndhcp-host=id:01:02:67:00:00:00:07,10.5.0.7,ignore":          true,
		"\ndhcp-host=id:01:02:67:00:00:00:07,10.5.0.7":                 false,
	} {
		src := "dhcp-range=10.5.0.10,10.5.0.99\ndhcp-host=02:67:00:00:00:07" + line
		out, err := dnsmasq.Import("dnsmasq.conf", []byte(src), dnsmasq.Sources{})
		if err != nil {
			t.Fatal(err)
		}
		if text := out.Report.Text(importer.Omitted); strings.Contains(text, "the same device") != want {
			t.Errorf("%s: got the report\n%s\nwant an entry for the device: %v", line, text, want)
		}
	}
}
