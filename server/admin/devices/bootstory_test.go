package devices

import (
	"strings"
	"testing"

	"port67/internal/humanize"
	adminv1 "port67/proto/admin/v1"
)

// The names that a boot loader tries in vain are left out once it has found its file.
func TestBootStory_OmitsMissesBeforeASuccess(t *testing.T) {
	var all []*adminv1.BootFetch
	for _, f := range [][2]string{{"a", "sent"}, {"b", "refused"}, {"c", "sent"}, {"d", "refused"}} {
		all = append(all, &adminv1.BootFetch{Node: "n1", Protocol: "TFTP", File: f[0], Result: f[1], Reason: "why"})
	}
	const want = "Fetched a from n1 (TFTP) 0 s ago. Fetched c from n1 (TFTP) 0 s ago. Asked n1 for d (TFTP) 0 s ago: why."
	steps := bootSteps(all)
	got := strings.Join(humanize.Each(steps, (*adminv1.BootStep).GetText), " ")
	if got != want || steps[2].GetResult() != "refused" {
		t.Errorf("got %v, want %q with a refused last step", steps, want)
	}
}
