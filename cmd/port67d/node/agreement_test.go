package node

import (
	"testing"
	"time"

	"port67/storage/membership"
)

func TestAdminAddr(t *testing.T) {
	for _, c := range []struct{ listen, want string }{
		{"", ""}, {"10.67.9.2:6702", "10.67.9.2:6702"}, {":6702", "n1.example.org:6702"},
		{"0.0.0.0:6702", "n1.example.org:6702"}, {"[::]:6702", "n1.example.org:6702"},
	} {
		s := Settings{AdminListen: c.listen, PeerAdvertise: "n1.example.org:6701"}
		if got := Info(s, "", nil).AdminAddr; got != c.want {
			t.Errorf("admin.listen %q: others reach it at %q, want %q", c.listen, got, c.want)
		}
	}
}

// The snapshot age is reported as soon as there is a snapshot, even if the snapshot's time is in the future.
func TestStatsOf_SnapshotAge(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for name, tt := range map[string]struct {
		at   time.Time
		want time.Duration
	}{
		"none yet":          {time.Time{}, -1},
		"a minute ago":      {now.Add(-time.Minute), time.Minute},
		"clock set back":    {now.Add(time.Hour), 0},
		"at this very time": {now, 0},
	} {
		if got := statsOf(membership.Status{SnapshotAt: tt.at}, now).SnapshotAge; got != tt.want {
			t.Errorf("%s: age %v, want %v", name, got, tt.want)
		}
	}
}
