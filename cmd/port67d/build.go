package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"port67/cluster"
	"port67/cluster/leaselog"
	"port67/internal/beat"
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

// node is everything one node of the service is made of.
type node struct {
	settings  nodeSettings
	log       *slog.Logger
	agreement agreement
	spine     *server.Server
	rarp      *server.RARP
	listener  clientListener
	bulk      *bulk.Listener
	admin     *admin.Server
	counts    *metrics.Metrics
	readiness readiness
	pages     net.Listener   // of /metrics, /healthz and /readyz; nil: off
	leaseLog  *leaselog.Log  // nil: none is written
	tracer    *traces.Tracer // nil: nobody wants traces
}

// build makes a node from bottom to top: the sockets for clients first, because that they are taken is the
// most common mistake and nothing has happened then; the agreement on the data folder; the server between the
// two; and what operators see. Nothing runs yet: what is built here calls back only once it runs.
func build(s nodeSettings, log *slog.Logger) (*node, error) {
	n := &node{settings: s, log: log}
	if err := n.open(); err != nil {
		n.close()
		return nil, err
	}
	return n, nil
}

func (n *node) open() (err error) {
	s, log := n.settings, n.log
	n.readiness = readiness{file: s.ReadyFile, why: n.unready, log: log}
	n.counts = metrics.New(metrics.Options{
		Version: version(), Reader: n, Stats: n.stats,
		Probes:   func() server.ProbeStats { return n.spine.ProbeStats() },
		Foreign:  func() []server.ForeignServer { return n.spine.ForeignServers() },
		Unserved: func() map[string]string { return n.listener.Unserved() }, Impairments: n.impairments,
		Alive: n.alive, Ready: n.readiness.check, Profiles: s.Profiles,
	})
	warnOfAddresses(s, log)
	messages := new(tap.Tap)
	if err = n.listen(messages); err != nil {
		return err
	}
	n.agreement.Node, err = cluster.Open(breakable(cluster.Options{
		Dir: s.Data, Node: info(s, n.listener.Addresses()), Logger: log, Observer: n.counts,
		Listen: listenTCP, AllowSlowDisk: s.AllowSlowDisk, HistoryMax: s.HistorySize,
		Busy: standby{n}.Busy, Load: n.load, OnLoad: n.loadOf, Answered: n.counts.Leases,
		OnHandled: n.handledBy, OnConnected: n.connected, HasHeard: n.hasHeard,
		OnOffer: func() []cluster.Handled { return onOffer(n.spine) },
	}))
	if err != nil {
		return err
	}
	n.agreement.heardBy = n.heardBy
	n.spine = n.newSpine()
	n.rarp = server.NewRARP(server.RARPOptions{
		Self: n.agreement.Self(), Cluster: n.agreement.ClusterID(), Reader: n.agreement, Timekeeper: n.agreement,
		Notifier: n.agreement, Sender: n.listener, Observer: n.counts, Clock: clock.System{}, Logger: log,
	})
	n.bulk = bulk.New(bulk.Options{
		Server: asked{n.spine, n.agreement}, Addresses: n.listener.Reached, Observer: n.counts, Log: log,
		Identity: n.agreement.identity,
	})
	n.leaseLog = n.newLeaseLog()
	var provider *signin.Provider
	if s.SignIn.Issuer != "" {
		provider = signin.New(s.SignIn)
	}
	n.admin, err = admin.NewServer(admin.Options{
		Cluster: n.agreement, ListenTCP: listenTCP,
		Socket: s.AdminSocket, SocketGroup: s.AdminGroup, Listen: s.AdminListen,
		Identity: n.agreement.identity, Log: log, Explainer: explainer{n.spine, n.listener, n.agreement},
		Unserved: n.listener.Unserved, Recaller: n.spine, Tap: messages, Web: web, SignIn: provider,
		Other:     keaPort(&s),
		WayBack:   n.rebuildCommands,
		Denied:    n.counts.Denied,
		Missed:    n.counts.Missed,
		Exchanges: n.exchanges, Examine: n.examine, Traffic: n.traffic, CheckZone: checkZone, CheckKey: checkKey,
		TestReceiver: n.testReceiver,
		Foreign:      func() []admin.ForeignServer { return foreignServers(n.spine.ForeignServers()) },
	})
	if err != nil {
		return err
	}
	if s.MetricsListen == "" {
		return nil
	}
	pages, err := listenTCP("tcp", s.MetricsListen)
	if err != nil {
		return fmt.Errorf("metrics listen %s: %w: choose another address or stop who uses it (ss -ltnp)",
			s.MetricsListen, err)
	}
	n.pages = gate.Bound(pages)
	return nil
}

