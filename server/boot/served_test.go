package boot_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"port67/server/boot"
	"port67/storage"
	"port67/storage/config"
	"port67/storage/configfile"
	"port67/storage/reservation"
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
		{"", `options: {114: "#tftp://boot.example.org/a"}`, true, ""}, // as in a sub-option with the code 35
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
		files := c.BootFilesAt(func(a netip.Addr) bool { return a == m.Node || c.IsSharedIdentifier(a) }, nil)
		if (a.Refusal == nil) != test.served || strings.Join(files, " ") != test.files {
			t.Errorf("%srefusal %v, files %q; want served %t, files %q", text, a.Refusal, files, test.served, test.files)
		}
		if word := strings.Contains(text, "node"); c.Boots != word || !word && c.BootFiles != nil {
			t.Errorf("%sthe alarm for missing files applies: %t, %q", text, c.Boots, c.BootFiles)
		}
	}
}

// The node has the address 10.67.0.2. The machines a and b have reservations in the first subnet, and c in the
// second. Only a and c have labels.
func TestBootFilesAt_NamesTheFilesOfEachMachine(t *testing.T) {
	const (
		node = "next-server: node\n"
		file = "options: {boot-file-name: "
	)
	record := func(name, address string, labels ...reservation.Label) reservation.Record {
		a := netip.MustParseAddr(address)
		return reservation.Record{
			Hostname: name, Address: a, Subnet: netip.PrefixFrom(a, 24).Masked(), Labels: labels,
			Hardware: [][]byte{{2, 0x67, 0, 0, 0, name[0]}},
		}
	}
	records := []reservation.Record{
		record("a", "10.67.0.21", reservation.Label{Key: "os", Value: "x 1"}), record("b", "10.67.0.22"),
		record("c", "10.67.1.23", reservation.Label{Key: "os", Value: "y"}),
	}
	for _, test := range []struct{ top, subnet, files string }{
		{node + file + `{template: "{{hostname}}.efi"}}`, "", "a.efi,b.efi,c.efi"},
		{node, file + `{template: "{{hostname}}.efi"}}`, "a.efi,b.efi"},
		{node + file + `{template: "{{hostname}}.efi"}}`, "next-server: 10.67.0.9", "c.efi"},
		{node + file + `{template: "{{hostname}}.efi", classes: ["label:os=y"]}}`, "", "c.efi"},
		{node + file + `[{template: "{{label.os}}.efi", classes: [pxe-bios]}, {template: "{{hardware}}"}]}`,
			"options: {boot-file-name: same}", "02:67:00:00:00:63,same,y.efi"},
		{file + `{template: "http://{{node}}/{{label.os}}.efi?{{hostname}}", classes: [ipxe]}}`, "", "x 1.efi,y.efi"},
		{file + `{template: "http://images.example.org/{{label.os}}.efi"}}`, "", ""},
		{node + `boot-scripts: {s: "chain http://{{node}}/{{label.os}}/k http://{{node}}/${mac}"}`, "", "x 1/k,y/k"},
		{node + `boot-scripts: {s: "chain tftp://{{node}}/{{label.os}}", y: script}`, "", "x 1"},
		{node, file + `{template: "{{hostname}}"}}, reservations: [{hardware: "02:67:00:00:00:01", hostname: d}]`, "a,b,d"},
		{node + file + `d/pxelinux.0, 209: cfg/lab}`, "", "d/cfg/lab,d/pxelinux.0"},
		{node + file + `d/pxelinux.0, 209: lab, 210: /e/}`, "", "d/pxelinux.0,e/lab"},
		{node + file + `d/pxelinux.0, 209: "::lab"}`, "", "d/pxelinux.0,lab"},
		{node + file + `pxelinux.0, 209: "10.67.0.9::lab"}`, "", "pxelinux.0"},
		{node + file + `pxelinux.0, 209: lab, 210: "http://images.example.org/"}`, "", "pxelinux.0"},
		{node + file + `[{value: d/lpxelinux.0, classes: [pxe-bios]}, {value: e/shim.efi}], 209: lab}`, "",
			"d/lab,d/lpxelinux.0,e/shim.efi"},
		{node + file + `pxelinux.0, 209: {template: "cfg/{{label.os}}"}}`, "", "cfg/x 1,cfg/y,pxelinux.0"},
		{"next-server: 10.67.0.9\n" + file + `pxelinux.0, 209: lab}`, "", ""},
		{file + `"http://10.67.0.2:6780/d/lpxelinux.0", 209: lab}`, "", "d/lab,d/lpxelinux.0"},
		{"options: {209: lab}", "", ""},
		{node + "options: {209: lab, 210: ignored/}", "", "lab"},
		{node + file + `arm/, 209: lab, 210: x86/}`, "", "arm/lab"},
		{node + file + `[{value: d/pxelinux.0, classes: [pxe-bios]}], 209: lab}`, "", "d/lab,d/pxelinux.0"},
		{node + file + `'d\pxelinux.0', 209: lab}`, "", "d/lab,d/pxelinux.0"},
		{node + file + `almalinux-shim.efi, 209: lab}`, "", "almalinux-shim.efi"},
		{file + "pxelinux.0, 209: lab}\nby-class: [{classes: [pxe-bios], next-server: 10.67.0.9}]", "", ""},
		{`options: {114: {template: "http://{{node}}/{{label.os}}.bin", classes: [pxe]}}`, "", "x 1.bin,y.bin"},
		{node + `boot-scripts: {s: "# http://{{node}}/old\nx=$(curl http://{{node}}/e); curl http://{{node}}/f|sh"}`, "", "e,f"},
		{node + file + `{template: "{{hostname}}"}}` + "\nreservations: [{hardware: \"02:67:00:00:00:01\", hostname: d}]", "",
			"a,b,c,d"},
		{node + `boot-scripts: {s: "initrd http://{{node}}/win(x64)/b.wim\n(wget http://{{node}}/(c))"}`, "", "(c),win(x64)/b.wim"},
		{node + `boot-scripts: {s: "chain http://{{  node  }}/d http://{{node}}/{{hostname  }}"}`, "", "a,b,c,d"},
		{file + `{template: "http://{{ node }}/{{ hostname }}"}}`, "", "a,b,c"},
		{node + `boot-scripts: {s: "# http://{{node}}/{{hostname}}\nchain http://{{node}}/{{hostname}}.k {{label.os}}"}`, "",
			"a.k,c.k"},
		{node + file + `[{value: s, classes: ["label:os=y"]}, {value: ipxe.efi}]}` +
			"\nboot-scripts: {s: 'chain http://{{node}}/{{hostname}}'}", "", "c,ipxe.efi"},
		{node + file + `{template: "{{hostname}}", classes: [k]}}` +
			"\nclasses: [{name: k, test: \"member('label:os=y') && member('pxe-bios')\"}]", "", "c"},
		{node + file + `{template: "{{hostname}}", classes: [not-pxe]}}` +
			"\nreservations: [{hardware: \"02:67:00:00:00:01\", address: 10.67.0.5, hostname: d}]", "", "a,b,c,d"},
	} {
		text := test.top + "\nsubnets: [{prefix: 10.67.0.0/24, " + test.subnet + "}, {prefix: 10.67.1.0/24}]\n"
		written, problems := configfile.Decode("dhcp.yaml", []byte(text))
		if len(problems) > 0 {
			t.Fatal(text, problems)
		}
		c, _ := config.Compile(written)
		files := c.BootFilesAt(func(a netip.Addr) bool { return a.String() == "10.67.0.2" }, slices.Values(records))
		if got := strings.Join(files, ","); got != test.files {
			t.Errorf("%sgot %q, want %q", text, got, test.files)
		}
	}
}
