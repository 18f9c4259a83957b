package trust

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	handshakeMax = 5 * time.Second
	// perPeerMax bounds the connections of one peer and protocol.
	perPeerMax = 32
	// joinersMax limits all connections without a certificate, and perJoinerMax those from one source,
	// because anybody can open them. joinTime limits their duration: joining takes one call of at most 10 s.
	joinersMax   = 128
	perJoinerMax = 4
	joinTime     = 30 * time.Second
)

// Conn is a connection whose peer is identified.
type Conn struct {
	*tls.Conn
	// Peer is the identity of the caller. For a join connection it is the zero Identity.
	Peer    Identity
	proto   string
	from    netip.Addr // see sourceOf
	onClose func()
	once    sync.Once
}

// Close closes the connection.
func (c *Conn) Close() error {
	c.once.Do(c.onClose)
	return c.Conn.Close()
}

// Port is the single TLS port of a node. ALPN selects the protocol, and the certificate identifies the
// caller.
type Port struct {
	identity *NodeIdentity
	listener net.Listener
	// admit checks whether a node may use a protocol now; see NewPort.
	admit func(Identity, string) error
	// raft, peer and join get the connections of their protocol after the handshake.
	raft, peer, join *protocolListener
	limiter          *handshakeLimiter

	mu    sync.Mutex
	conns map[*Conn]bool // the open connections, after their handshake
}

// NewPort serves listener. admit is called for each caller with a genuine node certificate, and again by
// Recheck. It must not block.
func NewPort(identity *NodeIdentity, listener net.Listener, admit func(Identity, string) error) *Port {
	return &Port{
		identity: identity,
		listener: listener,
		admit:    admit,
		raft:     newProtocolListener(listener.Addr()),
		peer:     newProtocolListener(listener.Addr()),
		join:     newProtocolListener(listener.Addr()),
		limiter:  newHandshakeLimiter(),
		conns:    map[*Conn]bool{},
	}
}

// Raft returns the listener for Raft, Peer the one for calls between nodes, and Join the one for nodes that
// join and have no certificate yet. All connections are *Conn.
func (p *Port) Raft() net.Listener { return p.raft }

// Peer returns the listener for calls between nodes.
func (p *Port) Peer() net.Listener { return p.peer }

// Join returns the listener for nodes that join.
func (p *Port) Join() net.Listener { return p.join }

// Run accepts connections until ctx ends. It returns when its goroutines are gone and all connections closed.
func (p *Port) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer p.closeAll()
	stop := context.AfterFunc(ctx, func() { _ = p.listener.Close() })
	defer stop()
	config := p.identity.server(p.admit)
	for {
		raw, err := p.listener.Accept()
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return ctx.Err()
			}
			select { // File descriptors may be exhausted temporarily, so retry.
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(50 * time.Millisecond):
				continue
			}
		}
		from := sourceOf(raw)
		if !p.limiter.acquire(from) {
			_ = raw.Close()
			continue
		}
		wg.Add(1)
		go func() {
			defer wg.Done()
			defer p.limiter.release(from)
			p.handshake(ctx, raw, config)
		}()
	}
}

// handshake does the TLS handshake and passes the connection to the listener of its protocol.
func (p *Port) handshake(ctx context.Context, raw net.Conn, config *tls.Config) {
	closeUnresponsive(raw)
	hctx, cancel := context.WithTimeout(ctx, handshakeMax)
	defer cancel()
	conn := tls.Server(p.identity.watch(raw), config)
	if err := conn.HandshakeContext(hctx); err != nil {
		_ = conn.NetConn().Close()
		return
	}
	state := conn.ConnectionState()
	c := &Conn{Conn: conn, proto: state.NegotiatedProtocol, from: sourceOf(raw)}
	c.onClose = func() { p.removeConn(c) }
	listener := p.join
	if c.proto == ProtoJoin {
		time.AfterFunc(joinTime, func() { _ = c.Close() })
	} else {
		id, err := p.identity.Verify(state.PeerCertificates, x509.ExtKeyUsageClientAuth)
		if err != nil {
			_ = conn.NetConn().Close()
			return
		}
		c.Peer = id
		p.limiter.noteMember(c.from)
		listener = p.peer
		if c.proto == ProtoRaft {
			listener = p.raft
		}
	}
	// The peer may have been removed since the handshake, and Recheck did not know of c then.
	if !p.addConn(c) || p.notAdmitted(c) || !listener.put(c) {
		_ = c.Close()
	}
}

// addConn adds a connection to conns. It returns false if its peer has too many already.
func (p *Port) addConn(c *Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	all, near := 0, 0
	for other := range p.conns {
		if other.proto != c.proto || other.Peer != c.Peer {
			continue
		}
		all++
		if other.from == c.from {
			near++
		}
	}
	full := all >= perPeerMax
	if c.proto == ProtoJoin {
		full = all >= joinersMax || near >= perJoinerMax
	}
	if !full {
		p.conns[c] = true
	}
	return !full
}

// notAdmitted reports whether the peer of c may no longer use its protocol.
func (p *Port) notAdmitted(c *Conn) bool {
	return c.proto != ProtoJoin && p.admit(c.Peer, c.proto) != nil
}

func (p *Port) removeConn(c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, c)
}

// SetMemberAddrs sets the addresses of the members, HOST:PORT. Host names are ignored; a member's source
// address is known once it has connected.
func (p *Port) SetMemberAddrs(members []string) {
	var sources []netip.Addr
	for _, m := range members {
		if a, err := netip.ParseAddrPort(m); err == nil {
			sources = append(sources, source(a.Addr()))
		}
	}
	p.limiter.setMemberAddrs(sources)
}

// Recheck closes the connections of peers that are no longer admitted. It is called when the membership
// changes.
func (p *Port) Recheck() {
	for _, c := range p.openConns() {
		if p.notAdmitted(c) {
			_ = c.Close()
		}
	}
}

func (p *Port) openConns() []*Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := make([]*Conn, 0, len(p.conns))
	for c := range p.conns {
		all = append(all, c)
	}
	return all
}

func (p *Port) closeAll() {
	for _, l := range []*protocolListener{p.raft, p.peer, p.join} {
		_ = l.Close()
	}
	for _, c := range p.openConns() {
		_ = c.Close()
	}
}

// Dial calls node want (a UUID; empty: any node of the cluster) at addr with one of the protocols.
func (k *NodeIdentity) Dial(ctx context.Context, addr, want, proto string) (net.Conn, error) {
	raw, err := DialTCP(ctx, addr)
	if err != nil {
		return nil, err
	}
	closeUnresponsive(raw)
	ctx, cancel := context.WithTimeout(ctx, handshakeMax)
	defer cancel()
	watched := k.watch(raw)
	conn := tls.Client(watched, k.client(want, proto))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = watched.Close()
		return nil, HandshakeError{fmt.Errorf("peer %s: %w", addr, err), watched.unacknowledged.Load()}
	}
	return conn, nil
}

// protocolListener is the part of a Port that serves one protocol, as a listener.
type protocolListener struct {
	addr  net.Addr
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newProtocolListener(addr net.Addr) *protocolListener {
	return &protocolListener{addr: addr, conns: make(chan net.Conn, 16), done: make(chan struct{})}
}

func (l *protocolListener) put(c net.Conn) bool {
	select {
	case l.conns <- c:
		return true
	case <-l.done:
		return false
	}
}

// Accept is part of net.Listener.
func (l *protocolListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close is part of net.Listener.
func (l *protocolListener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

// Addr is part of net.Listener.
func (l *protocolListener) Addr() net.Addr { return l.addr }
