package node

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/outputhealth"
	"port67/internal/wallclock"
	"port67/storage/membership/condition"
)

const (
	// readyEvery is the interval at which the ready file is written. Programs that watch the file treat a node
	// as hung or killed if the file is three seconds old.
	readyEvery = time.Second
	// readyLinger is the time for which a stopping node keeps answering after it has removed its ready file, so
	// that routing daemons can notice and withdraw their routes.
	readyLinger = 3 * time.Second
)

// readiness reports whether clients should be sent to this node: at /readyz, and through a file for routing
// daemons.
type readiness struct {
	file string       // exists and is updated while the node is ready; empty: no file
	why  func() error // why the node does not serve all clients
	log  *slog.Logger

	stopping atomic.Bool
	showing  sync.Mutex
	health   outputhealth.Health // of the file
}

// withInterfaces adds a finding to c if interfaces are named, and none of them is served. A node that lacks
// only some interfaces stays ready, because a link that is missing on all nodes must not take the whole
// cluster out of service.
func withInterfaces(c condition.Member, named []string, unserved map[string]string) condition.Member {
	if len(named) == 0 || slices.ContainsFunc(named, func(name string) bool { return unserved[name] == "" }) {
		return c
	}
	return c.With(condition.Unreached, "no interface is served: "+named[0]+": "+unserved[named[0]])
}

// check returns the reason why no clients should be sent to this node, or nil if it is ready.
func (r *readiness) check() error {
	if r.stopping.Load() {
		return errors.New("this node is stopping; the other nodes serve its clients")
	}
	return r.why()
}

// show writes the file if the node is ready, and removes it if not.
func (r *readiness) show() error {
	if r.file == "" {
		return nil
	}
	r.showing.Lock()
	defer r.showing.Unlock()
	if r.check() == nil {
		return os.WriteFile(r.file, []byte("ready\n"), 0o644)
	}
	if err := os.Remove(r.file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// stop marks the node as not ready, so that no more clients are sent to it. It waits for the file for at
// most readyEvery, because the handover must not depend on the file.
func (r *readiness) stop() error {
	r.stopping.Store(true)
	shown := make(chan error, 1)
	go func() { shown <- r.show() }()
	select {
	case err := <-shown:
		return err
	case <-time.After(readyEvery):
		r.log.Warn("ready file could not be removed, because its file system hangs", "file", r.file,
			"remedy", "set a ready-file below /run in the node file")
		return nil
	}
}

// run keeps the ready file up to date until ctx is canceled.
func (r *readiness) run(ctx context.Context) error {
	for {
		r.health.Begin()
		if err := r.show(); r.health.End(err) {
			r.log.Warn("ready file could not be updated; routing daemons use the old state", "error",
				err, "remedy", "check the owner of its folder, or set another ready-file in the node file")
		}
		select {
		case <-ctx.Done():
			return r.stop()
		case <-wallclock.After(readyEvery):
		}
	}
}

// leave marks the node as not ready, and then hands over its work. With a ready file it takes at least
// readyLinger, unless ctx is canceled.
func (r *readiness) leave(ctx context.Context, handOver func(context.Context) error) error {
	lingered := time.After(readyLinger)
	err := errors.Join(r.stop(), handOver(ctx))
	if r.file != "" {
		select {
		case <-lingered:
		case <-ctx.Done():
		}
	}
	return err
}
