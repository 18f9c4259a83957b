package configfile

import (
	"strings"
	"testing"
)

// A key of a subnet or pool is changed in place, in any style, and the rest of the text is preserved.
func TestPart_Set(t *testing.T) {
	const head = "# ours\nsubnets:\n  - prefix: 10.68.0.0/24\n  - prefix: 10.67.0.0/24 # hall\n"
	const pool = Whole + 1
	for name, c := range map[string]struct {
		pool                      int
		key, value, before, after string
	}{
		"a new name":           {Whole, "name", "Hall 2", "    note: old # by ada\n", "    name: Hall 2\n    note: old # by ada\n"},
		"in its quotes":        {Whole, "name", "Hall 2", "    name: 'Hall' # by ada\n", "    name: 'Hall 2' # by ada\n"},
		"a note of two lines":  {Whole, "note", "a\nb: #1", "    # Why:\n    note: |\n      x\n      y\n    t1: 40%\n", "    # Why:\n    note: \"a\\nb: #1\"\n    t1: 40%\n"},
		"an empty one":         {Whole, "note", "new", "    note:\n", "    note: new\n"},
		"none any more":        {Whole, "name", "", "    name: Hall # by ada\n    # Rest.\n", "    # Rest.\n"},
		"none, as before":      {Whole, "name", "", "    t1: 40%\n", "    t1: 40%\n"},
		"a pool in one word":   {pool, "name", "Guests", "    pools:\n      - 10.67.0.5 # few\n", "    pools:\n      - {range: 10.67.0.5, name: Guests} # few\n"},
		"pools in brackets":    {pool, "name", "Guests", "    pools: [10.67.0.5, 10.67.0.7]\n", "    pools: [{range: 10.67.0.5, name: Guests}, 10.67.0.7]\n"},
		"a pool with keys":     {pool, "note", "b", "    pools:\n      - range: 10.67.0.5\n        name: a\n", "    pools:\n      - range: 10.67.0.5\n        name: a\n        note: b\n"},
		"the range":            {pool, "range", "10.67.0.6", "    pools: [10.67.0.5] # few\n", "    pools: [10.67.0.6] # few\n"},
		"the range, with keys": {pool, "range", "10.67.0.6", "    pools: [{name: a, range: 10.67.0.5}]\n", "    pools: [{name: a, range: 10.67.0.6}]\n"},
		"a key without braces": {pool, "name", "a", "    pools: [range: 10.67.0.5] # few\n", "    pools: [{range: 10.67.0.5, name: a}] # few\n"},
		"a key with a hash":    {Whole, "name", "a", "    options: {a#b: 1}\n", "    name: a\n    options: {a#b: 1}\n"},
		"a time":               {Whole, "lease.default", "8h", "    lease:\n      max: 24h # a day\n      default: 1h # short\n", "    lease:\n      max: 24h # a day\n      default: 8h # short\n"},
		"a time in brackets":   {Whole, "lease.default", "8h", "    lease: {max: 24h}\n", "    lease: {max: 24h, default: 8h}\n"},
		"the first time":       {Whole, "lease.default", "8h", "", "    lease: {default: 8h}\n"},
		"the last time":        {Whole, "lease.default", "", "    lease: {default: 8h}\n", ""},
		"one time less":        {Whole, "lease.default", "", "    lease:\n      default: 8h\n      max: 24h\n", "    lease:\n      max: 24h\n"},
	} {
		got, ok := Element{1, c.pool}.Set(head+c.before, c.key, Quoted(c.value))
		if !ok || got != head+c.after {
			t.Errorf("%s: %v, got\n%s\nwant\n%s", name, ok, got, head+c.after)
		}
	}
	const lists = "    options:\n      # Both answer.\n      routers:\n        - \"10.67.0.1\" # left\n        - \"10.67.0.2\" # right\n"
	got, ok := Element{1, Whole}.Set(head+lists, "options.routers", List([]string{"10.67.0.2", "10.67.0.3"}))
	want := strings.Replace(strings.Replace(lists, "        - \"10.67.0.1\" # left\n", "", 1), "# right\n", "# right\n        - 10.67.0.3\n", 1)
	if !ok || got != head+want {
		t.Errorf("%v, got\n%s\nwant\n%s", ok, got, head+want)
	}
	for _, text := range []string{"", "subnets: []\n", "subnets: 1\n", "subnets: [{prefix: 10.67.0.0/16}]\n", "a: &b 1\n" + head} {
		if got, ok := (Element{1, Whole}).Set(text, "name", "x"); ok {
			t.Errorf("%q became %q", text, got)
		}
	}
}

// A comment stays with its value or key, and goes only with the value that it follows.
func TestPart_SetKeepsComments(t *testing.T) {
	const (
		head  = "subnets:\n  - prefix: 10.67.0.0/24\n    "
		block = "relays: # all\n      - 10.0.0.1 # east\n      - 10.0.0.2 # west"
		lines = "relays: [\n      10.0.0.1, # east\n      10.0.0.2 # west\n    ]"
	)
	for name, c := range map[string]struct{ before, key, value, after string }{
		"another order": {
			block, "relays", "[10.0.0.2, 10.0.0.1]", "relays: # all\n      - 10.0.0.2 # west\n      - 10.0.0.1 # east",
		},
		"another first element": {
			block, "relays", "[10.0.0.3, 10.0.0.2]", "relays: # all\n      - 10.0.0.3\n      - 10.0.0.2 # west",
		},
		"another first element in brackets": {
			lines, "relays", "[10.0.0.3, 10.0.0.2]", "relays: [\n      10.0.0.3,\n      10.0.0.2 # west\n    ]",
		},
		"another order in one line": {
			"relays: [10.0.0.1, 10.0.0.2] # all", "relays", "[10.0.0.2, 10.0.0.1]", "relays: [10.0.0.2, 10.0.0.1] # all",
		},
		"one value for a list": {block, "relays", "10.0.0.3", "relays: 10.0.0.3 # all"},
		"the last element before a bracket": {
			"relays: [10.0.0.1, # east\n      10.0.0.2]", "relays", "[10.0.0.1]", "relays: [10.0.0.1, # east\n      ]",
		},
		"the last key before a brace": {
			"lease: {min: 1h, # short\n      max: 2h}", "lease.max", "", "lease: {min: 1h, # short\n      }",
		},
		"a pool without braces": {
			"pools: [range: 10.67.0.1-10.67.0.9, # to: 9\n      10.67.0.20-10.67.0.29 # to: 29\n    ]", "note", "New",
			"note: New\n    pools: [range: 10.67.0.1-10.67.0.9, # to: 9\n      10.67.0.20-10.67.0.29 # to: 29\n    ]",
		},
		"a folded text": {"note: >- # for all\n      Old", "note", "New", "note: New # for all"},
	} {
		for _, ending := range []string{"\n", "\r\n"} {
			text := func(s string) string { return strings.ReplaceAll(head+s+"\n", "\n", ending) }
			got, ok := Element{Pool: Whole}.Set(text(c.before), c.key, c.value)
			if _, problems := Decode("", []byte(got)); !ok || got != text(c.after) || problems != nil {
				t.Errorf("%s: got %v, %v,\n%q, want\n%q", name, ok, problems, got, text(c.after))
			}
		}
	}
}
