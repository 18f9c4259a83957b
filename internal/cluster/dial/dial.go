// Package dial opens the connections to peer ports. A context can select another network than the machine's,
// so that one process can run many nodes.
//
// This package is a shell.
package dial

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// timeout is the maximum time for opening a connection.
const timeout = 5 * time.Second

// Func connects to HOST:PORT.
type Func func(ctx context.Context, addr string) (net.Conn, error)

// Network is implemented by a listener that is not on the machine's network. Its node calls through it.
type Network interface {
	DialPeer(ctx context.Context, addr string) (net.Conn, error)
}

type key struct{}

// With returns a context in which TCP and TLS connect with f.
func With(ctx context.Context, f Func) context.Context { return context.WithValue(ctx, key{}, f) }

// Direct connects over the machine's network.
func Direct(ctx context.Context, addr string) (net.Conn, error) {
	return (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", addr)
}

// TCP connects over the network of ctx.
func TCP(ctx context.Context, addr string) (net.Conn, error) {
	if f, ok := ctx.Value(key{}).(Func); ok {
		return f(ctx, addr)
	}
	return Direct(ctx, addr)
}

// TLS is TCP with a handshake.
func TLS(ctx context.Context, addr string, config *tls.Config) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	raw, err := TCP(ctx, addr)
	if err != nil {
		return nil, err
	}
	config = config.Clone()
	config.ServerName, _, _ = net.SplitHostPort(addr)
	conn := tls.Client(raw, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}
