// Package replies compares what two releases answer to the same question
// (design/testing.md#comparison-of-releases). This package is test machinery.
package replies

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Rules lists the differences that are allowed besides additions.
type Rules struct {
	Masks       []*Mask
	Corrections []*Correction
}

// Mask describes values that can differ although both releases are right.
type Mask struct {
	Why            string
	Only           Stage          // Without Only, the mask applies to both stages.
	Question, Path *regexp.Regexp // Without Question, the mask applies to all questions.
	// Part matches the part of the value that is ignored. Without Part, the value is a duration that changes
	// with the clock.
	Part *regexp.Regexp
	// Optional means that the value may be missing in one answer.
	Optional bool

	used bool
}

// Correction describes a wrong answer of the old release.
type Correction struct {
	Why       string
	Only      Stage // Without Only, the correction applies to both stages.
	Questions []string
	Right     map[string]string // the values that the new release must answer, by their paths

	used []string
}

// The values that stand for a missing name, and for a whole Open or Closed.
const (
	absent  = "(absent)"
	present = "(present)"
)

// pair holds the values that the releases have at one path.
type pair struct{ old, now string }

// Compare returns a sentence for each difference that the rules do not allow. Times may differ by slack.
func (r *Rules) Compare(question string, old, now any, slack time.Duration) []string {
	pairs := map[string]pair{}
	collect(pairs, "", old, now)
	var faults []string
	for _, c := range r.Corrections {
		if slices.Contains(c.Questions, question) {
			c.used = append(c.used, question)
			faults = append(faults, c.check(pairs)...)
		}
	}
	masks := slices.DeleteFunc(slices.Clone(r.Masks), func(m *Mask) bool {
		return m.Question != nil && !m.Question.MatchString(question)
	})
	for path, p := range pairs {
		if !p.agrees(path, masks, slack) {
			faults = append(faults, fmt.Sprintf("%s: got %#q, but the last release has %#q", path, p.now, p.old))
		}
	}
	slices.Sort(faults)
	return faults
}

// Unused returns a sentence for each rule that no call of Compare has applied.
func (r *Rules) Unused() (faults []string) {
	for _, m := range r.Masks {
		if !m.used && !m.Optional {
			faults = append(faults, fmt.Sprintf("no answer has the path %s: delete its mask", m.Path))
		}
	}
	for _, c := range r.Corrections {
		for _, question := range c.Questions {
			if !slices.Contains(c.used, question) {
				faults = append(faults, fmt.Sprintf("%q was not asked: delete its correction", question))
			}
		}
	}
	return faults
}

// check verifies the corrected values, and removes them from pairs.
func (c *Correction) check(pairs map[string]pair) (faults []string) {
	for path, right := range c.Right {
		p, found := pairs[path]
		if !found {
			p = pair{absent, absent}
		}
		delete(pairs, path)
		switch {
		case p.now != right:
			faults = append(faults, fmt.Sprintf("%s: got %#q, want %#q. %s", path, p.now, right, c.Why))
		case p.old == right:
			faults = append(faults, path+": the last release is right too, so delete the correction")
		}
	}
	return faults
}

// collect adds the values of two answers to pairs, except for additions.
func collect(pairs map[string]pair, path string, old, now any) {
	oldText, oldParts := split(old)
	nowText, nowParts := split(now)
	pairs[path] = pair{oldText, nowText}
	if oldParts == nil || nowParts == nil {
		return
	}
	names := maps.Clone(oldParts)
	if _, open := now.(Open); !open {
		maps.Copy(names, nowParts)
	}
	for name := range names {
		collect(pairs, path+"/"+name, oldParts[name], nowParts[name])
	}
}

func split(value any) (text string, parts map[string]any) {
	switch v := value.(type) {
	case nil:
		return absent, nil
	case Open:
		return present, v
	case Closed:
		return present, v
	}
	return fmt.Sprint(value), nil
}

// agrees reports whether the values are equal, apart from masks and from the passing of time.
func (p pair) agrees(path string, masks []*Mask, slack time.Duration) bool {
	missing := p.old == absent || p.now == absent
	excused := false
	for _, m := range masks {
		if m.used && p.old == p.now || !m.Path.MatchString(path) {
			continue
		}
		m.used = true
		switch {
		case missing:
			excused = excused || m.Optional
		case m.Part != nil:
			p = pair{m.Part.ReplaceAllString(p.old, "…"), m.Part.ReplaceAllString(p.now, "…")}
		default:
			excused = excused || p.near(duration, parseDuration, slack)
		}
	}
	return excused || p.old == p.now || p.near(instant, parseInstant, slack)
}

var (
	instant  = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?|\b[12]\d{9}\b`)
	duration = regexp.MustCompile(`(\d+h)?(\d+m)?\d+(\.\d+)?(h|ms|m|s)?`)
)

// near reports whether the values differ only in the matches of re, each by at most slack.
func (p pair) near(re *regexp.Regexp, parse func(string) (time.Duration, error), slack time.Duration) bool {
	if !slices.Equal(re.Split(p.old, -1), re.Split(p.now, -1)) {
		return false
	}
	old, now := re.FindAllString(p.old, -1), re.FindAllString(p.now, -1)
	return slices.EqualFunc(old, now, func(a, b string) bool {
		x, errX := parse(a)
		y, errY := parse(b)
		return errX == nil && errY == nil && (x-y).Abs() <= slack
	})
}

// parseInstant reads a date with a time, or Unix seconds.
func parseInstant(text string) (time.Duration, error) {
	if !strings.Contains(text, "-") {
		return parseDuration(text)
	}
	t, err := time.Parse(time.DateTime, strings.Replace(text, "T", " ", 1))
	return t.Sub(time.Unix(0, 0)), err
}

// parseDuration reads a number without a unit as seconds.
func parseDuration(text string) (time.Duration, error) {
	if !strings.ContainsAny(text, "hms") {
		text += "s"
	}
	return time.ParseDuration(text)
}
