package boot_test

import (
	"net/netip"
	"strings"
	"testing"

	"port67/internal/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
)

// The nodes have the addresses 10.67.0.2, 10.67.0.3 and 2001:db8::2. 10.67.0.9 is another host.
func TestFor_ServesSubnetsThatPointToANode(t *testing.T) {
	const (
		class = `classes: [{name: k, test: 'pkt.hardware == "02:67:00:00:00:01"', `
		card  = `reservations: [{hardware: "02:67:00:00:00:01", `
	)
	nodes := []storage.Node{{Addresses: []netip.Addr{netip.MustParseAddr("10.67.0.3")}}}
	for _, test := range []struct {
		top, subnet string
		served      bool
		files       string // that the first node needs
	}{
		{"", "", false, ""},
		{"boot-all-subnets: on", "", true, ""},
		{"", "next-server: 10.67.0.2, boot-file-name: /a", true, "a"},
		{"", "next-server: 10.67.0.3, boot-file-name: a", true, ""},
		{"", "next-server: 10.67.0.67, service-address: 10.67.0.67, boot-file-name: a", true, "a"},
		{"", "next-server: 10.67.0.9, boot-file-name: a, options: {routers: [10.67.0.2]}", false, ""},
		{"next-server: 10.67.0.2\nboot-file-name: a", "next-server: 10.67.0.9", false, ""},
		{"boot-file-name: a", "", true, "a"},
		{"next-server: 10.67.0.9", "next-server: 0.0.0.0, options: {boot-file-name: a}", true, "a"},
		{"", "options: {tftp-server-name: 10.67.0.2, boot-file-name: a}", true, "a"},
		{"", "options: {tftp-server-name: 10.67.0.9}", false, ""},
		{"", `options: {tftp-server-name: "https://phones.example.org/"}`, false, ""},
		{"", "server-name: boot.example.org, boot-file-name: a", true, ""},
		{"options: {tftp-server-address: [10.67.0.9, 10.67.0.3]}", "", true, ""},
		{"options: {tftp-server-address: [10.67.0.9]}", "", false, ""},
		{`options: {150: {template: "{{node}}"}}`, "boot-file-name: a", true, "a"},
		{"", `options: {boot-file-name: "http://10.67.0.2:6780/a?b"}`, true, "a"},
		{"", `options: {boot-file-name: "http://10.67.0.2/a"}`, false, ""},
		{"", `options: {boot-file-name: [{value: "tftp://10.67.0.2/a", classes: [pxe]}]}`, true, "a"},
		{"", `options: {114: "tftp://boot.example.org/a"}`, true, ""},
		{"", `next-server: 10.67.0.2, options: {boot-file-name: {template: "{{hostname}}.efi"}}`, true, ""},
		{`boot-scripts: {s: "chain tftp://10.67.0.2/a tftp://10.67.0.9/b tftp://10.67.0.2/s"}`, "", false, "a"},
		{class + "next-server: 10.67.0.2}]", "next-server: 10.67.0.9, boot-file-name: a", true, "a"},
		{class + "boot-file-name: b}]", "next-server: node, boot-file-name: a", true, "a b"},
		{class + "boot-file-name: b}]", "next-server: 10.67.0.9", false, ""},
		{class + "boot-file-name: b}]", "", true, "b"},
		{class + "next-server: 10.67.0.9, boot-file-name: b}]", "", false, ""},
		{class + "next-server: 10.67.0.9}]", "boot-file-name: a", true, ""},
		{"", "pools: [{range: 10.67.0.100-10.67.0.199, next-server: 10.67.0.2, boot-file-name: a}]", true, "a"},
		{"", card + "next-server: 10.67.0.2, boot-file-name: a}]", true, "a"},
		{card + "options: {tftp-server-address: [10.67.0.2]}}]", "", true, ""},
		{"", `6 options6: {bootfile-url: "tftp://[2001:db8::2]/a"}`, true, "a"},
		{class + `options6: {bootfile-url: "http://[2001:db8::2]:6780/a"}}]`, "6 ", true, "a"},
		{"", "next-server: 10.67.0.2, by-class: [{classes: [pxe], boot-file-name: a}]", true, "a"},
		{"boot-file-name: a", `6 options6: {bootfile-url: "tftp://[2001:db8::9]/a"}`, false, ""},
	} {
		m := config.Machine{Node: netip.MustParseAddr("10.67.0.2"), Address: netip.MustParseAddr("10.67.0.21")}
		prefix := "10.67.0.0/24"
		subnet, six := strings.CutPrefix(test.subnet, "6 ")
		if six {
			prefix, m.Node, m.Address = "2001:db8::/64", netip.MustParseAddr("2001:db8::2"), netip.MustParseAddr("2001:db8::21")
		}
		text := test.top + "\nsubnets: [{prefix: \"" + prefix + "\", " + subnet + "}]\n"
		written, problems := configfile.Decode("dhcp.yaml", []byte(text))
		if len(problems) > 0 {
			t.Fatal(text, problems)
		}
		c, _ := config.Compile(written)
		a := boot.For(c, &m, "file", nodes...)
		files := c.BootFilesAt(func(a netip.Addr) bool { return a == m.Node || c.IsSharedIdentifier(a) })
		if (a.Refusal == nil) != test.served || strings.Join(files, " ") != test.files {
			t.Errorf("%srefusal %v, files %q; want served %t, files %q", text, a.Refusal, files, test.served, test.files)
		}
		if word := strings.Contains(text, "node"); c.Boots != word || !word && c.BootFiles != nil {
			t.Errorf("%sthe alarm for missing files applies: %t, %q", text, c.Boots, c.BootFiles)
		}
	}
}
