package boot

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"port67/storage/config"
	"port67/storage/config/placeholder"
	"port67/storage/configfile/scriptsyntax"
	"port67/storage/reservation"
)

// machineWith returns a machine whose name and label v have a value.
func machineWith(value string) *config.Machine {
	return &config.Machine{Reservation: &config.CompiledReservation{
		Reservation: &config.Reservation{}, Name: value,
		Labels: []reservation.Label{{Key: "a", Value: "b"}, {Key: "v", Value: value}, {Key: "z", Value: "y"}},
	}}
}

func TestCheckedScript_NoValueBreaksAFile(t *testing.T) {
	for _, c := range []struct{ file, text, accepted, refused string }{
		{"a.xml", `<pc id="{{name}}"/>`, "Q&amp;A", "Q&and;A"},
		{"a", "\ufeff<?xml version='1.0' encoding='ISO-8859-1'?>\n<pc id='{{name}}'/>", "Tür > 2", "a < b"},
		{"a.xml", "<pc><!-- {{name}} --></pc>", "a - b", "a -- b"},
		{"a.json", `{"vlan": {{label.v}} }`, "12", "none"},
		{"meta-data", "room: {{name}}\n", "Hall#4", "Hall #4"},
		{"a", "autoinstall:\n  room: {{name}}\n", "Hall 4", "Hall #4"},
		{"a", "## template: jinja\n#cloud-config\nroom: {{name}}\n", "Hall 4", "Hall #4"},
		{"a.YML", "# {{name}}\nroom: {{name}}\n", `"Hall: 4"`, "Hall: 4"},
		{"a", "#cloud-config\nroom: {{name}} # where\n", "Q&A (4)", "Hall #4"},
		{"a", "---\na: b\n---\nrooms:\n- {{name}}\n", "Hall 4", "Hall: 4"},
		{"a.yaml", "room: {{name}}\n", "a [old]", "[old]"},
		{"a.yaml", "a: {{label.a}}\nv: {{label.v}}\nz: {{label.z}}\n", "[vim, git]", "Hall #4"},
		{"a.yaml", "a: &disk b\nv: {{label.v}}\n", "*disk", "*new*"},
		{"a.yaml", "v: {{label.v}}\n", "!!str 12", "!old rack"},
		{"a.yaml", "%YAML 1.2\n---\nroom: {{name}}\n", "Hall 4", "Hall #4"},
		{"a.yaml", `a: ["\/\ud83d\ude00", http://a/b?c]` + "\n? b\n: {{name}}\n", "Hall 4", "Hall #4"},
		{"a.yaml", "get: [{{label.v}}]\n", "http://a/b?c=d", "Hall #4"},
		{"a.yaml", "v: {{label.v}}\n", "??", "?"},
		{"a", "#cloud-config\nget: [{{label.v}}]\n", "'http://a/b?c=d'", "http://a/b?c=d"},
		{"a", "#cloud-config\nv: {{label.v}}\n", "http://a/b?c=d", "?"},
		{"a", "#cloud-config\nv: {{label.v}}\n", "2027-02-28", "2027-02-30"},
		{"a", "#cloud-config\nv: {{label.v}}\n", "==", "="},
		{"a", "#cloud-config\na: &a {b: c}\nv: {<<: *a, d: {{label.v}} }\n", "2028-02-29", "0000-01-01"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "2027-03-31T10:00:00Z", "2027-04-31T10:00:00Z"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "2027-03-31 10:00:00", "2027-03-31 25:00:00"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "2027-03-31T10:00:00+02:00", "2027-03-31T10:00:00+24:00"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "0b1_0", "0b_"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "10.67.0.1", "-0x__"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "[vim, 1.2]", "[vim, 0x_]"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "a: b", "[a]: b"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "what ? why", "? a"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "!!str 12", "!!int twelve"},
		{"a", "#cloud-config\nv:\n- {{label.v}}\n", "{a: b}", "{<<: b}"},
		{"a", "#cloud-config\na: !!binary YQ==\nb:\nv: {{label.v}}\n", "[vim, git]", "0x_"},
		{"network-config", "---\nv: {to: {{label.v}} }\n", "gw", "gw?"},
		{"user-data", "#cloud-config\nmake: |\n  \tcc a.c\nroom: {{name}}\n", "Hall#4", "Hall #4"},
		{"a.yaml", "make: |\n  \tcc a.c\nv: {{label.v}}\n", "[vim, git]", "Hall #4"},
		{"a.yaml", "%NOTE a\n---\nrooms:\n- {{name}}\n", "Hall 4", "Hall: 4"},
	} {
		s := &config.BootScript{Name: c.file, Text: c.text}
		if got, err := checkedScript(s, machineWith(c.accepted), nil); !strings.Contains(got, c.accepted) {
			t.Errorf("%q in %q: got %q, %v; want the script", c.accepted, c.text, got, err)
		}
		want := `the label "v" `
		if strings.Contains(c.text, "{{name}}") {
			want = "the name "
		}
		_, err := checkedScript(s, machineWith(c.refused), nil)
		if !errors.Is(err, placeholder.ErrNoText) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q in %q: got %v, want a refusal of %s", c.refused, c.text, err, want)
		}
		if shape(c.accepted) == shape(c.refused) {
			t.Errorf("%q and %q share one check for the alarm, want two", c.accepted, c.refused)
		}
	}
}

