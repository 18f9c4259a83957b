package logcodec_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// levelHeading begins the outcomes of a level in a file of results.
const levelHeading = "level %d release %s sequence %s\n"

// savedLevel holds the outcomes that a release has given for the steps of a sequence at one level.
type savedLevel struct {
	release  string
	outcomes []outcome
}

func (q *sequence) resultsFile() string { return filepath.Join(sequenceFolder, q.name+".results") }

// readResults returns the file of results, and its levels from 1 on. Both are empty for a new sequence.
func (q *sequence) readResults(t *testing.T) (text string, levels []savedLevel) {
	t.Helper()
	content, err := os.ReadFile(q.resultsFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	below := make([]outcome, len(q.steps))
	for lines := strings.SplitAfter(string(content), "\n"); lines[0] != ""; lines = lines[1+len(q.steps):] {
		var saved savedLevel
		var level int
		var fingerprint string
		_, err := fmt.Sscanf(lines[0], levelHeading, &level, &saved.release, &fingerprint)
		if err == nil && fingerprint != q.fingerprint {
			t.Fatalf("%s.steps has changed since release %s saved its results: undo the change, and put new steps "+
				"into a new sequence", q.name, saved.release)
		}
		if err != nil || level != len(levels)+1 || len(lines) < 2+len(q.steps) {
			t.Fatalf("%s is damaged at level %d", q.resultsFile(), len(levels)+1)
		}
		for i := range q.steps {
			saved.outcomes = append(saved.outcomes, parseOutcome(lines[1+i], below[i]))
		}
		below = saved.outcomes
		levels = append(levels, saved)
	}
	return string(content), levels
}

// parseOutcome returns the outcome of a step from its line, and from its outcome at the level below.
func parseOutcome(line string, below outcome) outcome {
	o := outcome{}
	maps.Copy(o, below)
	for word := range strings.FieldsSeq(line) {
		if name, value, ok := strings.Cut(word, "="); ok {
			o[name] = value
		}
	}
	return o
}

// formatLevel returns the text for a level in the file of results. It has only the values that differ from
// those at the level below, so that a release adds little, and the text shows what a level has changed.
func (q *sequence) formatLevel(level uint32, release string, below, outcomes []outcome) string {
	var b strings.Builder
	fmt.Fprintf(&b, levelHeading, level, release, q.fingerprint)
	for i, o := range outcomes {
		b.WriteString(strconv.Itoa(i + 1))
		for _, name := range differing(below[i], o) {
			fmt.Fprintf(&b, " %s=%s", name, o[name])
		}
		b.WriteString("\n")
	}
	return b.String()
}
