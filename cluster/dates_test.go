package cluster

import (
	"testing"
	"time"

	"port67/storage"
)

// A cluster whose calendar is three days behind looks as if it had been off for that time.
func TestCalendar_FollowsTheLeadersClock(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	m.info.Level = storage.Level
	if _, err := Found(m.dir, m.info, nil); err != nil {
		t.Fatal(err)
	}
	m.start()
	eventually(t, "leadership", m.Leads)
	m.Read(func(v storage.View) {
		if v.Calendar() == nil {
			t.Error("the leader serves without a calendar")
		}
	})
	m.mustPropose(storage.Checkpoint{Wall: time.Now().AddDate(0, 0, -3).Unix()})
	eventually(t, "a new period", func() bool {
		lacks, _ := m.compareCalendar()
		return m.Leads() && !lacks
	})
}
