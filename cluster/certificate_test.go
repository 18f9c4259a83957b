package cluster

import (
	"context"
	"crypto/x509"
	"testing"
	"time"

	"port67/cluster/trust"
	"port67/storage"
)

func TestRenew_GetsANewCertificateFromTheLeader(t *testing.T) {
	t.Parallel()
	members := three(t)
	for _, m := range members {
		before, err := m.Certificate(nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := m.certificates.renew(context.Background()); err != nil {
			t.Fatal(err)
		}
		after, err := m.Certificate(nil)
		if err != nil {
			t.Fatal(err)
		}
		if after.Leaf.Equal(before.Leaf) {
			t.Errorf("%s: the certificate is the old one", m.info.Name)
		}
		if len(after.Leaf.URIs) != 1 || after.Leaf.URIs[0].String() != before.Leaf.URIs[0].String() {
			t.Errorf("%s: identity %v, was %v", m.info.Name, after.Leaf.URIs, before.Leaf.URIs)
		}
	}
	if r := members[2].mustPropose(bind(1)); r.Refusal != storage.Granted {
		t.Errorf("Bind: refused (%d) %s", r.Refusal, r.Detail)
	}
}

func TestRenew_BeforeTheCertificateEnds(t *testing.T) {
	t.Parallel()
	timing := quick()
	timing.CertificateLife = 6 * time.Second
	first := foundWith(t, Options{Timing: timing})
	second := first.grow("n2")
	before, err := second.Certificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "another certificate", func() bool {
		now, err := second.Certificate(nil)
		return err == nil && now.Leaf.NotAfter.After(before.Leaf.NotAfter)
	})
	if r := second.mustPropose(bind(1)); r.Refusal != storage.Granted {
		t.Errorf("Bind: refused (%d) %s", r.Refusal, r.Detail)
	}
}

// A leader whose clock is ahead signs certificates that are not valid yet. After the clock has been corrected,
// dhcpctl and browsers would refuse the node until that date.
func TestRenew_CertificateFromTheFuture(t *testing.T) {
	t.Parallel()
	timing := quick()
	timing.CertificateLife = 6 * time.Second
	c := foundWith(t, Options{Timing: timing}).certificates
	authority, err := c.authority()
	if err != nil {
		t.Fatal(err)
	}
	csr, key, err := trust.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	self := trust.Identity{Cluster: c.cluster, Role: trust.RoleNode, Name: string(c.id)}
	node, _ := c.members.Get(c.id)
	early, err := authority.Sign(csr, self, hostsOf(node), time.Now().AddDate(2, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	if err := c.folder.WriteFile(filePair, append(trust.CertPEM(early), trust.KeyPEM(key)...)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a certificate that is valid now", func() bool {
		cert, err := c.identity.Certificate()
		return err == nil && cert.Leaf.NotBefore.Before(time.Now())
	})
}

// A node without a quorum cannot renew its certificate. The remedy is to start the other nodes, although their
// certificates have expired, too.
func TestRenew_AfterExpiryWithoutAQuorum(t *testing.T) {
	t.Parallel()
	timing := quick()
	timing.CertificateLife = 3 * time.Second
	first := foundWith(t, Options{Timing: timing})
	second := first.grow("n2")
	for _, m := range []*member{first, second} {
		eventually(t, "a short-lived certificate", func() bool { return m.certificates.renew(patient(t)) == nil })
	}
	first.mustPropose(bind(1))
	valid := func(m *member) bool {
		left, err := m.certificates.identity.Left(time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return left > 0
	}
	_ = second.kill()
	eventually(t, "both certificates expire", func() bool {
		return !first.leader.current().ready && !valid(first) && !valid(second)
	})

	second.relisten()
	second.start()
	for _, m := range []*member{first, second} {
		eventually(t, "a valid certificate", func() bool { return valid(m) })
		eventually(t, "the lease", func() (found bool) {
			m.replica.read(func(v storage.View) { _, found = v.Lease(bind(1).Addr) })
			return found
		})
	}
}

// TestRenew_AfterTheNodeHasMoved: otherwise browsers would refuse the node's new address for months.
func TestRenew_AfterTheNodeHasMoved(t *testing.T) {
	t.Parallel()
	m := found(t)
	if !m.certificates.upToDate() {
		t.Error("a new node's certificate does not name it")
	}
	m.Node.mu.Lock()
	m.Node.info.AdminAddr = "192.0.2.67:6743"
	m.Node.mu.Unlock()
	eventually(t, "a certificate with the new address", func() bool {
		cert, _ := m.Certificate(nil)
		return m.certificates.update(patient(t), false) == nil && cert.Leaf.VerifyHostname("192.0.2.67") == nil
	})
	if !m.certificates.upToDate() {
		t.Error("the new certificate does not name it, either")
	}
}

// TestSignAccount: an account's certificate for the admin port is not valid on the peer port.
func TestSignAccount(t *testing.T) {
	t.Parallel()
	m := found(t)
	csr, _, err := trust.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	text, err := m.SignAccount(csr, "ada", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	der, err := trust.ParseCertPEM(text)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	use := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if _, err := cert.Verify(x509.VerifyOptions{Roots: m.CAPool(), KeyUsages: use}); err != nil {
		t.Error(err)
	}
	if got := cert.URIs[0].Path; got != "/account/ada" {
		t.Errorf("it is for %s, want /account/ada", got)
	}
	if id, err := m.certificates.identity.Verify([]*x509.Certificate{cert}, use[0]); err == nil {
		t.Errorf("nodes take it for %v", id)
	}
}
