// Package outbound connects to the servers that the configuration names: event receivers and reservation
// sources. It refuses addresses at which no such server can be, and explains failures with their remedy.
//
// Link-local addresses and cloud metadata services are refused, even behind a DNS name. Private addresses are
// allowed, because IPAM systems use them and only administrators can add receivers.
//
// This package is a shell.
package outbound

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"

	"port67/storage/config"
)

// dialMax is the timeout for connecting.
const dialMax = 5 * time.Second

// Dialer returns a Dialer that refuses addresses at which no server can be. It checks after name resolution.
func Dialer() *net.Dialer {
	return &net.Dialer{Timeout: dialMax, Control: func(_, address string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		if why := config.WhyNoReceiver(at.Addr()); why != "" {
			return errors.New(why)
		}
		return nil
	}}
}

// Trust returns a configuration that trusts the PEM certificates in authority, or the system's authorities if
// it is empty. If authority is invalid, no server is trusted.
func Trust(authority []byte) *tls.Config {
	trust := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(authority) > 0 {
		trust.RootCAs = x509.NewCertPool()
		trust.RootCAs.AppendCertsFromPEM(authority)
	}
	return trust
}

// HTTP returns a client that follows no redirects, so that credentials for one server never reach another.
func HTTP(trust *tls.Config) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: Dialer().DialContext, TLSClientConfig: trust,
			TLSHandshakeTimeout: dialMax, MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute,
			ForceAttemptHTTP2: true, OnProxyConnectResponse: checkProxyResponse,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// proxyError is the refusal of a proxy to connect to a server.
type proxyError string

func (e proxyError) Error() string { return string(e) }

func checkProxyResponse(_ context.Context, proxy *url.URL, req *http.Request, resp *http.Response) error {
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	return proxyError(fmt.Sprintf("the proxy %s does not connect to %s (%s)", proxy.Host, req.Host, resp.Status))
}

// Explain returns the cause of a connection error with its remedy. noun is the server's noun in dhcpctl.
func Explain(err error, address, noun string) string {
	if u, ok := errors.AsType[*url.Error](err); ok { // Its text contains the whole URL.
		err = u.Err
	}
	if refusal, ok := errors.AsType[proxyError](err); ok {
		return fmt.Sprintf("%v: allow the connection on the proxy, or add the %s to NO_PROXY of the service",
			refusal, noun)
	}
	op, _ := errors.AsType[*net.OpError](err) // Its text contains the local port, which differs each time.
	if op != nil && op.Op == "proxyconnect" {
		return Explain(op.Err, "the proxy for "+address, noun) + " (HTTPS_PROXY of the service)"
	}
	if op != nil && !op.Timeout() {
		err = op.Err
	}
	var (
		dns      *net.DNSError
		unknown  x509.UnknownAuthorityError
		name     x509.HostnameError
		untimely x509.CertificateInvalidError
		late     net.Error
	)
	switch {
	case errors.As(err, &dns):
		return fmt.Sprintf("the name %s cannot be resolved on this node (%s): check the name, and the DNS "+
			"servers that the nodes use", dns.Name, dns.Err)
	case errors.As(err, &unknown):
		return address + " has a certificate from an unknown authority: add the certificate of that authority " +
			"with dhcpctl " + noun + " key set NAME --authority FILE"
	case errors.As(err, &untimely) && untimely.Reason == x509.Expired: // Its text contains the current time.
		return fmt.Sprintf("%s has an invalid certificate: it has expired or is not yet valid, because it is "+
			"valid from %s to %s", address, untimely.Cert.NotBefore.Format(time.RFC3339),
			untimely.Cert.NotAfter.Format(time.RFC3339))
	case errors.As(err, &name), errors.As(err, &untimely):
		return fmt.Sprintf("%s has an invalid certificate: %v", address, err)
	case op != nil && op.Op == "remote error", errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET),
		errors.Is(err, syscall.EPIPE):
		return fmt.Sprintf("%s closed the connection (%v): see its log. If it requires a client "+
			"certificate, configure it to trust the file ca.crt from the data folder of any node", address, err)
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &late) && late.Timeout():
		return address + " did not answer in time: check that it is running, and check the firewalls " +
			"between it and the nodes"
	case errors.Is(err, syscall.ECONNREFUSED):
		return address + " refuses connections: start the " + noun + ", or check its port"
	}
	return fmt.Sprintf("%s: %v", address, err)
}

// ShowCertificate returns a tls.Config.GetClientCertificate for this node's certificate. If the server lists
// only authorities that have not signed it, no certificate is sent, because the server may not require one.
func ShowCertificate(identity func() (*tls.Certificate, error),
) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return func(asked *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if identity != nil {
			if own, err := identity(); err != nil || asked.SupportsCertificate(own) == nil {
				return own, err
			}
		}
		return &tls.Certificate{}, nil
	}
}
