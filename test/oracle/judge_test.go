package oracle

import (
	"net/netip"
	"strings"
	"testing"
)

func TestJudge(t *testing.T) {
	whole, part := netip.MustParsePrefix("2001:db8::/56"), netip.MustParsePrefix("2001:db8:0:1::/64")
	for name, c := range map[string]struct {
		play func(*Judge)
		want string
	}{
		"a renewal":               {func(j *Judge) { j.Granted(5, "a", whole, 15) }, ""},
		"a second holder":         {func(j *Judge) { j.Granted(9, "b", part, 19) }, "twice"},
		"the next holder":         {func(j *Judge) { j.Granted(10, "b", whole, 20) }, ""},
		"a denied renewal":        {func(j *Judge) { j.Denied(9, "a", whole) }, "lost"},
		"a denial after the end":  {func(j *Judge) { j.Denied(10, "a", whole) }, ""},
		"a newcomer without luck": {func(j *Judge) { j.Unserved(1, "b") }, "unserved"},
	} {
		var j Judge
		j.Granted(0, "a", whole, 10)
		c.play(&j)
		if got, _, _ := strings.Cut(strings.Join(j.Failures, ""), ":"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, j.Failures, c.want)
		}
	}
}
