package main

import (
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"port67/cmd/port67d/node"
	"port67/server/admin/sso"
)

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// goodNodeFile is a valid node file with keys from every section.
const goodNodeFile = `# This node.
name: n1                          # unique in the cluster
data: /var/lib/port67
interfaces: [eth0, eth1]
peer:
  listen: 10.67.0.2:6701
  advertise: n1.example.org:6701
admin:
  listen: 10.67.0.2:6702
  socket: /run/port67/admin.sock
  group: root
metrics:
  listen: 127.0.0.1:6703
boot: {folder: /srv/tftp, rate: 100Mbit/s, tftp-block-size: 1200, tftp-single-port: on}
kea: {listen: "127.0.0.1:8000", tls: off}
history: {size: 2GiB}
lease-log: {folder: /var/log/port67, size: 1GiB, keep: 180d}
ready-file: /run/port67/ready
allow-slow-disk: on
traces: {endpoint: "https://otel.example.org:4317", share: 0.5%}
log: {level: debug, format: json}
sign-in:
  issuer: https://login.example.org/realms/dc
  client-id: port67
  secret-file: /etc/port67/sign-in.secret
  url: https://n1.example.org:6702/
  accounts: ["CN=netops,DC=example,DC=org=operators", all=guests]
  claim: memberOf
  person: preferred_username
  scopes: [groups]
`

func TestSettings_File(t *testing.T) {
	file := writeFile(t, "node.yaml", goodNodeFile)
	got, err := settingsSource{file: file, must: true}.load()
	if err != nil {
		t.Fatal(err)
	}
	want := node.Settings{
		File: file, Name: "n1", Data: "/var/lib/port67", Interfaces: []string{"eth0", "eth1"},
		PeerListen: netip.MustParseAddrPort("10.67.0.2:6701"), PeerAdvertise: "n1.example.org:6701",
		AdminListen: "10.67.0.2:6702", AdminSocket: "/run/port67/admin.sock", AdminGroup: "root", MetricsListen: "127.0.0.1:6703",
		BootFolder: "/srv/tftp", BootRate: 100e6, BootBlockSize: 1200, BootOnePort: true,
		KeaListen:   "127.0.0.1:8000",
		HistorySize: 2 << 30, LastMessages: 50_000, LeaseLog: "/var/log/port67", LeaseLogSize: 1 << 30, LeaseLogDays: 180,
		Traces: "https://otel.example.org:4317", TracesShare: 0.005,
		ReadyFile: "/run/port67/ready", AllowSlowDisk: true, LogLevel: slog.LevelDebug, LogJSON: true,
		SignIn: sso.Options{
			Issuer: "https://login.example.org/realms/dc", ClientID: "port67", SecretFile: "/etc/port67/sign-in.secret",
			URL: "https://n1.example.org:6702", Claim: "memberOf", Person: "preferred_username", Scopes: []string{"groups"},
			Grants: []sso.Grant{{Value: "CN=netops,DC=example,DC=org", Account: "operators"}, {Value: "all", Account: "guests"}},
		},
	}
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); diff != "" {
		t.Errorf("settings (-want +got):\n%s", diff)
	}
}

