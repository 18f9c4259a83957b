package sso_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
)

const (
	secret = "the client's secret"
	site   = "https://n1.example.org:6702"
)

// provider is a minimal identity provider that authenticates every user as ada, without a password.
type provider struct {
	*httptest.Server
	key *ecdsa.PrivateKey
	// say, if set, modifies ada's claims. back, if set, modifies the parameters of the redirect to the node.
	say  func(claims map[string]any)
	back func(url.Values)
	// claim is the claim that selects the account.
	claim string
	// info, if set, is the answer of the UserInfo endpoint.
	info map[string]any
	// asked holds the parameters of the last authorization request.
	asked url.Values
}

func newProvider(t *testing.T) *provider {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	p := &provider{key: key, claim: "groups"}
	metadata := &oidctest.Server{
		PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: "k", Algorithm: oidc.ES256}},
		Algorithms: []string{oidc.ES256},
	}
	mux := http.NewServeMux()
	mux.Handle("/", metadata)
	mux.HandleFunc("GET /auth", p.auth)
	mux.HandleFunc("POST /token", p.token)
	mux.HandleFunc("GET /userinfo", func(w http.ResponseWriter, r *http.Request) {
		if p.info == nil || r.Header.Get("Authorization") != "Bearer x" {
			http.Error(w, "no", http.StatusUnauthorized)
			return
		}
		_ = json.NewEncoder(w).Encode(p.info)
	})
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{
			"issuer": p.URL, "authorization_endpoint": p.URL + "/auth", "token_endpoint": p.URL + "/token",
			"jwks_uri": p.URL + "/keys", "userinfo_endpoint": p.URL + "/userinfo",
			"id_token_signing_alg_values_supported": []string{oidc.ES256},
		})
	})
	p.Server = httptest.NewServer(mux)
	t.Cleanup(p.Close)
	metadata.SetIssuer(p.URL)
	return p
}

// auth redirects the browser back with a code, if the request matches the node's registration.
func (p *provider) auth(w http.ResponseWriter, r *http.Request) {
	p.asked = r.URL.Query()
	for name, want := range map[string]string{
		"client_id": "port67", "response_type": "code", "redirect_uri": site + "/sign-in/done",
		"code_challenge_method": "S256", "scope": "openid email",
	} {
		if got := p.asked.Get(name); got != want {
			http.Error(w, name+" is "+got, http.StatusBadRequest)
			return
		}
	}
	answer := url.Values{"code": {"c0de"}, "state": {p.asked.Get("state")}}
	if p.back != nil {
		p.back(answer)
	}
	http.Redirect(w, r, p.asked.Get("redirect_uri")+"?"+answer.Encode(), http.StatusFound)
}

// token returns ada's ID token if the node presents the client secret and the sign-in's verifier.
func (p *provider) token(w http.ResponseWriter, r *http.Request) {
	name, password, _ := r.BasicAuth()
	challenge := sha256.Sum256([]byte(r.FormValue("code_verifier")))
	if name != "port67" || password != url.QueryEscape(secret) || r.FormValue("code") != "c0de" ||
		r.FormValue("redirect_uri") != site+"/sign-in/done" ||
		base64.RawURLEncoding.EncodeToString(challenge[:]) != p.asked.Get("code_challenge") {
		http.Error(w, `{"error":"invalid_grant"}`, http.StatusBadRequest)
		return
	}
	claims := map[string]any{
		"iss": p.URL, "aud": "port67", "sub": "4711", "exp": time.Now().Add(time.Hour).Unix(),
		"nonce": p.asked.Get("nonce"), "email": "ada@example.org", "email_verified": true,
		"groups": []string{"staff", "netops"},
	}
	if p.say != nil {
		p.say(claims)
	}
	text, _ := json.Marshal(claims)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{
		"access_token": "x", "token_type": "Bearer", "id_token": oidctest.SignIDToken(p.key, "k", oidc.ES256, string(text)),
	})
}
