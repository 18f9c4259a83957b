package alarms

import (
	"strings"
	"testing"

	"port67/server/admin/localstore"
	"port67/storage"
	"port67/storage/membership"
)

// The kind of the alarm follows the percentage. Its text says that leases stop only if the node reports so.
func TestAddDisk(t *testing.T) {
	for _, c := range []struct {
		free       uint64
		stopped    bool
		kind, text string
	}{
		{14 << 30, false, "disk_low", "filling up"},
		{9 << 30, false, "disk_full", "nearly full"},
		{100 << 20, true, "disk_full", "too full for new leases"},
	} {
		st := &membership.Status{Self: "a", Members: []membership.Member{
			{Node: storage.Node{ID: "a"}, DiskLow: c.stopped}, {Node: storage.Node{ID: "b"}, DiskLow: true},
		}}
		st.Disk.Free, st.Disk.Total = c.free, 100<<30
		alarms, ev := raised{}, &Evaluator{Memory: &localstore.Store{}}
		ev.addDisk(alarms, st, "n1")
		if a := alarms["disk space of n1"]; a.GetKind() != c.kind || !strings.HasPrefix(a.GetText(), c.text) {
			t.Errorf("%d MiB free: got %v, want %s: %s", c.free>>20, a, c.kind, c.text)
		}
	}
}
