package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"port67/cluster"
	"port67/cluster/leaselog"
	"port67/internal/wallclock"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/authz"
	"port67/server/admin/sso"
	"port67/server/boot/bootserver"
	"port67/server/dhcp"
	"port67/server/dhcp/outcome"
	"port67/server/diag/coverage"
	"port67/server/diag/tap"
	"port67/server/listen"
	"port67/server/listen/bulkquery"
	"port67/server/listen/ports"
	"port67/server/metrics"
	"port67/server/traces"
	"port67/storage"
	"port67/storage/config"
)

// Node holds all components of a running node.
type Node struct {
	settings  Settings
	host      Host
	log       *slog.Logger
	cluster   clusterAdapter
	server    *server.Server
	wires     wires
	seen      *lastMessages
	sources   *coverage.Collector
	rarp      *server.RARP
	listener  ClientListener
	bulk      *bulkquery.Listener
	boot      *bootserver.Server
	admin     *admin.Server
	counts    *metrics.Metrics
	readiness readiness
	closed    *ports.Closed
	pages     net.Listener   // listener for /metrics, /healthz and /readyz; nil if off
	leaseLog  *leaselog.Log  // nil if the lease log is off
	tracer    *traces.Tracer // nil if tracing is off

	// built is server, for the replay of the log, which begins during build.
	built atomic.Pointer[server.Server]

	logQueue *LogQueue    // of log
	holding  atomic.Value // of condition.Member: whether this node should have service addresses
}

// build creates the components of a node from the bottom up. The client sockets come first, because a port in
// use is the most common error, and nothing has to be undone at that point. Then come the cluster node with
// its data folder, the server that connects the two, and the interfaces for operators. Nothing runs yet, so
// no callback is called during build.
func build(o Options) (*Node, error) {
	n := &Node{
		settings: o.Settings,
		host:     o.Host,
		log:      o.Log,
		logQueue: cmp.Or(o.LogQueue, new(LogQueue)),
	}
	if err := n.open(); err != nil {
		n.close()
		return nil, err
	}
	return n, nil
}

// open creates the components. Each component may use the earlier ones at once, and reaches the later ones
// through callbacks.
func (n *Node) open() (err error) {
	n.closed = ports.New(n.log, n.host.ListenTCP)
	n.readiness = readiness{file: n.settings.ReadyFile, why: n.Unready, log: n.log}
	n.counts = n.newMetrics()
	warnOfAddresses(n.settings, n.log)
	n.seen = newLastMessages(n.settings, n.log)
	n.sources = n.newSources()

	messages := new(tap.Tap)
	if err := n.listen(messages); err != nil {
		return err
	}
	n.listenForBoot()

	n.cluster.Node, err = n.openCluster()
	if err != nil {
		return err
	}
	n.seen.open(n.cluster)
	n.sources.Load()

	n.server = n.newServer()
	n.built.Store(n.server)
	n.rarp = n.newRARP()
	n.wires = wires{Node: n.cluster.Node, Server: n.server, RARP: n.rarp}
	n.bulk = n.newBulkLeasequery()
	n.leaseLog = n.newLeaseLog()

	return n.openForOperators(messages)
}

// newMetrics creates the metrics, which count for all other components.
func (n *Node) newMetrics() *metrics.Metrics {
	s := n.settings
	return metrics.New(metrics.Options{
		Version:  n.host.Version,
		Node:     s.Name,
		Profiles: s.Profiles,

		Reader:      n,
		Stats:       n.stats,
		Alive:       n.alive,
		Ready:       n.readiness.check,
		Losses:      n.losses,
		Impairments: n.impairments,

		Problems:        func() []*adminv1.Alarm { return n.admin.Alarms() },
		Probes:          func() server.ProbeStats { return n.server.ProbeStats() },
		Foreign:         func() []server.ForeignServer { return n.server.ForeignServers() },
		Unserved:        func() map[string]string { return n.listener.Unserved() },
		UnservedClients: func() []server.UnservedClients { return n.server.UnservedClients() },
		SharedAddresses: func() map[string]int { return n.admin.CountSharedAddresses() },
	})
}

