package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"port67/storage"
	"port67/storage/disk"
)

// awaitEvery is the interval at which await checks the data folder.
const awaitEvery = 500 * time.Millisecond

// await waits until the data folder dir contains a node and the process that created it has released the
// lock. It returns false if a signal arrives first.
func await(ctx context.Context, dir string, log *slog.Logger) (bool, error) {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	defer stop()
	ticks := time.NewTicker(awaitEvery)
	defer ticks.Stop()
	for waiting := false; ; {
		f, err := disk.Open(dir, storage.Level)
		switch {
		case err == nil:
			return true, f.Close()
		case errors.Is(err, disk.ErrNone):
			if !waiting {
				log.Info("waiting for port67d init or join", "reason", err)
			}
			waiting = true
		case !waiting || !errors.Is(err, disk.ErrInUse):
			return false, err
		}
		select {
		case <-ctx.Done():
			return false, nil
		case <-ticks.C:
		}
	}
}
