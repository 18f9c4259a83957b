package notify

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/alarms/alarmid"
	"port67/storage"
	"port67/storage/config"
)

const (
	// deputyAfter is the time for which the quorum must be lost before a deputy says so. A node that has just
	// started, or was paused, finds the other nodes sooner.
	deputyAfter = 5 * time.Second
	// deputyPause is the interval between two attempts of a deputy, and deputyGrace is the time after the outage
	// for which it keeps trying.
	deputyPause = 5 * time.Second
	deputyGrace = 5 * time.Minute
)

// lostQuorum returns the alarm about a lost quorum if this node is the deputy that must report it, because
// there is no leader to do so. The deputy is the first running node that is not a witness.
func (n *Notifier) lostQuorum() *adminv1.Alarm {
	source := n.opt.Events
	a := source.Alarm(alarmid.QuorumSubject)
	if a == nil || a.GetMute() != nil || a.GetAge().AsDuration() < deputyAfter {
		return nil
	}
	var nodes []storage.Node
	n.opt.Reader.Read(func(v storage.View) { nodes = slices.Clone(v.Nodes()) })
	for i := range nodes {
		m := &nodes[i]
		absent := source.Alarm(alarmid.NodeSubject(m.Name)).GetKind() == alarmid.NodeNotResponding
		if m.Removed || m.Witness || absent {
			continue
		}
		if !slices.Contains(a.GetSeenBy(), m.Name) {
			return nil
		}
		a.Text = "as " + m.Name + " sees it: " + a.GetText() // The node may only be cut off.
		return a
	}
	return nil
}

// deputise reports the beginning and the end of an outage to all receivers, in goroutines of deliveries. It
// returns when the outage is over.
func (n *Notifier) deputise(ctx context.Context, a *adminv1.Alarm, deliveries *sync.WaitGroup) {
	over, noted := make(chan struct{}), n.noted()
	defer close(over)
	for name, spec := range n.wanted() {
		if !spec.config.Wants(config.EventAlarm) || noted[name].Stopped {
			continue
		}
		deliveries.Go(func() {
			if n.insist(ctx, &spec, a, over) {
				<-over
				n.insist(ctx, &spec, Cleared(a), over)
			}
		})
	}
	for wallclock.Wait(ctx, lookEvery) && n.opt.Events.Alarms()[alarmid.QuorumSubject] != "" {
	}
}

// insist sends an alarm to a receiver until it is accepted, and reports whether it was. It gives up
// deputyGrace after over was closed.
func (n *Notifier) insist(ctx context.Context, spec *receiverSpec, a *adminv1.Alarm, over <-chan struct{},
) bool {
	e := AlarmEvent(a)
	e.Id = fmt.Sprintf("alarm-quorum-%d-%t", a.GetStartTime().GetSeconds(), a.GetOver())
	for left := deputyGrace; ctx.Err() == nil && left > 0; wallclock.Sleep(ctx, deputyPause) {
		client, err := n.opt.Connect(&spec.config, spec.key)
		if err == nil {
			err = client.Send(ctx, []*adminv1.Event{e})
			client.Close()
		}
		if err == nil {
			n.opt.Observer.EventsTold(spec.config.Name, Told, 1)
			return true
		}
		n.opt.Observer.EventsTold(spec.config.Name, Failed, 1)
		select {
		case <-over:
			left -= deputyPause
		default:
		}
	}
	n.opt.Observer.EventsTold(spec.config.Name, Lost, 1)
	return false
}
