package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"port67/client"
	"port67/internal/certs"
	"port67/storage"
)

// PeerDialer forwards calls to the other nodes, for data that only they have. It forwards the caller's token,
// so that each node authenticates the caller itself. A certificate cannot be forwarded.
type PeerDialer struct {
	Cluster  AuditedCluster
	Identity func() (tls.Certificate, *x509.CertPool, error)
}

// ErrNoToken explains why a caller without a token gets results from only one node.
var ErrNoToken = errors.New("not asked, because only a login or a token can be forwarded to other nodes: " +
	"log in with a name and a password, or ask that node directly")

// Members returns the other members, whether they are alive or not.
func (o *PeerDialer) Members() (list []storage.Node) {
	st := o.Cluster.Status()
	for i := range st.Members {
		if n := st.Members[i].Node; n.ID != st.Self && !n.Removed {
			list = append(list, n)
		}
	}
	return list
}

// Dial returns a connection to another node, and a context for calls on behalf of the caller of ctx.
func (o *PeerDialer) Dial(ctx context.Context, to *storage.Node) (context.Context, *grpc.ClientConn, error) {
	said := metadata.ValueFromIncomingContext(ctx, "authorization")
	if to.AdminAddr != "" && len(said) == 0 {
		return ctx, nil, ErrNoToken
	}
	conn, err := o.Connect(to)
	if err != nil {
		return ctx, nil, err
	}
	return metadata.NewOutgoingContext(ctx, metadata.Pairs("authorization", said[0])), conn, nil
}

// Connect returns an unauthenticated connection to another node.
func (o *PeerDialer) Connect(to *storage.Node) (*grpc.ClientConn, error) {
	if to.AdminAddr == "" {
		return nil, errors.New("it has no admin.listen in its node file")
	}
	_, authority, err := o.Identity()
	if err != nil {
		return nil, err
	}
	return grpc.NewClient("passthrough:///"+to.AdminAddr,
		grpc.WithAuthority(certs.NodeServerName),
		grpc.WithNoProxy(), // A proxy in the environment is meant for event receivers.
		grpc.WithTransportCredentials(credentials.NewTLS(client.TLS(authority))))
}
