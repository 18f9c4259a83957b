package main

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

	"port67/internal/beat"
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
}

// readinessInput holds the facts about a node that determine its readiness.
type readinessInput struct {
	name       string // the node's name
	trouble    string // why the node does not serve; empty if it does
	unheard    string // why the node receives no messages from clients; empty if it may receive some
	configured bool   // the node has a configuration
	inTouch    bool   // the node is in contact with the leader
	alone      bool   // the node serves reserved devices without a quorum
	drained    bool   // the node should have no clients
	shares     bool   // the node has a share of the addresses
	witness    bool   // the node only has to follow a leader
}

// unready returns the reason why the node does not serve all clients, or nil. A node without contact with the
// leader renews leases but cannot serve new clients, so clients should be sent to another node.
func (s readinessInput) unready() error {
	switch {
	case s.trouble != "":
		return errors.New(s.trouble)
	case s.witness && s.inTouch:
		return nil
	case s.witness:
		return errors.New("no contact with the leader: this witness does not count towards the quorum")
	case s.unheard != "":
		return errors.New(s.unheard)
	case s.alone:
		return errors.New("no contact with the leader: reserved devices are served, but other new clients are not")
	case !s.configured && !s.inTouch:
		return errors.New("no contact with the leader: this node has not applied the log yet, and " +
			"serves no clients")
	case !s.configured:
		return errors.New("no configuration: apply one with dhcpctl config apply FILE")
	case !s.inTouch:
		return errors.New("no contact with the leader: leases are renewed, but new clients get no address here")
	case s.drained:
		return errors.New("drained: the other nodes serve this node's clients; dhcpctl node undrain " + s.name +
			" gives it clients again")
	case !s.shares:
		return errors.New("no share of the addresses yet: the leader assigns one as soon as this node is a voter " +
			"and has caught up with the log")
	}
	return nil
}

// whyUnheard returns the reason why none of the named interfaces is served, or "" if one is served or none is
// named. A node that lacks only some interfaces stays ready, because a link that is missing on all nodes must
// not take the whole cluster out of service.
func whyUnheard(named []string, unserved map[string]string) string {
	if len(named) == 0 || slices.ContainsFunc(named, func(name string) bool { return unserved[name] == "" }) {
		return ""
	}
	return "no interface is served: " + named[0] + ": " + unserved[named[0]]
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
