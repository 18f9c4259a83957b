// Package sso authenticates browser users at an identity provider, using the OpenID Connect authorization
// code flow with PKCE. The operator's configuration, not the provider, decides which account a user gets.
//
// The node file maps values of an OpenID Connect claim to existing accounts. A person gets an ordinary login
// of that account, with the person's name attached. So no new state is replicated, and the provider cannot
// create accounts. The provider is contacted only during a sign-in, so nothing else depends on it.
//
// A pending sign-in is stored in a browser cookie and not on the node, so outsiders cannot use up memory.
//
// The command dhcpctl login uses the same sign-in. It listens on a port on loopback, and the last redirect
// sends the operator's browser there with the token.
//
// These alternatives are worse:
//   - Creating an account at the first sign-in: the account remains after the person has left, and its role
//     is a guess.
//   - Roles in the provider's claims: the provider's group administrators would silently become DHCP
//     administrators.
//   - Settings in the replicated configuration: the configuration would contain the secret, or only half of
//     the settings, and each node has its own URL.
//   - Fetching the groups that Entra ID omits from a token: the node would need a permission to read the
//     directory, and code for one provider. The provider can send fewer groups instead.
//
// The cluster assumes that every login to the account "console" comes from a link, and reads the name that is
// stored with the login as the account that created the link. So no group should be mapped to that account. A
// person would otherwise have no more rights than an unrelated local account of the same name, and would be
// locked out while that account is disabled.
//
// To make Entra ID send fewer groups, assign the mapped groups to the enterprise application. Then open
// "Token configuration" in the app registration, and restrict the groups claim to "Groups assigned to the
// application". These groups must contain the people directly, not through other groups.
//
// Logging out of the console does not log the person out of the provider.
//
// This package is a shell.
package sso

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"port67/internal/readtext"
	"port67/internal/ssocallback"
	"port67/internal/textfile"
)

const (
	// pendingCookie stores a pending sign-in: the values that the provider must return, and the verifier that
	// only this browser and node know.
	pendingCookie = "__Host-port67-sign-in"
	// pendingTime is the time that a user may spend at the provider. askTime is the timeout for requests to the
	// provider.
	pendingTime = 10 * time.Minute
	askTime     = 10 * time.Second
	// asksMax is the maximum number of concurrent requests to the provider. It is limited because anybody can
	// start a sign-in.
	asksMax = 8
	// nameLenMax is the maximum length of the user's name in a login, in bytes.
	nameLenMax = 64
)

// Options configures the provider, and the mapping from its claims to accounts.
type Options struct {
	Issuer   string // URL of the provider
	ClientID string
	// SecretFile holds the client's secret. It is read at each sign-in.
	SecretFile string
	// URL is the address at which browsers reach this node. The provider redirects them to /sign-in/done there.
	URL    string
	Scopes []string // besides openid
	// Person is the claim that names the user in the audit trail.
	Person string
	// Claim is the claim whose values select the user's account. The first matching Grant applies.
	Claim  string
	Grants []Grant
}

// Grant assigns Account to the users whose claim contains Value.
type Grant struct{ Value, Account string }

// Provider is the identity provider. It is not contacted until a user signs in.
type Provider struct {
	opt    Options
	client *http.Client
	known  atomic.Pointer[oidc.Provider]
	asks   chan struct{} // semaphore for requests to the provider
}

// New returns a Provider. It succeeds even if the provider is down.
func New(opt Options) *Provider {
	return &Provider{opt: opt, client: &http.Client{Timeout: askTime}, asks: make(chan struct{}, asksMax)}
}

// LoginFunc logs a user in to an account, and returns the session cookie.
type LoginFunc func(r *http.Request, person, account string) (*http.Cookie, error)

// Refusal is an error whose Text may be shown to the user. Cause is only logged.
type Refusal struct {
	Code  int
	Text  string
	Cause error
}

// Error returns the text and the cause.
func (e *Refusal) Error() string {
	if e.Cause == nil {
		return e.Text
	}
	return e.Text + ": " + e.Cause.Error()
}

