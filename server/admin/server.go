package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"

	"port67/internal/memlimit"
	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/accounts"
	"port67/server/admin/alarms"
	"port67/server/admin/api"
	"port67/server/admin/authz"
	"port67/server/admin/backups"
	"port67/server/admin/configs"
	"port67/server/admin/devices"
	"port67/server/admin/dnsnames"
	"port67/server/admin/events"
	"port67/server/admin/leases"
	"port67/server/admin/localstore"
	"port67/server/admin/members"
	"port67/server/admin/reservations"
	"port67/server/admin/sso"
	"port67/server/admin/subnets"
	"port67/server/diag/tap"
	"port67/server/listen/ports"
)

// peaksFile is the name of the file with the peaks of the subnets, next to Options.Memory.
const peaksFile = "peaks.json"

const (
	// stopTime is the time that running calls get to finish when the server stops.
	stopTime = 2 * time.Second
	// messageLenMax is the maximum size of a request. The largest requests contain a configuration file.
	messageLenMax = 32 << 20
	// socketModeOwner and socketModeGroup are the modes of the local socket without and with a group.
	socketModeOwner = 0o600
	socketModeGroup = 0o660
)

// Options configures a Server. A field is required unless its comment says what its zero value means.
type Options struct {
	Cluster Cluster
	DHCP    DHCP
	Host    Host
	// Sources knows the relay agents and links that each node receives.
	Sources alarms.Sources
	// Boot serves the boot files of this node.
	Boot alarms.BootServer
	// Tap captures the messages of clients.
	Tap *tap.Tap

	// Socket is the path of the local socket, empty for none. A socket left by a dead process is replaced.
	Socket string
	// SocketGroup is the group whose members may use the socket besides root and this process's own user;
	// empty for none.
	SocketGroup string
	// Listen is host:port of the TLS port, empty for none.
	Listen string
	// ListenTCP opens that port; nil: net.Listen.
	ListenTCP func(network, address string) (net.Listener, error)
	// Web creates the handler for HTTP requests on that port that are not gRPC; nil: none. The handler calls
	// api with the request's context, which identifies the caller.
	Web func(api *grpc.ClientConn) (http.Handler, error)
	// Other is an additional port for programs that cannot be configured with a URL path; zero: none.
	Other Port
	// SignIn is the identity provider that can authenticate browser users, in addition to passwords and
	// certificates; nil: none.
	SignIn *sso.Provider
	// Identity returns this node's certificate and the authority that signs client certificates. It is called
	// for each handshake, so a renewed certificate needs no restart.
	Identity func() (tls.Certificate, *x509.CertPool, error)
	// Site returns the site's own certificate for the TLS ports, or nil, and the reason why its files are
	// unusable. It is called for each handshake that may need the certificate.
	Site func() (*tls.Certificate, error)
	// Names are further DNS names of this node, if any.
	Names []string
	// ClosedPorts holds the optional parts that cannot open their ports. If it is set, Other is such a part.
	// Listen never is, because a node that nobody can manage should not start unnoticed.
	ClosedPorts *ports.Closed
	// Memory is the path of the file in which the node remembers past alarms and mutes; empty: none.
	Memory string
	Log    *slog.Logger // nil: discard
}

// Server serves the admin API on a local socket and, optionally, on a TLS port.
type Server struct {
	opt    Options
	socket net.Listener
	tcp    net.Listener
	other  net.Listener // nil: none
	group  int          // the gid of SocketGroup, -1 without one
	health *health.Server
	// watches is a semaphore that limits the running WatchLeases calls.
	watches chan struct{}
	// followers is a semaphore that limits the running WatchEvents calls.
	followers chan struct{}
	backend   api.Backend
	evaluator *alarms.Evaluator
	memory    *localstore.Store
	members   *members.Service
	sources   *reservations.Sources
	uses      *subnets.UsageHistory
	logins    accounts.Logins
	rosters   devices.Rosters
	// rehearsing is a semaphore that allows one rehearsal at a time.
	rehearsing chan struct{}
	budget     memlimit.Budget
}