// openCluster opens the data folder and the port for other nodes.
func (n *Node) openCluster() (*cluster.Node, error) {
	s := n.settings
	options := cluster.Options{
		Dir:           s.Data,
		Node:          Info(s, n.host.Version, n.ownAddresses()),
		Logger:        n.log,
		Observer:      n.counts,
		Listen:        n.host.ListenTCP,
		AllowSlowDisk: s.AllowSlowDisk,
		HistoryMax:    s.HistorySize,
		Timing:        cluster.Timing{RoundTrip: s.RoundTrip},
		Arbiter:       s.Arbiter(),

		Answered:     n.counts.Leases,
		LastMessages: n.seen.answer,
		Alarms:       n.ownAlarms,
		Condition:    n.holdingCondition,
		Sources:      n.sources.Encode,
		OnConfig:     n.prepareConfig,
		Report:       n.report,
	}
	options = n.wires.Callbacks(options)
	options.Behind = func() bool { return n.listener.Behind() }
	options.Detached = func() bool { return len(n.listener.Attached()) == 0 }
	options = n.host.Cluster(options)
	return cluster.Open(options)
}

// listen opens the sockets for clients.
func (n *Node) listen(messages *tap.Tap) (err error) {
	serve := n.whileServing(dhcp.DHCPv4, (*server.Server).Begin4)
	serve6 := n.whileServing(dhcp.DHCPv6, (*server.Server).Begin6)
	s := n.settings
	if s.Traces != "" {
		n.tracer, err = traces.New(context.Background(), traces.Options{
			Endpoint: s.Traces,
			Share:    s.TracesShare,
			Node:     s.Name,
			Version:  n.host.Version,
			Log:      n.log,
		})
		if err != nil {
			return err
		}
		serve = n.tracer.Serve(serve)
		serve6 = n.tracer.Serve(serve6)
	}
	n.listener, err = n.openListener(listen.Options{
		Interfaces: s.Interfaces,
		Serve:      serve,
		Serve6:     serve6,
		Wanted6:    n.wanted6,
		LinksOf:    n.linksOf,
		Standby:    standby{n},
		Log:        n.log,
		Tap:        messages,
		Observer:   n.counts,

		Submit: func(ctx context.Context, c storage.Command, within time.Duration,
			store func(storage.Result, error),
		) {
			n.cluster.Submit(ctx, c, within, store)
		},
		Overhear:  func(r server.OverheardReply) { n.server.Overhear(r) },
		Admit:     func(in server.Datagram) bool { return n.server.Admit(in) },
		Arrived:   func(in server.Datagram) { n.server.Arrived(in) },
		Queues:    func() bool { return n.server.Queues() },
		Congested: func() bool { return n.server.Congested() },
		RARP: listen.RARPOptions{
			Wanted: func() bool { return n.rarp.Wanted() },
			Serve:  func(ctx context.Context, in server.RARPFrame) outcome.Outcome { return n.rarp.Serve(ctx, in) },
		},
	})
	return err
}

// wanted6 reports whether the configuration has an IPv6 subnet.
func (n *Node) wanted6() (wanted bool) {
	n.cluster.Read(func(v storage.View) {
		is6 := func(s *config.CompiledSubnet) bool { return s.Prefix.Addr().Is6() }
		wanted = v.Config() != nil && slices.ContainsFunc(v.Config().Subnets(), is6)
	})
	return wanted
}

// linksOf returns the interfaces that are configured for the subnet of an address.
func (n *Node) linksOf(a netip.Addr) (names []string) {
	n.readServed(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		if s, ok := v.Config().SubnetOf(a); ok {
			names = s.Interfaces
		}
	})
	return names
}

// newServer creates the DHCP server, which connects the client sockets with the cluster.
func (n *Node) newServer() *server.Server {
	sender := traces.Senders(n.listener)
	if n.tracer != nil {
		sender = n.tracer.Sender(sender)
	}
	return server.New(server.Options{
		Self:     n.cluster.Self(),
		Cluster:  n.cluster.ClusterID(),
		Clock:    wallclock.System{},
		Logger:   n.log,
		Observer: n.counts,

		Reader:     n.cluster,
		Proposer:   n.cluster,
		Timekeeper: n.cluster,
		Changes:    changeFeed{n.cluster.Changes(), n.cluster},
		Notifier:   &n.wires,
		NoQuorum:   n,

		Sender:       sender,
		Sender6:      sender,
		Turns:        n.listener,
		Prober:       n.listener,
		LastMessages: n.seen.store,
		Broadcasts:   n.sources.Table,
		Boot:         n.boot,
	})
}

func (n *Node) newRARP() *server.RARP {
	return server.NewRARP(server.RARPOptions{
		Self:       n.cluster.Self(),
		Cluster:    n.cluster.ClusterID(),
		Reader:     n.cluster,
		Timekeeper: n.cluster,
		Notifier:   &n.wires,
		Sender:     n.listener,
		Observer:   n.counts,
		Clock:      wallclock.System{},
		Logger:     n.log,
	})
}

