package findings

import (
	"testing"

	adminv1 "port67/proto/admin/v1"
)

func TestUnconfigured(t *testing.T) {
	type status = adminv1.GetStatusResponse
	for name, c := range map[string]struct {
		change func(*status)
		want   bool
	}{
		"a new cluster":           {func(*status) {}, true},
		"a configuration":         {func(s *status) { s.Revision = 1 }, false},
		"no quorum":               {func(s *status) { s.HasQuorum = false }, false},
		"a node that catches up":  {func(s *status) { s.CommitIndex = 9 }, false},
		"a node that just joined": {func(s *status) { s.AppliedIndex, s.CommitIndex = 0, 0 }, false},
	} {
		s := &status{HasQuorum: true, AppliedIndex: 5, CommitIndex: 5}
		c.change(s)
		if got := Unconfigured(s); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
