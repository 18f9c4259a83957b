package alarms

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// docs/alarms.md has one row for each kind, with its title, severity and page, and no other rows.
func TestKinds_Document(t *testing.T) {
	page, err := os.ReadFile("../../../docs/alarms.md")
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile("(?m)^\\| [^|]+ \\| (critical|warning|notice)[a-z ]* \\| `\\w+` \\|").FindAllString(string(page), -1)
	for i := range got { // The waiting devices decide about the other severities.
		got[i] = regexp.MustCompile(` or [a-z ]+ \|`).ReplaceAllString(got[i], " |")
	}
	var want []string
	for _, k := range alarmKinds {
		level := strings.ToLower(strings.TrimPrefix(k.effect.severity().String(), "ALARM_SEVERITY_"))
		if row := regexp.MustCompile("`" + k.word + "` \\|.*\\]\\(" + k.page + "\\) \\|"); !row.Match(page) {
			t.Errorf("the row of %s does not end in a link to %s", k.word, k.page)
		}
		want = append(want, fmt.Sprintf("| %s | %s | `%s` |", k.title, level, k.word))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the rows of docs/alarms.md begin with\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// The alert rules name only kinds that exist.
func TestKinds_InAlerts(t *testing.T) {
	rules, err := os.ReadFile("../../../ops/monitor/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	selectors := regexp.MustCompile(`kind=~?"([^"]+)"`).FindAllStringSubmatch(string(rules), -1)
	if len(selectors) == 0 {
		t.Fatal("no rule selects a kind")
	}
	for _, m := range selectors {
		for word := range strings.SplitSeq(m[1], "|") {
			if kindOf(&Alarm{Kind: word}) == unknownKind {
				t.Errorf("there is no kind %s", word)
			}
		}
	}
}
