package invocation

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
	"port67/cmd/dhcpctl/output"
	"port67/cmd/internal/cli"
	"port67/internal/certs"
	"port67/internal/readtext"
	"port67/internal/textfile"
	adminv1 "port67/proto/admin/v1"
)

const (
	// SocketDefault is the local socket of a node whose node file names no other.
	SocketDefault = "/run/port67/admin.sock"
	// messageLenMax is the maximum size of a response. A page of leases is far smaller.
	messageLenMax = 64 << 20
)

// Link holds the settings for reaching a node: through the local socket, or over mutual TLS at one of several
// addresses.
type Link struct {
	Socket  string   // path of the local socket, which is used if there are no Servers
	Servers []string // each as HOST:PORT
	Cert    string   // file with the client certificate
	Key     string   // file with the key of Cert
	CA      string   // file with the CA certificate of the cluster
	Token   string   // file with a token, instead of Cert and Key

	bearer   bearer // reads Token; set by the first connection
	context  string // name of the context that supplied some of the settings; empty if none did
	version  string // of dhcpctl, for the user agent
	notLinux bool   // no node can run on this machine
	// dialErr is the error of the last connection attempt, and trustErr is the last certificate error of either
	// side. They are recorded here because gRPC hides them.
	dialErr, trustErr atomic.Pointer[error]
}

// addFlags adds the connection flags. Their defaults come from environment variables.
func (l *Link) addFlags(f *pflag.FlagSet, getenv func(string) string) {
	socket := getenv("DHCPCTL_SOCKET")
	if socket == "" {
		socket = SocketDefault
	}
	var servers []string
	if s := getenv("DHCPCTL_SERVER"); s != "" {
		servers = strings.Split(s, ",")
	}
	f.StringVar(&l.Socket, "socket", socket, "local socket of the node on this machine (DHCPCTL_SOCKET)")
	f.StringSliceVar(&l.Servers, "server", servers,
		"HOST:PORT of one or more nodes, instead of the socket; the first with a quorum is used (DHCPCTL_SERVER)")
	f.StringVar(&l.Cert, "cert", getenv("DHCPCTL_CERT"),
		"client certificate, for --server (DHCPCTL_CERT)")
	f.StringVar(&l.Key, "key", getenv("DHCPCTL_KEY"), "private key of the client certificate (DHCPCTL_KEY)")
	f.StringVar(&l.Token, "token-file", getenv("DHCPCTL_TOKEN_FILE"),
		"file with an API token, for --server instead of --cert and --key (DHCPCTL_TOKEN_FILE)")
	f.StringVar(&l.CA, "ca", getenv("DHCPCTL_CA"), "CA certificate of the cluster, for --server (DHCPCTL_CA)")
}

// Connect returns a connection with the settings of l. The first RPC establishes it.
func (l *Link) Connect(more ...grpc.DialOption) (*grpc.ClientConn, error) {
	creds, dialer, options := insecure.NewCredentials(), l.dialSocket, []grpc.DialOption{}
	if len(l.Servers) > 0 {
		conf, err := l.tlsConfig()
		if errors.Is(err, fs.ErrNotExist) && l.context != "" && filepath.Base(l.Token) == l.context+".token" {
			return nil, fmt.Errorf("context %s: not logged in: run dhcpctl login", l.context)
		}
		if err != nil && l.context != "" {
			return nil, fmt.Errorf("context %s: %w: restore the file, or save the context again with dhcpctl "+
				"context add %s --replace", l.context, err, l.context)
		}
		if err != nil {
			return nil, err
		}
		creds, dialer = &recordingCredentials{credentials.NewTLS(conf), l}, l.DialServers
		if l.Token != "" {
			if l.bearer == nil {
				l.bearer = newBearer(l.Token)
			}
			options = append(options, grpc.WithPerRPCCredentials(l.bearer))
		}
	}
	options = append(options, grpc.WithTransportCredentials(creds), grpc.WithContextDialer(dialer),
		grpc.WithUserAgent("dhcpctl/"+l.version),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageLenMax)))
	options = slices.Concat(options, ExplainEncoding(), more, noticeLostAnswers())
	return grpc.NewClient("passthrough:///port67", options...)
}

// To returns a link to another node, with the same certificate or token.
func (l *Link) To(n *adminv1.Node) (*Link, error) {
	switch {
	case len(l.Servers) == 0:
		return nil, fmt.Errorf("node %s: the local socket only reaches the node on this machine: use --server or "+
			"--context", n.GetName())
	case n.GetAdminAddress() == "":
		return nil, fmt.Errorf("node %s: its admin API listens only on a local socket: set admin.listen in "+
			"its node file",
			n.GetName())
	}
	return l.At(n.GetAdminAddress()), nil
}

// At returns a link to one address, with the same certificate or token.
func (l *Link) At(server string) *Link {
	return &Link{
		Servers: []string{server}, Cert: l.Cert, Key: l.Key, CA: l.CA, Token: l.Token, context: l.context,
		bearer: l.bearer, version: l.version,
	}
}

// bearer reads the token that is sent with each call.
type bearer func() (string, error)

