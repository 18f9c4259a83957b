package node

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"port67/internal/certs"
)

// siteCertificate is the certificate from the files admin.tls-certificate and admin.tls-key.
type siteCertificate struct {
	certFile, keyFile string
	log               *slog.Logger

	mu      sync.Mutex
	good    *tls.Certificate // the last pair that was valid; nil: none
	text    []byte           // the content of both files of good
	trouble string           // the last problem that was logged
}

func newSiteCertificate(s *Settings, log *slog.Logger) *siteCertificate {
	return &siteCertificate{certFile: s.SiteCertificate, keyFile: s.SiteKey, log: log}
}

// CheckSiteCertificate returns the reason why a node could not use the site's certificate in s, or nil.
func CheckSiteCertificate(s *Settings) error {
	_, err := newSiteCertificate(s, slog.New(slog.DiscardHandler)).current()
	return err
}

// current reads the files, and returns their certificate, or nil if the node has no such files. If they are
// unusable, for example because only one of them has been replaced so far, it returns the last good
// certificate with the error. Unusable files never stop the node, because DHCP does not need them.
func (c *siteCertificate) current() (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.read()
	if err == nil {
		c.trouble = ""
		return c.good, nil
	}
	err = fmt.Errorf("admin.tls-certificate %s with admin.tls-key %s: %w", c.certFile, c.keyFile, err)
	if c.trouble != err.Error() {
		c.trouble = err.Error()
		c.log.Warn("the site's certificate cannot be loaded", "error", err,
			"remedy", "correct the files, and let the user of port67d read them; no restart is needed")
	}
	return c.good, err
}

func (c *siteCertificate) read() error {
	if c.certFile == "" {
		return nil
	}
	cert, err := certs.ReadFile(c.certFile)
	if err != nil {
		return err
	}
	key, err := certs.ReadFile(c.keyFile)
	text := slices.Concat(cert, key)
	if err != nil || c.good != nil && bytes.Equal(text, c.text) {
		return err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return err
	}
	if len(pair.Leaf.DNSNames)+len(pair.Leaf.IPAddresses) == 0 {
		return errors.New("the first certificate has no subject alternative name, so browsers refuse it")
	}
	if uses := pair.Leaf.ExtKeyUsage; len(uses) > 0 && !slices.Contains(uses, x509.ExtKeyUsageServerAuth) {
		return errors.New("the first certificate is not for servers (serverAuth), so browsers refuse it")
	}
	c.good, c.text = &pair, text
	c.log.Info("the site's certificate is loaded", "names", pair.Leaf.DNSNames, "expires", pair.Leaf.NotAfter)
	return nil
}
