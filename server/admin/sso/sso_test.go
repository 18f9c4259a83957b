package sso_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"port67/server/admin"
	"port67/server/admin/admintest"
	"port67/server/admin/authz"
	"port67/server/admin/sso"
	"port67/server/console"
	"port67/storage"
	"port67/storage/access"
)

const password = "correct horse"

// passwordHash is computed once, because a hash is expensive on purpose.
var passwordHash = sync.OnceValues(func() (string, error) {
	return authz.NewPasswords().Hash(context.Background(), password)
})

// serve runs a node that uses p for sign-ins, with accounts for its groups and a local account for ada. It
// returns the node's address.
func serve(t *testing.T, p *provider) string {
	t.Helper()
	cluster := admintest.Sample(t)
	hash, err := passwordHash()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range []access.Account{
		{Name: "operators", Role: access.Operator, Subnets: []netip.Prefix{netip.MustParsePrefix("10.67.0.0/16")}},
		{Name: "former", Role: access.Administrator, Disabled: true},
		{Name: "ada", Role: access.Viewer, Password: hash},
	} {
		if r := cluster.Apply(storage.PutAccount{Account: a}); r[0].Refusal != storage.Granted {
			t.Fatal(r)
		}
	}
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	authority := admintest.NewAuthority(t)
	self := authority.Named(t, "port67://"+admintest.ClusterID+"/node/"+string(admintest.Self))
	s := admintest.Serve(t, admin.Options{
		Cluster: cluster, Listen: "127.0.0.1:0", Web: console.New,
		SignIn: sso.New(sso.Options{
			Issuer: p.URL, ClientID: "port67", SecretFile: file, URL: site, Scopes: []string{"email"}, Person: "email",
			Claim: p.claim, Grants: []sso.Grant{
				{Value: "chiefs", Account: "former"}, {Value: "netops", Account: "operators"}, {Value: "ghosts", Account: "nobody"},
			},
		}),
		Identity: func() (tls.Certificate, *x509.CertPool, error) { return self, authority.Pool(), nil },
	})
	return s.Addr().String()
}

// browser is an HTTP client that resolves the node's name and records the cookies that it receives.
type browser struct {
	http.Client
	cookies map[string]string
}

func newBrowser(t *testing.T, node string) *browser {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	b := &browser{cookies: map[string]string{}}
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if "https://"+addr == site {
				addr = node
			}
			var d net.Dialer
			return d.DialContext(ctx, network, addr)
		},
	}
	t.Cleanup(transport.CloseIdleConnections)
	b.Client = http.Client{Jar: jar, Transport: cookieRecorder{transport, b.cookies}}
	return b
}

// cookieRecorder records the cookies of all responses, including redirects.
type cookieRecorder struct {
	http.RoundTripper
	cookies map[string]string
}

func (n cookieRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := n.RoundTripper.RoundTrip(r)
	if err == nil {
		for _, line := range resp.Header["Set-Cookie"] {
			name, _, _ := strings.Cut(line, "=")
			n.cookies[name] += line + "\n"
		}
	}
	return resp, err
}