// A node file is accepted in the encodings that editors and Windows use, and with all common spellings of on
// and off.
func TestSettings_AsPeopleWrite(t *testing.T) {
	const text = "name: n1\npeer: {listen: 10.67.0.2:6701}\nallow-slow-disk: on\n"
	for name, written := range map[string]string{
		"byte-order mark":   "\ufeff" + text,
		"Windows":           strings.ReplaceAll(text, "\n", "\r\n"),
		"UTF-16":            "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
		"Yes":               strings.Replace(text, "on\n", "Yes\n", 1),
		"TRUE":              strings.Replace(text, "on\n", "TRUE\n", 1),
		"one of a list":     text + "interfaces: eth0\n",
		"folded":            strings.Replace(text, "name: n1", "name: >\n  n1", 1),
		"marks of YAML":     "%YAML 1.2\n---\n" + text + "...\n",
		"pasted blanks":     strings.ReplaceAll(text, ": ", ":\u00a0"),
		"blanks in a value": strings.Replace(text, "10.67.0.2:6701", "\"\u00a010.67.0.2:6701 \"", 1),
	} {
		got, err := settingsSource{file: writeFile(t, "node.yaml", written), must: true}.load()
		if err != nil || got.Name != "n1" || got.PeerListen.Port() != 6701 || !got.AllowSlowDisk {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	got, err := settingsSource{file: writeFile(t, "node.yaml", "# B\xfcro\n"+text), must: true}.load()
	if err != nil || got.Name != "n1" || !strings.Contains(got.Warning, "node.yaml:1:4: in a comment, byte 0xfc") {
		t.Errorf("a comment in Latin-1: %+v, %v", got, err)
	}
	_, err = settingsSource{file: writeFile(t, "node.yaml", "data: /B\xfcro\n"+text), must: true}.load()
	if err == nil || !strings.Contains(err.Error(), "node.yaml:1:9: byte 0xfc is not valid UTF-8 (ü in Latin-1)") {
		t.Errorf("Latin-1: %v", err)
	}
}

// A key can be set in the file, in the environment or with a flag. Flags override the environment, which
// overrides the file.
func TestSettings_Precedence(t *testing.T) {
	src := settingsSource{
		file:    writeFile(t, "node.yaml", "name: file\ndata: /file\npeer: {listen: 10.67.0.2:1}\n"),
		environ: []string{"PORT67_DATA=/environ", "PORT67_PEER_LISTEN=10.67.0.2:2", "PORT67_INTERFACES=a,b"},
		flags:   map[string]string{"peer.listen": "10.67.0.2:3"},
	}
	got, err := src.load()
	if err != nil {
		t.Fatal(err)
	}
	if got.Name != "file" || got.Data != "/environ" || got.PeerListen.Port() != 3 ||
		!cmp.Equal(got.Interfaces, []string{"a", "b"}) {
		t.Errorf("settings %+v", got)
	}
}

func TestSettings_FileMissing(t *testing.T) {
	absent := filepath.Join(t.TempDir(), "node.yaml")
	flags := map[string]string{"peer.listen": "10.67.0.2:6701", "name": "n1"}
	if _, err := (settingsSource{file: absent, flags: flags}).load(); err != nil {
		t.Errorf("flags alone: %v", err)
	}
	_, err := settingsSource{file: absent}.load()
	if err == nil || !strings.Contains(err.Error(), "node.yaml (file not found): peer.listen: required") {
		t.Errorf("neither a file nor flags: %v", err)
	}
	_, err = settingsSource{file: absent, must: true, flags: flags}.load()
	if err == nil || !strings.Contains(err.Error(), "no such file: create it, or specify another file with --node") {
		t.Errorf("a named file that is not there: %v", err)
	}
}

// A bad node file is refused with line, column and remedy, all problems at once.
func TestSettings_Bad(t *testing.T) {
	const peer = "peer: {listen: 10.67.0.2:6701}\n"
	tests := []struct {
		name, text string
		want       []string
	}{
		{"not YAML", "name: [n1\n", []string{"node.yaml:1:7: "}},
		{"unknown key", peer + "nmae: n1\n", []string{"node.yaml:2:1: nmae: unknown key; did you mean name?"}},
		{"unknown key in a group", "peer:\n  listen: 10.67.0.2:6701\n  lisen: x\n",
			[]string{"node.yaml:3:3: peer.lisen: unknown key; did you mean peer.listen?"}},
		{"key said twice", "name: a\nname: b\n", []string{"node.yaml:2:1: "}},
		{"a second document", peer + "---\nname: n2\n", []string{"node.yaml:3:5: found a second YAML document"}},
		{"nested too deep", "name: " + strings.Repeat("[", 100_000), []string{"node.yaml:1:70: nested more than 64"}},
		{"nested too deep in one line", strings.Repeat("- ", 100_000), []string{": nested more than 64 levels"}},
		{"too large", "#" + strings.Repeat("x", 1<<20), []string{"node.yaml: the file has 1048577 bytes, but a node file may have at most"}},
		{"keys where a value belongs", peer + "name: {a: b}\n",
			[]string{"node.yaml:2:1: name: expected a value, found keys"}},
		{"value where keys belong", "peer: 10.67.0.2:6701\n",
			[]string{"node.yaml:1:7: peer: expected keys with values"}},
		{"list where a value belongs", peer + "data: [/a]\n",
			[]string{"node.yaml:2:7: data: expected one value, found a list"}},
		{"no value", peer + "data:\n", []string{"node.yaml:2:1: data: no value"}},
		{"no peer.listen", "name: n1\n", []string{"peer.listen: required"}},
		{"no port", "peer:\n  listen: 10.67.0.2\n",
			[]string{`node.yaml:2:11: peer.listen: "10.67.0.2": not an address with a port`}},
		{"sign-in half said", peer + "sign-in: {issuer: https://login.example.org, client-id: x}\n",
			[]string{"node.yaml: sign-in: missing secret-file, url, accounts: set all required sign-in keys, or none"}},
		{"sign-in for no console", peer + "sign-in: {issuer: https://a, client-id: x, secret-file: /x, url: https://b, accounts: [a=b]}\n",
			[]string{"node.yaml: sign-in: the console is off: set admin.listen"}},
		{"sign-in by strange words", peer + "sign-in: {issuer: http://a, url: https://b/c, accounts: [netops]}\n", []string{
			`node.yaml:2:19: sign-in.issuer: "http://a": must be an https URL`, `sign-in.url: "https://b/c": the console's URL must not have a path`,
			`sign-in.accounts: "netops": must be a claim value from the provider and an account name`,
		}},
		{"unspecified address", "peer:\n  listen: 0.0.0.0:6701\n",
			[]string{"node.yaml:2:11: peer.listen: 0.0.0.0:6701: other nodes cannot reach an unspecified address; use an address of this host, or set peer.advertise"}},
		{"one port for two", peer + "admin: {listen: \"10.67.0.2:6701\"}\n",
			[]string{"node.yaml:2:17: admin.listen: 10.67.0.2:6701: already used by peer.listen"}},
		{"all at once", "name: a b\ndata: here\ninterfaces: [eth0, eth0]\nlog: {level: loud, format: xml}\n" +
			"admin: {listen: x, socket: s, group: no-such-group}\nallow-slow-disk: perhaps\n" +
			"traces: {endpoint: otel, share: 101%}\n",
			[]string{
				`node.yaml:1:7: name: "a b"`, `node.yaml:2:7: data: "here": not an absolute path`,
				`node.yaml:3:13: interfaces: "eth0": listed twice`,
				`node.yaml:4:14: log.level: "loud": must be debug, info, warn or error`,
				`node.yaml:4:28: log.format: "xml": must be text or json`,
				`node.yaml:5:17: admin.listen: "x"`, `node.yaml:5:28: admin.socket: "s"`, `node.yaml:5:38: admin.group: "no-such-group"`,
				`node.yaml:6:18: allow-slow-disk: "perhaps": must be on or off`,
				`node.yaml:7:20: traces.endpoint: "otel": must be a URL`, `node.yaml:7:33: traces.share: "101%": must be a percentage`,
			}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := settingsSource{file: writeFile(t, "node.yaml", tt.text), must: true}.load()
			if err == nil {
				t.Fatal("accepted")
			}
			for _, want := range tt.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error\n%v\nlacks %q", err, want)
				}
			}
		})
	}
}

