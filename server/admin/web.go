package admin

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"port67/server/admin/accounts"
	"port67/server/admin/api"
	"port67/server/admin/authz"
)

const (
	// headerTime is the timeout for reading request headers, and idleTime is the timeout for idle connections.
	headerTime = 10 * time.Second
	idleTime   = 5 * time.Minute
	// anonymousBodyLenMax is the maximum size of a request body from an unauthenticated caller. It is enough
	// for a name and a password.
	anonymousBodyLenMax = 16 << 10
	// headerLenMax is the maximum size of the request headers, which stay in memory during the call. The
	// longest headers are those of a redirect from an identity provider.
	headerLenMax = 32 << 10
)

// SessionCookie holds the token of a browser, which sends no Authorization header. The name's prefix binds
// the cookie to this host and to TLS.
const SessionCookie = "__Host-port67"

// LoginCookie returns the cookie with a login token. Scripts cannot read it, and pages of other sites cannot
// use it. The cookie lasts for the browser session, and the token for twelve hours.
func LoginCookie(token string, maxAge int) *http.Cookie {
	return &http.Cookie{
		Name: SessionCookie, Value: token, Path: "/", MaxAge: maxAge,
		Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	}
}

// enter logs in a user whom the identity provider has authenticated.
func (s *Server) enter(r *http.Request, person, account string) (*http.Cookie, error) {
	c := api.Caller{Name: person}
	if a, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		c.Source = a.Addr().Unmap()
	}
	service := accounts.Service{Backend: s.backend, Logins: s.logins}
	token, err := service.Enter(context.WithValue(r.Context(), api.CallerKey{}, c), person, account)
	return LoginCookie(token, 0), err
}

// notEntered counts and logs a refused sign-in.
func (s *Server) notEntered(r *http.Request, err error) {
	s.opt.Host.Denied()
	s.opt.Log.WarnContext(r.Context(), "admin sign-in refused", "source", r.RemoteAddr, "error", err)
}

// Port is a single-purpose port in addition to Options.Listen, for programs that can be configured only with
// a host and a port.
type Port struct {
	// Key is the port's key in the node file, for error messages.
	Key string
	// Listen is host:port, empty for none.
	Listen string
	// TLS enables TLS with the certificate from Options.Identity. Without TLS, names, passwords and tokens can
	// be read in transit.
	TLS bool
	// Answer creates the port's handler, like Options.Web.
	Answer func(api *grpc.ClientConn) http.Handler
}

// openPort opens a port for HTTP. An error names its key in the node file.
func (s *Server) openPort(key, address string) (net.Listener, error) {
	l, err := s.opt.ListenTCP("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w: choose another address, or stop the process that uses it (ss -ltnp)",
			key, address, err)
	}
	return authz.Bound(l), nil
}

// callable returns a connection on which HTTP handlers make gRPC calls. The calls are authorized like all
// others, by the peer and the token of the HTTP request.
func (s *Server) callable(ctx context.Context, group *errgroup.Group) (*grpc.ClientConn, error) {
	line := newInProcessConn()
	conn, err := line.Dial(messageLenMax)
	if err != nil {
		return nil, err
	}
	s.serve(ctx, group, line, insecure.NewCredentials(), line.ServerOptions()...)
	return conn, nil
}

// serveWeb serves the TLS port until ctx ends. It serves gRPC and, if Options.Web is set, all other HTTP
// requests.
func (s *Server) serveWeb(ctx context.Context, group *errgroup.Group) error {
	remote := s.newGRPC(ctx, insecure.NewCredentials()) // The HTTP server terminates TLS.
	pages := http.NotFoundHandler()
	if s.opt.Web != nil {
		conn, err := s.callable(ctx, group)
		if err != nil {
			return err
		}
		if pages, err = s.opt.Web(conn); err != nil {
			return errors.Join(err, conn.Close())
		}
		mux := http.NewServeMux()
		mux.Handle("/", pages)
		mux.HandleFunc("GET /ca.crt", s.sendAuthority)
		signIn := s.opt.SignIn.Handler(s.enter, s.notEntered)
		mux.Handle("/sign-in", signIn)
		mux.Handle("/sign-in/", signIn)
		pages = mux
	}
	s.serveHTTP(ctx, group, s.tcp, true, s.route(remote, pages), remote.Stop)
	return nil
}

