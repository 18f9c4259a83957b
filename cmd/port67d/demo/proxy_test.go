package demo

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"port67/server/admin"
)

// nodeWith returns a node that answers with a handler, and the channel that retires it.
func nodeWith(t *testing.T, answer http.HandlerFunc) (*ProxyNode, chan struct{}) {
	s, retired := httptest.NewTLSServer(answer), make(chan struct{})
	t.Cleanup(s.Close)
	return &ProxyNode{Addr: s.Listener.Addr().String(), Transport: s.Client().Transport, Retired: retired}, retired
}

// Only the holder of the link has rights, and only on pages of the console itself.
func TestFront_Access(t *testing.T) {
	node, _ := nodeWith(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/session" {
			http.SetCookie(w, admin.LoginCookie("of-the-node", 0))
		}
		io.WriteString(w, "node<"+r.Header.Get("Authorization")+">")
	})
	h := NewProxy(Options{
		Port: "1", Token: "secret", Node: func() *ProxyNode { return node },
		Controls: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "done") }),
	})
	const own, cookie = "http://127.0.0.1:1", "Cookie: port67-dev-1=secret"
	for _, tt := range []struct{ name, request, headers, want string }{
		{"the link", "POST " + own + `/session {"link":"secret"}`, "", "port67-dev-1=secret; Path=/; HttpOnly; SameSite=Strict"},
		{"another login", "POST " + own + `/session {"link":"guess"}`, "", "port67-dev-1=of-the-node;"},
		{"the API", "GET " + own + "/v1/leases", cookie, "node<Bearer secret>"},
		{"the API without a login", "GET " + own + "/v1/leases", "", "node<>"},
		{"a control", "POST " + own + "/dev/devices", cookie, "done"},
		{"a tunnel", "POST http://localhost:2/dev/devices", "Authorization: Bearer secret", "done"},
		{"a control without a login", "POST " + own + "/dev/devices", "", "need the link"},
		{"a control with another token", "GET " + own + "/dev/state", "Cookie: port67-dev-1=guess", "need the link"},
		{"another host name", "GET http://example.org:1/v1/leases", cookie, "open this console"},
		{"another site", "POST " + own + "/dev/devices", cookie + "\nSec-Fetch-Site: cross-site", "cross-origin"},
		{"another port", "POST " + own + "/v1/leases", cookie + "\nOrigin: http://127.0.0.1:2", "cross-origin"},
	} {
		words := append(strings.Fields(tt.request), "")
		r := httptest.NewRequestWithContext(t.Context(), words[0], words[1], strings.NewReader(words[2]))
		for line := range strings.Lines(tt.headers) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
			r.Header.Set(name, value)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if got := w.Header().Get("Set-Cookie") + w.Body.String(); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// When a node is retired, its streams end without an error, and its open requests go to the next node.
func TestFront_Retired(t *testing.T) {
	var current atomic.Pointer[ProxyNode]
	var retired chan struct{}
	next, _ := nodeWith(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "next") })
	first, retired := nodeWith(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/live" {
			w.Header().Set("Content-Type", "text/event-stream")
			w.(http.Flusher).Flush()
		} else {
			current.Store(next)
			close(retired)
		}
		<-r.Context().Done()
	})
	current.Store(first)
	s := httptest.NewServer(NewProxy(Options{Token: "secret", Node: current.Load}))
	defer s.Close()
	var bodies []io.Reader
	for _, path := range []string{"/live", "/v1/leases"} {
		resp, err := http.Get(s.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		bodies = append(bodies, resp.Body)
	}
	for i, want := range []string{"retry: 100\n\n", "next"} {
		if got, err := io.ReadAll(bodies[i]); err != nil || string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
