package replies

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// wantFault checks that the first fault contains want. An empty want means no fault.
func wantFault(t *testing.T, name string, faults []string, want string) {
	t.Helper()
	if (len(faults) == 0) != (want == "") || want != "" && !strings.Contains(faults[0], want) {
		t.Errorf("%s: got %q, want %q", name, faults, want)
	}
}

func TestCompare_OnlyAdditionsAreAllowed(t *testing.T) {
	table := func(text string) any { return Tables(text, false) }
	wide := func(text string) any { return Tables(text, true) }
	metrics := func(text string) any { return Metrics(text) }
	for _, c := range []struct {
		name           string
		read           func(string) any
		old, now, want string
	}{
		{"new field", JSON, `{"a":[{"b":1}]}`, `{"a":[{"b":1,"c":2}]}`, ""},
		{"lost field", JSON, `{"a":1,"b":{}}`, `{"a":1}`, "/b:"},
		{"other type", JSON, `{"a":1}`, `{"a":"1"}`, "/a:"},
		{"new element", JSON, `[]`, `[{}]`, "/0:"},
		{"new label", JSON, `{"labels":{}}`, `{"labels":{"os":""}}`, "/labels/os:"},
		{"new alarm", JSON, `{"alarms":[{"kind":"a"}]}`, `{"alarms":[{"kind":"b"},{"kind":"a"}]}`, "/alarms/b:"},
		{"new record", JSON, `{"records":[]}`, `{"records":[{"number":"7"}]}`, "/records/7:"},
		{"stream", JSON, `{"a":1} {"a":2}`, `{"a":1} {"a":3}`, "/1/a:"},
		{"text", JSON, "a\nb\n", "a\nc\n", "/2:"},
		{"near time", JSON, `"2026-12-31T23:59:58.5Z"`, `"2027-01-01T00:00:01Z"`, ""},
		{"other time", JSON, `"2027-01-01T00:00:01Z"`, `"2027-01-01T00:01:01Z"`, "got"},
		{"Unix time", JSON, "1798751323", "1798751322", ""},
		{"duration", JSON, `"60s"`, `"61s"`, "got"},
		{"width and sentence", table, "A  B\nx  y z\nOne row.", "A    B\nx    y z\n1 row.", ""},
		{"cell", table, "A  B\nx  1\nx  2", "A  B\nx  1\nx  3", "/x#2/B:"},
		{"labelled value", table, "Name:  a", "Name:  b", "/labelled/Name::"},
		{"new column", table, "A  B", "A  B  C", "/columns/3:"},
		{"new wide column", wide, "A  B\nx  y", "A  B  C\nx  y  z", ""},
		{"moved wide column", wide, "A  B\nx  y", "A  C  B\nx  z  y", "/columns/2:"},
		{"new row", wide, "A  B", "A  B\nx  y", "/x:"},
		{"new metric", metrics, "port67_a 1\ngo_b 1", "port67_a 1\nport67_b 1", ""},
		{"lost metric label", metrics, `port67_a{b="c d"} 1`, "port67_a 1", `/port67_a{b="c d"}:`},
		{"metric type", metrics, "# TYPE port67_a gauge", "# TYPE port67_a counter", "/TYPE port67_a:"},
	} {
		wantFault(t, c.name, new(Rules).Compare("q", c.read(c.old), c.read(c.now), 5*time.Second), c.want)
	}
}

func TestCompare_Masks(t *testing.T) {
	re := regexp.MustCompile
	for _, c := range []struct {
		name     string
		mask     Mask
		old, now any
		want     string
	}{
		{"part", Mask{Path: re("/a"), Part: re(`\d+`)}, "id 1", "id 22", ""},
		{"rest", Mask{Path: re("/a"), Part: re(`\d+`)}, "id 1", "ID 1", "/a:"},
		{"other path", Mask{Path: re("/b"), Part: re(`.+`)}, "1", "2", "/a:"},
		{"other question", Mask{Question: re("x"), Path: re("/a"), Part: re(`.+`)}, "1", "2", "/a:"},
		{"lost value", Mask{Path: re("/a"), Part: re(`.+`)}, "1", nil, "/a:"},
		{"optional value", Mask{Path: re("/a"), Optional: true}, "1", nil, ""},
		{"near duration", Mask{Path: re("/a")}, "in 59m58s", "in 1h", ""},
		{"other duration", Mask{Path: re("/a")}, "3600", "3500", "/a:"},
	} {
		r := Rules{Masks: []*Mask{&c.mask}}
		wantFault(t, c.name, r.Compare("q", Open{"a": c.old}, Open{"a": c.now}, 5*time.Second), c.want)
	}
	r := Rules{Masks: []*Mask{{Path: re("/a")}}}
	wantFault(t, "unused", r.Unused(), "delete its mask")
}

func TestCompare_Corrections(t *testing.T) {
	for _, c := range []struct{ name, old, now, want string }{
		{"corrected", `{"a":1}`, `{"a":2}`, ""},
		{"still wrong", `{"a":1}`, `{"a":1}`, "want `2`"},
		{"wrong in another way", `{"a":1}`, `{"a":3}`, "want `2`"},
		{"still an object", `{"a":{}}`, `{"a":{}}`, "got `(present)`"},
		{"gone", `{}`, `{}`, "want `2`"},
		{"outdated", `{"a":2}`, `{"a":2}`, "delete the correction"},
		{"too wide", `{"a":1,"b":1}`, `{"a":2,"b":2}`, "/b:"},
	} {
		r := Rules{Corrections: []*Correction{{Questions: []string{"q"}, Right: map[string]string{"/a": "2"}}}}
		wantFault(t, c.name, r.Unused(), "was not asked")
		wantFault(t, c.name, r.Compare("q", JSON(c.old), JSON(c.now), 0), c.want)
		wantFault(t, c.name, r.Unused(), "")
	}
}

func TestCompare_Stages(t *testing.T) {
	for only, want := range map[Stage]string{"": "", Finalized: "", Unfinalized: "/a:"} {
		for name, r := range map[string]*Rules{
			"mask": {Masks: []*Mask{{Only: only, Path: regexp.MustCompile("/a"), Optional: true}}},
			"correction": {Corrections: []*Correction{
				{Only: only, Questions: []string{"q"}, Right: map[string]string{"/a": absent}},
			}},
		} {
			r.LimitTo(Finalized)
			wantFault(t, name+" "+string(only), r.Compare("q", Open{"a": "1"}, Open{}, 0), want)
		}
	}
	if err := new(Stage).UnmarshalText([]byte("final")); err == nil {
		t.Error("got no error for an unknown stage, want a refusal")
	}
}
