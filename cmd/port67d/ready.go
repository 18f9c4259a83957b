package main

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"port67/internal/beat"
)

const (
	// readyEvery is how often the ready file is written. Who watches it takes one that is three seconds old
	// for that of a node that hangs or was killed.
	readyEvery = time.Second
	// readyLinger is how long a node that is stopped answers on without its ready file, until who watches has
	// noticed and routes lead elsewhere.
	readyLinger = 3 * time.Second
)

// readiness says whether clients should be sent to this node: at /readyz, and by a file for routing daemons.
type readiness struct {
	file string       // there and fresh while the node is ready; empty: none is wanted
	why  func() error // why the node does not serve all clients
	log  *slog.Logger

	stopping atomic.Bool
	showing  sync.Mutex
}

// standing is how a node stands in its cluster.
type standing struct {
	name       string // of the node
	trouble    string // why it does not serve; empty if it does
	configured bool   // it has a configuration
	inTouch    bool   // with the leader
	drained    bool   // it is to be left without clients
	shares     bool   // a part of the addresses is its own
}

// unready says why a node that stands so does not serve all clients. One that has lost touch with the leader
// renews leases, but gives new clients nothing: they had better go to another.
func (s standing) unready() error {
	switch {
	case s.trouble != "":
		return errors.New(s.trouble)
	case !s.configured && !s.inTouch:
		return errors.New("out of touch with the leader: this node has not applied the log yet, and serves no client")
	case !s.configured:
		return errors.New("no configuration: apply one with dhcpctl config apply FILE")
	case !s.inTouch:
		return errors.New("out of touch with the leader: leases are renewed, but new clients get no address here")
	case s.drained:
		return errors.New("drained: the other nodes have its clients; dhcpctl node undrain " + s.name +
			" gives it some again")
	case !s.shares:
		return errors.New("no part of the addresses yet: the leader gives this node one as soon as it votes " +
			"and keeps up")
	}
	return nil
}

// check says why no clients should be sent here; nil if they should.
func (r *readiness) check() error {
	if r.stopping.Load() {
		return errors.New("this node is being stopped; the others have its clients")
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

// stop has no more clients sent here.
func (r *readiness) stop() error {
	r.stopping.Store(true)
	return r.show()
}

// run keeps the file true until ctx ends.
func (r *readiness) run(ctx context.Context) error {
	told := ""
	for {
		trouble := ""
		if err := r.show(); err != nil {
			trouble = err.Error()
		}
		if trouble != told && trouble != "" {
			r.log.Warn("ready file could not be updated; routing daemons use the old state", "error",
				trouble, "remedy", "check the owner of its folder, or set another ready-file in the node file")
		}
		told = trouble
		select {
		case <-ctx.Done():
			return r.stop()
		case <-beat.After(readyEvery):
		}
	}
}

// leave has clients sent elsewhere, and then this node's work handed over. With a ready file that takes
// readyLinger at least, unless ctx ends.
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