// ask sends a request, follows redirects, and returns the final status and body.
func (b *browser) ask(t *testing.T, method, path, body string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, site+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := b.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// Ada signs in and gets the rights of her group's account. The audit trail shows her name.
func TestSignIn(t *testing.T) {
	b := newBrowser(t, serve(t, newProvider(t)))
	for _, c := range []struct {
		name, method, path, body string
		code                     int
		text                     string
	}{
		{"where it begins", "GET", "/sign-in/provider", "", 200, `"url":"` + site + `/sign-in"`},
		{"a stranger", "GET", "/v1/whoami", "", 401, ""},
		{"to the provider and back", "GET", "/sign-in", "", 200, "<title>Port67</title>"},
		{"who is it", "GET", "/v1/whoami", "", 200, `"name":"ada@example.org as operators"`},
		{"its role", "GET", "/v1/whoami", "", 200, `"role":"ROLE_OPERATOR"`},
		{"a change", "POST", "/v1/leases/10.67.1.5:release", "{}", 200, "LEASE_STATUS_RELEASED"},
		{"a change elsewhere", "POST", "/v1/leases/10.68.0.11:release", "{}", 403, "its account is restricted to 10.67.0.0/16"},
		{"a change above the role", "POST", "/v1/config:rollback", "{}", 403, "needs editor"},
		{"the record", "GET", "/v1/audit", "", 200, `"author":"ada@example.org as operators"`},
		{"logout", "DELETE", "/session", "", 200, ""},
		{"a stranger again", "GET", "/v1/whoami", "", 401, ""},
	} {
		if code, text := b.ask(t, c.method, c.path, c.body); code != c.code || !strings.Contains(text, c.text) {
			t.Fatalf("%s: got %d %s, want %d with %s", c.name, code, text, c.code, c.text)
		}
	}
	for name, want := range map[string]string{
		"__Host-port67":         "; Path=/; HttpOnly; Secure; SameSite=Strict\n",
		"__Host-port67-sign-in": "; Path=/; Max-Age=600; HttpOnly; Secure; SameSite=Lax\n",
	} {
		if !strings.Contains(b.cookies[name], want) {
			t.Errorf("cookie %s is set by %q, want %q", name, b.cookies[name], want)
		}
	}
}

// Ada has too many groups for a token. She signs in by the groups at the UserInfo endpoint, or by an app role.
func TestSignIn_ManyGroups(t *testing.T) {
	groups := append(slices.Repeat([]string{"staff"}, 500), "netops")
	for name, c := range map[string]struct {
		claim string
		info  map[string]any
		want  string
	}{
		"at UserInfo":            {"groups", map[string]any{"sub": "4711", "groups": groups}, "<title>Port67</title>"},
		"those of somebody else": {"groups", map[string]any{"sub": "4712", "groups": groups}, "sign-in.claim: roles"},
		"nowhere":                {"groups", map[string]any{"sub": "4711"}, "sign-in.claim: roles"},
		"as the message advises": {"roles", nil, "<title>Port67</title>"},
	} {
		p := newProvider(t)
		p.info, p.claim, p.say = c.info, c.claim, func(claims map[string]any) {
			claims["groups"], claims["_claim_names"] = nil, map[string]string{"groups": "src1"}
			claims["_claim_sources"] = map[string]any{"src1": map[string]string{"endpoint": p.URL + "/unused"}}
			claims["roles"] = []string{"netops"}
		}
		if code, text := newBrowser(t, serve(t, p)).ask(t, "GET", "/sign-in", ""); !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d %s, want %q", name, code, text, c.want)
		}
	}
}

// A provider may give any claim only at UserInfo. An address counts only if that same address is verified.
func TestSignIn_ClaimsAtUserInfo(t *testing.T) {
	type claims = map[string]any
	const ada, root, refused = "ada@example.org", "root@example.org", "did not provide your name"
	for name, c := range map[string]struct {
		token, info claims
		want        string
	}{
		"all at UserInfo":          {nil, claims{"email": ada, "email_verified": true}, ada},
		"verified at UserInfo":     {claims{"email": ada}, claims{"email": ada, "email_verified": "true"}, ada},
		"an empty list in a token": {claims{"groups": []string{}}, claims{"email": ada, "email_verified": true}, ada},
		"groups as keys":           {nil, claims{"email": ada, "email_verified": true, "groups": claims{"netops": 1}}, ada},
		"only the verdict there":   {claims{"email": ada}, claims{"email_verified": true}, ada},
		"another address verified": {claims{"email": root}, claims{"email": ada, "email_verified": true}, ada},
		"the token prevails":       {claims{"email": ada, "email_verified": true}, claims{"email": root}, ada},
		"the token denies it":      {claims{"email": ada, "email_verified": false}, claims{"email_verified": true}, refused},
		"a verdict without email":  {claims{"email_verified": true}, claims{"email": root}, refused},
		"unverified at UserInfo":   {nil, claims{"email": ada, "email_verified": false}, refused},
		"about somebody else":      {nil, claims{"sub": "4712", "email": ada, "email_verified": true}, refused},
	} {
		p := newProvider(t)
		p.info = claims{"sub": "4711", "groups": []string{"netops"}}
		maps.Copy(p.info, c.info)
		p.say = func(all claims) {
			maps.DeleteFunc(all, func(key string, _ any) bool { return strings.HasPrefix(key, "email") || key == "groups" })
			maps.Copy(all, c.token)
		}
		b := newBrowser(t, serve(t, p))
		_, page := b.ask(t, "GET", "/sign-in", "")
		_, who := b.ask(t, "GET", "/v1/whoami", "")
		if c.want == refused && !strings.Contains(page, refused) || c.want != refused && !strings.Contains(who, c.want) {
			t.Errorf("%s: got %.200s and %s, want %q", name, page, who, c.want)
		}
	}
}

