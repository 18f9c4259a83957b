package scriptsyntax_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"port67/storage/configfile/scriptsyntax"
)

// merges returns mappings of which each merges its predecessor several times.
func merges(levels int) string {
	text := "m0: &m0 {a: 1, b: 2}\n"
	for i := 1; i <= levels; i++ {
		alias := fmt.Sprintf("*m%d", i-1)
		text += fmt.Sprintf("m%d: &m%[1]d {<<: [%s%s]}\n", i, strings.Repeat(alias+", ", 3), alias)
	}
	return text
}

func nested(depth int) string { return strings.Repeat("[", depth) + "a" + strings.Repeat("]", depth) }

func repeated(times int, format string) string {
	var b strings.Builder
	for i := range times {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func TestParse_Limits(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		want error
	}{
		"a few merges":          {merges(5), nil},
		"nested merges":         {merges(25), scriptsyntax.ErrLimit},
		"many aliases":          {"a: &a [1, 2, 3]\n" + repeated(3000, "k%d: *a\n"), nil},
		"many documents":        {repeated(500, "---\nname: n%d\n"), nil},
		"64 levels":             {nested(64), nil},
		"65 levels":             {nested(65), scriptsyntax.ErrLimit},
		"64 KiB of brackets":    {nested(32 << 10), scriptsyntax.ErrLimit},
		"open brackets":         {strings.Repeat("[", 64<<10), scriptsyntax.ErrLimit},
		"64 KiB of dashes":      {strings.Repeat("- ", 32<<10), scriptsyntax.ErrLimit},
		"a long list":           {"[" + strings.Repeat("a,", 32<<10) + "]", nil},
		"very long values":      {"a: " + strings.Repeat("b", 1<<20), scriptsyntax.ErrLimit},
		"an alias without name": {"a: *b", scriptsyntax.ErrInvalid},
	} {
		if _, err := scriptsyntax.YAML.Parse(c.text); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

// A plain value is served without a check, so it must arrive whole at every place.
func TestIsPlain_ArrivesWhole(t *testing.T) {
	places := []string{
		"v: _", `v: "_"`, "v: '_'", "v: |-\n  _", "v: _ # note", "{v: _, w: x}", "v:\n  _\nw: x",
	}
	values := []string{
		"$6$.salt$ha/sh.", "ssh-ed25519 AAAA+b/c= admin@host", "http://a.example.org:80/b",
		"02:67:00:00:00:01", "fd00::1", "Büro 4 (alt)",
	}
	for _, value := range values {
		if !scriptsyntax.IsPlain(value) {
			t.Errorf("%q is not plain, want it to need no check", value)
		}
	}
	for _, c := range " !\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~ü" {
		for _, pattern := range []string{"_a b", "_ a", "a_b", "a _b", "a_ b", "a _ b", "a_", "a _", "a__b"} {
			values = append(values, strings.ReplaceAll(pattern, "_", string(c)))
		}
	}
	for _, value := range values {
		if !scriptsyntax.IsPlain(value) {
			continue
		}
		for _, place := range places {
			var read map[string]string
			text := strings.Replace(place, "_", value, 1)
			if err := yaml.Unmarshal([]byte(text), &read); err != nil || read["v"] != value {
				t.Errorf("%q: got %q, %v; want %q", text, read["v"], err, value)
			}
		}
	}
}
