package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// leaveTime is the time for which a node tries to hand over its work before it stops anyway. A cluster
// without a quorum cannot accept the handover.
const leaveTime = 8 * time.Second

// stopWait is the maximum time for which a node waits for a component to stop. It is longer than the listener
// needs to complete its exchanges.
const stopWait = 5 * time.Second

// errStopNow stops all components at once, after a second signal.
var errStopNow = errors.New("second signal: stopped without draining")

// component is a component that runs until its context is canceled, and returns when it has stopped.
type component struct {
	name string
	run  func(context.Context) error
}

// lifecycle starts and stops the components of a node in the right order.
type lifecycle struct {
	agreement component   // stops last, so that exchanges in progress can be committed
	front     []component // listeners of all kinds
	aside     []component // background tasks; they stop together with front
	// leave hands buckets and leadership to the other nodes.
	leave func(context.Context) error
	tell  func(states string) error // notifies the service manager
	log   *slog.Logger
}

// run runs all components until one fails or a signal arrives. After the first signal the node drains: it
// gives up its buckets, hands over leadership and flushes its queues. Then the listeners complete their
// exchanges and close, and finally the cluster node stops. A second signal stops everything at once.
func (l lifecycle) run(ctx context.Context, signals <-chan os.Signal) error {
	group, ctx := errgroup.WithContext(ctx)
	back, stopBack := context.WithCancel(ctx)
	defer stopBack()
	front, stopFront := context.WithCancel(ctx)
	defer stopFront()
	var fronts sync.WaitGroup
	start := func(ctx context.Context, p component) {
		group.Go(func() error {
			if err := p.run(ctx); err != nil && !errors.Is(err, context.Canceled) {
				l.log.Error("node component failed", "part", p.name, "error", err)
				return err
			}
			return nil
		})
	}
	start(back, l.agreement)
	for _, p := range append(l.front, l.aside...) {
		fronts.Add(1)
		start(front, component{p.name, func(ctx context.Context) error {
			defer fronts.Done()
			return l.runOrAbandon(ctx, p)
		}})
	}
	group.Go(func() error {
		select {
		case <-ctx.Done():
			return nil
		case s := <-signals:
			l.log.Info("draining; a second signal stops at once", "signal", s.String())
		}
		return l.drain(ctx, signals, func() {
			stopFront()
			fronts.Wait()
			stopBack()
		})
	})
	// A service manager that does not read now still needs this message, or it would restart the node.
	for again := true; again; {
		again = errors.Is(l.notify("READY=1"), os.ErrDeadlineExceeded) && front.Err() == nil
	}
	return group.Wait()
}

// runOrAbandon runs p, and returns at most stopWait after ctx is canceled. A component that waits for a hung
// file must not keep the process from exiting.
func (l lifecycle) runOrAbandon(ctx context.Context, p component) error {
	ended := make(chan error, 1)
	go func() { ended <- p.run(ctx) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-ended:
		return err
	case <-time.After(stopWait):
		l.log.Warn("this node stops without waiting for a component that hangs", "part", p.name,
			"remedy", "check the disks, for instance with dmesg")
		return nil
	}
}

// drain hands over the node's work to the other nodes, and then calls stop. If another signal arrives, it
// returns errStopNow at once, which stops all components.
func (l lifecycle) drain(ctx context.Context, signals <-chan os.Signal, stop func()) error {
	_ = l.notify("STOPPING=1\nSTATUS=draining") // The node stops anyway.
	ctx, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := l.leave(ctx); err != nil {
			l.log.Warn("stopping before the handover is complete", "error", err)
		}
		stop()
	}()
	select {
	case <-done:
		l.log.Info("drained")
		return nil
	case <-signals:
		return errStopNow
	}
}

// notify sends states to the service manager, and logs the error that it returns.
func (l lifecycle) notify(states string) error {
	err := l.tell(states)
	if err != nil {
		l.log.Warn("cannot notify the service manager", "states", states, "error", err)
	}
	return err
}
