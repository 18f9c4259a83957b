package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"port67/client"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
)

const (
	socketDefault = "/run/port67/admin.sock"
	// waitDefault is the timeout for calls that need one round trip. waitLong is the timeout for slow calls,
	// such as those that drain or remove nodes.
	waitDefault = 15 * time.Second
	waitLong    = 40 * time.Second
	// messageLenMax is the maximum size of a response. A page of leases is far smaller.
	messageLenMax = 64 << 20
)

// link holds the settings for reaching a node: through the local socket, or over mutual TLS at one of several
// addresses.
type link struct {
	socket   string
	servers  []string
	cert     string
	key      string
	ca       string
	token    string // file with a token, instead of cert and key
	bearer   bearer // reads that file; set by the first connection
	context  string // name of the context that supplied some of the settings; empty if none did
	notLinux bool   // no node can run on this machine
	// dialErr is the error of the last connection attempt, and trustErr is the last certificate error of either
	// side. They are recorded here because gRPC hides them.
	dialErr, trustErr atomic.Pointer[error]
}

// flags adds the connection flags. Their defaults come from environment variables.
func (l *link) flags(f *pflag.FlagSet, getenv func(string) string) {
	socket := getenv("DHCPCTL_SOCKET")
	if socket == "" {
		socket = socketDefault
	}
	var servers []string
	if s := getenv("DHCPCTL_SERVER"); s != "" {
		servers = strings.Split(s, ",")
	}
	f.StringVar(&l.socket, "socket", socket, "local socket of the node on this machine (DHCPCTL_SOCKET)")
	f.StringSliceVar(&l.servers, "server", servers,
		"HOST:PORT of one or more nodes, instead of the socket; the first with a quorum is used (DHCPCTL_SERVER)")
	f.StringVar(&l.cert, "cert", getenv("DHCPCTL_CERT"),
		"client certificate, for --server (DHCPCTL_CERT)")
	f.StringVar(&l.key, "key", getenv("DHCPCTL_KEY"), "private key of the client certificate (DHCPCTL_KEY)")
	f.StringVar(&l.token, "token-file", getenv("DHCPCTL_TOKEN_FILE"),
		"file with an API token, for --server instead of --cert and --key (DHCPCTL_TOKEN_FILE)")
	f.StringVar(&l.ca, "ca", getenv("DHCPCTL_CA"), "CA certificate of the cluster, for --server (DHCPCTL_CA)")
}

// dial returns the connection to a node, and creates it on the first call.
func (t *tool) dial(c *cobra.Command) (*grpc.ClientConn, error) {
	if t.conn != nil {
		return t.conn, nil
	}
	if err := t.applyContext(c); err != nil {
		return nil, err
	}
	if f := c.Flags(); f.Changed("socket") {
		if f.Changed("server") {
			return nil, usagef(c, "--socket and --server cannot be used together")
		}
		t.link.servers = nil // Ignore the servers from the environment.
	}
	if err := t.link.checkServers(c); err != nil {
		return nil, err
	}
	conn, err := t.link.connect(t.preference(c)...)
	t.conn = conn
	return conn, err
}

// connect returns a connection with the settings of l. The first RPC establishes it.
func (l *link) connect(more ...grpc.DialOption) (*grpc.ClientConn, error) {
	creds, dialer, options := insecure.NewCredentials(), l.dialSocket, []grpc.DialOption{}
	if len(l.servers) > 0 {
		conf, err := l.tlsConfig()
		if errors.Is(err, fs.ErrNotExist) && l.context != "" && filepath.Base(l.token) == l.context+".token" {
			return nil, fmt.Errorf("context %s: not logged in: run dhcpctl login", l.context)
		}
		if err != nil && l.context != "" {
			return nil, fmt.Errorf("context %s: %w: restore the file, or save the context again with dhcpctl "+
				"context add %s --replace", l.context, err, l.context)
		}
		if err != nil {
			return nil, err
		}
		creds, dialer = &recordingCredentials{credentials.NewTLS(conf), l}, l.dialServers
		if l.token != "" {
			if l.bearer == nil {
				l.bearer = newBearer(l.token)
			}
			options = append(options, grpc.WithPerRPCCredentials(l.bearer))
		}
	}
	options = append(options, grpc.WithTransportCredentials(creds), grpc.WithContextDialer(dialer),
		grpc.WithUserAgent("dhcpctl/"+version()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageLenMax)))
	return grpc.NewClient("passthrough:///port67", slices.Concat(options, more, noticeLostAnswers())...)
}

