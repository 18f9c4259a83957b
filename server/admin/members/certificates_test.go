package members

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"

	adminv1 "port67/proto/admin/v1"
)

func TestSiteCertificate_MissingIssuer(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	issue := func(subject, issuer string, policy ...uint64) []byte {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: subject}}
		if oid, err := x509.OIDFromInts(policy); err == nil {
			c.Policies = []x509.OID{oid}
		}
		der, err := x509.CreateCertificate(rand.Reader, c, &x509.Certificate{Subject: pkix.Name{CommonName: issuer}},
			public, key)
		if err != nil {
			t.Fatal(err)
		}
		return der
	}
	root, between := issue("root", "root"), issue("between", "root")
	bought, private := issue("site", "between", 2, 23, 140, 1, 2, 1), issue("site", "between")
	for name, c := range map[string]struct {
		file [][]byte
		want string
	}{
		"public, alone":            {[][]byte{bought}, "CN=between"},
		"public, complete":         {[][]byte{bought, between}, ""},
		"private, only its root":   {[][]byte{private, root}, "CN=between"},
		"private, in any order":    {[][]byte{private, root, between}, ""},
		"directly from a root":     {[][]byte{issue("site", "root", 1, 3, 6, 1, 4, 1, 32473)}, ""},
		"self-signed, with others": {[][]byte{issue("site", "site"), root}, ""},
	} {
		leaf, err := x509.ParseCertificate(c.file[0])
		if err != nil {
			t.Fatal(err)
		}
		var s Service
		s.Site = func() (*tls.Certificate, error) { return &tls.Certificate{Certificate: c.file, Leaf: leaf}, nil }
		resp := &adminv1.ExamineNodeResponse{}
		s.describeSite(resp)
		if got := resp.GetSiteCertificateMissingIssuer(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
