//go:build linux

package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"port67/server/admin/admintest"
	"port67/storage"
)

// sourceCluster is deviceCluster with sources. deliver applies rows of addresses and hardware addresses.
func sourceCluster(t *testing.T, sources string) (c *admintest.Cluster, ctl func(int, ...string) string,
	deliver func(code int, source string, rows ...string) string,
) {
	c, ctl = deviceCluster(t)
	text := deviceSite + "reservation-sources: " + sources + "\n"
	conf, err := admintest.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Configure(conf, text); r.Refusal != storage.Granted {
		t.Fatal(r.Detail)
	}
	return c, ctl, func(code int, source string, rows ...string) string {
		t.Helper()
		file := filepath.Join(t.TempDir(), "table.csv")
		if err := os.WriteFile(file, []byte("address,hardware\n"+strings.Join(rows, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return ctl(code, "import", "csv", file, "--source", source, "--apply")
	}
}

func TestSource_TroubleFailsADelivery(t *testing.T) {
	_, _, deliver := sourceCluster(t, "[{name: cmdb}]")
	const good, bad = "10.71.0.5,02:67:00:00:00:45", "10.99.0.6,02:67:00:00:00:46"
	for range 2 { // The node does not parse the second table.
		wantMatch(t, "all refused", deliver(1, "cmdb", bad), `source cmdb: 1 of 1 rows are refused`)
	}
	deliver(0, "cmdb", good, bad)
	wantMatch(t, "unclear row", deliver(1, "cmdb", "10.71.0.7,02:67:00:00:00:47", "what,ever"),
		`source cmdb: no reservation is removed`)
}

func TestSource_TroubleFailsASync(t *testing.T) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "address,hardware\n10.99.0.6,02:67:00:00:00:46\n")
	}))
	t.Cleanup(site.Close)
	_, ctl, deliver := sourceCluster(t, `[{name: cmdb}, {name: netbox, url: "`+site.URL+`"}]`)
	wantMatch(t, "dry run", ctl(1, "source", "sync", "netbox", "--dry-run"), `netbox: 1 of 1 rows are refused`)
	wantMatch(t, "sync", ctl(1, "source", "sync", "netbox"), `source netbox: 1 of 1 rows are refused`)
	deliver(0, "cmdb", "10.71.0.5,02:67:00:00:00:45")
}

func TestDevice_NamesOnlySourcesThatConcernIt(t *testing.T) {
	c, ctl, deliver := sourceCluster(t, "[{name: racks}, {name: cmdb, subnets: [10.70.0.0/24]}]")
	deliver(0, "racks", "10.71.0.5,02:67:00:00:00:45", "10.71.0.6,02:67:00:00:00:46", "10.71.0.6,02:67:00:00:00:47")
	// Waiting losses are reported at once. This node has not seen the table.
	c.Apply(storage.NoteSource{Name: "cmdb", Status: storage.SourceStatus{Records: 30, Losses: 20, Digest: "5f"}})
	wantMatch(t, "doctor", ctl(0, "doctor"), `source cmdb: only additions`)
	for n, relay := range map[uint8]string{0x45: "10.71.0.1", 0x48: "10.71.0.1", 0x49: "10.70.0.1"} {
		c.Receive("n1", time.Now(), relay, admintest.Relayed(n, relay, "\x35\x01"))
	}
	for _, n := range []string{"45", "46", "47", "48"} {
		if got := ctl(0, "device", "02:67:00:00:00:"+n); strings.Contains(got, "cmdb") {
			t.Errorf("device %s: got\n%s\nwant nothing about the source cmdb", n, got)
		}
	}
	wantMatch(t, "refused row", ctl(0, "device", "02:67:00:00:00:47"),
		`what to do +Row 4 of the source racks is for this device, and is refused: 10.71.0.6 is also in row 3`)
	wantMatch(t, "subnet of the source", ctl(0, "device", "02:67:00:00:00:49"),
		`what to do +If the source cmdb should .*dhcpctl source show cmdb`)

	// Another node has applied a newer table, so the rows that this node remembers are out of date.
	c.Apply(storage.NoteSource{Name: "racks", Status: storage.SourceStatus{Records: 1, Refused: 1}})
	wantMatch(t, "other node", ctl(0, "device", "02:67:00:00:00:47"), `what to do +If the source racks should`)
	ctl(0, "source", "pause", "racks")
	wantMatch(t, "own source", ctl(0, "device", "02:67:00:00:00:45"),
		`what to do +The reservation of the device may be out of date.*dhcpctl source show racks`)
}

