package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"port67/cluster"
	"port67/cluster/leaselog"
	"port67/internal/beat"
	"port67/internal/condition"
	"port67/internal/server/bootserver"
	"port67/internal/server/hearing"
	"port67/internal/server/ports"
	adminv1 "port67/proto/admin/v1"
	"port67/server"
	"port67/server/admin"
	"port67/server/admin/gate"
	"port67/server/admin/signin"
	"port67/server/answering"
	"port67/server/clock"
	"port67/server/listen"
	"port67/server/listen/bulk"
	"port67/server/metrics"
	"port67/server/outcome"
	"port67/server/tap"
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
	sources   *hearing.Collector
	rarp      *server.RARP
	listener  ClientListener
	bulk      *bulk.Listener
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
	n := &Node{settings: o.Settings, host: o.Host, log: o.Log, logQueue: cmp.Or(o.LogQueue, new(LogQueue))}
	if err := n.open(); err != nil {
		n.close()
		return nil, err
	}
	return n, nil
}

func (n *Node) open() (err error) {
	s, log := n.settings, n.log
	n.closed = ports.New(log, n.host.ListenTCP)
	n.readiness = readiness{file: s.ReadyFile, why: n.Unready, log: log}
	n.counts = metrics.New(metrics.Options{
		Version: n.host.Version, Reader: n, Stats: n.stats, Alive: n.alive, Ready: n.readiness.check,
		Profiles: s.Profiles, Losses: n.losses, Node: s.Name,
		Problems: func() []*adminv1.Alarm { return n.admin.Alarms() },
		Probes:   func() server.ProbeStats { return n.server.ProbeStats() },
		Foreign:  func() []server.ForeignServer { return n.server.ForeignServers() },
		Unserved: func() map[string]string { return n.listener.Unserved() }, Impairments: n.impairments,
		UnservedClients: func() []server.UnservedClients { return n.server.UnservedClients() },
		SharedAddresses: func() map[string]int { return n.admin.CountSharedAddresses() },
	})
	warnOfAddresses(s, log)
	messages := new(tap.Tap)
	n.seen, n.sources = newLastMessages(s, log), n.newSources()
	if err = n.listen(messages); err != nil {
		return err
	}
	n.listenForBoot()
	n.cluster.Node, err = cluster.Open(n.host.Cluster(n.wires.Callbacks(cluster.Options{
		Dir: s.Data, Node: Info(s, n.host.Version, n.ownAddresses()), Logger: log, Observer: n.counts,
		Listen: n.host.ListenTCP, AllowSlowDisk: s.AllowSlowDisk, HistoryMax: s.HistorySize,
		Answered: n.counts.Leases, LastMessages: n.seen.answer, Alarms: n.ownAlarms, Condition: n.holdingCondition,
		Sources: n.sources.Encode, Timing: cluster.Timing{RoundTrip: s.RoundTrip},
		OnConfig: n.prepareConfig, Report: n.report,
	})))
	if err != nil {
		return err
	}
	n.seen.open(n.cluster)
	n.sources.Load()
	n.server = n.newServer()
	n.built.Store(n.server)
	n.rarp = server.NewRARP(server.RARPOptions{
		Self: n.cluster.Self(), Cluster: n.cluster.ClusterID(), Reader: n.cluster, Timekeeper: n.cluster,
		Notifier: &n.wires, Sender: n.listener, Observer: n.counts, Clock: clock.System{}, Logger: log,
	})
	n.wires = wires{Node: n.cluster.Node, Server: n.server, RARP: n.rarp}
	n.bulk = bulk.New(bulk.Options{
		Server: leasequeryServer{n.server, n.cluster}, Addresses: n.listener.Reached, Observer: n.counts, Log: log,
		Identity: n.cluster.identity,
	})
	n.leaseLog = n.newLeaseLog()
	return n.openForOperators(messages)
}

