package logcodec_test

import (
	"bytes"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"port67/storage"
)

var show = flag.Bool("show", false, "with -v, log the outcomes of the sequences that no release has saved")

// TestGolden_P9_OldLevelsAreReplayed plays every sequence at every feature level, and compares the outcomes
// with those that a release has saved. A difference would let old and new nodes disagree during an upgrade.
// With -release, the test appends the outcomes that no release has saved yet.
func TestGolden_P9_OldLevelsAreReplayed(t *testing.T) {
	extended := map[string]string{}
	for _, q := range readSequences(t) {
		t.Run(q.name, func(t *testing.T) {
			text, saved := q.readResults(t)
			unsaved := q.replay(t, saved)
			if *release == "" || unsaved == "" {
				return
			}
			if slices.ContainsFunc(saved, func(l savedLevel) bool { return l.release == *release }) {
				t.Fatalf("release %s has saved its levels already, and they never change", *release)
			}
			extended[q.resultsFile()] = text + unsaved
		})
	}
	if t.Failed() {
		return
	}
	for file, text := range extended {
		write(t, file, []byte(text))
	}
}

// replay compares the outcomes at the saved levels, and returns the text for the levels above them.
func (q *sequence) replay(t *testing.T, saved []savedLevel) (unsaved string) {
	t.Helper()
	below := make([]outcome, len(q.steps))
	for level := uint32(1); level <= storage.Level; level++ {
		outcomes, _ := q.play(t, level)
		if int(level) <= len(saved) {
			q.compare(t, level, saved[level-1], outcomes)
		} else {
			unsaved += q.formatLevel(level, *release, below, outcomes)
		}
		below = outcomes
	}
	if *show {
		t.Logf("not saved yet:\n%s", unsaved)
	}
	return unsaved
}

// compare reports the first step that differs, because the later steps begin with another state.
func (q *sequence) compare(t *testing.T, level uint32, then savedLevel, today []outcome) {
	t.Helper()
	for i, s := range q.steps {
		names := differing(then.outcomes[i], today[i])
		if len(names) == 0 {
			continue
		}
		var b strings.Builder
		for _, name := range names {
			fmt.Fprintf(&b, "\t%s is %s, want %s\n", name, today[i].show(name), then.outcomes[i].show(name))
		}
		if slices.Equal(names, []string{"digest"}) {
			b.WriteString("\tThe result, the leases and the waits are equal, so another part of the state differs.\n")
		}
		t.Errorf("sequence %s, level %d, step %d differs from release %s; a new rule needs a new level\n%s: %s\n%s",
			q.name, level, i+1, then.release, s.place, s.text, &b)
		return
	}
}

// TestGolden_SequencesHaveEveryCommand fails for a kind of command that Apply carries out in no sequence.
func TestGolden_SequencesHaveEveryCommand(t *testing.T) {
	played := map[string]bool{}
	for _, q := range readSequences(t) {
		_, granted := q.play(t, storage.Level)
		for _, c := range granted {
			played[kindOf(c)] = true
		}
	}
	for _, c := range kinds() {
		if !played[kindOf(c)] {
			t.Errorf("no sequence has a %s that is granted: add one to %s", kindOf(c), sequenceFolder)
		}
	}
}

// TestGolden_SequencesHaveEveryReleasedLevel fails if a sequence lacks the results of a released level, or if
// results have lost their sequence. Otherwise make golden would save an ungated rule as the old behaviour.
func TestGolden_SequencesHaveEveryReleasedLevel(t *testing.T) {
	released := releasedLevel(t)
	sequences := readSequences(t)
	for _, q := range sequences {
		if _, saved := q.readResults(t); len(saved) < int(released) {
			t.Errorf("%s ends at level %d, want level %d: let the last release save the results, as %s/README.md says",
				q.resultsFile(), len(saved), released, sequenceFolder)
		}
	}
	files, err := filepath.Glob(filepath.Join(sequenceFolder, "*.results"))
	if err != nil || len(files) != len(sequences) {
		t.Errorf("got %d files of results and the error %v, want one for each of %d sequences", len(files), err,
			len(sequences))
	}
}

// releasedLevel returns the highest feature level in the snapshots of past releases.
func releasedLevel(t *testing.T) (level uint32) {
	t.Helper()
	files, err := filepath.Glob(golden("[0-9]*", ".snapshot"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d snapshots of releases, %v", len(files), err)
	}
	for _, file := range files {
		s, err := storage.Restore(bytes.NewReader(read(t, file)))
		if err != nil {
			t.Fatal(err)
		}
		level = max(level, storage.ViewOf(s).Level())
	}
	return level
}
