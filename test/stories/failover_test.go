package stories

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"port67/storage"
	"port67/storage/lease"
)

// kill ends the process alone, so its kernel closes the connections and refuses new ones.
func (m *machine) kill() (err error) {
	m.settings.Data, err = m.w.copyFolder(m.settings.Data)
	if p := m.running.Swap(nil); p != nil {
		p.peer.refuse(true)
		p.admin.switchOff()
		p.cancel()
	}
	return err
}

// feignDeath lets a running node look killed to all other nodes for a moment, as a firewall can.
func (m *machine) feignDeath() error { return m.refuseFor(300 * time.Millisecond) }

// dropConnections ends the connections of a node, which accepts new ones at once.
func (m *machine) dropConnections() error { return m.refuseFor(0) }

func (m *machine) refuseFor(d time.Duration) error {
	p := m.running.Load()
	if p == nil {
		return errDown
	}
	p.peer.refuse(true)
	pass(d)
	p.peer.refuse(false)
	return nil
}

func (w *world) failoverStep(verb string, args []string) error {
	switch verb {
	case "reject":
		return w.reject(args)
	case "replaced":
		return w.expectReplaced(strings.Join(args, " "))
	}
	want, err := strconv.ParseUint(strings.Join(args, " "), 10, 64)
	if err != nil {
		return err
	}
	return w.expectElections(want)
}

// reject puts a firewall between two machines that answers each packet with a reset.
func (w *world) reject(names []string) error {
	var addrs []string
	err := w.each(names, func(m *machine) error {
		addrs = append(addrs, m.settings.PeerListen.String())
		return nil
	})
	if err != nil || len(addrs) != 2 {
		return errors.Join(err, errors.New("this step takes two machines"))
	}
	w.net.reject(addrs[0], addrs[1])
	return nil
}

// expectElections checks the number of terms since the last step lead.
func (w *world) expectElections(want uint64) error {
	return w.onLeader(func(_ context.Context, p *process) error {
		if got := p.Cluster().Status().Term - w.ledTerm; got != want {
			w.end(fmt.Errorf("%d elections, want %d", got, want))
		}
		return nil
	})
}

// expectReplaced checks that within a time, all running nodes get a command committed, and all buckets leave
// the nodes that are down.
func (w *world) expectReplaced(within string) error {
	limit, err := time.ParseDuration(within)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for _, m := range w.machines {
		p := m.running.Load()
		if p == nil {
			continue
		}
		if _, err := p.Cluster().Propose(ctx, storage.Tick{}); err != nil {
			return fmt.Errorf("%s gets nothing committed: %w", m.name, err)
		}
		for w.downOwnsBuckets(p) {
			if ctx.Err() != nil {
				return fmt.Errorf("on %s, a node that is down still owns buckets", m.name)
			}
			pass(time.Millisecond)
		}
	}
	return nil
}

// downOwnsBuckets reports whether a node that is down owns buckets in the state of p.
func (w *world) downOwnsBuckets(p *process) bool {
	for _, m := range w.machines {
		if m.running.Load() != nil || m.settings.Data == "" {
			continue
		}
		if m.ownsBuckets(p) {
			return true
		}
	}
	return false
}

// ownsBuckets reports whether the machine's node owns buckets in the state of p.
func (m *machine) ownsBuckets(p *process) (owns bool) {
	id := m.seenBy(p).Node.ID
	p.Cluster().Read(func(v storage.View) { owns = v.BucketsOf(id) != lease.BucketSet{} })
	return owns
}

// expectBuckets checks that the machine's node keeps buckets while a new leader waits for its report.
func (m *machine) expectBuckets() error {
	for range 9 {
		for _, other := range m.w.machines {
			if p := other.running.Load(); p != nil && !m.ownsBuckets(p) {
				return fmt.Errorf("on %s, %s owns no buckets", other.name, m.name)
			}
		}
		pass(100 * time.Millisecond)
	}
	return nil
}
