package configfile

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/storage/config"
	"port67/storage/reservation"
)

const templateConfig = `option-spaces: [{name: junos, options: [{name: config, code: 1, type: text}, {name: mode, code: 3, type: text}]}]
boot-scripts:
  boot.ipxe: |
    #!ipxe
    # {{{{ ${net0/ip} }}
    chain http://{{node}}/menu.ipxe?h={{ hostname }}

options:
  vendor-encapsulated-options: {junos: {mode: tftp}}
  boot-file-name: outer.efi
subnets:
  - prefix: 10.67.0.0/24
    next-server: node
    options:
      vendor-encapsulated-options: {template: {junos: {config: "{{hostname}}.conf"}}}
      boot-file-name:
        - {template: "{{label.file}}"}
        - {template: "http://{{node}}/{{name}}.json", classes: ["label:os=sonic"]}
    pools: [{range: 10.67.0.100-10.67.0.199, next-server: 10.67.0.9}]
  - prefix: 10.68.0.0/24
  - prefix: 2001:db8::/64
    options6:
      bootfile-url: [{template: "http://{{node}}/{{label.file}}"}, {template: "tftp://{{node}}/six.efi"}]
`

func machine(node string, labels ...reservation.Label) *config.Machine {
	return &config.Machine{
		Node: netip.MustParseAddr(node), Address: netip.MustParseAddr("10.67.0.21"), Hardware: "\x02\x67\x00\x00\x00\x21",
		Reservation: &config.CompiledReservation{
			Reservation: &config.Reservation{Hostname: "leaf1"}, Name: "Leaf 1/ä&x", Labels: labels,
		},
	}
}

func TestTemplate_Options(t *testing.T) {
	written := decode(t, templateConfig)
	text, err := Encode(written)
	if d := cmp.Diff(written, decode(t, string(text)), comparer); err != nil || d != "" {
		t.Fatalf("%v: -want +got\n%s\n%s", err, d, text)
	}
	c, _ := config.Compile(written)
	sub, sonic := c.Subnets()[0], reservation.Label{Key: "os", Value: "sonic"}
	file := func(v string) reservation.Label { return reservation.Label{Key: "file", Value: v} }
	for _, test := range []struct {
		labels        []reservation.Label
		want, skipped string
	}{
		{nil, "outer.efi", `no label "file"`},
		{[]reservation.Label{file("a b/{{name}}"), sonic}, "a b/{{name}}", ""},
		{[]reservation.Label{sonic}, "http://10.67.0.2:6780/Leaf%201%2F%C3%A4%26x.json", `no label "file"`},
		{[]reservation.Label{file("a\nshell")}, "outer.efi", "a line ending"},
		{[]reservation.Label{file("hex:00")}, "outer.efi", "the text would begin with hex:"},
		{[]reservation.Label{file(strings.Repeat("x", 1025))}, "outer.efi", "1025 octets"},
	} {
		m := machine("10.67.0.2", test.labels...)
		classes := c.AppendLabels([]string{config.Known}, m.Reservation)
		e := c.Fill(c.EffectiveFor(sub, nil, nil, classes), classes, m, false)
		got, _ := e.Option(67)
		why := ""
		for _, s := range e.Skipped {
			why += s.Why
		}
		if string(got) != test.want || !strings.HasPrefix(why, test.skipped) || (why == "") != (test.skipped == "") {
			t.Errorf("%.40q: %q, skipped %q; want %q, %q", test.labels, got, why, test.want, test.skipped)
		}
		if vendor, _ := e.Option(43); string(vendor) != "\x01\x0aleaf1.conf\x03\x04tftp" || e.NextServer != m.Node {
			t.Errorf("option 43 %q and next server %v, want both sub-options and the node", vendor, e.NextServer)
		}
	}
	if e := c.Fill(c.EffectiveFor(sub, sub.Pools[0], nil, nil), nil, machine("10.67.0.2"), false); e.NextServer.String() != "10.67.0.9" {
		t.Errorf("next server of the pool %v, want its own", e.NextServer)
	}
	six := c.Fill(c.EffectiveFor(c.Subnets()[2], nil, nil, nil), nil, machine("2001:db8::2"), true)
	if url, _ := six.Options6.Option(59); len(url) != 1 || string(url[0]) != "tftp://[2001:db8::2]/six.efi" {
		t.Errorf("option 59 %q", url)
	}
	script, err := c.Script("boot.ipxe").For(machine("2001:db8::2"))
	if want := "#!ipxe\n# {{ ${net0/ip} }}\nchain http://[2001:db8::2]:6780/menu.ipxe?h=leaf1\n"; script != want {
		t.Errorf("script %q, %v; want %q", script, err, want)
	}
	if want := []string{"menu.ipxe", "outer.efi", "six.efi"}; !slices.Equal(c.BootFiles, want) {
		t.Errorf("files %q, want %q", c.BootFiles, want)
	}
	if s := c.Subnets(); !s[0].Boots || s[1].Boots || !s[2].Boots {
		t.Errorf("subnets boot: %t %t %t, want all but the second", s[0].Boots, s[1].Boots, s[2].Boots)
	}
}