// NewServer opens the listeners; Run serves them. An error names the listener and the remedy, and leaves
// nothing open.
func NewServer(opt Options) (*Server, error) {
	if opt.Log == nil {
		opt.Log = slog.New(slog.DiscardHandler)
	}
	if opt.ListenTCP == nil {
		opt.ListenTCP = net.Listen
	}
	s := &Server{
		opt: opt, group: -1, health: health.NewServer(), watches: make(chan struct{}, leases.WatchesMax),
		followers: make(chan struct{}, events.SubscribersMax), rehearsing: make(chan struct{}, 1),
		uses: subnets.NewUsageHistory(time.Now), logins: accounts.NewLogins(time.Now, opt.Host.Denied),
	}
	s.backend = api.Backend{
		Cluster:      api.AuditedCluster{Cluster: opt.Cluster},
		Log:          opt.Log,
		LastMessages: opt.DHCP.LastMessages,
		Configuring:  make(chan struct{}, 1),
	}
	s.uses.Peaks.Log = opt.Log
	if opt.Memory != "" {
		s.uses.Peaks.Path = filepath.Join(filepath.Dir(opt.Memory), peaksFile)
		s.uses.Peaks.Load()
	}
	s.evaluator = s.newEvaluator()
	s.members = s.newMembers()
	s.sources = &reservations.Sources{Records: &reservations.Service{Backend: s.backend}, Identity: opt.Identity}
	s.evaluator.Memory = s.memory
	s.evaluator.Describer = s.members
	if opt.Socket != "" {
		if err := s.openSocket(); err != nil {
			return nil, err
		}
	}
	for _, port := range []struct {
		key, address string
		to           *net.Listener
	}{{"admin listen", opt.Listen, &s.tcp}, {opt.Other.Key, opt.Other.Listen, &s.other}} {
		if port.address == "" {
			continue
		}
		if port.to == &s.other && opt.ClosedPorts != nil {
			s.other = authz.Bound(opt.ClosedPorts.Listen(port.key, port.address))
			continue
		}
		l, err := s.openPort(port.key, port.address)
		if err != nil {
			_ = s.Close() // Only the first error is reported.
			return nil, err
		}
		*port.to = l
	}
	return s, nil
}

// socketPathMax is the maximum length of the path of a Unix socket, in bytes (unix(7)).
const socketPathMax = 107

// openSocket opens the local socket with the mode that fits its group.
func (s *Server) openSocket() error {
	path := s.opt.Socket
	mode := os.FileMode(socketModeOwner)
	if s.opt.SocketGroup != "" {
		gid, err := lookupGroup(s.opt.SocketGroup)
		if err != nil {
			return fmt.Errorf("admin socket %s: %w", path, err)
		}
		s.group, mode = gid, socketModeGroup
	}
	if len(path) > socketPathMax {
		return fmt.Errorf("admin socket %s: the path has %d bytes, but Linux allows %d: choose a shorter path",
			path, len(path), socketPathMax)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("admin socket %s: %w: create the folder", path, err)
	}
	if err := removeStale(path); err != nil {
		return fmt.Errorf("admin socket %s: %w", path, err)
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return fmt.Errorf("admin socket %s: %w", path, err)
	}
	// Each call is authorized by the caller's credentials. The mode also keeps other users from connecting.
	if err = os.Chmod(path, mode); err != nil {
		err = fmt.Errorf("admin socket %s: %w", path, err)
	} else if s.group >= 0 {
		err = s.admitGroup()
	}
	if err != nil {
		return errors.Join(err, l.Close())
	}
	s.socket = l
	return nil
}

// removeStale removes a socket that nobody listens on any more.
func removeStale(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&os.ModeSocket == 0:
		return errors.New("a file that is not a socket has this name: remove it, or choose another path")
	}
	if c, err := net.Dial("unix", path); err == nil {
		return errors.Join(errors.New("another process is listening on it: stop that node or choose another path"),
			c.Close())
	}
	return os.Remove(path)
}

// Addr returns the address of the TLS port, nil without one.
func (s *Server) Addr() net.Addr {
	if s.tcp == nil {
		return nil
	}
	return s.tcp.Addr()
}

// OtherAddr returns the address of the port of Options.Other, nil without one.
func (s *Server) OtherAddr() net.Addr {
	if s.other == nil {
		return nil
	}
	return s.other.Addr()
}

// Close closes the listeners of a Server whose Run was not called.
func (s *Server) Close() error {
	var errs []error
	for _, l := range []net.Listener{s.socket, s.tcp, s.other} {
		if l != nil {
			errs = append(errs, l.Close())
		}
	}
	return errors.Join(errs...)
}

// Run serves until ctx ends, gives running calls a short time to finish, and returns when all have ended.
func (s *Server) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	if s.socket != nil {
		s.serve(ctx, group, s.socket, localCredentials{}, oneArrivalAtATime()...)
	}
	if s.tcp != nil {
		if err := s.serveWeb(ctx, group); err != nil {
			return err
		}
	}
	if s.other != nil {
		if err := s.serveOther(ctx, group); err != nil {
			return err
		}
	}
	group.Go(func() error { return s.uses.Run(ctx, s.opt.Cluster, s.opt.Cluster.DiskTight) })
	group.Go(func() error { return s.members.Activity.Run(ctx) })
	group.Go(func() error { return s.evaluator.Run(ctx) })
	group.Go(func() error { return s.memory.Run(ctx) })
	group.Go(func() error { return s.commitPending(ctx) })
	reading, release := s.budget.Open(ctx)
	defer release()
	group.Go(func() error { return s.sources.Run(reading, s.opt.Host.Leads) })
	group.Go(func() error {
		<-ctx.Done()
		s.health.Shutdown()
		return nil
	})
	err := group.Wait()
	s.evaluator.Remember()
	_ = s.memory.Save() // Save logs its error.
	return err
}

