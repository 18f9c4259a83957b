package isc_test

import (
	"fmt"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/isc"
	"port67/server/dhcp/classify"
	"port67/storage/configfile"
)

// Long lists exceed the limits of one test and of one guard, and must still be imported.
func TestImport_LongLists(t *testing.T) {
	for name, c := range map[string]struct{ before, each, after string }{
		"denied hosts": {"", "host h%[1]d { hardware ethernet 02:67:00:00:00:%02[1]x; deny booting; }\n", ""},
		"branches":     {"", `if option host-name = "h%[1]d" { filename "%[1]d"; } else `, `{ filename "z"; }`},
		"branches of a class": {
			`class "c" { match if exists host-name; `,
			`if option host-name = "h%[1]d" { filename "%[1]d"; } else `, `{ filename "z"; } }`,
		},
	} {
		src := "subnet 10.67.0.0 netmask 255.255.255.0 { }\n" + c.before
		for i := range 250 {
			src += fmt.Sprintf(c.each, i)
		}
		out, err := isc.Import("dhcpd.conf", []byte(src+c.after), nil, classify.Accept)
		if err != nil {
			t.Fatal(err)
		}
		if out.Report.Count(importer.Omitted) > 0 {
			t.Errorf("%s: got\n%.500s\nwant nothing omitted", name, out.Report.Text(importer.Omitted))
		}
	}
}

// dhcpd -t accepts each of these files. It also starts with a subclass without a class in its lease file.
func TestImport_NoFalseRefusal(t *testing.T) {
	for _, src := range []string{
		`class "a" { match hardware; lease limit 99999999999; }`, `class "a" { match hardware; lease limit 08; }`,
		`option nwip.nsq-broadcast on;`, `option isc.media "x";`, `min-secs 0x10;`, `default-lease-time 0;`,
		`subnet 10.67.0.0 netmask 255.255.255.0 { range 10 . 67.0.1 10.67.0.2; }`,
		`if known { prefix = 1; }`,
	} {
		out, err := isc.ImportFrom(isc.Sources{
			Files:  []importer.File{{Name: "dhcpd.conf", Text: []byte(src)}},
			Leases: map[string][]byte{"dhcpd.leases": []byte(`subclass "gone" 1:2 { dynamic; }`)},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := out.Report.Text(importer.Omitted); strings.Contains(got, "reject") {
			t.Errorf("%s: got %s, but dhcpd accepts the file", src, got)
		}
	}
}

// Switches read their image from sub-option 0.
func TestImport_SuboptionZero(t *testing.T) {
	out, err := isc.Import("dhcpd.conf", []byte(`option space ztp; option ztp.image code 0 = text;
		option ztp-options code 43 = encapsulate ztp; option ztp.image "a";`), nil)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := configfile.Encode(out.Config)
	if out.Report.Count(importer.Omitted) > 0 || !strings.Contains(string(text), "hex:000161") {
		t.Errorf("got\n%s%s\nwant hex:000161, and nothing omitted", text, out.Report.Text(importer.Omitted))
	}
}

// Routers send their serial number in option 124. Other built-in spaces must not pass as options that no client
// sends.
func TestImport_TestsOfBuiltInSpaces(t *testing.T) {
	for test, want := range map[string]string{
		`substring(option vendor-class.maker, 3, 2) = "AB"`: "vivco",
		`option nwip.mine = "a"`:                            "cannot be converted",
	} {
		out, err := isc.Import("dhcpd.conf", []byte(`option vendor-class.maker code 32473 = string;
			option nwip.mine code 99 = text; option bootfile-name code 67 = text;
			if `+test+` { filename "first.py"; }`), nil, classify.Accept)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := configfile.Encode(out.Config)
		if got := string(text) + out.Report.Text(importer.Omitted); !strings.Contains(got, want) {
			t.Errorf("%s: got\n%s\nwant %q", test, got, want)
		}
	}
}

// For dhcpd a host is also known on the links on which it has no address.
func TestImport_KnownOnOtherLinks(t *testing.T) {
	out, err := isc.Import("dhcpd.conf", []byte(`subnet 10.67.1.0 netmask 255.255.255.0 { }
		subnet 10.67.2.0 netmask 255.255.255.0 { range 10.67.2.9; if not known { filename "discover"; } }
		host a { hardware ethernet 02:67:00:00:00:01; fixed-address 10.67.1.1; }`), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := len(out.Config.Reservations); got != 1 {
		t.Errorf("got %d global reservations, want 1", got)
	}
}