// listen opens the sockets for clients.
func (n *node) listen(messages *tap.Tap) (err error) {
	serve := n.whileServing(answering.DHCPv4, (*server.Server).Serve4)
	serve6 := n.whileServing(answering.DHCPv6, (*server.Server).Serve6)
	if s := n.settings; s.Traces != "" {
		n.tracer, err = traces.New(context.Background(), traces.Options{
			Endpoint: s.Traces, Share: s.TracesShare, Node: s.Name, Version: version(), Log: n.log,
		})
		if err != nil {
			return err
		}
		serve, serve6 = n.tracer.Serve(serve), n.tracer.Serve(serve6)
	}
	n.listener, err = n.openListener(listen.Options{
		Interfaces: n.settings.Interfaces, Serve: serve, Serve6: serve6, Wanted6: n.wanted6, Log: n.log,
		Tap:      messages,
		Overhear: func(r server.OverheardReply) { n.spine.Overhear(r) },
		Admit:    func(in server.Datagram) bool { return n.spine.Admit(in) },
		Observer: n.counts, LinksOf: n.linksOf, Standby: standby{n},
		RARP: listen.RARPOptions{
			Wanted: func() bool { return n.rarp.Wanted() },
			Serve:  func(ctx context.Context, in server.RARPFrame) outcome.Outcome { return n.rarp.Serve(ctx, in) },
		},
	})
	return err
}

// wanted6 says whether there are clients of IPv6 to serve.
func (n *node) wanted6() (wanted bool) {
	n.agreement.Read(func(v storage.View) {
		wanted = v.Config() != nil && slices.ContainsFunc(v.Config().Subnets(), func(s *config.CompiledSubnet) bool {
			return s.Prefix.Addr().Is6()
		})
	})
	return wanted
}

// linksOf returns the interfaces that the subnet of an address names.
func (n *node) linksOf(a netip.Addr) (names []string) {
	n.agreement.Read(func(v storage.View) {
		if v.Config() == nil {
			return
		}
		if s, ok := v.Config().SubnetOf(a); ok {
			names = s.Interfaces
		}
	})
	return names
}

func (n *node) newSpine() *server.Server {
	proposer, sender := server.Proposer(n.agreement), traces.Senders(n.listener)
	if n.tracer != nil {
		proposer, sender = n.tracer.Proposer(proposer), n.tracer.Sender(sender)
	}
	return server.New(server.Options{
		Self: n.agreement.Self(), Cluster: n.agreement.ClusterID(),
		Reader: n.agreement, Proposer: proposer, Timekeeper: n.agreement,
		Notifier: n.agreement, Sender: sender, Sender6: sender, Turns: n.listener, Observer: n.counts,
		Clock: clock.System{}, Logger: n.log,
		Changes: changes{n.agreement.Changes(), n.agreement},
		Prober:  n.listener,
	})
}

// newLeaseLog makes the lease log, if one is wanted.
func (n *node) newLeaseLog() *leaselog.Log {
	s := n.settings
	if s.LeaseLog == "" {
		return nil
	}
	return leaselog.New(leaselog.Options{
		Folder: s.LeaseLog, Size: s.LeaseLogSize, Keep: s.LeaseLogDays, Node: s.Name,
		Cluster: n.agreement.ClusterID(), After: n.agreement.HistoryAfter, Logger: n.log,
	})
}

// info is what the node says of itself to the others.
func info(s nodeSettings, own []netip.Addr) cluster.NodeInfo {
	return cluster.NodeInfo{
		Name: s.Name, PeerListen: s.PeerListen.String(), PeerAdvertise: s.PeerAdvertise, AdminAddr: adminAddr(s),
		Addresses: own, Version: version(),
	}
}

// close closes the sockets of a node that was not run. The data folder is let go when the process ends.
func (n *node) close() {
	if n.listener != nil {
		n.listener.Close()
	}
	if n.admin != nil {
		_ = n.admin.Close() // There is an error to tell already.
	}
}

