package cluster

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

// TestRaftLogger_DeadNode: a node that is dead for hours does not fill the log of the leader, which calls it
// five times per second. If another node dies in the meantime, that is still logged.
func TestRaftLogger_DeadNode(t *testing.T) {
	var out bytes.Buffer
	logger := raftLogger(slog.New(slog.NewTextHandler(&out, nil)))
	for range 100 {
		logger.Error("failed to heartbeat to", "peer", "n2", "error", "no route")
		logger.Error("failed to heartbeat to", "peer", "n3", "error", "no route")
	}
	if n := strings.Count(out.String(), "\n"); n != 2 {
		t.Errorf("%d lines about two dead nodes, want one each", n)
	}
}
