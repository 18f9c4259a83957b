package main

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"port67/client"
	"port67/cluster"
	"port67/cmd/port67d/demo"
	"port67/cmd/port67d/node"
	"port67/server/listen"
)

// devNode is a node of the simulated site. It is built like any other node, but runs in the process of port67d
// dev.
type devNode struct {
	settings node.Settings
	log      *slog.Logger
	site     *demo.Site
	index    int                // in site
	lines    map[string]lineEnd // by the peer address of the other node

	running atomic.Pointer[node.Node] // nil while the node is stopped
	failure atomic.Value              // of string: why the node has stopped by itself

	// These fields belong to the last start. devCluster.acting guards them.
	cancel context.CancelFunc
	ended  chan struct{}
}

// lineEnd is a line, with the end at which a node is.
type lineEnd struct {
	*demo.Line
	own int
}

// host connects the node to the site and to its lines.
func (d *devNode) host() node.Host {
	return node.Host{
		Clients: func(o listen.Options) (node.ClientListener, error) { return d.site.Attach(d.index, o), nil },
		Cluster: d.adapt, ListenTCP: listenTCP, Obstacles: node.NoObstacles, Version: version(),
		NoDNSPort: true,
	}
}

// adapt routes the node's calls over its lines, and shortens two waits that only delay the start of the
// cluster. The timeouts of a failover stay as they are.
func (d *devNode) adapt(o cluster.Options) cluster.Options {
	o = withProgram(o)
	o.Timing.PromoteAfter, o.Timing.DiskTest = 200*time.Millisecond, 100*time.Millisecond
	o.Via = func(ctx context.Context, addr string) (string, error) {
		if l, ok := d.lines[addr]; ok {
			return l.To(ctx, 1-l.own)
		}
		return addr, nil // The user has added this member.
	}
	return o
}

// start starts the node from its data folder, unless it is running. The node runs until stop is called or ctx
// ends.
func (d *devNode) start(ctx context.Context) error {
	if d.running.Load() != nil {
		return nil
	}
	d.wait()
	ctx, cancel := context.WithCancel(ctx)
	built, ended := make(chan struct{}), make(chan struct{})
	d.cancel, d.ended = cancel, ended
	announce := sync.OnceFunc(func() { close(built) })
	var err error
	go func() {
		defer close(ended)
		defer cancel()
		defer d.disconnect()
		err = node.Run(ctx, node.Options{Settings: d.settings, Host: d.host(), Log: d.log, Built: func(n *node.Node) {
			d.connect(n)
			announce()
		}})
		if err != nil {
			d.failure.Store(err.Error())
		}
	}()
	select {
	case <-built:
		return nil
	case <-ended:
		return err
	}
}

// connect lets the other nodes and the console reach n.
func (d *devNode) connect(n *node.Node) {
	for _, l := range d.lines {
		l.SetStopped(l.own, false)
	}
	d.failure.Store("")
	d.running.Store(n)
}

// disconnect separates the node from the devices and from the other nodes.
func (d *devNode) disconnect() {
	d.running.Store(nil)
	d.site.Detach(d.index)
	for _, l := range d.lines {
		l.SetStopped(l.own, true)
	}
}

// stop makes the node crash. It is disconnected first, so it hands nothing over and completes no exchange.
func (d *devNode) stop() {
	if d.disconnect(); d.cancel != nil {
		d.cancel()
	}
}

// wait returns when a stopped node has closed its ports and its data folder.
func (d *devNode) wait() {
	if d.ended != nil {
		<-d.ended
	}
}

// adminTransport returns a transport that connects to the admin port of n, and verifies the node.
func adminTransport(n *node.Node) *http.Transport {
	return &http.Transport{
		IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: 8,
		DialTLSContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			return (&tls.Dialer{Config: client.TLS(n.Cluster().CAPool())}).DialContext(ctx, network, addr)
		},
	}
}