// Every invalid token or callback is refused, and the page gives the reason.
func TestSignIn_Refused(t *testing.T) {
	p := newProvider(t)
	node := serve(t, p)
	right := p.key
	other, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	says := func(name string, value any) func(map[string]any) {
		return func(claims map[string]any) { claims[name] = value }
	}
	const unproven, nameless, barred = "did not confirm your identity", "did not provide your name", "may not " +
		"use this cluster"
	for name, c := range map[string]struct {
		say  func(map[string]any)
		back func(url.Values)
		key  *ecdsa.PrivateKey
		want string
	}{
		"another issuer":          {say: says("iss", "https://login.example.net"), want: unproven},
		"for another client":      {say: says("aud", "wiki"), want: unproven},
		"for several, given to?":  {say: says("aud", []string{"port67", "wiki"}), want: unproven},
		"given to another client": {say: says("azp", "wiki"), want: unproven},
		"expired":                 {say: says("exp", time.Now().Add(-time.Minute).Unix()), want: unproven},
		"of another sign-in":      {say: says("nonce", "n0nce"), want: unproven},
		"signed by somebody else": {key: other, want: unproven},
		"another code":            {back: func(v url.Values) { v.Set("code", "x") }, want: unproven},
		"another state":           {back: func(v url.Values) { v.Set("state", "x") }, want: "start again"},
		"the provider's refusal": {back: func(v url.Values) { v.Set("error", "access_denied") },
			want: " refused the sign-in."},
		"an email of anybody":      {say: says("email_verified", false), want: nameless},
		"a name that breaks lines": {say: says("email", "ada\nroot"), want: nameless},
		"a name without end":       {say: says("email", strings.Repeat("a", 65)), want: nameless},
		"no groups":                {say: says("groups", nil), want: barred},
		"other groups":             {say: says("groups", []string{"operators", "netops2"}), want: barred},
		"too many groups": {say: func(claims map[string]any) {
			claims["groups"], claims["_claim_names"] = nil, map[string]string{"groups": "src1"}
			claims["_claim_sources"] = map[string]any{"src1": map[string]string{"endpoint": "https://graph.example.org"}}
		}, want: "more than 200 groups"},
		"too many groups, briefly": {say: func(claims map[string]any) {
			claims["groups"], claims["hasgroups"] = nil, true
		}, want: "more than 200 groups"},
		"a disabled account":    {say: says("groups", []string{"netops", "chiefs"}), want: "account former, "},
		"an account never made": {say: says("groups", "ghosts"), want: "account nobody, "},
	} {
		if p.say, p.back, p.key = c.say, c.back, right; c.key != nil {
			p.key = c.key
		}
		b := newBrowser(t, node)
		code, text := b.ask(t, "GET", "/sign-in", "")
		if code < 400 || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %d %s, want a refusal with %q", name, code, text, c.want)
		}
		if code, _ := b.ask(t, "GET", "/v1/whoami", ""); code != http.StatusUnauthorized || b.cookies["__Host-port67"] != "" {
			t.Errorf("%s: let in all the same: %d, cookies %v", name, code, b.cookies)
		}
	}
	p.say, p.back, p.key = nil, nil, right
	code, text := newBrowser(t, node).ask(t, "GET", "/sign-in/done?code=c0de&state=", "")
	if code != http.StatusBadRequest || !strings.Contains(text, "start again") {
		t.Errorf("a browser that has begun nothing: %d %s", code, text)
	}
}

// While the provider is down, users with a local password can still log in.
func TestSignIn_ProviderDown(t *testing.T) {
	p := newProvider(t)
	p.Close()
	b := newBrowser(t, serve(t, p))
	if code, text := b.ask(t, "GET", "/sign-in", ""); code != http.StatusBadGateway || !strings.Contains(text, "password") {
		t.Errorf("got %d %s, want 502 and another way", code, text)
	}
	if code, text := b.ask(t, "POST", "/session", `{"name":"ada","password":"`+password+`"}`); code != http.StatusOK {
		t.Errorf("login: %d %s", code, text)
	}
	if code, text := b.ask(t, "GET", "/v1/whoami", ""); code != http.StatusOK || !strings.Contains(text, `"name":"ada"`) {
		t.Errorf("who is it: %d %s", code, text)
	}
}
