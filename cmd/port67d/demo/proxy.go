package demo

import (
	"bytes"
	"context"
	"crypto/subtle"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"

	"port67/server/admin"
)

// This file is the fixed address of the console of port67d dev. It passes each request to a running node,
// so a page outlives the node that served it. It also guards the controls of the simulation.
//
// It speaks plain HTTP on loopback, because a browser would warn about the certificate of a temporary
// cluster. The nodes authenticate each call as usual: the front has no rights of its own.

// ProxyNode is a running node to which requests are passed.
type ProxyNode struct {
	// Addr is the address of its admin port, and Transport connects to that port.
	Addr      string
	Transport http.RoundTripper
	// Retired is closed when requests should go to another node.
	Retired <-chan struct{}
}

// Options configures the handler.
type Options struct {
	// Port is the port of the front. It is part of the cookie's name, because browsers share cookies among the
	// ports of a host.
	Port string
	// Token is the API token in the printed link. Only its holder may use Controls.
	Token string
	// Controls serves the paths below /dev/.
	Controls http.Handler
	// ProxyNode returns the node for the next request, or nil if no node is running.
	Node func() *ProxyNode
}

// loginLenMax is the maximum size of a request to log in.
const loginLenMax = 16 << 10

type front struct {
	Options
	proxy *httputil.ReverseProxy
}

// NewProxy returns the handler.
func NewProxy(o Options) http.Handler {
	f := &front{Options: o}
	f.proxy = &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.Header.Del("Cookie") }, Transport: f,
		ModifyResponse: f.adapt, FlushInterval: -1,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, "no node answers: "+err.Error(), http.StatusServiceUnavailable)
		},
	}
	mux := http.NewServeMux()
	mux.Handle("/", f.proxy)
	mux.HandleFunc("POST /session", f.logIn)
	mux.HandleFunc("/dev/", f.control)
	mux.HandleFunc("GET /mode.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = io.WriteString(w, "export const simulated = true;\n") // The browser may have disconnected.
	})
	guarded := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Another site can make its own name resolve to loopback. Any port is accepted, for SSH tunnels.
		if host, _, _ := net.SplitHostPort(r.Host); !slices.Contains([]string{"127.0.0.1", "localhost"}, host) {
			http.Error(w, "open this console with the link in your terminal", http.StatusForbidden)
			return
		}
		if c, err := r.Cookie(f.cookie("", 0).Name); err == nil && r.Header.Get("Authorization") == "" {
			r.Header.Set("Authorization", "Bearer "+c.Value)
		}
		mux.ServeHTTP(w, r)
	})
	return http.NewCrossOriginProtection().Handler(guarded)
}

// cookie is admin.LoginCookie for plain HTTP.
func (f *front) cookie(token string, maxAge int) *http.Cookie {
	c := admin.LoginCookie(token, maxAge)
	c.Name, c.Secure = "port67-dev-"+f.Port, false
	return c
}

func (f *front) isToken(s string) bool {
	return subtle.ConstantTimeCompare([]byte(s), []byte(f.Token)) == 1
}

// logIn accepts the printed link, and leaves all other logins to a node.
func (f *front) logIn(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, loginLenMax)) // The node refuses an incomplete request.
	var login struct{ Link string }
	if json.Unmarshal(body, &login) == nil && f.isToken(login.Link) {
		http.SetCookie(w, f.cookie(f.Token, 0))
		return
	}
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	f.proxy.ServeHTTP(w, r)
}

// control checks the token itself, so that the controls work without a quorum.
func (f *front) control(w http.ResponseWriter, r *http.Request) {
	if !f.isToken(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")) {
		http.Error(w, "the controls need the link in your terminal", http.StatusForbidden)
		return
	}
	f.Controls.ServeHTTP(w, r)
}

// RoundTrip sends a request to the current node. If that node is retired before it answers, a request that
// only reads goes to the next node.
func (f *front) RoundTrip(r *http.Request) (*http.Response, error) {
	for {
		n := f.Node()
		if n == nil {
			return nil, net.ErrClosed
		}
		ctx, cancel := context.WithCancel(r.Context())
		go func() {
			defer cancel()
			select {
			case <-n.Retired:
			case <-ctx.Done(): // The server ends the context of each request.
			}
		}()
		out := r.Clone(ctx)
		out.URL.Scheme, out.URL.Host = "https", n.Addr
		resp, err := n.Transport.RoundTrip(out)
		if err == nil || r.Method != http.MethodGet || ctx.Err() == nil || r.Context().Err() != nil {
			return resp, err
		}
	}
}

// adapt renames the cookie of a node, and prepares event streams for a change of the node.
func (f *front) adapt(resp *http.Response) error {
	for _, c := range resp.Cookies() {
		if c.Name == admin.SessionCookie {
			resp.Header.Set("Set-Cookie", f.cookie(c.Value, c.MaxAge).String())
		}
	}
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream") {
		resp.Header.Del("Content-Length")
		resp.Body = events{io.MultiReader(strings.NewReader("retry: 100\n\n"), resp.Body), resp.Body}
	}
	return nil
}

// events is a stream of server-sent events that ends without an error, so that the browser reconnects
// quietly. Its first field shortens the browser's pause from seconds to 100 ms.
type events struct {
	io.Reader
	io.Closer
}

// Read implements io.Reader.
func (e events) Read(b []byte) (int, error) {
	n, err := e.Reader.Read(b)
	if err != nil {
		err = io.EOF
	}
	return n, err
}