// whileServing returns how a datagram is carried from the wire to its reply, if this node may speak at all.
func (n *node) whileServing(protocol answering.Family,
	serve func(*server.Server, context.Context, server.Datagram) outcome.Outcome,
) traces.Serve {
	return func(ctx context.Context, in server.Datagram) outcome.Outcome {
		if !n.agreement.Serving() {
			n.counts.Ended(answering.Kind{Family: protocol}, outcome.OutOfTouch, 0)
			return outcome.OutOfTouch
		}
		return serve(n.spine, ctx, in)
	}
}

// Read lends the replicated state to the metrics.
func (n *node) Read(f func(storage.View)) { n.agreement.Read(f) }

// alive says why this process should be restarted: never, because what is hopeless ends it by itself.
func (n *node) alive() error { return nil }

// unready says why this node does not serve all clients.
func (n *node) unready() error {
	now := standing{
		trouble: n.agreement.trouble(), inTouch: n.agreement.InTouch(), drained: n.agreement.Drained(),
		shares: n.agreement.Shares(), name: n.settings.Name,
	}
	n.agreement.Read(func(v storage.View) { now.configured = v.Revision() > 0 })
	if err := now.unready(); err != nil {
		return err
	}
	for _, i := range admin.Impairments(n.agreement, admin.Exchanges{}) {
		if i.Kind == admin.ImpairedCommits {
			return errors.New(i.Text)
		}
	}
	return nil
}

// impairments counts what clients notice, by its kind.
func (n *node) impairments() map[string]int {
	return admin.CountImpairments(admin.Impairments(n.agreement, n.exchanges()))
}

// lifecycle says how the parts of the node run and end.
func (n *node) lifecycle(manager notifier) lifecycle {
	l := lifecycle{
		agreement: part{"agreement", n.agreement.Run},
		front: []part{
			{"DHCP listener", n.listener.Run}, {"bulk leasequery", n.bulk.Run},
			{"names", n.newNames().Run}, {"notices", n.newNotifier().Run},
			{"admin API", n.admin.Run},
		},
		aside: []part{
			{"addresses", n.followAddresses}, {"service addresses", n.holdAddresses}, {"probing", n.probeAhead},
			{"names in zones", n.newWriter().Run}, {"event receivers", n.newEventNotifier().Run},
			{"ready file", n.readiness.run},
		},
		leave: func(ctx context.Context) error { return n.readiness.leave(ctx, n.agreement.Leave) },
		tell:  manager.tell, log: n.log,
	}
	if n.pages != nil {
		l.front = append(l.front, part{"metrics", func(ctx context.Context) error {
			return n.counts.Run(ctx, n.pages)
		}})
	}
	if n.tracer != nil {
		l.aside = append(l.aside, part{"traces", n.tracer.Run})
	}
	if n.leaseLog != nil {
		l.aside = append(l.aside, part{"lease log", n.leaseLog.Run})
	}
	every, watched := watchdogEvery(os.Getenv("WATCHDOG_USEC"), os.Getenv("WATCHDOG_PID"), os.Getpid())
	if watched {
		l.aside = append(l.aside, part{"watchdog", func(ctx context.Context) error {
			return n.feedWatchdog(ctx, every, manager)
		}})
	}
	return l
}

// followAddresses tells the cluster when this host's addresses change: they are server identifiers.
func (n *node) followAddresses(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.listener.Changed():
			n.agreement.SetAddresses(n.listener.Addresses())
		}
	}
}

// holdEvery is the interval at which a node compares its service addresses with the state.
const holdEvery = 125 * time.Millisecond

// holdAddresses has this machine have the service addresses that are its turn. Who is out of touch with the
// leader gives them up: somebody else has them by then.
func (n *node) holdAddresses(ctx context.Context) error {
	told := ""
	for {
		var mine []netip.Addr
		if n.agreement.InTouch() {
			n.agreement.Read(func(v storage.View) { mine = v.ServiceAddressesOf(n.agreement.Self()) })
		}
		trouble := ""
		if err := n.listener.Hold(mine); err != nil {
			trouble = err.Error()
		}
		if trouble != told && trouble != "" {
			n.log.Warn("service addresses", "error", trouble)
		}
		told = trouble
		select {
		case <-ctx.Done():
			return nil
		case <-beat.After(holdEvery):
		}
	}
}

