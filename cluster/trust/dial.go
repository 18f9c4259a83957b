package trust

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// This file opens the connections to peer ports. A context can select another network than the machine's,
// so that one process can run many nodes.

// timeout is the maximum time for opening a connection.
const timeout = 5 * time.Second

// DialFunc connects to HOST:PORT.
type DialFunc func(ctx context.Context, addr string) (net.Conn, error)

type key struct{}

// WithDialer returns a context in which DialTCP and DialTLS connect with f.
func WithDialer(ctx context.Context, f DialFunc) context.Context {
	return context.WithValue(ctx, key{}, f)
}

// DialDirect connects over the machine's network.
func DialDirect(ctx context.Context, addr string) (net.Conn, error) {
	return (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", addr)
}

// DialTCP connects over the network of ctx.
func DialTCP(ctx context.Context, addr string) (net.Conn, error) {
	if f, ok := ctx.Value(key{}).(DialFunc); ok {
		return f(ctx, addr)
	}
	return DialDirect(ctx, addr)
}

// DialTLS is DialTCP with a handshake.
func DialTLS(ctx context.Context, addr string, config *tls.Config) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	raw, err := DialTCP(ctx, addr)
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