// openForOperators opens the admin API and the metrics.
func (n *Node) openForOperators(messages *tap.Tap) (err error) {
	s, log := n.settings, n.log
	var provider *signin.Provider
	if s.SignIn.Issuer != "" {
		provider = signin.New(s.SignIn)
	}
	site := newSiteCertificate(&s, log)
	_, _ = site.current() // It logs the result.
	n.admin, err = admin.NewServer(admin.Options{
		Site: site.current, Names: s.AdminNames, Certificates: n.cluster,
		Cluster: n.cluster, ListenTCP: n.host.ListenTCP, ClosedPorts: n.closed,
		Socket: s.AdminSocket, SocketGroup: s.AdminGroup, Listen: s.AdminListen,
		Identity: n.cluster.identity, Log: log, Explainer: explainer{n.server, n.listener, n.cluster, n.uplinks},
		Unserved: n.listener.Unserved, Recaller: n.server, Tap: messages, Web: web, SignIn: provider,
		Other:     keaPort(&s),
		WayBack:   func() []string { return n.host.WayBack(n) },
		Restarter: n.cluster,
		Leads:     n.cluster.Leads,
		Denied:    n.counts.Denied,
		Missed:    n.counts.Missed,
		Exchanges: n.exchanges, Examine: n.examine, Traffic: n.traffic, CheckZone: checkZone, CheckKey: checkKey,
		TestReceiver: n.testReceiver, LastMessages: n.seen.ask, UnservedClients: n.server.UnservedClients,
		Foreign: func() []admin.ForeignServer { return foreignServers(n.server.ForeignServers()) },
		AskNode: n.askAlarms, SeenShared: n.server.SeenShared, Sources: n.sources, Continue: n.cluster.Continue,
		AskReport: n.cluster.AskReport, Work: n.work, Omissions: n.server.Omissions, Boot: n.boot,
		Memory: filepath.Join(s.Data, memoryFile), WaitingDevices: n.server.WaitingDevices, Outputs: n.outputs,
	})
	if err == nil && s.MetricsListen != "" {
		n.pages = gate.Bound(n.closed.Listen("metrics.listen", s.MetricsListen))
	}
	return err
}