func TestSettings_BadFlagAndVariable(t *testing.T) {
	_, err := settingsSource{
		file: filepath.Join(t.TempDir(), "node.yaml"), environ: []string{"PORT67_LOG_LEVEL=loud"},
		flags: map[string]string{"peer.listen": "here"},
	}.load()
	for _, want := range []string{"--peer-listen: peer.listen: \"here\"", "PORT67_LOG_LEVEL: log.level: \"loud\""} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v lacks %q", err, want)
		}
	}
}

// An unknown variable with the prefix PORT67_ is refused, so that a typing error does not go unnoticed.
func TestSettings_UnknownVariable(t *testing.T) {
	src := settingsSource{
		file:    filepath.Join(t.TempDir(), "node.yaml"),
		environ: []string{"PORT67_PEER_LISTN=10.67.0.2:6701", "PORT67_COLOUR=red", "PORT670=x", "HOME=/root"},
		flags:   map[string]string{"peer.listen": "10.67.0.2:6701", "name": "n1"},
	}
	_, err := src.load()
	for _, want := range []string{
		"PORT67_PEER_LISTN: unknown variable; did you mean PORT67_PEER_LISTEN?",
		"PORT67_COLOUR: unknown variable; the known variables are PORT67_NAME, ",
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v lacks %q", err, want)
		}
	}
	if lines := strings.Count(err.Error(), "\n") + 1; lines != 2 {
		t.Errorf("%d problems, want 2:\n%v", lines, err)
	}
}

// No node file crashes the program: a panic in the YAML library is reported as a problem of the file.
func FuzzReadNodeFile(f *testing.F) {
	for _, text := range []string{goodNodeFile, "? [a\n", "&a [*a]", "name: !!x", "\x00", "a: |\n b\n---\n", "- : -"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, p := range readNodeFile("node.yaml", []byte(text), map[string]rawValue{}) {
			if !strings.HasPrefix(p.Origin, "node.yaml") || p.Text == "" {
				t.Errorf("problem %q", p)
			}
		}
	})
}

// port67d ignores dhcpctl's variable PORT67_CONTEXT, because both programs may be used in the same shell.
func TestSettings_ToolsVariable(t *testing.T) {
	if got := unknownVariables([]string{"PORT67_CONTEXT=lab", "PORT67_CONTEXTS=lab"}); len(got) != 1 {
		t.Errorf("problems %v, want one, of PORT67_CONTEXTS", got)
	}
}
