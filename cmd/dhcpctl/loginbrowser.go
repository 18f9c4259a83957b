package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"port67/internal/certs"
	"port67/internal/ssocallback"
)

// signInWait is the time that a user may spend at the identity provider.
const signInWait = 10 * time.Minute

// withBrowser lets the user sign in with a browser, and returns the token that the browser hands back.
func (l *login) withBrowser(conf *tls.Config) (string, error) {
	conf.ServerName = certs.NodeServerName
	page, err := l.get(&http.Transport{
		TLSClientConfig: conf,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return l.link.dialServers(ctx, "")
		},
	}, "https://"+l.saved.Servers[0]+"/sign-in/provider")
	var provider struct {
		Name    string `json:"name"`
		ToolURL string `json:"tool_url"`
	}
	if err != nil {
		return "", err
	}
	if json.Unmarshal(page, &provider) != nil || provider.ToolURL == "" {
		return "", usagef(l.c, "login: the node offers dhcpctl no single sign-on: add --user with your account")
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return "", err
	}
	defer listener.Close()
	request, open, err := ssocallback.New(listener.Addr().(*net.TCPAddr).AddrPort().Port())
	if err != nil {
		return "", err
	}
	tokens := make(chan string, 1)
	server := &http.Server{ReadHeaderTimeout: waitDefault}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, err := open(r.URL)
		if err != nil {
			http.Error(w, "This is not the sign-in that dhcpctl waits for.", http.StatusBadRequest)
			return
		}
		fmt.Fprintln(w, "You are signed in. Close this page, and return to dhcpctl.")
		select {
		case tokens <- token:
		default:
		}
	})
	go func() { _ = server.Serve(listener) }() // It ends with the listener.
	fmt.Fprintf(l.err, "To sign in at %s, open this link in a browser on this machine:\n  %s%s\n"+
		"Waiting for the browser. If it shows a refusal, press Ctrl-C.\n", provider.Name, provider.ToolURL, request)
	ctx, cancel := l.deadline(l.c, signInWait)
	defer cancel()
	select {
	case token := <-tokens:
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = server.Shutdown(ctx) // The browser gets its page, unless it is slow.
		return token, nil
	case <-ctx.Done():
		return "", errors.New("no browser has completed the sign-in: repeat the command, or add --user")
	}
}
