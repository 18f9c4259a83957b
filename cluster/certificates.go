package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"port67/cluster/members"
	"port67/cluster/trust"
	"port67/internal/wallclock"
	peerv1 "port67/proto/peer/v1"
	"port67/storage"
	"port67/storage/disk"
)

// Certificate returns this node's certificate, for other TLS ports of the same process.
func (n *Node) Certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return n.certificates.identity.Certificate()
}

// CAPool returns the certificate authorities that sign the certificates of nodes and administrators.
func (n *Node) CAPool() *x509.CertPool { return n.certificates.identity.Pool() }

// SignAccount signs a certificate for a caller of the admin API, valid for validFor, and returns it as PEM.
func (n *Node) SignAccount(csr []byte, account string, validFor time.Duration) ([]byte, error) {
	var ca, key []byte
	n.Read(func(v storage.View) { ca, key = v.NewestCA() }) // So the certificate outlasts a replacement.
	authority, err := trust.LoadAuthority(ca, key)
	if err != nil {
		return nil, err
	}
	authority.Valid = validFor
	cert, err := authority.Sign(csr, trust.Identity{Cluster: n.cluster, Role: trust.RoleAccount, Name: account},
		nil, n.Time())
	return trust.CertPEM(cert), err
}

// certificates signs the certificates of nodes, and renews this node's certificate and its trust in
// authorities. All fields except updating are constant.
type certificates struct {
	*localNode
	identity *trust.NodeIdentity // this node's certificate, and the authority that it trusts
	folder   *disk.Folder        // stores this node's certificate
	replica  *replica            // holds the cluster's certificate authority
	members  *members.Directory
	peers    *peers
	inTouch  func() bool                 // reports whether this node's list of members is up to date
	barrier  func(context.Context) error // Node.Barrier
	updating sync.Mutex                  // held during update, so that certificates are stored in order
}

// authority returns the cluster's certificate authority, which is part of the state.
func (c *certificates) authority() (*trust.Authority, error) {
	var cert, key []byte
	c.replica.read(func(v storage.View) { cert, key = v.CA() })
	return trust.LoadAuthority(cert, key)
}

// keepRenewed is the goroutine that renews this node's certificate through the leader when less than a third
// of its lifetime is left, or when its names or the authorities have changed. Other nodes accept an expired
// certificate (design/cluster.md#expired-certificates), but dhcpctl and browsers do not.
func (c *certificates) keepRenewed(ctx context.Context) error {
	for {
		left, err := c.identity.Left(c.Time())
		due, inTouch := left < c.timing.CertificateLife/3, c.inTouch()
		if err == nil && (due || inTouch && !c.upToDate()) {
			err = c.update(ctx, due)
		}
		if err != nil && ctx.Err() == nil {
			c.perMinute.Warn("the certificate of this node could not be renewed; when it expires, dhcpctl and "+
				"browsers refuse the node, but clients are still served", "left", left.Round(time.Hour), "error", err,
				"remedy", "port67d tries again; the renewal needs a leader, so check dhcpctl cluster status")
		}
		wait := time.Minute
		if !inTouch && err == nil {
			wait = time.Second // After a start with new names, do not wait for a minute.
		}
		if !wallclock.Sleep(ctx, min(wait, c.timing.CertificateLife/12)) {
			return ctx.Err()
		}
	}
}

// upToDate reports whether this node trusts the authorities in its state, and has a certificate from the
// first of them with exactly the names and addresses that the next certificate would have.
func (c *certificates) upToDate() bool {
	var node storage.Node
	var trusted [][]byte
	c.replica.read(func(v storage.View) {
		node, _ = v.Node(c.id)
		trusted, _ = v.Authorities()
	})
	cert, err := c.identity.Certificate()
	if err != nil {
		return true // There is nothing to compare.
	}
	hosts := append(hostsOf(node), c.info.Names...)
	for _, host := range hosts {
		ip := net.ParseIP(host)
		if host != "" && !slices.Contains(cert.Leaf.DNSNames, host) &&
			!slices.ContainsFunc(cert.Leaf.IPAddresses, ip.Equal) {
			return false
		}
	}
	return c.identity.Trusts(trusted) && bytes.Equal(cert.Certificate[1], trusted[0]) &&
		!slices.ContainsFunc(cert.Leaf.DNSNames, func(name string) bool { return !slices.Contains(hosts, name) })
}

