package api

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"port67/storage"
)

// slowCluster needs 20 s to prepare a command. Like a real node, it proposes nothing after the deadline.
type slowCluster struct{ Cluster }

func (slowCluster) Read(func(storage.View)) {}

func (slowCluster) Propose(ctx context.Context, _ storage.Command) (storage.Result, error) {
	if end, ok := ctx.Deadline(); ok && time.Until(end) < 20*time.Second {
		return storage.Result{}, storage.ErrNoLeader
	}
	return storage.Result{}, nil
}

func TestPropose_WaitsLongerForALargeConfiguration(t *testing.T) {
	b := Backend{Cluster: AuditedCluster{Cluster: slowCluster{}}, Log: slog.New(slog.DiscardHandler)}
	for size, want := range map[int]error{1 << 10: storage.ErrNoLeader, 6 << 20: nil} {
		_, err := b.Propose(t.Context(), SubjectConfig, storage.SetConfig{Source: strings.Repeat("#", size)})
		if !errors.Is(err, want) {
			t.Errorf("%d bytes: got the error %v, want %v", size, err, want)
		}
	}
}
