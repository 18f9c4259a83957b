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

	"port67/test/compat/replies"
)

// comparisonData is the folder with the site, the questions and the allowed differences.
const comparisonData = "testdata/releases/"

// comparisonPatience is the longest wait for an answer that must come.
const comparisonPatience = time.Minute

// The last release makes a site, and opens a copy. This source opens two more copies, and finalizes the
// upgrade of the second. All copies must give the same answers (design/testing.md#comparison-of-releases).
//
//lab:quick
func TestUpgrade_P16_SameAnswers(t *testing.T) {
	last := releases(t)[0]
	old := newSiteCopy(t, last.build(t), last.program(t, "dhcpctl"))
	unfinalized, finalized := newUpgradedCopy(t, replies.Unfinalized), newUpgradedCopy(t, replies.Finalized)
	history, questions := readQuestions(t, "history.txt"), readQuestions(t, "questions.txt")
	checkEverythingIsPlayed(t, last, questions)

	archive := old.makeSite(history)
	c := comparison{t: t, old: old, upgraded: []*upgradedCopy{unfinalized, finalized}, opened: time.Now()}
	copies := []*siteCopy{old, unfinalized.siteCopy, finalized.siteCopy}
	for _, s := range copies {
		s.open(archive)
	}
	for _, s := range copies {
		s.must(s.WaitServing(t.Context(), 1))
	}
	finalized.finalize()
	for _, q := range questions {
		c.compare(q)
	}
	for _, u := range c.upgraded {
		for _, fault := range u.rules.Unused() {
			t.Errorf("%s: %s", u.stage, fault)
		}
		t.Logf("FIGURE comparison with %s, %s: %d questions in %v, %d corrections", last.version, u.stage,
			len(questions), time.Since(c.opened).Round(time.Second), len(u.rules.Corrections))
	}
}

// upgradedCopy is a copy of the site that this source serves, with the differences that its stage allows.
type upgradedCopy struct {
	*siteCopy
	stage replies.Stage
	rules replies.Rules
}

func newUpgradedCopy(t *testing.T, stage replies.Stage) *upgradedCopy {
	t.Helper()
	u := &upgradedCopy{siteCopy: newSiteCopy(t, "", ""), stage: stage}
	readComparisonYAML(t, "masks.yaml", &u.rules.Masks)
	readComparisonYAML(t, "corrections.yaml", &u.rules.Corrections)
	u.rules.LimitTo(stage)
	return u
}

// comparison asks all copies side by side.
type comparison struct {
	t        *testing.T
	old      *siteCopy
	upgraded []*upgradedCopy
	opened   time.Time
}

// compare asks all copies a question. A node updates its alarms, histories and counters in the background,
// so a question that only reads is repeated until the answers agree.
func (c *comparison) compare(q question) {
	err := c.askAll(q)
	if err != nil && q.reads && !c.t.Failed() {
		err = Poll(c.t.Context(), "equal answers", comparisonPatience, func(context.Context) error {
			return c.askAll(q)
		})
	}
	if err != nil {
		c.t.Errorf("%s: %s\n%v", q.place, q.text, err)
	}
	for _, u := range c.upgraded {
		if !u.node.Running() {
			c.t.Fatalf("%s: the node of the %s copy has ended", q.place, u.stage)
		}
	}
}

func (c *comparison) askAll(q question) (err error) {
	got, failures := make([]any, len(c.upgraded)), make([]error, len(c.upgraded))
	var asking sync.WaitGroup
	for i, u := range c.upgraded {
		asking.Go(func() { got[i], failures[i] = u.ask(q) })
	}
	old, _ := c.old.ask(q) // A failure is part of the answer.
	asking.Wait()
	slack := time.Since(c.opened) + time.Second // The copies cannot differ by more time than they have existed.
	for i, u := range c.upgraded {
		if failures[i] != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", u.stage, failures[i]))
		}
		for _, fault := range u.rules.Compare(q.text, old, got[i], slack) {
			err = errors.Join(err, fmt.Errorf("%s: %s", u.stage, fault))
		}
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
