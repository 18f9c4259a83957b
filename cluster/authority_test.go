package cluster

import (
	"bytes"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"port67/cluster/trust"
	"port67/storage"
)

// copyOfIdentity returns a member's identity as it is now, like a copy of its data folder. It also trusts the
// authorities in more, so that only the other side can refuse a connection.
func copyOfIdentity(t *testing.T, m *member, more ...[]byte) *trust.NodeIdentity {
	t.Helper()
	pair, err := m.data.folder.ReadFile(filePair)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), filePair)
	if err := os.WriteFile(file, pair, 0o600); err != nil {
		t.Fatal(err)
	}
	k, err := trust.LoadNodeIdentity(m.cluster, file, slices.Concat(more...))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// closedByPeer waits for the end of c, and reports whether it came before the test's patience ended.
func closedByPeer(t *testing.T, c net.Conn) bool {
	t.Helper()
	end, _ := patient(t).Deadline()
	_ = c.SetReadDeadline(end)
	for {
		if _, err := c.Read(make([]byte, 1024)); err != nil {
			return !errors.Is(err, os.ErrDeadlineExceeded)
		}
	}
}

func TestAuthority_IsReplacedInARunningCluster(t *testing.T) {
	t.Parallel()
	all := three(t)
	_, others := leaderOf(t, all)
	caller := others[0]
	old, _ := caller.newestAuthority()
	if err := caller.AddAuthority(patient(t), false); err != nil {
		t.Fatal(err)
	}
	next, _ := caller.newestAuthority()
	for _, dry := range []bool{true, false} {
		if err := caller.AddAuthority(patient(t), dry); !errors.Is(err, storage.ErrRefused) || bytes.Equal(old, next) {
			t.Fatalf("a second call: %v, want a refusal; a new authority: %t", err, !bytes.Equal(old, next))
		}
	}
	all = append(all, caller.grow("n4")) // It joins with the old authority alone.
	former := copyOfIdentity(t, others[1], old, next)
	open, err := former.Dial(patient(t), caller.info.PeerListen, "", trust.ProtoRaft)
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()

	if err := caller.RetireAuthority(patient(t), false); err != nil {
		t.Fatal(err)
	}
	for _, dry := range []bool{true, false} {
		if err := caller.RetireAuthority(patient(t), dry); !errors.Is(err, storage.ErrRefused) {
			t.Errorf("a second call: %v, want a refusal", err)
		}
	}
	if !closedByPeer(t, open) {
		t.Error("a connection with a certificate of the old authority stays open")
	}
	formerCert, _ := former.Certificate()
	for i, m := range all {
		if file, _ := m.data.folder.ReadFile(fileCA); !bytes.Equal(file, trust.CertPEM(next)) {
			t.Errorf("%s: %s is not the new authority alone", m.info.Name, fileCA)
		}
		chain := []*x509.Certificate{formerCert.Leaf}
		if _, err := m.certificates.identity.Verify(chain, x509.ExtKeyUsageClientAuth); err == nil {
			t.Errorf("%s accepts a certificate of the old authority", m.info.Name)
		}
		m.mustPropose(bind(i))
	}

	// A node that starts or joins replays the log, which begins with the old authority.
	_ = others[1].kill()
	others[1].relisten()
	others[1].start()
	for _, m := range []*member{others[1], caller.grow("n5")} {
		if err := m.certificates.update(patient(t), false); err != nil || !m.certificates.identity.Trusts([][]byte{next}) {
			t.Errorf("%s does not trust the new authority alone: %v", m.info.Name, err)
		}
	}
}

func TestAuthority_WaitsForEveryMember(t *testing.T) {
	t.Parallel()
	leader, others := leaderOf(t, three(t))
	if err := leader.AddAuthority(patient(t), false); err != nil {
		t.Fatal(err)
	}
	away := others[0]
	_ = away.kill()
	err := leader.RetireAuthority(patient(t), false)
	if _, step := leader.newestAuthority(); err == nil || !strings.Contains(err.Error(), away.info.Name) ||
		step != storage.AuthorityAdded {
		t.Fatalf("step %d and %v, want no progress and an error that names %s", step, err, away.info.Name)
	}

	// The node also misses the next step, as if it had failed directly after its answer.
	next, _ := leader.newestAuthority()
	leader.mustPropose(storage.ChangeAuthority{
		Step: storage.AuthoritySwitched, Cert: next, Ready: []storage.NodeID{leader.id, away.id, others[1].id},
	})
	away.relisten()
	away.start()
	if err := leader.RetireAuthority(patient(t), false); err != nil {
		t.Fatal(err)
	}
	if !away.certificates.identity.Trusts([][]byte{next}) {
		t.Error("the node does not trust the new authority alone")
	}
	away.mustPropose(bind(1))
}

func TestRenewCertificate_OfAnotherNodeWithItsNames(t *testing.T) {
	t.Parallel()
	first := found(t)
	second := first.grow("n2")
	for _, names := range [][]string{{"dhcp.example.org"}, nil} {
		_ = second.kill()
		second.info.Names = names
		second.relisten()
		second.start()
		eventually(t, "a certificate with the configured names", func() bool {
			cert, err := second.Certificate(nil)
			return err == nil && (cert.Leaf.VerifyHostname("dhcp.example.org") == nil) == (names != nil)
		})
	}
	before, _ := second.Certificate(nil)
	end, err := first.RenewCertificate(patient(t), second.id)
	if err != nil {
		t.Fatal(err)
	}
	after, _ := second.Certificate(nil)
	if bytes.Equal(before.Leaf.RawSubjectPublicKeyInfo, after.Leaf.RawSubjectPublicKeyInfo) ||
		!end.Equal(after.Leaf.NotAfter) || time.Until(end) < time.Hour {
		t.Errorf("the key is the old one, or %v is not the end of the certificate", end)
	}
}

func TestJoin_IsAudited(t *testing.T) {
	t.Parallel()
	first := found(t)
	second := first.grow("n2")
	first.Read(func(v storage.View) {
		trail := v.Trail()
		r := trail.Last()
		if r.Author != "node n2" || r.Outcome != "granted" || !strings.Contains(r.Subject, second.info.PeerListen) {
			t.Errorf("the last audit record is %+v, want the join of n2", r)
		}
	})
}
