package console_test

import (
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"port67/server/admin/admintest"
)

const password = "correct horse"

// withAccount creates the account ada with the test password.
func (n *node) withAccount(t *testing.T) {
	t.Helper()
	body := `{"account":{"name":"ada","role":"ROLE_ADMINISTRATOR"},"password":"` + password + `"}`
	if code, text := n.ask(t, n.client(t, "ada"), "POST", "/v1/accounts", body); code != http.StatusOK {
		t.Fatal(code, text)
	}
}

func TestSession(t *testing.T) {
	n := serve(t)
	n.withAccount(t)
	browser := n.client(t, "")
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser.Jar = jar
	for _, c := range []struct {
		name, method, path, body string
		code                     int
		text                     string
	}{
		{"a stranger", "GET", "/v1/whoami", "", 401, "log in"},
		{"no session", "GET", "/session", "", 200, "{}"},
		{"no JSON", "POST", "/session", "name=ada", 400, "JSON"},
		{"a wrong password", "POST", "/session", `{"name":"ada","password":"wrong horse"}`, 401, "password"},
		{"login", "POST", "/session", `{"name":"ada","password":"` + password + `"}`, 200, ""},
		{"who is it", "GET", "/v1/whoami", "", 200, `"auth_method":"login"`},
		{"how", "GET", "/v1/whoami", "", 200, `"auth_method":"login"`},
		{"the session", "GET", "/session", "", 200, `"name":"ada"`},
		{"a change", "POST", "/v1/leases/10.67.1.5:release", "{}", 200, "LEASE_STATUS_RELEASED"},
		{"logout", "DELETE", "/session", "", 200, ""},
		{"a stranger again", "GET", "/v1/whoami", "", 401, ""},
		{"no session again", "GET", "/session", "", 200, "{}"},
	} {
		code, text := n.ask(t, browser, c.method, c.path, c.body)
		if code != c.code || !strings.Contains(text, c.text) {
			t.Fatalf("%s: got %d %s, want %d with %s", c.name, code, text, c.code, c.text)
		}
	}
}

// A link logs a browser in once, with the account for which it was created.
func TestSession_Link(t *testing.T) {
	n := serve(t)
	ada := n.client(t, "ada")
	if code, text := n.ask(t, ada, "POST", "/v1/login-link", `{"account":"nobody"}`); code != http.StatusNotFound {
		t.Errorf("for an account that does not exist: %d %s", code, text)
	}
	code, text := n.ask(t, ada, "POST", "/v1/login-link", "{}")
	_, secret, found := strings.Cut(text, "/#/link/")
	secret, _, _ = strings.Cut(secret, `"`)
	if code != http.StatusOK || !found {
		t.Fatal(code, text)
	}
	browser := n.client(t, "")
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser.Jar = jar
	for _, c := range []struct {
		name, method, path, body string
		code                     int
		text                     string
	}{
		{"another link", "POST", "/session", `{"link":"p67_x"}`, 401, "dhcpctl console"},
		{"the link", "POST", "/session", `{"link":"` + secret + `"}`, 200, ""},
		{"who is it", "GET", "/v1/whoami", "", 200, `ada as console`},
		{"the link again", "POST", "/session", `{"link":"` + secret + `"}`, 401, "already used"},
	} {
		code, text := n.ask(t, browser, c.method, c.path, c.body)
		if code != c.code || !strings.Contains(text, c.text) {
			t.Errorf("%s: got %d %s, want %d with %s", c.name, code, text, c.code, c.text)
		}
	}
}

// A token that the server has revoked is refused, even if the browser still has it.
func TestSession_LogoutEndsTheToken(t *testing.T) {
	n := serve(t)
	n.withAccount(t)
	browser := n.client(t, "")
	resp, err := browser.Post(n.url+"/session", "application/json",
		strings.NewReader(`{"name":"ada","password":"`+password+`"}`))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	cookies := resp.Cookies()
	if len(cookies) != 1 {
		t.Fatalf("got %v, want one cookie", cookies)
	}
	c := cookies[0]
	if !c.HttpOnly || !c.Secure || c.SameSite != http.SameSiteStrictMode || c.Path != "/" || c.Domain != "" {
		t.Errorf("%v: want a cookie that scripts, plain HTTP and other sites cannot use", c)
	}
	for _, want := range []int{http.StatusOK, http.StatusUnauthorized} {
		if code, text := n.ask(t, browser, "GET", "/v1/whoami", "", "Cookie", c.Name+"="+c.Value); code != want {
			t.Errorf("with the cookie: got %d %s, want %d", code, text, want)
		}
		n.ask(t, browser, "DELETE", "/session", "", "Cookie", c.Name+"="+c.Value)
	}
}

func TestPages(t *testing.T) {
	n := serve(t)
	stranger := n.client(t, "")
	for path, kind := range map[string]string{
		"/": "text/html", "/main.js": "text/javascript", "/style.css": "text/css", "/icon.svg": "image/svg+xml",
	} {
		resp, err := stranger.Get(n.url + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK || !strings.HasPrefix(resp.Header.Get("Content-Type"), kind) {
			t.Errorf("%s: got %s, %s, want %s", path, resp.Status, resp.Header.Get("Content-Type"), kind)
		}
		if p := resp.Header.Get("Content-Security-Policy"); !strings.HasPrefix(p, "default-src 'none'") {
			t.Errorf("%s: policy %q", path, p)
		}
	}
}

// The example that the console shows for an unconfigured cluster is a valid configuration.
func TestPages_ExampleOfAConfiguration(t *testing.T) {
	n := serve(t)
	_, page := n.ask(t, n.client(t, ""), "GET", "/configuration.js", "")
	_, text, _ := strings.Cut(page, "const example = `")
	text, _, found := strings.Cut(text, "`")
	if conf, err := admintest.Parse(text); !found || err != nil || len(conf.Subnets) != 1 {
		t.Errorf("%v, want a configuration with one subnet in\n%s", err, text)
	}
}
