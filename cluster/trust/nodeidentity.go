package trust

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// The protocols of the peer port, distinguished by ALPN.
const (
	ProtoRaft = "port67-raft/1"
	ProtoPeer = "h2"
	ProtoJoin = "port67-join/1"
)

// NodeIdentity is a node's own certificate and the cluster's authority, by which it verifies other nodes. It
// makes the TLS configurations of the peer port. When the certificate's file changes, it is read again, so
// that a renewal needs no restart.
type NodeIdentity struct {
	cluster string            // ID; certificates of other clusters are refused
	file    string            // PEM, certificate and key
	ca      *x509.Certificate // the cluster's authority
	pool    *x509.CertPool    // ca alone

	mu sync.Mutex
	// cert is the last certificate that could be read. It is never nil after LoadNodeIdentity.
	cert     *tls.Certificate
	modified time.Time // modification time of the file when cert was read
}

// LoadNodeIdentity reads a node's certificate and key from one PEM file; ca is the authority's certificate
// (DER).
func LoadNodeIdentity(cluster, file string, ca []byte) (*NodeIdentity, error) {
	c, err := x509.ParseCertificate(ca)
	if err != nil {
		return nil, fmt.Errorf("certificate authority: %w", err)
	}
	k := &NodeIdentity{cluster: cluster, file: file, ca: c, pool: x509.NewCertPool()}
	k.pool.AddCert(c)
	if _, err := k.Certificate(); err != nil {
		return nil, err
	}
	return k, nil
}

// ReadIdentity returns the identity in the node certificate in file. An error means that this certificate, or
// the authority's certificate ca (DER), is damaged.
func ReadIdentity(file string, ca []byte) (Identity, error) {
	pair, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return Identity{}, err
	}
	own, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return Identity{}, err
	}
	authority, err := x509.ParseCertificate(ca)
	if err != nil {
		return Identity{}, fmt.Errorf("certificate authority: %w", err)
	}
	if err := own.CheckSignatureFrom(authority); err != nil {
		return Identity{}, fmt.Errorf("not signed by this cluster's certificate authority: %w", err)
	}
	return IdentityOf(own)
}

// Pool returns the cluster's authority as the roots to trust.
func (k *NodeIdentity) Pool() *x509.CertPool { return k.pool }

// Certificate returns the node's certificate, followed by the authority's. If the file has become unreadable,
// the last good certificate is returned.
func (k *NodeIdentity) Certificate() (*tls.Certificate, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	info, err := os.Stat(k.file)
	if err != nil {
		return k.cert, k.errorUnlessCached(err)
	}
	if k.cert != nil && info.ModTime().Equal(k.modified) {
		return k.cert, nil
	}
	cert, err := tls.LoadX509KeyPair(k.file, k.file)
	if err != nil {
		return k.cert, k.errorUnlessCached(err)
	}
	if len(cert.Certificate) == 1 {
		cert.Certificate = append(cert.Certificate, k.ca.Raw)
	}
	k.cert, k.modified = &cert, info.ModTime()
	return k.cert, nil
}

func (k *NodeIdentity) errorUnlessCached(err error) error {
	if k.cert != nil {
		return nil
	}
	return fmt.Errorf("node certificate: %w", err)
}

// Left returns the remaining validity of the certificate at now. A certificate that is not valid yet has
// none, so that the node replaces a certificate that a leader has signed with a clock that was ahead.
// But if now is before the creation of the cluster, then now is wrong, and the certificate is kept.
func (k *NodeIdentity) Left(now time.Time) (time.Duration, error) {
	cert, err := k.Certificate()
	if err != nil || now.Before(cert.Leaf.NotBefore) && now.After(k.ca.NotBefore) {
		return 0, err
	}
	return cert.Leaf.NotAfter.Sub(now), nil
}

// Verify returns the identity of a certificate chain, if the cluster's authority has signed it.
func (k *NodeIdentity) Verify(chain []*x509.Certificate, use x509.ExtKeyUsage) (Identity, error) {
	if len(chain) == 0 {
		return Identity{}, errors.New("no certificate presented")
	}
	if err := checkSignature(chain[0], k.ca, use); err != nil {
		return Identity{}, err
	}
	id, err := IdentityOf(chain[0])
	if err != nil {
		return Identity{}, err
	}
	if id.Cluster != k.cluster {
		return Identity{}, fmt.Errorf("%s: belongs to another cluster, not to %s", id, k.cluster)
	}
	return id, nil
}

