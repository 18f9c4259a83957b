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

	adminv1 "port67/proto/admin/v1"
	"port67/server/admin/signin"
	"port67/server/tap"
	"port67/storage/config"
	"port67/storage/receiver"
	"port67/storage/zone"
)

const (
	// barrierTime bounds how long a linearizable read waits for the leader.
	barrierTime = 2 * time.Second
	// changeTime bounds a change whose caller set no deadline.
	changeTime = 10 * time.Second
	// stopTime is how long calls in flight may go on when the server stops.
	stopTime = 2 * time.Second
	// messageLenMax bounds a request; the largest is a configuration file.
	messageLenMax = 32 << 20
	// socketModeOwner and socketModeGroup are the modes of the local socket without and with a group.
	socketModeOwner = 0o600
	socketModeGroup = 0o660
)

// Options is what a Server is made of.
type Options struct {
	Cluster Cluster
	// Socket is the path of the local socket, empty for none. A socket that a dead process left is replaced.
	Socket string
	// SocketGroup is the group whose members may use the socket besides root and this process's own user;
	// empty for none.
	SocketGroup string
	// Listen is host:port of the TLS port, empty for none.
	Listen string
	// ListenTCP opens that port; nil: net.Listen.
	ListenTCP func(network, address string) (net.Listener, error)
	// Web makes what answers there to HTTP that is no gRPC, with calls on api; nil: nothing does. The context
	// of a request, which its calls have to carry on, names the caller.
	Web func(api *grpc.ClientConn) (http.Handler, error)
	// Other is one more port, for programs that know no paths.
	Other Port
	// SignIn is who else may say which person sits at a browser, beside passwords and certificates; nil:
	// nobody.
	SignIn *signin.Provider
	// Identity returns this node's certificate and the authority that vouches for administrators. It is asked
	// at each handshake, so a renewed certificate needs no restart. Needed with Listen only.
	Identity func() (tls.Certificate, *x509.CertPool, error)
	// Explainer is the part of this node that answers clients; nil if nothing does.
	Explainer Explainer
	// Recaller is the part of this node that tells clients to renew; nil if nothing does.
	Recaller Recaller
	// Unserved returns the interfaces on which this node should serve clients and does not, with the reason;
	// nil: there are none.
	Unserved func() map[string]string
	// Foreign returns the DHCP servers of others that this node has noticed; nil: none.
	Foreign func() []ForeignServer
	// Exchanges returns what this node has done for clients since its start; nil: nothing.
	Exchanges func() Exchanges
	// Traffic returns what this node has heard since its start; nil: nothing.
	Traffic func() []Traffic
	// Examine looks at the machine of this node; nil: nobody does.
	Examine func() (Examination, error)
	// WayBack returns the commands that make a new cluster from this node's data; nil: nobody can say.
	WayBack func() []string
	// CheckZone asks the servers of a zone whether they take updates that are signed with key, which is nil if
	// the cluster does not have it; nil: nobody can ask.
	CheckZone func(ctx context.Context, z *config.Zone, key *zone.Key) []ZoneCheck
	// CheckKey says what is wrong with a key for DNS servers, as far as one can know without asking them; nil:
	// nobody knows more than package zone.
	CheckKey func(key zone.Key) error
	// TestReceiver sends an event to a receiver of the configuration; key is nil if there is none. Nil: nobody
	// can.
	TestReceiver func(ctx context.Context, r *config.Receiver, key *receiver.Key, e *adminv1.Event) error
	// Tap is where the messages of clients can be captured; nil: nowhere.
	Tap *tap.Tap
	// Denied is told of each call that was refused for who made it; nil: nobody is.
	Denied func()
	// Missed is told of each caller of WatchEvents that fell behind what this node knows; nil: nobody is.
	Missed func()
	Log    *slog.Logger // nil: discard
}

// Server answers the admin API on a local socket and, if wanted, on a TLS port.
type Server struct {
	opt    Options
	socket net.Listener
	tcp    net.Listener
	other  net.Listener // nil: none
	group  int          // the gid of SocketGroup, -1 without one
	health *health.Server
	// watches holds one token for each WatchLeases that goes on.
	watches chan struct{}
	// followers holds one token for each WatchEvents.
	followers chan struct{}
	alarms    alarms
	uses      *useSeries
	logins    logins
}

