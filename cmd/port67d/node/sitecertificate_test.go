package node

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"port67/cluster/trust"
)

func TestSiteCertificate_FollowsItsFiles(t *testing.T) {
	dir := t.TempDir()
	s := Settings{SiteCertificate: filepath.Join(dir, "site.crt"), SiteKey: filepath.Join(dir, "site.key")}
	site := newSiteCertificate(&s, slog.New(slog.DiscardHandler))
	authority, err := trust.NewAuthority("site", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issue := func(name string, role trust.Role) (cert, key []byte) {
		csr, key, err := trust.NewRequest()
		if err == nil {
			cert, err = authority.Sign(csr, trust.Identity{Cluster: "site", Role: role}, []string{name}, time.Now())
		}
		if err != nil {
			t.Fatal(err)
		}
		return trust.CertPEM(cert), trust.KeyPEM(key)
	}
	certA, keyA := issue("a.example.org", trust.RoleNode)
	certB, keyB := issue("b.example.org", trust.RoleNode)
	nameless, namelessKey := issue("", trust.RoleNode)
	forClients, keyForClients := issue("c.example.org", trust.RoleAdmin)
	keyInUTF16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(keyB)
	for i, step := range []struct {
		file    string
		content []byte
		serves  string
		trouble bool
	}{
		{s.SiteCertificate, certA, "", true},
		{s.SiteKey, keyA, "a.example.org", false},
		{s.SiteCertificate, certB, "a.example.org", true},
		{s.SiteKey, keyB, "b.example.org", false},
		{s.SiteKey, keyInUTF16, "b.example.org", false},
		{s.SiteKey, namelessKey, "b.example.org", true},
		{s.SiteCertificate, nameless, "b.example.org", true},
		{s.SiteKey, keyForClients, "b.example.org", true},
		{s.SiteCertificate, forClients, "b.example.org", true},
	} {
		if err := os.WriteFile(step.file, step.content, 0o600); err != nil {
			t.Fatal(err)
		}
		cert, err := site.current()
		serves := ""
		if cert != nil {
			serves = cert.Leaf.DNSNames[0]
		}
		if serves != step.serves || (err != nil) != step.trouble {
			t.Errorf("step %d: %q and %v, want %q and an error: %t", i, serves, err, step.serves, step.trouble)
		}
	}
}
