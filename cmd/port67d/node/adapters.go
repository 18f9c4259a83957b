package node

import (
	"net"
	"net/netip"
	"time"

	"port67/cluster"
	"port67/cluster/journal"
	"port67/server"
	"port67/server/dhcp"
	"port67/server/metrics"
	"port67/storage/membership"
)

// clusterAdapter adapts a cluster.Node to the interfaces of packages server and admin, which do not import
// cluster.
type clusterAdapter struct {
	*cluster.Node
}

// adminAddr returns the address at which other machines reach the admin port, or "" if the port is off. If
// the port listens on all addresses, the host of the advertised peer address is used.
func adminAddr(s Settings) string {
	host, port, err := net.SplitHostPort(s.AdminListen)
	if err != nil {
		return ""
	}
	if a, err := netip.ParseAddr(host); host == "" || err == nil && a.IsUnspecified() {
		if host, _, err = net.SplitHostPort(s.PeerAdvertise); err != nil {
			return ""
		}
	}
	return net.JoinHostPort(host, port)
}

// standby implements listen.Standby with the server, which is built after the listener.
type standby struct{ n *Node }

func (s standby) StandBy(in server.Datagram) bool  { return s.n.server.StandBy(in) }
func (s standby) Sweep() ([]server.Datagram, bool) { return s.n.server.Sweep() }

// stats returns this node's cluster statistics for the metrics. It does not block.
func (a clusterAdapter) stats() metrics.Stats {
	s := statsOf(a.Status(), time.Now())
	s.HistoryLost, s.LeaseQueries = a.HistoryLost(), a.Changes().Followers()
	if cert, err := a.Certificate(nil); err == nil {
		s.CertificateLeft = time.Until(cert.Leaf.NotAfter)
	}
	return s
}

func statsOf(s membership.Status, now time.Time) metrics.Stats {
	out := metrics.Stats{
		Term: s.Term, CommitIndex: s.CommitIndex, AppliedIndex: s.AppliedIndex, Leader: s.Leader == s.Self,
		LeaderKnown: s.Leader != "", FailureTolerance: s.FailureTolerance, SnapshotAge: -1,
		DiskFree: s.Disk.Free, DiskSize: s.Disk.Total, CommitTime: s.CommitTime, Arbiter: s.Arbiter,
	}
	if !s.SnapshotAt.IsZero() {
		// If the clock was set back, report age 0, because a negative age means that there is no snapshot.
		out.SnapshotAge = max(0, now.Sub(s.SnapshotAt))
	}
	if s.CommitIndex > s.AppliedIndex {
		out.LagEntries = s.CommitIndex - s.AppliedIndex
	}
	for _, m := range s.Members {
		if !m.Voter {
			continue
		}
		out.Voters++
		if m.Alive {
			out.VotersAlive++
		}
		if out.Leader {
			out.LagEntries = max(out.LagEntries, m.Lag)
		}
	}
	return out
}

// leasequeryServer is the server as bulk leasequery sees it. A node that must not serve clients must not
// answer queries about them either.
type leasequeryServer struct {
	*server.Server
	agreement clusterAdapter
}

// AnswersLeaseQueries reports whether this node is serving and answers leasequeries at all.
func (a leasequeryServer) AnswersLeaseQueries() bool {
	return a.agreement.Serving() && a.Server.AnswersLeaseQueries()
}

// explainer is the server and its interfaces as the admin API sees them.
type explainer struct {
	*server.Server
	listener  ClientListener
	agreement clusterAdapter
	uplinks   func() map[string][]netip.Addr
}

// Uplinks returns the interfaces through which relay agents reach this node, each with its addresses there.
func (e explainer) Uplinks() map[string][]netip.Addr { return e.uplinks() }

// Served returns the ingress of each served interface.
func (e explainer) Served() []dhcp.Ingress { return e.listener.Served() }

// Trouble returns the reason why this node answers no clients, or "" if it is serving.
func (e explainer) Trouble() string {
	if _, witness := e.listener.(noClients); witness {
		return "it is a witness"
	}
	if e.agreement.Serving() {
		return ""
	}
	if why := e.agreement.trouble(); why != "" {
		return why
	}
	return "it has no contact with the cluster"
}

// changeFeed provides the cluster's feed of lease changes to active leasequery.
type changeFeed struct {
	*journal.Feed
	clusterAdapter
}
