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

// NodeIdentity is a node's own certificate and the cluster's authorities, by which it verifies other nodes.
// It makes the TLS configurations of the peer port. When the certificate's file changes, it is read again, so
// that a renewal needs no restart.
type NodeIdentity struct {
	cluster string // ID; certificates of other clusters are refused
	file    string // PEM, certificate and key

	mu sync.Mutex
	// cert is the last certificate that could be read. It is never nil after LoadNodeIdentity.
	cert *tls.Certificate
	read os.FileInfo // of the file when cert was read
	*trustState
}

// trustState holds the authorities that a node trusts. NodeIdentity.mu guards it.
type trustState struct {
	trusted authorities
	pool    *x509.CertPool // of trusted
	// era ends when an authority is no longer trusted. All connections that began in the era are then closed.
	era    context.Context //nolint:containedctx // It signals an event, and belongs to no call.
	endEra context.CancelFunc
}

// authorities are the trusted authorities: one, or two during a replacement.
type authorities []*x509.Certificate

// parseAuthorities parses one or more concatenated certificates (DER).
func parseAuthorities(der []byte) (authorities, error) {
	all, err := x509.ParseCertificates(der)
	if err == nil && len(all) == 0 {
		err = errors.New("no certificate")
	}
	if err != nil {
		return nil, fmt.Errorf("certificate authority: %w", err)
	}
	return all, nil
}

// signerOf returns the authority that has signed cert. Otherwise it returns the first, with an error.
func (all authorities) signerOf(cert *x509.Certificate) (_ *x509.Certificate, err error) {
	for _, ca := range all {
		if err = cert.CheckSignatureFrom(ca); err == nil {
			return ca, nil
		}
	}
	return all[0], err
}

// LoadNodeIdentity reads a node's certificate and key from one PEM file; ca is as for Trust.
func LoadNodeIdentity(cluster, file string, ca []byte) (*NodeIdentity, error) {
	k := &NodeIdentity{cluster: cluster, file: file, trustState: &trustState{}}
	k.era, k.endEra = context.WithCancel(context.Background())
	if err := k.Trust(ca); err != nil {
		return nil, err
	}
	if _, err := k.Certificate(); err != nil {
		return nil, err
	}
	return k, nil
}

// Trust replaces the trusted authorities with those in ca, which holds concatenated certificates (DER). If an
// authority loses its trust, all connections of the peer port are closed, in both directions, so that each
// peer has to prove its identity again.
func (k *NodeIdentity) Trust(ca []byte) error {
	all, err := parseAuthorities(ca)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	dropped := func(c *x509.Certificate) bool { return !slices.ContainsFunc(all, c.Equal) }
	if slices.ContainsFunc(k.trusted, dropped) {
		k.endEra()
		k.era, k.endEra = context.WithCancel(context.Background())
	}
	k.trusted, k.pool = all, x509.NewCertPool()
	for _, c := range all {
		k.pool.AddCert(c)
	}
	return nil
}

// Trusts reports whether the trusted authorities are exactly certs (DER), in that order.
func (k *NodeIdentity) Trusts(certs [][]byte) bool {
	return slices.EqualFunc(k.authorities(), certs, func(c *x509.Certificate, der []byte) bool {
		return bytes.Equal(c.Raw, der)
	})
}

func (k *NodeIdentity) authorities() authorities {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.trusted
}

// watch returns c as a connection that is closed when an authority that is trusted now loses its trust. It
// must be called before the handshake.
func (k *NodeIdentity) watch(c net.Conn) *closeWatch {
	k.mu.Lock()
	defer k.mu.Unlock()
	return &closeWatch{Conn: c, release: context.AfterFunc(k.era, func() { _ = c.Close() })}
}

// ReadIdentity returns the identity in the node certificate in file. An error means that this certificate, or
// ca, is damaged. ca is as for Trust.
func ReadIdentity(file string, ca []byte) (Identity, error) {
	pair, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return Identity{}, err
	}
	own, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return Identity{}, err
	}
	trusted, err := parseAuthorities(ca)
	if err != nil {
		return Identity{}, err
	}
	if _, err := trusted.signerOf(own); err != nil {
		return Identity{}, fmt.Errorf("not signed by this cluster's certificate authority: %w", err)
	}
	return IdentityOf(own)
}

// Pool returns the cluster's authorities as the roots to trust.
func (k *NodeIdentity) Pool() *x509.CertPool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.pool
}

// Certificate returns the node's certificate, followed by its authority's. If the file has become unreadable,
// the last good certificate is returned.
func (k *NodeIdentity) Certificate() (*tls.Certificate, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	info, err := os.Stat(k.file)
	if err != nil {
		return k.cert, k.errorUnlessCached(err)
	}
	if k.cert != nil && os.SameFile(info, k.read) && info.ModTime().Equal(k.read.ModTime()) {
		return k.cert, nil
	}
	cert, err := tls.LoadX509KeyPair(k.file, k.file)
	if err != nil {
		return k.cert, k.errorUnlessCached(err)
	}
	if len(cert.Certificate) == 1 {
		ca, _ := k.trusted.signerOf(cert.Leaf) // Other nodes report a foreign certificate.
		cert.Certificate = append(cert.Certificate, ca.Raw)
	}
	k.cert, k.read = &cert, info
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
// But if now is before the creation of the authority, then now is wrong, and the certificate is kept.
func (k *NodeIdentity) Left(now time.Time) (time.Duration, error) {
	cert, err := k.Certificate()
	if err != nil || now.Before(cert.Leaf.NotBefore) && now.After(k.authorities()[0].NotBefore) {
		return 0, err
	}
	return cert.Leaf.NotAfter.Sub(now), nil
}

// Verify returns the identity of a certificate chain, if the cluster's authority has signed it.
func (k *NodeIdentity) Verify(chain []*x509.Certificate, use x509.ExtKeyUsage) (Identity, error) {
	if len(chain) == 0 {
		return Identity{}, errors.New("no certificate presented")
	}
	if err := checkSignature(chain[0], k.authorities(), use); err != nil {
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

// checkSignature checks that one of trusted has signed a certificate that is used between nodes. The dates
// are ignored (design/cluster.md#expired-certificates), because the log lists the members, and neither a
// wrong clock nor a year without power may split a cluster.
func checkSignature(cert *x509.Certificate, trusted authorities, use x509.ExtKeyUsage) error {
	if _, err := trusted.signerOf(cert); err != nil {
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

// OtherNodeError means that another node of the cluster runs at the address of the node that was called.
type OtherNodeError struct {
	Got  Identity
	Want string
}

// Error names both nodes.
func (e *OtherNodeError) Error() string {
	return fmt.Sprintf("%s answered instead of node %s", e.Got, e.Want)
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
				return &OtherNodeError{Got: id, Want: want}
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
	conn, err := DialTLS(ctx, addr, config)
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
		if err := checkSignature(chain[0], authorities{c}, x509.ExtKeyUsageServerAuth); err != nil {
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

// ParseCertsPEM returns all certificates of a PEM file, as concatenated DER.
func ParseCertsPEM(b []byte) ([]byte, error) {
	if _, err := ParseCertPEM(b); err != nil {
		return nil, err
	}
	var der []byte
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		der = append(der, block.Bytes...)
	}
	return der, nil
}
