package metrics

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"port67/server"
	"port67/storage"
	"port67/storage/lease"
	"port67/storage/membership"
)

// Stats is a snapshot of a node's state in the cluster.
type Stats struct {
	Term         uint64
	CommitIndex  uint64
	AppliedIndex uint64
	// LagEntries is the number of committed entries that this node has not applied. On the leader, it is the lag
	// of the slowest follower.
	LagEntries uint64
	Leader     bool // this node is the leader
	// LeaderKnown is true if this node knows a leader.
	LeaderKnown bool
	Voters      int
	VotersAlive int
	// FailureTolerance is the number of voters that can still fail without losing the quorum, or −1 if the
	// quorum is lost.
	FailureTolerance int
	// Arbiter says whether one of two nodes can take over by itself.
	Arbiter membership.Arbiter
	// CommitTime is the usual time from a proposal of this node to its result, or 0 if it is unknown.
	CommitTime time.Duration
	// SnapshotAge is the time since the last snapshot of this node; negative if there is none.
	SnapshotAge time.Duration
	// HistoryLost is the number of log entries that are missing from this node's lease history.
	HistoryLost uint64
	// LeaseLogBehind is the time for which the lease log has been incomplete, or 0 if there is no lease log.
	LeaseLogBehind time.Duration
	// LogDropped is the number of log lines that the reader of the log did not get.
	LogDropped uint64
	// SpansDropped is the number of spans that the collector of traces did not get.
	SpansDropped uint64
	// LeaseQueries is the number of active leasequeries that are being answered.
	LeaseQueries int
	// DiskFree and DiskSize are the free and total bytes of the data folder's file system, or 0 if unknown.
	DiskFree, DiskSize uint64
	// CertificateLeft is the time until this node's certificate expires.
	CertificateLeft time.Duration
}

// Loss says what clients would notice if one node or one room failed.
type Loss struct {
	Node, Room string // one of them is empty
	QuorumLost bool
	Subnets    int // that would get no answer
}

// gauge is a metric that is read at every scrape.
type gauge struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

func newGauge(name, help string, labels ...string) gauge {
	return gauge{prometheus.NewDesc(namespace+"_"+name, help, labels, nil), prometheus.GaugeValue}
}

func newCounter(name, help string) gauge {
	g := newGauge(name, help)
	g.kind = prometheus.CounterValue
	return g
}

func (g gauge) send(to chan<- prometheus.Metric, v float64, labels ...string) {
	to <- prometheus.MustNewConstMetric(g.desc, g.kind, v, labels...)
}

// collector reads the replicated state and the node's Stats at each scrape.
type collector struct {
	reader   server.Reader
	stats    func() Stats
	forecast func() []Loss

	clock, index, revision, nodes, buckets, leases, anomalies, diverged gauge
	recovery                                                            gauge

	pools pools

	term, commit, applied, lag, leader, leaderKnown, voters, alive, tolerance, snapshotAge    gauge
	historyLost, leaseLog, logDropped, spansDropped, queries, diskFree, diskSize, certificate gauge
	commitTime, lossStops, lossSubnets                                                        gauge

	arbiter arbiterGauges
}

