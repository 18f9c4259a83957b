package sso_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"port67/internal/ssocallback"
)

// The browser hands the token to dhcpctl in encrypted form, and is not logged in itself.
func TestSignIn_Tool(t *testing.T) {
	b := newBrowser(t, serve(t, newProvider(t)))
	tool := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.URL)
	}))
	defer tool.Close()
	request, open, err := ssocallback.New(tool.Listener.Addr().(*net.TCPAddr).AddrPort().Port())
	if err != nil {
		t.Fatal(err)
	}
	if code, text := b.ask(t, "GET", "/sign-in?tool="+request[:20], ""); code != 400 {
		t.Errorf("a part of the link: %d %s, want 400", code, text)
	}
	// A redirect would fall under the form-action policy of the provider's form.
	_, page := b.ask(t, "GET", "/sign-in?tool="+request, "")
	_, arrived, _ := strings.Cut(page, `href="`)
	if arrived, _, _ = strings.Cut(arrived, `"`); !strings.HasPrefix(arrived, tool.URL+"/") {
		t.Fatalf("got %s, want a page with a link to %s", page, tool.URL)
	}
	u, err := url.Parse(arrived)
	if err != nil {
		t.Fatal(err)
	}
	token, err := open(u)
	if err != nil || strings.Contains(arrived, token) {
		t.Fatalf("%s has the token %q, %v; want it encrypted", arrived, token, err)
	}
	if code, text := b.ask(t, "GET", "/v1/whoami", ""); code != 401 {
		t.Errorf("the browser: %d %s, want 401", code, text)
	}
	console, _ := url.Parse(site)
	b.Jar.SetCookies(console, []*http.Cookie{{Name: "__Host-port67", Value: token}})
	if _, text := b.ask(t, "GET", "/v1/whoami", ""); !strings.Contains(text, "ada@example.org as operators") {
		t.Errorf("the token belongs to %s, want ada", text)
	}
}