// to returns a link to another node, with the same certificate or token.
func (l *link) to(n *adminv1.Node) (*link, error) {
	switch {
	case len(l.servers) == 0:
		return nil, fmt.Errorf("node %s: the local socket only reaches the node on this machine: use --server or "+
			"--context", n.GetName())
	case n.GetAdminAddress() == "":
		return nil, fmt.Errorf("node %s: its admin API listens only on a local socket: set admin.listen in "+
			"its node file",
			n.GetName())
	}
	return l.at(n.GetAdminAddress()), nil
}

// at returns a link to one address, with the same certificate or token.
func (l *link) at(server string) *link {
	return &link{
		servers: []string{server}, cert: l.cert, key: l.key, ca: l.ca, token: l.token, context: l.context,
		bearer: l.bearer,
	}
}

// call invokes an API method on a node, and connects first if necessary. The timeout is --timeout, or def if
// the flag is not set.
func call[C, Q, S any](t *tool, c *cobra.Command, def time.Duration,
	service func(grpc.ClientConnInterface) C,
	method func(C, context.Context, Q, ...grpc.CallOption) (S, error), req Q,
) (S, error) {
	conn, err := t.dial(c)
	if err != nil {
		var none S
		return none, err
	}
	ctx, cancel := t.deadline(c, def)
	defer cancel()
	return method(service(conn), ctx, req)
}

// pages fetches all pages of a list. It passes the token of each page to the next call of ask.
func pages(ask func(token string) (next string, err error)) error {
	for token := ""; ; {
		next, err := ask(token)
		if err != nil || next == "" {
			return err
		}
		token = next
	}
}

// deadline returns the context of one call.
func (t *tool) deadline(c *cobra.Command, def time.Duration) (context.Context, context.CancelFunc) {
	ctx := c.Context()
	if ctx == nil {
		ctx = context.Background()
	}
	if t.wait > 0 {
		def = t.wait
	}
	return context.WithTimeout(ctx, def)
}

// bearer reads the token that is sent with each call.
type bearer func() ([]byte, error)

