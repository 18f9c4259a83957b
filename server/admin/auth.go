package admin

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"port67/server/admin/accounts"
	"port67/server/admin/api"
	"port67/server/admin/authz"
	"port67/storage"
	"port67/storage/access"
	"port67/storage/membership"
)

// authorize refuses a call that its caller may not make, and otherwise adds the caller to the context.
func (s *Server) authorize(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler,
) (any, error) {
	ctx, err := s.admit(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	return next(ctx, req)
}

// authorizeStream is authorize for streams.
func (s *Server) authorizeStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo,
	next grpc.StreamHandler,
) error {
	ctx, err := s.admit(stream.Context(), info.FullMethod)
	if err != nil {
		return api.StatusOf(err)
	}
	return next(srv, &callerStream{
		ServerStream: stream, ctx: ctx, server: s, info: info, admitted: time.Now(),
	})
}

const (
	// reauthorizeInterval is the time after which the caller of a stream is authorized again.
	reauthorizeInterval = time.Second
	// sendTimeout is the maximum time that a caller may leave a message of a stream unread.
	sendTimeout = time.Minute
)

// callerStream is a stream whose context contains the caller. A stream can last for months, so it ends when
// the caller loses permission. It also ends when the caller stops reading, because some kinds of streams are
// limited in number.
type callerStream struct {
	grpc.ServerStream
	ctx      context.Context //nolint:containedctx // A gRPC stream has to carry its context.
	server   *Server
	info     *grpc.StreamServerInfo
	admitted time.Time
}

// Context implements grpc.ServerStream.
func (s *callerStream) Context() context.Context { return s.ctx }

// SendMsg implements grpc.ServerStream. If a send times out, gRPC unblocks its goroutine when the call ends.
func (s *callerStream) SendMsg(m any) error {
	if time.Since(s.admitted) >= reauthorizeInterval {
		if _, err := s.server.admit(s.ServerStream.Context(), s.info.FullMethod); err != nil {
			return api.StatusOf(err)
		}
		s.admitted = time.Now()
	}
	sent := make(chan error, 1)
	go func() {
		sent <- s.server.recoverStream(nil, s.ServerStream, s.info, func(_ any, stream grpc.ServerStream) error {
			return stream.SendMsg(m)
		})
	}()
	late := time.NewTimer(sendTimeout)
	defer late.Stop()
	select {
	case err := <-sent:
		return err
	case <-late.C:
		return api.StatusOf(api.ErrReason(codes.Unavailable, api.ReasonIdle,
			"the client has read nothing for "+sendTimeout.String()+
				", and the number of streams is limited: call again"))
	}
}

// admit returns the context of a call with the caller added, or an error if the caller may not make the call.
func (s *Server) admit(ctx context.Context, method string) (context.Context, error) {
	need, _ := authz.NeedOf(method)
	c, err := s.identify(ctx)
	switch {
	case need.Role == access.Nobody:
		err = nil // No authentication is needed, and an expired token must not prevent a new login.
	case err != nil:
	case c.Role < need.Role:
		err = api.ErrDenied("%s: %s has the role %s, but this needs %s", path.Base(method), c.Name, c.Role,
			need.Role)
	case need.Anywhere && len(c.Subnets) > 0 && (!need.OrInParts || len(c.Parts) == 0):
		err = api.ErrDenied("%s: %s may only change leases and reservations in certain subnets", path.Base(method),
			c.Name)
	}
	if err != nil {
		s.opt.Host.Denied()
		s.opt.Log.WarnContext(ctx, "admin call denied", "method", method, "caller", c.Name, "source", c.Source,
			"error", err)
		return ctx, err
	}
	c.Method = method[strings.LastIndexByte(method, '.')+1:]
	return context.WithValue(ctx, api.CallerKey{}, c), nil
}

// identify authenticates the caller. A token takes precedence over the credentials of the connection, so that
// a proxy does not give its own rights to the calls that it forwards.
func (s *Server) identify(ctx context.Context) (api.Caller, error) {
	c := api.Caller{}
	p, ok := peer.FromContext(ctx)
	if !ok {
		return c, api.ErrUnauthenticated()
	}
	if a, err := netip.ParseAddrPort(p.Addr.String()); err == nil {
		c.Source = a.Addr().Unmap()
	}
	if headers := metadata.ValueFromIncomingContext(ctx, "authorization"); len(headers) > 0 {
		return s.identifyByToken(c, headers[0])
	}
	var err error
	switch info := p.AuthInfo.(type) {
	case localCaller:
		c.Way, c.Role = "socket", access.Administrator
		c.Name, err = s.localAuthor(info)
		return c, err
	case credentials.TLSInfo:
		if len(info.State.VerifiedChains) > 0 && s.stillTrusted(info.State.VerifiedChains[0]) {
			return s.identifyByCertificate(c, info.State.PeerCertificates[0])
		}
	}
	return c, api.ErrUnauthenticated()
}

