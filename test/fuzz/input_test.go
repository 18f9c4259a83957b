package main

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

// TestRead parses the files of go test -fuzz, and their mutations.
func TestRead(t *testing.T) {
	in, err := read("go test fuzz v1\n[]byte(\"\\x00(a)\\n\")\nstring(\"\\xff\")\nbyte('\\u00ff')\nuint32(7)\n" +
		"uint64(22)\nbool(true)\n")
	want := input{
		{"[]byte", "\x00(a)\n"}, {"string", "\xff"}, {"byte", "255"}, {"uint32", "7"}, {"uint64", "22"}, {"bool", "true"},
	}
	if err != nil || !reflect.DeepEqual(in, want) {
		t.Fatalf("read %q, %v, want %q", in, err, want)
	}
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		changed := change(r, []input{in, want})
		if again, err := read(changed.String()); err != nil || !reflect.DeepEqual(again, changed) {
			t.Fatalf("read %q, %v, want %q", again, err, changed)
		}
	}
	if !reflect.DeepEqual(in, want) {
		t.Errorf("the input itself became %q", in)
	}
	for _, bad := range []string{"", "go test fuzz v1\nfloat64(1)", "go test fuzz v1\nstring(a)"} {
		if got, err := read(bad); err == nil {
			t.Errorf("%q: read %q, want an error", bad, got)
		}
	}
}