// checkSignature checks that ca has signed a certificate that is used between nodes. The validity dates are
// ignored (design/cluster.md#expired-certificates), because the log lists the members, and neither a wrong
// clock nor a year without power may split a cluster.
func checkSignature(cert, ca *x509.Certificate, use x509.ExtKeyUsage) error {
	if err := cert.CheckSignatureFrom(ca); err != nil {
		return fmt.Errorf("certificate of %q: not signed by this cluster's authority: %w",
			cert.Subject.CommonName, err)
	}
	if !slices.Contains(cert.ExtKeyUsage, use) {
		return fmt.Errorf("certificate of %q: not valid for this use", cert.Subject.CommonName)
	}
	return nil
}

// server returns the configuration of the listening side. Only a caller that offers just the join protocol
// may connect without a certificate. admit is called after the certificate has been verified.
func (k *NodeIdentity) server(admit func(Identity, string) error) *tls.Config {
	base := func() *tls.Config {
		return &tls.Config{
			MinVersion:             tls.VersionTLS13,
			SessionTicketsDisabled: true,
			GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return k.Certificate() },
		}
	}
	members := base()
	members.NextProtos = []string{ProtoRaft, ProtoPeer}
	members.ClientAuth = tls.RequireAnyClientCert
	members.VerifyConnection = func(s tls.ConnectionState) error {
		id, err := k.Verify(s.PeerCertificates, x509.ExtKeyUsageClientAuth)
		if err != nil {
			return err
		}
		if id.Role != RoleNode {
			return fmt.Errorf("%s: role %q may not use the peer port", id, id.Role)
		}
		return admit(id, s.NegotiatedProtocol)
	}
	joining := base()
	joining.NextProtos = []string{ProtoJoin}
	first := base()
	first.NextProtos = []string{ProtoRaft, ProtoPeer, ProtoJoin}
	first.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case slices.Equal(hello.SupportedProtos, []string{ProtoJoin}):
			return joining, nil
		case len(hello.SupportedProtos) == 0:
			return nil, errors.New("no application protocol specified")
		}
		return members, nil
	}
	return first
}

// client returns the configuration for calling node want (a UUID; empty: any node) with proto.
func (k *NodeIdentity) client(want, proto string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: []string{proto},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return k.Certificate()
		},
		// The node's identity is checked instead of its host name. VerifyConnection replaces the skipped
		// verification.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			id, err := k.Verify(s.PeerCertificates, x509.ExtKeyUsageServerAuth)
			switch {
			case err != nil:
				return err
			case id.Role != RoleNode:
				return fmt.Errorf("%s: role %q is not the role of a node", id, id.Role)
			case want != "" && id.Name != want:
				return fmt.Errorf("%s answered instead of node %s", id, want)
			case s.NegotiatedProtocol != proto:
				return fmt.Errorf("%s does not support the protocol %s", id, proto)
			}
			return nil
		},
	}
}

// DialToJoin connects to addr with a token and without a certificate. The server must present a node
// certificate of the token's cluster, signed by the authority that the token pins.
func DialToJoin(ctx context.Context, addr string, t Token) (net.Conn, error) {
	config := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{ProtoJoin},
		InsecureSkipVerify: true, // VerifyConnection checks against the pin.
		VerifyConnection:   func(s tls.ConnectionState) error { return t.verify(s.PeerCertificates) },
	}
	d := &tls.Dialer{NetDialer: &net.Dialer{Timeout: handshakeMax}, Config: config}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("join: %s: %w", addr, err)
	}
	return conn, nil
}

func (t Token) verify(chain []*x509.Certificate) error {
	for _, c := range chain {
		if sum := sha256.Sum256(c.Raw); !bytes.Equal(sum[:], t.Pin[:]) {
			continue
		}
		if err := checkSignature(chain[0], c, x509.ExtKeyUsageServerAuth); err != nil {
			return err
		}
		id, err := IdentityOf(chain[0])
		if err != nil {
			return err
		}
		if id.Role != RoleNode || id.Cluster != t.Cluster {
			return fmt.Errorf("%s: not a node of cluster %s", id, t.Cluster)
		}
		return nil
	}
	return errors.New("the server does not belong to the cluster that issued the token")
}

// ParseCertPEM returns the first certificate of a PEM file, as DER.
func ParseCertPEM(b []byte) ([]byte, error) {
	block, _ := pem.Decode(b)
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, errors.New("certificate: no PEM block of type CERTIFICATE")
	}
	return block.Bytes, nil
}