func (n *Node) newBulkLeasequery() *bulkquery.Listener {
	return bulkquery.New(bulkquery.Options{
		Server:    leasequeryServer{n.server, n.cluster},
		Addresses: n.listener.Reached,
		Observer:  n.counts,
		Log:       n.log,
		Identity:  n.cluster.identity,
	})
}

func (n *Node) prepareConfig(c *config.Compiled) {
	s := n.built.Load()
	if s != nil && !n.settings.Witness {
		s.PrepareConfig(c)
	}
}

// newLeaseLog creates the lease log, or returns nil if it is off.
func (n *Node) newLeaseLog() *leaselog.Log {
	s := n.settings
	if s.LeaseLog == "" {
		return nil
	}
	return leaselog.New(leaselog.Options{
		Folder:  s.LeaseLog,
		Size:    s.LeaseLogSize,
		Keep:    s.LeaseLogDays,
		Node:    s.Name,
		Cluster: n.cluster.ClusterID(),
		Begins:  n.cluster.HistoryBegins(),
		After:   n.eventsForLeaseLog,
		Logger:  n.log,
	})
}

// openForOperators opens the admin API and the metrics.
func (n *Node) openForOperators(messages *tap.Tap) (err error) {
	n.admin, err = n.openAdmin(messages)
	if err != nil {
		return err
	}
	if n.settings.MetricsListen != "" {
		n.pages = authz.Bound(n.closed.Listen("metrics.listen", n.settings.MetricsListen))
	}
	return nil
}

// openAdmin opens the admin API, which can ask all other components.
func (n *Node) openAdmin(messages *tap.Tap) (*admin.Server, error) {
	s := n.settings
	var provider *sso.Provider
	if s.SignIn.Issuer != "" {
		provider = sso.New(s.SignIn)
	}
	site := newSiteCertificate(&s, n.log)
	_, _ = site.current() // It logs the result.
	return admin.NewServer(admin.Options{
		Socket:      s.AdminSocket,
		SocketGroup: s.AdminGroup,
		Listen:      s.AdminListen,
		ListenTCP:   n.host.ListenTCP,
		ClosedPorts: n.closed,
		Other:       keaPort(&s),
		Web:         web,
		Memory:      filepath.Join(s.Data, memoryFile),
		Log:         n.log,

		Site:     site.current,
		Names:    s.AdminNames,
		Identity: n.cluster.identity,
		SignIn:   provider,

		Cluster: n.cluster,
		DHCP:    adminDHCP{explainer{n.server, n.listener, n.cluster, n.uplinks}, n},
		Host:    adminHost{n},
		Sources: n.sources,
		Boot:    n.boot,
		Tap:     messages,
	})
}

// Info returns the description that the node publishes to the other nodes.
func Info(s Settings, version string, own []netip.Addr) cluster.NodeInfo {
	return cluster.NodeInfo{
		Name:          s.Name,
		PeerListen:    s.PeerListen.String(),
		PeerAdvertise: s.PeerAdvertise,
		AdminAddr:     adminAddr(s),
		Addresses:     own,
		Version:       version,
		Room:          s.Room,
		Witness:       s.Witness,
		Names:         s.AdminNames,
	}
}

// close closes the sockets of a node that was never run. The data folder is unlocked when the process exits.
func (n *Node) close() {
	if n.listener != nil {
		n.listener.Close()
	}
	if n.boot != nil {
		n.boot.Close()
	}
	if n.admin != nil {
		_ = n.admin.Close() // The caller already has an error to report.
	}
}

// whileServing wraps serve so that datagrams are dropped and counted while this node must not serve clients.
func (n *Node) whileServing(protocol dhcp.Family,
	serve func(*server.Server, context.Context, server.Datagram) (outcome.Outcome, server.Pending),
) server.Begin {
	return func(ctx context.Context, in server.Datagram) (outcome.Outcome, server.Pending) {
		if !n.cluster.Serving() {
			n.counts.Ended(dhcp.Kind{Family: protocol}, outcome.OutOfTouch, 0)
			return outcome.OutOfTouch, nil
		}
		return serve(n.server, ctx, in)
	}
}

// identity returns the certificate that this node presents on the admin port, and the CAs that it trusts
// there.
func (a clusterAdapter) identity() (tls.Certificate, *x509.CertPool, error) {
	cert, err := a.Certificate(nil)
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	return *cert, a.CAPool(), nil
}