func TestTemplate_Problems(t *testing.T) {
	for text, want := range map[string]string{
		`options: {boot-file-name: {template: "{{hostnme}}"}}`:            `unknown placeholder "hostnme"`,
		`options: {boot-file-name: {template: "{{name"}}`:                 "not closed",
		`options: {boot-file-name: {template: fixed}}`:                    "no placeholder",
		`options: {boot-file-name: {template: "{{name}}", value: a}}`:     "cannot be combined",
		`options: {routers: {template: "{{address}}"}}`:                   "{{address}}",
		`options: {150: ["{{node}}", 10.0.0.9]}`:                          `write {template: ["{{node}}", 10.0.0.9]}`,
		`options: {150: {template: ["{{node}}", none]}}`:                  `"none"`,
		`options: {interface-mtu: {template: "{{node}}"}}`:                `"{{node}}"`,
		`options: {boot-file-name: [{value: a}, {template: "{{name}}"}]}`: "hides the values",
		`deny: ["label:os"]`: "write label:KEY=VALUE",
		`reservations: [{class: "label:a=b", hostname: a}]`:       "labels come from",
		`boot-scripts: {../a: text}`:                              "not a file name",
		`boot-scripts: {a: "{{label.}}"}`:                         "unknown placeholder",
		`boot-scripts: {a: x, a: y}`:                              "twice",
		`boot-scripts: {a: ` + strings.Repeat("x", 1<<16+1) + `}`: "at most 65536",

		`boot-scripts: {a.yaml: "a: {{name}}\nb: ` + strings.Repeat("[", 60_000) + `"}`: "64 levels deep",
	} {
		if _, problems := Decode("dhcp.yaml", []byte(text)); len(problems) != 1 || !strings.Contains(problems[0].Text, want) {
			t.Errorf("%.70s: %v, want %q", text, problems, want)
		}
	}
}

// What was valid before keeps its meaning and its feature level.
func TestTemplate_EarlierMeanings(t *testing.T) {
	c, _ := config.Compile(decode(t, `classes: [{name: label, template: pkt.hardware}]
options: {boot-file-name: {value: "{{name}}", classes: ["label:os=sonic"]}}`))
	m, classes := machine("10.67.0.2", reservation.Label{Key: "os", Value: "sonic"}), []string{"label:os=sonic"}
	file, _ := c.Fill(c.EffectiveFor(nil, nil, nil, classes), classes, m, false).Option(67)
	level, _ := c.Config.Level()
	if got := c.AppendLabels(nil, m.Reservation); len(got) > 0 || string(file) != "{{name}}" || level != 1 {
		t.Errorf("classes %q, file %q, level %d; want none, the braces and 1", got, file, level)
	}
	for _, text := range []string{
		"next-server: node", `deny: ["label:a=b"]`, `classes: [{name: "label:a=b", t1: 40%}]`, "boot-scripts: {a: b}",
		`options: {host-name: {template: "{{name}}"}}`,
	} {
		if level, _ := decode(t, text).Level(); level != 5 {
			t.Errorf("%s: level %d, want 5", text, level)
		}
	}
}

// A template with the node as an address gives the same octets as the value with the node's address.
func TestTemplate_NodeAsAddress(t *testing.T) {
	const site = `option-spaces: [{name: phone, options: [{name: server, code: 1, type: ipv4-address}, {name: url, code: 2, type: text}]}]
subnets: [{prefix: 10.67.0.0/24, options: {routers: 10.67.0.1}}, {prefix: "2001:db8::/64"}]
`
	for _, test := range [][2]string{
		{"options: {150", `"{{node}}"`},
		{"options: {150", `[10.67.0.9, "{{ node }}", "{{node}}"]`},
		{"options: {swap-server", `"{{node}}"`},
		{"options: {121", `[[10.9.0.0/16, "{{node}}"], [0.0.0.0/0, 10.67.0.1]]`},
		{"options: {43", `{phone: {server: "{{node}}", url: "tftp://{{node}}/10.110.111.100"}}`},
		{"options6: {dns-servers", `["{{node}}", "2001:db8::53"]`},
	} {
		six, node := strings.HasPrefix(test[0], "options6"), "10.67.0.2"
		if six {
			node = "2001:db8::2"
		}
		written := decode(t, site+test[0]+": {template: "+test[1]+"}}")
		text, err := Encode(written)
		if d := cmp.Diff(written, decode(t, string(text)), comparer); err != nil || d != "" || !strings.Contains(string(text), "{{node}}") {
			t.Fatalf("%v: -want +got\n%s\n%s", err, d, text)
		}
		if level, _ := written.Level(); level != 6 || len(written.Warnings()) > 0 {
			t.Errorf("%s: level %d and warnings %v, want 6 and none", test, level, written.Warnings())
		}
		options := func(conf *config.Config) (string, bool) {
			c, _ := config.Compile(conf)
			sub, _ := c.SubnetOf(netip.MustParseAddr(node))
			e := c.Fill(c.EffectiveFor(sub, nil, nil, nil), nil, machine(node), six)
			if six {
				return fmt.Sprint(e.Options6.Options), sub.Boots
			}
			return fmt.Sprint(e.Options), sub.Boots
		}
		want, _ := options(decode(t, site+test[0]+": "+strings.NewReplacer("{{node}}", node, "{{ node }}", node).Replace(test[1])+"}"))
		if got, served := options(written); got != want || !served {
			t.Errorf("%s: options %s, served %t; want %s and true", test, got, served, want)
		}
	}
	if level, _ := decode(t, `options: {tftp-server-name: {template: "{{node}}"}}`).Level(); level != 5 {
		t.Errorf("the node in a text needs level %d, want 5", level)
	}
}