// newBearer returns the bearer for a file. A regular file is read for each call, because its token may be
// replaced while a command runs. A pipe can be read only once.
func newBearer(file string) bearer {
	read := func() ([]byte, error) { return os.ReadFile(file) }
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return sync.OnceValues(read)
	}
	return read
}

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (b bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	token, err := b()
	if err != nil {
		return nil, status.Errorf(codes.Unauthenticated, "token: %v", err)
	}
	return map[string]string{"authorization": "Bearer " + textfile.Trim(textfile.Lenient(token))}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (bearer) RequireTransportSecurity() bool { return true }

// checkServers returns a usage error if a server address is not HOST:PORT.
func (l *link) checkServers(c *cobra.Command) error {
	for _, s := range l.servers {
		if _, _, err := net.SplitHostPort(s); err != nil {
			return usagef(c, "--server %s: must be HOST:PORT, as in n1.example.org:6702", s)
		}
	}
	return nil
}

// dialSocket connects to the local socket.
func (l *link) dialSocket(ctx context.Context, _ string) (net.Conn, error) {
	if l.notLinux && l.socket == socketDefault {
		return nil, errors.ErrUnsupported
	}
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unix", l.socket)
	if err != nil {
		l.dialErr.Store(&err)
	}
	return conn, err
}

// dialServers connects to the first address that answers.
func (l *link) dialServers(ctx context.Context, _ string) (net.Conn, error) {
	conn, err := client.DialFirst(ctx, l.servers)
	if err != nil {
		l.dialErr.Store(&err)
	}
	return conn, err
}

// recordingCredentials wraps transport credentials, and records certificate errors of either side in link.
type recordingCredentials struct {
	credentials.TransportCredentials
	link *link
}

// Clone returns a copy that records errors in the same link.
func (w *recordingCredentials) Clone() credentials.TransportCredentials {
	return &recordingCredentials{w.TransportCredentials.Clone(), w.link}
}

// ClientHandshake records the error of a failed handshake, unless it is a network error.
func (w *recordingCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn,
	credentials.AuthInfo, error,
) {
	conn, info, err := w.TransportCredentials.ClientHandshake(ctx, authority, raw)
	var network net.Error
	switch {
	case err == nil:
		return &recordingConn{conn, w.link}, info, nil
	case isAlert(err), !errors.As(err, &network) && !errors.Is(err, io.EOF) && ctx.Err() == nil:
		w.link.trustErr.Store(&err)
	}
	return nil, nil, err
}

// recordingConn records that the server has rejected our certificate. In TLS 1.3 the rejection arrives after
// the handshake (RFC 8446 §4.4.4).
type recordingConn struct {
	net.Conn
	link *link
}

// Read records a TLS alert from the server.
func (c *recordingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if isAlert(err) {
		c.link.trustErr.Store(&err)
	}
	return n, err
}

// Write checks for a TLS alert if the write fails. Otherwise the caller would see only the write error, and
// not the reason for it.
func (c *recordingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil && c.SetReadDeadline(time.Now().Add(time.Second)) == nil {
		_, _ = c.Read(make([]byte, 1)) // Read records the alert.
	}
	return n, err
}

// isAlert reports whether err is a TLS alert from the server.
func isAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

// describeError returns a readable description of a failed call.
func (l *link) describeError(err error) string {
	s, ok := status.FromError(err)
	switch {
	case !ok:
		return err.Error()
	case len(s.Details()) > 0: // A node has answered.
	case s.Code() == codes.Unavailable, s.Code() == codes.DeadlineExceeded:
		return l.unreachable(s)
	}
	return s.Message()
}

// unreachable explains why no node answered, and what to do about it.
func (l *link) unreachable(s *status.Status) string {
	var cause error
	if p := l.dialErr.Load(); p != nil {
		cause = *p
	}
	switch {
	case s.Code() == codes.DeadlineExceeded && cause == nil:
		return "no answer in time: the node is busy or stuck; try another node, or a longer --timeout"
	case len(l.servers) > 0 && cause != nil:
		return fmt.Sprintf("no node reachable: %s", strings.ReplaceAll(cause.Error(), "\n", "; "))
	case len(l.servers) > 0:
		return fmt.Sprintf("no node reachable at %s: %s", joinList(l.servers), s.Message())
	case l.notLinux && l.socket == socketDefault:
		return "no cluster is chosen: run dhcpctl login with the address of a node"
	case errors.Is(cause, fs.ErrPermission):
		return fmt.Sprintf("socket %s: permission denied: run as root, or join the group that "+
			"owns the socket", l.socket)
	case cause != nil:
		return fmt.Sprintf("no node reachable at %s: start port67d on this machine, or specify a node with "+
			"--server HOST:6702 --cert FILE --key FILE --ca FILE", l.socket)
	}
	return fmt.Sprintf("no node reachable at %s: %s", l.socket, s.Message())
}

// readPEM reads a certificate or key file, even if an editor has saved it in another encoding.
func readPEM(name string) ([]byte, error) {
	b, err := os.ReadFile(name)
	return []byte(textfile.Lenient(b)), err
}

// keyPair reads a certificate and its key.
func keyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := readPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// trustRemedy returns advice for a certificate error between dhcpctl and a node.
func (l *link) trustRemedy(now time.Time) string {
	pair, err := keyPair(l.cert, l.key)
	if l.token == "" && err == nil && now.After(pair.Leaf.NotAfter) {
		return fmt.Sprintf("The certificate %s expired on %s. On a node, root needs no certificate and can "+
			"create a new one: see dhcpctl user "+
			"certificate --help.", l.cert, pair.Leaf.NotAfter.Format(time.DateOnly))
	}
	var invalid x509.CertificateInvalidError
	if err := l.trustErr.Load(); err != nil && errors.As(*err, &invalid) && invalid.Reason == x509.Expired {
		return "The node's certificate is not valid according to this machine's clock. If that clock is correct, " +
			"run dhcpctl doctor on the node's machine, where root needs no certificate."
	}
	return "Check that the address is the admin.listen of a node, and that --ca and --cert belong to its " +
		"cluster. After a restore there are new certificates, in the data folder of the first node. If the " +
		"authority was replaced, get the new ca.crt, or repeat dhcpctl login."
}

// tlsConfig returns the configuration for the mutual-TLS connection.
func (l *link) tlsConfig() (*tls.Config, error) {
	needed := []struct{ flag, value string }{{"--cert", l.cert}, {"--key", l.key}, {"--ca", l.ca}}
	if l.token != "" {
		needed = needed[2:]
	}
	for _, f := range needed {
		if f.value == "" {
			return nil, &usageError{
				text: "--server " +
					"also requires " + f.flag + ": give --ca, and either --cert and --key or --token-file",
				command: "dhcpctl",
			}
		}
	}
	var pairs []tls.Certificate
	if l.token == "" {
		pair, err := keyPair(l.cert, l.key)
		if err != nil {
			return nil, fmt.Errorf("certificate %s with key %s: %w", l.cert, l.key, err)
		}
		pairs = append(pairs, pair)
	} else if _, err := os.Stat(l.token); err != nil { // Do not read the file yet: it may be a pipe.
		return nil, fmt.Errorf("token: %w", err)
	}
	pem, err := readPEM(l.ca)
	if err != nil {
		return nil, fmt.Errorf("CA certificate: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("CA certificate %s: the file contains no certificate", l.ca)
	}
	return client.TLS(roots, pairs...), nil
}