// sendAuthority sends the certificate of the cluster's authority, which is also in the TLS handshake of every
// node. dhcpctl login fetches it over a connection that the site's certificate authenticates.
func (s *Server) sendAuthority(w http.ResponseWriter, _ *http.Request) {
	own, _, err := s.opt.Identity()
	if err != nil {
		http.Error(w, "this node cannot read its certificate", http.StatusInternalServerError)
		return
	}
	for _, der := range own.Certificate[1:] {
		_ = pem.Encode(w, &pem.Block{Type: "CERTIFICATE", Bytes: der}) // The caller may have disconnected.
	}
}

// serveOther serves the port of Options.Other until ctx ends.
func (s *Server) serveOther(ctx context.Context, group *errgroup.Group) error {
	conn, err := s.callable(ctx, group)
	if err != nil {
		return err
	}
	answers := s.opt.Other.Answer(conn)
	s.serveHTTP(ctx, group, s.other, s.opt.Other.TLS, s.route(nil, answers), func() {})
	return nil
}

// serveHTTP serves a port until ctx ends, and then calls stop.
func (s *Server) serveHTTP(ctx context.Context, group *errgroup.Group, l net.Listener, secure bool,
	answers http.Handler, stop func(),
) {
	h := &http.Server{
		Handler:   http.NewCrossOriginProtection().Handler(answers),
		TLSConfig: s.tlsConfig(), ReadHeaderTimeout: headerTime, IdleTimeout: idleTime,
		MaxHeaderBytes: headerLenMax,
		ErrorLog:       slog.NewLogLogger(s.opt.Log.Handler(), slog.LevelDebug),
	}
	serve := h.Serve
	if secure {
		serve = func(l net.Listener) error { return h.ServeTLS(l, "", "") }
	}
	group.Go(func() error {
		if err := serve(l); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("admin listener %s: %w", l.Addr(), err)
		}
		return nil
	})
	group.Go(func() error {
		<-ctx.Done()
		stopping, cancel := context.WithTimeout(context.Background(), stopTime)
		defer cancel()
		if h.Shutdown(stopping) != nil {
			_ = h.Close() // Cut off the calls that are still running.
		}
		stop()
		return nil
	})
}

// route sends gRPC requests to remote, if it is set, and all other requests to pages. It adds the peer to the
// context, so that identify treats both alike. The body from an unauthenticated caller is limited to the size
// of a login.
func (s *Server) route(remote, pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, err := r.Cookie(SessionCookie); err == nil && r.Header.Get("Authorization") == "" {
			r.Header.Set("Authorization", "Bearer "+c.Value)
		}
		from := &peer.Peer{Addr: remoteAddr(r.RemoteAddr)}
		if r.TLS != nil {
			from.AuthInfo = credentials.TLSInfo{State: *r.TLS}
		}
		ctx := peer.NewContext(r.Context(), from)
		r = r.WithContext(ctx)
		grpcCall := remote != nil && r.ProtoMajor == 2 &&
			strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
		said := metadata.MD{"authorization": r.Header["Authorization"]}
		if _, err := s.identify(metadata.NewIncomingContext(ctx, said)); err != nil {
			r.Body = http.MaxBytesReader(w, r.Body, anonymousBodyLenMax)
		} else if !grpcCall {
			r.Body = http.MaxBytesReader(w, r.Body, messageLenMax)
		}
		reading, release := s.budget.Open(ctx)
		defer release()
		r.Body = &budgetedBody{ReadCloser: r.Body, ctx: reading}
		if grpcCall {
			remote.ServeHTTP(w, r)
			return
		}
		pages.ServeHTTP(w, r.WithContext(reading))
	})
}

// remoteAddr is a caller's address in the format of net/http.
type remoteAddr string

// Network implements net.Addr.
func (remoteAddr) Network() string { return "tcp" }

// String implements net.Addr.
func (a remoteAddr) String() string { return string(a) }
