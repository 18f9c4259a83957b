package main

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"

	"port67/cmd/port67d/node"
	adminv1 "port67/proto/admin/v1"
)

// This file observes the keys for single sign-on.

const clientSecret = "only-the-node-knows"

// identityProvider signs in everybody as ada. It accepts every client, and notes what the client has sent.
// Its certificate is also that of the site.
type identityProvider struct {
	*httptest.Server

	mu   sync.Mutex
	seen signIn
}

// signIn is the course of a sign-in.
type signIn struct {
	asked  url.Values // the parameters of the authorization request
	secret string     // from the token request

	person, account string // of the login
}

func startIdentityProvider(t *testing.T) *identityProvider {
	p := new(identityProvider)
	metadata := &oidctest.Server{Algorithms: []string{oidc.RS256}}
	mux := http.NewServeMux()
	mux.Handle("/", metadata)
	mux.HandleFunc("GET /auth", p.authorize)
	mux.HandleFunc("POST /token", p.issueToken)
	p.Server = httptest.NewTLSServer(mux)
	t.Cleanup(p.Close)
	metadata.SetIssuer(p.URL)
	metadata.PublicKeys = []oidctest.PublicKey{
		{PublicKey: p.Certificate().PublicKey, KeyID: "k", Algorithm: oidc.RS256},
	}
	return p
}

// writeFiles gives a node the certificate of the site, its key, and the client secret.
func (p *identityProvider) writeFiles(t *testing.T, n *keyNode) {
	key, err := x509.MarshalPKCS8PrivateKey(p.TLS.Certificates[0].PrivateKey)
	must(t, err)
	for name, content := range map[string][]byte{
		"site.crt":      pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw}),
		"site.key":      pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		"client.secret": []byte(clientSecret + "\n"),
	} {
		must(t, os.WriteFile(n.path(name), content, 0o600))
	}
}

func (p *identityProvider) authorize(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen.asked = r.URL.Query()
	back := url.Values{"code": {"c0de"}, "state": {r.FormValue("state")}}
	http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+back.Encode(), http.StatusFound)
}

// issueToken answers with an ID token in which the default claims lead to another person and another account.
func (p *identityProvider) issueToken(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, p.seen.secret, _ = r.BasicAuth()
	claims, _ := json.Marshal(map[string]any{
		"iss":            p.URL,
		"aud":            p.seen.asked.Get("client_id"),
		"nonce":          p.seen.asked.Get("nonce"),
		"sub":            "4711",
		"exp":            time.Now().Add(time.Hour).Unix(),
		"email":          "lovelace@example.org",
		"email_verified": true,
		"groups":         []string{"staff"},
		"nickname":       "ada",
		"teams":          []string{"netops"},
	})
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]string{
		"access_token": "x",
		"token_type":   "Bearer",
		"id_token":     oidctest.SignIDToken(p.TLS.Certificates[0].PrivateKey, "k", oidc.RS256, string(claims)),
	})
}

func (p *identityProvider) last() signIn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen
}

// signIn lets a browser sign in at the witness, unless one has done so, and returns the course.
func (k *keyNodes) signIn(t *testing.T) *signIn {
	t.Helper()
	if k.signedIn != nil {
		return k.signedIn
	}
	jar, err := cookiejar.New(nil)
	must(t, err)
	browser := &http.Client{Transport: k.provider.Client().Transport, Jar: jar}
	console := "https://" + k.witness.address("ADMIN")
	if page := send(t, browser, "GET", console+"/sign-in"); page.StatusCode != http.StatusOK {
		t.Fatalf("the sign-in ends with %s: %s", page.Status, page.body)
	}
	var me struct{ Name string }
	must(t, json.Unmarshal([]byte(send(t, browser, "GET", console+"/v1/whoami").body), &me))
	s := k.provider.last()
	s.person, s.account, _ = strings.Cut(me.Name, " as ")
	k.signedIn = &s
	return k.signedIn
}

// createAccounts creates the accounts of sign-in.accounts.
func createAccounts(t *testing.T, n *keyNode) {
	access := adminv1.NewAccessServiceClient(n.dial(t))
	for _, name := range []string{"guests", "operators"} {
		account := &adminv1.Account{Name: name, Role: adminv1.Role_ROLE_VIEWER}
		_, err := access.CreateAccount(t.Context(), &adminv1.CreateAccountRequest{Account: account})
		must(t, err)
	}
}

func observeIssuer(t *testing.T, k *keyNodes) {
	wantEqual(t, "the request at the provider", k.signIn(t).asked.Get("response_type"), "code")
}

func observeClientID(t *testing.T, k *keyNodes) {
	wantEqual(t, "the client at the provider", k.signIn(t).asked.Get("client_id"), "dhcp-console")
}

func observeSecretFile(t *testing.T, k *keyNodes) {
	wantEqual(t, "the secret at the provider", k.signIn(t).secret, clientSecret)
}

func observeConsoleURL(t *testing.T, k *keyNodes) {
	want := "https://" + k.witness.address("ADMIN") + "/sign-in/done"
	wantEqual(t, "the way back from the provider", k.signIn(t).asked.Get("redirect_uri"), want)
}

func observeScopes(t *testing.T, k *keyNodes) {
	wantEqual(t, "the scopes at the provider", k.signIn(t).asked.Get("scope"), "openid teams phone")
}

// Only the claim teams has the value that leads to this account.
func observeAccount(t *testing.T, k *keyNodes) {
	wantEqual(t, "the account of the login", k.signIn(t).account, "operators")
}

func observePerson(t *testing.T, k *keyNodes) {
	wantEqual(t, "the person of the login", k.signIn(t).person, "ada")
}

// The node reads the secret only at a sign-in, so the check before a restart must find a file that is not text.
func TestCheckStart_SecretInUTF16WithoutMark(t *testing.T) {
	for content, refused := range map[string]bool{"s\x00e\x00": true, "\xff\xfes\x00e\x00": false, "se": false} {
		var s node.Settings
		s.SignIn.SecretFile = filepath.Join(t.TempDir(), "secret")
		must(t, os.WriteFile(s.SignIn.SecretFile, []byte(content), 0o600))
		got := fmt.Sprint(checkStart(t.Context(), io.Discard, s))
		if strings.Contains(got, "byte-order mark") != refused {
			t.Errorf("%q: got %s, want a refusal of the encoding: %t", content, got, refused)
		}
	}
}
