package storage

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"port67/internal/feature"
	"port67/storage/config"
)

// setPart returns the command that replaces the text of an empty part. An empty source deletes the part.
func setPart(s *State, name, source string) SetConfig {
	var texts []*config.Config
	for _, text := range s.config.Config.Texts() {
		if text.Part != name {
			texts = append(texts, text)
		}
	}
	c := SetConfig{Expected: s.revision, KeepsMain: true}
	if source != "" {
		texts = append(texts, &config.Config{Part: name})
		c.Parts = []PartText{{Part: name, Source: source}}
	}
	c.Config = config.Join(texts...)
	return c
}

// worldForParts returns a state with a main text, and a function that applies a command to that state.
func worldForParts(t *testing.T, level uint32) (*State, func(SetConfig) Result) {
	t.Helper()
	s := newWorldAt(t, level, nil).s
	apply := func(c SetConfig) Result {
		return s.Apply(s.index+1, Entry{At: s.clock, Commands: []Command{c}})[0]
	}
	first := SetConfig{Expected: s.revision, Config: new(config.Config), Source: "# main\n"}
	if r := apply(first); r.Refusal != Granted {
		t.Fatal(r.Detail)
	}
	return s, apply
}

func TestParts_EachKeepsItsOwnHistory(t *testing.T) {
	s, apply := worldForParts(t, Level)
	apply(setPart(s, "calm", "part: calm\n"))
	for i := range 40 {
		if r := apply(setPart(s, "busy", fmt.Sprint("part: busy # ", i))); r.Refusal != Granted {
			t.Fatal(r.Detail)
		}
	}
	apply(setPart(s, "calm", ""))
	var snapshot bytes.Buffer
	if _, err := s.Freeze().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	restored, err := Restore(&snapshot)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, p := range ViewOf(restored).Parts() {
		got = append(got, fmt.Sprintf("%s %d %q", p.Name, len(p.History()), p.Current().Source))
	}
	want := ` 1 "# main\n", busy 32 "part: busy # 39", calm 2 ""`
	if strings.Join(got, ", ") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(got, ", "), want)
	}
}

func TestParts_ShareTheLimitOfTextsButKeepTheCurrentOnes(t *testing.T) {
	s, apply := worldForParts(t, Level)
	apply(setPart(s, "calm", "part: calm\n"))
	large := strings.Repeat("#", SourceLenMax/3)
	for i := range 12 {
		if r := apply(setPart(s, fmt.Sprint("p", i%2), large)); r.Refusal != Granted {
			t.Fatal(r.Detail)
		}
	}
	size := 0
	for _, p := range ViewOf(s).Parts() {
		if p.Current().Source == "" {
			t.Errorf("part %q has lost its text", p.Name)
		}
		for _, r := range p.History() {
			size += len(r.Source)
		}
	}
	if size > sourcesKept {
		t.Errorf("the texts have %d bytes, want at most %d", size, sourcesKept)
	}
	if r := apply(setPart(s, "p2", large)); !strings.Contains(r.Detail, "all parts together") {
		t.Errorf("a third large part: got %q, want a refusal", r.Detail)
	}
}

func TestParts_NeedTheirLevel(t *testing.T) {
	s, apply := worldForParts(t, feature.Parts-1)
	if r := apply(setPart(s, "lab", "part: lab\n")); r.Refusal == Granted || len(s.parts) > 0 {
		t.Errorf("got %+v, want a refusal", r)
	}
}
