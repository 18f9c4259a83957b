package redundancy

import "testing"

func TestSucceed_P1(t *testing.T) {
	for name, c := range map[string]struct {
		old          []OldNode
		used, unused Succession
	}{
		"nobody answers":        {nil, Warn, Warn},
		"one node returns":      {[]OldNode{{Current: true}}, Replace, Await},
		"a quorum returns":      {[]OldNode{{Current: true, Quorum: true, Seconds: 3}}, Replace, GiveWay},
		"an older image":        {[]OldNode{{Quorum: true, Seconds: 3}}, Replace, Replace},
		"it has stopped":        {[]OldNode{{Current: true, Stopped: true}}, Warn, Warn},
		"one was serving":       {[]OldNode{{Current: true}, {Current: true, ServedThen: true}}, Warn, Warn},
		"it has served as long": {[]OldNode{{Current: true, Quorum: true, Seconds: 95}}, Warn, GiveWay},
	} {
		used := Succeed(c.old, false, 100)
		unused := Succeed(c.old, true, 0)
		if used != c.used || unused != c.unused {
			t.Errorf("%s: got %d with clients and %d without, want %d and %d", name, used, unused, c.used, c.unused)
		}
	}
}
