// Package client connects Go programs to the admin API of a cluster:
//
//	ca, err := os.ReadFile("ca.crt") // It is in the data folder of each node.
//	…
//	conn, err := client.Dial(client.Options{
//		Servers: []string{"10.67.0.2:6702", "10.67.0.3:6702"}, CA: ca, Token: "p67_…",
//	})
//	…
//	leases := adminv1.NewLeaseServiceClient(conn)
//
// This package is a shell.
package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"port67/client/failover"
	"port67/internal/certs"
)

// Options specify how to reach a cluster: through the socket of the local node, or over the network.
type Options struct {
	// Socket is the admin.socket of the local node. Any process that can open it has the admin role.
	Socket string

	// Servers are the admin.listen addresses of nodes, each as HOST:PORT. The first server that answers is used
	// until its connection breaks. Then the list is tried again from the start.
	//
	// If that server has no quorum and another one has, calls go to the other server, and streams that watch
	// end with the code Unavailable, so that the caller resumes there. A change is never sent twice. Stale
	// reads, and calls about the answering node, such as Explain, do not move. To address one node with all
	// calls, list only that node.
	Servers []string
	// CA is the cluster's CA certificate in PEM format.
	CA []byte
	// Token is an API token (dhcpctl user token add). If it is empty, the program authenticates with
	// Certificate.
	Token       string
	Certificate *tls.Certificate
}

// messageLenMax is the maximum size of a response. A page of leases is far smaller.
const messageLenMax = 64 << 20

// Dial returns a connection to the cluster that o describes. It does not block: the first call connects.
func Dial(o Options, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	options, err := o.dialOptions()
	if err != nil {
		return nil, err
	}
	more = slices.Clone(more)
	preference := failover.Prefer(failover.Options{
		Servers: o.Servers,
		Stays:   failover.AboutOneNode(),
		Dial: func(server string) (*grpc.ClientConn, error) {
			one := o
			one.Servers = []string{server}
			return Dial(one, more...)
		},
	})
	return grpc.NewClient("passthrough:///"+certs.NodeServerName, slices.Concat(options, more, preference)...)
}

// dialOptions returns the options for a connection to the socket, or to the first server that answers.
func (o *Options) dialOptions() ([]grpc.DialOption, error) {
	creds, dialer := insecure.NewCredentials(), func(ctx context.Context, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", o.Socket)
	}
	var options []grpc.DialOption
	switch {
	case o.Socket != "" && len(o.Servers) > 0:
		return nil, errors.New("port67: Socket and Servers cannot be used together")
	case o.Socket == "" && len(o.Servers) == 0:
		return nil, errors.New("port67: no cluster address: set Socket or Servers")
	case len(o.Servers) > 0:
		if err := o.check(); err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(o.CA) {
			return nil, errors.New("port67: CA contains no certificate: read ca.crt in the data folder of a node")
		}
		var own []tls.Certificate
		if o.Certificate != nil {
			own = append(own, *o.Certificate)
		}
		creds = credentials.NewTLS(TLS(roots, own...))
		dialer = func(ctx context.Context, _ string) (net.Conn, error) { return DialFirst(ctx, o.Servers) }
		if o.Token != "" {
			options = append(options, grpc.WithPerRPCCredentials(bearer(o.Token)))
		}
	}
	return append(options, grpc.WithTransportCredentials(creds), grpc.WithContextDialer(dialer),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageLenMax))), nil
}

// check validates the options for a network connection.
func (o *Options) check() error {
	for _, s := range o.Servers {
		if _, _, err := net.SplitHostPort(s); err != nil {
			return fmt.Errorf("port67: server %q is not HOST:PORT: use a value such as n1.example.org:6702", s)
		}
	}
	if o.Token == "" && o.Certificate == nil {
		return errors.New("port67: Token or Certificate is required; dhcpctl user token add creates a token")
	}
	return nil
}

// bearer is an API token that is sent with each call.
type bearer string

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (b bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Bearer " + string(b)}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (bearer) RequireTransportSecurity() bool { return true }

// TLS returns the TLS configuration for connections to nodes. A node is verified by the cluster's CA and the
// role in its certificate, not by its host name or address.
func TLS(authority *x509.CertPool, own ...tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: own,
		// VerifyConnection verifies the certificate, because the names in a node's certificate are not host names.
		InsecureSkipVerify: true,
		VerifyConnection:   func(state tls.ConnectionState) error { return verifyNode(state, authority) },
	}
}

// verifyNode checks that the peer is a node of the cluster whose CA certificate is in roots.
func verifyNode(state tls.ConnectionState, roots *x509.CertPool) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("the node presented no certificate")
	}
	opts := x509.VerifyOptions{
		Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, c := range state.PeerCertificates[1:] {
		opts.Intermediates.AddCert(c)
	}
	leaf := state.PeerCertificates[0]
	if _, err := leaf.Verify(opts); err != nil {
		return fmt.Errorf("the node's certificate: %w", err)
	}
	if !slices.ContainsFunc(leaf.URIs, isNodeURI) {
		return errors.New("the server's certificate is not a node certificate")
	}
	return nil
}

// isNodeURI reports whether a URI in a certificate identifies a node: port67://CLUSTER/node/UUID.
func isNodeURI(u *url.URL) bool { return u.Scheme == "port67" && strings.HasPrefix(u.Path, "/node/") }

// DialFirst connects to the first of several addresses that answers. The kernel of a hung node still accepts
// connections. So until the first byte arrives, the connection can move to the next address, where it sends
// the written bytes again. This is safe for TLS, whose first message changes nothing on a server.
func DialFirst(ctx context.Context, servers []string) (net.Conn, error) {
	return failover.DialFirst(ctx, servers)
}