// NewServer opens the listeners; Run serves them. An error names the listener and the remedy, and leaves
// nothing open.
func NewServer(opt Options) (*Server, error) {
	if opt.Log == nil {
		opt.Log = slog.New(slog.DiscardHandler)
	}
	if opt.Denied == nil {
		opt.Denied = func() {}
	}
	if opt.Missed == nil {
		opt.Missed = func() {}
	}
	if opt.Listen != "" && opt.Identity == nil {
		return nil, fmt.Errorf("admin listen %s: no certificate: initialise or join this node first", opt.Listen)
	}
	if opt.ListenTCP == nil {
		opt.ListenTCP = net.Listen
	}
	s := &Server{
		opt: opt, group: -1, health: health.NewServer(), watches: make(chan struct{}, watchesMax),
		followers: make(chan struct{}, followersMax),
		uses:      newUseSeries(time.Now), logins: newLogins(time.Now, opt.Denied),
	}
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
		l, err := s.openPort(port.key, port.address)
		if err != nil {
			_ = s.Close() // The first error is the one to tell.
			return nil, err
		}
		*port.to = l
	}
	return s, nil
}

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
	// Who may speak is decided by the caller's credentials at each call; the mode keeps others from knocking.
	if err = os.Chmod(path, mode); err != nil {
		err = fmt.Errorf("admin socket %s: %w", path, err)
	} else if s.group >= 0 {
		if err = os.Chown(path, -1, s.group); err != nil {
			err = fmt.Errorf("admin socket %s: group %s: %w: run with CAP_CHOWN, or as a member of the group, "+
				"or leave the group out", path, s.opt.SocketGroup, err)
		}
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
		return errors.Join(errors.New("another process answers on it: stop that node or choose another path"),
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

// Close closes the listeners of a Server that is not run.
func (s *Server) Close() error {
	var errs []error
	for _, l := range []net.Listener{s.socket, s.tcp, s.other} {
		if l != nil {
			errs = append(errs, l.Close())
		}
	}
	return errors.Join(errs...)
}

// Run serves until ctx ends, lets calls in flight finish for a short while, and returns when they are gone.
func (s *Server) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	if s.socket != nil {
		s.serve(ctx, group, s.socket, localCredentials{})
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
	group.Go(func() error { return s.uses.run(ctx, s.opt.Cluster) })
	group.Go(func() error {
		<-ctx.Done()
		s.health.Shutdown()
		return nil
	})
	return group.Wait()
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

func (s *Server) backend() backend { return backend{cluster: recorder{s.opt.Cluster}, log: s.opt.Log} }

func (s *Server) newEvents(b backend) *events {
	return &events{
		backend: b, followers: s.followers, foreign: s.opt.Foreign, missed: s.opt.Missed, alarms: &s.alarms,
		identity: s.opt.Identity, exchanges: s.opt.Exchanges, test: s.opt.TestReceiver,
	}
}

// newGRPC returns a gRPC server with all services. Calls that would go on for ever end with ctx. The
// interceptors among first come before all others.
func (s *Server) newGRPC(ctx context.Context, creds credentials.TransportCredentials,
	first ...grpc.ServerOption,
) *grpc.Server {
	g := grpc.NewServer(append(first,
		grpc.Creds(creds),
		grpc.MaxRecvMsgSize(messageLenMax),
		grpc.ChainUnaryInterceptor(s.report, s.recoverCall, s.authorize),
		grpc.ChainStreamInterceptor(s.recoverStream, s.authorizeStream),
	)...)
	b := s.backend()
	adminv1.RegisterLeaseServiceServer(g, &leases{backend: b, stopping: ctx.Done(), watches: s.watches,
		recaller: s.opt.Recaller})
	networks := &subnets{backend: b, uses: s.uses}
	adminv1.RegisterSubnetServiceServer(g, networks)
	adminv1.RegisterReservationServiceServer(g, &reservations{backend: b})
	adminv1.RegisterExplainServiceServer(g, &explanations{backend: b, explainer: s.opt.Explainer})
	adminv1.RegisterConfigServiceServer(g, &configs{backend: b})
	members := &clusters{
		backend: b, foreign: s.opt.Foreign, exchanges: s.opt.Exchanges, examine: s.opt.Examine,
		traffic:   s.opt.Traffic,
		explainer: s.opt.Explainer, unserved: s.opt.Unserved, wayBack: s.opt.WayBack,
	}
	adminv1.RegisterClusterServiceServer(g, members)
	far := others{cluster: b.cluster, identity: s.opt.Identity}
	adminv1.RegisterAccessServiceServer(g, &accounts{backend: b, logins: s.logins, others: far})
	messages := &captures{backend: b, stopping: ctx.Done(), tap: s.opt.Tap, explainer: s.opt.Explainer}
	adminv1.RegisterCaptureServiceServer(g, messages)
	adminv1.RegisterDeviceServiceServer(g, &devices{backend: b, captures: messages, others: far})
	adminv1.RegisterDoctorServiceServer(g, &doctor{
		backend: b, clusters: members, subnets: networks, others: far,
	})
	happenings := s.newEvents(b)
	happenings.stopping = ctx.Done()
	adminv1.RegisterEventServiceServer(g, happenings)
	adminv1.RegisterNameServiceServer(g, &dnsNames{
		backend: b, check: s.opt.CheckZone, checkKey: s.opt.CheckKey,
	})
	adminv1.RegisterBackupServiceServer(g, &backups{backend: b})
	healthv1.RegisterHealthServer(g, s.health)
	reflection.Register(g)
	return g
}