// probeAhead probes the addresses that this node would offer next, every second.
func (n *node) probeAhead(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-beat.After(time.Second):
			if n.agreement.Serving() {
				n.spine.ProbeAhead(ctx)
			}
		}
	}
}

// feedWatchdog tells the service manager again and again that the node is not stuck: that its state can be
// read.
func (n *node) feedWatchdog(ctx context.Context, every time.Duration, manager notifier) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		n.agreement.Read(func(storage.View) {})
		if err := manager.tell("WATCHDOG=1"); err != nil {
			n.log.Warn("service manager not told", "error", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// stats is this node's part in the cluster, for the metrics.
func (n *node) stats() metrics.Stats {
	s := n.agreement.stats()
	if n.leaseLog != nil {
		s.LeaseLogBehind = n.leaseLog.Behind()
	}
	return s
}

// traffic is what the metrics have counted, for administrators.
func (n *node) traffic() []admin.Traffic {
	var out []admin.Traffic
	n.counts.Packets(func(kind, outcome string, count uint64) {
		out = append(out, admin.Traffic{Type: kind, Outcome: outcome, Messages: count})
	})
	return out
}

// exchanges are what the metrics have counted of them, for administrators.
func (n *node) exchanges() (e admin.Exchanges) {
	e.Ended, e.Answered, e.AnswerTime = n.counts.Exchanges()
	e.Untaken, e.UntakenFor = n.counts.Untaken()
	return e
}

// examine looks at this machine for administrators.
func (n *node) examine() (admin.Examination, error) {
	room, took, err := n.agreement.ExamineDisk()
	if err != nil {
		return admin.Examination{}, err
	}
	cert, err := n.agreement.Certificate(nil)
	if err != nil {
		return admin.Examination{}, err
	}
	return admin.Examination{
		DataFolder: n.settings.Data, FreeBytes: room.Free, TotalBytes: room.Total, SyncTime: took.Median,
		CertificateExpires: cert.Leaf.NotAfter, Time: n.agreement.Time(),
	}, nil
}

// identity is what this node shows on the admin port, and whom it believes there.
func (a agreement) identity() (tls.Certificate, *x509.CertPool, error) {
	cert, err := a.Certificate(nil)
	if err != nil {
		return tls.Certificate{}, nil, err
	}
	return *cert, a.CAPool(), nil
}

// trouble is why this node must not serve, in words; empty if it may.
func (a agreement) trouble() string {
	s := a.Node.Status()
	for _, m := range s.Members {
		if m.Node.ID == s.Self {
			return m.Trouble
		}
	}
	return ""
}

// listenTCP listens at an address that this host may not have yet. At boot addresses come late, an IPv6 one
// is tentative at first, and one that hosts share is here only now and then: none of that is to keep a node
// down.
func listenTCP(network, address string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(network, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			// Where the kernel does not know the option, an address that is missing is an error.
			if strings.HasSuffix(network, "6") {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_IPV6, unix.IPV6_FREEBIND, 1)
			} else {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1)
			}
		})
	}}
	return config.Listen(context.Background(), network, address)
}

// warnOfAddresses says at which addresses nobody will reach the node, as this host does not have them.
func warnOfAddresses(s nodeSettings, log *slog.Logger) {
	own, err := net.InterfaceAddrs()
	if err != nil {
		return // Who is reached will show.
	}
	for _, p := range []struct{ key, address string }{
		{"peer.listen", s.PeerListen.String()}, {"admin.listen", s.AdminListen},
		{"metrics.listen", s.MetricsListen}, {"kea.listen", s.KeaListen},
	} {
		if at, err := netip.ParseAddrPort(p.address); err == nil && !has(own, at.Addr()) {
			log.Warn("this host does not have an address of the node file: nobody reaches the node there until it "+
				"does", "key", p.key, "address", at.Addr())
		}
	}
}

// has says whether a is one of a host's addresses, or stands for all.
func has(own []net.Addr, a netip.Addr) bool {
	if a.IsUnspecified() {
		return true
	}
	for _, o := range own {
		if p, err := netip.ParsePrefix(o.String()); err == nil && p.Addr().Unmap() == a.Unmap().WithZone("") {
			return true
		}
	}
	return a.IsLoopback() && a.Is4() // All of 127.0.0.0/8 is.
}