func newCollector(o *Options) *collector {
	return &collector{
		reader: o.Reader, stats: o.Stats, forecast: o.Losses,

		clock: newGauge("cluster_time_seconds", "Cluster time, which determines when leases expire. It is "+
			"unrelated to wall-clock time."),
		index:    newGauge("state_index", "Index of the last log entry that was applied to the replicated state."),
		revision: newGauge("config_revision", "Revision of the active configuration, or 0 if there is none."),
		nodes:    newGauge("nodes", "Nodes in the cluster, by whether they are drained.", "drained"),
		buckets:  newGauge("buckets", "Number of client buckets that each node serves, out of 256.", "node"),

		leases: newGauge("leases", "Leases in the replicated state, including expired ones."),
		anomalies: newCounter("anomalies_total",
			"Invalid commands in the Raft log, which were refused. The cause is a bug or a compromised "+
				"node."),
		diverged: newGauge("state_diverged",
			"1 if the state of this node has differed from the leader's after the same log entry."),

		recovery: newGauge("recovery_seconds",
			"Remaining time of the recovery after a restore, or 0. New clients get no address from a pool "+
				"until that pool has recovered."),

		pools:   newPools(),
		arbiter: newArbiterGauges(),

		term:   newGauge("raft_term", "Raft term."),
		commit: newGauge("raft_commit_index", "Index of the last log entry that is known to be committed."),
		applied: newGauge("raft_applied_index", "Index of the last log entry that Raft has passed on to be "+
			"applied."),
		lag: newGauge("raft_lag_entries",
			"Number of committed log entries that this node has not applied. On the leader, the lag of the "+
				"slowest voter."),
		leader:      newGauge("raft_leader", "1 if this node is the leader."),
		leaderKnown: newGauge("raft_leader_known", "1 if this node knows a leader."),
		voters:      newGauge("raft_voters", "Number of voting nodes."),
		alive:       newGauge("raft_voters_alive", "Number of voting nodes that are responding."),
		tolerance: newGauge("raft_failure_tolerance",
			"Number of voters that can still fail without losing the quorum, or -1 if the quorum is lost."),
		snapshotAge: newGauge("raft_snapshot_age_seconds", "Time since the last snapshot of this node."),
		historyLost: newCounter("history_lost_entries_total",
			"Log entries that are missing from the lease history of this node, for example because its disk "+
				"was full or too slow."),
		leaseLog: newGauge("lease_log_behind_seconds",
			"Time for which the lease log has been incomplete. A value of more than a few seconds means "+
				"that the lease log cannot be written."),
		logDropped: newCounter("log_dropped_lines_total",
			"Lines of the node's log that were dropped, because the reader of the log did not accept them."),
		spansDropped: newCounter("trace_dropped_spans_total",
			"Spans that were dropped, because the collector of traces did not accept them."),
		commitTime: newGauge("commit_time_seconds",
			"Median time from this node's last five proposals to their results, through whichever node leads."),
		lossStops: newGauge("loss_stops_leases",
			"1 if the failure of the node or of the room would stop new leases everywhere.", "node", "room"),
		lossSubnets: newGauge("loss_unserved_subnets",
			"Subnets whose clients would reach no other node if the node or the room failed.", "node", "room"),
		queries:  newGauge("active_leasequeries", "Active leasequeries that this node is answering."),
		diskFree: newGauge("disk_free_bytes", "Free space on the disk of the data folder."),
		diskSize: newGauge("disk_size_bytes", "Size of the disk of the data folder."),
		certificate: newGauge("certificate_left_seconds",
			"Time until the certificate of this node expires. The certificate is renewed when less than a "+
				"third of its lifetime is left."),
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	own := []gauge{
		c.clock, c.index, c.revision, c.nodes, c.buckets, c.leases, c.anomalies, c.diverged, c.recovery,
		c.term, c.commit, c.applied, c.lag, c.leader, c.leaderKnown,
		c.voters, c.alive, c.tolerance, c.snapshotAge, c.historyLost, c.leaseLog, c.queries,
		c.diskFree, c.diskSize, c.certificate, c.logDropped, c.spansDropped, c.commitTime, c.lossStops,
		c.lossSubnets, c.arbiter.ready, c.arbiter.fault, c.arbiter.tookOver,
	}
	for _, g := range append(own, c.pools.all()...) {
		to <- g.desc
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	if c.stats != nil {
		c.collectStats(to, c.stats())
	}
	if c.forecast != nil {
		for _, l := range c.forecast() {
			c.lossStops.send(to, oneIf(l.QuorumLost), l.Node, l.Room)
			c.lossSubnets.send(to, float64(l.Subnets), l.Node, l.Room)
		}
	}
	if c.reader != nil {
		s := c.read()
		c.collectState(to, &s)
		c.pools.collect(to, c.reader)
	}
}

func (c *collector) collectStats(to chan<- prometheus.Metric, s Stats) {
	c.term.send(to, float64(s.Term))
	c.commit.send(to, float64(s.CommitIndex))
	c.applied.send(to, float64(s.AppliedIndex))
	c.lag.send(to, float64(s.LagEntries))
	c.leader.send(to, oneIf(s.Leader))
	c.leaderKnown.send(to, oneIf(s.LeaderKnown))
	c.voters.send(to, float64(s.Voters))
	c.alive.send(to, float64(s.VotersAlive))
	c.tolerance.send(to, float64(s.FailureTolerance))
	c.arbiter.collect(to, &s.Arbiter)
	c.historyLost.send(to, float64(s.HistoryLost))
	c.leaseLog.send(to, s.LeaseLogBehind.Seconds())
	c.logDropped.send(to, float64(s.LogDropped))
	c.spansDropped.send(to, float64(s.SpansDropped))
	c.queries.send(to, float64(s.LeaseQueries))
	c.certificate.send(to, s.CertificateLeft.Seconds())
	if s.DiskSize > 0 {
		c.diskFree.send(to, float64(s.DiskFree))
		c.diskSize.send(to, float64(s.DiskSize))
	}
	if s.CommitTime > 0 {
		c.commitTime.send(to, s.CommitTime.Seconds())
	}
	if s.SnapshotAge >= 0 {
		c.snapshotAge.send(to, s.SnapshotAge.Seconds())
	}
}

// state holds the values that are read from the replicated state under one lock.
type state struct {
	clock, index, revision float64
	leases, anomalies      float64
	recovery               float64
	diverged               bool
	nodes, drained         int
	buckets                map[string]int // by the node's name
}

// read copies the values for the metrics from the state. It sends no metrics, because it holds the state's
// lock.
func (c *collector) read() (s state) {
	c.reader.Read(func(v storage.View) {
		s.clock, s.index, s.revision = float64(v.Clock()), float64(v.Index()), float64(v.Revision())
		s.leases, s.anomalies = float64(v.LeaseCount()), float64(v.Anomalies())
		_, _, _, s.diverged = v.Divergence()
		if end := v.Recovery(); end == lease.Never {
			s.recovery = math.Inf(1)
		} else if end > 0 {
			s.recovery = float64(end - v.Clock())
		}
		s.buckets = map[string]int{}
		owned := map[storage.NodeID]int{}
		for b := range lease.Buckets {
			owner, _ := v.BucketOwner(uint8(b))
			owned[owner]++
		}
		for _, n := range v.Nodes() {
			switch {
			case n.Removed:
				continue
			case n.Drained:
				s.drained++
			default:
				s.nodes++
			}
			s.buckets[n.Name] += owned[n.ID]
		}
	})
	return s
}

func (c *collector) collectState(to chan<- prometheus.Metric, s *state) {
	c.clock.send(to, s.clock)
	c.index.send(to, s.index)
	c.revision.send(to, s.revision)
	c.leases.send(to, s.leases)
	c.anomalies.send(to, s.anomalies)
	c.diverged.send(to, oneIf(s.diverged))
	c.recovery.send(to, s.recovery)
	c.nodes.send(to, float64(s.nodes), "false")
	c.nodes.send(to, float64(s.drained), "true")
	for name, n := range s.buckets {
		c.buckets.send(to, float64(n), name)
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
