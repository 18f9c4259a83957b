package kea_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"port67/ops/importer"
	"port67/ops/importer/kea"
	"port67/server/dhcp/classify"
	"port67/storage/config"
)

// repeated returns n items of a list. format gets the number of the item.
func repeated(n int, format string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(format, i, i>>8, i&255)
	}
	return strings.Join(items, ",\n")
}

func importDhcp4(body string) (*kea.Imported, error) {
	return kea.Import("k", []byte(`{"Dhcp4": {`+body+`}}`), nil, classify.Accept)
}

// whole imports a file of which nothing may be omitted.
func whole(t *testing.T, body string) *config.Config {
	t.Helper()
	in, err := importDhcp4(body)
	if err != nil {
		t.Fatal(err)
	}
	if in.Report.Count(importer.Omitted) > 0 {
		t.Fatalf("%.400s", in.Report.Text(importer.Omitted))
	}
	return in.Config
}

// The options of 300 classes move to the top level, because the subnet sets the same option.
func TestImport_OptionsOfManyClasses(t *testing.T) {
	c := whole(t, `"option-data": [{"name": "domain-name-servers", "data": "10.67.0.1"}],
		"subnet4": [{"subnet": "10.67.0.0/24"},
			{"subnet": "10.68.0.0/24", "option-data": [{"name": "root-path", "data": "/all"}]}],
		"client-classes": [`+repeated(300, `{"name": "c%[1]d", "test": "pkt4.mac == 0x02670000%02[2]x%02[3]x",
			"option-data": [{"name": "root-path", "data": "/srv/images/node-%[1]d"}]}`)+`]`)
	compiled, problems := config.Compile(c)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	subnet, _ := compiled.SubnetOf(netip.MustParseAddr("10.67.0.9"))
	e := compiled.EffectiveFor(subnet, nil, nil, []string{"c299", "c7"})
	root, _ := e.Option(17)
	if dns, _ := e.Option(6); string(root) != "/srv/images/node-7" || len(dns) != 4 {
		t.Errorf("got root path %q and DNS server %v, want those of the first class and of the file", root, dns)
	}
}

func TestImport_RouterThatOneSubnetCannotReach(t *testing.T) {
	in, err := importDhcp4(`"option-data": [{"name": "routers", "data": "10.67.0.1"}],
		"subnet4": [{"subnet": "10.67.0.0/24"}, {"subnet": "10.68.0.0/24"}]`)
	if err != nil {
		t.Fatal(err)
	}
	compiled, _ := config.Compile(in.Config)
	router, _ := compiled.Subnets()[0].Effective.Option(3)
	if text := in.Report.Text(importer.Omitted); len(router) != 4 || !strings.Contains(text, "10.68.0.0/24") {
		t.Errorf("got the router %v for 10.67.0.0/24, want 10.67.0.1 and a line on 10.68.0.0/24:\n%s", router, text)
	}
}

func TestImport_OptionsBeyondTheLimit(t *testing.T) {
	_, err := importDhcp4(`"subnet4": [{"subnet": "10.67.0.0/24"}], "option-data": [` +
		repeated(9, `{"code": 23%[1]d, "data": "`+strings.Repeat("67", 500)+`"}`) + `]`)
	if err == nil || !strings.Contains(err.Error(), "4500 octets in total") {
		t.Errorf("got %v, want an error with the size", err)
	}
}

func TestImport_ClassOfManyReservations(t *testing.T) {
	c := whole(t, `"client-classes": [{"name": "compute", "boot-file-name": "compute.efi"}],
		"subnet4": [{"subnet": "10.67.0.0/16", "reservations": [`+
		repeated(600, `{"hw-address": "02:67:00:00:%02[2]x:%02[3]x", "client-classes": ["compute"]}`)+`]}]`)
	last, members := c.Classes[len(c.Classes)-1], 0
	for _, k := range c.Classes {
		if strings.Contains(last.Test, `member("`+k.Name+`")`) {
			members += strings.Count(k.Test, "02:67:")
		}
	}
	if last.Name != "compute" || members != 600 {
		t.Errorf("class %s has %d members, want compute with 600", last.Name, members)
	}
}

func TestImport_SurrogatePair(t *testing.T) {
	c := whole(t, `"boot-file-name": "\ud83d\ude00\u20ac\ud83d", "subnet4": [{"subnet": "10.67.0.0/24"}]`)
	if want := "\U0001F600\u20ac\uFFFD"; c.BootFile != want {
		t.Errorf("got %q, want %q", c.BootFile, want)
	}
}

func TestImport_TestsThatKeaNeverMatches(t *testing.T) {
	in, err := importDhcp4(`"client-classes": [{"name": "text", "test": "option[77].text == 'iPXE'"},
		{"name": "inside", "test": "option[175].option[19].exists"}]`)
	if err != nil {
		t.Fatal(err)
	}
	text := in.Report.Text(importer.Changed, importer.Omitted)
	if !strings.Contains(text, "converted to false") || !strings.Contains(text, "more clients match here") {
		t.Errorf("got\n%swant a false test, and a note on the sub-option", text)
	}
}

// kea-dhcp4 2.2 accepts these values.
func TestImport_NoClaimOfRefusal(t *testing.T) {
	for _, value := range []string{"0", "-1", "4294967296"} {
		in, err := importDhcp4(`"valid-lifetime": ` + value)
		if err != nil {
			t.Fatal(err)
		}
		if text := in.Report.Text(importer.Omitted); !strings.Contains(text, "valid-lifetime") ||
			strings.Contains(text, "reject") {
			t.Errorf("%s: %s", value, text)
		}
	}
}

// The class with the invalid test is the only cause, although its group is the smallest.
func TestImport_CauseFirstAndBootFiles(t *testing.T) {
	in, err := importDhcp4(`"subnet4": [{"subnet": "10.67.0.0/16", "boot-file-name": "all.efi", "pools": [` +
		repeated(3, `{"pool": "10.67.%[1]d.16/28", "client-class": "derived0",
			"option-data": [{"code": 67, "data": "pool.efi"}]}`) + `]}],
		"client-classes": [{"name": "base", "test": "nonsense", "boot-file-name": ""}, ` +
		repeated(2, `{"name": "derived%[1]d", "test": "member('base')", "boot-file-name": "class.efi"}`) + `]`)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, g := range in.Report.Groups(importer.Omitted) {
		got = append(got, strings.TrimPrefix(g.Entries[0].Element, "Dhcp4."))
	}
	if want := "[client-classes[0] client-classes[1] subnet4[0].pools[0]]"; fmt.Sprint(got) != want {
		t.Errorf("got the order %v, want %s", got, want)
	}
	if got := in.Report.Heading(); !strings.HasSuffix(got, ", 1 of 6 boot files") {
		t.Errorf("got %q, want 1 of 6 boot files", got)
	}
}
