package humanize

import (
	"strconv"
	"testing"
)

func TestWords(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Commas(nil, strconv.Itoa), ""},
		{Commas([]int{1, 2, 3}, strconv.Itoa), "1, 2, 3"},
		{List(nil, "and"), ""},
		{List([]string{"a"}, "and"), "a"},
		{List([]string{"a", "b"}, "or"), "a or b"},
		{List([]string{"a", "b", "c"}, "and"), "a, b and c"},
		{Plural(0, "lease", "leases"), "leases"},
		{Plural(1, "lease", "leases"), "lease"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
	if got := Each([]int{}, strconv.Itoa); got != nil {
		t.Errorf("no items: got %#v, want nil", got)
	}
}
