package configfile

import (
	"strings"
	"testing"

	"port67/storage/config"
)

// A separator in a domain name is refused in a new text, and a stored text still loads.
func TestJoinedNames(t *testing.T) {
	check := func(c *config.Config) []config.Problem { return c.JoinedNames(nil) }
	for text, separator := range map[string]string{
		`options: {domain-search: a.example.org;b.example.org}`:                       `";"`,
		`options: {domain-search: [example.org, "a.example.org,b.example.org"]}`:      `","`,
		`options: {sip-servers: "a.example.org|b.example.org"}`:                       `"|"`,
		`options: {v4-lost: "a.example.org;"}`:                                        `";"`,
		`options: {139: hex:0102, 140: {information: "a.example.org:b.example.org"}}`: `":"`,
		`options: {162: [{priority: 1, name: "a.example.org;b.example.org"}]}`:        `";"`,
		`options: {domain-search: {template: "{{name}}.example.org;example.org"}}`:    `";"`,
		`options6: {domain-search: "a.example.org;b.example.org"}`:                    `";"`,
		`by-class: [{classes: [known], options6: {21: "a.example.org/b"}}]`:           `"/"`,
		`subnets: [{prefix: 10.5.0.0/24, reservations: [{hardware: "02:67:00:00:00:01", ` +
			`options: {88: a.example.org+b}}]}]`: `"+"`,

		`options: {domain-search: [~example.org, _a.example.org.]}`:  "",
		`options: {root-path: "a;b", domain-name: "a.org b.org"}`:    "",
		`options: {domain-search: ` + strings.Repeat("a", ';') + `}`: "",
		`options6: {dns-servers: "2001:db8::2c3b"}`:                  "",
	} {
		stored, problems := Decode("dhcp.yaml", []byte(text))
		if len(problems) > 0 {
			t.Errorf("%s: got %v, want that it loads", text, problems)
			continue
		}
		_, problems = Decode("dhcp.yaml", []byte(text), check)
		if separator == "" && len(problems) > 0 ||
			separator != "" && (len(problems) != 1 || !strings.Contains(problems[0].Text, "because "+separator)) {
			t.Errorf("%s: got %v, want the separator %s", text, problems, separator)
		}
		if again := stored.JoinedNames(stored); len(again) > 0 {
			t.Errorf("%s: got %v for a name that is in force, want no problem", text, again)
		}
	}
	_, problems := Decode("dhcp.yaml", []byte("options: {domain-search: a.example.org b.example.org}"))
	if len(problems) != 1 || !strings.Contains(problems[0].Text, "white space") {
		t.Errorf("got %v, want a problem that names the white space", problems)
	}
}
