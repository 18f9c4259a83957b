package notify

import (
	"testing"

	"port67/storage/config"
	"port67/storage/history"
)

func TestWants_ImportedLeasesOnlyOnRequest(t *testing.T) {
	imported := &history.Entry{Event: history.Event{What: history.Imported}}
	for _, c := range []struct {
		events []config.EventKind
		want   bool
	}{
		{nil, false},
		{[]config.EventKind{config.EventLease, config.EventRenewal}, false},
		{[]config.EventKind{config.EventImport}, true},
	} {
		if got := Wants(&config.Receiver{Events: c.events}, imported); got != c.want {
			t.Errorf("events %v: got %t, want %t", c.events, got, c.want)
		}
	}
}