// identifyByToken authenticates a caller by its token.
func (s *Server) identifyByToken(c api.Caller, header string) (api.Caller, error) {
	hash, ok := authz.ParseBearer(header)
	if !ok {
		return c, &api.CallError{Code: codes.Unauthenticated,
			Text: "authorization: the header must have the form Bearer TOKEN"}
	}
	if is, err := s.logins.IdentifyView(&c, hash); is {
		return c, err
	}
	return s.identifyByHash(c, "token", hash)
}

// identifyByHash authenticates a caller by the hash of a token, or of a certificate that was issued like a
// token.
func (s *Server) identifyByHash(c api.Caller, what string, hash [sha256.Size]byte) (api.Caller, error) {
	var book access.Book
	var waiting access.Credentials
	s.opt.Cluster.Read(func(v storage.View) {
		book = v.Accounts()
		waiting = v.WaitingCredentials()
	})
	t, ok := book.Token(hash)
	a, _ := book.Account(t.Account)
	if !ok && s.behind() {
		return c, api.ErrReason(codes.Unavailable, api.ReasonNoQuorum,
			"this node cannot check your login, token or certificate, because it has not caught up with the "+
				"cluster yet: try again, or ask another node; "+accounts.ViewRemedy)
	}
	left := s.backend.TimeLeft(&t)
	if ok { // A call with an expired token also shows that the token is in use.
		s.evaluator.NoteToken(&t, left)
	}
	known := c
	known.Name, known.Account, known.Token = a.Name, a.Name, &t
	known.Role, known.Subnets = min(a.Role, t.Role), a.Subnets
	known.Parts = a.Parts
	known.Way = what
	if t.Session {
		known.Way = "login"
		ok = accounts.CompleteLogin(&known, &t, &book)
	}
	if !ok || a.Disabled || a.Name == "" || left == 0 {
		return c, &api.CallError{
			Code: codes.Unauthenticated,
			Text: what + ": unknown, revoked or expired: log in again, or get a new one",
		}
	}
	if waiting.HasToken(&t) {
		return c, accounts.ErrUnconfirmed(what)
	}
	return known, nil
}

// behind reports whether this node knows that its state is out of date, because it has just started or is cut
// off. Such a node must not call a token unknown, because a browser would then discard the token.
func (s *Server) behind() bool {
	st := s.opt.Cluster.Status()
	return st.Leader == "" || slices.ContainsFunc(st.Members, func(m membership.Member) bool {
		return m.Node.ID == st.Self && m.Lag > 0
	})
}

// identifyByCertificate authenticates a caller by a certificate from this cluster's authority. The handshake
// has verified the chain. An account's certificate is valid as long as the cluster has its hash. The first
// administrator's certificate gets the rights of the account with the same name or, if there is no such
// account, the administrator role.
func (s *Server) identifyByCertificate(c api.Caller, cert *x509.Certificate) (api.Caller, error) {
	role, name, err := nameOf(cert, s.opt.Cluster.Status().ClusterID)
	if err != nil {
		return c, err
	}
	if role == roleAccount {
		return s.identifyByHash(c, "certificate", sha256.Sum256(cert.Raw))
	}
	s.evaluator.NoteAdminCertificate(cert)
	c.Way, c.Role, c.Name = "certificate", access.Administrator, name
	var a access.Account
	var known, waits bool
	s.opt.Cluster.Read(func(v storage.View) {
		book := v.Accounts()
		a, known = book.Account(c.Name)
		waits = v.WaitingCredentials().HasAdminCertificate()
	})
	if waits {
		return c, accounts.ErrUnconfirmed("certificate")
	}
	if !known {
		return c, nil
	}
	c.Account, c.Role, c.Subnets = a.Name, a.Role, a.Subnets
	c.Parts = a.Parts
	if a.Disabled {
		err = api.ErrDenied("certificate of %s: the account is disabled", c.Name)
	}
	return c, err
}

