package problems

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// docs/alarms.md has one row for each kind, with its title and severity, and no other rows.
func TestKinds_Document(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/alarms.md")
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile("(?m)^\\| [^|]+ \\| (critical|warning|notice)[a-z ]* \\| `\\w+` \\|").FindAllString(string(page), -1)
	var want []string
	for _, k := range alarmKinds {
		var levels []string
		for _, devices := range []uint32{0, 1000} {
			levels = append(levels, strings.ToLower(strings.TrimPrefix(k.effect.severity(devices).String(), "ALARM_SEVERITY_")))
		}
		want = append(want, fmt.Sprintf("| %s | %s | `%s` |", k.title, strings.Join(slices.Compact(levels), " or "), k.word))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the rows of docs/alarms.md begin with\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
