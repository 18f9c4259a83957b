package trust

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"port67/test/testenv"
)

const cluster = "0c6f6e0e-8f0e-4b8e-9d8a-4f5f2f0f6767"

func newAuthority(t *testing.T, name string) *Authority {
	t.Helper()
	a, err := NewAuthority(name, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// newIdentity gives id a certificate from the authority a, and returns a NodeIdentity that trusts the
// authority trusted.
func newIdentity(t *testing.T, a *Authority, id Identity, trusted *Authority) *NodeIdentity {
	t.Helper()
	return newIdentityAt(t, a, id, trusted, time.Now())
}

func newIdentityAt(t *testing.T, a *Authority, id Identity, trusted *Authority, signed time.Time) *NodeIdentity {
	t.Helper()
	csr, key, err := NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	cert, err := a.Sign(csr, id, []string{"127.0.0.1", "n1"}, signed)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "node.pem")
	if err := os.WriteFile(file, append(CertPEM(cert), KeyPEM(key)...), 0o600); err != nil {
		t.Fatal(err)
	}
	k, err := LoadNodeIdentity(cluster, file, trusted.CertDER())
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func node(name string) Identity { return Identity{Cluster: cluster, Role: RoleNode, Name: name} }

// serve runs a port and echoes the data of each protocol, prefixed with the protocol's name.
func serve(t *testing.T, k *NodeIdentity, admit func(Identity, string) error) *Port {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := NewPort(k, listener, admit)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- p.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	for name, lane := range map[string]net.Listener{"raft": p.Raft(), "peer": p.Peer(), "join": p.Join()} {
		go func() {
			for {
				c, err := lane.Accept()
				if err != nil {
					return
				}
				_, _ = c.Write([]byte(name + " " + c.(*Conn).Peer.Name))
			}
		}()
	}
	return p
}

// read returns the first data from the port.
func read(c net.Conn) (string, error) {
	b := make([]byte, 64)
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	n, err := c.Read(b)
	return string(b[:n]), err
}

func TestPort_RoleAndMembershipNotOnlyTheCA(t *testing.T) {
	ours, theirs := newAuthority(t, cluster), newAuthority(t, "other")
	server := newIdentity(t, ours, node("n1"), ours)
	p := serve(t, server, func(id Identity, _ string) error {
		if id.Name == "removed" {
			return errors.New("removed")
		}
		return nil
	})
	for _, c := range []struct {
		name  string
		keep  *NodeIdentity
		proto string
		want  string // empty: refused
	}{
		{"a member speaks Raft", newIdentity(t, ours, node("n2"), ours), ProtoRaft, "raft n2"},
		{"a member calls", newIdentity(t, ours, node("n2"), ours), ProtoPeer, "peer n2"},
		{"an administrator", newIdentity(t, ours, Identity{cluster, RoleAdmin, "first"}, ours), ProtoRaft, ""},
		{"an administrator calls", newIdentity(t, ours, Identity{cluster, RoleAdmin, "first"}, ours), ProtoPeer, ""},
		{"a removed node", newIdentity(t, ours, node("removed"), ours), ProtoRaft, ""},
		{"a node of another cluster under our CA",
			newIdentity(t, ours, Identity{"other", RoleNode, "n2"}, ours), ProtoRaft, ""},
		{"a node under another CA", newIdentity(t, theirs, node("n2"), ours), ProtoRaft, ""},
		{"an unknown protocol", newIdentity(t, ours, node("n2"), ours), "http/1.1", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn, err := c.keep.Dial(t.Context(), p.listener.Addr().String(), "n1", c.proto)
			got := ""
			if err == nil {
				defer conn.Close()
				got, err = read(conn)
			}
			if got != c.want {
				t.Errorf("got %q (%v), want %q", got, err, c.want)
			}
			if c.want == "" && err == nil {
				t.Error("no error")
			}
		})
	}
}

// The nodes must reconnect even if the cluster was switched off until its certificates expired, or if its
// clocks are wrong.
func TestPort_DatesDoNotPartNodes(t *testing.T) {
	ours := newAuthority(t, cluster)
	for name, signed := range map[string]time.Time{
		"ran out":           time.Now().Add(-2 * LeafValid),
		"not yet valid":     time.Now().Add(2 * LeafValid),
		"clock began anew":  time.Unix(0, 0),
		"after many a year": time.Now().Add(60 * LeafValid),
	} {
		t.Run(name, func(t *testing.T) {
			p := serve(t, newIdentityAt(t, ours, node("n1"), ours, signed), func(Identity, string) error { return nil })
			client := newIdentityAt(t, ours, node("n2"), ours, signed)
			conn, err := client.Dial(t.Context(), p.listener.Addr().String(), "n1", ProtoRaft)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if got, err := read(conn); got != "raft n2" {
				t.Errorf("the port says %q, %v", got, err)
			}
		})
	}
}

func TestPort_NoCertificateOpensOnlyJoining(t *testing.T) {
	ours := newAuthority(t, cluster)
	p := serve(t, newIdentity(t, ours, node("n1"), ours), func(Identity, string) error { return nil })
	for _, c := range []struct {
		name   string
		protos []string
		want   string
	}{
		{"joining", []string{ProtoJoin}, "join "},
		{"Raft", []string{ProtoRaft}, ""},
		{"calls", []string{ProtoPeer}, ""},
		{"joining and calls", []string{ProtoJoin, ProtoPeer}, ""},
		{"nothing named", nil, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn, err := tls.Dial("tcp", p.listener.Addr().String(), &tls.Config{
				InsecureSkipVerify: true, NextProtos: c.protos,
			})
			got := ""
			if err == nil {
				defer conn.Close()
				got, err = read(conn)
			}
			if got != c.want {
				t.Errorf("got %q (%v), want %q", got, err, c.want)
			}
		})
	}
	t.Run("TLS 1.2", func(t *testing.T) {
		_, err := tls.Dial("tcp", p.listener.Addr().String(), &tls.Config{
			InsecureSkipVerify: true, NextProtos: []string{ProtoJoin}, MaxVersion: tls.VersionTLS12,
		})
		if err == nil {
			t.Error("accepted")
		}
	})
}

