package imports

import (
	"strings"
	"testing"
)

// A statement that begins at a ^ is removed, and nothing else.
func TestWithout(t *testing.T) {
	for _, c := range []struct {
		without    func(string, []int) string
		text, want string
	}{
		{withoutLines, "a=1\n^b=2\nc", "a=1 c"},
		{withoutStatements, `a; pool { ^b "x;}"; c; }`, "a; pool { c; }"},
		{withoutStatements, "a; ^if x { b; } else { c; } d;", "a; d;"},
		{withoutMembers, `{"a": [^{"b": 1}, {"c": ^2, "d": 3}], ^"e": {"f": 4}}`, `{"a": [ { "d": 3}] }`},
	} {
		var offsets []int
		text := c.text
		for strings.Contains(text, "^") {
			offsets = append(offsets, strings.Index(text, "^"))
			text = strings.Replace(text, "^", "", 1)
		}
		if got := strings.Join(strings.Fields(c.without(text, offsets)), " "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.text, got, c.want)
		}
	}
}
