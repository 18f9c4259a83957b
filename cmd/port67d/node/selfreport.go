package node

import (
	"errors"

	"port67/server/admin"
	"port67/server/admin/alarms"
	"port67/server/admin/members"
	"port67/server/metrics"
	"port67/storage"
	"port67/storage/membership/condition"
)

// Read gives the metrics access to the replicated state.
func (n *Node) Read(f func(storage.View)) { n.cluster.Read(f) }

// alive is the liveness check. It always succeeds, because the process exits by itself after a fatal error.
func (n *Node) alive() error { return nil }

// Unready returns the reason why this node does not serve all clients, or nil if it does.
func (n *Node) Unready() error {
	if err := n.stuck(); err != nil { // This comes first, because the cause may also block the other checks.
		return err
	}
	c := withInterfaces(n.cluster.condition(), n.settings.Interfaces, n.listener.Unserved4())
	routing := n.sources.Comparison().Routing
	c = c.With(routing.Findings(), routing.Text())
	now := condition.Local{
		Member:        c,
		Name:          n.settings.Name,
		InTouch:       n.cluster.InTouch(),
		Drained:       n.cluster.Drained(),
		Shares:        n.cluster.Shares(),
		Witness:       n.settings.Witness,
		WithoutQuorum: n.NoQuorumCopy().Len() > 0,
	}
	n.cluster.Read(func(v storage.View) { now.Configured = v.Revision() > 0 })
	if err := now.Unready(); err != nil {
		return err
	}
	for _, i := range admin.Impairments(n.cluster, alarms.Exchanges{}) {
		if i.Kind == alarms.ImpairedCommits {
			return errors.New(i.Text)
		}
	}
	return nil
}

// stats returns this node's statistics for the metrics.
func (n *Node) stats() metrics.Stats {
	s := n.cluster.stats()
	s.LogDropped = n.logQueue.dropped.Load()
	if n.tracer != nil {
		s.SpansDropped = n.tracer.Dropped()
	}
	if n.leaseLog != nil {
		s.LeaseLogBehind = n.leaseLog.Behind()
	}
	return s
}

// traffic returns the message counters of the metrics for the admin API.
func (n *Node) traffic() []members.Traffic {
	var out []members.Traffic
	n.counts.Packets(func(kind, outcome string, count uint64) {
		out = append(out, members.Traffic{Type: kind, Outcome: outcome, Messages: count})
	})
	return out
}

// exchanges returns the exchange counters of the metrics for the admin API.
func (n *Node) exchanges() (e alarms.Exchanges) {
	e.Ended, e.Answered, e.AnswerTime = n.counts.Exchanges()
	e.Listener = n.listener
	return e
}

// examine checks this machine's disk, certificate and clock for the admin API.
func (n *Node) examine() (members.Examination, error) {
	room, took, err := n.cluster.ExamineDisk()
	if err != nil {
		return members.Examination{}, err
	}
	cert, err := n.cluster.Certificate(nil)
	if err != nil {
		return members.Examination{}, err
	}
	return members.Examination{
		DataFolder:         n.settings.Data,
		FreeBytes:          room.Free,
		TotalBytes:         room.Total,
		SyncTime:           took.Median,
		CertificateExpires: cert.Leaf.NotAfter,
		Time:               n.cluster.Time(),
	}, nil
}

// condition returns the condition of this node, as the status shows it.
func (a clusterAdapter) condition() condition.Member {
	s := a.Status()
	for _, m := range s.Members {
		if m.Node.ID == s.Self {
			return m.Condition()
		}
	}
	return condition.Member{}
}

// trouble returns the reason why this node must not serve clients, or "" if it may.
func (a clusterAdapter) trouble() string {
	if c := a.condition(); !c.Answers() {
		return c.Trouble()
	}
	return ""
}