// localCaller is the process at the other end of the local socket, as reported by the kernel.
type localCaller struct {
	credentials.CommonAuthInfo
	uid, gid uint32
}

// AuthType returns the name of the authentication method.
func (localCaller) AuthType() string { return "peercred" }

// localAuthor admits root, the user this process runs as, and members of the socket's group.
func (s *Server) localAuthor(c localCaller) (string, error) {
	name := "uid " + strconv.FormatUint(uint64(c.uid), 10)
	u, err := user.LookupId(strconv.FormatUint(uint64(c.uid), 10))
	if err == nil {
		name = u.Username
	}
	switch {
	case c.uid == 0, int(c.uid) == os.Geteuid(), s.group >= 0 && int(c.gid) == s.group:
		return name + " via socket", nil
	case s.group >= 0 && err == nil:
		groups, _ := u.GroupIds() // If the lookup fails, the user is refused.
		if slices.Contains(groups, strconv.Itoa(s.group)) {
			return name + " via socket", nil
		}
	}
	remedy := "use root"
	if s.opt.SocketGroup != "" {
		remedy = "use root, or join group " + s.opt.SocketGroup
	}
	return "", api.ErrDenied("user %s: not an administrator of this node: %s", name, remedy)
}

// localCredentials gets the identity of a Unix socket's peer from the kernel.
type localCredentials struct{}

// ServerHandshake reads the credentials of the peer. It sends and receives nothing.
func (localCredentials) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	u, ok := conn.(*net.UnixConn)
	if !ok {
		return nil, nil, fmt.Errorf("connection from %s: not a Unix socket", conn.RemoteAddr())
	}
	raw, err := u.SyscallConn()
	if err != nil {
		return nil, nil, err
	}
	var cred *unix.Ucred
	var credErr error
	err = raw.Control(func(fd uintptr) {
		cred, credErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	if err := errors.Join(err, credErr); err != nil {
		return nil, nil, fmt.Errorf("peer credentials: %w", err)
	}
	return conn, localCaller{
		CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity},
		uid:            cred.Uid, gid: cred.Gid,
	}, nil
}

// ClientHandshake always fails, because these credentials are only for servers.
func (localCredentials) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo,
	error,
) {
	return nil, nil, errors.New("local credentials: for servers only")
}

// Info describes the protocol to gRPC.
func (localCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "peercred"}
}

// Clone returns c, which has no state.
func (c localCredentials) Clone() credentials.TransportCredentials { return c }

// OverrideServerName does nothing: a Unix socket has no name to verify.
func (localCredentials) OverrideServerName(string) error { return nil }

// lookupGroup returns the gid of a group given by name or number.
func lookupGroup(name string) (int, error) {
	if gid, err := strconv.Atoi(name); err == nil {
		return gid, nil
	}
	g, err := user.LookupGroup(name)
	if err != nil {
		return 0, fmt.Errorf("group %s: unknown: create it (groupadd --system %s) or leave it out", name, name)
	}
	return strconv.Atoi(g.Gid)
}

// tlsConfig returns the configuration of the TLS port. A client without a certificate needs a token.
// Options.Identity is called for each handshake.
func (s *Server) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			cert, pool, err := s.opt.Identity()
			if err != nil {
				return nil, err
			}
			return &tls.Config{
				MinVersion:   tls.VersionTLS13,
				NextProtos:   []string{"h2", "http/1.1"},
				Certificates: []tls.Certificate{siteFunc(s.opt.Site).certificateFor(hello, cert)},
				ClientCAs:    pool,
				ClientAuth:   tls.VerifyClientCertIfGiven,
			}, nil
		},
	}
}

// The roles of callers in certificates.
const (
	roleAdmin   = "admin"
	roleAccount = "account"
)

// nameOf returns the role and name from a certificate's URI, which has the form port67://CLUSTER/ROLE/NAME.
func nameOf(cert *x509.Certificate, clusterID string) (role, name string, err error) {
	for _, u := range cert.URIs {
		if u.Scheme != "port67" {
			continue
		}
		role, name, ok := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
		switch {
		case u.Host != clusterID:
			return "", "", api.ErrDenied("certificate %s: issued by another cluster; this cluster is %s", u, clusterID)
		case !ok || role != roleAdmin && role != roleAccount || name == "":
			return "", "", api.ErrDenied("certificate %s: not issued to an administrator or an account", u)
		}
		return role, name, nil
	}
	return "", "", api.ErrDenied("certificate of %s: does not name an administrator or an account", cert.Subject)
}