func TestCheckedScript_OtherFormatsAreServed(t *testing.T) {
	page := &config.BootScript{Name: "a.html", Text: `<p title="{{name}}"></p>`}
	if _, err := checkedScript(page, machineWith("Q&A"), nil); err != nil {
		t.Errorf("HTML: got %v, want the page", err)
	}
	for _, text := range []string{"<<CONFIG>>\nid=\"{{name}}\"", "[pc]\nid=\"{{name}}\"", "#!ipxe\necho {{name}}"} {
		if _, err := checkedScript(&config.BootScript{Text: text}, machineWith("Q&A #4"), nil); err != nil {
			t.Errorf("%q: got %v, want the script", text, err)
		}
	}
	for _, text := range []string{
		"Content-Type: multipart/mixed; boundary=b\n\n--b\n\necho \"{{name}}\"\n--b--\n",
		"#cloud-config\nmake: |\n  \tcc a.c\n  echo {{name}}\n",
		"----------\nWelcome to {{name}}\nHelp: call 12\n----------\n",
		"## template: jinja\n#cloud-config\n{% set room = \"{{name}}\" %}\nv: a\n",
	} {
		s := &config.BootScript{Name: "user-data", Text: text}
		if _, err := checkedScript(s, machineWith("Hall #4"), nil); err != nil {
			t.Errorf("%q: got %v, want the script", text, err)
		}
	}
}

// A file is served exactly if a second parser reads the name from it.
func TestCheckedScript_AgreesWithAnotherYAMLParser(t *testing.T) {
	for _, place := range []string{"v: @", `v: "@"`, "v: '@'", "v: |-\n  @", "v: @ # note"} {
		s := &config.BootScript{Text: "#cloud-config\n" + strings.ReplaceAll(place, "@", "{{name}}") + "\nw: x\n"}
		for _, c := range "!\"#$%&'()*+,-./:;<=>?@[]^_`{|}~ü" {
			for _, pattern := range []string{"_a b", "_ a", "a_b", "a _b", "a_ b", "a _ b", "a_", "a _"} {
				name := strings.ReplaceAll(pattern, "_", string(c))
				text, err := s.For(machineWith(name))
				if err != nil {
					continue
				}
				var read map[string]any
				correct := yaml.Unmarshal([]byte(text), &read) == nil && read["v"] == name
				if _, err := checkedScript(s, machineWith(name), nil); (err == nil) != correct {
					t.Errorf("%q in %q: got %v, but the other parser reads %v", name, place, err, read)
				}
			}
		}
	}
}

func TestCheckedScript_ALabelExceedsALimit(t *testing.T) {
	merges := "[&a0 {k: v}"
	for i := range 30 {
		merges += fmt.Sprintf(", &a%d {<<: [*a%d, *a%[2]d]}", i+1, i)
	}
	for _, value := range []string{merges + "]", strings.Repeat("[", 32<<10) + strings.Repeat("]", 32<<10)} {
		bare := &config.BootScript{Text: "#cloud-config\nv: {{label.v}}\n"}
		_, err := checkedScript(bare, machineWith(value), nil)
		if !errors.Is(err, placeholder.ErrNoText) || !errors.Is(err, scriptsyntax.ErrLimit) {
			t.Errorf("%.20s: got %v, want a refusal that names the limit", value, err)
		}
		quoted := &config.BootScript{Text: "#cloud-config\nv: '{{label.v}}'\n"}
		if _, err := checkedScript(quoted, machineWith(value), nil); err != nil {
			t.Errorf("%.20s between quotes: got %v, want the script", value, err)
		}
	}
}

func TestShape_HashesAndKeysShareOneCheck(t *testing.T) {
	for _, pair := range [][2]string{
		{"$6$a.b$c/d.e", "$6$fg$hi/"}, {"ssh-ed25519 AAAA+b/c", "ssh-ed25519 AAAAd//e+"},
	} {
		if shape(pair[0]) != shape(pair[1]) {
			t.Errorf("%q have the shapes %q and %q, want one", pair, shape(pair[0]), shape(pair[1]))
		}
	}
}