func TestDial_RefusesTheWrongServer(t *testing.T) {
	ours := newAuthority(t, cluster)
	p := serve(t, newIdentity(t, ours, node("n1"), ours), func(Identity, string) error { return nil })
	client := newIdentity(t, ours, node("n2"), ours)
	if _, err := client.Dial(t.Context(), p.listener.Addr().String(), "n3", ProtoRaft); err == nil {
		t.Error("n1 passed for n3")
	}
	admin := serve(t, newIdentity(t, ours, Identity{cluster, RoleAdmin, "n1"}, ours),
		func(Identity, string) error { return nil })
	if _, err := client.Dial(t.Context(), admin.listener.Addr().String(), "n1", ProtoRaft); err == nil {
		t.Error("an administrator passed for a node")
	}
}

func TestPort_RecheckClosesTheRemoved(t *testing.T) {
	ours := newAuthority(t, cluster)
	removed := make(chan struct{})
	p := serve(t, newIdentity(t, ours, node("n1"), ours), func(Identity, string) error {
		select {
		case <-removed:
			return errors.New("removed")
		default:
			return nil
		}
	})
	client := newIdentity(t, ours, node("n2"), ours)
	conn, err := client.Dial(t.Context(), p.listener.Addr().String(), "n1", ProtoRaft)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := read(conn); err != nil {
		t.Fatal(err)
	}
	close(removed)
	p.Recheck()
	if s, err := read(conn); err == nil {
		t.Errorf("still open, says %q", s)
	}
}

func TestPort_RemovedDuringItsHandshake(t *testing.T) {
	ours := newAuthority(t, cluster)
	var asked atomic.Int32
	p := serve(t, newIdentity(t, ours, node("n1"), ours), func(Identity, string) error {
		if asked.Add(1) > 1 {
			return errors.New("removed")
		}
		return nil
	})
	conn, err := newIdentity(t, ours, node("n2"), ours).Dial(t.Context(), p.listener.Addr().String(), "n1", ProtoRaft)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if s, err := read(conn); err == nil {
		t.Errorf("served, says %q", s)
	}
}

// Anybody who reaches the port can open a join connection, so the number of these connections must be
// limited.
func TestPort_StrangersHoldFewConnections(t *testing.T) {
	p := NewPort(nil, newProtocolListener(&net.TCPAddr{}), nil)
	held := 0
	for i := range 1000 {
		from := source(netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, 0, 0, 0, byte(i / 100), 15: byte(i)}))
		if p.addConn(&Conn{proto: ProtoJoin, from: from}) {
			held++
		}
	}
	if held != 10*perJoinerMax {
		t.Errorf("ten networks hold %d connections, want %d each", held, perJoinerMax)
	}
	for i := range 1000 {
		p.addConn(&Conn{proto: ProtoJoin, from: netip.AddrFrom4([4]byte{10, 67, byte(i >> 8), byte(i)})})
	}
	if len(p.conns) != joinersMax {
		t.Errorf("strangers hold %d connections, want %d", len(p.conns), joinersMax)
	}
}

