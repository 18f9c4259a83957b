package configs

import (
	"strings"
	"testing"

	"port67/storage/config"
	"port67/storage/configfile"
)

func TestGainedLengths(t *testing.T) {
	const (
		first, second = `{range: "2001:db8:a::/48", length: 56}, `, `{range: "2001:db8:b::/48", length: 56}, `
		longer        = `{range: "2001:db8:c::/48", length: 60}, `
		reserved      = `{range: "2001:db8:d::/48", length: 48}], ` +
			`reservations: [{duid: "00:03:00:01:02:67:00:00:00:01", prefix: "2001:db8:d::/48"}`
	)
	compile := func(pools string) *config.Compiled {
		c, problems := configfile.Decode("a", []byte(`subnets: [{prefix: "2001:db8:67::/64", pools: [`+pools+`]}]`))
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		compiled, _ := config.Compile(c)
		return compiled
	}
	for _, c := range []struct{ old, next, want string }{
		{first, first + longer, "the link of 2001:db8:67::/64 gains the prefix length /60"},
		{first + strings.Replace(longer, "}", ", classes: [known]}", 1), first + longer, "the link of 2001:db8:67::/64 gains the prefix length /60"},
		{first, first + second, ""},
		{first + longer, first, ""},
		{first, first + reserved, ""},
		{`"2001:db8:67::/64"`, first + longer, ""},
	} {
		got, _, _ := strings.Cut(strings.Join(gainedLengths(compile(c.old), compile(c.next)), "\n"), ": ")
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
