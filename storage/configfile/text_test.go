package configfile

import (
	"strings"
	"testing"
	"unicode/utf16"
)

// Files are accepted in the forms that editors, PowerShell and web pages produce.
func TestDecode_AsPeopleSaveIt(t *testing.T) {
	const src = "# Büro\nlease: {default: 2h}\nsubnets:\n  - prefix: 10.67.0.0/16\n    pools: [10.67.1.0/24]\n"
	var wide strings.Builder
	wide.WriteString("\xff\xfe")
	for _, u := range utf16.Encode([]rune(strings.ReplaceAll(src, "\n", "\r\n"))) {
		wide.Write([]byte{byte(u), byte(u >> 8)})
	}
	for name, file := range map[string]string{
		"byte-order mark":  "\ufeff" + src,
		"Windows":          strings.ReplaceAll(src, "\n", "\r\n"),
		"UTF-16":           wide.String(),
		"no-break spaces":  strings.ReplaceAll(strings.ReplaceAll(src, "  ", "\u00a0 "), ": ", ":\u00a0"),
		"trailing blanks":  strings.ReplaceAll(src, "\n", " \t\n"),
		"no last line end": strings.TrimSpace(src),
	} {
		c := decode(t, file)
		if len(c.Subnets) != 1 || c.Subnets[0].Prefix.String() != "10.67.0.0/16" || *c.Lease.Default != 7200 {
			t.Errorf("%s: %+v", name, c)
		}
	}
}

// Common habits in published YAML files.
func TestDecode_Habits(t *testing.T) {
	for name, src := range map[string]string{
		"marks":          "%YAML 1.2\n--- # ours\noptions: {26: 1500}\n...\n# end\n",
		"quoted number":  "options: {26: '1500'}\n",
		"filled up":      "options: {26: 01500}\n",
		"folded":         "options:\n  26: >\n    1500\n",
		"literal":        "options:\n  26: |\n    1500\n",
		"all commented":  "subnets:\n  # - prefix: 10.67.0.0/16\noptions: {26: 1500}\nclasses:\n#  - name: a\n",
		"comments":       "# a\noptions: # b\n      # c\n  26: 1500 # d\n # e\n",
		"tabs in JSON":   "{\n\t\"options\": {\n\t\t\"26\": 1500\n\t}\n}\n",
		"trailing space": "options:   \n  26: 1500   \n   \n",
	} {
		if c := decode(t, src); len(c.Options) != 1 || string(c.Options[0].Data) != "\x05\xdc" {
			t.Errorf("%s: %+v", name, c.Options)
		}
	}
	for src, want := range map[string]string{
		"options:\n  <<: *o\n  26: 1\n":      "2:3: options: anchors and aliases are not supported",
		"server-name: ~\n":                   "1:14: server-name: no value",
		"t1: 50%\nt1: 40%\n":                 "2:1: t1: duplicate key: first used in line 1",
		"subnets:\n\t- prefix: 10.67.0.0/16": "2:1: not valid YAML: found character '\t'",
	} {
		_, problems := Decode("dhcp.yaml", []byte(src))
		if len(problems) == 0 || !strings.HasPrefix(problems[0].String(), "dhcp.yaml:"+want) {
			t.Errorf("%q: %v, want %s", src, problems, want)
		}
	}
}

// Keywords are case-insensitive, and spaces around addresses are ignored.
func TestDecode_AsPeopleWriteIt(t *testing.T) {
	c := decode(t, `
lease: {default: "2H "}
authoritative: Yes
keep-expiry: TRUE
always-broadcast: Off
options: {routers: ["\u00a010.67.0.1 "]}
subnets:
  - prefix: " 10.67.0.0/16\t"
    pools: ["\u00a010.67.1.1 – 10.67.1.9 "]
    reservations: [{hardware: " 02-67-00-00-00-01\u200b", address: "10.67.2.1\u00a0"}]
`)
	s := c.Subnets[0]
	if *c.Lease.Default != 7200 || !*c.Authoritative || !*c.KeepExpiry || *c.AlwaysBroadcast ||
		string(c.Options[0].Data) != "\x0a\x43\x00\x01" || s.Prefix.String() != "10.67.0.0/16" ||
		s.Pools[0].Range.String() != "10.67.1.1-10.67.1.9" || s.Reservations[0].Address.String() != "10.67.2.1" ||
		string(s.Reservations[0].Hardware[0]) != "\x02\x67\x00\x00\x00\x01" {
		t.Errorf("%+v", c)
	}
}

func TestText(t *testing.T) {
	for file, want := range map[string]string{
		"a: b\r\nname: B\xfcro\r\n":         "dhcp.yaml:2:8: byte 0xfc is not valid UTF-8 (ü in Latin-1): save the file as UTF-8",
		strings.Repeat("#", SourceLenMax+1): "dhcp.yaml: 25165825 bytes: a configuration can have at most 25165824",
	} {
		if _, problems := Text("dhcp.yaml", []byte(file)); len(problems) != 1 || problems[0].String() != want {
			t.Errorf("%v, want %s", problems, want)
		}
		if _, problems := Decode("dhcp.yaml", []byte(file)); len(problems) != 1 || problems[0].String() != want {
			t.Errorf("Decode: %v, want %s", problems, want)
		}
	}
	if s, problems := Text("dhcp.yaml", []byte("\ufeffa: b\r\n")); s != "a: b\n" || problems != nil {
		t.Errorf("%q, %v", s, problems)
	}
}

// A space at the end of a text identifier is part of the identifier.
func TestDecode_PaddedIdentifiers(t *testing.T) {
	c := decode(t, `
reservations:
  - {circuit-id: "text:Fa1/3 ", remote-id: [" text:sw  ", " 00:01 "], relay-id: "text:r\t", hostname: a}
  - {client-id: "text:till 4 ", hostname: b}
`)
	r := c.Reservations[0]
	got := string(r.CircuitID[0]) + "|" + string(r.RemoteID[0]) + "|" + string(r.RemoteID[1]) + "|" +
		string(r.RelayID[0]) + "|" + string(c.Reservations[1].ClientID[0])
	if want := "Fa1/3 |sw  |\x00\x01|r\t|\x00till 4 "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Windows-1252 is accepted in comments, but not in a value that only looks like a comment.
func TestDecodeYAML_Windows1252(t *testing.T) {
	for file, want := range map[string]string{
		"# K\xf6ln\r\na: b # S\xfcd\xdf\n": "# Köln\na: b # Südß\n",
		"a: \"b # K\xf6ln\"\n":             "",
		"a: Köln # \x93x\x94\x85\n":        "a: Köln # “x”…\n",
		"a\x00:\x00 \x00b\x00":             "",
		"a: b#K\xf6ln\n":                   "",
		"a: |\n  # K\xf6ln\n":              "",
		"# K\xf6ln\na: K\xf6ln\n":          "",
		"a: b # \x00\n":                    "",
	} {
		got, tolerated, err := DecodeYAML([]byte(file))
		if got != want || (err == nil) != (want != "") || (tolerated == nil) != (want == "") {
			t.Errorf("%q: got %q, %v, %v, want %q", file, got, tolerated, err, want)
		}
	}
}
