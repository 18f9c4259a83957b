package configfile

import (
	"strings"
	"testing"
)

func TestForeign(t *testing.T) {
	const kea, isc, windows, dnsmasq = "import kea", "import isc", "import microsoft", "import dnsmasq"
	for text, want := range map[string]string{
		`{"Dhcp4": {"subnet4": []}}`:                                   kea,
		"// ours\n/* and\n theirs */ # all\n{ \"Dhcp4\" :\n{":          kea,
		`[{"arguments": {"Dhcp4": {}, "hash": "ab"}, "result": 0}]`:    kea,
		"# dhcpd.conf\nsubnet 10.67.1.0 netmask 255.255.255.0 {\n}\n":  isc,
		"option domain-name \"example.org\";\ndefault-lease-time 600;": isc,
		"  host ada {\n hardware ethernet 02:67:00:00:00:01; }":        isc,
		"authoritative;\n":                                                   isc,
		"include \"/etc/dhcp/subnets.conf\";\n":                              isc,
		"<?xml version=\"1.0\"?>\n<DHCPServer xmlns=\"x\">":                  windows,
		"# dnsmasq\n\ndomain-needed\ndhcp-range=10.67.1.10,10.67.1.99,12h\n": dnsmasq,
		"<DHCPServer><IPv4>":                                                 windows,
		"subnet6 2001:db8::/64\n{\n}":                                        isc,
		"interface=eth0\n":                                                   dnsmasq,

		"subnets:\n  - prefix: 10.67.0.0/16\n": "",
		"option: a\nhost: {a: b}\nserver: x":   "",
		"{\"subnets\": []}":                    "",
		"<html>":                               "",
		"":                                     "",
	} {
		_, command := Foreign(text)
		if want != "" && !strings.Contains(command, want) || want == "" && command != "" {
			t.Errorf("%q: %q, want %q", text, command, want)
		}
	}
}

// A file of another server yields a single problem that names the server. Problems in Port67 files are
// reported as usual.
func TestDecode_Foreign(t *testing.T) {
	for text, want := range map[string]string{
		`{"Dhcp4": {}}`: "a configuration of Kea: convert it with dhcpctl import kea FILE",
		"default-lease-time 600;\nauthoritative;":                       "a configuration of ISC dhcpd: convert it with dhcpctl import isc FILE",
		"lease: {default: 5}\nserver-name: |\n  dhcp-range=10.67.1.1\n": "5 has no unit",
	} {
		if _, problems := Decode("dhcp.yaml", []byte(text)); len(problems) == 0 ||
			!strings.Contains(problems[0].Text, want) {
			t.Errorf("%q: %v, want %s", text, problems, want)
		}
	}
}

// The patterns are slow, so they must not read the rest of a large file.
func TestRecognize_ReadsOnlyTheBeginning(t *testing.T) {
	const line = "dhcp-range=10.0.0.10,10.0.0.20\n"
	filler := strings.Repeat("x\n", recognizedLen/2)
	if _, got := Recognize(line + filler); got != "dnsmasq" {
		t.Errorf("a large file of dnsmasq is recognized as %q", got)
	}
	if _, got := Recognize(filler + line); got != "" {
		t.Errorf("the end of a large file is recognized as %q", got)
	}
}