// update stores the cluster's authorities, and renews this node's certificate if it is outdated or if renew
// is set. It first waits for the current state, because a node that replays its log passes through the
// authorities of the past.
func (c *certificates) update(ctx context.Context, renew bool) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c.updating.Lock()
	defer c.updating.Unlock()
	if err := c.barrier(ctx); err != nil {
		return err
	}
	var trusted [][]byte
	c.replica.read(func(v storage.View) { trusted, _ = v.Authorities() })
	if !c.identity.Trusts(trusted) {
		if err := c.folder.WriteFile(fileCA, trust.CertPEM(trusted...)); err != nil {
			return err
		}
		if err := c.identity.Trust(slices.Concat(trusted...)); err != nil {
			return err
		}
		c.logger.Info("the certificate authorities of the cluster have changed", "file", c.folder.Path(fileCA),
			"authorities", len(trusted))
	}
	if !renew && c.upToDate() {
		return nil
	}
	return c.renew(ctx)
}

// renew generates a new key, gets a certificate for it from the leader, and stores both.
func (c *certificates) renew(ctx context.Context) error {
	csr, key, err := trust.NewRequest()
	if err != nil {
		return err
	}
	var cert []byte
	err = c.peers.callLeader(ctx,
		func() (err error) {
			cert, err = c.signMember(csr, c.id, c.info.Names)
			return err
		},
		func(leader peerv1.PeerClient) error {
			reply, err := leader.Renew(ctx, &peerv1.RenewRequest{Csr: csr, Names: c.info.Names})
			cert = reply.GetCertificate()
			return err
		})
	if err != nil {
		return err
	}
	return c.folder.WriteFile(filePair, append(trust.CertPEM(cert), trust.KeyPEM(key)...))
}

// signMember signs a certificate for a member, with further DNS names.
func (c *certificates) signMember(csr []byte, id storage.NodeID, names []string) ([]byte, error) {
	node, ok := c.members.Get(id)
	if !ok || node.Removed {
		return nil, fmt.Errorf("%w: node %s: not a member", storage.ErrRefused, id)
	}
	return c.sign(csr, node, names...)
}

// sign signs a certificate for node, whether it is a member or not.
func (c *certificates) sign(csr []byte, node storage.Node, names ...string) ([]byte, error) {
	authority, err := c.authority()
	if err != nil {
		return nil, err
	}
	authority.Valid = c.timing.CertificateLife
	return authority.Sign(csr, trust.Identity{Cluster: c.cluster, Role: trust.RoleNode, Name: string(node.ID)},
		append(hostsOf(node), names...), c.Time())
}

// Renew is part of peerv1.PeerServer.
func (s *service) Renew(ctx context.Context, in *peerv1.RenewRequest) (*peerv1.RenewReply, error) {
	if !s.n.leader.current().ready {
		return nil, toStatus(errNotLeader)
	}
	cert, err := s.n.certificates.signMember(in.GetCsr(), callerOf(ctx), in.GetNames())
	if err != nil {
		return nil, toStatus(err)
	}
	return &peerv1.RenewReply{Certificate: cert}, nil
}

// authInfo is the identity of a connection's peer, verified by the peer port's TLS handshake.
type authInfo struct{ id trust.Identity }

// AuthType is part of credentials.AuthInfo.
func (authInfo) AuthType() string { return "port67" }

// tlsCredentials implements gRPC transport credentials for connections that trust.Port has already
// authenticated.
type tlsCredentials struct{}

// ServerHandshake is part of credentials.TransportCredentials.
func (tlsCredentials) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	known, ok := c.(*trust.Conn)
	if !ok {
		return nil, nil, errors.New("connection without an identity")
	}
	return c, authInfo{known.Peer}, nil
}

// ClientHandshake is part of credentials.TransportCredentials.
func (tlsCredentials) ClientHandshake(context.Context, string, net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("these credentials are for servers only")
}

// Info is part of credentials.TransportCredentials.
func (tlsCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "port67"}
}

// Clone is part of credentials.TransportCredentials.
func (h tlsCredentials) Clone() credentials.TransportCredentials { return h }

// OverrideServerName is part of credentials.TransportCredentials.
func (tlsCredentials) OverrideServerName(string) error { return nil }

// callerOf returns the ID of the calling node, or "" if the caller is not a node.
func callerOf(ctx context.Context) storage.NodeID {
	if p, ok := peer.FromContext(ctx); ok {
		if s, ok := p.AuthInfo.(authInfo); ok && s.id.Role == trust.RoleNode {
			return storage.NodeID(s.id.Name)
		}
	}
	return ""
}