// serve serves one listener in group until ctx ends.
func (s *Server) serve(ctx context.Context, group *errgroup.Group, l net.Listener,
	creds credentials.TransportCredentials, first ...grpc.ServerOption,
) {
	g := s.newGRPC(ctx, creds, first...)
	group.Go(func() error {
		if err := g.Serve(l); err != nil && ctx.Err() == nil {
			return fmt.Errorf("admin listener %s: %w", l.Addr(), err)
		}
		return nil
	})
	group.Go(func() error {
		<-ctx.Done()
		stopped := make(chan struct{})
		go func() {
			g.GracefulStop()
			close(stopped)
		}()
		select {
		case <-stopped:
		case <-time.After(stopTime):
			g.Stop()
			<-stopped
		}
		return nil
	})
}

// newEvents returns the service for events. Its streams end when stopping is closed.
func (s *Server) newEvents(stopping <-chan struct{}) *events.Service {
	return &events.Service{
		Backend: s.backend, Evaluator: s.evaluator, Journal: s.opt.Cluster, Stopping: stopping,
		Followers: s.followers, Missed: s.opt.Host.Missed, Test: s.opt.Host.TestReceiver,
	}
}

// newGRPC returns a gRPC server with all services. Open-ended streams stop when ctx ends. The interceptors in
// first run before all others.
func (s *Server) newGRPC(ctx context.Context, creds credentials.TransportCredentials,
	first ...grpc.ServerOption,
) *grpc.Server {
	b, o := s.backend, &s.opt
	far := api.PeerDialer{Cluster: b.Cluster, Identity: o.Identity}
	networks := &subnets.Service{Backend: b, Uses: s.uses}
	forecasts := &devices.Explanations{Backend: b, Explainer: o.DHCP}
	messages := &devices.Captures{Backend: b, Stopping: ctx.Done(), Tap: o.Tap, Explainer: o.DHCP}
	finding := &devices.Service{
		Backend: b, Evaluator: s.evaluator, Journal: o.Cluster, Captures: messages, Others: far,
		Forecasts: forecasts, AskReport: o.Host.AskReport, Records: s.sources.Records, Rosters: &s.rosters,
	}
	g := grpc.NewServer(append(first,
		grpc.Creds(creds),
		grpc.MaxRecvMsgSize(messageLenMax),
		grpc.ChainUnaryInterceptor(s.report, s.recoverCall, s.authorize, s.auditCall, s.budgetCall, s.resolveCall,
			finding.ResolveCall),
		grpc.ChainStreamInterceptor(s.recoverStream, s.authorizeStream, s.auditStream, s.resolveStream),
	)...)
	adminv1.RegisterSubnetServiceServer(g, networks)
	adminv1.RegisterExplainServiceServer(g, forecasts)
	adminv1.RegisterCaptureServiceServer(g, messages)
	adminv1.RegisterClusterServiceServer(g, s.members)
	leasing := &leases.Service{
		Backend: b, Journal: o.Cluster, Stopping: ctx.Done(), Watches: s.watches, Recaller: o.DHCP,
		Identify: finding.Identify,
	}
	adminv1.RegisterLeaseServiceServer(g, leasing)
	adminv1.RegisterReservationServiceServer(g, s.sources.Records)
	adminv1.RegisterSourceServiceServer(g, s.sources)
	adminv1.RegisterConfigServiceServer(g, &configs.Service{
		Backend: b, Snapshots: o.Cluster, Explainer: o.DHCP, Rehearsing: s.rehearsing,
		EditSubnets: subnets.Edit, EditBlocks: finding.EditBlocks,
	})
	adminv1.RegisterAccessServiceServer(g, &accounts.Service{
		Backend: b, Logins: s.logins, Journal: o.Cluster, Others: far,
		Signer: o.Cluster, ConsoleAddress: s.consoleAddress,
	})
	adminv1.RegisterDeviceServiceServer(g, finding)
	adminv1.RegisterSearchServiceServer(g, devices.Searches{Devices: finding, Leases: leasing})
	adminv1.RegisterDoctorServiceServer(g, &members.Doctor{Backend: b, Clusters: s.members, Subnets: networks,
		Others: far})
	adminv1.RegisterEventServiceServer(g, s.newEvents(ctx.Done()))
	adminv1.RegisterAlarmServiceServer(g, &events.Alarms{Evaluator: s.evaluator})
	adminv1.RegisterNameServiceServer(g, &dnsnames.Service{
		Backend: b, Check: o.Host.CheckZone, CheckKey: o.Host.CheckKey,
	})
	adminv1.RegisterBackupServiceServer(g, &backups.Service{
		Backend: b, Snapshots: o.Cluster, Memory: s.memory, Budget: &s.budget,
	})
	healthv1.RegisterHealthServer(g, s.health)
	reflection.Register(g)
	return g
}
