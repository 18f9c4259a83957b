//go:build lab

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"port67/internal/test/answers"
)

// comparisonData is the folder with the site, the questions and the allowed differences.
const comparisonData = "testdata/releases/"

// comparisonPatience is the longest wait for an answer that must come.
const comparisonPatience = time.Minute

// The last release makes a site. That release and this source then each open a copy, and must give the same
// answers (design/testing.md#comparison-of-releases).
//
//lab:quick
func TestUpgrade_P16_SameAnswers(t *testing.T) {
	last := releases(t)[0]
	old := newSiteCopy(t, last.build(t), last.program(t, "dhcpctl"))
	now := newSiteCopy(t, "", "")
	history, questions := readQuestions(t, "history.txt"), readQuestions(t, "questions.txt")
	checkEverythingIsPlayed(t, last, questions)
	c := comparison{t: t, old: old, now: now}
	readComparisonYAML(t, "masks.yaml", &c.rules.Masks)
	readComparisonYAML(t, "corrections.yaml", &c.rules.Corrections)

	archive := old.makeSite(history)
	c.opened = time.Now()
	old.open(archive)
	now.open(archive)
	old.must(old.WaitServing(t.Context(), 1))
	now.must(now.WaitServing(t.Context(), 1))
	for _, q := range questions {
		c.compare(q)
		if !now.node.Running() {
			t.Fatalf("%s: the node of this source has ended", q.place)
		}
	}
	for _, fault := range c.rules.Unused() {
		t.Error(fault)
	}
	t.Logf("FIGURE comparison with %s: %d questions in %v, %d corrections", last.version, len(questions),
		time.Since(c.opened).Round(time.Second), len(c.rules.Corrections))
}

// comparison asks two releases side by side.
type comparison struct {
	t        *testing.T
	old, now *siteCopy
	rules    answers.Rules
	opened   time.Time
}

// compare asks both releases a question. A node updates its alarms, histories and counters in the background,
// so a question that only reads is repeated until the answers agree.
func (c *comparison) compare(q question) {
	err := c.askBoth(q)
	if err != nil && q.reads && !c.t.Failed() {
		err = Poll(c.t.Context(), "equal answers", comparisonPatience, func(context.Context) error {
			return c.askBoth(q)
		})
	}
	if err != nil {
		c.t.Errorf("%s: %s\n%v", q.place, q.text, err)
	}
}

func (c *comparison) askBoth(q question) error {
	var old any
	var asking sync.WaitGroup
	asking.Go(func() { old, _ = c.old.ask(q) }) // A failure is part of the answer.
	now, err := c.now.ask(q)
	asking.Wait()
	// The copies cannot differ by more time than they have existed.
	for _, fault := range c.rules.Compare(q.text, old, now, time.Since(c.opened)+time.Second) {
		err = errors.Join(err, errors.New(fault))
	}
	return err
}

// question is a line of history.txt or questions.txt. The top of questions.txt explains the syntax.
type question struct {
	place, text  string
	fails, reads bool
	await        *regexp.Regexp
}

func readQuestions(t *testing.T, file string) (list []question) {
	t.Helper()
	for i, line := range strings.Split(readComparisonFile(t, file), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		q := question{place: fmt.Sprintf("%s:%d", file, i+1)}
		line, q.fails = strings.CutPrefix(line, "! ")
		line, q.reads = strings.CutPrefix(line, "? ")
		line, awaited, waits := strings.Cut(line, " => ")
		if waits {
			q.await = regexp.MustCompile(awaited)
		}
		q.reads = q.reads || waits || strings.HasPrefix(line, "GET ")
		q.text = line
		command, formats, several := strings.Cut(line, " -o {")
		if !several {
			list = append(list, q)
			continue
		}
		for format := range strings.SplitSeq(strings.TrimSuffix(formats, "}"), ",") {
			q.text = command + " -o " + format
			list = append(list, q)
		}
	}
	return list
}

func readComparisonFile(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(comparisonData, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func readComparisonYAML(t *testing.T, file string, into any) {
	t.Helper()
	if err := yaml.UnmarshalWithOptions([]byte(readComparisonFile(t, file)), into, yaml.Strict()); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
}
