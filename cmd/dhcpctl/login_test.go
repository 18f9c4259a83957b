//go:build linux

package main

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"port67/client/contexts"
	"port67/cmd/dhcpctl/invocation"
	"port67/internal/certs"
	"port67/internal/ssocallback"
	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/authz"
	"port67/storage"
	"port67/storage/access"
)

// nodeChain returns the certificate of a node of a new cluster, followed by that of its authority.
func nodeChain(t *testing.T) *tls.Certificate {
	t.Helper()
	authority := admintest.NewAuthority(t)
	own := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	chains, err := own.Leaf.Verify(x509.VerifyOptions{Roots: authority.Pool()})
	if err != nil {
		t.Fatal(err)
	}
	own.Certificate = append(own.Certificate, chains[0][1].Raw)
	return &own
}

// chainOf is like nodeChain, with the authority in the state of a cluster.
func chainOf(t *testing.T, cluster *admintest.Cluster) *tls.Certificate {
	t.Helper()
	var ca, key []byte
	cluster.Read(func(v storage.View) { ca, key = v.CA() })
	own := nodeChain(t)
	parent, errCA := x509.ParseCertificate(ca)
	signer, errKey := x509.ParsePKCS8PrivateKey(key)
	if err := errors.Join(errCA, errKey); err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, parent, own.Leaf.PublicKey, signer)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: [][]byte{der, ca}, PrivateKey: own.PrivateKey}
}

// laptop runs dhcpctl with one home folder, and checks the exit code and the output.
func laptop(t *testing.T) func(typed, args string, code int, want string) {
	home := t.TempDir()
	return func(typed, args string, code int, want string) {
		t.Helper()
		var out bytes.Buffer
		got := run(strings.Fields(args), invocation.Terminal{
			In: strings.NewReader(typed), Out: &out, Err: &out, Interactive: typed != "", NotLinux: true,
			Getenv: func(name string) string { return map[string]string{"HOME": home}[name] },
		})
		if got != code || !strings.Contains(out.String(), want) {
			t.Errorf("dhcpctl %s: exit code %d and %q, want %d and %q", args, got, &out, code, want)
		}
	}
}

func fileWith(t *testing.T, content []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestLogin_Password(t *testing.T) {
	cluster := admintest.Sample(t)
	hash, err := authz.NewPasswords().Hash(t.Context(), "correct horse")
	if err != nil {
		t.Fatal(err)
	}
	cluster.Apply(storage.PutAccount{Account: access.Account{Name: "ada", Role: access.Viewer, Password: hash}})
	var shown atomic.Pointer[tls.Certificate]
	shown.Store(chainOf(t, cluster))
	at := admintest.Serve(t, admin.Options{
		Cluster: cluster, Listen: "127.0.0.1:0",
		Web:      func(*grpc.ClientConn) (http.Handler, error) { return http.NotFoundHandler(), nil },
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return *shown.Load(), x509.NewCertPool(), nil },
	}).Addr().String()
	sum := func() string { return fmt.Sprintf("%X", sha256.Sum256(shown.Load().Certificate[1])) }
	types, ada := laptop(t), " --user ada --password-file "+fileWith(t, []byte("correct horse\r\n"))

	types("", "login"+ada, invocation.ExitUsage, "ADDRESS is missing")
	types("", "login "+at+ada, invocation.ExitRefused, sum()[:2]+":"+sum()[2:4]+":"+sum()[4:6])
	types("n\n", "login "+at+ada, invocation.ExitRefused, "the answer was not yes")
	types("", "login --fingerprint 00 "+at+ada, invocation.ExitRefused, "not 00")
	types("y\n", "login "+at+" --user ada --password-file "+fileWith(t, []byte("wrong")), invocation.ExitRefused, "password")
	types("", "subnet list", invocation.ExitUnreachable, "no cluster is chosen")
	types("y\n", "login "+at+ada, invocation.ExitDone, "logged in as ada")
	types("", "subnet list", invocation.ExitDone, "10.67.0.0/16")
	tokens := func() (n int) {
		cluster.Read(func(v storage.View) {
			book := v.Accounts()
			n = len(book.Tokens())
		})
		return n
	}
	before := tokens()
	types("", "logout", invocation.ExitDone, "logged out of context 127.0.0.1")
	if after := tokens(); after != before-1 {
		t.Errorf("%d tokens after the logout, want %d", after, before-1)
	}
	types("", "logout", invocation.ExitDone, "already logged out")
	types("", "subnet list", invocation.ExitRefused, "dhcpctl login")
	types("", "login"+ada, invocation.ExitDone, "logged in as ada")
	types("", "login", invocation.ExitUsage, "add --user")

	// A login drops an authority that the cluster no longer trusts.
	retired := nodeChain(t)
	both := fileWith(t, certs.PEM(shown.Load().Certificate[1], retired.Certificate[1]))
	types("", "login --ca "+both+ada, invocation.ExitDone, "logged in as ada")
	shown.Store(retired)
	types("y\n", "login"+ada, invocation.ExitRefused, "has changed since the last login")
	types("", "login --fingerprint "+sum()+ada, invocation.ExitDone, "logged in as ada")

	types("", "context delete 127.0.0.1", invocation.ExitDone, "deleted")
	types("", "login "+at+ada, invocation.ExitRefused, "does not know the cluster's authority")
}