// newBearer returns the bearer for a file. A regular file is read for each call, because its token may be
// replaced while a command runs. A pipe can be read only once.
func newBearer(file string) bearer {
	read := func() (string, error) { return readtext.File(file) }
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
	return map[string]string{"authorization": "Bearer " + textfile.Trim(token)}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (bearer) RequireTransportSecurity() bool { return true }

// checkServers returns a usage error if a server address is not HOST:PORT.
func (l *Link) checkServers(c *cobra.Command) error {
	for _, s := range l.Servers {
		if _, _, err := net.SplitHostPort(s); err != nil {
			return cli.Usagef(c, "--server %s: must be HOST:PORT, as in n1.example.org:6702", s)
		}
	}
	return nil
}

// checkCredentials returns a usage error if the command line has credentials for the local socket. The
// command would run with the rights of the socket instead.
func (l *Link) checkCredentials(c *cobra.Command) error {
	for _, flag := range []string{"token-file", "cert", "key", "ca"} {
		if len(l.Servers) == 0 && c.Flags().Changed(flag) {
			return cli.Usagef(c, "--%s has no effect on the local socket: give --server, or leave it out", flag)
		}
	}
	return nil
}

// Check validates the addresses, and reads the files that a connection to them needs. It contacts no node.
func (l *Link) Check(c *cobra.Command) error {
	if err := l.checkServers(c); err != nil {
		return err
	}
	_, err := l.tlsConfig()
	return err
}

// dialSocket connects to the local socket.
func (l *Link) dialSocket(ctx context.Context, _ string) (net.Conn, error) {
	if l.notLinux && l.Socket == SocketDefault {
		return nil, errors.ErrUnsupported
	}
	var d net.Dialer
	conn, err := d.DialContext(ctx, "unix", l.Socket)
	if err != nil {
		l.dialErr.Store(&err)
	}
	return conn, err
}

// DialServers connects to the first address that answers.
func (l *Link) DialServers(ctx context.Context, _ string) (net.Conn, error) {
	conn, err := client.DialFirst(ctx, l.Servers)
	if err != nil {
		l.dialErr.Store(&err)
	}
	return conn, err
}

// recordingCredentials wraps transport credentials, and records certificate errors of either side in link.
type recordingCredentials struct {
	credentials.TransportCredentials
	link *Link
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
	link *Link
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

// Untrusted reports whether dhcpctl or a node has rejected the certificate of the other side.
func (l *Link) Untrusted() bool { return l.trustErr.Load() != nil }

// DescribeError returns a readable description of a failed call.
func (l *Link) DescribeError(err error) string {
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
func (l *Link) unreachable(s *status.Status) string {
	var cause error
	if p := l.dialErr.Load(); p != nil {
		cause = *p
	}
	switch {
	case s.Code() == codes.DeadlineExceeded && cause == nil:
		return "no answer in time: the node is busy or stuck; try another node, or a longer --timeout"
	case len(l.Servers) > 0 && cause != nil:
		return fmt.Sprintf("no node reachable: %s", strings.ReplaceAll(cause.Error(), "\n", "; "))
	case len(l.Servers) > 0:
		return fmt.Sprintf("no node reachable at %s: %s", output.Join(l.Servers), s.Message())
	case l.notLinux && l.Socket == SocketDefault:
		return "no cluster is chosen: run dhcpctl login with the address of a node"
	case errors.Is(cause, fs.ErrPermission):
		return fmt.Sprintf("socket %s: permission denied: run as root, or join the group that "+
			"owns the socket", l.Socket)
	case cause != nil:
		return fmt.Sprintf("no node reachable at %s: start port67d on this machine, or specify a node with "+
			"--server HOST:6702 --cert FILE --key FILE --ca FILE", l.Socket)
	}
	return fmt.Sprintf("no node reachable at %s: %s", l.Socket, s.Message())
}

// Certificate reads the client certificate and its key.
func (l *Link) Certificate() (tls.Certificate, error) {
	cert, err := certs.ReadFile(l.Cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := certs.ReadFile(l.Key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// trustRemedy returns advice for a certificate error between dhcpctl and a node.
func (l *Link) trustRemedy(now time.Time) string {
	pair, err := l.Certificate()
	if l.Token == "" && err == nil && now.After(pair.Leaf.NotAfter) {
		return fmt.Sprintf("The certificate %s expired on %s. On a node, root needs no certificate and can "+
			"create a new one: see dhcpctl user "+
			"certificate --help.", l.Cert, pair.Leaf.NotAfter.Format(time.DateOnly))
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
func (l *Link) tlsConfig() (*tls.Config, error) {
	needed := []struct{ flag, value string }{{"--cert", l.Cert}, {"--key", l.Key}, {"--ca", l.CA}}
	if l.Token != "" {
		needed = needed[2:]
	}
	for _, f := range needed {
		if f.value == "" {
			return nil, &cli.UsageError{
				Text: "--server " +
					"also requires " + f.flag + ": give --ca, and either --cert and --key or --token-file",
				Command: "dhcpctl",
			}
		}
	}
	var pairs []tls.Certificate
	if l.Token == "" {
		pair, err := l.Certificate()
		if err != nil {
			return nil, fmt.Errorf("certificate %s with key %s: %w", l.Cert, l.Key, err)
		}
		pairs = append(pairs, pair)
	} else if _, err := os.Stat(l.Token); err != nil { // Do not read the file yet: it may be a pipe.
		return nil, fmt.Errorf("token: %w", err)
	}
	pem, err := certs.ReadFile(l.CA)
	if err != nil {
		return nil, fmt.Errorf("CA certificate: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("CA certificate %s: the file contains no certificate", l.CA)
	}
	return client.TLS(roots, pairs...), nil
}