// listen opens the sockets for clients.
func (n *Node) listen(messages *tap.Tap) (err error) {
	serve := n.whileServing(answering.DHCPv4, (*server.Server).Serve4)
	serve6 := n.whileServing(answering.DHCPv6, (*server.Server).Serve6)
	if s := n.settings; s.Traces != "" {
		n.tracer, err = traces.New(context.Background(), traces.Options{
			Endpoint: s.Traces, Share: s.TracesShare, Node: s.Name, Version: n.host.Version, Log: n.log,
		})
		if err != nil {
			return err
		}
		serve, serve6 = n.tracer.Serve(serve), n.tracer.Serve(serve6)
	}
	n.listener, err = n.openListener(listen.Options{
		Interfaces: n.settings.Interfaces, Serve: serve, Serve6: serve6, Wanted6: n.wanted6, Log: n.log,
		Tap:      messages,
		Overhear: func(r server.OverheardReply) { n.server.Overhear(r) },
		Admit:    func(in server.Datagram) bool { return n.server.Admit(in) },
		Arrived:  func(in server.Datagram) { n.server.Arrived(in) },
		Observer: n.counts, LinksOf: n.linksOf, Standby: standby{n},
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

func (n *Node) newServer() *server.Server {
	proposer, sender := server.Proposer(n.cluster), traces.Senders(n.listener)
	if n.tracer != nil {
		proposer, sender = n.tracer.Proposer(proposer), n.tracer.Sender(sender)
	}
	return server.New(server.Options{
		Self: n.cluster.Self(), Cluster: n.cluster.ClusterID(),
		Reader: n.cluster, Proposer: proposer, Timekeeper: n.cluster,
		Notifier: &n.wires, Sender: sender, Sender6: sender, Turns: n.listener, Observer: n.counts,
		Clock: clock.System{}, Logger: n.log,
		Changes: changeFeed{n.cluster.Changes(), n.cluster},
		Prober:  n.listener, LastMessages: n.seen.store, Broadcasts: n.sources.Table, Boot: n.boot, Alone: n,
	})
}

func (n *Node) prepareConfig(c *config.Compiled) {
	if s := n.built.Load(); s != nil && !n.settings.Witness {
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
		Folder: s.LeaseLog, Size: s.LeaseLogSize, Keep: s.LeaseLogDays, Node: s.Name,
		Cluster: n.cluster.ClusterID(), After: n.eventsForLeaseLog, Logger: n.log,
	})
}

// Info returns the description that the node publishes to the other nodes.
func Info(s Settings, version string, own []netip.Addr) cluster.NodeInfo {
	return cluster.NodeInfo{
		Name: s.Name, PeerListen: s.PeerListen.String(), PeerAdvertise: s.PeerAdvertise, AdminAddr: adminAddr(s),
		Addresses: own, Version: version, Room: s.Room, Witness: s.Witness, Names: s.AdminNames,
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
func (n *Node) whileServing(protocol answering.Family,
	serve func(*server.Server, context.Context, server.Datagram) outcome.Outcome,
) traces.Serve {
	return func(ctx context.Context, in server.Datagram) outcome.Outcome {
		if !n.cluster.Serving() {
			n.counts.Ended(answering.Kind{Family: protocol}, outcome.OutOfTouch, 0)
			return outcome.OutOfTouch
		}
		return serve(n.server, ctx, in)
	}
}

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
		Member: c, Name: n.settings.Name, InTouch: n.cluster.InTouch(), Drained: n.cluster.Drained(),
		Shares: n.cluster.Shares(), Witness: n.settings.Witness, Alone: n.Alone().Len() > 0,
	}
	n.cluster.Read(func(v storage.View) { now.Configured = v.Revision() > 0 })
	if err := now.Unready(); err != nil {
		return err
	}
	for _, i := range admin.Impairments(n.cluster, admin.Exchanges{}) {
		if i.Kind == admin.ImpairedCommits {
			return errors.New(i.Text)
		}
	}
	return nil
}

// lifecycle returns the node's components, grouped by the order in which they stop.
func (n *Node) lifecycle(manager notifier) lifecycle {
	l := lifecycle{
		agreement: component{"agreement", n.cluster.Run},
		front: []component{
			{"DHCP listener", n.listener.Run}, {"bulk leasequery", n.bulk.Run},
			{"names", n.newNames().Run}, {"notices", n.newNotifier().Run},
			{"admin API", n.admin.Run}, {"boot files", n.boot.Run},
		},
		aside: []component{
			{"addresses", n.followAddresses}, {"service addresses", n.holdAddresses}, {"probing", n.probeAhead},
			{"names in zones", n.newWriter().Run}, {"event receivers", n.newEventNotifier().Run},
			{"ready file", n.readiness.run}, {"last messages", n.seen.run}, {"relay agents", n.sources.Run},
		},
		leave: func(ctx context.Context) error { return n.readiness.leave(ctx, n.cluster.Leave) },
		tell:  manager.send, log: n.log,
	}
	if n.pages != nil {
		l.front = append(l.front, component{"metrics", func(ctx context.Context) error {
			return n.counts.Run(ctx, n.pages)
		}})
	}
	if n.tracer != nil {
		l.aside = append(l.aside, component{"traces", n.tracer.Run})
	}
	if n.leaseLog != nil {
		l.aside = append(l.aside, component{"lease log", n.leaseLog.Run})
	}
	every, watched := watchdogEvery(os.Getenv("WATCHDOG_USEC"), os.Getenv("WATCHDOG_PID"), os.Getpid())
	if watched {
		l.aside = append(l.aside, component{"watchdog", func(ctx context.Context) error {
			return n.feedWatchdog(ctx, every, manager)
		}})
	}
	return l
}

// followAddresses notifies the cluster when this host's addresses change, because they are server
// identifiers, and no client may get them.
func (n *Node) followAddresses(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.listener.Changed():
			n.cluster.SetAddresses(n.ownAddresses())
		}
	}
}

// probeAhead probes the addresses that this node would offer next, every second.
func (n *Node) probeAhead(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-beat.After(time.Second):
			if n.cluster.Serving() {
				n.server.ProbeAhead(ctx)
			}
		}
	}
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
func (n *Node) traffic() []admin.Traffic {
	var out []admin.Traffic
	n.counts.Packets(func(kind, outcome string, count uint64) {
		out = append(out, admin.Traffic{Type: kind, Outcome: outcome, Messages: count})
	})
	return out
}

// exchanges returns the exchange counters of the metrics for the admin API.
func (n *Node) exchanges() (e admin.Exchanges) {
	e.Ended, e.Answered, e.AnswerTime = n.counts.Exchanges()
	e.Listener = n.listener
	return e
}

// examine checks this machine's disk, certificate and clock for the admin API.
func (n *Node) examine() (admin.Examination, error) {
	room, took, err := n.cluster.ExamineDisk()
	if err != nil {
		return admin.Examination{}, err
	}
	cert, err := n.cluster.Certificate(nil)
	if err != nil {
		return admin.Examination{}, err
	}
	return admin.Examination{
		DataFolder: n.settings.Data, FreeBytes: room.Free, TotalBytes: room.Total, SyncTime: took.Median,
		CertificateExpires: cert.Leaf.NotAfter, Time: n.cluster.Time(),
	}, nil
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