// A certificate of the site for the node's address confirms the authority that the node sends.
func TestLogin_SiteCertificate(t *testing.T) {
	node := nodeChain(t)
	var sent atomic.Pointer[tls.Certificate]
	site := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = pem.Encode(w, &pem.Block{Type: "CERTIFICATE", Bytes: sent.Load().Certificate[1]})
	}))
	site.TLS = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return node, nil }}
	site.StartTLS() // Clients that send no server name get the certificate of the site.
	defer site.Close()
	ca := fileWith(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: site.Certificate().Raw}))
	types, login := laptop(t), "login --user ada "+site.URL

	sent.Store(node)
	types("", login, invocation.ExitRefused, "does not know the cluster's authority")
	types("", login+" --ca "+ca, invocation.ExitUsage, "needs a password")
	sent.Store(nodeChain(t))
	types("", login+" --ca "+ca, invocation.ExitRefused, "--ca does not confirm")
}

// browserOfUser opens the links that dhcpctl prints.
type browserOfUser struct {
	t *testing.T
	bytes.Buffer
}

// Write implements io.Writer.
func (b *browserOfUser) Write(text []byte) (int, error) {
	if _, request, ok := strings.Cut(string(text), "?tool="); ok {
		back, err := ssocallback.URL(strings.Fields(request)[0], "secret")
		if err != nil {
			b.t.Fatal(err)
		}
		for url, want := range map[string]int{back: http.StatusOK, back + "00": http.StatusBadRequest} {
			req, _ := http.NewRequestWithContext(b.t.Context(), http.MethodGet, url, nil)
			resp, err := new(http.Transport).RoundTrip(req)
			if err != nil || resp.Body.Close() != nil || resp.StatusCode != want {
				b.t.Errorf("%s: %v, %v; want %d", url, resp, err, want)
			}
		}
	}
	return b.Buffer.Write(text)
}

// dhcpctl takes the token that the browser brings back, and no other.
func TestLogin_Browser(t *testing.T) {
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"name": "login.example.org", "tool_url": "https://n1.example.org/sign-in?tool="}`)
	}))
	defer node.Close()
	servers := []string{node.Listener.Addr().String()}
	l := login{
		inv:   &invocation.Invocation{Terminal: invocation.Terminal{Err: &browserOfUser{t: t}}, Link: &invocation.Link{Servers: servers}},
		c:     &cobra.Command{},
		saved: contexts.Context{Servers: servers},
	}
	l.c.SetContext(t.Context())
	if token, err := l.withBrowser(&tls.Config{InsecureSkipVerify: true}); token != "secret" {
		t.Errorf("got the token %q, %v; want the one from the browser", token, err)
	}
}
