package coverage

import (
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"port67/server/diag/delivery"
)

func TestSave_WritesLittle(t *testing.T) {
	now := time.Now()
	c := &Collector{Table: NewTable(nil, now), Path: filepath.Join(t.TempDir(), "f"), DiskTight: func() bool { return false }}
	hear := func(i byte) {
		agent := delivery.Origin{Relay: netip.AddrFrom4([4]byte{10, 1, i, 1})}
		c.Table.entries[agent] = &entry{Origin: agent, Evidence: Evidence{Last: now.UnixMilli()}}
	}
	for i := range byte(200) {
		hear(i)
	}
	for _, step := range []struct {
		name         string
		agent        byte // 0: none
		wait         time.Duration
		last, writes bool
	}{
		{"the first agents", 0, 0, false, true},
		{"an idle hour", 0, time.Hour, false, false},
		{"a known agent", 7, time.Minute, false, false},
		{"the end of the pause", 0, 3 * time.Minute, false, true},
		{"a new agent", 201, 3 * time.Second, false, true},
		{"a known agent before the stop", 7, 0, true, true},
	} {
		if step.agent != 0 {
			hear(step.agent)
		}
		now = now.Add(step.wait)
		c.save(now, step.last)
		if wrote := os.Remove(c.Path) == nil; wrote != step.writes {
			t.Errorf("%s: got a file: %v, want %v", step.name, wrote, step.writes)
		}
	}
}