func TestDevice_NamesTheLeaseOnItsReservedAddress(t *testing.T) {
	c, ctl, deliver := sourceCluster(t, "[{name: racks}]")
	request := func(n uint8, address string) {
		c.Receive("n1", time.Now(), "10.71.0.1",
			admintest.Relayed(n, "10.71.0.1", "\x35\x03", "\x32"+address, "\x36\x0a\x43\x00\x02"))
	}
	wantNoAdvice := func(device string) {
		t.Helper()
		if got := ctl(0, "device", device); strings.Contains(got, "reserved address") {
			t.Errorf("%s: got\n%s\nwant nothing about a reserved address", device, got)
		}
	}
	deliver(0, "racks", "10.71.0.5,02:67:00:00:00:45")
	request(0x45, "\x0a\x47\x00\x05")
	wantNoAdvice("02:67:00:00:00:45")
	deliver(0, "racks", "10.71.0.5,02:67:00:00:00:46")
	const want = `what to do +The device cannot get its reserved address 10.71.0.5 until 2096-\S+ \S+ UTC, because ` +
		`the address is booked for 02:67:00:00:00:45\. .*dhcpctl reservation update 10.71.0.5 --old-device-gone`
	wantMatch(t, "before its start", ctl(0, "device", "02:67:00:00:00:46"), want)
	request(0x46, "\x0a\x47\x00\x0a")
	wantMatch(t, "with a pool address", ctl(0, "device", "02:67:00:00:00:46"), `address +10.71.0.10,.*\n`+want)
	wantNoAdvice("02:67:00:00:00:45")
	follow := func(confirmation, want string) {
		t.Helper()
		_, remedy, _ := strings.Cut(ctl(0, "device", "02:67:00:00:00:46"), " dhcpctl ")
		ctl(0, strings.Fields(regexp.MustCompile(`^[^,\n]*\w`).FindString(remedy)+confirmation)...)
		wantMatch(t, "after the remedy", ctl(0, "device", "02:67:00:00:00:46"), want)
	}
	follow(" --yes", `would get now +OFFER of 10.71.0.5\n`)
	wantNoAdvice("02:67:00:00:00:46")
	deliver(0, "racks", "10.67.1.7,02:67:00:00:00:46") // Another device has declined this address.
	c.Receive("n1", time.Now(), "10.67.0.1", admintest.Relayed(0x46, "10.67.0.1", "\x35\x01"))
	follow("", `booked for 02:67:00:00:00:07`) // The booking outlasts the quarantine.
	follow(" --yes", `would get now +OFFER of 10.67.1.7\n`)
}

func TestDevice_NamesAWithheldScript(t *testing.T) {
	c, ctl, _ := sourceCluster(t, "[{name: racks}]\nboot-scripts: {go.ipxe: \"{{label.image}}\"}")
	file := filepath.Join(t.TempDir(), "table.csv")
	for code, address := range []string{"10.71.0.5", "10.71.0.500"} {
		if err := os.WriteFile(file, []byte("address,hardware,image\n"+address+",02:67:00:00:00:45,alma"), 0o600); err != nil {
			t.Fatal(err)
		}
		ctl(code, "import", "csv", file, "--source", "racks", "--apply")
	}
	wantMatch(t, "source", ctl(0, "source", "show", "racks"), `10.71.0.5 gets no boot script, because row 2 is refused`)
	c.Apply(storage.NoteSource{Name: "racks", Status: storage.SourceStatus{Records: 1, Refused: 1}}) // by another node
	wantMatch(t, "device", ctl(0, "device", "02:67:00:00:00:45"),
		`gets no boot script that needs the label "image".*dhcpctl source show racks`)
}
