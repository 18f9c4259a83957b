package configchange

import (
	"testing"

	adminv1 "port67/proto/admin/v1"
)

func TestIncomplete_OnlyIfAnAddressMayBeLost(t *testing.T) {
	for reason, want := range map[string]bool{"no_message": false, "unshown_value": false, "time_limit": true} {
		if got := incomplete(&adminv1.Rehearsal{NotPlayed: []*adminv1.UnplayedClients{{Reason: reason}}}); got != want {
			t.Errorf("%s: got %v, want %v", reason, got, want)
		}
	}
	if !incomplete(&adminv1.Rehearsal{Failure: "busy"}) {
		t.Error("a failed rehearsal counts as complete")
	}
}