// Handler serves the paths under /sign-in. A nil Provider reports that no provider is configured. refused is
// called with the reason for each failed sign-in.
func (p *Provider) Handler(enter LoginFunc, refused func(r *http.Request, err error)) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /sign-in/provider", p.describe)
	if p != nil {
		answer := func(do func(http.ResponseWriter, *http.Request) (string, error)) http.HandlerFunc {
			return func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Cache-Control", "no-store")
				w.Header().Set("Referrer-Policy", "no-referrer")
				next, err := do(w, r)
				if err == nil {
					goOn(w, r, next)
					return
				}
				refused(r, err)
				said := &Refusal{
					Code: http.StatusInternalServerError, Text: "this node could not sign you in: see its log",
				}
				_ = errors.As(err, &said)
				http.Error(w, "Not signed in: "+said.Text+".\n\nBack to the console: "+p.opt.URL+"/", said.Code)
			}
		}
		mux.HandleFunc("GET /sign-in", answer(p.begin))
		mux.HandleFunc("GET /sign-in/done", answer(func(w http.ResponseWriter, r *http.Request) (string, error) {
			return p.end(w, r, enter)
		}))
	}
	return mux
}

// goOn sends the browser to the next step. A browser applies the form-action policy of the provider's login
// form to all redirects that follow the form, and a policy may forbid the plain HTTP of dhcpctl. A page ends
// that chain.
func goOn(w http.ResponseWriter, r *http.Request, next string) {
	if !strings.HasPrefix(next, "http://127.0.0.1:") || r.URL.Path != "/sign-in/done" {
		http.Redirect(w, r, next, http.StatusSeeOther)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Refresh", "0; url="+next)
	fmt.Fprintf(w, `<!doctype html><title>Port67</title><a href="%s">Continue to dhcpctl</a>`,
		html.EscapeString(next))
}

// describe returns the provider's name and the sign-in URL for the login page, or an empty object if there is
// no provider.
func (p *Provider) describe(w http.ResponseWriter, _ *http.Request) {
	said := map[string]string{}
	if p != nil {
		said["name"], said["url"] = p.host(), p.opt.URL+"/sign-in"
		said["tool_url"] = p.opt.URL + "/sign-in?tool="
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(said) // An error means that the browser has disconnected.
}

// host returns the provider's host name for display.
func (p *Provider) host() string {
	u, err := url.Parse(p.opt.Issuer)
	if err != nil {
		return p.opt.Issuer
	}
	return u.Host
}

// pendingSignIn holds the secrets of one sign-in. state is checked when the browser returns, nonce is checked
// in the ID token, and verifier is sent with the token request (RFC 7636 §4.1). tool is the request of
// dhcpctl login, or empty for the console.
type pendingSignIn struct{ state, nonce, verifier, tool string }

// begin redirects a browser to the provider.
func (p *Provider) begin(w http.ResponseWriter, r *http.Request) (string, error) {
	ctx, done, err := p.acquire(r.Context())
	if err != nil {
		return "", err
	}
	defer done()
	client, _, err := p.oauthConfig(ctx)
	if err != nil {
		return "", err
	}
	b := pendingSignIn{oauth2.GenerateVerifier(), oauth2.GenerateVerifier(), oauth2.GenerateVerifier(),
		r.FormValue("tool")}
	if _, err := ssocallback.URL(b.tool, ""); b.tool != "" && err != nil {
		return "", &Refusal{Code: http.StatusBadRequest, Text: "the link is incomplete: copy it from dhcpctl"}
	}
	http.SetCookie(w, cookie(b.state+"."+b.nonce+"."+b.verifier+"."+b.tool,
		int(pendingTime/time.Second)))
	return client.AuthCodeURL(b.state, oidc.Nonce(b.nonce), oauth2.S256ChallengeOption(b.verifier)), nil
}

// cookie returns the cookie that a browser keeps while the user is at the provider. The browser must send it
// on the redirect from the provider's site, so it is SameSite=Lax, unlike the session cookie.
func cookie(value string, maxAge int) *http.Cookie {
	return &http.Cookie{
		Name: pendingCookie, Value: value, Path: "/", MaxAge: maxAge,
		Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
	}
}

// end completes a sign-in when the browser returns from the provider.
func (p *Provider) end(w http.ResponseWriter, r *http.Request, enter LoginFunc) (string, error) {
	http.SetCookie(w, cookie("", -1))
	b, err := pendingSignInOf(r)
	if err != nil {
		return "", err
	}
	if text := r.FormValue("error"); text != "" {
		return "", &Refusal{
			Code: http.StatusForbidden, Text: p.host() + " refused the sign-in",
			Cause: fmt.Errorf("%.100q, %.300q", text, r.FormValue("error_description")),
		}
	}
	claims, err := p.exchange(r.Context(), r.FormValue("code"), b)
	if err != nil {
		return "", err
	}
	person, account, err := p.accountFor(claims)
	if err != nil {
		return "", err
	}
	login, err := enter(r, person, account)
	if err != nil {
		return "", err
	}
	if b.tool != "" {
		return ssocallback.URL(b.tool, login.Value)
	}
	http.SetCookie(w, login)
	return "/", nil
}

// pendingSignInOf returns the pending sign-in from the browser's cookie, if its state matches the request.
func pendingSignInOf(r *http.Request) (b pendingSignIn, err error) {
	if c, err := r.Cookie(pendingCookie); err == nil {
		if parts := strings.Split(c.Value, "."); len(parts) == 4 {
			b = pendingSignIn{parts[0], parts[1], parts[2], parts[3]}
		}
	}
	if b.state == "" || subtle.ConstantTimeCompare([]byte(b.state), []byte(r.FormValue("state"))) != 1 {
		err = &Refusal{
			Code: http.StatusBadRequest,
			Text: "the sign-in was not started in this browser on this node, or is more than 10 minutes old: start " +
				"again",
		}
	}
	return b, err
}

// acquire reserves a slot for a request to the provider, and returns a context with the request's timeout. It
// fails immediately if no slot is free.
func (p *Provider) acquire(ctx context.Context) (context.Context, func(), error) {
	select {
	case p.asks <- struct{}{}:
	default:
		return nil, nil, &Refusal{
			Code: http.StatusServiceUnavailable, Text: "too many sign-ins are in progress: try again",
		}
	}
	ctx, cancel := context.WithTimeout(oidc.ClientContext(ctx, p.client), askTime)
	return ctx, func() {
		cancel()
		<-p.asks
	}, nil
}

// oauthConfig returns the OAuth configuration for the provider. The result of the discovery is cached.
func (p *Provider) oauthConfig(ctx context.Context) (*oauth2.Config, *oidc.Provider, error) {
	known := p.known.Load()
	if known == nil {
		var err error
		if known, err = oidc.NewProvider(ctx, p.opt.Issuer); err != nil {
			return nil, nil, &Refusal{
				Code: http.StatusBadGateway, Cause: err,
				Text: p.host() + " cannot be reached: log in with a name and a password, or a certificate",
			}
		}
		p.known.Store(known)
	}
	secret, err := p.opt.Secret()
	if err != nil {
		return nil, nil, fmt.Errorf("secret for %s: %w", p.host(), err)
	}
	return &oauth2.Config{
		ClientID: p.opt.ClientID, ClientSecret: secret, Endpoint: known.Endpoint(),
		RedirectURL: p.opt.URL + "/sign-in/done", Scopes: append([]string{oidc.ScopeOpenID}, p.opt.Scopes...),
	}, known, nil
}

// Secret reads the client's secret from its file.
func (o *Options) Secret() (string, error) {
	secret, err := readtext.File(o.SecretFile)
	return textfile.Trim(secret), err
}

// exchange exchanges a code for an ID token and returns its claims. The token must be signed by the provider,
// issued for this client and this sign-in, and not expired (OpenID Connect Core 1.0, 3.1.3.7).
func (p *Provider) exchange(ctx context.Context, code string, b pendingSignIn) (map[string]any, error) {
	ctx, done, err := p.acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	client, provider, err := p.oauthConfig(ctx)
	if err != nil {
		return nil, err
	}
	unproven := func(err error) error {
		return &Refusal{
			Code: http.StatusForbidden, Cause: err,
			Text: p.host() + " did not confirm your identity: start again; the node's log has the details",
		}
	}
	answer, err := client.Exchange(ctx, code, oauth2.VerifierOption(b.verifier))
	if err != nil {
		return nil, unproven(err)
	}
	raw, _ := answer.Extra("id_token").(string)
	token, err := provider.Verifier(&oidc.Config{ClientID: p.opt.ClientID}).Verify(ctx, raw)
	if err != nil {
		return nil, unproven(err)
	}
	claims := map[string]any{}
	if err := token.Claims(&claims); err != nil {
		return nil, unproven(err)
	}
	party, named := claims["azp"]
	switch {
	case subtle.ConstantTimeCompare([]byte(token.Nonce), []byte(b.nonce)) != 1:
		return nil, unproven(errors.New("the nonce does not match"))
	case named && party != p.opt.ClientID, !named && len(token.Audience) > 1:
		return nil, unproven(fmt.Errorf("issued to %v, for %q", party, token.Audience))
	}
	if !p.lacks(claims) {
		return claims, nil
	}
	info, err := userInfo(ctx, provider, answer, token.Subject)
	if err != nil {
		// Many providers have no UserInfo, so the user needs to know what the token lacks.
		_, _, lack := p.accountFor(claims)
		return nil, fmt.Errorf("%w (UserInfo: %w)", lack, err)
	}
	complete(claims, info)
	return claims, nil
}

// lacks reports whether a claim that the node needs is missing. Providers may give all claims about a person
// only at their UserInfo endpoint (OpenID Connect Core 1.0, 5.4).
func (p *Provider) lacks(claims map[string]any) bool {
	return slices.ContainsFunc([]string{p.opt.Person, p.opt.Claim}, func(name string) bool {
		return isEmpty(claims[name]) || name == "email" && claims["email_verified"] == nil
	})
}

// userInfo returns the claims of the UserInfo endpoint, if they are about the subject of the token (OpenID
// Connect Core 1.0, 5.3.2).
func userInfo(ctx context.Context, at *oidc.Provider, t *oauth2.Token, subject string,
) (claims map[string]any, err error) {
	info, err := at.UserInfo(ctx, oauth2.StaticTokenSource(t))
	if err != nil {
		return nil, err
	}
	if info.Subject != subject {
		return nil, errors.New("the answer is about another subject")
	}
	err = info.Claims(&claims)
	return claims, err
}

// complete adds the claims of UserInfo that a token lacks. email_verified must not vouch for another address,
// so UserInfo's email replaces both claims, unless the token has both.
func complete(claims, info map[string]any) {
	if info["email"] != nil && (claims["email"] == nil || claims["email_verified"] == nil) {
		delete(claims, "email")
		delete(claims, "email_verified")
	}
	for name, v := range info {
		if isEmpty(claims[name]) {
			claims[name] = v
		}
	}
}

// isEmpty reports whether a claim is missing, or is an empty list.
func isEmpty(claim any) bool {
	list, isList := claim.([]any)
	return claim == nil || isList && len(list) == 0
}

// accountFor returns the user's name for the audit trail, and the account that the user may use.
func (p *Provider) accountFor(claims map[string]any) (person, account string, err error) {
	names := valuesOf(claims, p.opt.Person)
	bad := func(r rune) bool { return !unicode.IsPrint(r) }
	if len(names) != 1 || names[0] == "" || len(names[0]) > nameLenMax || strings.ContainsFunc(names[0], bad) {
		return "", "", forbidden("%s did not provide your name: the claim %s must be present, verified if it is "+
			"the email address, and at most %d bytes long", p.host(), p.opt.Person, nameLenMax)
	}
	values := valuesOf(claims, p.opt.Claim)
	i := slices.IndexFunc(p.opt.Grants, func(g Grant) bool { return slices.Contains(values, g.Value) })
	if i < 0 && leftOut(claims, p.opt.Claim) {
		return "", "", forbidden("%s left the claim %s out of the token for %s, as Entra ID does for people in "+
			"more than 200 groups: ask an administrator to make the provider send only the groups that are "+
			"assigned to this application, or to assign you an app role, set sign-in.claim: roles, and list the "+
			"role in sign-in.accounts", p.host(), p.opt.Claim, names[0])
	}
	if len(values) == 0 {
		return "", "", forbidden("%s may not use this cluster: %s sent no claim %s; ask an administrator to "+
			"assign you a group or role, and to check sign-in.claim and sign-in.scopes",
			names[0], p.host(), p.opt.Claim)
	}
	if i < 0 {
		return "", "", forbidden("%s may not use this cluster: no account is assigned to the values that %s sent "+
			"in the claim %s; ask an administrator", names[0], p.host(), p.opt.Claim)
	}
	return names[0], p.opt.Grants[i].Account, nil
}

// leftOut reports whether a token only refers to a claim, instead of containing it (OpenID Connect Core 1.0,
// 5.6.2). Entra ID also uses hasgroups for this purpose.
func leftOut(claims map[string]any, name string) bool {
	elsewhere, _ := claims["_claim_names"].(map[string]any)
	return claims[name] == nil && (elsewhere[name] != nil || name == "groups" && claims["hasgroups"] != nil)
}

func forbidden(format string, args ...any) error {
	return &Refusal{Code: http.StatusForbidden, Text: fmt.Sprintf(format, args...)}
}

// valuesOf returns the string values of a claim. An unverified email address is ignored.
func valuesOf(claims map[string]any, name string) []string {
	if name == "email" && fmt.Sprint(claims["email_verified"]) != "true" {
		return nil
	}
	switch v := claims[name].(type) {
	case string:
		return []string{v}
	case []any:
		var texts []string
		for _, one := range v {
			if text, ok := one.(string); ok {
				texts = append(texts, text)
			}
		}
		return texts
	case map[string]any: // Zitadel sends roles as keys.
		return slices.Sorted(maps.Keys(v))
	}
	return nil
}
