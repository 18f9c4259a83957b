package trust

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"time"

	"port67/internal/certs"
)

const (
	// LeafValid is the default validity period of the certificates of nodes and administrators.
	LeafValid = 365 * 24 * time.Hour
	// backdated tolerates nodes whose wall clocks are behind the signer's.
	backdated = 24 * time.Hour
)

// noEnd is the expiry date of a certificate that never expires (RFC 5280 §4.1.2.5). The authority is valid as
// long as its cluster exists.
var noEnd = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)

// Authority is a cluster's certificate authority: ECDSA on P-256, kept in the replicated state.
type Authority struct {
	// Valid is the validity period of the certificates that the authority signs.
	Valid time.Duration

	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority makes the authority of cluster.
func NewAuthority(cluster string, now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("certificate authority: key: %w", err)
	}
	serial, err := newSerial()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber:          serial,
		Subject:               pkix.Name{CommonName: "Port67 cluster " + cluster},
		NotBefore:             now.Add(-backdated),
		NotAfter:              noEnd,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("certificate authority: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("certificate authority: %w", err)
	}
	return &Authority{Valid: LeafValid, cert: cert, key: key}, nil
}

// LoadAuthority returns the authority of a certificate (DER) and its key (PKCS #8 DER).
func LoadAuthority(cert, key []byte) (*Authority, error) {
	c, err := x509.ParseCertificate(cert)
	if err != nil {
		return nil, fmt.Errorf("certificate authority: %w", err)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("certificate authority: key: %w", err)
	}
	k, ok := parsed.(*ecdsa.PrivateKey)
	if !ok || !k.PublicKey.Equal(c.PublicKey) {
		return nil, errors.New("certificate authority: key does not belong to the certificate")
	}
	return &Authority{Valid: LeafValid, cert: c, key: k}, nil
}

// CertDER returns the authority's certificate.
func (a *Authority) CertDER() []byte { return a.cert.Raw }

// KeyDER returns the authority's private key, PKCS #8.
func (a *Authority) KeyDER() ([]byte, error) { return x509.MarshalPKCS8PrivateKey(a.key) }

// Sign answers a certificate request (DER). Only the public key is taken from the request. The signer sets
// the identity and the hosts.
func (a *Authority) Sign(csr []byte, id Identity, hosts []string, now time.Time) ([]byte, error) {
	request, err := x509.ParseCertificateRequest(csr)
	if err != nil {
		return nil, fmt.Errorf("certificate request: %w", err)
	}
	if err := request.CheckSignature(); err != nil {
		return nil, fmt.Errorf("certificate request: %w", err)
	}
	serial, err := newSerial()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber:          serial,
		Subject:               pkix.Name{CommonName: string(id.Role) + " " + id.Name},
		NotBefore:             now.Add(-backdated),
		NotAfter:              now.Add(a.Valid),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
		URIs:                  []*url.URL{id.URI()},
	}
	if id.Role == RoleNode {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if h != "" {
			template.DNSNames = append(template.DNSNames, h)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, request.PublicKey, a.key)
	if err != nil {
		return nil, fmt.Errorf("certificate of %s: %w", id, err)
	}
	return der, nil
}

// NewRequest generates a key and a certificate request for it, both in DER (the key as PKCS #8).
func NewRequest() (csr, key []byte, err error) {
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("key: %w", err)
	}
	csr, err = x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, k)
	if err != nil {
		return nil, nil, fmt.Errorf("certificate request: %w", err)
	}
	key, err = x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		return nil, nil, fmt.Errorf("key: %w", err)
	}
	return csr, key, nil
}

// CertPEM wraps certificates (DER) for a file.
func CertPEM(der ...[]byte) []byte { return certs.PEM(der...) }

// KeyPEM wraps a private key (PKCS #8 DER) for a file.
func KeyPEM(key []byte) []byte { return certs.KeyPEM(key) }

func newSerial() (*big.Int, error) {
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, fmt.Errorf("certificate: serial number: %w", err)
	}
	return n.Add(n, big.NewInt(1)), nil
}
