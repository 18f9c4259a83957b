package sim

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"port67/test/bulk"
)

func TestPlain_P1(t *testing.T) {
	var tally Tally
	for seed := range bulk.Size[uint64](100, 10) {
		v := Run(Options{Seed: seed + 1, Aim: plainAim})
		report(t, &v)
		tally.Add(&v)
	}
	if want := tally.Worlds * 85 / 100; tally.WithReuse < want {
		t.Errorf("an address changes hands in %d of %d worlds, want %d", tally.WithReuse, tally.Worlds, want)
	}
}

// TestStories_P1 plays each saved story with several timings of its messages, because a change of the code
// changes the timing that its own chance gives.
func TestStories_P1(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.story")
	if len(files) == 0 {
		t.Fatal("testdata has no stories")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			s, err := parseStory(string(text))
			if err != nil {
				t.Fatal(err)
			}
			o := Options{Verbose: func(line string) { fmt.Println(line) }}
			for range bulk.Size(20, 3) {
				if v := s.play(o, *verbose); len(v.Failures) > 0 {
					t.Fatalf("with chance %d: %s; -lines prints all events", s.chance, v.Failures[0])
				}
				s.chance++
			}
		})
	}
}

func TestStory_TextIsTheWholeWorld(t *testing.T) {
	want := Run(Options{Seed: 67, Aim: plainAim})
	s, err := parseStory(want.story.String())
	if err != nil || !reflect.DeepEqual(s, want.story) {
		t.Fatalf("got %v and the story\n%v\nwant\n%v", err, s, want.story)
	}
	if got := s.play(Options{}, false); got.Trace != want.Trace {
		t.Errorf("got the trace %x from the text, want %x", got.Trace, want.Trace)
	}
}

func TestParseStory_RefusesUnknownSteps(t *testing.T) {
	for _, line := range []string{"", "5s pc1", "5s pc1 dances", "5s pc1 crashes", "5s n4 crashes", "soon pc1 boots", "5s n1 crashes for ever"} {
		if _, err := parseStory("nodes 3, addresses 1, lease 60s, relays 0, chance 1\n" + line); err == nil {
			t.Errorf("%q is accepted, want an error", line)
		}
	}
}
