package journal

import (
	"testing"

	"port67/storage"
	"port67/storage/history"
	"port67/storage/lease"
)

// A node receives entries from before and after an outage late.
func TestDates_AcrossAnOutage(t *testing.T) {
	w := newWorld(t)
	var c *lease.Calendar
	w.SetCalendar(c.Note(100, 10_000).Note(500, 49_500))
	w.bind(1, 200, 1)
	w.Applied(2, storage.Entry{Commands: []storage.Command{storage.Extend{}}}, []storage.Result{bound(1, 1, 200)}, 600)
	_, _, page := w.find(history.Query{Addr: addr(1)})
	records, _, err := w.After(Place{})
	if err != nil || len(records) != 2 || len(page.Events) != 2 {
		t.Fatalf("got %v, %v, %v, want two events", page, records, err)
	}
	for i, want := range []int64{10_100, 49_600} {
		for _, e := range []history.Entry{records[i].Entry, page.Events[1-i]} {
			if start := e.Wall + int64(e.Start-e.Clock); e.Wall != want || start != 10_100 {
				t.Errorf("event %d at %d since %d, want at %d since 10100", i, e.Wall, start, want)
			}
		}
	}
}
