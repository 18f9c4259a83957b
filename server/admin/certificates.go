package admin

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"

	"port67/internal/certs"
)

// siteFunc is the type of Options.Site.
type siteFunc func() (*tls.Certificate, error)

// certificateFor returns the site's certificate if it is valid for the name that a caller asks for or,
// without a name, for the address that the caller has dialled. Otherwise it returns own, so that callers that
// trust the cluster's authority keep working.
func (site siteFunc) certificateFor(hello *tls.ClientHelloInfo, own tls.Certificate) tls.Certificate {
	host := hello.ServerName
	if site == nil || host == certs.NodeServerName {
		return own
	}
	if host == "" {
		host, _, _ = net.SplitHostPort(hello.Conn.LocalAddr().String())
	}
	if cert, _ := site(); cert != nil && cert.Leaf.VerifyHostname(host) == nil {
		return *cert
	}
	return own
}

// consoleAddress returns the address of the admin port for browsers: with the first of Options.Names, or else
// with a name from the site's certificate.
func (s *Server) consoleAddress(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	names := s.opt.Names
	if len(names) == 0 {
		if cert, _ := s.opt.Site(); cert != nil && cert.Leaf.VerifyHostname(host) != nil {
			names = cert.Leaf.DNSNames
		}
	}
	for _, name := range names {
		if !strings.HasPrefix(name, "*") {
			return net.JoinHostPort(name, port)
		}
	}
	return address
}

// stillTrusted reports whether the authority that a handshake has accepted is still trusted. A connection can
// outlast the replacement of the authority.
func (s *Server) stillTrusted(chain []*x509.Certificate) bool {
	_, pool, err := s.opt.Identity()
	if err == nil {
		_, err = chain[len(chain)-1].Verify(x509.VerifyOptions{Roots: pool})
	}
	return err == nil
}