func TestPort_JoiningEnds(t *testing.T) {
	ours := newAuthority(t, cluster)
	keeper := newIdentity(t, ours, node("n1"), ours)
	testenv.Bubble(t, func(t *testing.T) {
		listener, done := newProtocolListener(&net.TCPAddr{}), make(chan error)
		ctx, cancel := context.WithCancel(t.Context())
		p := NewPort(keeper, listener, nil)
		go func() { done <- p.Run(ctx) }()
		near, far := net.Pipe()
		listener.put(far)
		conn := tls.Client(near, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{ProtoJoin}})
		if err := conn.Handshake(); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if _, err := conn.Read(make([]byte, 1)); err == nil || time.Since(began) != joinTime {
			t.Errorf("ends after %v with %v, want after %v", time.Since(began), err, joinTime)
		}
		cancel()
		<-done
	})
}

func TestKeeper_ReadsARenewedCertificateWithoutRestart(t *testing.T) {
	ours := newAuthority(t, cluster)
	k := newIdentity(t, ours, node("n1"), ours)
	before, err := k.Certificate()
	if err != nil {
		t.Fatal(err)
	}
	csr, key, err := NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	cert, err := ours.Sign(csr, node("n1"), nil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(k.file, append(CertPEM(cert), KeyPEM(key)...), 0o600); err != nil {
		t.Fatal(err)
	}
	later := time.Now().Add(time.Minute)
	if err := os.Chtimes(k.file, later, later); err != nil {
		t.Fatal(err)
	}
	after, err := k.Certificate()
	if err != nil || after.Leaf.Equal(before.Leaf) {
		t.Errorf("the old certificate is still in use (%v)", err)
	}
	if err := os.WriteFile(k.file, []byte("broken"), 0o600); err != nil {
		t.Fatal(err)
	}
	if kept, err := k.Certificate(); err != nil || !kept.Leaf.Equal(after.Leaf) {
		t.Errorf("an unreadable file took the certificate away (%v)", err)
	}
}

func TestToken_RoundTripAndTypos(t *testing.T) {
	a := newAuthority(t, cluster)
	token, err := NewToken(cluster, a.CertDER())
	if err != nil {
		t.Fatal(err)
	}
	text := token.String()
	back, err := ParseToken(" " + text + "\n")
	if err != nil || back.Cluster != cluster || back.Pin != token.Pin || back.Hash() != token.Hash() {
		t.Errorf("ParseToken(%q) = %+v, %v", text, back, err)
	}
	flip := byte('A')
	if text[20] == 'A' {
		flip = 'B'
	}
	for _, bad := range []string{"", "p67-", "token", text[:len(text)-3], text[4:],
		text[:20] + string(flip) + text[21:]} {
		if _, err := ParseToken(bad); err == nil || !strings.HasPrefix(err.Error(), "token: ") {
			t.Errorf("ParseToken(%q): %v", bad, err)
		}
	}
}

func TestDialToJoin_Pin(t *testing.T) {
	ours, theirs := newAuthority(t, cluster), newAuthority(t, cluster)
	p := serve(t, newIdentity(t, ours, node("n1"), ours), func(Identity, string) error { return nil })
	token := func(name string, a *Authority) Token {
		tk, err := NewToken(name, a.CertDER())
		if err != nil {
			t.Fatal(err)
		}
		return tk
	}
	conn, err := DialToJoin(t.Context(), p.listener.Addr().String(), token(cluster, ours))
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	if _, err := DialToJoin(t.Context(), p.listener.Addr().String(), token(cluster, theirs)); err == nil {
		t.Error("another authority passed the pin")
	}
	if _, err := DialToJoin(t.Context(), p.listener.Addr().String(), token("other", ours)); err == nil {
		t.Error("another cluster passed")
	}
}

func TestSign_TakesNothingButTheKeyFromTheRequest(t *testing.T) {
	a := newAuthority(t, cluster)
	csr, _, err := NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	csr[len(csr)-1] ^= 1
	if _, err := a.Sign(csr, node("n1"), nil, time.Now()); err == nil {
		t.Error("a request with a wrong signature was signed")
	}
	key, err := a.KeyDER()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := LoadAuthority(newAuthority(t, cluster).CertDER(), key); err == nil {
		t.Error("a key passed for another certificate's")
	}
}

func TestIdentityOf(t *testing.T) {
	for _, id := range []Identity{node("n1"), {cluster, RoleAdmin, "first"}} {
		c := &x509.Certificate{}
		c.URIs = append(c.URIs, id.URI())
		if got, err := IdentityOf(c); err != nil || got != id {
			t.Errorf("IdentityOf(%s) = %v, %v", id, got, err)
		}
	}
	bad := &x509.Certificate{}
	bad.URIs = append(bad.URIs, Identity{cluster, "root", "x"}.URI())
	for _, c := range []*x509.Certificate{{}, bad} {
		if id, err := IdentityOf(c); err == nil {
			t.Errorf("IdentityOf = %v", id)
		}
	}
}
