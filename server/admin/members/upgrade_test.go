package members

import (
	"strings"
	"testing"
)

// A cluster that has skipped releases cannot go back to the release that it has come from.
func TestOutlook_NamesTheWayBack(t *testing.T) {
	for level, want := range map[uint32]string{
		11: "you can go back to the previous release",
		10: "going back further needs a backup from that older release",
	} {
		if got := (levelSupport{common: 12, most: 12}).outlook(level); !strings.HasSuffix(got, want) {
			t.Errorf("level %d: got %q, want the ending %q", level, got, want)
		}
	}
}
